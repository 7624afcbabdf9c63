/* SPDX-License-Identifier: MIT */
#include "check/log/kmsg.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/fs.h"
#include "check/log/kmsg_bus.h"
#include "check/log/kmsg_patterns.h"
#include "check/log/kmsg_trace.h"

/* A read gives one record and needs room for all of it (printk.c PRINTK_MESSAGE_MAX, and
 * CONSOLE_EXT_LOG_MAX of older kernels). */
#define RECORD_MAX 8192U
#define LOG_MAX (4U << 20)
/* More corrected PCI Express errors than this within a minute are a warning. */
#define CORRECTED_MAX 10
#define MINUTE_US 60000000U
/* Drivers report a link as down while they set it up: only more than this is reported. */
#define LINK_DOWN_MAX 2

/* Removes the older half of the log, which begins at before, to make room. */
static void drop_oldest(struct buf *log, size_t before)
{
	size_t half = before + (log->len - before) / 2;
	const char *line = memchr(log->bytes + half, '\n', log->len - half);
	size_t from = line ? (size_t)(line - log->bytes) + 1 : log->len;

	memmove(log->bytes + before, log->bytes + from, log->len - from);
	log->len -= from - before;
	log->bytes[log->len] = '\0';
}

/* False for what user space wrote (its facility is not 0) and for audit records, which
 * quote argument lists: neither is evidence about a device, and both may hold secrets. */
static bool is_of_the_kernel(const char *record)
{
	const char *text = record + strcspn(record, ";\n");

	return strtoul(record, NULL, 10) < 8 && !str_has_prefix(text, ";audit: ");
}

/* Removes all other records, with the " KEY=VALUE" lines that follow them. */
static void keep_the_kernels(struct buf *log, size_t before)
{
	char *out = log->bytes + before;
	bool keep = true;

	for (const char *at = out; *at;) {
		size_t len = strcspn(at, "\n");

		len += at[len] == '\n';
		if (*at != ' ')
			keep = is_of_the_kernel(at);
		if (keep) {
			memmove(out, at, len);
			out += len;
		}
		at += len;
	}
	log->len = (size_t)(out - log->bytes);
	*out = '\0';
}

int kmsg_read(struct env *env, struct buf *ret)
{
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, "dev/kmsg", O_RDONLY);
	size_t before = ret->len;
	char record[RECORD_MAX];

	if (fd < 0)
		return fd;
	for (;;) {
		ssize_t len = read(fd, record, sizeof(record));

		if (len > 0) {
			TRY(buf_add(ret, record, (size_t)len));
			if (ret->len - before > LOG_MAX)
				drop_oldest(ret, before);
		} else if (len == 0 || errno == EAGAIN) {
			if (ret->len > before)
				keep_the_kernels(ret, before);
			return 0;
		} else if (errno != EPIPE && errno != EINTR) { /* EPIPE: overwritten */
			return -errno;
		}
	}
}

/* The number at *at, which moves behind it and its comma; false for anything else. */
static bool take_number(const char **at, uint64_t *ret)
{
	bool is_number = isdigit((unsigned char)**at);
	char *end;

	*ret = strtoull(*at, &end, 10);
	*at = end + (*end == ',');
	return is_number && *ret < UINT64_MAX && *end == ',';
}

/* "PRIORITY,SEQUENCE,MICROSECONDS,FLAGS[,MORE];": true with *at behind it. */
static bool take_head(const char **at, struct kmsg_record *ret)
{
	uint64_t priority;

	if (!take_number(at, &priority) || !take_number(at, &ret->sequence) ||
		!take_number(at, &ret->microseconds) || priority > UINT32_MAX)
		return false;
	ret->priority = (unsigned int)priority;
	*at += strcspn(*at, ";\n");
	return *(*at)++ == ';';
}

static void take_text(const char *from, size_t len, char *text, size_t size)
{
	str_copy_bytes(text, size, from, len);
	str_make_printable(text);
}

/* The " KEY=VALUE" lines behind a record. */
static const char *take_keys(const char *at, struct kmsg_record *ret)
{
	static const char key[] = " DEVICE=+pci:";

	while (*at == ' ') {
		size_t len = strcspn(at, "\n");

		if (len > strlen(key) && strncmp(at, key, strlen(key)) == 0)
			take_text(at + strlen(key), len - strlen(key), ret->device,
				sizeof(ret->device));
		at += len + (at[len] == '\n');
	}
	return at;
}

bool kmsg_next(const char **rest, struct kmsg_record *ret)
{
	while (**rest) {
		const char *at = *rest;
		bool good = take_head(&at, ret);
		size_t len = strcspn(good ? at : *rest, "\n");
		const char *end = (good ? at : *rest) + len;

		*rest = end + (*end == '\n');
		if (!good)
			continue;
		take_text(at, len, ret->text, sizeof(ret->text));
		ret->device[0] = '\0';
		*rest = take_keys(*rest, ret);
		return true;
	}
	return false;
}

const char *kmsg_since(const char *log, const char *earlier)
{
	struct kmsg_record record;
	uint64_t last = 0;
	bool any = false;

	while (kmsg_next(&earlier, &record)) {
		last = record.sequence;
		any = true;
	}
	for (const char *start = log; any && kmsg_next(&log, &record); start = log)
		if (record.sequence > last)
			return start;
	return log;
}

const char *kmsg_after(const char *log, const char *bdf, const char *pattern)
{
	const char *rest = log;
	struct kmsg_record record;

	while (bdf[0] && kmsg_next(&rest, &record))
		if (strstr(record.text, bdf) && kmsg_pattern_in(record.text, pattern))
			log = rest;
	return log;
}

/* "DRIVER BDF NAME: MESSAGE" taken apart. */
struct line {
	char driver[32];     /* first word of the head */
	char bdf[16];        /* PCI address of the device that is meant, "" none */
	char name[16];       /* network device that is named, "" none */
	const char *message; /* behind the first ": " */
};

/* Length of the PCI address at text ("0000:01:00.0", a domain of 4 to 8 digits), or 0. */
static size_t address_len(const char *text)
{
	static const char hex[] = "0123456789abcdefABCDEF";
	size_t domain = strspn(text, hex), len = domain;

	if (domain < 4 || domain > 8 || text[len] != ':')
		return 0;
	if (strspn(text + len + 1, hex) != 2 || text[len + 3] != ':' ||
		strspn(text + len + 4, hex) != 2 || text[len + 6] != '.' ||
		!isdigit((unsigned char)text[len + 7]))
		return 0;
	return len + 8;
}

/* The first PCI address where a word begins within len bytes; "" when there is none. */
static void find_address(const char *text, size_t len, char bdf[16])
{
	bdf[0] = '\0';
	for (size_t i = 0; i + 12 <= len; i++) {
		size_t found;

		if (i > 0 && text[i - 1] != ' ' && text[i - 1] != '(')
			continue;
		found = address_len(text + i);
		if (!found || found >= 16 || i + found > len)
			continue;
		memcpy(bdf, text + i, found);
		bdf[found] = '\0';
		return;
	}
}

/* True when address, with or without its domain, is that of bdf. */
static bool is_function(const char *bdf, const char *address)
{
	size_t len = strlen(bdf), part = strlen(address);

	return len >= part && strcasecmp(bdf + len - part, address) == 0;
}

static void copy_word(const char *from, size_t len, char *word, size_t size)
{
	word[0] = '\0';
	if (len < size) {
		memcpy(word, from, len);
		word[len] = '\0';
	}
}

/* The name is the last word of a head of three or more words ("virtio_net virtio0 eth0"),
 * or the only word when that is no known driver ("eth0"). */
static void find_name_in_head(struct line *line, const char *text, size_t head)
{
	size_t words = 1, last = 0;

	for (size_t i = 0; i < head; i++)
		if (text[i] == ' ' && text[i + 1] != '(') {
			words++;
			last = i + 1;
		}
	if (words >= 3 || (words == 1 && !kmsg_driver_known(line->driver))) {
		size_t len = strcspn(text + last, " :");

		copy_word(text + last, len, line->name, sizeof(line->name));
	}
}

/* Finds the network device of a line without a PCI address. Forms: "NETDEV WATCHDOG: eth0
 * (tg3): ", "bnx2x: [bnx2x_func:12(eth0)]", "tg3: eth0: ", and those of
 * find_name_in_head(). */
static void find_name(struct line *line, const char *text, size_t head)
{
	static const char watchdog[] = "NETDEV WATCHDOG";
	const char *at = line->message;
	size_t len = strcspn(at, " :");

	if (head == strlen(watchdog) && strncmp(text, watchdog, head) == 0) {
		copy_word(at, len, line->name, sizeof(line->name));
		if (at[len] == ' ' && at[len + 1] == '(')
			copy_word(at + len + 2, strcspn(at + len + 2, ")"), line->driver,
				sizeof(line->driver));
	} else if (*at == '[') {
		const char *open = at + strcspn(at, "(]");

		len = *open == '(' ? strcspn(open + 1, ")") : 0;
		if (len && open[1] != '?')
			copy_word(open + 1, len, line->name, sizeof(line->name));
	} else {
		find_name_in_head(line, text, head);
		if (!*line->name && len && strncmp(at + len, ": ", 2) == 0)
			copy_word(at, len, line->name, sizeof(line->name));
	}
}

static void take_apart(const struct kmsg_record *record, struct line *ret)
{
	const char *colon = strstr(record->text, ": ");
	size_t head = colon ? (size_t)(colon - record->text) : 0;

	ret->message = colon ? colon + 2 : record->text;
	ret->name[0] = '\0';
	ret->bdf[0] = '\0';
	copy_word(record->text, strcspn(record->text, " :"), ret->driver,
		sizeof(ret->driver));
	if (address_len(record->device))
		(void)str_copy(ret->bdf, sizeof(ret->bdf), record->device);
	else
		find_address(record->text, head, ret->bdf);
	/* "tg3: (0000:01:00.0) phy ...", "tg3: probe of 0000:01:00.0 failed ..." */
	if (!*ret->bdf &&
		(*ret->message == '(' || str_has_prefix(ret->message, "probe of ")))
		find_address(ret->message, strlen(ret->message), ret->bdf);
	if (!*ret->bdf && colon)
		find_name(ret, record->text, head);
}

bool kmsg_blames_others(const char *log, const char *port, const char *bdf, int64_t count)
{
	struct kmsg_record record;
	int64_t others = 0;

	while (kmsg_next(&log, &record)) {
		char reporter[16], sender[16];

		find_address(record.text, strlen(record.text), reporter);
		if (kmsg_bus_level(record.text, log, sender) < CHECK_WARN || !*sender ||
			!strstr(record.text, "AER: ") || strcasecmp(reporter, port) != 0)
			continue;
		if (is_function(bdf, sender) || is_function(port, sender))
			return false;
		others += strstr(record.text, "Multiple ") ? count : 1;
	}
	return others >= count;
}

static bool is_rename(const struct line *line)
{
	return str_has_prefix(line->message, "renamed from ");
}

static bool is_link_down(const struct line *line)
{
	return strstr(line->message, "Link is down") ||
	       strstr(line->message, "Link is Down");
}

/* True when kmsg_judge() could use the record for any NIC. */
static bool may_matter(const struct kmsg_record *record)
{
	struct line line;

	take_apart(record, &line);
	return kmsg_driver_known(line.driver) || is_rename(&line) ||
	       strstr(record->text, "Link is ") ||
	       kmsg_driver_level("", line.message, KMSG_CLOSED) != CHECK_PASS;
}

int kmsg_digest(const char *log, struct buf *ret)
{
	const char *rest = log, *start = log;
	struct kmsg_record record;
	int report = 0;

	while (kmsg_next(&rest, &record)) {
		char bdf[16];

		if (kmsg_is_oops(record.text) ||
			kmsg_bus_level(record.text, rest, bdf) != CHECK_PASS ||
			strstr(record.text, "[Hardware Error]: ") ||
			strstr(record.text, "event 0x"))
			report = KMSG_REPORT_LINES + 1;
		if (report > 0 || may_matter(&record))
			TRY(buf_add(ret, start, (size_t)(rest - start)));
		report -= report > 0;
		start = rest;
	}
	return buf_add(ret, start, (size_t)(rest - start)); /* lines that are no record */
}

/* The name becomes part of a path, which must stay beneath the firmware folder. */
static bool is_firmware_name(const char *name)
{
	return *name && *name != '/' && !strstr(name, "..") && strlen(name) < 200 &&
	       name[strcspn(name, " ?\"'")] == '\0';
}

int kmsg_missing_firmware(const char *log, struct strlist *ret)
{
	static const char head[] = "Direct firmware load for ",
			  end[] = " failed with error -2"; /* ENOENT */
	struct kmsg_record record;

	while (kmsg_next(&log, &record)) {
		char *name = strstr(record.text, head);
		char *after = name ? strstr(name, end) : NULL;

		if (!after)
			continue;
		name += strlen(head);
		*after = '\0';
		if (is_firmware_name(name) && !strlist_has(ret, name))
			TRY(strlist_add(ret, name));
	}
	return 0;
}

/* What was found so far. */
struct judgement {
	const struct kmsg_nic *nic;
	char name[16];       /* the NIC's at this point of the log */
	const char *last_up; /* the log after the link came up last, or all of it */
	enum check_level level;
	size_t count;
	char first[320];
	char iommu_fault[140]; /* the first one, which often causes what follows */
	struct kmsg_trace trace;
	char oops[320]; /* the first line of the report that trace reads */
	uint64_t corrected[CORRECTED_MAX]; /* when, a ring */
	size_t corrected_count;
	size_t down_count;
};

static void note(struct judgement *judgement, enum check_level level, const char *text)
{
	if (level > judgement->level) {
		judgement->level = level;
		judgement->count = 0;
		(void)str_copy(judgement->first, sizeof(judgement->first), text);
	}
	if (level == judgement->level && level != CHECK_PASS)
		judgement->count++;
}

enum whose { OTHERS, MINE, PORTS, DRIVERS };

static enum whose whose(const struct judgement *judgement, const struct line *line)
{
	const struct kmsg_nic *nic = judgement->nic;
	bool watchdog;

	if (*line->bdf) {
		if (is_function(nic->bdf, line->bdf))
			return MINE;
		return strstr(nic->path, line->bdf) ? PORTS : OTHERS;
	}
	watchdog = kmsg_pattern_in(line->message, "transmit queue * timed out");
	if (*line->name) {
		if (!*judgement->name || strcmp(line->name, judgement->name) != 0)
			return OTHERS;
		/* "eth0 (tg3)": before a rename another card may have had this name. */
		return !watchdog || !*nic->driver ||
				       kmsg_same_driver(line->driver, nic->driver)
			       ? MINE
			       : OTHERS;
	}
	return *nic->driver && kmsg_same_driver(line->driver, nic->driver) ? DRIVERS
									   : OTHERS;
}

/* True when this is more than CORRECTED_MAX corrected errors within a minute. */
static bool corrected_often(struct judgement *judgement, uint64_t when)
{
	size_t slot = judgement->corrected_count % CORRECTED_MAX;
	bool often = judgement->corrected_count >= CORRECTED_MAX &&
		     when - judgement->corrected[slot] < MINUTE_US;

	judgement->corrected[slot] = when;
	judgement->corrected_count++;
	return often;
}

/* A port above the NIC may report what was not the NIC's, and what is not fatal it only
 * drops. */
static void look_at_aer(struct judgement *judgement, const struct kmsg_record *record,
	enum check_level level, enum whose who)
{
	if (level == CHECK_FAIL && who == PORTS && strstr(record->text, "(Non-Fatal)"))
		level = CHECK_WARN;
	if (level == CHECK_INFO && corrected_often(judgement, record->microseconds))
		level = CHECK_WARN;
	if (who == MINE && !*judgement->iommu_fault && kmsg_is_iommu_fault(record->text))
		(void)str_copy(judgement->iommu_fault, sizeof(judgement->iommu_fault),
			record->text);
	note(judgement, level, record->text);
}

/* bnx2 follows a firmware timeout with a dump that names the port. */
static enum whose find_dumped(const struct judgement *judgement, const char *rest)
{
	struct kmsg_record next;
	struct line line;

	if (!kmsg_next(&rest, &next) || !strstr(next.text, "start MCP states dump"))
		return DRIVERS;
	take_apart(&next, &line);
	return whose(judgement, &line);
}

static void look_at_own(struct judgement *judgement, const struct kmsg_record *record,
	const struct line *line, enum whose who, const char *rest)
{
	const struct kmsg_nic *nic = judgement->nic;
	enum check_level level = kmsg_driver_level(
		kmsg_same_driver(line->driver, nic->driver) ? nic->driver : "",
		line->message,
		rest < judgement->last_up ? KMSG_LINK_SINCE
		: nic->is_up              ? KMSG_OPEN
					  : KMSG_CLOSED);

	if (who == DRIVERS && !nic->alone && level > CHECK_WARN)
		level = CHECK_WARN;
	note(judgement, level, record->text);
	if (who == MINE && is_link_down(line) && ++judgement->down_count > LINK_DOWN_MAX)
		note(judgement, CHECK_INFO, record->text);
}

/* An oops names no device, only a driver: it counts for every NIC of that driver. */
static void look_at_trace(struct judgement *judgement, const struct kmsg_record *record)
{
	char module[32];

	if (kmsg_is_oops(record->text) && !judgement->trace.left)
		(void)str_copy(judgement->oops, sizeof(judgement->oops), record->text);
	if (kmsg_trace_next(&judgement->trace, record->text, module) &&
		strcmp(module, judgement->nic->driver) == 0)
		note(judgement, CHECK_FAIL, judgement->oops);
}

static void look_at(
	struct judgement *judgement, const struct kmsg_record *record, const char *rest)
{
	struct line line;
	enum check_level aer;
	enum whose who;
	char bdf[16];

	look_at_trace(judgement, record);
	take_apart(record, &line);
	aer = kmsg_bus_level(record->text, rest, bdf);
	if (*bdf)
		(void)str_copy(line.bdf, sizeof(line.bdf), bdf);
	who = whose(judgement, &line);
	if (who == DRIVERS)
		who = find_dumped(judgement, rest);
	if (who == OTHERS)
		return;
	if (who == MINE && is_rename(&line)) {
		/* "tg3 0000:01:00.0 eno1: renamed from eth0" */
		const char *colon = strstr(record->text, ": ");
		const char *word = colon;

		while (word && word > record->text && word[-1] != ' ')
			word--;
		if (word)
			copy_word(word, (size_t)(colon - word), judgement->name,
				sizeof(judgement->name));
		return;
	}
	if (aer != CHECK_PASS)
		look_at_aer(judgement, record, aer, who);
	else if (who != PORTS)
		look_at_own(judgement, record, &line, who, rest);
}

/* What to do about bnxt_re's timeouts, where the remedy of NIC-KERNEL-LOG is not enough. */
static const char *advice(const char *text)
{
	return strstr(text, "cmdq[") || strstr(text, "RCFW")
		       ? ": the installed OS may wait for this too; update the card's "
			 "firmware, or boot with modprobe.blacklist=bnxt_re"
		       : "";
}

/* The name that the NIC had at the start of the log: the old name of its first rename, or
 * else its present one. */
static void first_name(const char *log, const struct kmsg_nic *nic, char name[16])
{
	static const char renamed[] = "renamed from ";
	struct kmsg_record record;
	struct line line;

	(void)str_copy(name, 16, nic->name);
	if (!*nic->bdf || !strstr(log, renamed))
		return;
	while (kmsg_next(&log, &record)) {
		if (!strstr(record.text, renamed))
			continue;
		take_apart(&record, &line);
		if (!is_rename(&line) || strcasecmp(line.bdf, nic->bdf) != 0)
			continue;
		line.message += strlen(renamed);
		copy_word(line.message, strcspn(line.message, " "), name, 16);
		return;
	}
}

enum check_level kmsg_judge(
	const char *log, const struct kmsg_nic *nic, char *evidence, size_t size)
{
	struct judgement judgement = {.nic = nic,
		.level = CHECK_PASS,
		.last_up = kmsg_after(log, nic->bdf, "Link is *p")}; /* Up, up */
	struct kmsg_record record;

	first_name(log, nic, judgement.name);
	while (kmsg_next(&log, &record))
		look_at(&judgement, &record, log);
	if (judgement.level == CHECK_PASS)
		(void)str_copy(evidence, size, "");
	else
		(void)snprintf(evidence, size, "%s%s (%zu such record%s)%s",
			judgement.level == CHECK_FAIL && *judgement.iommu_fault
				? PATH("IOMMU fault: %s; and: ", judgement.iommu_fault)
				: "",
			judgement.first, judgement.count, judgement.count == 1 ? "" : "s",
			advice(judgement.first));
	return judgement.level;
}
