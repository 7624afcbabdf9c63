/* SPDX-License-Identifier: MIT */
/* The node's address and names, as the installed OS will have them. */
#ifndef PROMENADE_STEPS_NETWORK_NODE_IP_H
#define PROMENADE_STEPS_NETWORK_NODE_IP_H

#include "steps/step.h"

/* kubeadm's file for flags, which its "upgrade" reads and writes too. */
#define KUBELET_FLAGS_PATH "/var/lib/kubelet/kubeadm-flags.env"

/* The address that the node will have in the installed OS: what role or person name, else
 * what the OS's network configuration gives it; in a boot without network the one that was
 * written before, and on a running system that of a control plane. "": nothing is known of
 * it. Where it is not certain, it is the likely one, and kubelet must find it out, because
 * it refuses one that no link has. Reads only. Returns 0 or -errno. */
int kubelet_node_ip(
	const struct step_context *context, char address[64], bool *ret_certain) MUST_USE;

/* Of step hostname: appends the addresses that it has given the name of this endpoint in the target's
 * /etc/hosts. Errors: -ENOMEM. */
int hostname_control_planes(
	const struct env *env, const char *endpoint, struct strlist *ret) MUST_USE;

/* Replaces those lines with the role's control planes, also in the copies that running pods have. Errors: errno. */
int hostname_set_control_planes(
	struct env *env, const struct role *role, struct err *err) MUST_USE;

/* The value of --node-ip for a node with this address, which may be "". A dual-stack node also gets the static address of the
 * other family on that link. In an IPv6 cluster, a worker that boots over IPv4 gets that address, or "::" so that kubelet finds
 * one. Errors: -ENOMEM. */
int kubelet_node_ip_flag(const struct step_context *context, const char *known,
	struct str_path *ret) MUST_USE;

#endif
