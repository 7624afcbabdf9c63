/* SPDX-License-Identifier: MIT */
#include "member/control/survivors.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "crypto/certificate_issuer.h"
#include "kube/etcd/etcd.h"

#define LOOK_MS 10000U

struct probe {
	char host
		[FETCH_HOST_SIZE]; /* an address; or a name, by which a load balancer may route */
	char port[8];
	bool is_etcd;
	int fd; /* while it connects */
	enum { PORT_CLOSED, PORT_OPEN, PORT_SILENT, PORT_FOREIGN, PORT_OURS } found;
};

struct probes {
	struct probe *items;
	size_t count;
};

static void probes_done(struct probes *probes)
{
	for (size_t i = 0; i < probes->count; i++)
		fd_close(&probes->items[i].fd);
	free(probes->items);
}

/* Begins to connect, so that all machines that are down cost one timeout together. */
static int add_probe(struct probes *probes, const struct addrinfo *address,
	const char *host, const char *port, bool is_etcd)
{
	struct probe probe = {.is_etcd = is_etcd, .fd = -1}, *added;
	struct sockaddr_in6 to = {0}; /* sin_port is at the same offset */

	for (size_t i = 0; i < probes->count; i++)
		if (strcmp(probes->items[i].host, host) == 0 &&
			strcmp(probes->items[i].port, port) == 0)
			return 0;
	(void)str_copy(probe.host, sizeof(probe.host), host);
	(void)str_copy(probe.port, sizeof(probe.port), port);
	TRY(array_append(&probes->items, &probes->count, &probe, sizeof(probe)));
	added = &probes->items[probes->count - 1];
	memcpy(&to, address->ai_addr, address->ai_addrlen);
	to.sin6_port = htons((uint16_t)strtoul(port, NULL, 10));
	added->fd =
		socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (added->fd < 0)
		return errno == EAFNOSUPPORT ? 0 : -errno;
	if (connect(added->fd, (struct sockaddr *)&to, address->ai_addrlen) < 0 &&
		errno != EINPROGRESS)
		fd_close(&added->fd);
	return 0;
}

static int add_address(struct probes *probes, const struct addrinfo *address,
	const char *name, const char *port)
{
	char host[FETCH_HOST_SIZE];

	if (getnameinfo(address->ai_addr, address->ai_addrlen, host, sizeof(host), NULL,
		    0, NI_NUMERICHOST) != 0)
		return 0;
	TRY(add_probe(probes, address, host, ETCD_PEER_PORT, true));
	TRY(add_probe(probes, address, host, port, false));
	TRY(add_probe(probes, address, host, URL_API_PORT, false));
	TRY(add_probe(probes, address, host, URL_ETCD_PORT, true));
	return add_probe(probes, address, name, port, false);
}

/* A name that does not resolve is no error: it may not be in DNS before the cluster exists. */
static int add_endpoint(struct probes *probes, const char *url, struct survivor *ret)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	const char *colon = strrchr(url, ':');
	char name[URL_HOST_SIZE], port[8] = "443";
	struct addrinfo *addresses;
	int rc = 0;

	if (colon && !strchr(colon, ']'))
		(void)sscanf(colon, ":%5[0-9]", port);
	if (!url_host(url, name))
		return 0;
	if (getaddrinfo(name, NULL, &hints, &addresses) != 0) {
		(void)str_copy(ret->unresolved, sizeof(ret->unresolved), name);
		return 0;
	}
	for (const struct addrinfo *at = addresses; at && rc == 0; at = at->ai_next)
		rc = add_address(probes, at, name, port);
	freeaddrinfo(addresses);
	return rc;
}

static void await_connections(struct env *env, struct probes *probes)
{
	const uint64_t end = env->now_ms() + LOOK_MS;

	for (size_t i = 0; i < probes->count; i++) {
		struct probe *probe = &probes->items[i];
		struct pollfd wanted = {.fd = probe->fd, .events = POLLOUT};
		const uint64_t now = env->now_ms();

		while (probe->fd >= 0 &&
			poll(&wanted, 1, now < end ? (int)(end - now) : 0) < 0 &&
			errno == EINTR)
			continue;
		if (wanted.revents == POLLOUT)
			probe->found = PORT_OPEN;
		fd_close(&probe->fd);
	}
}

static int identify(
	const struct control_plane *node, struct fetch *fetch, struct probe *probe)
{
	struct buf shown CLEANUP(buf_done) = BUF_INIT;
	char url[URL_SERVER_SIZE];
	const struct fetch_request request = {
		.url = url_of_server(probe->host, probe->port, url),
		.method = "HEAD",
		.stay = true,
		.max_ms = LOOK_MS,
		.certificates = &shown};
	struct fetch_answer answer = {.status = 0};
	const int rc = fetch_status(fetch, &request, &answer, &(struct err)ERR_INIT);

	if (rc == -ENOMEM || shown.failed)
		return -ENOMEM;
	if (certificate_is_issued_by(&shown, &node->authorities.ca.certificate_pem) ||
		certificate_is_issued_by(&shown, &node->authorities.etcd.certificate_pem))
		probe->found = PORT_OURS;
	else if (probe->is_etcd && shown.len)
		probe->found = PORT_FOREIGN;
	/* Not the API port: a load balancer without a backend accepts connections, too. */
	else if (probe->is_etcd && rc == -E_TIMEOUT)
		probe->found = PORT_SILENT;
	return 0;
}

static bool has_foreign_etcd(const struct probes *probes, const char *host)
{
	for (size_t i = 0; i < probes->count; i++)
		if (probes->items[i].found == PORT_FOREIGN &&
			strcmp(probes->items[i].host, host) == 0)
			return true;
	return false;
}

static int identify_all(const struct control_plane *node, struct probes *probes,
	struct survivor *ret, struct err *err)
{
	struct fetch_config config = {.trust = FETCH_TRUST_CLUSTER,
		.unverified = true,
		.user_agent = "promenade",
		.limits = FETCH_LIMITS_DEFAULT};
	struct fetch *fetch CLEANUP(fetch_free) = NULL;

	TRY(fetch_new(node->config->env, &config, &fetch, err));
	for (size_t i = 0; i < probes->count && !*ret->url; i++) {
		struct probe *probe = &probes->items[i];

		TRY(OOM_IF(probe->found == PORT_OPEN && identify(node, fetch, probe) < 0,
			err));
		if (probe->found == PORT_OURS)
			(void)url_of_server(probe->host, probe->port, ret->url);
	}
	for (size_t i = 0; i < probes->count && !*ret->url; i++) {
		const struct probe *probe = &probes->items[i];

		ret->is_silent = probe->found == PORT_SILENT &&
				 !has_foreign_etcd(probes, probe->host);
		if (ret->is_silent)
			(void)url_of_server(probe->host, probe->port, ret->url);
	}
	return 0;
}

int survivors_find(
	const struct control_plane *node, struct survivor *ret, struct err *err)
{
	const struct role_cluster *cluster = &node->config->role->cluster;
	struct env *env = node->config->env;
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	struct probes probes CLEANUP(probes_done) = {NULL, 0};
	const bool was_small = env->small_packets;
	int rc;

	*ret = (struct survivor){.url = ""};
	TRY(api_endpoints(cluster, &urls, err));
	rc = strlist_has(&urls, cluster->endpoint)
		     ? 0
		     : strlist_add(&urls, cluster->endpoint);
	for (size_t i = 0; i < urls.count && rc == 0; i++)
		rc = add_endpoint(&probes, urls.items[i], ret);
	if (rc < 0)
		return err_errno(err, -rc, "look for the cluster");
	if (cluster->control_planes.count) /* they stand for the endpoint's name */
		*ret->unresolved = '\0';
	await_connections(env, &probes);
	/* With large packets a silent server would be reported as a fault of the network. */
	env->small_packets = true;
	rc = identify_all(node, &probes, ret, err);
	env->small_packets = was_small;
	return rc;
}
