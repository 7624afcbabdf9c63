/* SPDX-License-Identifier: MIT */
/* The table, and what each row must say on one node: names, addresses, groups. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/certificate_issuer.h"
#include "crypto/pem.h"
#include "crypto/secret.h"
#include "formats/url.h"
#include "kube/pki/kubeconfig.h"
#include "kube/pki/pki_external.h"
#include "kube/pki/pki_parts.h"
#include "kube/pki/pki_stored.h"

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
	{.name = "super-admin.conf",
		.kind = PKI_KUBECONFIG,
		.common_name = "kubernetes-super-admin",
		.organization = "system:masters",
		.client = true,
		.optional = true},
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

const char *pki_row_path(const struct pki_row *row, char ret[PKI_PATH_SIZE])
{
	if (row->kind == PKI_KUBELET_PEM)
		(void)str_copy(ret, PKI_PATH_SIZE, KUBECONFIG_KUBELET_PEM);
	else
		(void)snprintf(ret, PKI_PATH_SIZE, PKI_FOLDER "%s%s", row->name,
			str_has_suffix(row->name, ".conf") ? "" : ".crt");
	return ret;
}

bool pki_row_read(int root_fd, const struct pki_row *row, struct pki_stored *ret)
{
	char path[PKI_PATH_SIZE];

	return pki_stored_read(root_fd, pki_row_path(row, path), ret);
}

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

static void add_names(struct pki_wanted *wanted, const struct strlist *names)
{
	for (size_t i = 0; names && i < names->count; i++)
		add_name_or_address(wanted, names->items[i]);
}

/* True if the operator has chosen the server of a local kubeconfig: a host name, a loopback address,
 * or a port other than the default, such as that of a proxy. */
static bool is_chosen_server(const struct pki_spec *spec, const char *server)
{
	char host[URL_HOST_SIZE];
	struct in_addr address;

	if (strcmp(server, spec->endpoint) == 0 || !url_host(server, host))
		return false;
	return url_is_loopback(server) || !str_has_suffix(server, ":" URL_API_PORT) ||
	       (!strchr(host, ':') && inet_pton(AF_INET, host, &address) != 1);
}

/* Copies the server of a member's kubeconfig to ret, if the kubeconfig keeps that server. admin.conf
 * keeps a loopback address, because whatever provides the endpoint may depend on that file. */
static bool find_kept_server(
	const struct pki_spec *spec, const struct pki_row *row, char *ret, size_t size)
{
	struct pki_stored stored CLEANUP(pki_stored_done) = {.server = ""};
	bool is_kept;

	if (!spec->member || (!row->local && row->kind != PKI_KUBECONFIG))
		return false;
	IGNORE_RESULT(pki_row_read(
		spec->member->root_fd, row, &stored)); /* only the server counts */
	is_kept = row->local ? !spec->member->serves_at_address ||
				       is_chosen_server(spec, stored.server)
			     : url_is_loopback(stored.server);
	return is_kept && *stored.server && str_copy(ret, size, stored.server);
}

/* A kubeconfig that is written again has neither tls-server-name nor insecure-skip-tls-verify. */
static void add_kept_servers(const struct pki_spec *spec, struct pki_wanted *wanted)
{
	char server[sizeof(wanted->server)], host[URL_HOST_SIZE];

	for (size_t i = 0; i < PKI_ENTRIES; i++)
		if (find_kept_server(spec, &pki_rows[i], server, sizeof(server)) &&
			url_host(server, host))
			add_name_or_address(wanted, host);
}

static int add_api_names(
	const struct pki_spec *spec, struct pki_wanted *wanted, struct err *err)
{
	char host[URL_HOST_SIZE];

	if (!url_host(spec->endpoint, host))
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
	add_names(wanted, spec->api_names);
	add_names(wanted, spec->settings ? &spec->settings->api_server.names : NULL);
	add_names(wanted, spec->member ? &spec->member->api_names : NULL);
	add_kept_servers(spec, wanted);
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
	add_names(wanted, spec->member ? &spec->member->etcd_names : NULL);
	return 0;
}

/* The API server that a kubeconfig names. */
static bool server_of(
	const struct pki_spec *spec, const struct pki_row *row, char *ret, size_t size)
{
	const char *port = spec->member ? spec->member->api_port : URL_API_PORT;
	char own[URL_SERVER_SIZE];

	return find_kept_server(spec, row, ret, size) ||
	       str_copy(ret, size,
		       row->local ? url_of_server(spec->address, port, own)
				  : spec->endpoint);
}

/* etcd reads the certificate and the key at each handshake, and they cannot be replaced together. */
static void keep_key(const struct pki_member *member, const struct pki_row *row,
	struct pki_wanted *wanted)
{
	struct buf pem CLEANUP(secret_done) = BUF_INIT;
	char path[PKI_PATH_SIZE];

	(void)snprintf(path, sizeof(path), PKI_FOLDER "%s.key", row->name);
	if (fs_read(member->root_fd, path, PEM_BYTES_MAX, &pem, NULL) == 0)
		IGNORE_RESULT(key_parse(pem.bytes, pem.len, path, &wanted->key,
			NULL)); /* a damaged key is replaced */
}

/* Adds what the member's current certificate says, which may have expired. Clients verify its names.
 * RBAC bindings refer to its subject, which counts only if this CA has issued the certificate. */
static void keep_current(
	const struct pki_spec *spec, const struct pki_row *row, struct pki_wanted *wanted)
{
	const struct buf *ca = &spec->authorities->all[row->signer].certificate_pem;
	struct pki_stored stored CLEANUP(pki_stored_done) = {.server = ""};
	const struct certificate_info *info = &stored.info;

	if ((row->kind != PKI_LEAF && row->kind != PKI_KUBECONFIG) ||
		!pki_row_read(spec->member->root_fd, row, &stored))
		return;
	add_names(wanted, &info->dns);
	add_names(wanted, &info->addresses);
	if (!certificate_is_issued_by(&stored.certificate, ca))
		return;
	if (*info->common_name) {
		(void)str_copy(wanted->common_name, sizeof(wanted->common_name),
			info->common_name);
		strlist_done(&wanted->organizations);
		strlist_add_all(&wanted->organizations, &info->organizations);
	}
	wanted->as_client |= info->client;
	wanted->as_server |= info->server;
	if (row->kind == PKI_LEAF)
		keep_key(spec->member, row, wanted);
}

/* An expired certificate is of no use to anybody, so it is replaced. */
static bool keeps_external(const struct pki_spec *spec, const struct pki_row *row)
{
	struct pki_stored stored CLEANUP(pki_stored_done) = {.server = ""};

	return spec->member && pki_external_read(spec->member->root_fd, row, &stored) &&
	       stored.info.not_after > spec->now;
}

/* While the API server has an external certificate, a kubeconfig keeps the CAs that it trusts. A lost one
 * takes those of the next kubeconfig. */
static void add_trusted(
	const struct pki_spec *spec, const struct pki_row *row, struct buf *ret)
{
	const struct buf *ca = &spec->authorities->ca.certificate_pem;
	bool is_external = false;

	for (size_t i = 0; i < PKI_ENTRIES; i++)
		is_external |= pki_rows[i].names == PKI_NAMES_API &&
			       keeps_external(spec, &pki_rows[i]);
	for (size_t i = 0; is_external && !ret->len && i < PKI_ENTRIES; i++) {
		const struct pki_row *from =
			&pki_rows[((size_t)(row - pki_rows) + i) % PKI_ENTRIES];
		struct pki_stored stored CLEANUP(pki_stored_done) = {.server = ""};

		IGNORE_RESULT(pki_row_read(
			spec->member->root_fd, from, &stored)); /* only the CAs count */
		buf_add_str(ret, buf_text(&stored.trusted));
	}
	if (!ret->len)
		buf_add(ret, ca->bytes, ca->len);
}

int pki_wanted_of(const struct pki_spec *spec, const struct pki_row *row,
	struct pki_wanted *ret, struct err *err)
{
	struct pki_wanted wanted CLEANUP(pki_wanted_done) = {
		.as_server = row->server, .as_client = row->client};
	const char *organization =
		row->for_kubelets ? spec->kubelet_client_group : row->organization;

	if ((size_t)snprintf(wanted.common_name, sizeof(wanted.common_name), "%s%s",
		    row->common_name ? row->common_name : "",
		    row->of_node ? spec->node : "") >= sizeof(wanted.common_name))
		return bad_spec(err, "Node name", spec->node);
	if (!server_of(spec, row, wanted.server, sizeof(wanted.server)))
		return bad_spec(err, "URL of an API server", spec->endpoint);
	if (organization)
		strlist_add(&wanted.organizations, organization);
	if (row->names == PKI_NAMES_API)
		TRY(add_api_names(spec, &wanted, err));
	if (row->names == PKI_NAMES_ETCD)
		TRY(add_etcd_names(spec, &wanted, err));
	if (row->names == PKI_NAMES_ETCD && spec->settings)
		add_names(&wanted, str_has_suffix(row->name, "peer")
					   ? &spec->settings->etcd.peer_names
					   : &spec->settings->etcd.names);
	if (spec->member)
		keep_current(spec, row, &wanted);
	if (row->kind == PKI_KUBECONFIG || row->kind == PKI_KUBELET_CONF)
		add_trusted(spec, row, &wanted.trusted);
	wanted.is_external = keeps_external(spec, row);
	TRY(OOM_IF(wanted.trusted.failed || wanted.dns.failed ||
			   wanted.addresses.failed || wanted.organizations.failed,
		err));
	/* kubeadm sorts names, but not addresses (RemoveDuplicateAltNames). */
	strlist_sort(&wanted.dns);
	*ret = wanted;
	wanted = (struct pki_wanted){.server = ""};
	return 0;
}

void pki_wanted_done(struct pki_wanted *wanted)
{
	key_free(&wanted->key);
	buf_done(&wanted->trusted);
	strlist_done(&wanted->organizations);
	strlist_done(&wanted->dns);
	strlist_done(&wanted->addresses);
}
