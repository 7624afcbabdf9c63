/* SPDX-License-Identifier: MIT */
/*
 * What a booting worker asks of the boot server, by the agent's own code: role, events and sealed credential.
 *
 *	crowd_machine FOLDER ADDRESS UUID MAC ROLE-URL...
 *
 * FOLDER is its root, with the policy. Prints a line: the sum of its pauses after each failed try for the role, in
 * milliseconds, then "ok" or what has failed.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "boot/boot_hold.h"
#include "fetch/role_source.h"
#include "kube/api/delivery.h"
#include "report/events.h"

#define STEPS 10
#define TRIES_MAX 12

static struct sockaddr_in own = {.sin_family = AF_INET};

int __real_connect(int fd, const struct sockaddr *to, socklen_t len);
int __wrap_connect(int fd, const struct sockaddr *to, socklen_t len);

int __wrap_connect(int fd, const struct sockaddr *to, socklen_t len)
{
	if (to->sa_family == AF_INET &&
		bind(fd, (struct sockaddr *)&own, sizeof(own)) < 0)
		return -1;
	return __real_connect(fd, to, len);
}

/* As ask_until_answered() of boot/boot_role.c. */
static int get_role(struct env *env, const struct role_request *request, struct role *ret,
	struct err *err)
{
	struct backoff backoff = {.first_ms = 1000, .last_ms = 60000};
	struct role_text text CLEANUP(role_text_done) = {.is_signed = false};
	struct role_mistakes mistakes = {.count = 0};
	unsigned int sum_ms = 0;
	int rc;

	while ((rc = role_source_get(env, request, &text, err)) < 0) {
		unsigned int pause_ms = boot_pause_ms(env, rc, &backoff);

		if (err_class(rc) != ERR_CLASS_RETRY || backoff.tries > TRIES_MAX)
			return rc;
		(void)printf("%u ", sum_ms += pause_ms);
		env->sleep_ms(pause_ms);
	}
	return role_parse(text.bytes.bytes, text.bytes.len, ret, &mistakes, err);
}

/* The process ends with it, so that nothing is freed. */
static int boot(struct env *env, struct role_request *request, struct err *err)
{
	static struct policy policy;
	static struct role role;
	static struct strlist headers;
	struct fetch_config config = {.user_agent = "promenade",
		.role_urls = request->urls,
		.headers = &headers,
		.limits = FETCH_LIMITS_DEFAULT};
	struct buf secret = BUF_INIT;
	struct report *report;
	unsigned int lost;
	char from[512];

	TRY(policy_load(env, &policy, err));
	TRY(fetch_identity_headers(request->facts, &headers));
	config.ca_pem = policy.ca_pem.bytes;
	config.ca_len = policy.ca_pem.len;
	request->policy = &policy;
	TRY(fetch_new(env, &config, &request->fetch, err));
	TRY(get_role(env, request, &role, err));
	TRY(report_new(env, &report, err));
	report_set_facts(report, request->facts, role.name);
	TRY(report_open(report, &config, role.report.url, false, err));
	for (int i = 0; i < STEPS; i++) {
		report_start(report, "step", "begins");
		report_finish(report, "step", REPORT_SUCCESS, "done");
	}
	TRY(delivery_get(&(struct delivery){env, request->fetch, "credential",
				 role.cluster.credential_url, 65536, 600, &role, NULL},
		&secret, from, sizeof(from), err));
	if (!strstr(buf_text(&secret), "BEGIN CERTIFICATE"))
		return err_set(err, E_FORMAT, "no credential");
	report_finish(report, "prepare", REPORT_SUCCESS, "prepared");
	report_close(report, 60000, &lost);
	return lost ? err_set(err, E_NET, "%u events are lost", lost) : 0;
}

int main(int argc, char **argv)
{
	struct fact_nic nic = {.name = "eth0", .boot = true};
	struct facts facts = {.nics = &nic, .nic_count = 1};
	struct role_request request = {
		.urls = &(struct strlist){.items = argv + 5, .count = (size_t)argc - 5},
		.facts = &facts,
		.until_ms = UINT64_MAX};
	struct err err = ERR_INIT;
	struct env env;

	if (argc < 6 || inet_pton(AF_INET, argv[2], &own.sin_addr) != 1 ||
		env_init(&env, &err) < 0)
		return 2;
	fd_close(&env.run_fd);
	env.waits.run_fd = env.run_fd = open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	(void)str_copy(facts.uuid, sizeof(facts.uuid), argv[3]);
	(void)str_copy(nic.mac, sizeof(nic.mac), argv[4]);
	(void)puts(boot(&env, &request, &err) == 0 ? "ok" : err.text);
	return 0;
}
