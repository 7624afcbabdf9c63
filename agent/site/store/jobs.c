/* SPDX-License-Identifier: MIT */
#include "site/store/jobs.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/proc.h"

#define AT_ONCE 4U
#define AT_ONCE_IN_BACKGROUND 2U
#define SIGNAL_TO_BEGIN SIGUSR1
#define AWAITING (JOB_FOR_FILE | JOB_FOR_SITE | JOB_FOR_LEARNER)

/* A job's child is forked when the job is first needed, because it then has the caller's context. It sleeps while it is queued. */
struct job {
	enum { JOB_QUEUED, JOB_RUNNING, JOB_ENDED } state;
	char *key;
	enum job_kind kind;
	const char *directory;
	unsigned int serial; /* names its subdirectory */
	char host[256];
	bool leads_to_more;
	unsigned int owners;
	bool is_needed; /* by the current pass */
	uint64_t bytes;
	struct proc_child child;
	struct job_result *result; /* shared with the child */
};

struct launch {
	struct site *site;
	const struct job *job;
	const struct job_spec *spec;
	sigset_t begin;
};

#define EACH_JOB(one, all)                                                               \
	for (struct job *one = (all)->items; one && one < (all)->items + (all)->count;   \
		one++)

static struct str_path directory_of(const struct job *job)
{
	return str_path("%s/%u", job->directory, job->serial);
}

/* By whole paths, because the first component may be a link to another disk. */
static int make_directory(const struct site *site, const struct job *job, struct err *err)
{
	const struct str_path path = str_path("%s/%s", site->folder, job->directory),
			      own = str_path("%s/%u", path.text, job->serial);
	struct str_path above = path;

	*strrchr(above.text, '/') = '\0';
	if ((mkdir(above.text, 0755) < 0 && errno != EEXIST) ||
		(mkdir(path.text, 0700) < 0 && errno != EEXIST) ||
		mkdir(own.text, 0700) < 0)
		return err_errno(err, errno, "make directory '%s'", path.text);
	return 0;
}

/* The first and the last job of a directory also remove what a killed process has left there. */
static void clean_directory(const struct site *site, const struct job *job)
{
	const char *name = job->directory ? str_base_name(job->directory) : NULL;
	int above CLEANUP(fd_close) = -1;
	bool is_shared = false;

	if (!name)
		return;
	EACH_JOB(other, site->jobs)
	{
		is_shared |= other != job && other->state == JOB_RUNNING &&
			     other->directory &&
			     strcmp(other->directory, job->directory) == 0;
	}
	above = open(PATH("%s/%.*s", site->folder, (int)(name - job->directory),
			     job->directory),
		O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (above >= 0)
		IGNORE_RESULT(fs_remove_tree(site->env->sys, above,
			is_shared ? PATH("%s/%u", name, job->serial) : name,
			NULL)); /* or the next time */
}

static int run_child(void *context)
{
	const struct launch *launch = context;
	const struct job *job = launch->job;
	struct site *site = launch->site;
	struct err *err = &job->result->err;
	int rc = 0;

	(void)sigwait(&launch->begin, &rc);
	(void)sigprocmask(SIG_SETMASK, &(sigset_t){0}, NULL);
	if (dup2(job->child.output, STDOUT_FILENO) < 0)
		return PROC_FAILED;
	*site->screen = (struct screen){.said = site->screen->said};
	site->jobs = NULL;
	rc = job->directory ? make_directory(site, job, err) : 0;
	if (rc == 0)
		rc = launch->spec->run(launch->spec->context,
			job->directory ? directory_of(job).text : NULL, job->result);
	err->code = MIN(rc, 0);
	return 0;
}

static void job_done(struct job *job)
{
	proc_child_done(&job->child);
	if (job->result != MAP_FAILED)
		(void)munmap(job->result, sizeof(*job->result));
	free(job->key);
}

static int fork_child(struct site *site, struct job *job, const struct job_spec *spec)
{
	struct launch launch = {.site = site, .job = job, .spec = spec};
	sigset_t before;
	int rc;

	(void)sigemptyset(&launch.begin);
	(void)sigaddset(&launch.begin, SIGNAL_TO_BEGIN);
	(void)sigprocmask(SIG_BLOCK, &launch.begin, &before);
	rc = proc_child_start(site->env->sys, &job->child, run_child, &launch);
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
	return rc;
}

static int add_job(struct site *site, const struct job_spec *spec, struct err *err)
{
	struct jobs *jobs = site->jobs;
	struct job *job = reallocarray(jobs->items, jobs->count + 1, sizeof(*job));
	int rc;

	TRY(OOM_IF(!job, err));
	jobs->failure = NULL;
	jobs->items = job;
	job += jobs->count;
	*job = (struct job){.key = strdup(spec->key),
		.kind = spec->kind,
		.directory = spec->directory,
		.serial = ++jobs->serial,
		.leads_to_more = spec->leads_to_more,
		.result = mmap(NULL, sizeof(*job->result), PROT_READ | PROT_WRITE,
			MAP_SHARED | MAP_ANONYMOUS, -1, 0)};
	(void)str_copy(job->host, sizeof(job->host), spec->host ? spec->host : "");
	rc = job->key && job->result != MAP_FAILED ? fork_child(site, job, spec)
						   : -ENOMEM;
	if (rc == 0) {
		jobs->count++;
		return 0;
	}
	job_done(job);
	return err_errno(err, -rc, "start a child process");
}

int job_run_here(const struct job_spec *spec, struct job_result *ret, struct err *err)
{
	int rc;

	*ret = (struct job_result){.value = 0};
	rc = spec->run(spec->context, NULL, ret);
	if (rc < 0 && err)
		*err = ret->err;
	return MIN(rc, 0);
}

int job_need(struct site *site, const struct job_spec *spec, struct job_result *ret,
	struct err *err)
{
	struct jobs *jobs = site->jobs;
	struct job *job;
	size_t i = 0;

	if (!jobs)
		return job_run_here(spec, ret, err);
	*ret = (struct job_result){.value = 0};
	while (i < jobs->count && strcmp(jobs->items[i].key, spec->key) != 0)
		i++;
	if (i == jobs->count)
		TRY(add_job(site, spec, err));
	job = &jobs->items[i];
	job->owners |= jobs->owner;
	job->is_needed = true;
	if (job->state != JOB_ENDED || (job->result->err.code && jobs->is_waiting)) {
		jobs->is_waiting = true;
		return 1;
	}
	*ret = *job->result;
	if (ret->err.code) {
		jobs->failure = job;
		*err = ret->err;
	}
	return ret->err.code;
}

void jobs_begin(struct jobs *jobs, enum job_owner owner)
{
	jobs->owner = owner;
	jobs->is_waiting = jobs->lacks_addons = false;
	jobs->failure = NULL;
	EACH_JOB(job, jobs)
	{
		job->is_needed = false;
	}
}

static void remove_unowned(struct site *site)
{
	struct jobs *jobs = site->jobs;

	jobs->failure = NULL;
	for (size_t i = jobs->count; i-- > 0;) {
		struct job *job = &jobs->items[i];

		if (job->owners)
			continue;
		job_done(job);
		if (job->state == JOB_RUNNING)
			clean_directory(site, job);
		memmove(job, job + 1, (--jobs->count - i) * sizeof(*job));
	}
}

void jobs_sweep(struct site *site)
{
	EACH_JOB(job, site->jobs)
	{
		if (!job->is_needed && !(*job->host && site->jobs->lacks_addons))
			job->owners &= ~(unsigned int)site->jobs->owner;
	}
	remove_unowned(site);
}

/* A query may have been asked for an earlier cluster file. */
void jobs_forget(struct site *site)
{
	EACH_JOB(job, site->jobs)
	{
		if (job->state == JOB_ENDED || job->kind == JOB_QUERY)
			job->owners = 0;
	}
	remove_unowned(site);
}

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

static void end_job(struct site *site, struct job *job)
{
	struct job_result *result = job->result;

	if (job->child.status)
		IGNORE_RESULT(err_set(&result->err, E_CHILD,
			"a child process was killed, or has failed (status %d); 'dmesg' says whether memory ran out",
			job->child.status));
	proc_child_done(&job->child);
	if (job->state == JOB_RUNNING)
		clean_directory(site, job);
	job->state = JOB_ENDED;
	if (*result->digest)
		strlist_add(&site->digests, result->digest);
	if (job->kind != JOB_QUERY) {
		site->jobs->finished++;
		site->jobs->finished_bytes += MAX(job->bytes, result->bytes);
	}
}

static bool is_host_down(const struct jobs *jobs, const struct job *job)
{
	EACH_JOB(other, jobs)
	{
		if (*job->host && other->state == JOB_ENDED &&
			other->result->is_host_down &&
			strcmp(job->host, other->host) == 0)
			return true;
	}
	return false;
}

static void show_output(const struct site *site, struct job *job)
{
	struct buf lines CLEANUP(buf_done) = BUF_INIT;

	IGNORE_RESULT(proc_child_read(&job->child, &lines)); /* only messages are lost */
	for (const char *line = buf_text(&lines); *line; line = str_next_line(line))
		screen_say(site->screen, "%.*s", (int)strcspn(line, "\n"), line);
}

unsigned int jobs_collect(struct site *site)
{
	unsigned int ended = 0, ready = JOB_IN_BACKGROUND, busy = 0;

	EACH_JOB(job, site->jobs)
	{
		bool has_ended;

		if (job->state == JOB_ENDED)
			continue;
		has_ended = proc_child_has_ended(&job->child);
		show_output(site, job);
		if (job->state == JOB_QUEUED && is_host_down(site->jobs, job))
			IGNORE_RESULT(err_set(&job->result->err, E_NET,
				"its server is unreachable, or refuses requests"));
		else if (!has_ended)
			continue;
		end_job(site, job);
		ended |= job->owners;
		if (job->leads_to_more || job->kind == JOB_QUERY)
			ready |= job->owners;
	}
	EACH_JOB(job, site->jobs)
	{
		if (job->state != JOB_ENDED)
			busy |= job->owners;
		else if (job->result->err.code)
			ready |= job->owners;
	}
	return ended & (ready | ~busy);
}

/* Downloads in the background leave the link to those that something waits for. */
static bool has_room(const struct jobs *jobs, const struct job *job)
{
	const bool is_awaited = job->owners & AWAITING;
	unsigned int running = 0;

	if (job->kind == JOB_QUERY)
		return true;
	if (is_host_down(jobs, job))
		return false;
	EACH_JOB(other, jobs)
	{
		const bool is_peer = is_awaited == ((other->owners & AWAITING) != 0);

		if (other->state != JOB_RUNNING || !is_peer || other->kind != job->kind)
			continue;
		if (*job->host && strcmp(job->host, other->host) == 0)
			return false;
		running++;
	}
	return is_awaited ? running < AT_ONCE
			  : running < AT_ONCE_IN_BACKGROUND &&
				    !jobs_are_active(jobs, AWAITING);
}

void jobs_start(struct site *site)
{
	EACH_JOB(job, site->jobs)
	{
		if (job->state != JOB_QUEUED || !has_room(site->jobs, job))
			continue;
		clean_directory(site, job);
		job->state = JOB_RUNNING;
		(void)kill(job->child.pid, SIGNAL_TO_BEGIN);
	}
}

bool jobs_are_active(const struct jobs *jobs, unsigned int owners)
{
	EACH_JOB(job, jobs)
	{
		if (job->state != JOB_ENDED && job->owners & owners)
			return true;
	}
	return false;
}

bool jobs_have_query(const struct jobs *jobs)
{
	EACH_JOB(job, jobs)
	{
		if (job->state != JOB_ENDED && job->kind == JOB_QUERY)
			return true;
	}
	return false;
}

int jobs_blame(const struct jobs *jobs, const struct err *err)
{
	return jobs->failure && jobs->failure->result->err.code == err->code
		       ? (int)jobs->failure->kind
		       : -1;
}

bool jobs_blame_host(const struct jobs *jobs)
{
	return jobs->failure && jobs->failure->result->is_host_down;
}

struct job_progress jobs_measure(struct site *site)
{
	struct jobs *jobs = site->jobs;
	struct job_progress progress = {
		jobs->finished, jobs->finished, jobs->finished_bytes};

	EACH_JOB(job, jobs)
	{
		if (job->state == JOB_ENDED || job->kind == JOB_QUERY)
			continue;
		if (job->state == JOB_RUNNING && job->directory) {
			const uint64_t bytes = count_bytes(site->env->run_fd,
				PATH("%s/%s", site->folder, directory_of(job).text));

			job->bytes = MAX(job->bytes, bytes);
		}
		progress.total++;
		progress.bytes += job->bytes;
	}
	if (progress.total > progress.done)
		return progress;
	jobs->finished = jobs->finished_bytes = 0;
	return (struct job_progress){.total = 0};
}

void jobs_done(struct site *site)
{
	if (!site->jobs)
		return;
	EACH_JOB(job, site->jobs)
	{
		job->owners = 0;
	}
	remove_unowned(site);
	free(site->jobs->items);
	site->jobs = NULL;
}
