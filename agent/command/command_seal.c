/* SPDX-License-Identifier: MIT */
/* `promenade seal`: on the operator's machine. By hand for one machine, or for all that
 * ask in a web server's access log (seal_follow.c). */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "command/command.h"
#include "command/command_parts.h"
#include "host/machine_key.h"
#include "record/format.h"
#include "site/loop.h"
#include "site/seal/seal_follow.h"

static void folders_done(struct seal_folders *folders)
{
	fd_close(&folders->from_fd);
	fd_close(&folders->out_fd);
}

static bool is_same(int one, int other)
{
	struct stat a, b;

	return fstat(one, &a) == 0 && fstat(other, &b) == 0 && a.st_ino == b.st_ino &&
	       a.st_dev == b.st_dev;
}

static int open_folders(
	const struct options *options, struct seal_folders *ret, struct err *err)
{
	const char *from = options->from ? options->from : ".";
	const char *out = options->out ? options->out : RECORD_SITE_SEAL_OUT;
	int beneath, fd CLEANUP(fd_close) = -1;

	ret->from_fd = open(from, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (ret->from_fd < 0)
		return err_errno(err, errno, "open directory '%s'", from);
	TRY(record_check_format(ret->from_fd, RECORD_SITE_FORMAT, err));
	fd = fs_open(ret->from_fd, RECORD_SITE_CREDENTIALS, O_DIRECTORY);
	if (fd < 0)
		return err_errno(err, -fd,
			"open '%s/credentials', which 'promenade render' makes (--from names its folder)",
			from);
	beneath = options->out ? AT_FDCWD : ret->from_fd;
	if (mkdirat(beneath, out, 0755) == 0)          /* it was missing */
		(void)fchmodat(beneath, out, 0755, 0); /* whatever the umask */
	ret->out_fd = openat(beneath, out, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (ret->out_fd < 0)
		return err_errno(err, errno, "open directory '%s'", out);
	if (is_same(ret->out_fd, fd) || is_same(ret->out_fd, ret->from_fd))
		return err_set(err, E_USAGE,
			"'%s' holds the secrets: name another directory by --out", out);
	return 0;
}

/* Without a terminal the caller has compared the codes. */
static int compare_code(const char *name, const char *code, struct err *err)
{
	char line[64], typed[MACHINE_KEY_CODE_SIZE];

	if (!isatty(0))
		return 0;
	(void)printf(
		"%s is a control plane. Type the code that its console shows: ", name);
	(void)fflush(stdout);
	if (fgets(line, sizeof(line), stdin) && seal_read_code(line, typed) &&
		strcmp(typed, code) == 0)
		return 0;
	return err_set(err, E_TRUST,
		"this key has another code: it is not the key of the machine whose console shows yours, and nothing was sealed");
}

static int seal_by_hand(const struct seal_folders *folders, const struct options *options,
	struct err *err)
{
	struct seal_ask ask = {.name = ""};
	char code[MACHINE_KEY_CODE_SIZE];

	if (!str_copy(ask.name, sizeof(ask.name), options->role) ||
		strlen(options->key) != MACHINE_KEY_TEXT_SIZE - 1 ||
		!machine_key_parse(options->key, ask.key))
		return err_set(err, E_USAGE,
			"KEY is no machine's key: it has 130 hex digits, as the header X-Promenade-Key of the machine's requests");
	TRY(machine_key_code(ask.key, code, err));
	ask.compared = seal_is_control_plane(folders, ask.name);
	if (ask.compared)
		TRY(compare_code(ask.name, code, err));
	(void)flock(folders->from_fd, LOCK_EX); /* seal_follow.c */
	TRY(seal_machine(folders, &ask, err));
	(void)printf("%s: sealed to the key %s\n", ask.name, code);
	return 0;
}

static void say(void *context UNUSED, const char *text)
{
	(void)puts(text);
	(void)fflush(stdout);
}

struct following {
	struct seal_follower seals;
	const char *path; /* until it has been announced */
};

static void take_request(void *context, const char *line, bool is_live)
{
	seal_take_request(&((struct following *)context)->seals, line, is_live);
}

static void take_code(void *context, const char *line)
{
	seal_take_code(&((struct following *)context)->seals, line);
}

static void announce(void *context)
{
	struct following *following = context;

	if (following->path)
		(void)printf("waiting for machines that ask in '%s'\n", following->path);
	(void)fflush(stdout);
	following->path = NULL;
}

static int follow_log(
	const struct seal_folders *folders, const char *path, struct err *err)
{
	static const struct loop_part sealing = {
		.line = take_request, .typed = take_code, .caught_up = announce};
	struct following following = {{folders, .say = say}, path};
	int rc = loop_run(
		path, &(struct loop_position){.offset = 0}, &sealing, 1, &following, err);

	seal_follower_done(&following.seals);
	return rc;
}

int command_seal(const struct options *options, struct err *err)
{
	struct seal_folders folders CLEANUP(folders_done) = {
		.sys = sys_default(), .from_fd = -1, .out_fd = -1};

	if (options->follow ? options->role != NULL : !options->key)
		return err_set(err, E_USAGE,
			"seal needs NAME and KEY, or --follow ACCESS-LOG; see 'promenade --help'");
	TRY(open_folders(options, &folders, err));
	if ((options->follow ? follow_log(&folders, options->follow, err)
			     : seal_by_hand(&folders, options, err)) < 0)
		return err->code;
	return command_flush(err);
}
