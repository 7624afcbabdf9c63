/* SPDX-License-Identifier: MIT */
/*
 * How the other control planes run one component differently from this agent's default static
 * pod: flags, volumes, environment variables and host aliases, without those that are specific to
 * a machine. The result is the union of all sources. Pure, except for the last function.
 */
#ifndef PROMENADE_KUBE_ASSETS_SETTINGS_H
#define PROMENADE_KUBE_ASSETS_SETTINGS_H

#include <jansson.h>
#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "kube/assets/manifests.h"

/* Where two sources give a flag different values, the later kind wins. */
enum settings_rank {
	SETTINGS_KUBEADM_CONFIG,
	SETTINGS_IDLE_POD, /* on a machine whose API server is down; may be stale */
	SETTINGS_STATIC_POD,
	SETTINGS_HOSTED_POD,
	SETTINGS_PROCESS /* reported by a running server */
};

struct settings_source {
	enum settings_rank rank;
	const char *name; /* for messages: "pod kube-apiserver-cp1" */
};

struct settings {
	json_t *standard; /* the default static pod */
	json_t *flags;    /* name: {values, rank, from, rival, count of sources} */
	/* name: the source whose value is not adopted, or "", for each flag that a running control
	 * plane has with the default pod's value. */
	json_t *overruled;
	json_t *mounts;                  /* mount path: {mount, volume, from} */
	json_t *env;                     /* name: {item, from} */
	json_t *hosts;                   /* address: {item, from}, of hostAliases */
	bool has_running_pod, has_flagz; /* such a source was added */
	unsigned int sources[SETTINGS_PROCESS + 1]; /* pods and servers of each rank */
};

/* Caller settings_done()s, also after a failure. Errors: those of manifest_make(). */
int settings_init(struct settings *ret, const struct cluster_params *params,
	enum component component, struct err *err) MUST_USE;

/* Frees all; takes one that is all zero. */
void settings_done(struct settings *settings);

/* Adds a flag. values is an array of strings, one for each time that the flag is given; an empty
 * array removes the flag. Errors: -ENOMEM. */
int settings_add_flag(struct settings *settings, const char *name, json_t *values,
	const struct settings_source *source) MUST_USE;

/* Adds the first container of a pod. Errors: -ENOMEM. */
int settings_add_pod(struct settings *settings, const json_t *pod,
	const struct settings_source *source) MUST_USE;

/* Adds extraArgs, extraVolumes and extraEnvs of the component's section in kubeadm's
 * ClusterConfiguration. Errors: -ENOMEM. */
int settings_add_kubeadm(struct settings *settings, const json_t *section) MUST_USE;

/* Adds the member "flags" of an API server's /flagz. That lists defaults too, so only the flags
 * in the table of settings_flagz.c are considered. Errors: -ENOMEM. */
int settings_add_flagz(struct settings *settings, const json_t *flagz,
	const struct settings_source *source) MUST_USE;

/* Call after the last source. Drops what only idle pods have if a running pod is known, and the
 * flags that cannot be combined with those of a better source. Errors: -ENOMEM. */
int settings_drop_stale(struct settings *settings) MUST_USE;

/* The flag for a configuration file that cannot be combined with this flag, or NULL. */
const char *settings_replacement(const char *name) MUST_USE;

/* A flag's value as it is on this machine, where pki is the directory that has the other server's
 * certificates. NULL without memory. Caller json_decref()s. */
json_t *settings_relocate(const char *value, const char *pki) MUST_USE;

/* True for the flags of that table on which API servers must agree. */
bool settings_is_shared(const char *name) MUST_USE;

/* The last value of a flag that was added, or NULL. Network ranges are kept even where they equal
 * the default pod's. ret_from may be NULL. Both are borrowed. */
const char *settings_value(const struct settings *settings, const char *name,
	const char **ret_from) MUST_USE;

/* True for an added flag on which API servers must agree, if a running one lacks it. */
bool settings_is_partial(const struct settings *settings, const char *name) MUST_USE;

/* True for the flags that hold the Service range and the pod range. */
bool settings_is_network(const char *name) MUST_USE;

/* The flags of a pod's first container, as an object of names and arrays of values. Caller
 * json_decref()s. NULL: out of memory. */
json_t *settings_flags_of(const json_t *pod) MUST_USE;

/* Adds the settings to pod, except network ranges, and mounts what adopted flags name. Appends
 * the names of the changed flags and variables to ret_adopted. ret_paths gets an object for each
 * host path that they need: {path, by, from, output}; output is true for a directory that the
 * component writes to. A file flag that pod already has with a non-default value is kept.
 * Errors: E_CONFLICT (running control planes disagree), E_UNSUPPORTED, -ENOMEM. */
int settings_apply(const struct settings *settings, json_t *pod,
	struct strlist *ret_adopted, json_t *ret_paths, struct err *err) MUST_USE;

/* Mounts a file that the file of a flag refers to, and adds it to ret_paths as settings_apply()
 * does. Errors: -ENOMEM. */
int settings_need_file(json_t *pod, const char *flag, const char *path, const char *from,
	json_t *ret_paths) MUST_USE;

/* Reads the configuration files of the adopted flags beneath root_fd, and gives pod what they refer
 * to: further files, as settings_need_file() does, and the directories of sockets. Errors: -ENOMEM. */
int settings_follow_references(int root_fd, json_t *pod, const struct strlist *adopted,
	json_t *ret_paths, struct err *err) MUST_USE;

/* Removes every occurrence of a flag from a container's command or args. */
void settings_remove_flag(json_t *words, const char *name);

/* Changes HTTP probes to TCP if the pod refuses anonymous requests. Errors: -ENOMEM. */
int settings_fit_probes(json_t *pod) MUST_USE;

/* Forgets what an overlay (kube/config/overlay.h) has set, because the role decides that. Errors: -ENOMEM. */
int settings_drop_overlay(struct settings *settings, const json_t *overlay) MUST_USE;

#endif
