/* SPDX-License-Identifier: MIT */
/* A machine's serial console, through ipmitool or through the BMC's SSH server. */
#include "site/bmc/parts.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/proc.h"
#include "formats/json.h"
#include "site/site.h"

#define PROOF_MS 75000U /* the agent repeats its line at least every 30 s */
#define QUIET_MS 1000
#define CLOSE_MS 10000U
#define QUIT_KEY '\x1d' /* Ctrl-] */

static const struct vendor {
	const char *name, *command;
	unsigned int port;
	bool prefers_ssh;
} vendors[] = {
	{"Dell", "connect com2", 22, true},
	{"HP", "vsp", 22, true},
	{"Lenovo", "console 1", 22, true},
	{"OpenBMC", NULL, 2200, true},
	{"Supermicro", "cd system1/sol1;start", 22, false},
	{"", NULL, 22, false},
};

struct console {
	struct bmc *bmc;
	bool is_ssh;
	struct strlist words;
	const char *untyped; /* the rest of the command that opens the console, or NULL */
	int ends[2], errors; /* the second end is the program's */
	pid_t pid;
};

static void console_done(struct console *console)
{
	strlist_done(&console->words);
	fd_close(&console->ends[0]);
	fd_close(&console->ends[1]);
	fd_close(&console->errors);
}

/* sshpass gives the password once, however many methods the server offers. */
static int prepare_ssh(struct console *console, unsigned int port, struct err *err)
{
	const struct bmc *bmc = console->bmc;
	char sshpass[PATH_MAX], ssh[PATH_MAX];

	TRY(site_find_program("sshpass", "sshpass", sshpass, err));
	TRY(site_find_program("ssh", "openssh-client", ssh, err));
	strlist_add_words(&console->words,
		(const char *[]){sshpass, "-e", ssh, "-F", "none", "-tt", "-e", "none",
			"-oStrictHostKeyChecking=accept-new",
			"-oGlobalKnownHostsFile=/dev/null",
			PATH("-oUserKnownHostsFile=%s",
				bmc_file(&bmc->address, "known_hosts").text),
			"-oPreferredAuthentications=keyboard-interactive,password",
			"-oNumberOfPasswordPrompts=1", "-oConnectTimeout=30",
			"-oServerAliveInterval=30", "-oLogLevel=error", "-p",
			PATH("%u", port), "-l", bmc->login.user, bmc->address.host,
			NULL});
	return 0;
}

static int prepare(struct console *console, struct err *err)
{
	struct bmc *bmc = console->bmc;
	const struct cluster_bmc *keys = &bmc->machine->bmc;
	const struct vendor *vendor = vendors;

	while (strncasecmp(json_text_at(bmc->record, "vendor"), vendor->name,
		       strlen(vendor->name)) != 0)
		vendor++;
	console->is_ssh = keys->console == CLUSTER_CONSOLE_SSH ||
			  (keys->console == CLUSTER_CONSOLE_AUTO && vendor->prefers_ssh);
	if (console->is_ssh) {
		console->untyped =
			keys->console_command ? keys->console_command : vendor->command;
		return prepare_ssh(console,
			keys->console_port ? keys->console_port : vendor->port, err);
	}
	TRY(ipmi_prepare(bmc,
		keys->console_port     ? keys->console_port
		: bmc->address.is_ipmi ? bmc->address.port
				       : 623,
		&console->words, err));
	strlist_add_words(&console->words, (const char *[]){"sol", "activate", NULL});
	return 0;
}

/* A killed ipmitool leaves the console in use. So it outlives this process, and closes the session at the end of its input. */
static int execute(void *context)
{
	const struct console *console = context;
	struct str_path password =
		str_path("%s=%s", console->is_ssh ? "SSHPASS" : "IPMI_PASSWORD",
			console->bmc->login.password);
	char *argv[40] = {NULL};

	memcpy(argv, console->words.items, console->words.count * sizeof(*argv));
	proc_reset_signals();
	(void)signal(SIGPIPE, SIG_IGN);
	if (!console->is_ssh)
		(void)prctl(PR_SET_PDEATHSIG, 0);
	if (setsid() >= 0 && fchdir(console->bmc->site->fd) == 0 &&
		dup2(console->ends[1], STDIN_FILENO) >= 0 &&
		dup2(console->ends[1], STDOUT_FILENO) >= 0 &&
		dup2(console->errors, STDERR_FILENO) >= 0 &&
		setrlimit(RLIMIT_FSIZE, &(struct rlimit){FS_TEXT_MAX, FS_TEXT_MAX}) == 0)
		(void)execve(argv[0], argv,
			(char *[]){password.text, (char *)"TERM=vt100", NULL});
	return PROC_FAILED;
}

/* Some BMCs take no command on ssh's command line, and drop what is typed before their prompt. */
static void type_line(struct console *console)
{
	const char *end = strchrnul(console->untyped, ';');

	(void)dprintf(console->ends[0], "%.*s\r", (int)(end - console->untyped),
		console->untyped);
	console->untyped = *end ? end + 1 : NULL;
}

/* False if the program has ended the connection. */
static bool relay(struct console *console, struct bmc_proof *proof)
{
	struct pollfd fds[] = {
		{console->ends[0], POLLIN, 0}, {proof ? -1 : STDIN_FILENO, POLLIN, 0}};
	const struct env *env = console->bmc->site->env;
	const uint64_t end_ms = env->now_ms() + PROOF_MS;
	bool has_output = false;
	char bytes[4096];

	while (!proof || (!*proof->digest && env->now_ms() < end_ms)) {
		ssize_t len;

		if (poll(fds, ARRAY_LEN(fds), QUIET_MS) <= 0) {
			if (has_output && console->untyped)
				type_line(console);
		} else if (fds[1].revents) {
			len = read(STDIN_FILENO, bytes, sizeof(bytes));
			if (len <= 0)
				fds[1].fd = -1;
			else if (memchr(bytes, QUIT_KEY, (size_t)len) ||
				 fs_write_all(env->sys, fds[0].fd, bytes, (size_t)len) <
					 0)
				break;
		} else {
			len = read(fds[0].fd, bytes, sizeof(bytes));
			if (len <= 0)
				return false;
			has_output = true;
			if (proof)
				bmc_proof_feed(proof, bytes, (size_t)len);
			else if (fs_write_all(
					 env->sys, STDOUT_FILENO, bytes, (size_t)len) < 0)
				break;
		}
	}
	return true;
}

static bool attach_terminal(struct console *console)
{
	struct termios saved = {.c_iflag = 0}, raw;
	const bool is_terminal = tcgetattr(STDIN_FILENO, &saved) == 0;
	bool is_connected;

	(void)fprintf(stderr, "Connecting to the console of %s. Press Ctrl-] to leave.\n",
		console->bmc->machine->name);
	raw = saved;
	cfmakeraw(&raw);
	if (is_terminal)
		(void)tcsetattr(STDIN_FILENO, TCSANOW, &raw);
	is_connected = relay(console, NULL);
	if (is_terminal)
		(void)tcsetattr(STDIN_FILENO, TCSANOW, &saved);
	return is_connected;
}

/* Returns the program's exit status, or -1. */
static int stop(struct console *console, bool is_connected)
{
	const struct env *env = console->bmc->site->env;
	const uint64_t end_ms =
		env->now_ms() + (console->is_ssh && is_connected ? 0 : CLOSE_MS);
	int status = -1;

	fd_close(&console->ends[0]);
	while (waitpid(console->pid, &status, WNOHANG) == 0) {
		if (env->now_ms() >= end_ms)
			(void)kill(console->pid, SIGKILL);
		env->sleep_ms(20);
	}
	return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static int explain(const struct console *console, int status, struct err *err)
{
	struct bmc *bmc = console->bmc;
	char errors[4096] = "";

	IGNORE_RESULT(pread(console->errors, errors, sizeof(errors) - 1, 0));
	if ((console->is_ssh && status == 5) || strstr(errors, "Permission denied") ||
		strstr(errors, "authentication failures"))
		return bmc_fail(
			bmc, "BMC-LOGIN", err, "the BMC has refused the SSH login");
	if (strstr(errors, "Host key verification failed"))
		return bmc_fail(bmc, "BMC-KEY", err, "the BMC has another SSH host key");
	if (strstr(errors, "Unable to negotiate"))
		return bmc_fail(bmc, "BMC-CONSOLE", err,
			"the BMC's SSH server offers only outdated algorithms");
	if (strstr(errors, "already active"))
		return bmc_fail(bmc, "BMC-CONSOLE", err,
			"somebody else is using the console; 'ipmitool sol deactivate' disconnects them");
	return bmc_fail(bmc, "BMC-CONSOLE", err,
		"the BMC has refused or closed the console over %s",
		console->is_ssh ? "SSH" : "IPMI");
}

int bmc_console(struct bmc *bmc, struct bmc_proof *proof, struct err *err)
{
	struct console console CLEANUP(console_done) = {
		bmc, .ends = {-1, -1}, .errors = memfd_create("errors", MFD_CLOEXEC)};
	bool is_connected;
	int status;

	TRY(prepare(&console, err));
	TRY(OOM_IF(console.words.failed, err));
	if (console.errors < 0 ||
		socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, console.ends) < 0)
		return err_errno(err, errno, "open the console");
	console.pid = proc_fork(bmc->site->env->sys, execute, &console);
	if (console.pid < 0)
		return err_errno(err, -console.pid, "open the console");
	fd_close(&console.ends[1]);
	is_connected = proof ? relay(&console, proof) : attach_terminal(&console);
	status = stop(&console, is_connected);
	if (!is_connected && (proof || status != 0))
		return explain(&console, status, err);
	return proof && !*proof->digest
		       ? bmc_fail(bmc, "BMC-CONSOLE", err,
				 "the serial console does not show this machine's key")
		       : 0;
}
