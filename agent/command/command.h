/* SPDX-License-Identifier: MIT */
/* The commands that a person types. */
#ifndef PROMENADE_COMMAND_COMMAND_H
#define PROMENADE_COMMAND_COMMAND_H

#include <stdbool.h>

#include "base/err.h"

#define OPTION_REPEATS_MAX 16U

/* The command line, once; passed down, never global. Strings are argv's. */
struct options {
	char *const *words;        /* for `rig`: all that follows the command, and NULL */
	const char *root;          /* --root, default "/" */
	const char *facts;         /* --facts FILE or NULL */
	const char *out;           /* --out FILE or NULL */
	const char *ca;            /* --ca FILE or NULL */
	bool system_cas;           /* those of the system beside them */
	bool is_frequent;          /* a service that reads no disk and sends no event */
	const char *role;          /* ROLE or NULL */
	const char *cluster;       /* --cluster FILE or NULL */
	const char *key;           /* --key FILE or NULL */
	const char *from;          /* --from DIR or NULL */
	const char *follow;        /* --follow ACCESS-LOG or NULL */
	const char *group, *hours; /* --group NAME and --hours N, or NULL */
	const char *limit;         /* --limit BYTES or NULL */
	/* Each --with FILE and each --before FILE, then NULL. */
	const char *with[OPTION_REPEATS_MAX + 1], *before[OPTION_REPEATS_MAX + 1];
	const char *target; /* the last argument of `bmc`, or NULL */
	bool force;
	bool retry; /* of update */
	bool json, svg;
	bool renew; /* --renew */
	bool write, watch, install, ask, confirm,
		new_cluster; /* of serve; watch also of update */
};

/* Returns an error, which main() prints, or an exit status (design.md#exit-status) that needs no further message. */
typedef int command_run(const struct options *options, struct err *err);

/* Prepares the node on options->root. Blocks. */
command_run command_apply;

/* Prints what apply would do. */
command_run command_plan;

/* Prints every mistake of a role, file:line:column: text. */
command_run command_validate;

/* Runs the gates here and now. */
command_run command_check;

/* Writes what the probe sees. */
command_run command_facts;

/* Under cloud-init: prepares this instance, once. Blocks, for up to a quarter of an hour
 * longer than that takes. */
command_run command_first_boot;

/* Prints the journal of the last boot. */
command_run command_status;

/* Makes everything for the machines of a cluster from --cluster into --out. */
command_run command_render;

/* Serves the machines of the cluster document options->role. Blocks until a signal ends it, unless it only writes,
 * installs or asks. */
command_run command_serve;

/* command_validate() of a cluster document. */
command_run command_validate_cluster;

/* Seals a machine's secrets to its key: options->role is its name, options->key the key.
 * With --follow blocks for ever. */
command_run command_seal;

/* Reports whether the network reaches anything, and takes a new configuration back that does
 * not. Blocks until something answers. */
command_run command_network;

/* Follows the addresses of the control planes, and a worker's own. */
command_run command_addresses;

/* Judges an upgrade after its boot, and finishes it or goes back. Blocks. */
command_run command_settle;

/* Asks for the role, and reboots in its turn where that needs a boot. Blocks while it waits for
 * the turn, up to the role's everyMinutes, and for the drain. */
command_run command_update;

/* Looks after the etcd of this control plane: options->role says what to do, options->key with
 * which member. Blocks. */
command_run command_etcd;

/* Lists the node's certificates; with options->role "renew" it renews them, and blocks. */
command_run command_certificates;

/* The certificates' part of `etcd watch`: renews those that are due, and reports the earliest expiry. */
command_run command_certificates_watch;

/* Releases the leader leases of this control plane's components that have exited. Blocks. */
command_run command_release_leases;

/* Exits with 0 when the API server of this machine is ready. Blocks up to 10 s. */
command_run command_ready;

/* Looks after a self-hosted control plane; options->role may be "prepare". Blocks. */
command_run command_self_host;

/* Gives the etcd of a control plane that has joined its vote. Blocks. */
command_run command_promote;

/* Writes a first cluster file. */
command_run command_new;

/* Writes the user-data of the machine or group options->key of the cluster file options->role. */
command_run command_user_data;

/* `promenade plan` of a cluster file. */
command_run command_plan_cluster;

/* Prints a short-lived kubeconfig for a user. */
command_run command_kubeconfig;

/* Prints the cluster file that corresponds to a kubeadm configuration. */
command_run command_convert;

/* Runs the action options->key on the BMCs of options->target. Blocks. */
command_run command_bmc;

/* Becomes the program that runs a rig of VMs, with options->words. */
command_run command_rig;

/* `promenade list-containers`. */
command_run command_list_containers;

/* `promenade report-os`. */
int command_report_os(const struct options *options, struct err *err) MUST_USE;

#endif
