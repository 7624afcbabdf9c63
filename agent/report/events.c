/* SPDX-License-Identifier: MIT */
#include "report/events.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"

/* Events kept before the URL is known, and longest one sent. */
#define KEPT_MAX 128
#define EVENT_MAX 15000
#define POST_MS 5000
#define POST_TRIES 3
/* For the events that an earlier URL still gets. */
#define CHANGE_MS 2000U

struct report {
	struct env *env;
	struct strlist kept;
	json_t *node; /* the machine, NULL until the facts are known */
	int fd;       /* SOCK_SEQPACKET to the child: one packet, one event */
	pid_t child;
	char *url; /* where it posts */
	unsigned int lost;
};

int report_new(struct env *env, struct report **ret, struct err *err)
{
	struct report *report = calloc(1, sizeof(*report));

	TRY(OOM_IF(!report, err));
	report->env = env;
	report->fd = -1;
	report->child = -1;
	*ret = report;
	return 0;
}

void report_set_facts(struct report *report, const struct facts *facts, const char *name)
{
	const struct {
		const char *key, *value;
	} members[] = {{"uuid", facts->uuid}, {"serial", facts->serial},
		{"product", facts->product}, {"mac", facts_boot_mac(facts)},
		{"hostname", name}, {"ip", facts->lease.address}};
	json_t *node;

	if (!report)
		return;
	/* Without memory events go without the machine's identity, or a part of it. */
	node = json_object();
	for (size_t i = 0; i < ARRAY_LEN(members); i++)
		if (members[i].value[0])
			(void)json_object_set_new(
				node, members[i].key, json_text(members[i].value));
	json_decref(report->node);
	report->node = node;
}

/* POSTs one event, a few tries. Returns 0 when a server took it. */
static int post(struct env *env, struct fetch *fetch, const struct fetch_request *request,
	struct err *err)
{
	int rc = -E_NET;

	for (unsigned int i = 0; i < POST_TRIES; i++) {
		rc = fetch_status(fetch, request, NULL, err);
		if (rc == 0 || err_class(rc) != ERR_CLASS_RETRY)
			break;
		env->sleep_ms(200U + env_jitter(env, 300U));
	}
	return rc;
}

/* The configuration of a client that only posts. */
static struct fetch_config posting(const struct fetch_config *config)
{
	struct fetch_config mine = *config;

	mine.limits.small_ms = POST_MS;
	mine.limits.connect_ms = POST_MS;
	mine.idle = NULL; /* the worker's, which the child is not */
	return mine;
}

/* The child: until the other end closes. Exit status: events not accepted, at most 100.
 */
static NORETURN void child_main(struct report *report, const struct fetch_config *config,
	const char *url, bool allow_http)
{
	struct fetch_config mine = posting(config);
	struct fetch *fetch = NULL;
	char event[EVENT_MAX];
	unsigned int failed = 0;
	ssize_t len;

	if (fetch_new(report->env, &mine, &fetch, NULL) < 0)
		_exit(101);
	while ((len = recv(report->fd, event, sizeof(event), 0)) > 0) {
		struct fetch_request request = {.url = url,
			.limit = 65536,
			.allow_http = allow_http,
			.body_type = "application/json",
			.body_bytes = event,
			.body_len = (size_t)len};

		failed += post(report->env, fetch, &request, NULL) == 0 ? 0 : 1;
	}
	_exit(failed > 100 ? 100 : (int)failed);
}

static void send_event(struct report *report, const char *event)
{
	if (send(report->fd, event, strlen(event), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		report->lost++;
}

/* Whether a child posts to url. One that has ended (killed for memory, say) is forgotten,
 * one that posts elsewhere is ended. */
static bool is_sent_to(struct report *report, const char *url)
{
	unsigned int lost;
	int status;

	if (report->child <= 0)
		return false;
	if (waitpid(report->child, &status, WNOHANG) != 0) {
		fd_close(&report->fd);
		report->child = -1;
		return false;
	}
	if (strcmp(url, report->url) == 0)
		return true;
	report_close(report, CHANGE_MS, &lost);
	report->lost = lost;
	return false;
}

int report_open(struct report *report, const struct fetch_config *config, const char *url,
	bool allow_http, struct err *err)
{
	int pair[2];
	pid_t parent = getpid();
	char *copy;

	if (is_sent_to(report, url))
		return 0;
	copy = strdup(url);
	TRY(OOM_IF(!copy, err));
	free(report->url);
	report->url = copy;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return err_errno(err, errno, "start the reporter");
	report->child = report->env->sys->fork();
	if (report->child == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		if (getppid() != parent)
			_exit(101);
		fd_close(&pair[0]);
		report->fd = pair[1];
		child_main(report, config, url, allow_http);
	}
	fd_close(&pair[1]);
	if (report->child < 0) {
		int code = errno;

		fd_close(&pair[0]);
		return err_errno(err, code, "start the reporter");
	}
	report->fd = pair[0];
	for (size_t i = 0; i < report->kept.count; i++)
		send_event(report, report->kept.items[i]);
	strlist_done(&report->kept);
	return 0;
}

bool report_is_open(const struct report *report)
{
	return report && report->child > 0;
}

/* In the form of cloudinit/reporting/events.py, plus "node" (consumers ignore keys that
 * they do not know; servers.md#events). more is taken over, and may be NULL. */
static int format_event(const struct report *report, struct buf *ret, const char *step,
	const char *description, const char *type, json_t *more)
{
	struct timespec now = {0, 0};
	struct buf name CLEANUP(buf_done) = BUF_INIT;
	json_t *event;
	int rc = buf_printf(&name, "promenade/%s", step);

	(void)clock_gettime(CLOCK_REALTIME, &now);
	event = json_pack("{s:o, s:o, s:s, s:s, s:f, s:O*}", "name",
		json_text(buf_text(&name)), "description", json_text(description),
		"event_type", type, "origin", "promenade", "timestamp",
		(double)now.tv_sec + (double)(now.tv_nsec / 1000) / 1e6, "node",
		report->node);
	if (more && json_object_update_new(event, more) < 0)
		rc = -ENOMEM;
	if (rc == 0)
		rc = event ? json_add_line(ret, event) : -ENOMEM;
	json_decref(event);
	return rc;
}

/* A machine that waits for days says the same over and over: the last events matter. */
static void keep_event(struct report *report, const char *event)
{
	struct strlist *kept = &report->kept;

	if (kept->count == KEPT_MAX) {
		free(kept->items[0]);
		kept->count--;
		memmove(kept->items, kept->items + 1, kept->count * sizeof(*kept->items));
		report->lost++;
	}
	if (strlist_add(kept, event) < 0)
		report->lost++;
}

/* Takes more over. */
static void add_event(struct report *report, const char *step, const char *description,
	const char *type, json_t *more)
{
	struct buf json CLEANUP(buf_done) = BUF_INIT;

	if (!report || (report->fd < 0 && strcmp(type, "progress") == 0))
		json_decref(more);
	else if (format_event(report, &json, step, description, type, more) < 0 ||
		 json.len > EVENT_MAX)
		report->lost++;
	else if (report->fd >= 0)
		send_event(report, json.bytes);
	else
		keep_event(report, json.bytes);
}

void report_start(struct report *report, const char *step, const char *description)
{
	add_event(report, step, description, "start", NULL);
}

void report_finish(struct report *report, const char *step, enum report_result result,
	const char *description)
{
	static const char *const words[] = {[REPORT_SUCCESS] = "SUCCESS",
		[REPORT_WARN] = "WARN",
		[REPORT_FAIL] = "FAIL"};

	add_event(report, step, description, "finish",
		json_pack("{s:s}", "result", words[result]));
}

void report_add(struct report *report, enum report_kind kind, const char *step,
	const char *description, json_t *more)
{
	static const char *const types[] = {[REPORT_KIND_START] = "start",
		[REPORT_KIND_PROGRESS] = "progress",
		[REPORT_KIND_FAIL] = "finish"};

	if (kind == REPORT_KIND_FAIL) {
		more = more ? more : json_object();
		(void)json_object_set_new(more, "result", json_string("FAIL"));
	}
	add_event(report, step, description, types[kind], more);
}

void report_fallback(struct report *report, const char *step, const char *description)
{
	report_add(report, REPORT_KIND_FAIL, step, description,
		json_pack("{s:s}", "code", REPORT_FALLBACK));
}

void report_percent(struct report *report, const char *step, const char *description,
	uint64_t done, uint64_t total)
{
	add_event(report, step, description, "progress",
		total ? json_pack("{s:i}", "percent", (int)(done * 100 / total)) : NULL);
}

int report_post(struct env *env, const struct fetch_config *config,
	const struct fetch_request *request, struct err *err)
{
	const struct fetch_config mine = posting(config);
	struct fetch *fetch CLEANUP(fetch_free) = NULL;

	TRY(fetch_new(env, &mine, &fetch, err));
	return post(env, fetch, request, err);
}

int report_post_files(struct report *report, const struct fetch_config *config,
	const char *url, const struct report_files *event, struct err *err)
{
	struct buf json CLEANUP(buf_done) = BUF_INIT;
	struct fetch_request request = {
		.url = url, .limit = 65536, .body_type = "application/json"};

	TRY(OOM_IF(format_event(report, &json, event->step, event->description, "finish",
			   json_pack("{s:s, s:O*}", "result", "WARN", "files",
				   event->files)) < 0,
		err));
	request.body_bytes = json.bytes;
	request.body_len = json.len;
	return report_post(report->env, config, &request, err);
}

/* Waits for the child's end, which closes the last other end of the socket; past the
 * deadline it is killed. */
static int wait_child(struct report *report, unsigned int timeout_ms)
{
	struct pollfd end = {.fd = report->fd, .events = 0};
	uint64_t deadline = report->env->now_ms() + timeout_ms;
	uint64_t now = deadline - timeout_ms;
	int status = 0, rc = 0;

	while (rc <= 0 && now < deadline) {
		rc = poll(&end, 1, (int)(deadline - now));
		now = report->env->now_ms();
	}
	if (rc <= 0)
		(void)kill(report->child, SIGKILL);
	while (waitpid(report->child, &status, 0) < 0 && errno == EINTR)
		continue;
	return status;
}

void report_close(struct report *report, unsigned int timeout_ms, unsigned int *ret_lost)
{
	int status;

	*ret_lost = 0;
	if (!report || report->child <= 0)
		return;
	(void)shutdown(report->fd, SHUT_WR);
	status = wait_child(report, timeout_ms);
	fd_close(&report->fd);
	report->child = -1;
	report->lost += WIFEXITED(status) ? (unsigned int)WEXITSTATUS(status) : 1;
	*ret_lost = report->lost;
	report->lost = 0;
}

void report_free(struct report **report)
{
	unsigned int lost;

	if (!*report)
		return;
	report_close(*report, 0, &lost);
	strlist_done(&(*report)->kept);
	fd_close(&(*report)->fd);
	json_decref((*report)->node); /* takes NULL */
	free((*report)->url);
	free(*report);
	*report = NULL;
}
