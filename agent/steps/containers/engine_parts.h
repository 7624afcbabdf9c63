/* SPDX-License-Identifier: MIT */
/* The parts of step engine, for engine*.c alone. */
#ifndef PROMENADE_STEPS_CONTAINERS_ENGINE_PARTS_H
#define PROMENADE_STEPS_CONTAINERS_ENGINE_PARTS_H

#include <stdbool.h>
#include <sys/stat.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "formats/daemon_json.h"
#include "formats/toml.h"
#include "steps/edit/exec_flags.h"
#include "steps/step.h"

/* One file of containerd's configuration. */
struct containerd_file {
	char path[1024];
	struct stat st;
	unsigned int layout; /* the version whose keys it has: 2, 3; 0: none or 1 */
	struct toml toml;
	struct buf changed; /* names of the keys that got another value */
	bool is_own;        /* the agent alone writes it: ENGINE_OWN_IMPORT */
};

/* A file of this name is read after all others of its folder. */
#define ENGINE_OWN_IMPORT "zz-promenade.toml"

struct containerd_files {
	struct containerd_file *items;
	size_t count;
};

/* Reads path, the text of otherwise when it is missing, and all files that are imported,
 * each once and in containerd's order, in which later ones win. An import that is missing
 * or empty is left out, but for ENGINE_OWN_IMPORT: where path imports all files of a folder
 * it is in the last such one, and has no key. ret: caller containerd_files_done()s, also on
 * failure. Errors: E_FORMAT with file and line, errno. */
int containerd_files_read(const struct env *env, const char *path, const char *otherwise,
	struct containerd_files *ret, struct err *err) MUST_USE;

/* Frees all; takes an empty one. */
void containerd_files_done(struct containerd_files *files);

/* Adds the edits that containerd needs to its configuration file and to the files that it
 * imports: snapshotter, cgroup driver, CNI directories, sandbox image, and CRI not
 * disabled. Everything else in them stays. Sets context->overlay_root. Errors: E_FORMAT
 * with file and line for a text that is not understood; errno. */
int engine_containerd(struct step_context *context, const struct exec_flags *flags,
	const char *config, struct edits *ret, struct err *err) MUST_USE;

/* Adds the edit that docker needs to its configuration file: storage driver and cgroup
 * driver. Sets context->overlay_root where the driver is set. What its flags or its data
 * speak against is a warning of ret. Errors: E_FORMAT with file, line and column; those of
 * engine_docker_keep(); errno. */
int engine_docker(struct step_context *context, const struct exec_flags *flags,
	const char *config, struct edits *ret, struct err *err) MUST_USE;

/* What the record of made things calls the step of an engine; NULL for none. */
const char *engine_name(enum role_engine engine) MUST_USE;

/* Path of the configuration file of an engine, not ROLE_ENGINE_NONE, by its unit's flags.
 * Errors: those of exec_flags_read(). */
int engine_config(struct env *env, enum role_engine engine, char *path, size_t size,
	struct err *err) MUST_USE;

/* The storage driver that the configuration file must name; NULL when what is there stays. now:
 * what the file says. wanted is the role's, NULL when it names none. Adds to warnings what docker will not show,
 * and a wanted one that it cannot have. Reads only. */
const char *engine_docker_driver(const struct env *env, const struct exec_flags *flags,
	const char *wanted, const struct daemon_json_facts *now,
	struct strlist *warnings) MUST_USE;

/* Refuses a restart of a docker that runs now when it would stop containers. config: the path
 * of its configuration file. Reads only. Errors: E_CHECK with their names, E_CHILD, -ENOMEM. */
int engine_docker_keep(struct env *env, const char *config,
	const struct daemon_json_facts *now, struct err *err) MUST_USE;

/* Refuses a data root on a file system that reports no d_type (XFS with ftype=0): overlay
 * hides files there. Looks at the nearest directory that exists. Reads only. Errors:
 * E_CHECK, errno. */
int engine_check_dtype(struct env *env, const char *data_root, struct err *err) MUST_USE;

/* Mounts an overlay with two lower directories beside the data root, as docker and
 * containerd do before they take the driver, and takes it away. Only where the running
 * kernel is the node's; elsewhere it says nothing and does nothing. Errors: E_CHECK when
 * the kernel refuses, errno. */
int engine_try_overlay(struct env *env, const char *data_root, struct err *err) MUST_USE;

/* Version of the first installed of these Debian packages (NULL-terminated), from the
 * target's dpkg status, without epoch: major and minor. False when none is. */
bool engine_package_version(
	const struct env *env, const char *const *packages, unsigned int ret[3]) MUST_USE;

/* True if the OS or the role's artifacts have this binary. */
bool runtime_has_program(const struct step_context *context, const char *name) MUST_USE;

/* True if the node runs the containerd of node.runtime, whose version is then in ret. */
bool runtime_brings_containerd(
	const struct step_context *context, unsigned int ret[3]) MUST_USE;

#endif
