/* SPDX-License-Identifier: MIT */
/*
 * Which kernel parameters the installed OS sets when it boots, in the order in which it does:
 * systemd-sysctl, then services that have files of their own (node.md#kernel-parameters).
 */
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/fs.h"
#include "host/probe/probe.h"
#include "steps/kernel/kernel_parts.h"

#define KEY_MAX 256
#define FILE_MAX (64U * 1024U) /* each line is compared with all others */

/* In systemd-sysctl's order of places; a file of one name in an earlier hides the later.
 */
static const char *const dirs[] = {"/etc/sysctl.d", "/usr/local/lib/sysctl.d",
	"/usr/lib/sysctl.d", "/lib/sysctl.d", NULL};

/* The files of services that set parameters after systemd-sysctl. */
#define UFW_DEFAULTS "/etc/default/ufw"
#define TUNED_MAIN "/etc/tuned/tuned-main.conf"

/* A line of a file. */
struct setting {
	char key[KEY_MAX]; /* as normalize() makes it; may be a pattern */
	char value[KEY_MAX];
	char text[KEY_MAX]; /* the line */
	char path[KEY_MAX];
	unsigned int line;
	bool excluded; /* "-key": no pattern sets it */
};

struct settings {
	struct setting *items;
	size_t count;
	size_t first; /* of the program that reads now; the others have ended */
};

static void settings_done(struct settings *settings)
{
	free(settings->items);
}

/* The form of a path below /proc/sys: where the first separator is a '.', dots and
 * slashes are swapped (sysctl.d(5)). */
static void normalize(const char *key, char ret[KEY_MAX])
{
	bool dots = key[strcspn(key, "./")] == '.';

	(void)str_copy(ret, KEY_MAX, key); /* no kernel parameter is longer */
	for (char *p = ret; dots && *p; p++)
		*p = *p == '.' ? '/' : *p == '/' ? '.' : *p;
}

static bool matches(const char *pattern, const char *key)
{
	return fnmatch(pattern, key, FNM_PATHNAME) == 0;
}

/* Switches that each interface has. "all" sets those of every interface, "default" is for
 * those that come later, as pods' do (Documentation/networking/ip-sysctl.rst). */
static const struct {
	const char *any, *all, *by_default, *other_name;
} switches[] = {
	{"net/ipv4/conf/*/forwarding", "net/ipv4/conf/all/forwarding",
		"net/ipv4/conf/default/forwarding", "net/ipv4/ip_forward"},
	{"net/ipv6/conf/*/forwarding", "net/ipv6/conf/all/forwarding",
		"net/ipv6/conf/default/forwarding", ""},
	{"net/ipv6/conf/*/disable_ipv6", "net/ipv6/conf/all/disable_ipv6",
		"net/ipv6/conf/default/disable_ipv6", ""},
};

bool sysctl_same_key(const char *a, const char *b)
{
	char x[KEY_MAX], y[KEY_MAX];

	normalize(a, x);
	normalize(b, y);
	for (size_t i = 0; i < ARRAY_LEN(switches); i++) {
		if (strcmp(x, switches[i].other_name) == 0)
			(void)str_copy(x, sizeof(x), switches[i].all);
		if (strcmp(y, switches[i].other_name) == 0)
			(void)str_copy(y, sizeof(y), switches[i].all);
	}
	return strcmp(x, y) == 0;
}

static struct setting *find(const struct settings *settings, size_t from, const char *key)
{
	for (size_t i = from; i < settings->count; i++)
		if (strcmp(settings->items[i].key, key) == 0)
			return &settings->items[i];
	return NULL;
}

/* As parse_file() in src/sysctl/sysctl.c of systemd: a line that says the same as an earlier
 * one is left out, another value takes the earlier line away and comes last. */
static int add_setting(struct settings *settings, const struct setting *added)
{
	struct setting *old = find(settings, settings->first, added->key);

	if (old && old->excluded == added->excluded &&
		strcmp(old->value, added->value) == 0)
		return 0;
	if (old) {
		settings->count--;
		memmove(old, old + 1,
			(size_t)(settings->items + settings->count - old) * sizeof(*old));
	}
	return array_append(&settings->items, &settings->count, added, sizeof(*added));
}

static int add_line(
	struct settings *settings, const char *path, unsigned int number, char *line)
{
	struct setting added = {.line = number};
	char *value = strchr(line, '=');

	line = str_trim(line);
	if (!*line || *line == '#' || *line == ';' || (!value && *line != '-'))
		return 0;
	(void)str_copy(added.path, sizeof(added.path), path);
	(void)str_copy(added.text, sizeof(added.text), line); /* cut is fine */
	added.excluded = !value;
	if (value) {
		*value++ = '\0';
		(void)str_copy(added.value, sizeof(added.value), str_trim(value));
	}
	/* With a value, "-" means that errors do not matter. */
	normalize(str_trim(line + (*line == '-')), added.key);
	return add_setting(settings, &added);
}

static int add_text(struct settings *settings, const char *path, char *text)
{
	unsigned int number = 0;

	while (text)
		TRY(add_line(settings, path, ++number, strsep(&text, "\n")));
	return 0;
}

/* What cannot be read is empty. */
static int add_file(const struct env *env, struct settings *settings, const char *path)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	IGNORE_RESULT(fs_read(env->target_fd, path, FILE_MAX, &text, NULL));
	return add_text(settings, path, text.bytes);
}

static int add_own(struct settings *settings, const struct strlist *lines)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(buf_add_list(&text, lines, "\n"));
	return add_text(settings, SYSCTL_PATH, text.bytes);
}

static int read_sysctl_d(
	const struct env *env, const struct strlist *lines, struct settings *ret)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	bool has_own = false;

	TRY(fs_list_layers(env->target_fd, dirs, ".conf", &paths));
	for (size_t i = 0; i < paths.count; i++) {
		int order = strcmp(strrchr(paths.items[i], '/') + 1, SYSCTL_NAME);

		if (order >= 0 && !has_own)
			TRY(add_own(ret, lines));
		has_own = has_own || order >= 0;
		if (order != 0)
			TRY(add_file(env, ret, paths.items[i]));
	}
	return has_own ? 0 : add_own(ret, lines);
}

/* The last value of "key=value" in a file, without quotes; "" when there is none. */
static void read_value(
	const struct env *env, const char *path, const char *key, char ret[KEY_MAX])
{
	struct settings settings CLEANUP(settings_done) = {.count = 0};
	const struct setting *found;

	*ret = '\0';
	if (add_file(env, &settings, path) < 0)
		return;
	found = find(&settings, 0, key);
	if (found)
		(void)snprintf(ret, KEY_MAX, "%.*s",
			(int)strcspn(found->value + strspn(found->value, "\"'"), "\"'"),
			found->value + strspn(found->value, "\"'"));
}

/* Where tuned keeps the profile that is in use. */
static int add_tuned_profile(const struct env *env, struct settings *settings)
{
	static const char *const places[] = {"/etc/tuned/profiles", "/etc/tuned",
		"/usr/lib/tuned/profiles", "/usr/lib/tuned"};
	char name[128], path[512];

	if (fs_read_line(
		    env->target_fd, "/etc/tuned/active_profile", name, sizeof(name)) < 0)
		return 0;
	for (size_t i = 0; i < ARRAY_LEN(places); i++) {
		(void)snprintf(path, sizeof(path), "%s/%s/tuned.conf", places[i], name);
		if (fs_exists(env->target_fd, path))
			return add_file(env, settings, path);
	}
	return 0;
}

/* What ufw and tuned set when they start. tuned reads the system's own files after its
 * profile, among them /etc/sysctl.conf, unless reapply_sysctl is off. */
static int read_services(const struct env *env, struct settings *settings)
{
	char path[KEY_MAX], on[KEY_MAX];

	settings->first = settings->count;
	read_value(env, "/etc/ufw/ufw.conf", "ENABLED", on);
	read_value(env, UFW_DEFAULTS, "IPT_SYSCTL", path);
	if (strcmp(on, "yes") == 0 && *path)
		TRY(add_file(env, settings, path));
	if (!probe_unit_enabled(env->target_fd, "tuned.service"))
		return 0;
	settings->first = settings->count;
	read_value(env, TUNED_MAIN, "reapply_sysctl", on);
	return strcmp(on, "0") == 0 || strcasecmp(on, "false") == 0
		       ? add_tuned_profile(env, settings)
		       : add_file(env, settings, "/etc/sysctl.conf");
}

enum effect {
	EFFECT_NONE,
	EFFECT_PART, /* sets it for some interfaces */
	EFFECT_WHOLE
};

/* What a setting does to a switch of all interfaces. A pattern leaves out every key that has
 * a line of its own. */
static enum effect effect_on_switch(
	const struct settings *settings, const struct setting *setting, size_t index)
{
	const char *key = setting->key, *all = switches[index].all;

	if (strcmp(key, all) == 0 || strcmp(key, switches[index].other_name) == 0 ||
		(matches(key, all) && !find(settings, 0, all)))
		return EFFECT_WHOLE;
	return matches(switches[index].any, key) ||
			       matches(key, switches[index].by_default)
		       ? EFFECT_PART
		       : EFFECT_NONE;
}

/* wanted has a line of its own, so that no pattern sets it. */
static enum effect effect_on(const struct settings *settings,
	const struct setting *setting, const char *wanted)
{
	if (strcmp(setting->key, wanted) == 0)
		return EFFECT_WHOLE;
	for (size_t i = 0; i < ARRAY_LEN(switches); i++) {
		enum effect effect;

		if (!matches(switches[i].any, wanted) &&
			strcmp(wanted, switches[i].other_name) != 0)
			continue;
		effect = effect_on_switch(settings, setting, i);
		if (effect == EFFECT_WHOLE || strcmp(wanted, switches[i].all) == 0 ||
			strcmp(wanted, switches[i].other_name) == 0)
			return effect;
	}
	return EFFECT_NONE;
}

/* The setting after which the kernel has not this value, or NULL. The kernel passes a value
 * on to the interfaces only when it changes that of all; each begins as 0. */
static const struct setting *find_undoing(
	const struct settings *settings, const char *wanted, const char *value)
{
	const struct setting *own = find(settings, 0, wanted), *ret = NULL;
	bool is_so = strcmp(value, "0") == 0;

	for (size_t i = 0; i < settings->count; i++) {
		const struct setting *setting = &settings->items[i];
		enum effect effect = effect_on(settings, setting, wanted);
		bool is_right = strcmp(setting->value, value) == 0;

		if (effect == EFFECT_NONE || setting->excluded || is_right == is_so)
			continue;
		if (effect == EFFECT_WHOLE)
			is_so = is_right;
		if (effect == EFFECT_WHOLE || is_so)
			ret = is_right ? NULL : setting;
	}
	return !is_so && !ret && own ? own : ret;
}

static void add_warning(
	const struct settings *settings, const char *line, struct strlist *ret)
{
	const char *equals = strstr(line, " = ");
	const struct setting *undoing;
	char key[KEY_MAX], wanted[KEY_MAX];

	(void)snprintf(key, sizeof(key), "%.*s", (int)(equals - line), line);
	normalize(key, wanted);
	undoing = find_undoing(settings, wanted, equals + strlen(" = "));
	if (undoing)
		strlist_printf(ret,
			"'%s' line %u has '%s', but this node needs '%s': comment out that line, or give node.sysctl of the role the value that you want",
			undoing->path, undoing->line, undoing->text, line);
}

int sysctl_list_undone(const struct env *env, const struct strlist *lines, bool has_pods,
	struct strlist *ret)
{
	struct settings settings CLEANUP(settings_done) = {.count = 0};

	TRY(read_sysctl_d(env, lines, &settings));
	TRY(read_services(env, &settings));
	for (size_t i = 0; i < lines->count; i++)
		add_warning(&settings, lines->items[i], ret);
	/* Networks of pods load modules long after the boot. */
	if (has_pods)
		add_warning(&settings, "kernel.modules_disabled = 0", ret);
	return ret->failed ? -ENOMEM : 0;
}
