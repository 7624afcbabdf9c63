/* SPDX-License-Identifier: MIT */
/*
 * grub-mkconfig writes `if` only in ways that need no condition: the last branch is what is left
 * where a variable was not set, and menu entries in it are for another boot than the usual one.
 */
#include "formats/boot_menu.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

/* Many times what real ones have: the disk may be anybody's. */
#define MENUS_MAX 4
#define ITEMS_MAX 4096U
#define VARIABLES_MAX 16384U
#define VALUE_MAX 4096U
#define VALUES_MAX 20000U
#define WORDS_MAX 512U
#define INITRDS_MAX 16U

struct menu {
	struct buf variables; /* lines "name=value"; the first one with a value counts */
	const struct strlist *bls;
	struct boot_entry *entry;
	size_t values; /* how many were looked up */
	bool is_bls;   /* the text that runs has no quotes, ';' or '}' */
	/* The item that is looked for, and the best one so far. */
	char wanted[256];
	uint64_t count;
	const char *body;
	bool found, is_menu, body_is_bls;
};

/* Appends the value of "$name" or "${name}". Returns what follows. */
static const char *add_value(struct menu *menu, const char *p, struct buf *ret)
{
	bool braces = p[1] == '{';
	const char *name = p + 1 + braces, *value;
	size_t len = strspn(
		name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789");
	char line[64];

	(void)snprintf(line, sizeof(line), "\n%.*s=", (int)len, name);
	value = menu->values++ < VALUES_MAX ? strstr(buf_text(&menu->variables), line)
					    : NULL;
	if (value && len + 2 < sizeof(line) && ret->len < VALUE_MAX) {
		value += strlen(line);
		buf_add(ret, value, strcspn(value, "\n"));
	}
	return name + len + (braces && name[len] == '}');
}

/* Whether p is a backslash that takes its meaning from what follows (grub-core/script/yylex.l). */
static bool is_escape(const struct menu *menu, const char *p, char quote)
{
	if (*p != '\\' || !p[1] || quote == '\'')
		return false;
	return menu->is_bls ? p[1] == '$' : !quote || strchr("$\"\\\n", p[1]);
}

/* Appends the next word of a command. Returns what follows it. */
static const char *read_word(struct menu *menu, const char *p, struct strlist *ret)
{
	struct buf word CLEANUP(buf_done) = BUF_INIT;
	const char *ends = menu->is_bls ? " \t\r\n" : " \t\r\n;";
	bool has_blank = false;
	char quote = 0;

	while (*p && (quote || !strchr(ends, *p))) {
		/* systemd-boot has no variables: "memmap=4G$8G". */
		bool is_address = menu->is_bls && p[1] >= '0' && p[1] <= '9';

		if (is_escape(menu, p, quote)) {
			has_blank |= p[1] == ' ';
			buf_add(&word, p + 1, p[1] != '\n');
			p += 2;
		} else if (!menu->is_bls && strchr("\"'", *p) &&
			   (!quote || quote == *p)) {
			quote = quote ? 0 : *p;
			p++;
		} else if (*p == '$' && quote != '\'' && !is_address) {
			p = add_value(menu, p, &word);
		} else {
			has_blank |= *p == ' ';
			buf_add(&word, p++, 1);
		}
	}
	/* For the kernel it stays one word (grub-core/lib/cmdline.c). */
	has_blank &= ret->count && str_has_prefix(ret->items[0], "linux");
	if (word.len && ret->count < WORDS_MAX)
		strlist_printf(ret, has_blank ? "\"%s\"" : "%s", word.bytes);
	ret->failed |= word.failed;
	return p;
}

static bool is(const struct strlist *words, size_t i, const char *text)
{
	return i < words->count && strcmp(words->items[i], text) == 0;
}

/* Reads one command, at most up to the '{' that opens its body. Returns what follows. */
static const char *read_command(struct menu *menu, const char *p, struct strlist *ret)
{
	strlist_done(ret);
	for (;;) {
		p += strspn(p, " \t\r");
		if (*p == '#')
			p += strcspn(p, "\n");
		if (!*p || *p == '\n' || *p == ';')
			return p + (*p != '\0');
		p = read_word(menu, p, ret);
		if (is(ret, ret->count - 1, "{"))
			return p;
	}
}

static bool has_title(const char *bls, const char *title)
{
	char line[300];

	(void)snprintf(line, sizeof(line), "title %s\n", title);
	return memmem(bls, strnlen(bls, VALUE_MAX), line, strlen(line));
}

/* Names are compared as in get_entry_number() of grub-core/normal/menu.c; systemd-boot has patterns
 * of file names. The first item is taken where none has the name. */
static void add_item(
	struct menu *menu, const struct strlist *names, const char *body, bool is_bls)
{
	uint64_t number;
	char file[256];

	if (menu->found)
		return;
	(void)snprintf(file, sizeof(file), "%s.conf", names->items[0]);
	menu->found =
		strlist_has(names, menu->wanted) || fnmatch(menu->wanted, file, 0) == 0 ||
		(is_bls && has_title(body, menu->wanted)) ||
		(str_to_u64(menu->wanted, UINT64_MAX, &number) && number == menu->count);
	if (!menu->count++ || menu->found) {
		menu->body = body;
		menu->is_menu = is(names, 0, "submenu");
		menu->body_is_bls = is_bls;
	}
}

static void add_bls_items(struct menu *menu)
{
	for (size_t i = 0; i + 1 < menu->bls->count && menu->count < ITEMS_MAX; i += 2)
		add_item(menu,
			&(struct strlist){.items = menu->bls->items + i, .count = 1},
			menu->bls->items[i + 1], true);
}

/* Takes "name=value". */
static void set(struct menu *menu, const char *text)
{
	const char *value = strchr(text, '=');

	if (value && value[1] && menu->variables.len + strlen(text) < VARIABLES_MAX)
		buf_printf(&menu->variables, "%s\n", text);
}

static void obey(struct menu *menu, const struct strlist *words)
{
	const char *name = words->items[0];
	struct boot_entry *entry = menu->entry;
	bool is_linux = str_has_prefix(name, "linux") && words->count > 1;

	if (is_linux && entry->kernel[0])
		return; /* Ubuntu's cloud images try without an initrd, too */
	if (is_linux)
		(void)str_copy(entry->kernel, sizeof(entry->kernel), words->items[1]);
	if (is_linux || strcmp(name, "options") == 0)
		for (size_t i = 1 + is_linux;
			i < words->count && entry->words.len < VALUE_MAX; i++)
			buf_printf(&entry->words, "%s ", words->items[i]);
	else if (str_has_prefix(name, "initrd"))
		for (size_t i = 1; i < words->count && entry->initrds.count < INITRDS_MAX;
			i++)
			strlist_add(&entry->initrds, words->items[i]);
	else if (strcmp(name, "blscfg") == 0)
		add_bls_items(menu);
	else if (strcmp(name, "set") == 0 && words->count > 1)
		set(menu, words->items[1]);
	else if (strcmp(name, "default") == 0 && words->count > 1) /* loader.conf */
		buf_printf(&menu->variables, "default=%s\n", words->items[1]);
}

/* Runs a script, or a body up to its '}'. */
static bool run(struct menu *menu, const char *p)
{
	struct strlist words CLEANUP(strlist_done) = STRLIST_INIT;
	size_t ifs = 0, skipped = 0; /* how deep p is in them */

	while (*p && !words.failed) {
		p = read_command(menu, p, &words);
		if (is(&words, 0, "}") && !skipped)
			break;
		skipped -= is(&words, 0, "}");
		if (is(&words, words.count - 1, "{")) {
			if (!skipped++ && !ifs && !is(&words, 0, "function"))
				add_item(menu, &words, p, false);
		} else if (words.count && !skipped) {
			ifs += is(&words, 0, "if");
			ifs -= ifs && is(&words, 0, "fi");
			/* Red Hat's "set default=1" is for a boot that has failed. */
			if (ifs < 2 || !is(&words, 0, "set"))
				obey(menu, &words);
		}
	}
	return !words.failed;
}

/* Runs the default entry of the menu that p makes; "1>0" and "Advanced options>ID" are in a
 * submenu. */
static bool choose(struct menu *menu, const char *p)
{
	struct buf path CLEANUP(buf_done) = BUF_INIT;
	const char *name;

	if (!run(menu, p)) /* for its variables */
		return false;
	(void)add_value(menu, "$default", &path);
	name = buf_text(&path);
	for (size_t level = 0; level < MENUS_MAX; level++) {
		size_t len = strcspn(name, ">");

		(void)snprintf(
			menu->wanted, sizeof(menu->wanted), "%.*s", (int)len, name);
		name += len + (name[len] == '>');
		menu->count = 0;
		menu->found = false;
		menu->body = NULL;
		if (!run(menu, p) || !menu->body)
			return !menu->body;
		p = menu->body;
		menu->is_bls = menu->body_is_bls;
		if (!menu->is_menu)
			return run(menu, p);
	}
	return true;
}

int boot_menu_choose(const char *script, const char *grubenv, const struct strlist *bls,
	struct boot_entry *ret)
{
	struct menu menu = {.bls = bls, .entry = ret};
	char *once;
	bool done;

	*ret = (struct boot_entry){.kernel = ""};
	buf_printf(&menu.variables, "\n%.*s\n", (int)VALUE_MAX, grubenv);
	/* For a single boot, before which the boot loader forgets it. */
	once = menu.variables.len ? strstr(menu.variables.bytes, "\nnext_entry=") : NULL;
	if (once)
		once[1] = '#';
	done = choose(&menu, script);
	/* RHEL 8 has them for a grubenv that has lost its kernelopts. */
	if (menu.is_bls && !ret->words.len)
		(void)add_value(&menu, "$default_kernelopts", &ret->words);
	done &= !menu.variables.failed && !ret->words.failed && !ret->initrds.failed;
	buf_done(&menu.variables);
	if (done)
		return 0;
	boot_entry_done(ret);
	return -ENOMEM;
}

void boot_entry_done(struct boot_entry *entry)
{
	strlist_done(&entry->initrds);
	buf_done(&entry->words);
	*entry = (struct boot_entry){.kernel = ""};
}
