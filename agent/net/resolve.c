/* SPDX-License-Identifier: MIT */
/*
 * getaddrinfo() of the whole program, libcurl's calls included: the linker puts this one
 * in the place of the libc's (--wrap in the Makefile). musl asks the name servers for
 * IPv4 and IPv6 addresses at once, and what goes wrong with either question is the result
 * of both (name_from_dns() in its lookup_name.c). Many firewalls and name servers refuse
 * or drop the question for IPv6, and answer the other one.
 *
 * It also searches the domains of resolv.conf as glibc does. musl stops at the first one for
 * which a server refuses to answer, and never searches for a name that has a dot.
 *
 * And musl asks all servers at once, so that a public one may deny a name before the site's own
 * has answered. Each one is therefore asked alone at last.
 */
#include "net/resolve.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <resolv.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "base/be.h"
#include "base/compiler.h"
#include "base/fs.h"
#include "base/str.h"
#include "base/wait.h"

/* A question that nobody answers costs 2 s (config_write_resolver()), and a connection has
 * 15 s in all. */
#define SEARCH_MS 8000U
#define ONE_SERVER_MS 1000
#define AGAIN_MS 500 /* the server has the answer in its cache by then */

int __real_getaddrinfo(const char *host, const char *service,
	const struct addrinfo *hints, struct addrinfo **ret);
int __wrap_getaddrinfo(const char *host, const char *service,
	const struct addrinfo *hints, struct addrinfo **ret);

/* True with an IPv6 address that reaches beyond the link. */
static bool has_ipv6(void)
{
	struct ifaddrs *all = NULL;
	bool found = false;

	if (getifaddrs(&all) < 0)
		return true;
	for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
		const struct sockaddr_in6 *address = (const void *)one->ifa_addr;

		if (address && address->sin6_family == AF_INET6)
			found |= !IN6_IS_ADDR_LINKLOCAL(&address->sin6_addr) &&
				 !IN6_IS_ADDR_LOOPBACK(&address->sin6_addr);
	}
	freeifaddrs(all);
	return found;
}

void resolve_read(const char *word, char ret[RESOLVE_LINE_MAX])
{
	FILE *file = fopen("/etc/resolv.conf", "re"); /* as the C library does */
	char line[RESOLVE_LINE_MAX], key[16], value[RESOLVE_LINE_MAX];
	size_t used = 0;

	ret[0] = '\0';
	while (file && fgets(line, sizeof(line), file))
		if (sscanf(line, "%15s %511[^#;\n]", key, value) == 2 &&
			strcmp(key, word) == 0 &&
			used + strlen(value) + 2 <= RESOLVE_LINE_MAX)
			used += (size_t)snprintf(ret + used, RESOLVE_LINE_MAX - used,
				"%s%s", used ? " " : "", value);
	if (file)
		(void)fclose(file);
}

/* Asks one server. Returns the length of its answer, 0 without one; ret_at: where the
 * records begin. RFC 1035 4.1 has the messages. */
static ssize_t ask_server(const char *address, const char *host, int type, int wait_ms,
	uint8_t answer[NS_PACKETSZ], ssize_t *ret_at)
{
	const struct addrinfo hints = {
		.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_DGRAM};
	int fd CLEANUP(fd_close) = -1;
	uint8_t query[NS_PACKETSZ];
	struct addrinfo *server;
	ssize_t len = 0, at = res_mkquery(ns_o_query, host, ns_c_in, type, NULL, 0, NULL,
				 query, sizeof(query));

	if (at < 0 || __real_getaddrinfo(address, "53", &hints, &server) != 0)
		return 0;
	fd = socket(server->ai_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd >= 0 && connect(fd, server->ai_addr, server->ai_addrlen) == 0 &&
		send(fd, query, (size_t)at, 0) >= 0 &&
		poll(&(struct pollfd){fd, POLLIN, 0}, 1, wait_ms) > 0)
		len = recv(fd, answer, NS_PACKETSZ, 0);
	freeaddrinfo(server);
	*ret_at = at;
	return len >= at && memcmp(answer, query, 2) == 0 ? len : 0;
}

bool resolve_is_answered(const char *host)
{
	char servers[RESOLVE_LINE_MAX], *others = servers;
	uint8_t answer[NS_PACKETSZ];
	ssize_t at;

	resolve_read("nameserver", servers);
	for (int i = 0; i < MAXNS && others; i++)
		if (ask_server(strsep(&others, " "), host, ns_t_a, AGAIN_MS, answer, &at))
			return true;
	return false;
}

/* getaddrinfo() by one server, for one address. */
static int ask_one(const char *server, const char *host, const char *service,
	const struct addrinfo *hints, struct addrinfo **ret)
{
	int type = hints->ai_family == AF_INET ? ns_t_a : ns_t_aaaa;
	char text[INET6_ADDRSTRLEN];
	uint8_t answer[NS_PACKETSZ];
	ssize_t at = 0, len = ask_server(server, host, type, ONE_SERVER_MS, answer, &at);

	if (!len)
		return EAI_AGAIN;
	/* The records follow the question; aliases come before the address. */
	for (int left = answer[7]; left > 0 && at < len; left--) {
		int name = dn_skipname(answer + at, answer + len), size;
		const uint8_t *record = answer + at + name;

		if (name < 0 || at + name + NS_RRFIXEDSZ > len)
			break;
		size = be_read16(record + 8);
		at += name + NS_RRFIXEDSZ + size;
		if (at <= len && be_read16(record) == type &&
			size == (type == ns_t_a ? NS_INADDRSZ : NS_IN6ADDRSZ) &&
			inet_ntop(hints->ai_family, record + NS_RRFIXEDSZ, text,
				sizeof(text)))
			return __real_getaddrinfo(text, service, hints, ret);
	}
	return EAI_NONAME;
}

/* getaddrinfo() by each of several servers alone, until one knows the name. */
static int ask_each(const char *host, const char *service, const struct addrinfo *hints,
	struct addrinfo **ret)
{
	char servers[RESOLVE_LINE_MAX], *others = servers;

	resolve_read("nameserver", servers);
	if (!strchr(servers, ' '))
		return EAI_NONAME;
	for (int i = 0; i < MAXNS && others; i++)
		if (ask_one(strsep(&others, " "), host, service, hints, ret) == 0)
			return 0;
	return EAI_NONAME;
}

/* Asks for the name as it is, then in each domain until end_ms. */
static int look_up(const char *host, const char *service, const struct addrinfo *hints,
	bool alone, uint64_t end_ms, struct addrinfo **ret)
{
	int (*ask)(const char *, const char *, const struct addrinfo *,
		struct addrinfo **) = alone ? ask_each : __real_getaddrinfo;
	char name[256], search[RESOLVE_LINE_MAX] = "", *domains = search;
	int code = ask(host, service, hints, ret);

	/* Neither an IPv6 address nor a name that ends in a dot is searched for. */
	if (code != 0 && host && !strchr(host, ':') && !str_has_suffix(host, "."))
		resolve_read("search", search);
	for (char *domain; code != 0 && (domain = strsep(&domains, " \t"));)
		if (*domain && wait_now_ms() < end_ms &&
			snprintf(name, sizeof(name), "%s.%s.", host, domain) <
				(int)sizeof(name) &&
			ask(name, service, hints, ret) == 0)
			return 0;
	return code;
}

int __wrap_getaddrinfo(const char *host, const char *service,
	const struct addrinfo *hints, struct addrinfo **ret)
{
	static const int families[] = {AF_UNSPEC, AF_INET, AF_INET6};
	struct addrinfo asked = hints ? *hints : (struct addrinfo){0};
	/* Without IPv6 nothing is lost by asking for IPv4 alone first, and a question
	 * that is dropped costs the whole timeout. */
	size_t first = has_ipv6() ? 0 : 1;
	uint64_t end_ms = wait_now_ms() + SEARCH_MS;
	int code = 0;

	if (asked.ai_family != AF_UNSPEC)
		return look_up(host, service, hints, false, end_ms, ret);
	for (size_t i = first; i < ARRAY_LEN(families); i++) {
		int failed;

		asked.ai_family = families[i];
		failed = look_up(host, service, &asked, false, end_ms, ret);
		if (failed == 0)
			return 0;
		if (i == first)
			code = failed;
	}
	if (code != EAI_NONAME || !host || asked.ai_flags & AI_NUMERICHOST)
		return code;
	for (size_t i = 1; i < ARRAY_LEN(families); i++) {
		asked.ai_family = families[i];
		if (look_up(host, service, &asked, true, end_ms, ret) == 0)
			return 0;
	}
	return code;
}
