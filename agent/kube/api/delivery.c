/* SPDX-License-Identifier: MIT */
#include "kube/api/delivery.h"

#include <errno.h>
#include <stdio.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "host/credential.h"
#include "kube/api/sealed.h"

/* In the initramfs, which ends with the pivot. */
#define RESERVED "promenade/reserved-%s"

/* The first request is what makes the server issue the secret. A control plane then waits for a person who types its code,
 * whereas thousands of workers may wait for their cluster. */
#define PAUSE_MS 125U
#define CONTROL_PLANE_PAUSE_MAX_MS 2000U
#define WORKER_PAUSE_MAX_MS 8000U

/* 1: nothing was injected. */
static int read_injected(const struct delivery *delivery, struct buf *ret, char *from,
	size_t size, struct err *err)
{
	char name[64];
	int rc;

	(void)snprintf(name, sizeof(name), "promenade/%s", delivery->what);
	rc = fs_read(delivery->env->run_fd, name, delivery->max, ret, err);
	if (rc == -ENOENT) { /* where the initramfs has handed it over (steps/behind.h) */
		(void)snprintf(
			name, sizeof(name), "run/promenade/behind/%s", delivery->what);
		rc = fs_read(delivery->env->run_fd, name, delivery->max, ret, err);
	}
	if (rc == 0)
		(void)snprintf(from, size, "/%s", name);
	if (rc != -ENOENT)
		return rc;
	(void)snprintf(name, sizeof(name), "promenade.%s", delivery->what);
	TRY(credential_read(delivery->env, name, delivery->max, ret, err));
	(void)snprintf(from, size, "the systemd credential %s", name);
	return 0;
}

static int fetch_once(const struct delivery *delivery, const struct machine_key *key,
	const char *from, struct buf *ret, struct err *err)
{
	char text[MACHINE_KEY_TEXT_SIZE];
	struct fetch_request request = {.url = delivery->url,
		.limit = delivery->max + HPKE_OVERHEAD,
		.identify = true,
		.machine_key = text};
	struct fetch_answer answer = {.status = 0};
	int rc;

	machine_key_text(key->public, text);
	rc = fetch_small(delivery->fetch, &request, &answer, err);
	if (rc == 0) {
		*ret = answer.body;
		return 0;
	}
	secret_done(&answer.body);
	if (!delivery->advice)
		sealed_show_code(delivery, key);
	if (delivery->advice && answer.status == 404)
		return err_set(err, E_NOT_YET, "the server has not issued the %s",
			delivery->what);
	if (rc == -E_HTTP)
		return err_set(err, E_HTTP,
			"get the %s from %s: HTTP %ld; a URL that works only once may have been used already: make a new %s there",
			delivery->what, from, answer.status, delivery->what);
	return err_wrap(err, "get the %s", delivery->what);
}

static bool may_pass(int rc)
{
	return rc == -E_NOT_YET || rc == -E_NET || rc == -E_TIMEOUT;
}

static int fetch_with_retries(const struct delivery *delivery, const char *from,
	struct buf *ret, struct err *err)
{
	struct env *env = delivery->env;
	struct backoff backoff = {.first_ms = PAUSE_MS,
		.last_ms = delivery->role->cluster.role == ROLE_NODE_WORKER
				   ? WORKER_PAUSE_MAX_MS
				   : CONTROL_PLANE_PAUSE_MAX_MS};
	char what[80];
	struct wait wait = {.what = what,
		.since_ms = env->now_ms(),
		.seen = err->text,
		.advice = delivery->advice ? delivery->advice
					   : "Has 'promenade seal' released it?"};
	struct machine_key key;
	unsigned int pause;
	int rc;

	TRY(machine_key_find(env, &key, err));
	(void)snprintf(what, sizeof(what), "the %s", delivery->what);
	wait.end_ms = wait.since_ms + 1000ULL * delivery->timeout_s;
	while (may_pass(rc = fetch_once(delivery, &key, from, ret, err)) &&
		env->now_ms() + (pause = env_back_off(env, &backoff)) < wait.end_ms)
		env_wait(env, pause, &wait);
	return rc < 0 ? rc : sealed_open(delivery, &key, from, ret, err);
}

int delivery_get(const struct delivery *delivery, struct buf *ret, char *from,
	size_t size, struct err *err)
{
	const struct env *env = delivery->env;
	int rc = read_injected(delivery, ret, from, size, err);
	char name[64];

	if (rc <= 0)
		return rc;
	/* Such a role cannot say join, so serve withholds its credential once the cluster exists. */
	if (!delivery->url && delivery->role->cluster.action == ROLE_CLUSTER_BOOTSTRAP &&
		!delivery->role->node.install_agent)
		return err_set(err, E_ROLE,
			"the role names no URL of a credential, and none was injected. If the cluster exists, remove node.installAgent to rejoin it, or restore it with cluster.recover. To create a new cluster, add cluster.credential to the role, or inject the file /promenade/credential or the systemd credential promenade.credential");
	if (!delivery->url)
		return err_set(err, E_ROLE,
			"the role names no URL of a %s, and none was injected; add cluster.%s to the role, or inject the file /promenade/%s or the systemd credential promenade.%s",
			delivery->what, delivery->what, delivery->what, delivery->what);
	fetch_url_printable(delivery->url, from, size);
	/* It counts once: where it turns out to be wrong, the server may have a better one. */
	(void)snprintf(name, sizeof(name), RESERVED, delivery->what);
	if (env->initramfs && fs_read(env->run_fd, name, delivery->max, ret, NULL) == 0)
		return fs_remove(env->sys, env->run_fd, name, err);
	if (!delivery->fetch)
		return err_set(err, E_NET,
			"get the %s from %s: there is no network; bring the link up",
			delivery->what, from);
	return fetch_with_retries(delivery, from, ret, err);
}

int delivery_reserve(
	const struct delivery *delivery, const struct buf *secret, struct err *err)
{
	return env_write_run(
		delivery->env, PATH(RESERVED, delivery->what), secret, 0600, err);
}
