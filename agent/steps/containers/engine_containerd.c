/* SPDX-License-Identifier: MIT */
/*
 * Edits containerd's config.toml and the files that it imports: a later file wins, so that a
 * key in the first one alone may have no effect. Until 1.7 an imported file replaces the
 * whole section of a plugin (mergeConfig in server/config/config.go), and is edited too.
 * Since 2.0 it is merged key by key. Then a file of our own, which is read last, has our keys,
 * and the imported ones stay: tools such as nvidia-ctk write theirs again at any time.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "formats/toml.h"
#include "kube/assets/params.h"
#include "kube/config/registry.h"
#include "steps/containers/engine_parts.h"

#define S TOML_SEP
#define DATA_ROOT_DEFAULT "/var/lib/containerd"
#define CNI_CONF_DIR "/etc/cni/net.d"
#define SHIM "io.containerd."
#define RUNC_TYPE SHIM "runc.v2"

/* Where the keys are in configuration version 1, 2 (containerd 1.3 to 1.7, and migrated
 * by 2.x) and 3 (2.x), containerd docs/cri/config.md. Version 4 (2.3) moved none of them.
 */
struct layout {
	const char *cri; /* the section that has them all; NULL: there are two */
	const char *snapshotter;
	const char *sandbox;
	const char *cni;
	const char *runtimes;
	const char *registry;
};

#define CRI_1 "plugins" S "cri"
#define CRI_2 "plugins" S "io.containerd.grpc.v1.cri"
#define RUNTIME_3 "plugins" S "io.containerd.cri.v1.runtime"
#define IMAGES_3 "plugins" S "io.containerd.cri.v1.images"

#define ONE_SECTION(path)                                                                \
	{                                                                                \
		.cri = path, .snapshotter = path S "containerd" S "snapshotter",         \
		.sandbox = path S "sandbox_image", .cni = path S "cni",                  \
		.registry = path S "registry",                                           \
		.runtimes = path S "containerd" S "runtimes",                            \
	}

static const struct layout layouts[] = {ONE_SECTION(CRI_1), ONE_SECTION(CRI_2),
	{
		.snapshotter = IMAGES_3 S "snapshotter",
		.sandbox = IMAGES_3 S "pinned_images" S "sandbox",
		.cni = RUNTIME_3 S "cni",
		.registry = IMAGES_3 S "registry",
		.runtimes = RUNTIME_3 S "containerd" S "runtimes",
	}};

/* Names of the CRI plugins in disabled_plugins. The short one is that of version 1, which is
 * in the package of containerd that docker ships. */
static const char *const cri_plugins[] = {"cri", "io.containerd.grpc.v1.cri",
	"io.containerd.cri.v1.runtime", "io.containerd.cri.v1.images"};

static const char *const cri_sections[] = {CRI_1, CRI_2, RUNTIME_3, IMAGES_3};

static const char *const packages[] = {"containerd", "containerd.io", NULL};

struct work {
	struct step_context *context;
	struct containerd_files files;
	unsigned int engine[3]; /* the installed version, zeros when it is not known */

	/* What is being edited. */
	struct containerd_file *file;
	const struct layout *layout;
	bool whole; /* the file gets all keys of the layout, not only those it has */
};

static void work_done(struct work *work)
{
	containerd_files_done(&work->files);
}

/* True for containerd 2.0 to 2.2, which take the version of the last file that has one for
 * all files, and version 3 when none has any. 2.3 migrates each file by itself. */
static bool mixes_versions(const struct work *work)
{
	return work->engine[0] == 2 && work->engine[1] < 3;
}

/* Keeps the name of a key that was set; changed is what toml_set() returned. */
static int note_change(struct work *work, int changed, const char *path)
{
	const char *name = strrchr(path, S[0]);

	if (changed > 0)
		buf_printf(&work->file->changed, "%s%s",
			work->file->changed.len ? ", " : "set ", name ? name + 1 : path);
	return changed < 0 ? changed : 0;
}

static int set_raw(
	struct work *work, const char *path, const char *value, struct err *err)
{
	if (!work->whole && !toml_get(&work->file->toml, path, NULL))
		return 0;
	return note_change(work, toml_set(&work->file->toml, path, value, err), path);
}

static int set_string(
	struct work *work, const char *path, const char *value, struct err *err)
{
	if (!work->whole && !toml_get(&work->file->toml, path, NULL))
		return 0;
	return note_change(
		work, toml_set_string(&work->file->toml, path, value, err), path);
}

static int enable_cri(struct work *work, struct err *err)
{
	static const char path[] = "disabled_plugins";

	for (size_t i = 0; i < ARRAY_LEN(cri_plugins); i++)
		TRY(note_change(work,
			toml_array_remove(&work->file->toml, path, cri_plugins[i], err),
			path));
	return 0;
}

/* True when a file names a plugin in the way of version 1: "cri", "aufs". */
static int has_short_names(const struct work *work)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t i = 0; i < work->files.count; i++) {
		const struct toml *toml = &work->files.items[i].toml;

		toml_get_names(toml, "plugins", &names);
		toml_get_strings(toml, "disabled_plugins", &names);
		toml_get_strings(toml, "required_plugins", &names);
	}
	for (size_t i = 0; i < names.count; i++)
		if (!strchr(names.items[i], '.'))
			return 1;
	return names.failed ? -ENOMEM : 0;
}

/* The layout of the last file that has a version; 0 when none has any. */
static unsigned int last_layout(const struct work *work)
{
	unsigned int last = 0;

	for (size_t i = 0; i < work->files.count; i++)
		if (work->files.items[i].layout)
			last = work->files.items[i].layout;
	return last;
}

/* A first file without "version" is version 1, in which plugins have other names. When it
 * names no plugin it means the same in a later version, which is written into it; but not
 * when an import has a version, because 2.3 refuses an import whose version is above that of
 * the first file. */
static int settle_version(struct work *work, struct err *err)
{
	struct containerd_file *first = work->file;
	int old = first->layout ? 0 : has_short_names(work);

	TRY(OOM_IF(old < 0, err));
	if (old)
		first->layout = mixes_versions(work) ? 3 : 1;
	if (!first->layout)
		first->layout = last_layout(work);
	if (first->layout)
		return 0;
	first->layout = toml_has_table(&first->toml, RUNTIME_3) ||
					toml_has_table(&first->toml, IMAGES_3)
				? 3
				: 2;
	work->whole = true;
	return set_raw(work, "version", first->layout == 3 ? "3" : "2", err);
}

/* True when an import before the file of our own may say something else than it: one with a
 * section of CRI, or with another version, which some versions of containerd take for all. */
static bool needs_own(const struct work *work, const struct containerd_file *own)
{
	const struct containerd_file *first = work->files.items;

	if (work->engine[0] ? work->engine[0] < 2 : last_layout(work) < 3)
		return false;
	for (const struct containerd_file *file = first + 1; file < own; file++) {
		if (file->layout && file->layout != first->layout)
			return true;
		for (size_t i = 0; i < ARRAY_LEN(cri_sections); i++)
			if (toml_has_table(&file->toml, cri_sections[i]))
				return true;
	}
	return false;
}

/* The file of our own, when it is needed; else NULL. It has the version of the last file that
 * has one, and so changes the version of none. */
static int settle_own(struct work *work, struct containerd_file **ret, struct err *err)
{
	struct containerd_file *end = work->files.items + work->files.count;
	struct buf version CLEANUP(buf_done) = BUF_INIT;

	*ret = NULL;
	for (struct containerd_file *file = work->files.items; file < end; file++)
		if (file->is_own && needs_own(work, file))
			*ret = file;
	if (!*ret)
		return 0;
	for (struct containerd_file *file = work->files.items; file < end; file++)
		if (toml_has_table(&file->toml, "version")) {
			buf_done(&version);
			IGNORE_RESULT(toml_get(&file->toml, "version", &version));
		}
	work->file = *ret;
	work->file->layout = last_layout(work);
	buf_printf(&work->file->toml.text, "%s%s%s\n",
		"# Written by promenade. It is read last, so that these keys win.\n",
		version.len ? "version = " : "", buf_text(&version));
	return toml_parse(&work->file->toml, err);
}

/* True when the file gets all keys of the layout: the first file does, and each that may take
 * its place, which is a file of another version and, before 2.0, any with a section of CRI.
 */
static bool gets_whole(const struct work *work, const struct layout *layout)
{
	const struct containerd_file *file = work->file, *first = &work->files.items[0];
	unsigned int last = last_layout(work);

	if (file->is_own)
		return layout == &layouts[file->layout - 1];
	if (file != first && (!file->layout || file->layout == first->layout))
		return work->engine[0] < 2 && last < 3 && layout->cri &&
		       toml_has_table(&file->toml, layout->cri);
	return layout == &layouts[(file->layout < last ? file->layout : last) - 1];
}

/* Shims with the option SystemdCgroup: runc's, also when it starts another program (nvidia,
 * crun), and those made with runwasi. runsc and kata have other options. */
static bool has_cgroup_option(const char *type)
{
	static const char *const shims[] = {
		"runc", "spin", "wasmtime", "wasmedge", "wasmer", "wamr"};
	const char *name = str_has_prefix(type, SHIM) ? type + strlen(SHIM) : "";

	for (size_t i = 0; i < ARRAY_LEN(shims); i++)
		if (str_has_prefix(name, shims[i]) && name[strlen(shims[i])] == '.')
			return true;
	return false;
}

/* The type of a runtime in the file that is edited; for the file of our own, in any that is
 * read before it, which 2.3 converts to one layout. "" when there is none. */
static void find_type(
	const struct work *work, const char *runtime, char *ret, size_t size)
{
	const struct containerd_file *file =
		work->file->is_own ? work->files.items : work->file;

	ret[0] = '\0';
	for (; file <= work->file; file++)
		for (size_t i = 0; i < ARRAY_LEN(layouts); i++) {
			char path[512];

			if (&layouts[i] != work->layout &&
				(!work->file->is_own || mixes_versions(work)))
				continue;
			(void)snprintf(path, sizeof(path), "%s" S "%s" S "runtime_type",
				layouts[i].runtimes, runtime);
			IGNORE_RESULT(toml_get_string(&file->toml, path, ret, size));
		}
	if (!ret[0] && work->whole && strcmp(runtime, "runc") == 0)
		(void)str_copy(ret, size, RUNC_TYPE);
}

/* A table for runc replaces the one that is built into containerd, so that it needs the type
 * too. */
static int set_runtime(struct work *work, const char *runtime, struct err *err)
{
	struct toml *toml = &work->file->toml;
	bool wanted = work->context->role->node.systemd_cgroup;
	char path[512], cgroup[512], type[128];

	(void)snprintf(path, sizeof(path), "%s" S "%s" S "runtime_type",
		work->layout->runtimes, runtime);
	(void)snprintf(cgroup, sizeof(cgroup), "%s" S "%s" S "options" S "SystemdCgroup",
		work->layout->runtimes, runtime);
	find_type(work, runtime, type, sizeof(type));
	/* false is the default, which a file of our own says to win */
	if (!toml_get(toml, cgroup, NULL) &&
		((!wanted && !work->file->is_own) || !has_cgroup_option(type)))
		return 0;
	if (type[0])
		TRY(set_string(work, path, type, err));
	return note_change(
		work, toml_set(toml, cgroup, wanted ? "true" : "false", err), cgroup);
}

/* The runtimes that the file names, and for the file of our own those of all. */
static int set_runtimes(struct work *work, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	const struct containerd_file *file =
		work->file->is_own ? work->files.items : work->file;

	for (; file <= work->file; file++)
		for (size_t i = 0; i < ARRAY_LEN(layouts); i++)
			if (&layouts[i] == work->layout || work->file->is_own)
				toml_get_names(&file->toml, layouts[i].runtimes, &names);
	if (work->whole && !strlist_has(&names, "runc"))
		strlist_add(&names, "runc");
	TRY(OOM_IF(names.failed, err));
	for (size_t i = 0; i < names.count; i++)
		TRY(set_runtime(work, names.items[i], err));
	return 0;
}

/* containerd 2.1 renamed bin_dir to the list bin_dirs and refuses both at once when both
 * are set in its files; before, there was bin_dir alone. */
static bool has_bin_dirs(const struct work *work)
{
	bool found = false;

	if (work->layout != &layouts[2])
		return false;
	for (size_t i = 0; i < work->files.count; i++) {
		const struct toml *toml = &work->files.items[i].toml;
		char now[256];

		if (toml_get_string(
			    toml, RUNTIME_3 S "cni" S "bin_dir", now, sizeof(now)) &&
			now[0])
			return false;
		found = found || toml_get(toml, RUNTIME_3 S "cni" S "bin_dirs", NULL);
	}
	return found || !work->engine[0] || work->engine[0] > 2 || work->engine[1] >= 1;
}

/* Only where the role brings plugins or a configuration: otherwise the distribution's own
 * directories (Debian: /usr/lib/cni) are right. */
static int set_cni(struct work *work, struct err *err)
{
	const struct role_cni *cni = &work->context->role->cni;
	char path[512], list[600];

	if (cni->plugin_count && has_bin_dirs(work)) {
		(void)snprintf(path, sizeof(path), "%s" S "bin_dirs", work->layout->cni);
		(void)snprintf(list, sizeof(list), "[\"%s\"]", cni->plugins[0].dir);
		TRY(set_raw(work, path, list, err));
	} else if (cni->plugin_count) {
		(void)snprintf(path, sizeof(path), "%s" S "bin_dir", work->layout->cni);
		TRY(set_string(work, path, cni->plugins[0].dir, err));
	}
	if (!cni->plugin_count && !cni->config_name)
		return 0;
	(void)snprintf(path, sizeof(path), "%s" S "conf_dir", work->layout->cni);
	return set_string(work, path, CNI_CONF_DIR, err);
}

/* The sandbox's image is pulled by containerd, not by kubelet. When the role brings the images,
 * containerd's default may not be among them: then the one of the cluster's version is set.
 */
static int set_sandbox(struct work *work, struct err *err)
{
	const struct role *role = work->context->role;
	const struct role_cluster *cluster = &role->cluster;
	const char *image = role->node.sandbox_image;
	struct cluster_params params;

	if (!image)
		image = cluster->images.pause;
	/* A worker may have a version that this program does not know. */
	if (!image && cluster->archive_count &&
		params_from_role(role, &params, NULL) == 0 &&
		params_finish(&params, NULL) == 0)
		image = params.images.pause;
	return image ? set_string(work, work->layout->sandbox, image, err) : 0;
}

/* A file that is missing gets version 2, which containerd 1.3 to 2.x read. Where 2.x is
 * installed it gets that one's version, and imports conf.d as the default configuration does
 * since 2.2. A file of version 3 there shows that it is 2.x. */
static int read_files(struct work *work, const char *path, struct err *err)
{
	static const char folder[] = "/etc/containerd/conf.d/*.toml";
	const struct env *env = work->context->env;
	struct strlist found CLEANUP(strlist_done) = STRLIST_INIT;
	bool is_2 = work->engine[0] >= 2;
	char text[512];

	TRY(OOM_IF(!work->engine[0] && fs_glob(env->target_fd, folder, &found) == -ENOMEM,
		err));
	(void)snprintf(text, sizeof(text),
		"# Written by promenade: %s was not there.\nversion = %d\n%s%s%s", path,
		!is_2                  ? 2
		: mixes_versions(work) ? 3
				       : 4,
		is_2 || found.count ? "imports = [\"" : "",
		is_2 || found.count ? folder : "", is_2 || found.count ? "\"]\n" : "");
	TRY(containerd_files_read(env, path, text, &work->files, err));
	if (!found.count || last_layout(work) < 3 || fs_exists(env->target_fd, path))
		return 0;
	work->engine[0] = work->engine[1] = 2;
	containerd_files_done(&work->files);
	return read_files(work, path, err);
}

/* With this key of the shim before runc.v2, which Kubernetes 1.12 to 1.17 told people to write,
 * CRI loads for that shim alone (ValidatePluginConfig() in 1.7's pkg/cri/config/config.go). */
static int drop_old_cgroup(struct work *work, struct err *err)
{
	struct toml *toml = &work->file->toml;
	char path[256];

	(void)snprintf(path, sizeof(path), "%s" S "systemd_cgroup",
		work->layout->cri ? work->layout->cri : "");
	if (!toml_get(toml, path, NULL) ||
		strstr(buf_text(&toml->text), SHIM "runtime.v1.linux"))
		return 0;
	return note_change(work, toml_set(toml, path, "false", err), path);
}

/* containerd's CRI plugin does not load with both config_path and the older keys for mirrors and TLS. */
static int check_old_registries(
	const struct work *work, const struct toml *toml, struct err *err)
{
	struct strlist mirrors CLEANUP(strlist_done) = STRLIST_INIT,
			       hosts CLEANUP(strlist_done) = STRLIST_INIT;
	bool has_tls = false;

	toml_get_names(toml, PATH("%s" S "mirrors", work->layout->registry), &mirrors);
	toml_get_names(toml, PATH("%s" S "configs", work->layout->registry), &hosts);
	for (size_t i = 0; i < hosts.count; i++)
		has_tls |= toml_has_table(
			toml, PATH("%s" S "configs" S "%s" S "tls",
				      work->layout->registry, hosts.items[i]));
	if (!mirrors.count && !has_tls)
		return 0;
	return err_set(err, E_FORMAT,
		"containerd cannot combine registry.mirrors or registry.configs.HOST.tls with 'registries': move those settings into the cluster file");
}

static int set_registry_path(struct work *work, struct err *err)
{
	const struct str_path key =
		str_path("%s" S "config_path", work->layout->registry);
	char own[1024];

	for (size_t i = 0; i < work->files.count; i++)
		TRY(check_old_registries(work, &work->files.items[i].toml, err));
	if (!toml_get_string(&work->file->toml, key.text, own, sizeof(own)) || !*own)
		return set_string(work, key.text, REGISTRY_DIR, err);
	return strstr(own, REGISTRY_DIR)
		       ? 0
		       : set_string(work, key.text, PATH(REGISTRY_DIR ":%s", own), err);
}

/* containerd reads config_path only when it starts, so a live change of the registries needs it in advance. */
static bool wants_registry_path(const struct work *work)
{
	const struct role_cluster *cluster = &work->context->role->cluster;

	for (size_t i = 0; !cluster->registry_count && i < work->files.count; i++)
		if (check_old_registries(work, &work->files.items[i].toml, NULL) < 0)
			return false;
	return cluster->registry_count || cluster->update.on_change;
}

/* Sets the keys of all layouts in one file. */
static int set_keys(struct work *work, struct err *err)
{
	const struct role_node *node = &work->context->role->node;

	for (size_t i = 0; i < ARRAY_LEN(layouts); i++) {
		work->layout = &layouts[i];
		work->whole = gets_whole(work, work->layout);
		if (work->file->is_own && !work->whole)
			continue;
		TRY(drop_old_cgroup(work, err));
		if (node->snapshotter)
			TRY(set_string(
				work, work->layout->snapshotter, node->snapshotter, err));
		TRY(set_runtimes(work, err));
		TRY(set_cni(work, err));
		TRY(set_sandbox(work, err));
		if (wants_registry_path(work))
			TRY(set_registry_path(work, err));
	}
	return 0;
}

static int edit_files(struct work *work, struct err *err)
{
	struct containerd_file *first = work->files.items;
	struct containerd_file *end = first + work->files.count, *own;

	/* Before the version: version 2 does not take version 1's short name. */
	for (work->file = first; work->file < end; work->file++)
		TRY(enable_cri(work, err));
	work->file = first;
	TRY(settle_version(work, err));
	TRY(settle_own(work, &own, err));
	for (work->file = first; work->file < end; work->file++)
		if (work->file == first || work->file == own ||
			(!work->file->is_own && (!own || work->file > own)))
			TRY(set_keys(work, err));
	return 0;
}

/* The role's, or that of the last file that names one. A script gets the name. */
static void find_snapshotter(const struct work *work, char *ret, size_t size)
{
	const char *wanted = work->context->role->node.snapshotter;
	char now[64];

	(void)str_copy(ret, size, wanted ? wanted : "overlayfs");
	for (size_t i = 0; i < work->files.count && !wanted; i++)
		for (size_t k = 0; k < ARRAY_LEN(layouts); k++)
			if (toml_get_string(&work->files.items[i].toml,
				    layouts[k].snapshotter, now, sizeof(now)) &&
				now[0] &&
				now[strspn(now,
					"abcdefghijklmnopqrstuvwxyz0123456789-")] == '\0')
				(void)str_copy(ret, size, now);
}

static void find_data_root(const struct containerd_files *files,
	const struct exec_flags *flags, char *ret, size_t size)
{
	const struct exec_flag *flag = exec_flags_find(flags, "--root", NULL);
	char root[256];

	(void)str_copy(ret, size, DATA_ROOT_DEFAULT);
	for (size_t i = 0; i < files->count; i++)
		if (toml_get_string(&files->items[i].toml, "root", root, sizeof(root)))
			(void)str_copy(ret, size, root);
	if (flag && flag->value[0] == '/')
		(void)str_copy(ret, size, flag->value);
}

int engine_containerd(struct step_context *context, const struct exec_flags *flags,
	const char *config, struct edits *ret, struct err *err)
{
	struct work work CLEANUP(work_done) = {.context = context};
	struct edit *own;

	if (!runtime_brings_containerd(context, work.engine) &&
		!engine_package_version(context->env, packages, work.engine))
		work.engine[0] = work.engine[1] = 0;
	/* It lacks CRI's RuntimeConfig. 1.38.0-rc.0 still starts without
	 * (getCgroupDriverFromCRI() in cmd/kubelet/app/server.go). */
	if (work.engine[0] == 1 && params_kubelet_minor(context->role) >= 38)
		strlist_printf(&ret->warnings,
			"kubelet 1.38 and newer do not support containerd %u.%u and may refuse it: upgrade to containerd 2 (package containerd.io, or containerd of the distribution's backports)",
			work.engine[0], work.engine[1]);
	if (work.engine[0] >= 2 && params_kubelet_minor(context->role) &&
		params_kubelet_minor(context->role) < 23)
		strlist_add(&ret->warnings,
			"kubelet before 1.23 speaks only v1alpha2 of the CRI, which containerd 2 lacks: use containerd 1.7");
	TRY(read_files(&work, config, err));
	if (edit_files(&work, err) < 0)
		return err_wrap(err, "'%s'", work.file->path);
	for (size_t i = 0; i < work.files.count; i++) {
		const struct containerd_file *file = &work.files.items[i];

		TRY(OOM_IF(file->changed.failed, err));
		if (file->changed.len)
			edits_add_file(ret, file->path, &file->toml.text,
				file->st.st_mode & 07777,
				file->is_own ? "the role's keys, after all other files"
					     : buf_text(&file->changed));
		own = file->is_own ? edits_find(ret, file->path) : NULL;
		if (own)
			own->owner = "engine";
	}
	find_snapshotter(&work, context->snapshotter, sizeof(context->snapshotter));
	if (strcmp(context->snapshotter, "overlayfs") == 0)
		find_data_root(&work.files, flags, context->overlay_root,
			sizeof(context->overlay_root));
	return 0;
}
