/* SPDX-License-Identifier: MIT */
/* The command line: a table of commands and a table of options. */
#include <link.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/err.h"
#include "boot/boot.h"
#include "build_info.h"
#include "command/command.h"
#include "command/command_parts.h"
#include "fetch/unpack/unpack.h"
#include "fetch/unpack/unpack_ring.h"
#include "help.h"
#include "net/net.h"
#include "pid1/init.h"

struct command {
	const char *name;
	int (*run)(const struct options *options);
	enum { NO_ROLE, MAY_HAVE_ROLE, NEEDS_ROLE, NEEDS_FILE, NAME_AND_KEY } role;
	const char *takes[6]; /* its options */
};

static const struct command commands[] = {
	{"apply", command_apply, NEEDS_ROLE, {"--root", "--ca"}},
	{"first-boot", command_first_boot, NO_ROLE, {NULL}},
	{"plan", command_plan, NEEDS_ROLE, {"--root", "--facts", "--ca"}},
	{"validate", command_validate, NEEDS_ROLE, {"--ca"}},
	{"check", command_check, MAY_HAVE_ROLE, {"--root", "--facts", "--json", "--ca"}},
	{"facts", command_facts, MAY_HAVE_ROLE, {"--root", "--facts", "--out", "--ca"}},
	{"status", command_status, NO_ROLE, {"--root", "--json", "--svg"}},
	{"serve", command_serve, NEEDS_FILE,
		{"--write", "--watch", "--install", "--ask", "--key", "--ca"}},
	{"render", command_render, NO_ROLE, {"--cluster", "--out", "--key", "--renew"}},
	{"seal", command_seal, NAME_AND_KEY, {"--from", "--out", "--follow"}},
	{"promote", command_promote, NO_ROLE, {"--root"}},
	{"settle", command_settle, NO_ROLE, {"--root", "--ca"}},
	{"update", command_update, NO_ROLE, {"--root", "--ca"}},
	{"etcd", command_etcd, NAME_AND_KEY, {"--root", "--ca"}},
	{"certificates", command_certificates, MAY_HAVE_ROLE, {"--root", "--ca"}},
	{"self-host", command_self_host, NAME_AND_KEY, {"--root", "--ca"}},
	{"release-leases", command_release_leases, NO_ROLE, {"--root"}},
	{"ready", command_ready, NO_ROLE, {"--root"}},
	{"network", command_network, NAME_AND_KEY, {NULL}},
};

static const char *const help_general[] = {HELP_GENERAL};
static const char *const help_role[] = {HELP_ROLE};

static int PRINTF(1, 2) usage(const char *fmt, ...)
{
	char text[512];
	va_list args;

	va_start(args, fmt);
	(void)str_show_args(text, sizeof(text), fmt, args);
	va_end(args);
	(void)fprintf(stderr, "promenade: %s; see 'promenade --help'\n", text);
	return err_exit_status(E_USAGE);
}

/* topic NULL: the commands. */
static int help(const char *topic)
{
	bool role = topic && strcmp(topic, "role") == 0;
	const char *const *lines = role ? help_role : help_general;
	size_t count = role ? ARRAY_LEN(help_role) : ARRAY_LEN(help_general);

	if (topic && !role)
		return usage("there is help on the commands and on 'role', not on '%s'",
			topic);
	for (size_t i = 0; i < count; i++)
		(void)puts(lines[i]);
	return command_flush();
}

static const struct command *find_command(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(commands); i++)
		if (strcmp(commands[i].name, name) == 0)
			return &commands[i];
	return NULL;
}

/* Place of an option's value, or NULL for a word that is no option with a value. */
static const char **value_place(struct options *options, const char *word)
{
	const struct {
		const char *word;
		const char **place;
	} places[] = {
		{"--root", &options->root},
		{"--facts", &options->facts},
		{"--out", &options->out},
		{"--ca", &options->ca},
		{"--cluster", &options->cluster},
		{"--key", &options->key},
		{"--from", &options->from},
		{"--follow", &options->follow},
	};

	for (size_t i = 0; i < ARRAY_LEN(places); i++)
		if (strcmp(places[i].word, word) == 0)
			return places[i].place;
	return NULL;
}

/* Likewise for an option without a value. */
static bool *flag_place(struct options *options, const char *word)
{
	const struct {
		const char *word;
		bool *place;
	} places[] = {
		{"--json", &options->json},
		{"--svg", &options->svg},
		{"--watch", &options->watch},
		{"--renew", &options->renew},
		{"--write", &options->write},
		{"--install", &options->install},
		{"--ask", &options->ask},
	};

	for (size_t i = 0; i < ARRAY_LEN(places); i++)
		if (strcmp(places[i].word, word) == 0)
			return places[i].place;
	return NULL;
}

static bool takes(const struct command *command, const char *option)
{
	for (size_t i = 0; i < ARRAY_LEN(command->takes) && command->takes[i]; i++)
		if (strcmp(command->takes[i], option) == 0)
			return true;
	return false;
}

/* argv behind the command into options. 0 or the exit status of a usage error. */
static int parse_options(
	int argc, char **argv, const struct command *command, struct options *options)
{
	for (int i = 0; i < argc; i++) {
		const char **place = value_place(options, argv[i]);
		bool *flag = flag_place(options, argv[i]);

		if (argv[i][0] == '-' && argv[i][1] && !takes(command, argv[i]))
			return usage("'%s' takes no '%s'", command->name, argv[i]);
		if (place) {
			if (i + 1 == argc)
				return usage("'%s' needs a value behind it", argv[i]);
			*place = argv[++i];
		} else if (flag) {
			*flag = true;
		} else if (command->role == NAME_AND_KEY && options->role &&
			   !options->key) {
			options->key = argv[i];
		} else if (command->role == NO_ROLE || options->role) {
			return usage("one word too many for '%s': '%s'", command->name,
				argv[i]);
		} else {
			options->role = argv[i];
		}
	}
	if (command->role == NEEDS_ROLE && !options->role)
		return usage("'%s' needs a ROLE (a file, '-' or a URL)", command->name);
	if (command->role == NEEDS_FILE && !options->role && !options->ask)
		return usage("'%s' needs the FILE of a cluster document", command->name);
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

int main(int argc, char **argv)
{
	struct options options = {.root = "/"};
	const struct command *command;
	int status;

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
	if (argc >= 1 &&
		(is_init(argv[0]) || (argc >= 2 && strcmp(argv[1], "init") == 0))) {
		if (getpid() == 1)
			init_main(boot_worker);
		return usage("'init' runs only as PID 1 of an initramfs");
	}
	if (argc < 2)
		return usage("no command given");
	if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "help") == 0)
		return help(argv[2]);
	if (strcmp(argv[1], "--version") == 0) {
		(void)printf("promenade %s\n", BUILD_VERSION);
		return command_flush();
	}
	command = find_command(argv[1]);
	if (!command)
		return usage("unknown command '%s'", argv[1]);
	for (int i = 2; i < argc; i++)
		if (strcmp(argv[i], "--help") == 0)
			return help(argv[i + 1]);
	status = parse_options(argc - 2, argv + 2, command, &options);
	return status ? status : command->run(&options);
}
