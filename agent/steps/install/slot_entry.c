/* SPDX-License-Identifier: MIT */
/* The kernel parameters that os.cmdline adds to the boot entry of the node OS (node-os.md#kernel-parameters). */
#include "steps/install/node_os.h"

#include <string.h>

#include "model/cmdline.h"
#include "model/disk/slots.h"
#include "steps/install/slot_parts.h"

#define PLAIN "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-.,:/=@+"

void slot_add_quoted(struct buf *ret, const char *text)
{
	const char *quote = text[strspn(text, PLAIN)] ? "'" : "";

	buf_add_str(ret, quote);
	buf_add_shell_escaped(ret, text);
	buf_add_str(ret, quote);
}

int slot_add_parameters(struct buf *ret, const char *text, struct err *err)
{
	struct cmdline cmdline CLEANUP(cmdline_done) = {.text = NULL};

	TRY(cmdline_parse(text, &cmdline, err));
	for (const struct cmdline_word *word = cmdline.words;
		word < cmdline.words + cmdline.count; word++) {
		buf_add_str(ret, " ");
		slot_add_quoted(ret, word->value ? PATH("%s=%s", word->name, word->value)
						 : word->name);
	}
	return 0;
}

/* The end of GRUB's `linux` command, and the contents of SLOTS_PARAMETERS_PATH. Both stay empty without parameters. */
static int format(const struct role *role, struct buf *ret_words,
	struct buf *ret_defaults, struct err *err)
{
	const char *added = slots_added_parameters(role);

	if (!added[strspn(added, " ")])
		return 0;
	buf_add_str(ret_words, SLOT_ENTRY_MARK);
	TRY(slot_add_parameters(ret_words, added, err));
	buf_add_str(ret_defaults,
		"# Written by promenade from os.cmdline.\nGRUB_CMDLINE_LINUX_DEFAULT=\"$GRUB_CMDLINE_LINUX_DEFAULT\"");
	slot_add_quoted(ret_defaults, buf_text(ret_words));
	return OOM_IF(buf_add_str(ret_defaults, "\n") < 0 || ret_words->failed, err);
}

bool slot_entry_differs(const struct env *env, const struct role *role)
{
	struct buf words CLEANUP(buf_done) = BUF_INIT,
			 wanted CLEANUP(buf_done) = BUF_INIT,
			 found CLEANUP(buf_done) = BUF_INIT,
			 menu CLEANUP(buf_done) = BUF_INIT;

	/* A power failure may have come between the two writes of slot_entry_edit(). */
	if (!*slots_added_parameters(role) &&
		env_read(env, SLOT_MENU_PATH, &menu, NULL) == 0 &&
		strstr(buf_text(&menu), SLOT_ENTRY_MARK))
		return true;
	return format(role, &words, &wanted, &(struct err)ERR_INIT) == 0 &&
	       env_read_optional(
		       env, SLOTS_PARAMETERS_PATH, &found, &(struct err)ERR_INIT) == 0 &&
	       strcmp(buf_text(&wanted), buf_text(&found)) != 0;
}

/* SLOTS_PARAMETERS_PATH comes last, because it says that the entry has been changed. */
int slot_entry_edit(const struct env *env, const struct role *role, struct edits *ret,
	struct err *err)
{
	struct buf words CLEANUP(buf_done) = BUF_INIT,
			 defaults CLEANUP(buf_done) = BUF_INIT,
			 old CLEANUP(buf_done) = BUF_INIT,
			 menu CLEANUP(buf_done) = BUF_INIT;

	TRY(format(role, &words, &defaults, err));
	TRY(env_read_optional(env, SLOT_MENU_PATH, &old, err));
	for (char *rest = old.bytes; rest && *rest;) {
		char *line = strsep(&rest, "\n"), *mark = strstr(line, SLOT_ENTRY_MARK);
		const char *command = line + strspn(line, " \t");
		const bool is_linux = str_has_prefix(command, "linux ") ||
				      str_has_prefix(command, "linux\t");

		if (is_linux && mark)
			*mark = '\0';
		buf_printf(&menu, "%s%s%s", line, is_linux ? buf_text(&words) : "",
			rest ? "\n" : "");
	}
	if (old.len)
		edits_add_file(ret, SLOT_MENU_PATH, &menu, 0644, "os.cmdline");
	if (words.len)
		edits_add_file(ret, SLOTS_PARAMETERS_PATH, &defaults, 0644, "os.cmdline");
	else
		edits_add_absent(ret, SLOTS_PARAMETERS_PATH, "os.cmdline adds nothing");
	return 0;
}
