/* SPDX-License-Identifier: MIT */
/* A client of the API for a machine that is a member: by one of the kubeconfigs on the target. */
#ifndef PROMENADE_KUBE_API_CLIENT_H
#define PROMENADE_KUBE_API_CLIENT_H

#include "base/compiler.h"
#include "base/err.h"
#include "kube/api/api.h"
#include "kube/pki/kubeconfig.h"

#define CLIENT_NODE "/etc/kubernetes/kubelet.conf"
#define CLIENT_ADMIN "/etc/kubernetes/admin.conf" /* on control planes */

/* Begins as all zero, and stays where it is. */
struct client {
	struct kubeconfig config;
	struct strlist urls;
	struct api *api; /* asks each server once: CALL_LIMITS_ONCE */
};

/* Reads the kubeconfig at path; connects to nothing yet. The client asks the count servers of
 * urls, which are copied; with count 0 that of the file. Caller client_done()s, also on failure.
 * Errors: E_FORMAT, errno of reading, those of api_new(). */
int client_open(struct env *env, const char *path, char *const *urls, size_t count,
	struct client *client, struct err *err) MUST_USE;

/* The cluster's endpoint according to a client of CLIENT_ADMIN: the server in that file, unless the
 * operator has set it to a loopback address. The role's endpoint, if there is one, counts then. */
const char *client_endpoint(const struct client *admin, const char *of_role) MUST_USE;

/* Wipes and frees; takes one that is all zero. */
void client_done(struct client *client);

/* Succeeds when the controller manager or scheduler at url says that it is healthy. It is not
 * verified, for both make their own certificates. Blocks up to 10 s. Errors: those of api_get(). */
int client_ask_health(struct env *env, char *url, struct err *err) MUST_USE;

/* The version of the API server at url, as api_get_version() gives it. Blocks up to 10 s.
 * Errors: those of client_open() and api_get_version(). */
int client_version_at(struct env *env, const char *path, char *url,
	char version[API_VERSION_SIZE], struct err *err) MUST_USE;

#endif
