/* SPDX-License-Identifier: MIT */
#include "member/upgrade/update_source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "arch.h"
#include "base/fs.h"
#include "build_info.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "host/policy_json.h"
#include "host/probe/probe.h"
#include "member/steps/steps.h"
#include "member/upgrade/reboot.h"
#include "model/template.h"
#include "record/record.h"
#include "steps/edit/own_units.h"

/* Lines of a word and its value: url, header, proxy, noproxy. */
#define REQUEST_PATH RECORD_SOURCE "/request"
/* Until the next netboot, these take precedence over the other files of the policy and over RECORD_SERIAL. */
#define LIVE_POLICY_PATH RECORD_SOURCE "/policy.json"
#define LIVE_SERIAL_PATH RECORD_SOURCE "/serial"

/* Tells `promenade serve` that the request is not that of a boot. */
#define RUNNING_HEADER "X-Promenade-Running: %s"

static void add_private(struct edits *edits, const char *path, const struct buf *text)
{
	edits_add_record(edits, path, text, "for `promenade update`");
}

static void add_policy(const struct policy *policy, struct edits *ret)
{
	struct buf conf CLEANUP(buf_done) = BUF_INIT, keys CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&conf,
		"require-signature %s\nunsigned-http %s\nunsigned-injected %s\n",
		policy->require_signature ? "yes" : "no",
		policy->unsigned_http ? "yes" : "no",
		policy->unsigned_injected ? "yes" : "no");
	for (size_t i = 0; i < policy->role_servers.count; i++)
		buf_printf(&conf, "role-server %s\n", policy->role_servers.items[i]);
	add_private(ret, RECORD_SOURCE "/policy.conf", &conf);
	buf_add_list(&keys, &policy->keys, "\n");
	if (keys.len || keys.failed)
		add_private(ret, RECORD_SOURCE "/keys/all.pem", &keys);
	else
		edits_add_absent(
			ret, RECORD_SOURCE "/keys/all.pem", "no key signs roles");
	add_private(ret, RECORD_SOURCE "/ca.pem", &policy->ca_pem);
	add_private(ret, RECORD_SOURCE "/client.pem", &policy->client_pem);
}

/* The variables are filled in here: the OS knows neither the boot NIC nor the lease of this
 * boot. */
static void describe_request(const struct step_context *context, struct buf *ret)
{
	const struct template_values values = template_values_of(context->facts);
	const struct fetch_config *config = context->posts;
	const struct env *env = context->env;

	for (size_t i = 0; config->role_urls && i < config->role_urls->count; i++) {
		struct buf url CLEANUP(buf_done) = BUF_INIT;

		if (template_expand(config->role_urls->items[i], &values, &url, NULL) ==
			0)
			buf_printf(ret, "url %s\n", buf_text(&url));
	}
	for (size_t i = 0; config->headers && i < config->headers->count; i++)
		buf_printf(ret, "header %s\n", config->headers->items[i]);
	if (env->proxy)
		buf_printf(ret, "proxy %s\n", env->proxy);
	if (env->no_proxy)
		buf_printf(ret, "noproxy %s\n", env->no_proxy);
}

/* A role from a file, and a boot without a network, leave what an earlier boot has written. */
static int add_source(
	const struct step_context *context, struct edits *ret, struct err *err)
{
	struct policy policy CLEANUP(policy_done) = {.require_signature = false};
	struct buf request CLEANUP(secret_done) = BUF_INIT;
	const struct fetch_config *config = context->posts;

	if (context->role_url) {
		buf_printf(&request, "url %s\n", context->role_url);
		buf_add(&policy.ca_pem, config->ca_pem, config->ca_len);
	} else if (config && config->trust == FETCH_TRUST_POLICY && context->fetch) {
		describe_request(context, &request);
		TRY(policy_load(context->env, &policy, err));
		TRY(reboot_note_netboot(context, ret, err));
	} else {
		return 0;
	}
	add_policy(&policy, ret);
	add_private(ret, REQUEST_PATH, &request);
	edits_add_absent(ret, LIVE_POLICY_PATH, "the policy of this boot counts");
	edits_add_absent(ret, LIVE_SERIAL_PATH, "the role of this boot counts");
	return 0;
}

/* The pause is the role's on average, and differs by up to a quarter each time. With onChange the command keeps running, and the
 * timer only starts it again. */
static int timer_compute(struct step_context *context, struct edits *ret, struct err *err)
{
	const unsigned int seconds = 60 * context->role->cluster.update.every_minutes;
	const bool watches = context->role->cluster.update.on_change;
	char pause[16], jitter[16];

	(void)snprintf(pause, sizeof(pause), "%u", watches ? 10 : seconds * 3 / 4);
	(void)snprintf(jitter, sizeof(jitter), "%u", watches ? 0 : seconds / 2);
	TRY(add_source(context, ret, err));
	edits_add_units(ret, context->env, context->role, STEP_KIND_TIMER,
		HOLES({"first", watches ? "5" : "60"}, {"pause", pause},
			{"jitter", jitter}, {"watch", watches ? " --watch" : ""}));
	return 0;
}

const struct step_ops step_timer_ops = {
	.name = "timer", .writes_target = true, .compute = timer_compute};

struct source {
	struct buf text, proxy_text;
	struct strlist urls, headers;
	struct policy policy;
	struct env env; /* the caller's, with the boot's proxy */
	struct fetch_config config;
	struct fetch *fetch;
	bool is_idle;
};

static void source_done(struct source *source)
{
	fetch_free(&source->fetch);
	secret_done(&source->text);
	secret_done(&source->proxy_text);
	strlist_done(&source->urls);
	strlist_done(&source->headers);
	policy_done(&source->policy);
}

/* The CAs are not in the folder ca, because those of a system are more than policy_read() takes
 * in one file. */
static int read_policy(int root, struct policy *ret, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open(root, RECORD_SOURCE, O_DIRECTORY);
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	const int rc = record_read(root, LIVE_POLICY_PATH, &text, err);

	if (rc != -ENOENT)
		return rc < 0 ? rc : policy_from_json(&text, ret, err);
	TRY(policy_read(fd, NULL, ret, err));
	return fs_read(fd, "ca.pem", 4 * FS_TEXT_MAX, &ret->ca_pem, err);
}

bool update_source_boot_would_trust(const struct env *env, const struct role_text *text)
{
	int fd CLEANUP(fd_close) = fs_open(env->target_fd, RECORD_SOURCE, O_DIRECTORY);
	struct policy policy CLEANUP(policy_done) = {.require_signature = false};
	struct err why = ERR_INIT;

	return text->is_signed && policy_read(fd, NULL, &policy, &why) == 0 &&
	       policy_check_signature(&policy, &text->signature, &text->bytes, &why) == 0;
}

void update_source_use_proxy(struct env *env, struct buf *ret_text)
{
	IGNORE_RESULT(record_read(env->target_fd, REQUEST_PATH, ret_text, NULL));
	for (char *rest = ret_text->bytes, *line; (line = strsep(&rest, "\n"));) {
		const char *word = strsep(&line, " ");

		if (strcmp(word, "proxy") == 0)
			env->proxy = line;
		else if (strcmp(word, "noproxy") == 0)
			env->no_proxy = line;
	}
}

static int read_source(struct source *source, struct err *err)
{
	const int root = source->env.target_fd;
	int rc = record_read(root, REQUEST_PATH, &source->text, err);

	if (rc < 0 && rc != -ENOENT)
		return rc;
	for (char *rest = source->text.bytes, *line; (line = strsep(&rest, "\n"));) {
		const char *word = strsep(&line, " ");

		if (line && strcmp(word, "url") == 0)
			strlist_add(&source->urls, line);
		else if (line && strcmp(word, "header") == 0)
			strlist_add(&source->headers, line);
	}
	update_source_use_proxy(&source->env, &source->proxy_text);
	/* A cloud VM boots with this same agent, so it asks for the complete role, as its boot will. */
	strlist_printf(&source->headers, "X-Promenade-Schema: %u",
		fs_exists(root, RECORD_INSTANCE) ? 0 : role_schema);
	TRY(OOM_IF(strlist_printf(&source->headers, RUNNING_HEADER,
			   source->is_idle ? "idle" : "yes") < 0 ||
			   source->urls.failed,
		err));
	if (!source->urls.count)
		return err_set(err, E_USAGE,
			"this machine has not got its role from a URL, so there is nobody to ask: boot it with one, or take cluster.update out of the role");
	return 0;
}

/* new_policy is the text of a policy to use instead of the stored one, or NULL. */
static int open_source(
	struct source *source, const struct buf *new_policy, struct err *err)
{
	struct policy *policy = &source->policy;
	struct fetch_config *config = &source->config;

	source->env.waits.step = NULL; /* a server that is away is told once */
	TRY(read_source(source, err));
	TRY(new_policy ? policy_from_json(new_policy, policy, err)
		       : read_policy(source->env.target_fd, policy, err));
	*config = (struct fetch_config){
		.user_agent = "promenade/" BUILD_VERSION ARCH_USER_AGENT,
		.role_urls = &source->urls,
		.headers = &source->headers,
		.limits = FETCH_LIMITS_DEFAULT};
	config->ca_pem = policy->ca_pem.len ? policy->ca_pem.bytes : NULL;
	config->ca_len = policy->ca_pem.len;
	if (policy->client_pem.len)
		config->client_cert_pem = config->client_key_pem =
			policy->client_pem.bytes;
	return fetch_new(&source->env, config, &source->fetch, err);
}

static int ask(struct source *source, const struct facts *facts, struct role_text *ret,
	struct err *err)
{
	return role_source_get(&source->env,
		&(struct role_request){
			&source->urls, facts, &source->policy, source->fetch, UINT64_MAX},
		ret, err);
}

int update_source_ask(struct env *env, const struct facts *facts, bool is_idle,
	struct role_text *ret, struct err *err)
{
	struct source source CLEANUP(source_done) = {.env = *env, .is_idle = is_idle};

	TRY(open_source(&source, NULL, err));
	return ask(&source, facts, ret, err);
}

static bool has_digest(const struct buf *text, const char *sha256)
{
	char digest[65];

	return verify_sha256_of(buf_text(text), text->len, digest, NULL) == 0 &&
	       strcmp(digest, sha256) == 0;
}

static int fetch_policy(struct env *env, const struct role_source *wanted,
	struct buf *ret, struct err *err)
{
	struct source source CLEANUP(source_done) = {.env = *env};
	const struct str_path url =
		str_path("%.*s", (int)strcspn(wanted->url, " "), wanted->url);
	struct fetch_answer answer = {.status = 0};
	int rc = 0;

	TRY(open_source(&source, NULL, err));
	rc = fetch_small(source.fetch,
		&(struct fetch_request){.url = url.text,
			.limit = FS_TEXT_MAX,
			.allow_http = true,
			.identify = true},
		&answer, err);
	*ret = answer.body;
	if (rc == 0 && !has_digest(ret, wanted->sha256))
		return err_set(
			err, E_DIGEST, "'%s' does not have the role's digest", url.text);
	return rc;
}

int update_source_follow_policy(struct env *env, const struct facts *facts,
	const struct role *role, struct err *err)
{
	const struct role_source *wanted = &role->cluster.policy;
	struct buf stored CLEANUP(secret_done) = BUF_INIT,
			  text CLEANUP(secret_done) = BUF_INIT;
	struct role_text offer CLEANUP(role_text_done) = {.is_signed = false};
	struct source next CLEANUP(source_done) = {.env = *env};

	TRY(env_read_optional(env, LIVE_POLICY_PATH, &stored, err));
	if (!wanted->url || has_digest(&stored, wanted->sha256))
		return 0;
	TRY(fetch_policy(env, wanted, &text, err));
	TRY(open_source(&next, &text, err));
	if (ask(&next, facts, &offer, err) < 0)
		return err_wrap(err, "the new policy would cut this machine off");
	TRY(update_source_raise_serial(env, role, err));
	TRY(env_write_record(env, RECORD_EVENTS_CA, &next.policy.ca_pem, err));
	TRY(env_write_record(env, LIVE_POLICY_PATH, &text, err));
	return 1;
}

uint64_t update_source_serial(const struct env *env)
{
	const uint64_t accepted = probe_serial(env->target_fd);
	uint64_t seen = 0;
	char line[32];

	return fs_read_line(env->target_fd, LIVE_SERIAL_PATH, line, sizeof(line)) == 0 &&
			       str_to_u64(line, UINT64_MAX, &seen) && seen > accepted
		       ? seen
		       : accepted;
}

int update_source_raise_serial(
	const struct env *env, const struct role *role, struct err *err)
{
	const struct str_path line = str_path("%llu\n", (unsigned long long)role->serial);

	return role->serial > update_source_serial(env)
		       ? env_write_record(env, LIVE_SERIAL_PATH, BUF_OF(line.text), err)
		       : 0;
}
