/* SPDX-License-Identifier: MIT */
/* The checks of role_value.h that are about names of machines and addresses. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "base/str.h"
#include "role/role_value.h"

#define DIGITS "0123456789"
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define ALNUM DIGITS LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* What names that we give are made of, and what names of other hosts may have: many sites
 * have some with an underscore in their DNS. */
#define OWN_NAME DIGITS LOWER "-"
#define HOST_NAME ALNUM "-_"

/* RFC 1123 2.1: parts of these characters with dots between them. */
static bool is_name(const char *text, size_t max, const char *characters)
{
	size_t part;

	if (strlen(text) > max)
		return false;
	for (;; text += part + 1) {
		part = strspn(text, characters);
		if (!part || part > 63 || text[0] == '-' || text[part - 1] == '-')
			return false;
		if (text[part] != '.')
			return !text[part];
	}
}

const char *value_host_name(const char *text)
{
	if (is_name(text, 63, OWN_NAME))
		return NULL;
	return "a host name of at most 63 bytes: a-z, 0-9, hyphens, and dots between parts";
}

const char *value_dns_name(const char *text)
{
	if (is_name(text, 253, OWN_NAME))
		return NULL;
	return "a DNS name: a-z, 0-9, hyphens, and dots between parts";
}

/* Resolvers take a name whose last part is a number for an IPv4 address (WHATWG URL 3.5).
 * Refusing it also finds mistyped addresses. */
static bool ends_in_number(const char *text)
{
	const char *last = strrchr(text, '.');

	last = last ? last + 1 : text;
	return strspn(last, DIGITS) == strlen(last);
}

static bool is_ipv4(const char *text)
{
	struct in_addr address;

	return inet_pton(AF_INET, text, &address) == 1;
}

static bool is_ipv6(const char *text)
{
	struct in6_addr address;

	return inet_pton(AF_INET6, text, &address) == 1;
}

static bool is_host(const char *text)
{
	return is_ipv4(text) || (is_name(text, 253, HOST_NAME) && !ends_in_number(text));
}

const char *value_address(const char *text)
{
	return is_ipv4(text) || is_ipv6(text) ? NULL : "an IPv4 or IPv6 address";
}

const char *value_address_or_name(const char *text)
{
	return is_ipv6(text) || is_host(text) ? NULL : "an address or a host name";
}

const char *value_cidr(const char *text)
{
	static const char wanted[] = "a subnet like 10.244.0.0/16";
	const char *slash = strchr(text, '/');
	char address[64];
	uint64_t bits;

	if (!slash || (size_t)(slash - text) >= sizeof(address))
		return wanted;
	str_copy_bytes(address, sizeof(address), text, (size_t)(slash - text));
	if (!str_to_u64(slash + 1, is_ipv4(address) ? 32 : 128, &bits) ||
		(slash[1] == '0' && slash[2]) || strlen(slash) > 4)
		return wanted;
	return value_address(address) ? wanted : NULL;
}

const char *value_ipv4(const char *text)
{
	return is_ipv4(text) ? NULL : "an IPv4 address";
}

const char *value_ipv4_range(const char *text)
{
	char first[16] = "";
	int len = 0;

	return sscanf(text, "%15[0-9.]-%n", first, &len) != 1 || !len ||
			       value_ipv4(first) || value_ipv4(text + len)
		       ? "two IPv4 addresses, like 10.0.0.100-10.0.0.199"
		       : NULL;
}

const char *value_link_name(const char *text)
{
	size_t len = strspn(text, ALNUM "._-");

	return len && len <= 63 && !text[len] && strchr(ALNUM, *text)
		       ? NULL
		       : "the name of a link: letters, digits, dots, hyphens";
}

const char *value_link_address(const char *text)
{
	return value_cidr(text) ? "an address with its prefix length, like 10.0.0.17/24"
				: NULL;
}

const char *value_link_mac(const char *text)
{
	return strlen(text) == 20 * 3 - 1 &&
			       strspn(text, DIGITS "abcdefABCDEF:") == 20 * 3 - 1
		       ? NULL
		       : value_mac(text);
}

const char *value_destination(const char *text)
{
	return strcmp(text, "default") == 0 || !value_cidr(text) || !value_address(text)
		       ? NULL
		       : "'default', or a subnet like 10.8.0.0/16";
}

const char *value_setting(const char *text)
{
	size_t len = strspn(text, ALNUM "*?~/.,:+_[]!-");

	return len && len <= 255 && !text[len] ? NULL : "one word or a number";
}

static bool is_duration(const char *text, const char *unit)
{
	size_t len = strspn(text, DIGITS);

	return len && len <= 9 && (!text[len] || strcmp(text + len, unit) == 0);
}

const char *value_link_ms(const char *text)
{
	return is_duration(text, "ms") || is_duration(text, "s")
		       ? NULL
		       : "a time like 100 (milliseconds), 100ms or 1s";
}

const char *value_link_seconds(const char *text)
{
	return is_duration(text, "s") ? NULL : "whole seconds, like 4 or 4s";
}

/* Reads HOST[:PORT] at text, HOST being a name, an IPv4 or a bracketed IPv6 address.
 * Returns what follows, or NULL. */
static const char *skip_authority(const char *text, bool *ret_port)
{
	size_t len = *text == '[' ? strcspn(text, "]/?#") : strcspn(text, ":/?#");
	const char *host = text;
	char copy[256], port[6];
	uint64_t number;

	if (*text == '[') {
		host++;
		len--;
		if (host[len] != ']')
			return NULL;
	}
	if (len >= sizeof(copy))
		return NULL;
	str_copy_bytes(copy, sizeof(copy), host, len);
	if (host != text ? !is_ipv6(copy) : !is_host(copy))
		return NULL;
	text = host + len + (host != text);
	*ret_port = *text == ':';
	if (*text != ':')
		return text;
	text++;
	len = strspn(text, DIGITS);
	if (!len || len >= sizeof(port) || *text == '0')
		return NULL;
	str_copy_bytes(port, sizeof(port), text, len);
	return str_to_u64(port, 65535, &number) ? text + len : NULL;
}

/* Path and query of RFC 3986; '%' only before two hex digits. */
static bool is_path_and_query(const char *text)
{
	if (*text && *text != '/' && *text != '?')
		return false;
	for (; *text; text++) {
		if (*text == '%') {
			if (strspn(text + 1, DIGITS "abcdefABCDEF") < 2)
				return false;
		} else if (!strchr(ALNUM "-._~!$&'()*+,;=:@/?", *text)) {
			return false;
		}
	}
	return true;
}

static const char *check_url(const char *text, const char *rest, const char *wanted)
{
	bool has_port;

	if (strlen(text) > ROLE_URL_MAX)
		return "a URL of at most 2048 bytes";
	if (strchr(text, ' '))
		return "a URL without a space; write %20 for one in its path";
	if (memchr(rest, '@', strcspn(rest, "/?#")))
		return "a URL without user name and password; secrets do not belong into a role";
	rest = skip_authority(rest, &has_port);
	if (!rest)
		return wanted;
	if (strchr(rest, '#'))
		return "a URL without '#': a fragment is never sent to the server";
	if (!is_path_and_query(rest))
		return "a URL whose path and query are ASCII with %XX for other bytes";
	return NULL;
}

const char *value_url(const char *text)
{
	static const char wanted[] = "an http:// or https:// URL with a host";

	if (str_has_prefix(text, "https://"))
		return check_url(text, text + 8, wanted);
	if (str_has_prefix(text, "http://"))
		return check_url(text, text + 7, wanted);
	return wanted;
}

const char *value_url_https(const char *text)
{
	static const char wanted[] =
		"an https:// URL with a host: what it delivers is secret";

	if (str_has_prefix(text, "https://"))
		return check_url(text, text + 8, wanted);
	return wanted;
}

static const char *check_host_port(const char *rest, const char *wanted)
{
	bool has_port;

	rest = skip_authority(rest, &has_port);
	return rest && !*rest && has_port ? NULL : wanted;
}

const char *value_endpoint(const char *text)
{
	static const char wanted[] =
		"https://HOST:PORT of the API server, without a path";

	return str_has_prefix(text, "https://") ? check_host_port(text + 8, wanted)
						: wanted;
}

const char *value_syslog(const char *text)
{
	static const char wanted[] = "udp://HOST:PORT or tcp://HOST:PORT";

	return str_has_prefix(text, "udp://") || str_has_prefix(text, "tcp://")
		       ? check_host_port(text + 6, wanted)
		       : wanted;
}

const char *value_cidrs(const char *text)
{
	const char *comma = strchr(text, ',');
	const struct str_path first = str_path("%.*s", (int)strcspn(text, ","), text);

	if (!comma)
		return value_cidr(text);
	if (value_cidr(first.text) || value_cidr(comma + 1) ||
		!strchr(first.text, ':') == !strchr(comma, ':'))
		return "one IPv4 and one IPv6 subnet, like 10.244.0.0/16,fd00:10:244::/56";
	return NULL;
}

const char *value_certificate_name(const char *text)
{
	return value_address_or_name(str_has_prefix(text, "*.") ? text + 2 : text);
}

const char *value_registry(const char *text)
{
	return strlen(text) > 255 || strpbrk(text, "/?") ||
			       value_url_https(PATH("https://%s", text))
		       ? "a host with an optional port, like registry.example.com:5000"
		       : NULL;
}

const char *value_bmc_url(const char *text)
{
	static const char wanted[] =
		"https://HOST for Redfish or ipmi://HOST, without a user or password; the only path allowed is that of a Redfish system";
	const bool is_ipmi = str_has_prefix(text, "ipmi://");
	const char *host, *path;

	if ((!is_ipmi && !str_has_prefix(text, "https://")) || strlen(text) > 200 ||
		strchr(text, '?'))
		return wanted;
	host = strchr(text, '/') + 2;
	path = host + strcspn(host, "/");
	if (strlen(path) > 1 && (is_ipmi || !str_has_prefix(path, "/redfish/")))
		return wanted;
	return *host == '-' || value_url_https(PATH("https://%s", host)) ? wanted : NULL;
}
