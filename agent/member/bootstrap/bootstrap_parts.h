/* SPDX-License-Identifier: MIT */
/* What the files bootstrap*.c share. */
#ifndef PROMENADE_MEMBER_BOOTSTRAP_BOOTSTRAP_PARTS_H
#define PROMENADE_MEMBER_BOOTSTRAP_BOOTSTRAP_PARTS_H

#include "kube/api/api.h"
#include "kube/assets/manifests.h"
#include "kube/etcd/etcd.h"
#include "member/bootstrap/bootstrap.h"
#include "member/control/temporary.h"

#define BOOTSTRAP_PATH_SIZE 128

struct bootstrap {
	struct control_plane node;
	struct claim claim;
	struct temporary *etcd, *api_server;
	struct strlist etcd_urls, api_urls; /* of these two, on the loopback */
	struct etcd *etcd_client;
	struct api *api_client;
	/* Whether the program is out of the static pod's image. */
	bool from_image[COMPONENT_COUNT];
};

/* 0 unless the clock is minutes off. On a running OS this asks the server of the
 * credential. Blocks for seconds. Errors: E_NOT_YET, E_TLS. */
int bootstrap_check_clock(
	const struct control_plane_config *config, struct err *err) MUST_USE;

/* 0 when no control plane runs on this machine and nothing of this cluster runs elsewhere
 * (member/control/survivors.h); 1 when the cluster works. Blocks for seconds. Errors: E_NOT_YET (it
 * exists and does not work), E_EXISTS (also: the cluster has uploaded a backup), those of api_new(). */
int bootstrap_check_alone(const struct bootstrap *bootstrap, struct err *err) MUST_USE;

/* Finds the program of a server; path is where it is on the target. It is extracted from
 * the image of the static pod, where the role has that in an archive, else it is the
 * role's artifact of that name. Errors: E_ROLE (the role has neither), those of
 * image_program_extract(). */
int bootstrap_find_program(struct bootstrap *bootstrap, enum component component,
	char path[BOOTSTRAP_PATH_SIZE], struct err *err) MUST_USE;

/* 0 when the etcd that runs is out of the static pod's image, or of the minor in the tag
 * of that image. Errors: E_ROLE. */
int bootstrap_check_etcd(
	const struct bootstrap *bootstrap, const char *version, struct err *err) MUST_USE;

/* 0 when the API server that runs is out of the static pod's image, or of the cluster's
 * version. Errors: E_ROLE, those of api_get_version(). */
int bootstrap_check_api_server(struct bootstrap *bootstrap, struct err *err) MUST_USE;

/* Starts both servers and creates the cluster's objects. Errors: those of the three
 * above, of bootstrap_apply_objects() and of temporary_wait(). */
int bootstrap_fill(struct bootstrap *bootstrap, struct err *err) MUST_USE;

/* Checks etcd's members, stops both servers, checks that no process uses their data, and
 * syncs it to the disk. ret_cluster is etcd's cluster ID. Errors: E_VERIFY, those of
 * temporary_stop(). */
int bootstrap_stop_servers(
	struct bootstrap *bootstrap, uint64_t *ret_cluster, struct err *err) MUST_USE;

/* Creates all objects of the cluster, and reads them back. Errors: those of api_apply();
 * E_VERIFY. */
int bootstrap_apply_objects(struct bootstrap *bootstrap, struct err *err) MUST_USE;

#endif
