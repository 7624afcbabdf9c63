/* SPDX-License-Identifier: MIT */
/* The table, and what each row must say on one node: names, addresses, groups. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "formats/url.h"
#include "kube/pki/pki_parts.h"

/* cluster.md#pki. etcd's server certificate is a client's too, because etcd's JSON
 * gateway connects to etcd itself with it. The signer is AUTHORITY_CA where none is
 * named. */
const struct pki_row pki_rows[PKI_ENTRIES] = {
	{.name = "pki/ca", .kind = PKI_AUTHORITY},
	{.name = "pki/apiserver",
		.kind = PKI_LEAF,
		.common_name = "kube-apiserver",
		.server = true,
		.names = PKI_NAMES_API},
	{.name = "pki/apiserver-kubelet-client",
		.kind = PKI_LEAF,
		.common_name = "kube-apiserver-kubelet-client",
		.for_kubelets = true,
		.client = true},
	{.name = "pki/front-proxy-ca",
		.kind = PKI_AUTHORITY,
		.signer = AUTHORITY_FRONT_PROXY},
	{.name = "pki/front-proxy-client",
		.kind = PKI_LEAF,
		.signer = AUTHORITY_FRONT_PROXY,
		.common_name = "front-proxy-client",
		.client = true},
	{.name = "pki/etcd/ca", .kind = PKI_AUTHORITY, .signer = AUTHORITY_ETCD},
	{.name = "pki/etcd/server",
		.kind = PKI_LEAF,
		.signer = AUTHORITY_ETCD,
		.of_node = true,
		.server = true,
		.client = true,
		.names = PKI_NAMES_ETCD},
	{.name = "pki/etcd/peer",
		.kind = PKI_LEAF,
		.signer = AUTHORITY_ETCD,
		.of_node = true,
		.server = true,
		.client = true,
		.names = PKI_NAMES_ETCD},
	{.name = "pki/etcd/healthcheck-client",
		.kind = PKI_LEAF,
		.signer = AUTHORITY_ETCD,
		.common_name = "kube-etcd-healthcheck-client",
		.client = true},
	{.name = "pki/apiserver-etcd-client",
		.kind = PKI_LEAF,
		.signer = AUTHORITY_ETCD,
		.common_name = "kube-apiserver-etcd-client",
		.client = true},
	{.name = "pki/sa", .kind = PKI_SERVICE_ACCOUNT},
	{.name = "admin.conf",
		.kind = PKI_KUBECONFIG,
		.common_name = "kubernetes-admin",
		.organization = PKI_ADMIN_GROUP,
		.client = true},
	{.name = "controller-manager.conf",
		.kind = PKI_KUBECONFIG,
		.common_name = "system:kube-controller-manager",
		.client = true,
		.local = true},
	{.name = "scheduler.conf",
		.kind = PKI_KUBECONFIG,
		.common_name = "system:kube-scheduler",
		.client = true,
		.local = true},
	{.name = "kubelet-client-current.pem",
		.kind = PKI_KUBELET_PEM,
		.common_name = "system:node:",
		.of_node = true,
		.organization = "system:nodes",
		.client = true},
	{.name = "kubelet.conf", .kind = PKI_KUBELET_CONF, .local = true},
};

static int bad_spec(struct err *err, const char *what, const char *text)
{
	return err_set(err, E_FORMAT,
		"make the node's certificates: '%.80s' is no %s; correct it in the role",
		text, what);
}

static void add_unique(struct strlist *list, const char *text)
{
	if (!strlist_has(list, text))
		strlist_add(list, text);
}

/* Adds an address in its canonical form; false: text is no address. */
static bool add_address(struct strlist *list, const char *text)
{
	char canonical[INET6_ADDRSTRLEN];
	uint8_t bytes[16];
	int family = strchr(text, ':') ? AF_INET6 : AF_INET;

	if (inet_pton(family, text, bytes) != 1 ||
		!inet_ntop(family, bytes, canonical, sizeof(canonical)))
		return false;
	add_unique(list, canonical);
	return true;
}

static void add_name_or_address(struct pki_wanted *wanted, const char *text)
{
	if (!add_address(&wanted->addresses, text))
		add_unique(&wanted->dns, text);
}

/* The host of https://HOST:PORT, without the brackets of an IPv6 address. */
static bool host_of(const char *endpoint, char *host, size_t size)
{
	const char *at = endpoint + strlen("https://");
	size_t len;

	if (!str_has_prefix(endpoint, "https://"))
		return false;
	if (*at == '[') {
		at++;
		len = strcspn(at, "]");
		if (at[len] != ']')
			return false;
	} else {
		len = strcspn(at, ":/");
	}
	return len > 0 && (size_t)snprintf(host, size, "%.*s", (int)len, at) < size;
}

static int add_api_names(
	const struct pki_spec *spec, struct pki_wanted *wanted, struct err *err)
{
	char host[254];

	if (!host_of(spec->endpoint, host, sizeof(host)))
		return bad_spec(
			err, "URL of an API server, https://HOST:PORT", spec->endpoint);
	if (!add_address(&wanted->addresses, spec->service_address))
		return bad_spec(err, "IPv4 or IPv6 address", spec->service_address);
	if (!add_address(&wanted->addresses, spec->address))
		return bad_spec(err, "IPv4 or IPv6 address", spec->address);
	add_unique(&wanted->dns, spec->node);
	add_unique(&wanted->dns, "kubernetes");
	add_unique(&wanted->dns, "kubernetes.default");
	add_unique(&wanted->dns, "kubernetes.default.svc");
	strlist_printf(&wanted->dns, "kubernetes.default.svc.%s", spec->dns_domain);
	add_name_or_address(wanted, host);
	if (spec->virtual_address)
		add_name_or_address(wanted, spec->virtual_address);
	for (size_t i = 0; spec->api_names && i < spec->api_names->count; i++)
		add_name_or_address(wanted, spec->api_names->items[i]);
	return 0;
}

static int add_etcd_names(
	const struct pki_spec *spec, struct pki_wanted *wanted, struct err *err)
{
	if (!add_address(&wanted->addresses, spec->address))
		return bad_spec(err, "IPv4 or IPv6 address", spec->address);
	add_unique(&wanted->addresses, "127.0.0.1");
	add_unique(&wanted->addresses, "::1");
	add_unique(&wanted->dns, spec->node);
	add_unique(&wanted->dns, "localhost");
	return 0;
}

/* The API server that a kubeconfig names. */
static bool server_of(
	const struct pki_spec *spec, const struct pki_row *row, char *ret, size_t size)
{
	char own[URL_SERVER_SIZE];

	return str_copy(ret, size,
		row->local ? url_of_server(spec->address, URL_API_PORT, own)
			   : spec->endpoint);
}

int pki_wanted_of(const struct pki_spec *spec, const struct pki_row *row,
	struct pki_wanted *ret, struct err *err)
{
	struct pki_wanted wanted CLEANUP(pki_wanted_done) = {.server = ""};

	if ((size_t)snprintf(wanted.common_name, sizeof(wanted.common_name), "%s%s",
		    row->common_name ? row->common_name : "",
		    row->of_node ? spec->node : "") >= sizeof(wanted.common_name))
		return bad_spec(err, "Node name", spec->node);
	if (!server_of(spec, row, wanted.server, sizeof(wanted.server)))
		return bad_spec(err, "URL of an API server", spec->endpoint);
	wanted.organization =
		row->for_kubelets ? spec->kubelet_client_group : row->organization;
	if (row->names == PKI_NAMES_API)
		TRY(add_api_names(spec, &wanted, err));
	if (row->names == PKI_NAMES_ETCD)
		TRY(add_etcd_names(spec, &wanted, err));
	if (wanted.dns.failed || wanted.addresses.failed)
		return err_errno(err, ENOMEM, "make the node's certificates");
	/* kubeadm sorts names, but not addresses (RemoveDuplicateAltNames). */
	strlist_sort(&wanted.dns);
	*ret = wanted;
	wanted = (struct pki_wanted){.server = ""};
	return 0;
}

void pki_wanted_done(struct pki_wanted *wanted)
{
	strlist_done(&wanted->dns);
	strlist_done(&wanted->addresses);
}
