/* SPDX-License-Identifier: MIT */
/* What cloud-init has asked the cloud, so that nobody asks again: the standardized keys
 * of its instance data (cloud-init, doc/rtd/explanation/instancedata.rst). */
#include <jansson.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "host/probe/probe.h"

#define DATA_PATH "run/cloud-init/instance-data.json"

/* text is "" where the key is missing, null or too long. */
static void copy_string(const json_t *v1, const char *key, char *text, size_t size)
{
	if (!str_copy(text, size, json_text_at(v1, key)))
		text[0] = '\0';
	str_make_printable(text);
}

static json_t *read_data(const struct env *env)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (fs_read(env->run_fd, DATA_PATH, FS_TEXT_MAX, &text, NULL) < 0)
		return NULL;
	return json_loadb(buf_text(&text), text.len, 0, NULL);
}

/* `cloud-init query` shows hyphens in keys as underscores, so either spelling is accepted. */
static json_t *find_child(json_t *parent, char *key)
{
	uint64_t index;

	if (json_is_array(parent))
		return str_to_u64(key, UINT32_MAX, &index) ? json_array_get(parent, index)
							   : NULL;
	if (!json_object_get(parent, key))
		str_replace_char(key, '_', '-');
	if (!json_object_get(parent, key))
		str_replace_char(key, '-', '_');
	return json_object_get(parent, key);
}

void probe_instance_value(const struct env *env, const char *path, struct buf *ret)
{
	json_t *data CLEANUP(json_done) = read_data(env), *value = data;
	struct str_path keys = str_path("%s", path);

	for (char *rest = keys.text, *key; (key = strsep(&rest, "."));)
		value = find_child(value, key);
	if (json_is_integer(value))
		buf_printf(ret, "%lld", json_integer_value(value));
	else if (json_is_boolean(value))
		buf_add_str(ret, json_is_true(value) ? "true" : "false");
	else if (json_is_string(value))
		buf_add_str(ret, json_string_value(value));
}

void probe_instance(struct env *env, struct fact_instance *ret)
{
	json_t *data = read_data(env);
	const json_t *v1 = json_object_get(data, "v1");

	copy_string(v1, "instance_id", ret->id, sizeof(ret->id));
	copy_string(v1, "local_hostname", ret->hostname, sizeof(ret->hostname));
	copy_string(v1, "region", ret->region, sizeof(ret->region));
	copy_string(v1, "availability_zone", ret->zone, sizeof(ret->zone));
	json_decref(data);
}
