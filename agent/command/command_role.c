/* SPDX-License-Identifier: MIT */
#include "command/command_role.h"

#include "arch.h"
#include "base/fs.h"
#include "build_info.h"
#include "command/command_parts.h"

/* The CAs of a person's machine, where --ca names none (Debian, RHEL, SUSE). */
static const char *const system_cas[] = {"etc/ssl/certs/ca-certificates.crt",
	"etc/pki/tls/certs/ca-bundle.crt", "etc/ssl/ca-bundle.pem"};

#define CA_MAX (2U * 1024U * 1024U)

/* Appends the first bundle that is there; a system may have none. */
static int add_system_cas(const struct env *env, struct buf *ret)
{
	for (size_t i = 0; i < ARRAY_LEN(system_cas); i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;

		if (fs_read(env->run_fd, system_cas[i], CA_MAX, &text, NULL) == 0)
			return buf_printf(
				ret, "%s%s", ret->len ? "\n" : "", buf_text(&text));
	}
	return 0;
}

int command_http_open(struct env *env, const struct options *options,
	struct command_http *ret, struct err *err)
{
	if (options->ca)
		TRY(command_read_path(options->ca, CA_MAX, &ret->ca, err));
	TRY(OOM_IF((!options->ca || options->system_cas) &&
			   add_system_cas(env, &ret->ca) < 0,
		err));
	ret->config = (struct fetch_config){.trust = FETCH_TRUST_PERSON,
		.ca_pem = ret->ca.bytes,
		.ca_len = ret->ca.len,
		.user_agent = "promenade/" BUILD_VERSION ARCH_USER_AGENT,
		.limits = FETCH_LIMITS_DEFAULT};
	return fetch_new(env, &ret->config, &ret->fetch, err);
}

void command_http_done(struct command_http *http)
{
	fetch_free(&http->fetch);
	buf_done(&http->ca);
}

/* The image's policy does not apply to a ROLE that a person names. Plain HTTP is refused all
 * the same, since a role may install anything. */
static int fetch_role(
	struct fetch *fetch, const char *url, struct buf *ret, struct err *err)
{
	struct fetch_answer answer = {.status = 0};
	struct fetch_request request = {.url = url, .limit = ROLE_BYTES_MAX};
	int rc = fetch_small(fetch, &request, &answer, err);

	*ret = answer.body; /* empty on failure */
	return rc;
}

int command_read_role(const struct command_http *http, const char *name, bool is_reported,
	struct buf *ret_text, struct role *ret, struct err *err)
{
	struct role_mistakes mistakes = {.count = 0};
	bool url = str_has_prefix(name, "https://") || str_has_prefix(name, "http://");
	int rc = url ? fetch_role(http->fetch, name, ret_text, err)
		     : command_read_path(name, ROLE_BYTES_MAX, ret_text, err);

	if (rc < 0)
		return rc;
	rc = role_parse(buf_text(ret_text), ret_text->len, ret, &mistakes, err);
	if (rc < 0)
		command_print_mistakes(name, &mistakes, is_reported ? NULL : err);
	return rc;
}
