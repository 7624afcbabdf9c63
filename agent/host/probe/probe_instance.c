/* SPDX-License-Identifier: MIT */
/* What cloud-init has asked the cloud, so that nobody asks again: the standardized keys
 * of its instance data (cloud-init, doc/rtd/explanation/instancedata.rst). */
#include <jansson.h>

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

void probe_instance(struct env *env, struct fact_instance *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	json_t *data;
	const json_t *v1;

	*ret = (struct fact_instance){.id = ""};
	if (fs_read(env->run_fd, DATA_PATH, FS_TEXT_MAX, &text, NULL) < 0)
		return;
	data = json_loadb(buf_text(&text), text.len, 0, NULL);
	v1 = json_object_get(data, "v1");
	copy_string(v1, "instance_id", ret->id, sizeof(ret->id));
	copy_string(v1, "local_hostname", ret->hostname, sizeof(ret->hostname));
	copy_string(v1, "region", ret->region, sizeof(ret->region));
	copy_string(v1, "availability_zone", ret->zone, sizeof(ret->zone));
	json_decref(data);
}
