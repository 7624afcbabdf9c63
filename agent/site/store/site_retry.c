/* SPDX-License-Identifier: MIT */
/* Retries and progress for the downloads of `promenade serve`. */
#include <signal.h>
#include <string.h>

#include "base/fs.h"
#include "base/proc.h"
#include "site/store/store.h"

/* The pauses are 1, 2, 4, 8 and 16 s. A host without internet access learns that sooner. */
#define RETRIES 5U
#define RETRIES_UNREACHABLE 2U
/* A running `serve` hands out no credentials while it waits. */
#define RETRY_AFTER_MAX_S 300U
#define LEARNING_PAUSE_MAX_S 4U
#define PROGRESS_S 3U

struct progress {
	const struct site *site;
	const char *directory;
};

static uint64_t count_bytes(int fd, const char *path)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct stat status;
	uint64_t bytes;

	if (fs_stat(fd, path, false, &status) < 0)
		return 0;
	bytes = (uint64_t)status.st_blocks * 512;
	if (S_ISDIR(status.st_mode) && fs_list(fd, path, &names) == 0)
		for (size_t i = 0; i < names.count; i++)
			bytes += count_bytes(fd, PATH("%s/%s", path, names.items[i]));
	return bytes;
}

/* Runs in a child until it is killed, and therefore also works while skopeo writes the files. */
static int show_progress(void *context)
{
	const struct progress *progress = context;
	const struct site *site = progress->site;

	for (unsigned int seconds = 0;;) {
		const unsigned int pause_s = seconds < 30 ? PROGRESS_S : 5 * PROGRESS_S;

		site->env->sleep_ms(1000 * pause_s);
		seconds += pause_s;
		screen_say(site->screen, "  %.1f MiB written after %u s",
			(double)count_bytes(site->env->run_fd, progress->directory) /
				(1 << 20),
			seconds);
	}
	return 0;
}

/* Returns false if there is no further attempt. */
static bool pause_after(const struct site *site, unsigned int retries,
	const struct site_attempt *attempt, struct err *err)
{
	const unsigned int pause_s = attempt->retry_after_s > 1U << retries
					     ? attempt->retry_after_s
					     : 1U << retries;

	/* A file that was damaged in transit gets one more attempt. */
	if ((site->is_learning && pause_s > LEARNING_PAUSE_MAX_S) ||
		(err_class(err->code) != ERR_CLASS_RETRY &&
			(err->code != -E_DIGEST || retries)) ||
		retries >= (attempt->is_unreachable ? RETRIES_UNREACHABLE : RETRIES))
		return false;
	if (pause_s > RETRY_AFTER_MAX_S) {
		IGNORE_RESULT(
			err_wrap(err, "try again in %u minutes, as the server requests",
				(pause_s + 59) / 60));
		return false;
	}
	screen_say(site->screen, "%s; trying again in %u s", err->text, pause_s);
	site->env->sleep_ms(1000 * pause_s);
	return true;
}

static struct str_path key_of_host(const char *source)
{
	const char *scheme = strstr(source, "://"), *host = scheme ? scheme + 3 : source;

	return str_path("unreachable %.*s", (int)strcspn(host, "/"), host);
}

int site_retry(struct site *site, const struct site_download *download,
	int (*fetch)(const void *context, struct site_attempt *ret, struct err *err),
	const void *context, struct err *err)
{
	const struct str_path host = key_of_host(download->source);
	struct progress progress = {site, download->directory};
	struct site_attempt attempt;
	unsigned int retries = 0;
	sigset_t none, blocked;
	int rc;

	if (download->is_optional && json_object_get(site->artifacts, host.text))
		return err_set(err, E_NET, "its server is unreachable");
	/* This may take hours, so signals do not wait for the main loop. */
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, &blocked);
	do {
		const pid_t reporter =
			proc_fork(site->env->sys, show_progress, &progress);

		attempt = (struct site_attempt){.retry_after_s = 0};
		rc = fetch(context, &attempt, err);
		if (reporter > 0 && kill(reporter, SIGKILL) == 0)
			(void)proc_wait(reporter);
	} while (rc < 0 && !download->is_optional &&
		 pause_after(site, retries++, &attempt, err));
	(void)sigprocmask(SIG_SETMASK, &blocked, NULL);
	if (rc < 0 && attempt.is_unreachable)
		(void)json_object_set_new(site->artifacts, host.text, json_true());
	return rc;
}
