/* SPDX-License-Identifier: MIT */
#include "formats/url.h"

#include <stdio.h>
#include <string.h>

#include "base/str.h"

const char *url_of_server(const char *host, const char *port, char ret[URL_SERVER_SIZE])
{
	(void)snprintf(ret, URL_SERVER_SIZE,
		strchr(host, ':') ? "https://[%s]:%s" : "https://%s:%s", host, port);
	return ret;
}

const char *url_at_port(const char *url, const char *port, char ret[URL_SERVER_SIZE])
{
	const char *colon = strrchr(url, ':');

	(void)snprintf(ret, URL_SERVER_SIZE, "%.*s:%s", (int)(colon ? colon - url : 0),
		url, port);
	return ret;
}

bool url_host(const char *url, char ret[URL_HOST_SIZE])
{
	const char *at;
	size_t len;

	if (!str_has_prefix(url, "https://"))
		return false;
	at = url + strlen("https://");
	if (*at == '[') {
		at++;
		len = strcspn(at, "]");
		if (at[len] != ']')
			return false;
	} else {
		len = strcspn(at, ":/");
	}
	return len > 0 &&
	       snprintf(ret, URL_HOST_SIZE, "%.*s", (int)len, at) < URL_HOST_SIZE;
}

bool url_is_loopback(const char *url)
{
	char host[URL_HOST_SIZE];

	return url_host(url, host) &&
	       (str_has_prefix(host, "127.") || strcmp(host, "::1") == 0 ||
		       strcmp(host, "localhost") == 0);
}
