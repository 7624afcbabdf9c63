/* SPDX-License-Identifier: MIT */
#include "check/source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "check/nic/devlink.h"
#include "check/nic/ethtool.h"
#include "check/log/kmsg.h"
#include "check/source_parts.h"
#include "host/module/module.h"

/* Bytes of a PCI configuration space that are read: its standard header. */
#define CONFIG_BYTES 64U

static size_t slot_of(const struct source *source, const char *key, bool later)
{
	size_t slot = (size_t)(str_hash(key, strlen(key)) + later) & (source->room - 1);

	while (source->answers[slot].key &&
		(source->answers[slot].later != later ||
			strcmp(source->answers[slot].key, key) != 0))
		slot = (slot + 1) & (source->room - 1);
	return slot;
}

const struct answer *source_find(const struct source *source, const char *key, bool later)
{
	const struct answer *answer;

	if (!source->room)
		return NULL;
	answer = &source->answers[slot_of(source, key, later)];
	return answer->key ? answer : NULL;
}

static int grow(struct source *source)
{
	struct source bigger = {.room = source->room ? source->room * 2 : 256};

	bigger.answers = calloc(bigger.room, sizeof(*bigger.answers));
	if (!bigger.answers)
		return -ENOMEM;
	for (size_t i = 0; i < source->room; i++)
		if (source->answers[i].key)
			bigger.answers[slot_of(&bigger, source->answers[i].key,
				source->answers[i].later)] = source->answers[i];
	free(source->answers);
	source->answers = bigger.answers;
	source->room = bigger.room;
	return 0;
}

int source_keep(struct source *source, struct answer *answer)
{
	if (source->count * 4 >= source->room * 3 && grow(source) < 0)
		return -ENOMEM;
	source->answers[slot_of(source, answer->key, answer->later)] = *answer;
	source->count++;
	*answer = (struct answer){.key = NULL};
	return 0;
}

void answer_done(struct answer *answer)
{
	str_free(&answer->key);
	str_free(&answer->text);
}

int source_live(struct env *env, struct source **ret, struct err *err)
{
	struct source *source = calloc(1, sizeof(*source));

	TRY(OOM_IF(!source, err));
	source->env = env;
	*ret = source;
	return 0;
}

int source_derive_list(const struct source *source, const char *key, struct strlist *ret)
{
	size_t len = strlen(key);

	for (size_t i = 0; i < source->room; i++) {
		const char *name = source->answers[i].key;
		char child[256];

		if (!name || strncmp(name, key, len) != 0 || name[len] != '/')
			continue;
		if (source->answers[i].code == -ENOENT) /* nothing is there */
			continue;
		name += len + 1;
		(void)snprintf(
			child, sizeof(child), "%.*s", (int)strcspn(name, "/@"), name);
		if (!strlist_has(ret, child))
			TRY(strlist_add(ret, child));
	}
	strlist_sort(ret);
	return ret->count ? 0 : -ENOENT;
}

void source_free(struct source **source)
{
	struct source *mine = *source;

	if (!mine)
		return;
	for (size_t i = 0; i < mine->room; i++)
		answer_done(&mine->answers[i]);
	free(mine->answers);
	str_free(&mine->header);
	free(mine);
	*source = NULL;
}

const char *source_header(const struct source *source)
{
	return source->header ? source->header : "";
}

void source_look(struct source *source, bool later)
{
	source->later = later;
	source->has_later |= later && source->env;
}

bool source_has_later(const struct source *source)
{
	return source->has_later;
}

static char *hide(char *at)
{
	for (; *at && *at != '\n'; at++)
		*at = '.';
	return at;
}

/* The kernel writes its command line to its log, and once more the parameters that it does
 * not know (print_unknown_bootoptions()). They may hold secrets, so that no capture may
 * have them. */
static void hide_command_line(char *text)
{
	static const char words[] = "ommand line";
	char *at = text;

	while ((at = strstr(at, words))) {
		at += sizeof(words) - 1;
		at = hide(at + strspn(at, ": "));
	}
}

/* The kernel hands unknown parameters to init as arguments and environment, and logs each
 * of them on a line of its own behind four blanks (init/main.c run_init_process()). A
 * message follows ';' in /dev/kmsg, and "] " in a record of pstore. */
static void hide_environment(char *text)
{
	static const char *const before[] = {";    ", "]     ", "] audit: "};

	for (size_t i = 0; i < ARRAY_LEN(before); i++)
		for (char *at = text; (at = strstr(at, before[i]));)
			at = hide(at + strlen(before[i]));
}

/* What programs have written to the kernel's log, in a record of pstore: the number before
 * each line has their facility, which is 0 for the kernel itself (printk.c,
 * info_print_prefix()). kmsg_read() leaves such lines out. */
static void hide_programs(char *text)
{
	for (char *at = text; *at; at += *at == '\n') {
		bool is_programs = *at == '<' && strtoul(at + 1, NULL, 10) >= 8;

		at += strcspn(at, is_programs ? ">\n" : "\n");
		if (is_programs)
			at = hide(at + (*at == '>'));
	}
}

static void clean(struct buf *text)
{
	for (size_t i = 0; i < text->len; i++) {
		uint8_t byte = (uint8_t)text->bytes[i];

		if ((byte < 0x20 && byte != '\n' && byte != '\t') || byte > 0x7e)
			text->bytes[i] = '?';
	}
	if (!text->len)
		return;
	hide_command_line(text->bytes);
	hide_environment(text->bytes);
	hide_programs(text->bytes);
}

static int read_config(int fd, const char *path, struct buf *ret)
{
	uint8_t bytes[CONFIG_BYTES];
	int file CLEANUP(fd_close) = fs_open(fd, path, O_RDONLY);
	ssize_t len;

	if (file < 0)
		return file;
	len = read(file, bytes, sizeof(bytes));
	if (len < 0)
		return -errno;
	for (ssize_t i = 0; i < len; i++)
		buf_printf(ret, "%02x", bytes[i]);
	return ret->failed ? -ENOMEM : 0;
}

/* The file system and the path that a key means. */
static int place_of(const struct env *env, const char *key, const char **ret_path)
{
	static const char target[] = "target/";

	*ret_path = key;
	if (!str_has_prefix(key, target))
		return env->run_fd;
	*ret_path = key + sizeof(target) - 1;
	return env->target_fd;
}

/* "NAME/firmware" or "NAME/firmware@RELEASE". */
static int ask_module(struct env *env, const char *key, struct buf *ret)
{
	struct strlist blobs CLEANUP(strlist_done) = STRLIST_INIT;
	char name[64];
	const char *slash = strchr(key, '/'), *at = strchr(key, '@');

	if (!slash || (size_t)(slash - key) >= sizeof(name))
		return -ENOENT;
	(void)snprintf(name, sizeof(name), "%.*s", (int)(slash - key), key);
	TRY(module_firmware(env, at ? at + 1 : NULL, name, &blobs));
	for (size_t i = 0; i < blobs.count; i++)
		TRY(buf_printf(ret, "%s\n", blobs.items[i]));
	return 0;
}

static int ask_ethtool(struct env *env, const char *key, struct buf *ret)
{
	char netdev[32];
	const char *slash = strchr(key, '/');

	if (!slash || (size_t)(slash - key) >= sizeof(netdev))
		return -ENOENT;
	(void)snprintf(netdev, sizeof(netdev), "%.*s", (int)(slash - key), key);
	return ethtool_ask(env, netdev, slash + 1, ret);
}

static int ask_machine(struct env *env, const char *key, struct buf *ret)
{
	const char *path;
	int fd;

	if (strcmp(key, "dev/kmsg") == 0)
		return kmsg_read(env, ret);
	if (str_has_prefix(key, "ethtool/"))
		return ask_ethtool(env, key + strlen("ethtool/"), ret);
	if (str_has_prefix(key, "devlink/"))
		return devlink_ask(key + strlen("devlink/"), ret);
	if (str_has_prefix(key, "module/"))
		return ask_module(env, key + strlen("module/"), ret);
	if (str_has_prefix(key, "modalias/"))
		return buf_add_str(
			ret, module_drives(env, key + strlen("modalias/")) ? "1" : "0");
	fd = place_of(env, key, &path);
	if (fd < 0)
		return -ENOENT;
	if (str_has_prefix(key, "sys/") && str_has_suffix(key, "/config"))
		return read_config(fd, path, ret);
	return fs_read(fd, path, SOURCE_BYTES_MAX, ret, NULL);
}

static int ask_link(struct env *env, const char *key, struct buf *ret)
{
	char target[1024];
	const char *path;
	int fd = place_of(env, key, &path);

	TRY(fd < 0 ? -ENOENT : fs_read_link(fd, path, target, sizeof(target)));
	return buf_add_str(ret, target);
}

static int ask_list(struct env *env, const char *key, struct buf *ret)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	const char *path;
	int fd = place_of(env, key, &path);

	TRY(fd < 0 ? -ENOENT : fs_list(fd, path, &names));
	for (size_t i = 0; i < names.count; i++)
		TRY(buf_printf(ret, "%s\n", names.items[i]));
	return 0;
}

static int ask_has(struct env *env, const char *key, struct buf *ret)
{
	const char *path;
	int fd = place_of(env, key, &path);

	return buf_add_str(ret, fd >= 0 && fs_exists(fd, path) ? "1" : "0");
}

typedef int (*ask_fn)(struct env *env, const char *key, struct buf *ret);

/* The answer to key+suffix. A live source asks the machine once and keeps the answer. NULL
 * when there is none: *ret_rc is the reason. */
static const struct answer *answer_to(struct source *source, const char *key,
	const char *suffix, ask_fn ask, int *ret_rc)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct answer made = {.later = source->later};
	const struct answer *found;
	char full[600];

	*ret_rc = -ENAMETOOLONG;
	if (snprintf(full, sizeof(full), "%s%s", key, suffix) >= (int)sizeof(full))
		return NULL;
	found = source_find(source, full, source->later);
	*ret_rc = !found ? -ENOENT : found->code;
	if (found || !source->env)
		return found;
	made.code = ask(source->env, key, &text);
	*ret_rc = made.code == -ENOMEM ? -ENOMEM : 0;
	if (*ret_rc < 0)
		return NULL;
	clean(&text);
	made.len = made.code < 0 ? 0 : text.len;
	made.key = strdup(full);
	made.text = made.code < 0 ? strdup("") : buf_steal(&text);
	if (!made.key || !made.text || source_keep(source, &made) < 0) {
		answer_done(&made);
		*ret_rc = -ENOMEM;
		return NULL;
	}
	found = source_find(source, full, source->later);
	*ret_rc = found->code;
	return found;
}

/* ENODATA tells a check that the capture has no second look, ENOENT that a file is absent. */
static int missing(const struct source *source, int rc)
{
	if (rc == -ENOENT && !source->env && source->later && !source->has_later)
		return -ENODATA;
	return rc;
}

int source_read(struct source *source, const char *key, struct buf *ret)
{
	int rc;
	const struct answer *answer = answer_to(source, key, "", ask_machine, &rc);

	if (!answer || rc < 0)
		return missing(source, rc);
	return buf_add(ret, answer->text, answer->len);
}

int source_read_at(struct source *source, bool later, const char *key, struct buf *ret)
{
	int rc;

	source_look(source, later);
	rc = source_read(source, key, ret);
	source_look(source, false);
	return rc;
}

int source_line(struct source *source, const char *key, char *line, size_t size)
{
	int rc;
	const struct answer *answer = answer_to(source, key, "", ask_machine, &rc);
	size_t len;

	line[0] = '\0';
	if (!answer || rc < 0)
		return missing(source, rc);
	len = strcspn(answer->text, "\n");
	while (len && (answer->text[len - 1] == ' ' || answer->text[len - 1] == '\t'))
		len--;
	if (len >= size)
		return -E2BIG;
	memcpy(line, answer->text, len);
	line[len] = '\0';
	return 0;
}

int source_number(struct source *source, const char *key, int64_t *ret)
{
	char line[40];
	uint64_t value;

	TRY(source_line(source, key, line, sizeof(line)));
	if (!str_to_u64(line + (line[0] == '-'), INT64_MAX, &value))
		return -EBADMSG;
	*ret = line[0] == '-' ? -(int64_t)value : (int64_t)value;
	return 0;
}

int source_link(struct source *source, const char *key, char *target, size_t size)
{
	int rc;
	const struct answer *answer = answer_to(source, key, "@link", ask_link, &rc);

	target[0] = '\0';
	if (!answer || rc < 0)
		return rc;
	return str_copy(target, size, answer->text) ? 0 : -E2BIG;
}

int source_list(struct source *source, const char *key, struct strlist *ret)
{
	int rc;
	const struct answer *answer = answer_to(source, key, "@list", ask_list, &rc);

	if (!answer && !source->env && rc == -ENOENT)
		return source_derive_list(source, key, ret);
	if (!answer || rc < 0)
		return rc;
	for (const char *p = answer->text; *p;) {
		size_t len = strcspn(p, "\n");

		TRY(strlist_printf(ret, "%.*s", (int)len, p));
		p += len + (p[len] == '\n');
	}
	return 0;
}

bool source_has(struct source *source, const char *key)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int rc;
	const struct answer *answer = answer_to(source, key, "@has", ask_has, &rc);

	if (answer)
		return rc == 0 && answer->text[0] == '1';
	return source_find(source, key, source->later) ||
	       source_find(source, PATH("%s@link", key), source->later) ||
	       (source_list(source, key, &names) == 0 && names.count > 0);
}
