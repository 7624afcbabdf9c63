/* SPDX-License-Identifier: MIT */
#include "site/serve/servers.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <netinet/in.h>
#include <pwd.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/proc.h"
#include "formats/holes.h"
#include "record/record.h"
#include "site/site.h"
#include "templates.h"

#define START_MS 30000U
#define TFTP_PORT 69 /* RFC 1350 */
#define LOG_BYTES_MAX (64 << 20)
#define SIGNALLED 128 /* plus the signal is the status of a keeper, as of a shell */
#define MOUNT_POINT "/run/promenade-serve"
#define USER "_promenade" /* agent/package/postinst makes it, and a group of that name */
/* What the configuration of both servers, and a unit, take without quotes. */
#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._+-"

enum { NGINX, DNSMASQ };

static const struct kind {
	const char *name, *package;
	const char *words[2];   /* the last one is followed by the configuration */
	const char *as_user;    /* the word that makes it run as USER */
	const char *as_nobody;  /* where this host lacks that user */
	const char *when_taken; /* what to do about a port that is in use */
} kinds[] = {
	[NGINX] = {"nginx", "nginx", {"-estderr", "-c"}, "-guser " USER ";", NULL,
		"name free ports as serve.httpPort and serve.httpsPort"},
	[DNSMASQ] = {"dnsmasq", "dnsmasq-base", {"-k", "-C"}, "--user=" USER,
		"--user=nobody",
		"stop this host's other DHCP or TFTP server, or give that the files of 'promenade serve --write'"},
};

struct launch {
	char program[PATH_MAX], configuration[PATH_MAX + 32];
	const struct kind *kind;
	const char *user; /* a last word, or NULL */
	int log;
};

static bool is_plain(const char *path)
{
	return !path[strspn(path, PLAIN)];
}

/* The first folder on the way that others may not enter, into ret; false when there is none. */
static bool find_closed(const char *folder, char ret[PATH_MAX])
{
	struct stat status;

	for (size_t len = 1; folder[len]; len++) {
		(void)snprintf(ret, PATH_MAX, "%.*s", (int)len, folder);
		if (folder[len] == '/' && stat(ret, &status) == 0 &&
			!(status.st_mode & S_IXOTH))
			return true;
	}
	return false;
}

int servers_find_path(struct site *site, bool may_mount, struct err *err)
{
	char closed[PATH_MAX], real[PATH_MAX];
	const bool is_closed =
		find_closed(site->folder, closed) ||
		(realpath(site->folder, real) && find_closed(real, closed));

	if (is_plain(site->folder) && !is_closed)
		return 0;
	if (may_mount && (mkdir(MOUNT_POINT, 0755) == 0 || errno == EEXIST) &&
		unshare(CLONE_NEWNS) == 0 &&
		mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
		mount(site->folder, MOUNT_POINT, NULL, MS_BIND | MS_REC, NULL) == 0)
		return !str_copy(site->served_folder, PATH_MAX, MOUNT_POINT);
	if (!is_plain(site->folder))
		return err_set(err, E_USAGE,
			"the servers take no path like '%s': move the cluster file to one of letters, digits and /._+-",
			site->folder);
	if (may_mount)
		return err_set(err, E_USAGE,
			"the servers run as another user, and may not enter '%s': move the cluster file to /srv",
			closed);
	if (geteuid() == 0)
		screen_say(site->screen,
			"warning: servers that run as another user may not enter '%s': move the cluster file to /srv",
			closed);
	return 0;
}

static bool is_ambient(int capability)
{
	return prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_IS_SET, capability, 0, 0) == 1;
}

bool servers_are_permitted(void)
{
	return geteuid() == 0 || (is_ambient(CAP_NET_ADMIN) && is_ambient(CAP_NET_RAW) &&
					 is_ambient(CAP_NET_BIND_SERVICE));
}

/* A server that changes its user loses its parent-death signal (prctl(2)), so that this process stays beside it. Its
 * process group keeps Ctrl-C from both, and its name keeps `killall -9 promenade` from it. */
static int keep(void *context)
{
	const struct launch *launch = context;
	const char *const *words = launch->kind->words;
	int status = 0, got = 0, input = open("/dev/null", O_RDONLY | O_CLOEXEC);
	sigset_t wanted;
	pid_t pid;

	(void)sigemptyset(&wanted);
	(void)sigaddset(&wanted, SIGTERM);
	(void)sigaddset(&wanted, SIGUSR1);
	(void)sigaddset(&wanted, SIGCHLD);
	if (sigprocmask(SIG_BLOCK, &wanted, NULL) < 0 ||
		prctl(PR_SET_PDEATHSIG, SIGTERM) < 0 || setsid() < 0 ||
		prctl(PR_SET_NAME, "serve-keeper") < 0 || dup2(input, 0) < 0 ||
		dup2(launch->log, 1) < 0 || dup2(launch->log, 2) < 0 ||
		(pid = fork()) < 0)
		return PROC_FAILED;
	if (pid == 0) {
		proc_reset_signals();
		(void)execl(launch->program, launch->program, words[0], words[1],
			launch->configuration, launch->user, (char *)NULL);
		_exit(PROC_FAILED);
	}
	while (waitpid(pid, &status, WNOHANG) == 0 && sigwait(&wanted, &got) == 0)
		if (got != SIGCHLD && kill(pid, got) == 0)
			(void)kill(0, SIGCONT); /* one that is stopped takes no signal */
	(void)kill(0, SIGTERM);                 /* workers whose master was killed */
	return WIFEXITED(status) ? WEXITSTATUS(status) : SIGNALLED + WTERMSIG(status);
}

static void name_file(const struct kind *kind, const char *suffix, char ret[64])
{
	(void)snprintf(ret, 64, "serve/%s.%s", kind->name, suffix);
}

/* Errors: E_CHILD when it has ended, with the signal or the last line of its log. nginx repeats a failed bind() and then
 * only says that it gives up. */
static int check(
	struct servers *servers, const struct site *site, size_t which, struct err *err)
{
	const struct kind *kind = &kinds[which];
	struct buf log CLEANUP(buf_done) = BUF_INIT;
	const char *last = "it has said nothing";
	char path[64];
	int status = 0, number;

	if (waitpid(servers->keepers[which], &status, WNOHANG) == 0)
		return 0;
	(void)kill(
		-servers->keepers[which], SIGTERM); /* a server whose keeper was killed */
	servers->keepers[which] = 0;
	number = WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status) - SIGNALLED;
	if (number > 0)
		return err_set(err, E_CHILD,
			"%s has ended by signal %d (%s): run this again; 'dmesg' says whether memory ran out",
			kind->name, number, strsignal(number));
	if (status == 0) /* both catch SIGTERM, and end well in no other way */
		return err_set(err, E_CHILD,
			"%s has ended by a signal of another process: run this again",
			kind->name);
	name_file(kind, "log", path);
	IGNORE_RESULT(fs_read(site->fd, path, 2 * LOG_BYTES_MAX, &log, NULL));
	for (char *rest = log.bytes, *line; (line = strsep(&rest, "\n"));)
		if (*line && !strstr(line, "still could not bind") &&
			!strstr(line, "FAILED to start"))
			last = line;
	return err_set(err, E_CHILD, "%s has ended: %.250s; %s", kind->name, last,
		strstr(last, "in use") ? kind->when_taken
				       : "its log is in the folder 'serve'");
}

/* Both write their pid file when they listen. */
static int start(
	struct servers *servers, const struct site *site, size_t which, struct err *err)
{
	struct launch launch = {.kind = &kinds[which]};
	int log CLEANUP(fd_close) = -1;
	const uint64_t end_ms = site->env->now_ms() + START_MS;
	char path[64];

	launch.user = getpwnam(USER) ? launch.kind->as_user : launch.kind->as_nobody;
	if (geteuid() != 0) /* only root can change the user */
		launch.user = NULL;
	else if (launch.user != launch.kind->as_user)
		screen_say_once(site->screen,
			"warning: the servers run as nobody, and any other process of that user can take their key and give the machines other roles: run 'useradd --system --user-group " USER
			"', and start this anew");
	TRY(site_find_program(
		launch.kind->name, launch.kind->package, launch.program, err));
	(void)snprintf(launch.configuration, sizeof(launch.configuration),
		"%s/serve/%s.conf", site->served_folder, launch.kind->name);
	name_file(launch.kind, "log", path);
	TRY(fs_remove(site->env->sys, site->fd, path, err));
	launch.log = log = fs_open_append(site->env->sys, site->fd, path, 0600, err);
	if (log < 0)
		return log;
	name_file(launch.kind, "pid", path);
	TRY(fs_remove(site->env->sys, site->fd, path, err));
	servers->keepers[which] = proc_fork(site->env->sys, keep, &launch);
	if (servers->keepers[which] < 0)
		return err_errno(
			err, -servers->keepers[which], "start %s", launch.kind->name);
	while (!fs_exists(site->fd, path)) {
		TRY(check(servers, site, which, err));
		if (site->env->now_ms() > end_ms)
			return err_set(err, E_TIMEOUT,
				"%s does not start: see '%s/serve/%s.log'",
				launch.kind->name, site->folder, launch.kind->name);
		site->env->sleep_ms(20);
	}
	return 0;
}

/* A proxy harms nobody, so that it need not wait for the answers. */
static int ask_link(struct servers *servers, const struct site *site, struct err *err)
{
	const bool has_range = site->document.serve.range != NULL;
	char subject[sizeof(servers->asked)];

	(void)snprintf(subject, sizeof(subject), "%s %d", site->link.name, has_range);
	if (strcmp(subject, servers->asked) == 0)
		return 0;
	if (has_range)
		TRY(ask_check_alone(site, err));
	else if (ask_open(&servers->ask, site->env, &site->link, NULL) < 0)
		ask_done(&servers->ask);
	(void)str_copy(servers->asked, sizeof(servers->asked), subject);
	return 0;
}

/* One dnsmasq shares its ports with another, and the answers of both come from this host's address. */
static void warn_of_twin(const struct site *site)
{
	int fd CLEANUP(fd_close) = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct sockaddr_in tftp = {.sin_family = AF_INET, .sin_port = htons(TFTP_PORT)};

	memcpy(&tftp.sin_addr, site->link.address.bytes, sizeof(tftp.sin_addr));
	if (bind(fd, (const struct sockaddr *)&tftp, sizeof(tftp)) < 0 &&
		errno == EADDRINUSE)
		screen_say_once(site->screen,
			"warning: this host has a TFTP server on %s already, and a machine may boot from either: end the other one, which 'ss -ulp' names. One link takes one document",
			site->link.name);
}

int servers_start(struct servers *servers, const struct site *site, struct err *err)
{
	servers_done(servers);
	servers->dnsmasq_read = 0;
	if (!site->document.serve.netboot)
		return start(servers, site, NGINX, err);
	warn_of_twin(site);
	TRY(ask_link(servers, site, err));
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		TRY(start(servers, site, i, err));
	return 0;
}

static bool is_large(const struct site *site, const char *path)
{
	struct stat status;

	return fs_stat(site->fd, path, false, &status) == 0 &&
	       status.st_size > LOG_BYTES_MAX;
}

/* Of "dnsmasq-dhcp[7]: DHCPDISCOVER(eth0) [ADDRESS ]MAC". A proxy writes "PXE" there. */
static bool read_dhcp_request(const char *line, char ret_mac[18])
{
	char kind[16];
	int len = 0;

	if (sscanf(line, "dnsmasq-dhcp[%*[0-9]]: %15[A-Z](%*[^)])%n", kind, &len) != 1 ||
		!len || (strcmp(kind, "DHCPDISCOVER") != 0 && strcmp(kind, "PXE") != 0))
		return false;
	line = strchr(line + len, ':');
	return line && sscanf(line - 2, "%17[0-9a-f:]", ret_mac) == 1 &&
	       strlen(ret_mac) == 17;
}

/* dnsmasq's lines have no time, and are gone at the next start. In the site's log they get both a time and their
 * place among the requests to nginx. One that is lost only shortens a timeline. */
static void copy_dhcp_requests(struct servers *servers, const struct site *site)
{
	int from CLEANUP(fd_close) = fs_open_file(site->fd, "serve/dnsmasq.log", 0, NULL),
		 to CLEANUP(fd_close) = -1;
	struct buf lines CLEANUP(buf_done) = BUF_INIT;
	struct timespec now = {0, 0};
	char chunk[65536], mac[18], *line = chunk;
	ssize_t got;

	if (from < 0)
		return;
	if (lseek(from, 0, SEEK_END) < servers->dnsmasq_read)
		servers->dnsmasq_read = 0;
	got = pread(from, chunk, sizeof(chunk), servers->dnsmasq_read);
	(void)clock_gettime(CLOCK_REALTIME, &now);
	for (char *end;
		got > 0 && (end = memchr(line, '\n', (size_t)(chunk + got - line)));
		line = end + 1) {
		*end = '\0';
		if (read_dhcp_request(line, mac))
			buf_printf(&lines, "{\"time\":%lld.%03ld,\"dhcp\":\"%s\"}\n",
				(long long)now.tv_sec, now.tv_nsec / 1000000, mac);
	}
	servers->dnsmasq_read += line - chunk;
	if (lines.len && !lines.failed &&
		(to = fs_open_append(
			 site->env->sys, site->fd, RECORD_SITE_LOG, 0600, NULL)) >= 0)
		IGNORE_RESULT(fs_write_all(site->env->sys, to, lines.bytes, lines.len));
}

/* nginx would only answer 404. */
static int check_folder(const struct site *site, struct err *err)
{
	struct stat named, opened;

	if (stat(site->folder, &named) < 0 || fstat(site->fd, &opened) < 0 ||
		named.st_ino != opened.st_ino || named.st_dev != opened.st_dev)
		return err_set(err, E_CHILD, "'%s' was moved or removed: run this again",
			site->folder);
	return 0;
}

int servers_tend(struct servers *servers, const struct site *site, struct err *err)
{
	int fd CLEANUP(fd_close) = -1;
	char path[64];

	TRY(check_folder(site, err));
	if (site->document.serve.netboot)
		copy_dhcp_requests(servers, site);
	if (servers->ask.is_open && ask_turn(&servers->ask, true)) {
		ask_warn(&servers->ask, site);
		ask_done(&servers->ask);
	}
	for (size_t i = 0; i < ARRAY_LEN(kinds) && servers->keepers[i] > 0; i++) {
		TRY(check(servers, site, i, err));
		name_file(&kinds[i], "log", path);
		if (is_large(site, path) && (fd = fs_open_append(site->env->sys, site->fd,
						     path, 0600, NULL)) >= 0)
			IGNORE_RESULT(ftruncate(fd, 0));
		fd_close(&fd);
	}
	if (is_large(site, RECORD_SITE_LOG) &&
		renameat(site->fd, RECORD_SITE_LOG, site->fd, RECORD_SITE_LOG ".1") ==
			0) {
		fd = fs_open_append(site->env->sys, site->fd, RECORD_SITE_LOG, 0600, err);
		if (fd < 0)
			return fd;
		(void)kill(servers->keepers[NGINX], SIGUSR1);
	}
	return 0;
}

void servers_done(struct servers *servers)
{
	if (servers->ask.is_open)
		*servers->asked = '\0';
	ask_done(&servers->ask);
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		if (servers->keepers[i] > 0 && kill(servers->keepers[i], SIGTERM) == 0)
			(void)proc_wait(servers->keepers[i]);
		servers->keepers[i] = 0;
	}
}

static int run_systemctl(
	const struct site *site, const char *verb, const char *unit, struct err *err)
{
	struct proc_result result CLEANUP(proc_result_done) = {.status = 0};
	char program[PATH_MAX];

	TRY(site_find_program("systemctl", "systemd", program, err));
	TRY(proc_run(site->env->sys,
		&(struct proc_spec){.argv = (const char *[]){program, verb, unit, NULL}},
		&result, err));
	return result.status ? err_set(err, E_CHILD, "systemctl %s: %s", verb,
				       buf_text(&result.output))
			     : 0;
}

/* A proxy with a password, or with anything that a unit would take for its own syntax, is left out. */
static const char *for_unit(const char *value)
{
	return value && !value[strspn(value, PLAIN ":,*")] ? value : NULL;
}

int servers_install(const struct site *site, const char *more, char *ret, size_t size,
	struct err *err)
{
	struct buf unit CLEANUP(buf_done) = BUF_INIT, old CLEANUP(buf_done) = BUF_INIT;
	char program[PATH_MAX], path[PATH_MAX], mark[PATH_MAX + 32];
	const struct hole holes[] = {{"program", program}, {"document", site->path},
		{"more", more}, {"proxy", for_unit(site->env->proxy)},
		{"no_proxy", for_unit(site->env->no_proxy)}, {NULL, NULL}};

	if (!realpath("/proc/self/exe", program) || !is_plain(program) ||
		!is_plain(site->path) || more[strspn(more, PLAIN " ")] ||
		strchr(strrchr(site->folder, '/'), '+'))
		return err_set(err, E_USAGE,
			"a unit takes paths of letters, digits and /._-: move the cluster file, this program and the files of the options to such");
	(void)snprintf(
		ret, size, "promenade-serve-%s.service", str_base_name(site->folder));
	(void)snprintf(path, sizeof(path), "/etc/systemd/system/%s", ret);
	(void)snprintf(mark, sizeof(mark), "\nRequiresMountsFor=%s\n", site->path);
	if (fs_read(site->env->run_fd, path, FS_TEXT_MAX, &old, NULL) == 0 &&
		!strstr(buf_text(&old), mark))
		return err_set(err, E_EXISTS,
			"'%s' is for another document of this name: rename this one, or move that unit to a backup directory",
			path);
	holes_expand(template_serve_service, holes, &unit);
	TRY(env_write_run(site->env, path, &unit, 0644, err));
	TRY(run_systemctl(site, "enable", ret, err));
	if (!fs_exists(site->env->run_fd, "run/systemd/system")) {
		screen_say(site->screen,
			"warning: systemd does not run here, so that the unit starts with the next boot");
		return 0;
	}
	TRY(run_systemctl(site, "daemon-reload", NULL, err));
	return run_systemctl(site,
		strcmp(buf_text(&old), unit.bytes) == 0 ? "start" : "restart", ret, err);
}
