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

/* In a dual-stack cluster, finds the node's address of the other family than first, if the role's `network` has a static one on the
 * same link. ret stays empty if there is none. Errors: -ENOMEM. */
int kubelet_second_ip(
	const struct step_context *context, const char *first, char ret[64]) MUST_USE;

#endif
