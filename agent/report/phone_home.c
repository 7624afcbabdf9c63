/* SPDX-License-Identifier: MIT */
#include "report/phone_home.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "report/events.h"

static const char *const key_types[] = {"rsa", "ecdsa", "ed25519"};

/* application/x-www-form-urlencoded (HTML, URL-encoded form data). */
static void add_value(struct buf *form, const char *key, const char *value)
{
	buf_printf(form, "%s%s=", form->len ? "&" : "", key);
	for (const char *p = value; *p; p++)
		if ((*p >= 'a' && *p <= 'z') || (*p >= 'A' && *p <= 'Z') ||
			(*p >= '0' && *p <= '9') || strchr("-._", *p))
			buf_add(form, p, 1);
		else
			buf_printf(form, "%%%02X", (unsigned int)(unsigned char)*p);
}

static void add_public_keys(const struct env *env, struct buf *form)
{
	for (size_t i = 0; i < ARRAY_LEN(key_types); i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		char key[32];

		(void)snprintf(key, sizeof(key), "pub_key_%s", key_types[i]);
		if (env_read(env, PATH("/etc/ssh/ssh_host_%s_key.pub", key_types[i]),
			    &text, NULL) == 0)
			add_value(form, key, buf_text(&text));
	}
}

int phone_home_form(const struct env *env, const struct phone_home *what, struct buf *ret)
{
	const struct fact_instance *instance = &what->facts->instance;

	add_value(ret, "instance_id", instance->id[0] ? instance->id : what->facts->uuid);
	add_value(ret, "hostname", what->name);
	add_value(ret, "fqdn", what->name);
	add_public_keys(env, ret);
	add_value(ret, "promenade_result", what->failed ? "FAIL" : "SUCCESS");
	if (what->failed)
		add_value(ret, "promenade_reason", what->failed);
	return ret->failed ? -ENOMEM : 0;
}

void phone_home(struct env *env, const struct fetch_config *config, const char *url,
	const struct phone_home *what)
{
	struct buf form CLEANUP(buf_done) = BUF_INIT;
	struct fetch_request request = {.url = url,
		.limit = 65536,
		.body_type = "application/x-www-form-urlencoded"};
	struct err err = ERR_INIT;
	int rc = phone_home_form(env, what, &form);

	request.body_bytes = form.bytes;
	request.body_len = form.len;
	rc = rc < 0 ? ERR_OOM(&err) : report_post(env, config, &request, &err);
	if (rc < 0)
		log_event(LOG_LEVEL_WARN, "report", "warn", "phone home: %s, ignoring",
			err.text);
}
