/* SPDX-License-Identifier: MIT */
/* The command line: a table of commands and a table of options. */
#include <errno.h>
#include <link.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "boot/boot.h"
#include "build_info.h"
#include "command/command.h"
#include "command/command_parts.h"
#include "fetch/unpack/unpack.h"
#include "fetch/unpack/unpack_ring.h"
#include "help.h"
#include "net/net.h"
#include "pid1/guard.h"
#include "pid1/init.h"

struct command {
	const char *name;
	command_run *run;
	enum {
		NO_ROLE,
		MAY_HAVE_ROLE,
		NEEDS_ROLE,
		NEEDS_FILE,
		FILE_AND_NAME,
		NAME_AND_KEY
	} role;
	/* Who reads the log on standard error. The journal does not get the repeated lines of a long wait. */
	enum { NO_LOG, PERSON, JOURNAL } log;
	const char *takes[8]; /* its options */
};

static const struct command commands[] = {
	{"apply", command_apply, NEEDS_ROLE, PERSON, {"--root", "--ca"}},
	{"first-boot", command_first_boot, NO_ROLE, PERSON, {NULL}},
	{"plan", command_plan, NEEDS_ROLE, NO_LOG, {"--root", "--facts", "--ca"}},
	{"validate", command_validate, NEEDS_ROLE, NO_LOG, {"--ca"}},
	{"check", command_check, MAY_HAVE_ROLE, NO_LOG,
		{"--root", "--facts", "--json", "--ca"}},
	{"facts", command_facts, MAY_HAVE_ROLE, NO_LOG,
		{"--root", "--facts", "--out", "--ca"}},
	{"status", command_status, NO_ROLE, NO_LOG, {"--root", "--json", "--svg"}},
	{"new", command_new, MAY_HAVE_ROLE, NO_LOG, {NULL}},
	{"serve", command_serve, NEEDS_FILE, NO_LOG,
		{"--write", "--watch", "--install", "--ask", "--confirm", "--new-cluster",
			"--key", "--ca"}},
	{"user-data", command_user_data, FILE_AND_NAME, NO_LOG,
		{"--before", "--with", "--renew", "--limit"}},
	{"kubeconfig", command_kubeconfig, FILE_AND_NAME, NO_LOG, {"--group", "--hours"}},
	{"bmc", command_bmc, FILE_AND_NAME, NO_LOG, {"--force"}},
	{"rig", command_rig, NO_ROLE, NO_LOG, {NULL}},
	{"convert", command_convert, MAY_HAVE_ROLE, NO_LOG, {NULL}},
	{"render", command_render, NO_ROLE, NO_LOG,
		{"--cluster", "--out", "--key", "--renew"}},
	{"seal", command_seal, NAME_AND_KEY, NO_LOG, {"--from", "--out", "--follow"}},
	{"promote", command_promote, NO_ROLE, NO_LOG, {"--root"}},
	{"settle", command_settle, NO_ROLE, JOURNAL, {"--root", "--ca"}},
	{"update", command_update, NO_ROLE, JOURNAL,
		{"--root", "--ca", "--retry", "--watch"}},
	{"addresses", command_addresses, NO_ROLE, JOURNAL, {"--root"}},
	{"etcd", command_etcd, NAME_AND_KEY, JOURNAL, {"--root", "--ca"}},
	{"certificates", command_certificates, MAY_HAVE_ROLE, JOURNAL,
		{"--root", "--ca"}},
	{"self-host", command_self_host, NAME_AND_KEY, JOURNAL, {"--root", "--ca"}},
	{"release-leases", command_release_leases, NO_ROLE, NO_LOG, {"--root"}},
	{"report-os", command_report_os, NO_ROLE, JOURNAL, {"--root", "--ca"}},
	{"list-containers", command_list_containers, NO_ROLE, JOURNAL, {"--root"}},
	{"ready", command_ready, NO_ROLE, NO_LOG, {"--root"}},
	{"network", command_network, NAME_AND_KEY, JOURNAL, {NULL}},
};

/* The lines of each topic end with NULL. */
static const struct {
	const char *name, *const *lines;
} topics[] = {HELP_TOPICS};

static int PRINTF(2, 3) usage(struct err *err, const char *fmt, ...)
{
	char text[ERR_TEXT_MAX - 32];
	va_list args;

	va_start(args, fmt);
	(void)str_show_args(text, sizeof(text), fmt, args);
	va_end(args);
	return err_set(err, E_USAGE, "%s; see 'promenade --help'", text);
}

/* topic NULL: the summary. */
static int help(const char *topic, struct err *err)
{
	for (size_t i = 0; i < ARRAY_LEN(topics); i++) {
		if (strcmp(topics[i].name, topic ? topic : "") != 0)
			continue;
		for (const char *const *line = topics[i].lines; *line; line++)
			(void)puts(*line);
		return command_flush(err);
	}
	return usage(
		err, "there is help on the commands and on 'role', not on '%s'", topic);
}

static const struct command *find_command(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(commands); i++)
		if (strcmp(commands[i].name, name) == 0)
			return &commands[i];
	return NULL;
}

/* Where an option goes: it has either a value or a flag. */
struct place {
	const char *word, **value;
	bool *flag;
	bool repeats; /* value is an array */
};

static struct place find_place(struct options *options, const char *word)
{
	const struct place places[] = {
		{"--root", .value = &options->root},
		{"--facts", .value = &options->facts},
		{"--out", .value = &options->out},
		{"--ca", .value = &options->ca},
		{"--cluster", .value = &options->cluster},
		{"--key", .value = &options->key},
		{"--from", .value = &options->from},
		{"--follow", .value = &options->follow},
		{"--group", .value = &options->group},
		{"--hours", .value = &options->hours},
		{"--limit", .value = &options->limit},
		{"--with", .value = options->with, .repeats = true},
		{"--before", .value = options->before, .repeats = true},
		{"--force", .flag = &options->force},
		{"--retry", .flag = &options->retry},
		{"--json", .flag = &options->json},
		{"--svg", .flag = &options->svg},
		{"--watch", .flag = &options->watch},
		{"--renew", .flag = &options->renew},
		{"--write", .flag = &options->write},
		{"--install", .flag = &options->install},
		{"--ask", .flag = &options->ask},
		{"--confirm", .flag = &options->confirm},
		{"--new-cluster", .flag = &options->new_cluster},
	};

	for (size_t i = 0; i < ARRAY_LEN(places); i++)
		if (strcmp(places[i].word, word) == 0)
			return places[i];
	return (struct place){.word = NULL};
}

static bool takes(const struct command *command, const char *option)
{
	for (size_t i = 0; i < ARRAY_LEN(command->takes) && command->takes[i]; i++)
		if (strcmp(command->takes[i], option) == 0)
			return true;
	return false;
}

/* argv behind the command into options. */
static int parse_options(int argc, char **argv, const struct command *command,
	struct options *options, struct err *err)
{
	for (int i = 0; i < argc; i++) {
		const struct place place = find_place(options, argv[i]);
		size_t used = 0;

		if (argv[i][0] == '-' && argv[i][1] && !takes(command, argv[i]))
			return usage(err, "'%s' takes no '%s'", command->name, argv[i]);
		if (place.value) {
			if (i + 1 == argc)
				return usage(
					err, "'%s' needs a value behind it", argv[i]);
			if (place.value == &options->group && options->group)
				return usage(err, "a certificate gets only one --group");
			while (place.repeats && place.value[used])
				used++;
			if (used == OPTION_REPEATS_MAX)
				return usage(err, "'%s' can be given at most %u times",
					argv[i], OPTION_REPEATS_MAX);
			place.value[used] = argv[++i];
		} else if (place.flag) {
			*place.flag = true;
		} else if ((command->role == NAME_AND_KEY ||
				   command->role == FILE_AND_NAME) &&
			   options->role && !options->key) {
			options->key = argv[i];
		} else if (command->run == command_bmc && options->key &&
			   !options->target) {
			options->target = argv[i];
		} else if (command->role == NO_ROLE || options->role) {
			return usage(err, "one word too many for '%s': '%s'",
				command->name, argv[i]);
		} else {
			options->role = argv[i];
		}
	}
	if (command->role == NEEDS_ROLE && !options->role)
		return usage(
			err, "'%s' needs a ROLE (a file, '-' or a URL)", command->name);
	if ((command->role == NEEDS_FILE || command->role == FILE_AND_NAME) &&
		!options->role && !options->ask)
		return usage(
			err, "'%s' needs the FILE of a cluster document", command->name);
	return 0;
}

static bool is_init(const char *argv0)
{
	return strcmp(str_base_name(argv0), "init") == 0;
}

/* Makes the pointers read-only that were relocated when the program started (RELRO). musl
 * leaves that out when there is no interpreter. dl_iterate_phdr() calls this with the program
 * itself first; 1 ends the iteration. */
static int protect_pointers(
	struct dl_phdr_info *program, size_t size UNUSED, void *data UNUSED)
{
	const uintptr_t page_mask = ~((uintptr_t)sysconf(_SC_PAGESIZE) - 1);

	for (size_t i = 0; i < program->dlpi_phnum; i++) {
		const ElfW(Phdr) *part = &program->dlpi_phdr[i];
		uintptr_t begin = program->dlpi_addr + part->p_vaddr;
		uintptr_t end = (begin + part->p_memsz) & page_mask;

		begin &= page_mask;
		if (part->p_type == PT_GNU_RELRO)
			(void)mprotect((void *)begin, end - begin, PROT_READ);
	}
	return 1;
}

static int run(int argc, char **argv, struct err *err)
{
	struct options options = {.root = "/"};
	const struct command *command;

	(void)dl_iterate_phdr(protect_pointers, NULL);
	/* No core dump, and no reader of a memory that holds secrets. A program that is
	 * executed from here has its own. */
	(void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
	if (argc >= 1 && strcmp(argv[0], UNPACK_PROGRAM) == 0)
		unpack_child_main(sys_real());
	if (argc >= 1 && strcmp(argv[0], UNPACK_RING_PROGRAM) == 0)
		unpack_ring_main();
	if (argc >= 1 && strcmp(argv[0], WIRE_PROGRAM) == 0)
		wire_child_main();
	if (argc >= 1 && strcmp(argv[0], "/" GUARD_NAME) == 0 && getpid() == 1) {
		guard_main(argv);
		return err_errno(err, errno, "run /init of the new OS");
	}
	if (argc >= 1 &&
		(is_init(argv[0]) || (argc >= 2 && strcmp(argv[1], "init") == 0))) {
		if (getpid() == 1)
			init_main(boot_worker);
		return usage(err, "'init' runs only as PID 1 of an initramfs");
	}
	if (argc < 2)
		return usage(err, "no command given");
	if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0 ||
		strcmp(argv[1], "help") == 0)
		return help(argv[2], err);
	if (strcmp(argv[1], "--version") == 0) {
		(void)printf("promenade %s\n", BUILD_VERSION);
		return command_flush(err);
	}
	command = find_command(argv[1]);
	if (strcmp(argv[1], "adopt") == 0)
		return usage(err,
			"type 'adopt' in the terminal in which 'promenade serve' runs");
	if (!command)
		return usage(err, "unknown command '%s'", argv[1]);
	/* It has commands, options and help texts of its own. */
	if (command->run == command_rig &&
		(argc != 3 ||
			(strcmp(argv[2], "--help") != 0 && strcmp(argv[2], "-h") != 0)))
		return command_rig(&(struct options){.words = argv + 2}, err);
	for (int i = 2; i < argc; i++)
		if (strcmp(argv[i], "--help") == 0 ||
			(i == 2 && strcmp(argv[i], "-h") == 0))
			return help(argv[i + 1] && strcmp(argv[i + 1], "role") == 0
					    ? "role"
					    : command->name,
				err);
	TRY(parse_options(argc - 2, argv + 2, command, &options, err));
	if (command->log != NO_LOG) {
		struct log_sink sink = log_sink_stderr();

		sink.keeps = command->log == JOURNAL;
		(void)signal(SIGPIPE, SIG_IGN);
		(void)log_add_sink(&sink);
	}
	return command->run(&options, err);
}

int main(int argc, char **argv)
{
	struct err err = ERR_INIT;
	const int rc = run(argc, argv, &err);

	if (rc >= 0)
		return rc;
	(void)fprintf(stderr, "promenade: %s\n", err.text);
	return err_exit_status(err.code ? err.code : rc);
}
