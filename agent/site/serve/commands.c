/* SPDX-License-Identifier: MIT */
#include "site/serve/commands.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "formats/json.h"
#include "host/machine_key.h"
#include "site/adopt/adopt.h"

static void run_adopt(struct commands *commands, char *words)
{
	adopt_propose(commands->site, commands->rack, words, &commands->proposal);
}

static void run_erase(struct commands *commands, char *words)
{
	erasure_propose(commands->erasure, commands->site, commands->rack, words);
}

static void run_help(struct commands *commands, char *words);

static const struct command {
	const char *word, *usage, *purpose;
	void (*run)(struct commands *commands, char *words);
} table[] = {
	{"adopt", ADOPT_USAGE, "add machines", run_adopt},
	{"erase", ERASURE_USAGE, "review and approve the used disks of listed machines",
		run_erase},
	{"help", "help", "show this list", run_help},
};

static void run_help(struct commands *commands, char *words UNUSED)
{
	struct screen *screen = commands->site->screen;

	screen_say(screen, "  [NAME] CODE: release a machine by the code on its console");
	for (size_t i = 0; i < ARRAY_LEN(table); i++)
		screen_say(screen, "  %s: %s", table[i].usage, table[i].purpose);
	screen_say(screen, "  Ctrl-C: stop");
}

static const struct command *find_command(const char *text)
{
	const size_t len = strcspn(text, " \t");

	for (size_t i = 0; i < ARRAY_LEN(table); i++)
		if (strlen(table[i].word) == len &&
			strncasecmp(text, table[i].word, len) == 0)
			return &table[i];
	return NULL;
}

/* Also true of a mistyped code, which may follow a machine's name. An IP address is none. */
static bool is_meant_as_code(const struct commands *commands, const char *text)
{
	const size_t len = strcspn(text, " ");
	const char *rest = rack_find(commands->rack, PATH("%.*s", (int)len, text))
				   ? text + len + strspn(text + len, " ")
				   : text;
	char code[MACHINE_KEY_CODE_SIZE];

	return seal_read_code(text, code) || seal_read_code(text + len, code) ||
	       (isdigit((unsigned char)*rest) && !strchr(rest, '.'));
}

/* Returns true if a question was open. Any other line than its confirmation cancels it. */
static bool answer_question(struct commands *commands, const char *text, bool *ret_is_yes)
{
	json_t *proposal CLEANUP(json_done) = commands->proposal;

	commands->proposal = NULL;
	if (proposal)
		*ret_is_yes =
			adopt_confirm(commands->site, commands->rack, proposal, text);
	else if (commands->erasure->shown)
		*ret_is_yes = erasure_confirm(commands->erasure, commands->site, text);
	else
		return false;
	return true;
}

void commands_take_line(struct commands *commands, const char *line)
{
	struct str_path copy = str_path("%s", line);
	char *text = str_trim(copy.text);
	const struct command *command =
		find_command(strcmp(text, "?") == 0 ? "help" : text);
	bool is_confirmation = false;
	const bool was_asked = answer_question(commands, text, &is_confirmation);

	if (is_confirmation)
		return;
	if (command) {
		command->run(commands, str_trim(text + strcspn(text, " \t")));
	} else if (is_meant_as_code(commands, text)) {
		seal_take_code(commands->seals, text);
	} else if (*text && !was_asked) {
		screen_say(commands->site->screen, "unknown command. You can type:");
		run_help(commands, text);
	}
}

void commands_done(struct commands *commands)
{
	json_done(&commands->proposal);
}
