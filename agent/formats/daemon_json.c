/* SPDX-License-Identifier: MIT */
#include "formats/daemon_json.h"
#include "formats/json.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#define CGROUP_OPTION "native.cgroupdriver="

/* moby's getConflictFreeConfiguration takes a byte order mark and an empty file. */
static int load(const struct buf *text, json_t **ret, struct err *err)
{
	const char *bytes = buf_text(text);
	size_t len = text->len, used;
	json_error_t why;
	json_t *root;

	if (len >= 3 && memcmp(bytes, "\xef\xbb\xbf", 3) == 0) {
		bytes += 3;
		len -= 3;
	}
	used = len;
	IGNORE_RESULT(str_trim_bytes(bytes, &used));
	root = used ? json_loadb(bytes, len, JSON_REJECT_DUPLICATES, &why)
		    : json_object();
	TRY(OOM_IF(!root && !used, err));
	if (!root) {
		str_make_printable(why.text);
		if (json_error_code(&why) == json_error_duplicate_key)
			return err_set(err, E_FORMAT,
				"line %d column %d: %s; Docker uses the last value of a key: remove the earlier one; the file was not changed",
				why.line, why.column, why.text);
		return err_set(err, E_FORMAT,
			"line %d column %d: %s; it must be strict JSON, without comments and trailing commas: fix it there, it was not touched",
			why.line, why.column, why.text);
	}
	if (!json_is_object(root)) {
		json_decref(root);
		return err_set(err, E_FORMAT, "line 1: not a JSON object {...}");
	}
	*ret = root;
	return 0;
}

/* A member of an object or an item of an array, by its places in the text. */
struct item {
	size_t start;
	size_t value; /* start, or past the colon */
	size_t end;
};

/* The functions below read text that load() has taken: every string and bracket ends. */

static size_t skip_blanks(const char *text, size_t place)
{
	return place + strspn(text + place, " \t\r\n");
}

static size_t string_end(const char *text, size_t place)
{
	for (place++; text[place] != '"'; place++)
		if (text[place] == '\\')
			place++;
	return place + 1;
}

static size_t value_end(const char *text, size_t place)
{
	size_t depth = 0;

	if (!strchr("\"[{", text[place]))
		return place + strcspn(text + place, ",]} \t\r\n");
	do {
		if (text[place] == '"') {
			place = string_end(text, place);
			continue;
		}
		if (strchr("[{", text[place]))
			depth++;
		else if (strchr("]}", text[place]))
			depth--;
		place++;
	} while (depth);
	return place;
}

/* Goes to the first item after the bracket at open, then to the next. False at the end. */
static bool next_item(const char *text, size_t open, struct item *item)
{
	size_t place = skip_blanks(text, item->end ? item->end : open + 1);

	if (text[place] == ',')
		place = skip_blanks(text, place + 1);
	if (strchr("]}", text[place]))
		return false;
	item->start = item->value = place;
	if (text[open] == '{')
		item->value =
			skip_blanks(text, skip_blanks(text, string_end(text, place)) + 1);
	item->end = value_end(text, item->value);
	return true;
}

/* The value at place, decoded; NULL when memory runs out. Caller json_done()s. */
static json_t *decode(const char *text, size_t place)
{
	return json_loadb(
		text + place, value_end(text, place) - place, JSON_DECODE_ANY, NULL);
}

static bool find_member(const char *text, size_t open, const char *key, struct item *ret)
{
	for (*ret = (struct item){0}; next_item(text, open, ret);) {
		json_t *name CLEANUP(json_done) = decode(text, ret->start);

		if (name && strcmp(json_string_value(name), key) == 0)
			return true;
	}
	return false;
}

/* Replaces the bytes [start, end) of the text. */
static int splice(struct buf *text, size_t start, size_t end, const char *middle)
{
	struct buf out CLEANUP(buf_done) = BUF_INIT;

	buf_add(&out, text->bytes, start);
	buf_add_str(&out, middle);
	TRY(buf_add(&out, text->bytes + end, text->len - end));
	buf_done(text);
	*text = buf_move(&out);
	return 0;
}

/* Adds an item right after the bracket at open, because behind the last one it would need a
 * comma on a line that is not ours. It gets a line of its own where the next one has. */
static int insert_item(struct buf *text, size_t open, const char *item)
{
	struct buf line CLEANUP(buf_done) = BUF_INIT;
	const char *bytes = text->bytes;
	size_t next = skip_blanks(bytes, open + 1), place = open + 1, indent = next;
	bool is_first = strchr("]}", bytes[next]);

	while (place < next && bytes[place] != '\n')
		place++;
	if (place == next) {
		buf_printf(&line, "%s%s", item, is_first ? "" : ", ");
		return line.failed ? -ENOMEM : splice(text, next, next, buf_text(&line));
	}
	while (bytes[indent - 1] != '\n')
		indent--;
	buf_add(&line, bytes + indent, next - indent);
	buf_printf(&line, "%s%s%s%s", is_first ? "  " : "", item, is_first ? "" : ",",
		bytes[place - 1] == '\r' ? "\r\n" : "\n");
	return line.failed ? -ENOMEM
			   : splice(text, place + 1, place + 1, buf_text(&line));
}

/* Removes an item of the array at open with its comma, and the white space that only it
 * needs. before is where the previous one ends; 0: there is none. */
static int remove_item(
	struct buf *text, size_t open, const struct item *item, size_t before)
{
	size_t next = skip_blanks(text->bytes, item->end);

	if (text->bytes[next] == ',')
		return splice(text, item->start, skip_blanks(text->bytes, next + 1), "");
	return before ? splice(text, before, item->end, "")
		      : splice(text, open + 1, next, "");
}

/* The options that a driver takes begin with its name; overlay2 of moby 28 and later
 * knows size alone and fails on others, the old override_kernel_check too. */
static bool is_accepted_option(const char *option, const char *driver)
{
	size_t len = strlen(driver);

	if (strcmp(driver, "overlay2") == 0)
		return str_has_prefix(option, "overlay2.size=");
	return strncmp(option, driver, len) == 0 && option[len] == '.';
}

/* The functions below edit the text, whose object begins at open, and add to changes, which
 * holds its own failures. Errors: -ENOMEM. */

static int filter_storage_opts(
	struct buf *text, size_t open, const char *driver, struct strlist *changes)
{
	struct item options, item = {0};

	if (!find_member(text->bytes, open, "storage-opts", &options))
		return 0;
	for (size_t before = 0; next_item(text->bytes, options.value, &item);) {
		json_t *value CLEANUP(json_done) = decode(text->bytes, item.value);
		const char *option = json_string_value(value);

		if (option && is_accepted_option(option, driver)) {
			before = item.end;
			continue;
		}
		strlist_printf(changes, "storage-opts: '%s' removed, %s does not take it",
			option ? option : "?", driver);
		TRY(remove_item(text, options.value, &item, before));
		item.end = before;
	}
	return 0;
}

static int set_driver(
	struct buf *text, size_t open, const char *driver, struct strlist *changes)
{
	json_t *value CLEANUP(json_done) = NULL;
	const char *now;
	struct item item;
	char raw[128];

	if (!find_member(text->bytes, open, "storage-driver", &item)) {
		strlist_printf(changes, "storage-driver '%s'", driver);
		(void)snprintf(raw, sizeof(raw), "\"storage-driver\": \"%s\"", driver);
		return insert_item(text, open, raw);
	}
	value = decode(text->bytes, item.value);
	now = json_string_value(value);
	if (!now || strcmp(now, driver) == 0)
		return now ? 0 : -ENOMEM;
	strlist_printf(changes, "storage-driver '%s' becomes '%s'", now, driver);
	(void)snprintf(raw, sizeof(raw), "\"%s\"", driver);
	return splice(text, item.value, item.end, raw);
}

/* Graph drivers and the containerd image store exclude each other: up to moby 28
 * features.containerd-snapshotter chooses (daemon.go), from 29 on a graph driver that is
 * named explicitly does and the feature beats it (determineImageStoreChoice). */
static int set_store(
	struct buf *text, size_t open, const char *driver, struct strlist *changes)
{
	static const char pair[] = "\"containerd-snapshotter\": true";
	bool wanted = strcmp(driver, "overlayfs") == 0;
	const char *value = wanted ? "true" : "false";
	struct item features, now;
	bool has_features = find_member(text->bytes, open, "features", &features);
	bool has_store = has_features && find_member(text->bytes, features.value,
						 "containerd-snapshotter", &now);

	if (has_store ? str_has_prefix(text->bytes + now.value, value) : !wanted)
		return 0;
	strlist_printf(changes, "features.containerd-snapshotter %s", value);
	if (has_store)
		return splice(text, now.value, now.end, value);
	if (!has_features) {
		TRY(insert_item(text, open, "\"features\": {}"));
		IGNORE_RESULT(find_member(text->bytes, open, "features", &features));
	}
	return insert_item(text, features.value, pair);
}

/* Among exec-opts, which may hold others, the first one that names a cgroup driver gets the
 * right one, and more of them go. */
static int set_cgroup(
	struct buf *text, size_t open, const char *driver, struct strlist *changes)
{
	struct item options, item = {0};
	bool found = false, right = false;
	char raw[64];

	if (!find_member(text->bytes, open, "exec-opts", &options)) {
		TRY(insert_item(text, open, "\"exec-opts\": []"));
		IGNORE_RESULT(find_member(text->bytes, open, "exec-opts", &options));
	}
	(void)snprintf(raw, sizeof(raw), "\"" CGROUP_OPTION "%s\"", driver);
	for (size_t before = 0; next_item(text->bytes, options.value, &item);
		before = item.end) {
		json_t *value CLEANUP(json_done) = decode(text->bytes, item.value);
		const char *option = json_string_value(value);

		if (!option || !str_has_prefix(option, CGROUP_OPTION))
			continue;
		if (!found && strcmp(option + strlen(CGROUP_OPTION), driver) == 0) {
			found = right = true;
			continue;
		}
		strlist_printf(changes, "exec-opts '%s' removed", option);
		TRY(found ? remove_item(text, options.value, &item, before)
			  : splice(text, item.start, item.end, raw));
		item.end = found ? before : item.start + strlen(raw);
		found = true;
	}
	if (!right)
		strlist_printf(changes, "exec-opts '" CGROUP_OPTION "%s'", driver);
	return found ? 0 : insert_item(text, options.value, raw);
}

/* A key of another type than dockerd wants would be lost by the merge. */
static int refuse_types(json_t *root, struct err *err)
{
	static const struct {
		const char *key;
		json_type type;
		const char *name;
	} keys[] = {
		{"storage-driver", JSON_STRING, "a string"},
		{"storage-opts", JSON_ARRAY, "a list of strings"},
		{"exec-opts", JSON_ARRAY, "a list of strings"},
		{"features", JSON_OBJECT, "an object"},
	};

	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		const json_t *value = json_object_get(root, keys[i].key);

		if (value && json_typeof(value) != keys[i].type)
			return err_set(err, E_FORMAT,
				"'%s' must be %s: fix it there, it was not touched",
				keys[i].key, keys[i].name);
	}
	return 0;
}

/* Where the object of the text begins. One without any gets an empty one. */
static int find_object(struct buf *text, size_t *ret)
{
	static const char bom[] = "\xef\xbb\xbf";
	size_t start = str_has_prefix(buf_text(text), bom) ? strlen(bom) : 0;

	start = skip_blanks(buf_text(text), start);
	*ret = start;
	return start < text->len ? 0 : buf_add_str(text, "{\n}\n");
}

int daemon_json_merge(const struct buf *text, const struct daemon_json_wish *wish,
	struct buf *ret, struct strlist *changes, struct err *err)
{
	json_t *root CLEANUP(json_done) = NULL;
	struct buf out CLEANUP(buf_done) = BUF_INIT;
	const char *driver = wish->storage_driver, *cgroup = wish->cgroup_driver;
	size_t open;

	TRY(load(text, &root, err));
	TRY(refuse_types(root, err));
	TRY(OOM_IF(
		buf_add(&out, buf_text(text), text->len) < 0 ||
			find_object(&out, &open) < 0 ||
			(driver && (set_driver(&out, open, driver, changes) < 0 ||
					   filter_storage_opts(
						   &out, open, driver, changes) < 0 ||
					   set_store(&out, open, driver, changes) < 0)) ||
			(cgroup && set_cgroup(&out, open, cgroup, changes) < 0) ||
			changes->failed,
		err));
	*ret = buf_move(&out);
	return 0;
}

int daemon_json_read(
	const struct buf *text, struct daemon_json_facts *ret, struct err *err)
{
	json_t *root CLEANUP(json_done) = NULL;
	const char *driver, *data_root;

	TRY(load(text, &root, err));
	driver = json_text_at(root, "storage-driver");
	data_root = json_string_value(json_object_get(root, "data-root"));
	if (!data_root) /* its name until docker 17.05 */
		data_root = json_text_at(root, "graph");
	*ret = (struct daemon_json_facts){
		.live_restore = json_is_true(json_object_get(root, "live-restore"))};
	if (!str_copy(ret->storage_driver, sizeof(ret->storage_driver), driver) ||
		!str_copy(ret->data_root, sizeof(ret->data_root), data_root))
		return err_set(
			err, E_FORMAT, "'data-root' or 'storage-driver' is too long");
	return 0;
}

bool daemon_json_has(const struct buf *text, const char *key)
{
	json_t *root CLEANUP(json_done) = NULL;

	return load(text, &root, NULL) == 0 && json_object_get(root, key) != NULL;
}
