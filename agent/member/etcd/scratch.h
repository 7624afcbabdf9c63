/* SPDX-License-Identifier: MIT */
/*
 * etcd and etcdutl as plain processes (member/control/temporary.h) on a copy of the data, by which a
 * backup is checked and a cluster recovered. Such an etcd listens on the loopback alone, wants a
 * client certificate, and can talk to no other member.
 *
 * Each program is taken from the first of these that has it: the running pod, from which a copy is
 * kept for the initramfs; that copy; the image in the role's archives; the role's artifacts.
 */
#ifndef PROMENADE_MEMBER_ETCD_SCRATCH_H
#define PROMENADE_MEMBER_ETCD_SCRATCH_H

#include "member/control/temporary.h"
#include "member/data/local_etcd.h"
#include "model/facts.h"
#include "role/role.h"

#define SCRATCH_PATH_SIZE 1024

/* The first block is the caller's, and borrowed; the rest begins as zero. */
struct scratch {
	struct env *env;
	const struct role *role;
	const struct facts *facts;
	const char *image;                 /* of etcd's static pod */
	const char *peer_url, *client_url; /* that the member says of itself */

	char etcd[SCRATCH_PATH_SIZE], etcdutl[SCRATCH_PATH_SIZE]; /* "": there is none */
	struct temporary *server;
	struct local_etcd local; /* has the client of server */
	struct etcd_status status;
	uint64_t keys;
};

/* Finds both programs; that one is missing is no error. Blocks on the disk. Errors: errno. */
int scratch_find_programs(struct scratch *scratch, struct err *err) MUST_USE;

/* The error E_ROLE for a program that is missing, with what to do. */
int scratch_lacks(
	const struct scratch *scratch, const char *program, struct err *err) MUST_USE;

/* Runs etcdutl with these words, the last one NULL. Blocks up to cluster.timeouts.etcd. Errors:
 * those of scratch_lacks() and temporary_finish(). */
int scratch_etcdutl(
	struct scratch *scratch, const char *const *words, struct err *err) MUST_USE;

/* Makes the data folder dir anew from a snapshot or a file member/snap/db, for a new cluster of
 * this member alone. Its revision is raised by bump, and all earlier ones are marked as compacted.
 * Errors: those of scratch_etcdutl(). */
int scratch_restore(struct scratch *scratch, const char *file, const char *dir,
	uint64_t bump, struct err *err) MUST_USE;

/* Starts etcd on dir as its only member, and fills status and keys. Blocks up to
 * cluster.timeouts.etcd. Errors: E_FORMAT (no key of Kubernetes), E_ROLE (etcd is newer than the
 * static pod's), those of scratch_lacks() and temporary_wait(). */
int scratch_start(
	struct scratch *scratch, const char *dir, bool force, struct err *err) MUST_USE;

/* Stops it. Errors: those of temporary_stop(). */
int scratch_stop(struct scratch *scratch, struct err *err) MUST_USE;

/* Kills what runs, and frees. */
void scratch_done(struct scratch *scratch);

/* Succeeds when the file system of the folder dir has room for so many bytes, and etcd's next
 * files beside them. Errors: ENOSPC, errno. */
int scratch_check_room(
	const struct env *env, const char *dir, uint64_t bytes, struct err *err) MUST_USE;

#endif
