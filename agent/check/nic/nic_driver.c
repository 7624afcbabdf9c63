/* SPDX-License-Identifier: MIT */
/* The driver of a NIC function, the files that it loads, the version of its firmware. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "check/nic/firmware.h"
#include "check/log/kmsg.h"
#include "check/log/kmsg_patterns.h"
#include "check/nic/nic.h"

/* The bnxt_en of Ubuntu 16.04, which knows six PCI ids (node.md#kernel). */
#define BNXT_OLD "0.1.24"

const char *nic_driver_name(const struct nic_function *function)
{
	if (function->driver[0])
		return function->driver;
	return function->wanted ? function->wanted : "";
}

/* The last word of the driver core: "tg3 0000:01:00.0: probe with driver tg3 failed with
 * error -12", before Linux 6.9 "tg3: probe of 0000:01:00.0 failed with error -12"; it has
 * none for ENODEV (drivers/base/dd.c). */
#define FAILED_PROBE "probe * failed with error "

/* What the log says of a driver that gave the function up: the first and the last of its
 * complaints, "" when there are none. Some of the driver's name no device. One that names a
 * netdev ("tg3 0000:01:00.0 eno1: ...") comes from after a good probe. */
static void find_reason(const struct nic_look *look, char first[160], char last[160])
{
	const char *rest = look->log ? look->log : "", *driver = look->function->wanted;
	size_t len = strlen(driver);
	struct kmsg_record record;
	char before[160] = "";

	first[0] = last[0] = '\0';
	while (kmsg_next(&rest, &record)) {
		const char *message = strstr(record.text, ": ");
		const char *at = strstr(record.text, look->function->bdf);
		bool by_core = kmsg_pattern_in(record.text, FAILED_PROBE);

		if (!message || strncmp(record.text, driver, len) != 0 ||
			!strchr(" :", record.text[len]))
			continue;
		message += 2;
		at += at ? strlen(look->function->bdf) : 0;
		if (at && !by_core && at[0] == ' ' &&
			at[1] != '(') /* "(unnamed net_device)" */
			first[0] = last[0] = '\0';
		else if ((record.priority & 7) > 4) /* LOG_WARNING */
			continue;
		else if (!at)
			(void)str_copy(before, sizeof(before), by_core ? "" : message);
		else
			(void)str_copy(last, 160, message);
		if (!first[0])
			(void)str_copy(first, 160, by_core && before[0] ? before : last);
	}
}

/* True when the running kernel has a driver for the function's id. */
static bool kernel_has_driver(const struct nic_look *look)
{
	char modalias[200], known[4];

	if (nic_pci_line(look, "modalias", modalias, sizeof(modalias)) < 0)
		return false;
	return source_line(look->source, PATH("modalias/%s", modalias), known,
		       sizeof(known)) == 0 &&
	       known[0] == '1';
}

/* Only a function of the known drivers must have a driver and a netdev. A virtual one that is
 * beside its physical one may be kept free for a guest. */
static bool is_needed(const struct nic_look *look)
{
	char key[500];

	return look->function->wanted &&
	       !source_has(look->source, nic_pci_key(look, "physfn", key));
}

/* After a failed probe sysfs has no driver either, as for a chip that the kernel does not
 * know. */
static void look_at_unclaimed(const struct nic_look *look)
{
	const struct nic_function *function = look->function;
	bool needed = is_needed(look);
	char first[160] = "", last[160] = "";

	if (needed)
		find_reason(look, first, last);
	if (first[0])
		check_say(look->subject, CHECK_NIC_NETDEV, CHECK_FAIL,
			"%s knows %04x:%04x, and its probe failed: %s%s%s",
			function->wanted, function->vendor, function->device, first,
			strcmp(first, last) == 0 ? "" : "; ",
			strcmp(first, last) == 0 ? "" : last);
	else if (needed && kernel_has_driver(look)) /* each failed probe is logged */
		check_say(look->subject, CHECK_NIC_NETDEV, CHECK_WARN,
			"%s knows %04x:%04x and has not claimed it: it was unbound, blocked or not loaded",
			function->wanted, function->vendor, function->device);
	else
		check_say(look->subject, CHECK_NIC_DRIVER,
			needed ? CHECK_FAIL : CHECK_INFO,
			"no driver claims %04x:%04x%s%s", function->vendor,
			function->device, function->wanted ? ", which is served by " : "",
			function->wanted ? function->wanted : "");
}

static void look_at_claim(const struct nic_look *look)
{
	const struct nic_function *function = look->function;
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	char key[500];

	if (function->bdf[0] && !function->driver[0]) {
		look_at_unclaimed(look);
		return;
	}
	check_say(look->subject, CHECK_NIC_DRIVER,
		function->driver[0] ? CHECK_PASS : CHECK_INFO, "%s has claimed it",
		function->driver[0] ? function->driver : "no driver");
	if (function->netdir[0])
		check_say(look->subject, CHECK_NIC_NETDEV, CHECK_PASS, "%s",
			function->name);
	else if (source_has(look->source, nic_pci_key(look, "net", key)) &&
		 (source_list(look->source, key, &names) < 0 || !names.count))
		check_say(look->subject, CHECK_NIC_NETDEV, CHECK_INFO,
			"its network device is in another network namespace, of a container");
	else
		check_say(look->subject, CHECK_NIC_NETDEV,
			is_needed(look) ? CHECK_FAIL : CHECK_INFO,
			"%s has claimed it and made no network device", function->driver);
}

static void look_at_age(const struct nic_look *look)
{
	char version[40];

	if (strcmp(look->function->driver, "bnxt_en") != 0)
		return;
	/* Newer kernels have no such file. */
	if (source_line(look->source,
		    PATH("sys/module/%s/version", look->function->driver), version,
		    sizeof(version)) < 0)
		return;
	check_say(look->subject, CHECK_KERNEL_DRIVER_OLD,
		strcmp(version, BNXT_OLD) == 0 ? CHECK_FAIL : CHECK_PASS, "bnxt_en %s%s",
		version,
		strcmp(version, BNXT_OLD) == 0 ? ", the one that hung and panicked" : "");
}

/* A tree of firmware, and the kernel that looks into it. */
struct blob_place {
	struct source *source;
	const char *top; /* "" or "target/" */
	const char *release;
};

/* The folders are those where the kernel looks, the suffixes those that it unpacks
 * (drivers/base/firmware_loader/main.c). */
static bool has_blob(const struct blob_place *place, const char *blob)
{
	static const char *const folders[] = {"updates/", "", NULL};
	static const char *const suffixes[] = {"", ".xz", ".zst"};

	for (size_t f = 0; folders[f]; f++)
		for (size_t s = 0; s < ARRAY_LEN(suffixes); s++) {
			if (source_has(place->source,
				    PATH("%slib/firmware/%s%s%s", place->top, folders[f],
					    blob, suffixes[s])))
				return true;
			if (!place->release[0])
				continue;
			if (source_has(place->source,
				    PATH("%slib/firmware/%s%s/%s%s", place->top,
					    folders[f], place->release, blob,
					    suffixes[s])))
				return true;
		}
	return false;
}

/* Lists the files that are missing; one that has an alternative only when both are. */
static void missing_blobs(const struct blob_place *place,
	const struct firmware_needs *needs, char *names, size_t size)
{
	names[0] = '\0';
	for (size_t i = 0; i < needs->count; i++) {
		const struct firmware_need *need = &needs->items[i];

		if (!has_blob(place, need->blob) &&
			!(need->instead[0] && has_blob(place, need->instead)))
			str_add_item(names, size, "%s", need->blob);
	}
}

static void say_blobs(const struct nic_look *look, const struct firmware_needs *needs,
	const char *image, const char *root)
{
	if (image[0] && look->function->is_up)
		check_say(look->subject, CHECK_NIC_FW_MISSING, CHECK_INFO,
			"%s not found here, but the link is up with it", image);
	else if (image[0])
		check_say(look->subject, CHECK_NIC_FW_MISSING,
			needs->required ? CHECK_FAIL : CHECK_WARN,
			"this chip asks for %s, which is not here: its link will not come up%s",
			image, needs->required ? "" : ", or lacks a capability");
	if (root[0])
		check_say(look->subject, CHECK_NIC_FW_MISSING,
			needs->required && look->target_is_next ? CHECK_FAIL : CHECK_WARN,
			"the installed OS lacks %s, which its kernel %s asks for: the link will be gone when that runs",
			root, look->target_kernel);
	if (!image[0] && !root[0])
		check_say(look->subject, CHECK_NIC_FW_MISSING, CHECK_PASS,
			"%zu file(s) found, %s the first", needs->count,
			needs->items[0].blob);
}

/* The files that the chip needs, by the module of that kernel; NULL: the running one, whose log
 * names those that a driver without a module file did not find. */
static int read_needs(
	const struct nic_look *look, const char *release, struct firmware_needs *ret)
{
	const struct nic_function *function = look->function;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int rc;

	rc = source_read(look->source,
		PATH("module/%s/firmware%s%s", function->wanted, release ? "@" : "",
			release ? release : ""),
		&text);
	if (rc < 0 && !release && look->log &&
		kmsg_missing_firmware(look->log, &names) == 0)
		for (size_t i = 0; i < names.count; i++)
			rc = buf_printf(&text, "%s\n", names.items[i]);
	firmware_needs(
		function->wanted, function->device, rc == 0 ? buf_text(&text) : "", ret);
	return rc;
}

/* The files that the installed OS's kernel will need and lacks. They may be others, for each
 * version of bnx2x has its own. */
static void missing_in_target(const struct nic_look *look, const char *running,
	const struct firmware_needs *needs, char *names, size_t size)
{
	struct firmware_needs others;
	bool same = look->target_kernel && strcmp(look->target_kernel, running) == 0;

	names[0] = '\0';
	if (!look->target_kernel ||
		(!same && read_needs(look, look->target_kernel, &others) < 0))
		return;
	missing_blobs(&(struct blob_place){look->source, "target/", look->target_kernel},
		same ? needs : &others, names, size);
}

/* bnx2, bnx2x and tg3 ask for their blobs when the link is brought up, not at probe: the
 * netdev exists and looks healthy, and only IFF_UP fails (node.md#firmware). */
static void look_at_blobs(const struct nic_look *look)
{
	const struct nic_function *function = look->function;
	struct firmware_needs needs;
	char release[128], image[200], root[200];
	int rc;

	if (!function->wanted || function->is_virtual_function)
		return;
	rc = read_needs(look, NULL, &needs);
	if (rc < 0 && !function->is_up && (rc != -ENOENT || needs.required))
		check_say_unread(look->subject, CHECK_NIC_FW_MISSING,
			"what files the module asks for", rc);
	if (!needs.count)
		return;
	IGNORE_RESULT(source_line(
		look->source, "proc/sys/kernel/osrelease", release, sizeof(release)));
	missing_blobs(&(struct blob_place){look->source, "", release}, &needs, image,
		sizeof(image));
	missing_in_target(look, release, &needs, root, sizeof(root));
	say_blobs(look, &needs, image, root);
}

/* Rules for bnxt_en are also for Ubuntu 16.04's second one, bnxt_en_bpo. */
static bool is_of_driver(const struct nic_look *look, const char *key)
{
	return strcmp(key, look->function->driver) == 0 ||
	       (look->function->wanted && strcmp(key, look->function->wanted) == 0);
}

static void say_version(const struct nic_look *look, bool is_allowed, const char *rule)
{
	const char *version = look->subject->firmware;

	check_say(look->subject, CHECK_NIC_FW_VERSION,
		!version[0]  ? CHECK_UNKNOWN
		: is_allowed ? CHECK_PASS
			     : CHECK_FAIL,
		version[0] ? "firmware '%s', the role %s"
			   : "the driver does not tell its firmware%s, the role %s",
		version, rule);
}

/* A rule of denyFirmware is "DRIVER VERSION". */
static void look_at_versions(const struct nic_look *look)
{
	const struct role_map *least = &look->rules->nic_firmware;
	const struct strlist *denied = &look->rules->nic_deny_firmware;
	const char *version = look->subject->firmware;
	char driver[32], words[160];

	for (size_t i = 0; i < least->count; i++) {
		const struct role_pair *rule = &least->items[i];

		(void)snprintf(words, sizeof(words), "wants %s", rule->value);
		if (is_of_driver(look, rule->key))
			say_version(
				look, firmware_is_at_least(version, rule->value), words);
	}
	for (size_t i = 0; i < denied->count; i++) {
		const char *rule = denied->items[i];

		(void)snprintf(
			driver, sizeof(driver), "%.*s", (int)strcspn(rule, " "), rule);
		(void)snprintf(words, sizeof(words), "denies %s", rule);
		if (is_of_driver(look, driver))
			say_version(
				look, !firmware_is_denied(driver, version, rule), words);
	}
}

void nic_look_at_log(const struct nic_look *look, bool later)
{
	const struct nic_function *function = look->function;
	const char *log = later ? look->later_log : look->log;
	struct kmsg_nic nic = {.bdf = function->bdf,
		.name = function->name,
		.driver = nic_driver_name(function),
		.path = function->dir,
		.alone = look->alone,
		.is_up = function->is_up};
	char evidence[300] = "";
	enum check_level level;

	if (!log) {
		if (!later)
			check_say_unread(look->subject, CHECK_NIC_KERNEL_LOG, "/dev/kmsg",
				look->log_code);
		return;
	}
	/* A later probe went well: its firmware file or the PHY's driver was there by then. */
	if (function->netdir[0])
		log = kmsg_after(log, function->bdf, FAILED_PROBE);
	level = kmsg_judge(log, &nic, evidence, sizeof(evidence));
	if (later && level < CHECK_WARN)
		return;
	check_say(look->subject, CHECK_NIC_KERNEL_LOG, level, "%s%s",
		level == CHECK_PASS ? "no line that tells of trouble" : evidence,
		later ? " under load" : "");
}

void nic_look_at_driver(const struct nic_look *look)
{
	look_at_claim(look);
	look_at_age(look);
	look_at_blobs(look);
	look_at_versions(look);
	nic_look_at_log(look, false);
}
