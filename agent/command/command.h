/* SPDX-License-Identifier: MIT */
/* The commands that a person types; each returns the exit status of design.md. */
#ifndef PROMENADE_COMMAND_COMMAND_H
#define PROMENADE_COMMAND_COMMAND_H

#include <stdbool.h>

#include "base/compiler.h"

/* The command line, once; passed down, never global. Strings are argv's. */
struct options {
	const char *root;    /* --root, default "/" */
	const char *facts;   /* --facts FILE or NULL */
	const char *out;     /* --out FILE or NULL */
	const char *ca;      /* --ca FILE or NULL */
	bool system_cas;     /* those of the system beside them */
	const char *role;    /* ROLE or NULL */
	const char *cluster; /* --cluster FILE or NULL */
	const char *key;     /* --key FILE or NULL */
	const char *from;    /* --from DIR or NULL */
	const char *follow;  /* --follow ACCESS-LOG or NULL */
	bool json, svg;
	bool renew;                      /* --renew */
	bool write, watch, install, ask; /* of serve */
};

/* Prepares the node on options->root. Blocks. */
int command_apply(const struct options *options) MUST_USE;

/* Prints what apply would do. */
int command_plan(const struct options *options) MUST_USE;

/* Prints every mistake of a role, file:line:column: text. */
int command_validate(const struct options *options) MUST_USE;

/* Runs the gates here and now. */
int command_check(const struct options *options) MUST_USE;

/* Writes what the probe sees. */
int command_facts(const struct options *options) MUST_USE;

/* Under cloud-init: prepares this instance, once. Blocks, for up to a quarter of an hour
 * longer than that takes. */
int command_first_boot(const struct options *options) MUST_USE;

/* Prints the journal of the last boot. */
int command_status(const struct options *options) MUST_USE;

/* Makes everything for the machines of a cluster from --cluster into --out. */
int command_render(const struct options *options) MUST_USE;

/* Serves the machines of the cluster document options->role. Blocks until a signal ends it, unless it only writes,
 * installs or asks. */
int command_serve(const struct options *options) MUST_USE;

/* command_validate() of a cluster document. */
int command_validate_cluster(const struct options *options) MUST_USE;

/* Seals a machine's secrets to its key: options->role is its name, options->key the key.
 * With --follow blocks for ever. */
int command_seal(const struct options *options) MUST_USE;

/* Reports whether the network reaches anything, and takes a new configuration back that does
 * not. Blocks until something answers. */
int command_network(const struct options *options) MUST_USE;

/* Judges an upgrade after its boot, and finishes it or goes back. Blocks. */
int command_settle(const struct options *options) MUST_USE;

/* Asks for the role, and reboots in its turn where that needs a boot. Blocks while it waits for
 * the turn, up to the role's everyMinutes, and for the drain. */
int command_update(const struct options *options) MUST_USE;

/* Looks after the etcd of this control plane: options->role says what to do, options->key with
 * which member. Blocks. */
int command_etcd(const struct options *options) MUST_USE;

/* Lists the node's certificates; with options->role "renew" it renews them, and blocks. */
int command_certificates(const struct options *options) MUST_USE;

/* The certificates' part of `etcd watch`: renews those that are due, and reports the earliest expiry. */
int command_certificates_watch(const struct options *options) MUST_USE;

/* Releases the leader leases of this control plane's components that have exited. Blocks. */
int command_release_leases(const struct options *options) MUST_USE;

/* Exits with 0 when the API server of this machine is ready. Blocks up to 10 s. */
int command_ready(const struct options *options) MUST_USE;

/* Looks after a self-hosted control plane; options->role may be "prepare". Blocks. */
int command_self_host(const struct options *options) MUST_USE;

/* Gives the etcd of a control plane that has joined its vote. Blocks. */
int command_promote(const struct options *options) MUST_USE;

#endif
