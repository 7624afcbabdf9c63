/* SPDX-License-Identifier: MIT */
#include "formats/boot_menu.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/le.h"

/* Many times what real ones have: the disk may be anybody's. */
#define MENUS_MAX 4
#define ITEMS_MAX 4096U
#define VARIABLES_MAX 16384U
#define VALUE_MAX 4096U
#define VALUES_MAX 20000U
#define WORDS_MAX 512U
#define INITRDS_MAX 16U
#define FILES_MAX 128U

struct menu {
	struct buf variables; /* "\nname=value" for each */
	const struct boot_source *source;
	struct boot_entry *entry;
	size_t values, files; /* how many were looked up */
	struct strlist texts; /* of the files that were read: an item may be in one */
	size_t texts_bytes;
	bool is_bls; /* the text that runs has no quotes, ';' or '}' */
	/* The item that is looked for, and the best one so far. */
	char wanted[256];
	uint64_t count;
	const char *body;
	bool found, is_menu, body_is_bls;
};

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789"

/* Its "\nname=" among the variables, or NULL. */
static char *find_variable(struct menu *menu, const char *name, size_t len)
{
	char line[64];

	if (len + 2 >= sizeof(line) || !menu->variables.len ||
		menu->values++ >= VALUES_MAX)
		return NULL;
	(void)snprintf(line, sizeof(line), "\n%.*s=", (int)len, name);
	return strstr(menu->variables.bytes, line);
}

/* Appends the value of "$name" or "${name}". Returns what follows. */
static const char *add_value(struct menu *menu, const char *p, struct buf *ret)
{
	bool braces = p[1] == '{';
	const char *name = p + 1 + braces;
	size_t len = *name == '?' ? 1 : strspn(name, NAME_CHARS);
	const char *line = find_variable(menu, name, len);

	if (line && ret->len < VALUE_MAX)
		buf_add(ret, line + len + 2, strcspn(line + len + 2, "\n"));
	return name + len + (braces && name[len] == '}');
}

/* Takes "name=value", up to the end of its line. */
static void set(struct menu *menu, const char *text)
{
	size_t name = strspn(text, NAME_CHARS), len = strcspn(text, "\n");
	char *old;

	if (text[name] != '=' || menu->variables.len + len >= VARIABLES_MAX)
		return;
	old = find_variable(menu, text, name);
	if (old)
		old[1] = '#';
	buf_printf(&menu->variables, "\n%.*s", (int)len, text);
}

static bool find_file(struct menu *menu, const char *path, struct buf *ret)
{
	return strlen(path) < 256 && menu->files++ < FILES_MAX &&
	       menu->source->read_file(menu->source->context, path, ret);
}

/* "" for a file that is not there. */
static const char *read_text(struct menu *menu, const char *path)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (menu->texts_bytes > BOOT_MENU_MAX || !find_file(menu, path, &text) ||
		strlist_add(&menu->texts, buf_text(&text)) < 0)
		return "";
	menu->texts_bytes += text.len;
	return menu->texts.items[menu->texts.count - 1];
}

/* Of that file, or of grubenv where path is none. Without what is for a single boot, before which
 * the boot loader forgets it. */
static void load_env(struct menu *menu, const char *path)
{
	char own[256];
	const char *all;

	(void)snprintf(own, sizeof(own), "%s/grubenv", menu->source->folder);
	all = read_text(menu, strchr(path, '/') ? path : own);
	for (const char *p = all; *p && p < all + VALUE_MAX && menu->values < VALUES_MAX;
		p += strspn(p, "\n")) {
		if (!str_has_prefix(p, "next_entry=") &&
			!str_has_prefix(p, "prev_entry=") &&
			!str_has_prefix(p, "initrdfail="))
			set(menu, p);
		p += strcspn(p, "\n");
		menu->values++;
	}
}

/* What GRUB knows before its first line. Without initrdfail, Ubuntu's cloud images first try to do
 * without their initramfs. */
static void begin(struct menu *menu)
{
	buf_done(&menu->variables);
	buf_printf(&menu->variables,
		"\n?=0\nfeature_menuentry_id=y\nfeature_default_font_path=y\ninitrdfail=1\ngrub_platform=%s\nprefix=%s\nconfig_directory=%s",
		menu->source->is_efi ? "efi" : "pc", menu->source->folder,
		menu->source->folder);
	load_env(menu, "");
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
	bool has_blank = false, is_quoted = false;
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
			is_quoted = true;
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
	if ((word.len || is_quoted) && ret->count < WORDS_MAX)
		strlist_printf(ret, has_blank ? "\"%s\"" : "%s", buf_text(&word));
	ret->failed |= word.failed;
	return p;
}

static bool is(const struct strlist *words, size_t i, const char *text)
{
	return i < words->count && strcmp(words->items[i], text) == 0;
}

/* Reads one command, at most up to the '{', `then` or `else` that opens its body. Returns what follows. */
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
		if (is(ret, ret->count - 1, "{") ||
			(!menu->is_bls && (is(ret, 0, "then") || is(ret, 0, "else"))))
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
	char file[256], id[300];

	if (menu->found)
		return;
	(void)snprintf(id, sizeof(id), "--id=%s", menu->wanted);
	(void)snprintf(file, sizeof(file), "%s%s", names->items[0],
		str_has_suffix(names->items[0], ".efi") ? "" : ".conf");
	menu->found =
		strlist_has(names, menu->wanted) || strlist_has(names, id) ||
		fnmatch(menu->wanted, file, FNM_CASEFOLD) == 0 ||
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
	const struct strlist *bls = menu->source->bls;

	for (size_t i = 0; i + 1 < bls->count && menu->count < ITEMS_MAX; i += 2)
		add_item(menu, &(struct strlist){.items = bls->items + i, .count = 1},
			bls->items[i + 1], true);
}

/* One test of `[`, without -a and -o (grub-core/commands/test.c). */
static bool passes(struct menu *menu, char *const *words, size_t count)
{
	/* Each with whether it holds for less, equal and greater. */
	static const char *const numeric[] = {
		"-eq010", "-ne101", "-lt100", "-le110", "-gt001", "-ge011"};

	if (count > 1 && strcmp(words[0], "!") == 0)
		return !passes(menu, words + 1, count - 1);
	if (count < 2)
		return count && words[0][0];
	if (count == 2 && (strcmp(words[0], "-z") == 0 || strcmp(words[0], "-n") == 0))
		return !words[1][0] == (words[0][1] == 'z');
	if (count == 2)
		return words[0][0] == '-' && find_file(menu, words[1], NULL);
	for (size_t i = 0; i < ARRAY_LEN(numeric); i++) {
		long a = strtol(words[0], NULL, 10), b = strtol(words[2], NULL, 10);

		if (strncmp(words[1], numeric[i], 3) == 0)
			return numeric[i][4 + (a > b) - (a < b)] == '1';
	}
	return (strcmp(words[0], words[2]) == 0) == (words[1][0] == '=');
}

/* The condition of an `if` or `elif`. Other commands than `[` are taken to succeed. */
static bool holds(struct menu *menu, const struct strlist *words)
{
	bool any = false, all = true;

	if (!is(words, 1, "[") && !is(words, 1, "test"))
		return !is(words, 1, "false") && !is(words, 1, "!");
	for (size_t from = 2, i = 2; i <= words->count; i++) {
		bool ends = i == words->count || is(words, i, "]");

		if (!ends && !is(words, i, "-a") && !is(words, i, "-o"))
			continue;
		all = all && passes(menu, words->items + from, i - from);
		from = i + 1;
		if (ends)
			break;
		if (is(words, i, "-o")) {
			any |= all;
			all = true;
		}
	}
	return any || all;
}

/* Where a script is among its `if`s. */
struct branches {
	size_t depth;
	size_t idle;  /* the depth of the branch that does not run; 0: all do */
	bool is_over; /* an earlier branch of that `if` has run */
};

/* False for a command that is none of if, elif, else and fi. */
static bool branch(struct menu *menu, const struct strlist *words, struct branches *at)
{
	if (is(words, 0, "if")) {
		at->depth++;
		if (!at->idle && !holds(menu, words))
			*at = (struct branches){at->depth, at->depth, false};
	} else if (is(words, 0, "elif") || is(words, 0, "else")) {
		if (!at->idle)
			*at = (struct branches){at->depth, at->depth, true};
		else if (at->idle == at->depth && !at->is_over &&
			 (words->count == 1 || holds(menu, words)))
			at->idle = 0;
	} else if (is(words, 0, "fi") && at->depth) {
		if (at->idle == at->depth--)
			at->idle = 0;
	} else {
		return false;
	}
	return true;
}

static bool run(struct menu *menu, const char *p);

static void obey(struct menu *menu, const struct strlist *words)
{
	const char *name = words->items[0];
	struct boot_entry *entry = menu->entry;
	bool is_linux = str_has_prefix(name, "linux") && words->count > 1;

	if (is_linux && entry->kernel[0])
		return;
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
	else if (strcmp(name, "load_env") == 0)
		load_env(menu, words->items[words->count - 1]);
	else if (strcmp(name, "source") == 0 && words->count > 1)
		menu->texts.failed |= !run(menu, read_text(menu, words->items[1]));
	else if (strcmp(name, "default") == 0 && words->count > 1) { /* loader.conf */
		char line[300];

		(void)snprintf(line, sizeof(line), "default=%s", words->items[1]);
		set(menu, line);
	} else
		set(menu, name);
}

/* Runs a script, or a body up to its '}'. */
static bool run(struct menu *menu, const char *p)
{
	struct strlist words CLEANUP(strlist_done) = STRLIST_INIT;
	struct branches at = {0, 0, false};
	size_t skipped = 0; /* how deep p is in bodies */

	while (*p && !words.failed) {
		p = read_command(menu, p, &words);
		if (is(&words, 0, "}") && !skipped)
			break;
		skipped -= is(&words, 0, "}");
		if (is(&words, words.count - 1, "{")) {
			if (!skipped++ && !at.idle && !is(&words, 0, "function"))
				add_item(menu, &words, p, false);
		} else if (words.count && !skipped && !branch(menu, &words, &at) &&
			   !at.idle) {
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

	begin(menu);
	if (!run(menu, p)) /* for its variables */
		return false;
	(void)add_value(menu, "$default", &path);
	name = buf_text(&path);
	begin(menu);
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

/* Words for the kernel's EFI stub, which no kexec runs: "initrd=\initramfs-linux.img". */
static void add_stub_initrds(struct boot_entry *entry)
{
	const char *p = buf_text(&entry->words);
	char path[256];

	for (; *p && entry->initrds.count < INITRDS_MAX; p += strspn(p, " ")) {
		if (sscanf(p, "initrd=%255s", path) == 1)
			strlist_add(&entry->initrds, path);
		p += strcspn(p, " ");
	}
}

int boot_menu_choose(const struct boot_source *source, struct boot_entry *ret)
{
	struct menu menu = {.source = source, .entry = ret};
	bool done;

	*ret = (struct boot_entry){.kernel = ""};
	done = choose(&menu, source->script);
	if (menu.is_bls && !ret->initrds.count)
		add_stub_initrds(ret);
	/* RHEL 8 has them for a grubenv that has lost its kernelopts. */
	if (menu.is_bls && !ret->words.len)
		(void)add_value(&menu, "$default_kernelopts", &ret->words);
	done &= !menu.variables.failed && !menu.texts.failed && !ret->words.failed &&
		!ret->initrds.failed;
	buf_done(&menu.variables);
	strlist_done(&menu.texts);
	if (done)
		return 0;
	boot_entry_done(ret);
	return -ENOMEM;
}

#define KEY_VALUE_SIZE 128

/* Of the line of an entry that begins with key; "" where there is none. */
static void read_key(const char *bls, const char *key, char ret[KEY_VALUE_SIZE])
{
	size_t len = strlen(key);

	ret[0] = '\0';
	for (const char *p = bls; *p && p < bls + VALUE_MAX; p += strspn(p, "\n \t")) {
		if (strncmp(p, key, len) == 0 && (p[len] == ' ' || p[len] == '\t'))
			(void)sscanf(p + len, "%*[ \t]%127[^\r\n]", ret);
		p += strcspn(p, "\n");
	}
}

/* A candidate ('~') is older than its release, that is older than all that adds to it, and a letter
 * is older than a digit: 553.el8 came before 553.5.1.el8. */
static int rank(char c)
{
	static const char low[] = "~\0-^.";
	const char *at = memchr(low, c, sizeof(low) - 1);

	if (at)
		return (int)(at - low);
	return c >= '0' && c <= '9' ? 512 : 8 + (unsigned char)c;
}

/* The newer first. rpm, whose order GRUB has, and the UAPI group's Version Format Specification
 * agree on the names of kernels; strverscmp() does not. */
static int compare_versions(const char *a, const char *b)
{
	while (rank(*a) == rank(*b) && *a) {
		char *end_a, *end_b;
		unsigned long long x, y;

		if (rank(*a) != rank('0')) {
			a++;
			b++;
			continue;
		}
		x = strtoull(a, &end_a, 10);
		y = strtoull(b, &end_b, 10);
		if (x != y)
			return x < y ? 1 : -1;
		a = end_a;
		b = end_b;
	}
	return rank(*b) - rank(*a);
}

static int compare_names(const void *a, const void *b)
{
	return compare_versions(*(char *const *)a, *(char *const *)b);
}

/* Boot Loader Specification, "Sorting". */
static int compare_keys(const void *a, const void *b)
{
	static const char *const keys[] = {"sort-key", "machine-id", "version"};
	char x[KEY_VALUE_SIZE], y[KEY_VALUE_SIZE];
	int order = 0;

	for (size_t i = 0; i < ARRAY_LEN(keys) && !order; i++) {
		read_key(((char *const *)a)[1], keys[i], x);
		read_key(((char *const *)b)[1], keys[i], y);
		if (i == 0 && (!x[0] || !y[0])) {
			order = !x[0] - !y[0];
			break;
		}
		order = i == 2 ? compare_versions(x, y) : strcmp(x, y);
	}
	/* It compares the names with their ending: arch.conf is before arch-fallback.conf. */
	(void)snprintf(x, sizeof(x), "%s.", *(char *const *)a);
	(void)snprintf(y, sizeof(y), "%s.", *(char *const *)b);
	return order ? order : compare_versions(x, y);
}

void boot_menu_sort(struct strlist *bls, bool by_key)
{
	if (bls->count)
		qsort(bls->items, bls->count / 2, 2 * sizeof(*bls->items),
			by_key ? compare_keys : compare_names);
}

/* The offsets are those of Microsoft's "PE Format": the signature, the COFF header behind it, and
 * the section table. Of an image with several profiles this takes the first section of that name. */
bool boot_image_find(
	const void *head, size_t len, const char *name, struct boot_section *ret)
{
	const unsigned char *bytes = head;
	size_t at = len < 64 ? len : le_read(bytes + 60, 4), count;

	if (at + 24 > len || memcmp(bytes + at, "PE\0", 4) != 0)
		return false;
	count = le_read(bytes + at + 6, 2);
	at += 24 + le_read(bytes + at + 20, 2);
	for (; count-- && at + 40 <= len; at += 40)
		if (strncmp((const char *)bytes + at, name, 8) == 0) {
			*ret = (struct boot_section){
				(uint32_t)le_read(bytes + at + 20, 4),
				(uint32_t)le_read(bytes + at + 8, 4)};
			return true;
		}
	return false;
}

void boot_entry_done(struct boot_entry *entry)
{
	strlist_done(&entry->initrds);
	buf_done(&entry->words);
	*entry = (struct boot_entry){.kernel = ""};
}
