/* SPDX-License-Identifier: MIT */
#include "role/cluster_review.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "role/role_mistake.h"

#define IN_CLUSTER_FILE "networking"
#define IN_ROLE "cluster.networking"
#define HOST_SIZE 256
#define FAMILIES 2U

/* Consecutive addresses: a subnet, a DHCP range or a single address. */
struct span {
	unsigned int bits; /* of an address: 32 or 128; 0: the text is no address */
	unsigned int prefix;
	unsigned char first[16], last[16];
};

/* The pod range or the Service range. */
struct range {
	const char *key;
	char text[64];
	struct span span;
	bool is_reported; /* one overlap with the nodes is enough to report */
};

struct review {
	const char *section; /* the path of the map with the ranges */
	struct range pods, services;
	const struct role_map *manager_args;
	struct strlist *warnings;
	/* Where a refusal is added with its line, and the map with the ranges; both may be NULL. */
	struct role_mistakes *mistakes;
	const struct tree_node *node;
};

/* Takes ADDRESS, ADDRESS/PREFIX and FIRST-LAST. */
static struct span span_of(const char *text)
{
	const int family = strchr(text, ':') ? AF_INET6 : AF_INET;
	const size_t len = strcspn(text, "/-");
	struct span span = {.bits = family == AF_INET6 ? 128 : 32};
	char address[64];
	uint64_t prefix = span.bits;

	(void)snprintf(address, sizeof(address), "%.*s", (int)len, text);
	if (inet_pton(family, address, span.first) != 1 ||
		(text[len] == '/' && !str_to_u64(text + len + 1, span.bits, &prefix)))
		return (struct span){.bits = 0};
	memcpy(span.last, span.first, sizeof(span.last));
	if (text[len] == '-' && inet_pton(family, text + len + 1, span.last) != 1)
		return (struct span){.bits = 0};
	span.prefix = (unsigned int)prefix;
	for (unsigned int i = span.prefix; i < span.bits; i++) {
		span.first[i / 8] &= (unsigned char)~(0x80U >> i % 8);
		span.last[i / 8] |= (unsigned char)(0x80U >> i % 8);
	}
	return span;
}

static bool overlap(struct span one, struct span other)
{
	return one.bits && one.bits == other.bits &&
	       memcmp(one.first, other.last, sizeof(one.first)) <= 0 &&
	       memcmp(other.first, one.last, sizeof(one.first)) <= 0;
}

/* kube-controller-manager's --node-cidr-mask-size, or its default. */
static unsigned int node_prefix(const struct review *review)
{
	const bool is_ipv4 = review->pods.span.bits == 32;
	const char *value = role_map_get(review->manager_args,
		is_ipv4 ? "node-cidr-mask-size-ipv4" : "node-cidr-mask-size-ipv6");
	uint64_t prefix;

	if (!value)
		value = role_map_get(review->manager_args, "node-cidr-mask-size");
	if (value && str_to_u64(value, review->pods.span.bits, &prefix) && prefix >= 16)
		return (unsigned int)prefix;
	return is_ipv4 ? 24 : 64;
}

static struct range range_of(const char *key, const char *list, unsigned int index)
{
	struct range range = {.key = key};
	const char *text = list && index ? strchr(list, ',') : list;

	if (text)
		str_copy_bytes(range.text, sizeof(range.text), text + index,
			strcspn(text + index, ","));
	range.span = span_of(range.text);
	return range;
}

/* Index 1 is the second family of a dual-stack cluster. */
static struct review review_of(const struct role_cluster *cluster, unsigned int index,
	const char *section, struct strlist *warnings)
{
	return (struct review){.section = section,
		.pods = range_of("podCIDR", cluster->networking.pod_cidr, index),
		.services =
			range_of("serviceCIDR", cluster->networking.service_cidr, index),
		.manager_args = &cluster->controller_manager.args,
		.warnings = warnings};
}

static int check_size(const struct review *review, const struct range *range,
	unsigned int shortest, unsigned int longest, const char *result, struct err *err)
{
	const bool is_small = range->span.prefix > longest;
	const struct tree_node *node = tree_child(review->node, range->key);

	if (!range->span.bits || (!is_small && range->span.prefix >= shortest))
		return 0;
	(void)err_set(err, E_ROLE, "'%s.%s' %s is too %s: %s; use a /%u or a %s range",
		review->section, range->key, range->text, is_small ? "small" : "large",
		result, is_small ? longest : shortest, is_small ? "larger" : "smaller");
	if (node)
		role_mistake_add(review->mistakes, node->place, "%s", err->text);
	return -E_ROLE;
}

/*
 * The limits in Kubernetes' source:
 * - pkg/controller/nodeipam: the pod range holds at least one node's subnet, and with IPv6 at most
 *   2^16 of them (clusterSubnetMaxDiff);
 * - cmd/kube-apiserver/app/options/validation.go: at most 2^20 Service addresses (maxCIDRBits),
 *   until the feature gate DisableAllocatorDualWrite became the default in 1.34;
 * - pkg/registry/core/service/ipallocator: since then at most an IPv6 /64.
 * The smallest Service range is that of params_finish().
 */
static int check_sizes(const struct review *review, const char *version, struct err *err)
{
	const struct span pods = review->pods.span, services = review->services.span;
	const bool has_bitmap = version && strverscmp(version, "1.34") < 0;

	TRY(check_size(review, &review->pods,
		pods.bits == 32 ? 0 : node_prefix(review) - 16, node_prefix(review),
		PATH("kube-controller-manager gives each node a /%u%s, and would exit",
			node_prefix(review),
			pods.bits == 32 ? "" : " out of at most 65536"),
		err));
	TRY(check_size(review, &review->services, 0, services.bits - 5,
		"it must have at least 32 addresses", err));
	return check_size(review, &review->services,
		has_bitmap            ? services.bits - 20
		: services.bits == 32 ? 0
				      : 64,
		services.bits,
		has_bitmap ? "kube-apiserver before 1.34 would exit"
			   : "kube-apiserver could not allocate addresses from it",
		err);
}

int review_cluster_ranges(const struct cluster_document *document,
	struct role_mistakes *mistakes, struct err *err)
{
	for (unsigned int i = 0; i < FAMILIES && document->version; i++) {
		struct review review =
			review_of(&document->shared, i, IN_CLUSTER_FILE, NULL);

		review.mistakes = mistakes;
		review.node = tree_child(document->tree.root, "networking");
		if (check_sizes(&review, document->version, err) < 0)
			return mistakes->count ? role_mistakes_report(mistakes,
							 "cluster document", -E_ROLE, err)
					       : -E_ROLE;
	}
	return 0;
}

int review_role_ranges(const struct role *role, struct err *err)
{
	for (unsigned int i = 0; i < FAMILIES; i++) {
		const struct review review = review_of(&role->cluster, i, IN_ROLE, NULL);

		TRY(check_sizes(&review, role->cluster.version, err));
	}
	return 0;
}

/* Warns once for each of the cluster's ranges that overlaps one of the subnets. */
static void compare_reserved(
	const struct review *review, const char *ipv4, const char *ipv6, const char *what)
{
	const struct range *const ranges[] = {&review->pods, &review->services};

	for (size_t i = 0; i < ARRAY_LEN(ranges); i++) {
		const char *subnet = ranges[i]->span.bits == 32 ? ipv4 : ipv6;

		if (overlap(ranges[i]->span, span_of(subnet)))
			strlist_printf(review->warnings,
				"'%s.%s' %s overlaps %s, %s: set it to an unused private range before the cluster is created",
				review->section, ranges[i]->key, ranges[i]->text, subnet,
				what);
	}
}

static void compare_docker(const struct review *review)
{
	compare_reserved(review, "172.17.0.0/16", "",
		"the default subnet of Docker's bridge, so traffic to these addresses can be misrouted");
}

/*
 * The control plane starts with loopback, link-local and multicast ranges, so they are not refused.
 * But the API server proxies only to pods with a global unicast address (pkg/registry/core/pod),
 * and rejects loopback and link-local endpoints (ValidateEndpointIP in pkg/apis/core/validation).
 */
static void compare_ranges(const struct review *review)
{
	const struct range *pods = &review->pods, *services = &review->services;

	compare_reserved(review, "127.0.0.0/8", "::1/128",
		"the loopback range, whose traffic never leaves a pod");
	compare_reserved(review, "169.254.0.0/16", "fe80::/10",
		"the link-local range, which is not meant to be routed and cannot hold the endpoints of a Service");
	compare_reserved(review, "224.0.0.0/4", "ff00::/8",
		"the multicast range, which cannot carry TCP connections");
	if (overlap(pods->span, services->span))
		strlist_printf(review->warnings,
			"'%s.podCIDR' %s overlaps '%s.serviceCIDR' %s: change one of them before the cluster is created",
			review->section, pods->text, review->section, services->text);
	if (pods->span.bits && services->span.bits &&
		pods->span.bits != services->span.bits)
		strlist_printf(review->warnings,
			"'%s.podCIDR' %s and '%s.serviceCIDR' %s are of different IP families, so pods cannot reach Services: give both the same families",
			review->section, pods->text, review->section, services->text);
}

/* text, which may be NULL, names addresses outside the cluster's ranges. what says where it is
 * from, and machine, which may be NULL, whose it is. */
static void compare_nodes(
	struct review *review, const char *text, const char *what, const char *machine)
{
	struct range *const ranges[] = {&review->pods, &review->services};

	for (size_t i = 0; text && i < ARRAY_LEN(ranges); i++) {
		if (ranges[i]->is_reported || !overlap(ranges[i]->span, span_of(text)))
			continue;
		ranges[i]->is_reported = true;
		strlist_printf(review->warnings,
			"'%s.%s' %s overlaps the nodes' network (%s, %s%s%s), so traffic to these addresses can be misrouted: set '%s.%s' to an unused range before the cluster is created",
			review->section, ranges[i]->key, ranges[i]->text, text, what,
			machine ? " of " : "", machine ? machine : "", review->section,
			ranges[i]->key);
	}
}

static void compare_list(
	struct review *review, const struct strlist *texts, const char *what)
{
	for (size_t i = 0; i < texts->count; i++)
		compare_nodes(review, texts->items[i], what, NULL);
}

/* The host of https://HOST:PORT, without brackets; "" for NULL. */
static const char *host_of(const char *url, char ret[HOST_SIZE])
{
	const char *host = url ? url + strlen("https://") : "";
	const bool is_ipv6 = *host == '[';

	(void)snprintf(ret, HOST_SIZE, "%.*s",
		(int)strcspn(host + is_ipv6, is_ipv6 ? "]" : ":"), host + is_ipv6);
	return ret;
}

static void compare_endpoints(
	struct review *review, const char *endpoint, const struct strlist *others)
{
	char host[HOST_SIZE];

	compare_nodes(review, host_of(endpoint, host), "'endpoint'", NULL);
	for (size_t i = 0; i < others->count; i++)
		compare_nodes(
			review, host_of(others->items[i], host), "'endpoints'", NULL);
}

static const struct tree_node *first_of(const struct tree_node *node)
{
	return node ? node->first : NULL;
}

/* Appends the static addresses of all links in the map `network` of parent. An address may be a
 * map, with its options below it. */
static void list_static(const struct tree_node *parent, struct strlist *ret)
{
	for (const struct tree_node *kind = first_of(tree_child(parent, "network")); kind;
		kind = kind->next)
		for (const struct tree_node *link = kind->first; link; link = link->next)
			for (const struct tree_node *item =
					first_of(tree_child(link, "addresses"));
				item; item = item->next) {
				const char *text =
					item->first ? item->first->key : item->text;

				if (text && span_of(text).bits)
					strlist_add(ret, text);
			}
}

static void compare_static(
	struct review *review, const struct tree_node *parent, const char *machine)
{
	struct strlist addresses CLEANUP(strlist_done) = STRLIST_INIT;

	list_static(parent, &addresses);
	for (size_t i = 0; i < addresses.count; i++)
		compare_nodes(review, addresses.items[i], "'network'", machine);
	review->warnings->failed |= addresses.failed;
}

static const struct tree_node *first_machine(const struct cluster_document *document)
{
	return first_of(tree_child(document->tree.root, "machines"));
}

static void compare_site(
	struct review *review, const struct cluster_document *document, const char *link)
{
	const struct cluster_serve *serve = &document->serve;
	const struct tree_node *node = first_machine(document);

	compare_static(review, tree_child(document->tree.root, "defaults"), "'defaults'");

	for (size_t i = 0; i < document->machine_count; i++, node = node->next) {
		const struct cluster_machine *machine = &document->machines[i];
		const struct role_map *args = &machine->own.node.kubelet.extra_args;

		compare_nodes(review, machine->advertise_address, "'advertiseAddress'",
			machine->name);
		compare_static(review, node, machine->name);
		for (size_t k = 0; k < args->count; k++)
			if (strcmp(args->items[k].key, "node-ip") == 0)
				compare_nodes(review, args->items[k].value, "'node-ip'",
					machine->name);
	}

	compare_nodes(review, document->shared.virtual_address.address,
		"'virtualAddress'", NULL);
	compare_endpoints(review, document->endpoint, &document->endpoints);
	compare_nodes(review, serve->range, "'serve.dhcp.range'", NULL);
	compare_nodes(review, serve->router, "'serve.dhcp.router'", NULL);
	compare_list(review, &serve->relayed, "'serve.dhcp.relayed'");
	compare_nodes(review, serve->address, "'serve.address'", NULL);
	compare_nodes(review, link, "the boot server's link", NULL);
}

/* A leave with a pin may name another cluster. */
static bool is_member(const struct cluster_machine *machine)
{
	return !machine->own.cluster.leave.present ||
	       machine->own.cluster.leave.ca_cert_hash;
}

static bool has_docker(const struct cluster_document *document)
{
	for (size_t i = 0; i < document->machine_count; i++)
		if (is_member(&document->machines[i]) &&
			document->machines[i].own.node.engine == ROLE_ENGINE_DOCKER)
			return true;
	return false;
}

static void check_capacity(const struct review *review, size_t nodes)
{
	const struct range *pods = &review->pods;
	const unsigned int share = node_prefix(review);
	unsigned int needed = share;

	while (nodes > (size_t)1 << (share - needed))
		needed--;
	if (pods->span.prefix > needed && pods->span.prefix <= share)
		strlist_printf(review->warnings,
			"'networking.podCIDR' %s has room for %u of the %zu machines, because each node gets a /%u; the others cannot run pods: use a /%u or a larger range before the cluster is created",
			pods->text, 1U << (share - pods->span.prefix), nodes, share,
			needed);
}

/* True when host is an address or the name of the machine at node. */
static bool is_host_of(const char *host, const struct cluster_machine *machine,
	const struct tree_node *node)
{
	struct strlist addresses CLEANUP(strlist_done) = STRLIST_INIT;
	const size_t len = strlen(machine->name);
	bool found = strncasecmp(host, machine->name, len) == 0 &&
		     (!host[len] || host[len] == '.');

	if (machine->advertise_address)
		strlist_add(&addresses, machine->advertise_address);
	list_static(node, &addresses);
	for (size_t i = 0; i < addresses.count && !found; i++) {
		*strchrnul(addresses.items[i], '/') = '\0';
		found = overlap(span_of(host), span_of(addresses.items[i]));
	}
	return found;
}

/* Without 'endpoint', `serve` takes the address of the machine that bootstraps. */
static void check_endpoint(const struct cluster_document *document, size_t control_planes,
	struct strlist *ret)
{
	const struct tree_node *node = first_machine(document);
	char host[HOST_SIZE];

	(void)host_of(document->endpoint, host);
	for (size_t i = 0; i < document->machine_count; i++, node = node->next) {
		const struct cluster_machine *machine = &document->machines[i];

		if (!(document->endpoint ? is_host_of(host, machine, node)
					 : machine->bootstrap))
			continue;
		strlist_printf(ret,
			"all %zu control planes are behind the address of %s, so the workers lose the API server when that machine is down: set 'endpoint' to %s",
			control_planes, machine->name,
			document->shared.virtual_address.address
				? "the address in 'virtualAddress'"
				: "a load balancer, to a 'virtualAddress', or to a name with 'resolveEndpoint'");
		return;
	}
}

int review_cluster(const struct cluster_document *document, const char *link,
	struct strlist *ret, struct err *err)
{
	const struct cluster_machine *first = document->machines;
	const struct tree_node *node = first_machine(document);
	size_t nodes = 0, control_planes = 0;
	bool names_first = false;
	struct err refusal = ERR_INIT;

	strlist_add_all(ret, &document->warnings);
	if (!document->version)
		return 0;
	for (size_t i = 0; i < document->machine_count; i++) {
		const struct cluster_machine *machine = &document->machines[i];

		nodes += is_member(machine);
		names_first |= tree_child(node, "bootstrap") && machine->bootstrap;
		node = node->next;
		control_planes +=
			is_member(machine) && machine->role == ROLE_NODE_CONTROL_PLANE;
	}
	for (unsigned int i = 0; i < FAMILIES; i++) {
		struct review review =
			review_of(&document->shared, i, IN_CLUSTER_FILE, ret);

		if (check_sizes(&review, document->version, &refusal) < 0)
			strlist_add(ret, refusal.text);
		check_capacity(&review, nodes);
		compare_ranges(&review);
		if (has_docker(document))
			compare_docker(&review);
		compare_site(&review, document, link);
	}
	if (document->serve.range && !document->serve.dns.count &&
		document->shared.addons.core_dns && !document->defaults.network.present)
		strlist_add(ret,
			"the nodes get no name server, and CoreDNS crashes without one: set serve.dhcp.dns. On an isolated network, any unused address will do");
	if (control_planes && first->role == ROLE_NODE_WORKER && is_member(first) &&
		!names_first && !tree_child(first_machine(document), "role"))
		strlist_printf(ret,
			"%s, the first machine, becomes a worker, because it has no 'role' and another machine is a control plane: give it 'role: control-plane' or 'role: worker'",
			first->name);
	if (control_planes && control_planes % 2 == 0)
		strlist_printf(ret,
			"%zu control planes are an even number: etcd needs %zu of them for its quorum, and tolerates no more failures than with %zu; give an odd number of machines 'role: control-plane'",
			control_planes, control_planes / 2 + 1, control_planes - 1);
	if (control_planes > 1 && !document->resolve_endpoint)
		check_endpoint(document, control_planes, ret);
	return OOM_IF(ret->failed, err);
}

/* The ranges in a role that joins may be defaults, and not those of its cluster. */
int review_role(const struct role *role, const struct buf *text, struct strlist *ret,
	struct role_mistakes *mistakes, struct err *err)
{
	const struct role_cluster *cluster = &role->cluster;
	struct review review = review_of(cluster, 0, IN_ROLE, ret);
	struct tree tree CLEANUP(tree_done) = {NULL, NULL};

	TRY(OOM_IF(tree_read(buf_text(text), text->len,
			   &(struct tree_format){.noun = "a role"}, &tree, mistakes) < 0,
		err));
	review.mistakes = mistakes;
	review.node = tree_child(tree_child(tree.root, "cluster"), "networking");
	TRY(check_sizes(&review, cluster->version, err));
	TRY(review_role_ranges(role, err));
	if (cluster->action != ROLE_CLUSTER_BOOTSTRAP && !review.node)
		return 0;
	compare_ranges(&review);
	if (role->node.engine == ROLE_ENGINE_DOCKER)
		compare_docker(&review);
	compare_nodes(&review, cluster->advertise_address, "'advertiseAddress'", NULL);
	compare_static(&review, tree.root, NULL);
	compare_nodes(
		&review, cluster->virtual_address.address, "'virtualAddress'", NULL);
	compare_endpoints(&review, cluster->endpoint, &cluster->endpoints);
	compare_list(&review, &cluster->control_planes, "'controlPlanes'");
	return OOM_IF(ret->failed, err);
}
