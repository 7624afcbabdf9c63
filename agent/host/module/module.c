/* SPDX-License-Identifier: MIT */
/*
 * libkmod answers what a name or modalias means, what it depends on and which options and
 * blacklists modprobe.d and the kernel command line give; inserting is ours, through
 * env->sys, so that a table that refuses effects refuses this one too. Seams: env->run_fd
 * (sys, lib/modules) and env->sys.
 */
#include "host/module/module.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <syslog.h>

#include <libkmod.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/module/module_alias.h"
#include "host/module/module_insert.h"
#include "host/module/module_uevent.h"
#include "host/sysfs.h"
#include "model/cmdline.h"

/* Dependencies of dependencies; the deepest real chain has about ten. Soft ones may even
 * form a ring. */
#define DEPTH_MAX 24

/* How many uevents one call takes at most, so that the caller's loop gets on. */
#define UEVENTS_PER_TURN 4096

/* How the names end of the modules that have an algorithm in C, for any CPU. */
#define GENERIC "_generic"

/* Places of modprobe.d(5). */
#define CONFIG_FOLDERS 4

struct module_loader {
	struct env *env;
	struct kmod_ctx *kmod;
	int uevent_fd;
	struct strlist seen;                     /* modaliases that were looked up */
	struct strlist tried;                    /* modules that a modalias asked for */
	struct strlist inserted;                 /* modules that this loader has put in */
	struct strlist held;                     /* modaliases of controllers that wait */
	struct buf deferred[MODULE_GROUP_COUNT]; /* a name on each line */
	bool hold;
	bool disks_changed;
};

/* Where one call reports to; the lists are the caller's. */
struct pass {
	struct module_loader *loader;
	struct strlist *loaded;
	struct strlist *failed;
};

/* Modules that no dependency names: a module has the kernel ask /sbin/modprobe for them,
 * which the initramfs does not have. mlx4_en makes the links of a mlx4 card; vfat needs its
 * code pages at mount (CONFIG_FAT_DEFAULT_CODEPAGE and _IOCHARSET). */
static const struct {
	const char *name;
	const char *more[5];
} companions[] = {
	{"mlx4_core", {"mlx4_en", NULL}},
	{"vfat", {"nls_cp437", "nls_ascii", "nls_utf8", "nls_iso8859-1", NULL}},
};

static const char *const group_names[] = {[MODULE_GROUP_STORAGE] = "storage",
	[MODULE_GROUP_SAN] = "san",
	[MODULE_GROUP_USB] = "usb"};

static void list_unref(struct kmod_list **list)
{
	(void)kmod_module_unref_list(*list);
}

static void module_unref(struct kmod_module **module)
{
	(void)kmod_module_unref(*module);
}

static void kmod_close(struct kmod_ctx **kmod)
{
	(void)kmod_unref(*kmod); /* takes NULL */
}

/* Opens the modules of a kernel beneath fd, with the modprobe.d of the running system. Without
 * modules there is no index, and all look-ups find nothing. NULL without memory. */
static struct kmod_ctx *open_tree(const struct env *env, int fd, const char *release)
{
	static const char *const places[CONFIG_FOLDERS] = {
		"etc", "run", "usr/lib", "lib"};
	char folder[256], folders[CONFIG_FOLDERS][64];
	const char *config[CONFIG_FOLDERS + 1] = {NULL};
	struct kmod_ctx *kmod;

	(void)snprintf(
		folder, sizeof(folder), "/proc/self/fd/%d/lib/modules/%s", fd, release);
	for (size_t i = 0; i < CONFIG_FOLDERS; i++) {
		(void)snprintf(folders[i], sizeof(folders[i]),
			"/proc/self/fd/%d/%s/modprobe.d", env->run_fd, places[i]);
		config[i] = folders[i];
	}
	kmod = kmod_new(folder, config);
	if (!kmod)
		return NULL;
	/* Its messages, on stderr, repeat what the return values say. */
	kmod_set_log_priority(kmod, LOG_EMERG);
	(void)kmod_load_resources(kmod); /* keeps the indexes mapped */
	return kmod;
}

static struct kmod_ctx *open_running_tree(const struct env *env)
{
	struct utsname kernel;

	(void)uname(&kernel); /* fails only for a bad address */
	return open_tree(env, env->run_fd, kernel.release);
}

int module_loader_new(struct env *env, struct module_loader **ret, struct err *err)
{
	struct module_loader *loader CLEANUP(module_loader_free) =
		calloc(1, sizeof(*loader));

	TRY(OOM_IF(!loader, err));
	loader->env = env;
	/* Before anything is looked at. A container may have no such socket: then devices
	 * that appear later are missed. */
	loader->uevent_fd = uevent_open();
	loader->kmod = open_running_tree(env);
	TRY(OOM_IF(!loader->kmod, err));
	for (size_t i = 0; i < MODULE_GROUP_COUNT; i++)
		TRY(OOM_IF(fs_read(env->run_fd,
				   PATH("etc/deferred-modules/%s", group_names[i]),
				   FS_TEXT_MAX, &loader->deferred[i], NULL) == -ENOMEM,
			err));
	*ret = loader;
	loader = NULL;
	return 0;
}

void module_loader_free(struct module_loader **loader)
{
	struct module_loader *mine = *loader;

	if (!mine)
		return;
	kmod_close(&mine->kmod);
	fd_close(&mine->uevent_fd);
	strlist_done(&mine->seen);
	strlist_done(&mine->tried);
	strlist_done(&mine->inserted);
	strlist_done(&mine->held);
	for (size_t i = 0; i < MODULE_GROUP_COUNT; i++)
		buf_done(&mine->deferred[i]);
	free(mine);
	*loader = NULL;
}

int module_uevent_fd(const struct module_loader *loader)
{
	return loader->uevent_fd;
}

static bool is_in_kernel(const struct module_loader *loader, struct kmod_module *module)
{
	int state = kmod_module_get_initstate(module);

	/* KMOD_MODULE_COMING does not count: another process inserts the module, and our
	 * own insertion waits until that is done. */
	return state == KMOD_MODULE_BUILTIN || state == KMOD_MODULE_LIVE ||
	       strlist_has(&loader->inserted, kmod_module_get_name(module));
}

/* A watchdog that PID 1 controls must keep running across the kexec into a new OS (node.md#watchdog). */
static const char *options_of(const struct env *env, struct kmod_module *module)
{
	struct buf cmdline CLEANUP(buf_done) = BUF_INIT;
	const char *options = kmod_module_get_options(module);

	if (options || !env->initramfs ||
		strcmp(kmod_module_get_name(module), "watchdog") != 0 ||
		fs_read(env->run_fd, "proc/cmdline", CMDLINE_BYTES_MAX, &cmdline, NULL) <
			0)
		return options;
	return strstr(buf_text(&cmdline), "promenade.watchdog=0") ? NULL
								  : "stop_on_reboot=0";
}

static int insert_one(
	const struct pass *pass, struct kmod_module *module, struct err *err)
{
	const char *name = kmod_module_get_name(module);
	const char *path = kmod_module_get_path(module);
	const char *options = options_of(pass->loader->env, module);

	if (!path)
		return err_set(
			err, ENOENT, "module '%s': the image has no such file", name);
	TRY(module_insert(pass->loader->env, path, options ? options : "", err));
	log_event(LOG_LEVEL_DEBUG, "modules", "inserted", "%s", name);
	return OOM_IF(strlist_add(&pass->loader->inserted, name) < 0 ||
			      (pass->loaded && strlist_add(pass->loaded, name) < 0),
		err);
}

static int load_with_needs(const struct pass *pass, struct kmod_module *module,
	unsigned int depth, struct err *err);

static bool is_generic(struct kmod_module *module)
{
	return str_has_suffix(kmod_module_get_name(module), GENERIC);
}

/* True for a generic module of an algorithm that has one for this CPU already:
 * crc32c_generic is of no use beside crc32c_intel. */
static bool is_spare(
	const struct pass *pass, struct kmod_list *list, struct kmod_module *module)
{
	const char *name = kmod_module_get_name(module);
	struct kmod_list *item;
	bool spare = false;

	kmod_list_foreach(item, list)
	{
		struct kmod_module *other CLEANUP(module_unref) =
			kmod_module_get_module(item);

		spare |= !is_generic(other) &&
			 strncmp(kmod_module_get_name(other), name,
				 strlen(name) - strlen("generic")) == 0 &&
			 is_in_kernel(pass->loader, other);
	}
	return spare;
}

/* Loads soft dependencies, without which the module works, if more slowly. The generic ones
 * come last and only when needed: the kernel checks the signature of each module, which
 * takes longer than the rest of most insertions. */
static void load_soft(const struct pass *pass, struct kmod_list *list, unsigned int depth)
{
	for (int generic = 0; generic <= 1; generic++) {
		struct kmod_list *item;

		kmod_list_foreach(item, list)
		{
			struct kmod_module *module CLEANUP(module_unref) =
				kmod_module_get_module(item);

			if (is_generic(module) == (generic == 1) &&
				!(generic && is_spare(pass, list, module)))
				IGNORE_RESULT(load_with_needs(pass, module, depth, NULL));
		}
	}
}

static int load_needs(const struct pass *pass, struct kmod_module *module,
	unsigned int depth, struct err *err)
{
	struct kmod_list *needs CLEANUP(list_unref) =
		kmod_module_get_dependencies(module);
	struct kmod_list *item;

	kmod_list_foreach(item, needs)
	{
		struct kmod_module *need CLEANUP(module_unref) =
			kmod_module_get_module(item);
		int rc = load_with_needs(pass, need, depth, err);

		if (rc < 0)
			return err_wrap(err, "module '%s' needs '%s'",
				kmod_module_get_name(module), kmod_module_get_name(need));
	}
	return 0;
}

/* In the order of modprobe: soft "pre", dependencies, the module, soft "post". */
static int load_with_needs(const struct pass *pass, struct kmod_module *module,
	unsigned int depth, struct err *err)
{
	struct kmod_list *before CLEANUP(list_unref) = NULL;
	struct kmod_list *after CLEANUP(list_unref) = NULL;

	if (depth > DEPTH_MAX || is_in_kernel(pass->loader, module))
		return 0;
	(void)kmod_module_get_softdeps(module, &before, &after);
	load_soft(pass, before, depth + 1);
	TRY(load_needs(pass, module, depth + 1, err));
	if (!is_in_kernel(pass->loader, module))
		TRY(insert_one(pass, module, err));
	load_soft(pass, after, depth + 1);
	return 0;
}

static void load_companions(struct module_loader *loader, const char *name);

static bool is_deferred(const struct module_loader *loader, const char *name)
{
	for (size_t i = 0; i < MODULE_GROUP_COUNT; i++)
		for (const char *line = buf_text(&loader->deferred[i]); *line;
			line = str_next_line(line))
			if (str_has_prefix(line, name) && line[strlen(name)] == '\n')
				return true;
	return false;
}

/* One module that a device asks for: a failure is noted and passed over. */
static int try_module(const struct pass *pass, struct kmod_module *module)
{
	struct module_loader *loader = pass->loader;
	const char *name = kmod_module_get_name(module);
	struct err err = ERR_INIT;

	if (strlist_has(&loader->tried, name) || is_deferred(loader, name))
		return 0;
	TRY(strlist_add(&loader->tried, name));
	if (load_with_needs(pass, module, 0, &err) == 0) {
		load_companions(loader, name);
		return 0;
	}
	if (err.code == -ENOMEM)
		return -ENOMEM;
	return strlist_printf(pass->failed, "%s: %s", name, err.text);
}

/* Loads what modalias asks for, once for each modalias; blacklisted modules are not. */
static int load_alias(const struct pass *pass, const char *modalias)
{
	struct module_loader *loader = pass->loader;
	struct kmod_list *found CLEANUP(list_unref) = NULL;
	struct kmod_list *allowed CLEANUP(list_unref) = NULL;
	struct kmod_list *item;
	int rc = 0;

	if (!*modalias || strlist_has(&loader->seen, modalias))
		return 0;
	if (loader->hold && modalias_is_other_storage(modalias))
		return strlist_has(&loader->held, modalias)
			       ? 0
			       : strlist_add(&loader->held, modalias);
	TRY(strlist_add(&loader->seen, modalias));
	/* No module, no index: nothing is asked for. */
	if (kmod_module_new_from_lookup(loader->kmod, modalias, &found) < 0)
		return 0;
	if (kmod_module_apply_filter(
		    loader->kmod, KMOD_FILTER_BLACKLIST, found, &allowed) < 0)
		return -ENOMEM;
	kmod_list_foreach(item, allowed)
	{
		struct kmod_module *module CLEANUP(module_unref) =
			kmod_module_get_module(item);

		if (rc == 0)
			rc = try_module(pass, module);
	}
	return rc;
}

static int load_bus(const struct pass *pass, const char *bus)
{
	struct strlist devices CLEANUP(strlist_done) = STRLIST_INIT;
	const struct env *env = pass->loader->env;
	char path[512], modalias[UEVENT_BYTES_MAX];

	(void)snprintf(path, sizeof(path), "sys/bus/%s/devices", bus);
	if (fs_list(env->run_fd, path, &devices) < 0)
		return 0;
	for (size_t i = 0; i < devices.count; i++)
		if (sysfs_read(env, modalias, sizeof(modalias), "%s/%s/modalias", path,
			    devices.items[i]))
			TRY(load_alias(pass, modalias));
	return 0;
}

static int load_all(const struct pass *pass)
{
	struct strlist buses CLEANUP(strlist_done) = STRLIST_INIT;
	const struct env *env = pass->loader->env;
	char modalias[UEVENT_BYTES_MAX];

	/* The CPU's features, which crc32c_intel asks for, are on no bus. */
	if (sysfs_read(
		    env, modalias, sizeof(modalias), "sys/devices/system/cpu/modalias"))
		TRY(load_alias(pass, modalias));
	if (fs_list(env->run_fd, "sys/bus", &buses) < 0)
		return 0;
	for (size_t i = 0; i < buses.count; i++)
		TRY(load_bus(pass, buses.items[i]));
	return 0;
}

/* Looks at all devices until a whole pass has loaded nothing: a bus driver brings devices,
 * which ask for more modules. */
static int load_until_quiet(const struct pass *pass, struct err *err)
{
	size_t before;

	do {
		before = pass->loader->inserted.count;
		TRY(OOM_IF(load_all(pass) < 0, err));
	} while (pass->loader->inserted.count > before);
	return 0;
}

int module_load_present(struct module_loader *loader, struct strlist *ret_loaded,
	struct strlist *ret_failed, struct err *err)
{
	struct pass pass = {loader, ret_loaded, ret_failed};

	return load_until_quiet(&pass, err);
}

void module_hold_storage(struct module_loader *loader)
{
	loader->hold = true;
}

bool module_storage_held(const struct module_loader *loader)
{
	return loader->held.count > 0;
}

int module_load_held(struct module_loader *loader, struct strlist *ret_loaded,
	struct strlist *ret_failed, struct err *err)
{
	loader->hold = false;
	if (!loader->held.count)
		return 0;
	strlist_done(&loader->held);
	return module_load_present(loader, ret_loaded, ret_failed, err);
}

int module_load_deferred(struct module_loader *loader, enum module_group group,
	struct strlist *ret_loaded, struct strlist *ret_failed, struct err *err)
{
	if (!loader->deferred[group].len)
		return 0;
	buf_done(&loader->deferred[group]);
	strlist_done(&loader->seen);
	return module_load_present(loader, ret_loaded, ret_failed, err);
}

int module_load_arrived(struct module_loader *loader, struct strlist *ret_loaded,
	struct strlist *ret_failed, struct err *err)
{
	struct pass pass = {loader, ret_loaded, ret_failed};
	char modalias[UEVENT_BYTES_MAX];
	bool lost = false;

	if (loader->uevent_fd < 0)
		return 0;
	for (unsigned int turn = 0; turn < UEVENTS_PER_TURN; turn++) {
		enum uevent event =
			uevent_take(loader->uevent_fd, modalias, sizeof(modalias));

		if (event == UEVENT_NONE)
			break;
		if (event == UEVENT_LOST)
			lost = true;
		if (event == UEVENT_LOST || event == UEVENT_DISK)
			loader->disks_changed = true;
		TRY(OOM_IF(event == UEVENT_MODALIAS && load_alias(&pass, modalias) < 0,
			err));
	}
	return lost ? load_until_quiet(&pass, err) : 0;
}

bool module_disks_changed(struct module_loader *loader)
{
	bool changed = loader->disks_changed || loader->uevent_fd < 0;

	loader->disks_changed = false;
	return changed;
}

static void load_companions(struct module_loader *loader, const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(companions); i++) {
		if (strcmp(companions[i].name, name) != 0)
			continue;
		for (const char *const *more = companions[i].more; *more; more++)
			IGNORE_RESULT(module_load_name(loader, *more, NULL));
	}
}

int module_load_name(struct module_loader *loader, const char *name, struct err *err)
{
	struct pass pass = {loader, NULL, NULL};
	struct kmod_list *found CLEANUP(list_unref) = NULL;
	struct kmod_list *item;
	struct err why = ERR_INIT;
	int rc = kmod_module_new_from_lookup(loader->kmod, name, &found);

	if (rc < 0 || !found)
		return err_set(err, ENOENT,
			"module '%s': neither in '%s' nor built into the kernel", name,
			module_insert_shown(kmod_get_dirname(loader->kmod)));
	rc = 0;
	/* An alias may mean several, of which each does: any that loads is success. */
	kmod_list_foreach(item, found)
	{
		struct kmod_module *module CLEANUP(module_unref) =
			kmod_module_get_module(item);

		rc = load_with_needs(&pass, module, 0, &why);
		if (rc == 0)
			break;
	}
	if (rc < 0)
		return err_set(err, -rc, "%s", why.text);
	load_companions(loader, name);
	return 0;
}

int module_load(struct env *env, const char *name, struct err *err)
{
	struct module_loader *loader CLEANUP(module_loader_free) = NULL;

	TRY(module_loader_new(env, &loader, err));
	return module_load_name(loader, name, err);
}

static void info_free(struct kmod_list **list)
{
	kmod_module_info_free_list(*list); /* takes NULL */
}

/* libkmod opens and maps the indexes and the module by itself, and would wait for a FIFO. */
static bool has_plain_indexes(const struct env *env, const char *release)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct stat st;

	if (fs_glob(env->target_fd, PATH("/lib/modules/%s/modules.*", release), &paths) <
		0)
		return false;
	for (size_t i = 0; i < paths.count; i++)
		if (fs_stat(env->target_fd, paths.items[i], true, &st) < 0 ||
			!S_ISREG(st.st_mode))
			return false;
	return true;
}

static bool is_plain(struct kmod_module *module)
{
	const char *path = kmod_module_get_path(module);
	struct stat st;

	return path && stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

int module_firmware(
	struct env *env, const char *release, const char *name, struct strlist *ret)
{
	struct kmod_ctx *kmod CLEANUP(kmod_close) = NULL;
	struct kmod_module *module CLEANUP(module_unref) = NULL;
	struct kmod_list *info CLEANUP(info_free) = NULL;
	struct kmod_list *item;

	if (release && (env->target_fd < 0 || !has_plain_indexes(env, release)))
		return -ENOENT;
	kmod = release ? open_tree(env, env->target_fd, release) : open_running_tree(env);
	if (!kmod)
		return -ENOMEM;
	if (kmod_module_new_from_name(kmod, name, &module) < 0 || !is_plain(module) ||
		kmod_module_get_info(module, &info) < 0)
		return -ENOENT;
	kmod_list_foreach(item, info)
	{
		if (strcmp(kmod_module_info_get_key(item), "firmware") == 0)
			strlist_add(ret, kmod_module_info_get_value(item));
	}
	return ret->failed ? -ENOMEM : 0;
}

bool module_drives(struct env *env, const char *modalias)
{
	struct kmod_ctx *kmod CLEANUP(kmod_close) = open_running_tree(env);
	struct kmod_list *found CLEANUP(list_unref) = NULL;

	if (kmod)
		(void)kmod_module_new_from_lookup(kmod, modalias, &found);
	return found != NULL;
}
