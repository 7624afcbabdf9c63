/* SPDX-License-Identifier: MIT */
/* The files that containerd's configuration is made of: config.toml and its `imports`. */
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "formats/toml.h"
#include "steps/containers/engine_parts.h"

/* Files and imports: one file can be imported by many names, and is read for each. */
#define FILES_MAX 256U

/* The default configuration has 10 KiB. Each table is compared with all others. */
#define CONFIG_MAX (128U * 1024U)

static void file_done(struct containerd_file *file)
{
	toml_done(&file->toml);
	buf_done(&file->changed);
}

void containerd_files_done(struct containerd_files *files)
{
	for (size_t i = 0; i < files->count; i++)
		file_done(&files->items[i]);
	free(files->items);
	*files = (struct containerd_files){NULL, 0};
}

/* A file that is imported again, by whatever name, is read once. */
static bool is_there(const struct containerd_files *files, const struct stat *st)
{
	for (size_t i = 0; i < files->count; i++)
		if (files->items[i].st.st_ino == st->st_ino &&
			files->items[i].st.st_dev == st->st_dev)
			return true;
	return false;
}

/* Adds the files of an import as containerd does: relative to the file that has it, and a
 * pattern when there is a '*' (resolveImports in its server/config/config.go). has_own says
 * that ENGINE_OWN_IMPORT is among them. */
static void add_import(const struct env *env, const char *path, const char *import,
	bool has_own, struct strlist *ret)
{
	struct strlist found CLEANUP(strlist_done) = STRLIST_INIT;
	int dir = import[0] == '/' ? 0 : (int)(strrchr(path, '/') - path);
	char pattern[1024], own[1024];

	(void)snprintf(pattern, sizeof(pattern), "%.*s%s%s", dir, path,
		import[0] == '/' ? "" : "/", import);
	if (!strchr(pattern, '*')) {
		strlist_add(ret, pattern);
		return;
	}
	if (fs_glob(env->target_fd, pattern, &found) < 0)
		ret->failed = true;
	if (has_own) {
		(void)snprintf(own, sizeof(own), "%.*s/" ENGINE_OWN_IMPORT,
			(int)(strrchr(pattern, '/') - pattern), pattern);
		if (!strlist_has(&found, own))
			strlist_add(&found, own);
		strlist_sort(&found);
	}
	strlist_add_all(ret, &found);
	ret->failed = ret->failed || found.failed;
}

/* The last import of a folder's files that takes ENGINE_OWN_IMPORT; the count when there is
 * none. */
static size_t find_folder(const struct strlist *imports)
{
	for (size_t i = imports->count; i > 0; i--) {
		const char *import = imports->items[i - 1], *slash = strrchr(import, '/');
		const char *star = strchr(import, '*');

		if (slash && star > slash &&
			fnmatch(slash + 1, ENGINE_OWN_IMPORT, 0) == 0)
			return i - 1;
	}
	return imports->count;
}

/* Version 4 has the keys of CRI where version 3 has them. A later one is expected to as well.
 */
static unsigned int layout_of(const char *version)
{
	unsigned long number = strtoul(version, NULL, 0);

	return number < 2 ? 0 : number == 2 ? 2 : 3;
}

/* Reads the file at ret->path. An import that cannot be read is empty: containerd will say
 * so. */
static int read_file(const struct env *env, const char *otherwise, bool is_import,
	struct containerd_file *ret, struct err *err)
{
	struct buf *text = &ret->toml.text;
	int rc = fs_stat(env->target_fd, ret->path, true, &ret->st);

	if (ret->is_own) {
		ret->st = (struct stat){.st_mode = 0644};
	} else if (rc == -ENOENT && !is_import) {
		ret->st = (struct stat){.st_mode = 0644};
		buf_add_str(text, otherwise);
	} else {
		rc = fs_read(env->target_fd, ret->path, CONFIG_MAX, text,
			is_import ? NULL : err);
		if (rc < 0)
			return is_import ? 0 : rc;
	}
	return toml_parse(&ret->toml, err) < 0 ? err_wrap(err, "'%s'", ret->path) : 0;
}

int containerd_files_read(const struct env *env, const char *path, const char *otherwise,
	struct containerd_files *ret, struct err *err)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	strlist_add(&paths, path);
	for (size_t i = 0; i < paths.count; i++) {
		struct containerd_file file CLEANUP(file_done) = {.layout = 0};
		struct strlist imports CLEANUP(strlist_done) = STRLIST_INIT;
		struct buf version CLEANUP(buf_done) = BUF_INIT;

		if (!str_copy(file.path, sizeof(file.path), paths.items[i]))
			return err_errno(err, ENAMETOOLONG, "read '%s'", paths.items[i]);
		file.is_own = i > 0 && str_has_suffix(file.path, "/" ENGINE_OWN_IMPORT);
		TRY(read_file(env, otherwise, i > 0, &file, err));
		if (i > 0 && !file.is_own &&
			(!file.toml.text.len || is_there(ret, &file.st)))
			continue;
		if (toml_get(&file.toml, "version", &version))
			file.layout = layout_of(buf_text(&version));
		toml_get_strings(&file.toml, "imports", &imports);
		for (size_t k = 0; k < imports.count && paths.count <= FILES_MAX; k++)
			add_import(env, file.path, imports.items[k],
				i == 0 && k == find_folder(&imports), &paths);
		if (imports.count > FILES_MAX || paths.count > FILES_MAX)
			return err_set(err, E_TOO_BIG,
				"read '%s': its imports lead to more than %u files; shorten them",
				file.path, FILES_MAX);
		TRY(OOM_IF(imports.failed || array_append(&ret->items, &ret->count, &file,
						     sizeof(file)) < 0,
			err));
		file = (struct containerd_file){.layout = 0}; /* ret owns it */
	}
	return OOM_IF(paths.failed, err);
}
