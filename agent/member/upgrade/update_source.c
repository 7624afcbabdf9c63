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
#include "member/steps/steps.h"
#include "model/template.h"
#include "record/record.h"
#include "steps/edit/own_units.h"

/* Lines of a word and its value: url, header, proxy, noproxy. */
#define REQUEST_PATH RECORD_SOURCE "/request"

/* Tells `promenade serve` that the request is not that of a boot. */
#define RUNNING_HEADER "X-Promenade-Running: yes"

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
	} else {
		return 0;
	}
	add_policy(&policy, ret);
	add_private(ret, REQUEST_PATH, &request);
	return 0;
}

/* The pause is the role's on average, and differs by up to a quarter each time. */
static int timer_compute(struct step_context *context, struct edits *ret, struct err *err)
{
	const unsigned int seconds = 60 * context->role->cluster.update.every_minutes;
	char pause[16], jitter[16];

	(void)snprintf(pause, sizeof(pause), "%u", seconds * 3 / 4);
	(void)snprintf(jitter, sizeof(jitter), "%u", seconds / 2);
	TRY(add_source(context, ret, err));
	edits_add_units(ret, context->env, context->role, STEP_KIND_TIMER,
		HOLES({"pause", pause}, {"jitter", jitter}));
	return 0;
}

const struct step_ops step_timer_ops = {
	.name = "timer", .writes_target = true, .compute = timer_compute};

struct source {
	struct buf text;
	struct strlist urls, headers;
	struct policy policy;
	struct env env; /* the caller's, with the boot's proxy */
};

static void source_done(struct source *source)
{
	secret_done(&source->text);
	strlist_done(&source->urls);
	strlist_done(&source->headers);
	policy_done(&source->policy);
}

/* The CAs are not in the folder ca, because those of a system are more than policy_read() takes
 * in one file. */
static int read_source(struct source *source, struct err *err)
{
	const int root = source->env.target_fd;
	int fd CLEANUP(fd_close) = fs_open(root, RECORD_SOURCE, O_DIRECTORY);
	int rc = record_read(root, REQUEST_PATH, &source->text, err);

	if (rc < 0 && rc != -ENOENT)
		return rc;
	for (char *rest = source->text.bytes, *line; (line = strsep(&rest, "\n"));) {
		const char *word = strsep(&line, " ");

		if (line && strcmp(word, "url") == 0)
			strlist_add(&source->urls, line);
		else if (line && strcmp(word, "header") == 0)
			strlist_add(&source->headers, line);
		else if (strcmp(word, "proxy") == 0)
			source->env.proxy = line;
		else if (strcmp(word, "noproxy") == 0)
			source->env.no_proxy = line;
	}
	/* A cloud VM boots with this same agent, so it asks for the complete role, as its boot will. */
	strlist_printf(&source->headers, "X-Promenade-Schema: %u",
		fs_exists(root, RECORD_INSTANCE) ? 0 : role_schema);
	TRY(OOM_IF(
		strlist_add(&source->headers, RUNNING_HEADER) < 0 || source->urls.failed,
		err));
	if (!source->urls.count)
		return err_set(err, E_USAGE,
			"this machine has not got its role from a URL, so there is nobody to ask: boot it with one, or take cluster.update out of the role");
	TRY(policy_read(fd, NULL, &source->policy, err));
	return fs_read(fd, "ca.pem", 4 * FS_TEXT_MAX, &source->policy.ca_pem, err);
}

int update_source_ask(struct env *env, const struct facts *facts, struct role_text *ret,
	struct err *err)
{
	struct source source CLEANUP(source_done) = {.env = *env};
	const struct policy *policy = &source.policy;
	struct fetch_config config = {
		.user_agent = "promenade/" BUILD_VERSION ARCH_USER_AGENT,
		.role_urls = &source.urls,
		.headers = &source.headers,
		.limits = FETCH_LIMITS_DEFAULT};
	struct fetch *fetch CLEANUP(fetch_free) = NULL;

	source.env.waits.step = NULL; /* a server that is away is told once */
	TRY(read_source(&source, err));
	config.ca_pem = policy->ca_pem.len ? policy->ca_pem.bytes : NULL;
	config.ca_len = policy->ca_pem.len;
	if (policy->client_pem.len)
		config.client_cert_pem = config.client_key_pem = policy->client_pem.bytes;
	TRY(fetch_new(&source.env, &config, &fetch, err));
	return role_source_get(&source.env,
		&(struct role_request){&source.urls, facts, policy, fetch, UINT64_MAX},
		ret, err);
}
