/* SPDX-License-Identifier: MIT */
#include "formats/url.h"

#include <stdio.h>
#include <string.h>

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
