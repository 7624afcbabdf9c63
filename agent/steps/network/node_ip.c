/* SPDX-License-Identifier: MIT */
/*
 * The node's address. kubelet and a control plane must have the same one, and it must be one
 * that the installed OS will have.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "net/address.h"
#include "role/role_value.h"
#include "steps/edit/exec_flags.h"
#include "steps/network/network_map.h"
#include "steps/network/network_os.h"
#include "steps/network/node_ip.h"
#include "steps/ops.h"

#define FLAG "--node-ip"

/* Takes the first address of a list, which a node of two families has. Leaves address as it
 * is for "", "0.0.0.0" and "::", by which kubelet chooses one. */
static void take_address(const char *text, char address[64])
{
	struct address found;
	char first[64];

	(void)snprintf(first, sizeof(first), "%.*s", (int)strcspn(text, ", \t\"'"), text);
	if (address_parse(first, &found) && address_is_unicast(&found))
		address_format(&found, address);
}

/* Reads the flag from a file of variables for kubelet's unit. */
static int read_flag(const struct env *env, const char *path, char address[64])
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(env_read_optional(env, path, &text, NULL));
	for (char *rest = text.bytes; rest;) {
		const char *line = str_trim(strsep(&rest, "\n"));
		const char *flag = *line == '#' ? NULL : strstr(line, FLAG);

		if (flag && flag[strlen(FLAG)])
			take_address(flag + strlen(FLAG) + 1, address);
	}
	return 0;
}

/* What kubelet's unit, its drop-ins and the files that they read name. The packages' files of
 * variables count before there is a unit that reads them, too. */
static int find_own(struct env *env, char address[64])
{
	static const char *const files[] = {
		"/etc/sysconfig/kubelet", "/etc/default/kubelet"};
	struct exec_flags flags CLEANUP(exec_flags_done) = {.count = 0};

	if (exec_flags_read(env, "kubelet.service", &flags, NULL) == -ENOMEM)
		return -ENOMEM;
	for (size_t i = 0; i < flags.count; i++)
		if (strcmp(flags.items[i].name, FLAG) == 0 &&
			strcmp(flags.items[i].file, KUBELET_FLAGS_PATH) != 0)
			take_address(flags.items[i].value, address);
	for (size_t i = 0; i < ARRAY_LEN(files) && !*address; i++)
		TRY(read_flag(env, files[i], address));
	return 0;
}

/* What a person has named: for kubelet, whose own files come before the role, or for the
 * control plane. */
static int find_named(const struct step_context *context, char address[64])
{
	const struct role *role = context->role;
	const struct role_map *args = &role->node.kubelet.extra_args;

	TRY(find_own(context->env, address));
	for (size_t i = 0; i < args->count && !*address; i++)
		if (strcmp(args->items[i].key, &FLAG[2]) == 0)
			take_address(args->items[i].value, address);
	if (role->cluster.advertise_address && !*address)
		take_address(role->cluster.advertise_address, address);
	return 0;
}

/* The address by which the running system reaches others, as kubeadm chooses it. A datagram
 * socket sends nothing when it is connected. */
static void find_running(const struct step_context *context, char address[64])
{
	const char *services = context->role->cluster.networking.service_cidr;
	/* Of a dual-stack cluster's ranges, the first one counts. */
	bool ipv6 = services && services[strcspn(services, ":,")] == ':';
	struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(9)};
	struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(9)};
	struct sockaddr *to = ipv6 ? (struct sockaddr *)&six : (struct sockaddr *)&four;
	socklen_t size = ipv6 ? sizeof(six) : sizeof(four);
	int fd CLEANUP(fd_close) = socket(to->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	char text[64] = "";

	/* Of documentation networks (RFC 5737, RFC 3849), which the default route has. */
	if (fd < 0 || inet_pton(AF_INET, "192.0.2.1", &four.sin_addr) != 1 ||
		inet_pton(AF_INET6, "2001:db8::1", &six.sin6_addr) != 1 ||
		connect(fd, to, size) < 0 || getsockname(fd, to, &size) < 0)
		return;
	(void)inet_ntop(to->sa_family,
		ipv6 ? (void *)&six.sin6_addr : (void *)&four.sin_addr, text,
		sizeof(text));
	take_address(text, address);
}

/* Without a lease: what an earlier boot wrote down, or what a running system has. kubelet on
 * a worker finds that out itself. */
static int find_without_lease(const struct step_context *context, char address[64])
{
	const struct env *env = context->env;

	TRY(read_flag(env, KUBELET_FLAGS_PATH, address));
	if (!*address && !env->initramfs && strcmp(env->target_path, "/") == 0 &&
		cluster_is_control_plane(&context->role->cluster))
		find_running(context, address);
	return 0;
}

/* True where the role's network was taken back, and the earlier one stays. */
static bool is_refused(const struct step_context *context)
{
	struct edits edits CLEANUP(edits_done) = EDITS_INIT;
	struct step_context copy = *context;
	int rc = step_compute(&copy, &step_network_ops, &edits, NULL);

	for (size_t i = 0; rc == 0 && i < edits.count; i++)
		if (edits.items[i].kind == EDIT_AS_IS)
			return true;
	return false;
}

/* link: NULL where the OS has none, and only NetworkManager asks for DHCP then. */
static bool is_of_boot_nic(const struct os_network *os, const struct os_link *link)
{
	if (link && !link->dhcp)
		return os_is_boot_link(link);
	return os->lease->client_id[0] &&
	       (link ? !link->other && !link->virtual
		     : os->manager == FACT_NETWORK_NETWORKMANAGER);
}

int kubelet_node_ip(
	const struct step_context *context, char address[64], bool *ret_certain)
{
	struct os_network os CLEANUP(os_network_done) = {.env = NULL};
	struct node_address found;
	int beside_map = 0;

	*address = '\0';
	*ret_certain = true;
	TRY(find_named(context, address));
	if (*address)
		return 0;
	if (context->role->network.present &&
		context->facts->target.network_manager != FACT_NETWORK_NONE &&
		!is_refused(context)) {
		beside_map = map_node_address(context, address, ret_certain);
		if (beside_map < 0)
			return beside_map;
		if (!beside_map && (*ret_certain || context->facts->lease.known))
			return 0;
		*ret_certain = true;
	}
	if (!context->facts->lease.known)
		return find_without_lease(context, address);
	TRY(os_network_read(context, &os, NULL));
	found = os_node_address(&os);
	/* The map may set aside what the OS says of other links, and nothing is added. */
	if (beside_map && !is_of_boot_nic(&os, found.link))
		found = (struct node_address){.certain = false};
	(void)str_copy(address, 64, found.address);
	*ret_certain = found.certain;
	return 0;
}

int kubelet_node_ip_flag(
	const struct step_context *context, const char *known, struct str_path *ret)
{
	const char *pods = context->role->cluster.networking.pod_cidr;
	const bool wants_ipv6 = pods && value_begins_with_ipv6(pods),
		   is_dual = pods && strchr(pods, ',');
	const bool is_primary = (strchr(known, ':') != NULL) == wants_ipv6;
	char other[64] = "";

	*ret = str_path("%s", known);
	if (!is_dual && (!wants_ipv6 || is_primary))
		return 0;
	if (*known && context->role->network.present &&
		context->facts->target.network_manager != FACT_NETWORK_NONE &&
		!is_refused(context))
		TRY(map_second_address(context, known, other));
	if (is_dual && *other)
		*ret = str_path(
			"%s,%s", is_primary ? known : other, is_primary ? other : known);
	else if (wants_ipv6 && !is_primary &&
		 !cluster_is_control_plane(&context->role->cluster))
		*ret = str_path("%s", *other ? other : "::");
	return 0;
}
