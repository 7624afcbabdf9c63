/* SPDX-License-Identifier: MIT */
/*
 * The static pods of a control plane, and their commands as argv for the temporary
 * control plane, both from blueprints/static_pods.yaml.
 */
#ifndef PROMENADE_KUBE_ASSETS_MANIFESTS_H
#define PROMENADE_KUBE_ASSETS_MANIFESTS_H

#include <jansson.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "kube/assets/params.h"

#define MANIFEST_DIR "/etc/kubernetes/manifests"

enum component {
	COMPONENT_ETCD,
	COMPONENT_API_SERVER,
	COMPONENT_CONTROLLER_MANAGER,
	COMPONENT_SCHEDULER,
	COMPONENT_COUNT
};

/* "etcd", "kube-apiserver", ...: name of the pod, its program and its file. Static
 * storage. */
const char *component_name(enum component component) MUST_USE;

#define MANIFEST_PATH_SIZE 64

/* Writes the path of a static pod's file to ret, and returns ret. is_aside: the one under which
 * kubelet ignores it (member/running/self_host.h). */
const char *manifest_path(
	enum component component, bool is_aside, char ret[MANIFEST_PATH_SIZE]);

/* Appends the file that kubelet reads, /etc/kubernetes/manifests/NAME.yaml. params are
 * finished and have node_name and advertise_address. Errors: E_BUG, -ENOMEM. */
int manifest_write(const struct cluster_params *params, enum component component,
	struct buf *ret, struct err *err) MUST_USE;

/* The same as an object. Caller json_decref()s. */
int manifest_make(const struct cluster_params *params, enum component component,
	json_t **ret, struct err *err) MUST_USE;

/* Reads any YAML file beneath dirfd. Caller json_decref()s. Errors: E_FORMAT, errno. */
int manifest_read_file(
	int dirfd, const char *path, json_t **ret, struct err *err) MUST_USE;

/* Reads the static pod that is in MANIFEST_DIR beneath the folder top ("": the root) of dirfd,
 * whoever wrote it, also one that has stepped aside. Caller json_decref()s. Errors: E_FORMAT, errno. */
int manifest_read(int dirfd, const char *top, enum component component, json_t **ret,
	struct err *err) MUST_USE;

/* The first container of a pod, or NULL. Borrowed. */
json_t *manifest_container(const json_t *pod) MUST_USE;

/* The last value of a flag in its command and args, written as "--name=VALUE" or as two words; "" when
 * there is none. Borrowed. */
const char *manifest_flag(const json_t *pod, const char *name) MUST_USE;

/* The port of the API server with this pod; the default one for NULL. Borrowed. */
const char *manifest_api_port(const json_t *pod) MUST_USE;

/* Appends the command of the pod's container, argv[0] first. Errors: as manifest_write().
 */
int manifest_command(const struct cluster_params *params, enum component component,
	struct strlist *ret, struct err *err) MUST_USE;

/* Sets --name=value in a command, in place of another value: for flags with which a plain
 * process differs from the pod. The list holds a failure. */
void command_set(struct strlist *command, const char *name, const char *value);

/* As manifest_make(), but with this overlay instead of that of params->settings. NULL gives the default pod. */
int manifest_make_with(const struct cluster_params *params, enum component component,
	const json_t *overlay, json_t **ret, struct err *err) MUST_USE;

#endif
