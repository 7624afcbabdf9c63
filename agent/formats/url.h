/* SPDX-License-Identifier: MIT */
/* URLs of a cluster's servers: "https://HOST:PORT", with brackets around an IPv6 address. */
#ifndef PROMENADE_FORMATS_URL_H
#define PROMENADE_FORMATS_URL_H

#include <stdbool.h>

#define URL_HOST_SIZE 254
#define URL_SERVER_SIZE 272 /* for a name of 253 bytes */
#define URL_API_PORT "6443"
#define URL_ETCD_PORT "2379"

/* Writes the URL of the server at an address or a name to ret, and returns ret. What does not
 * fit is cut. */
const char *url_of_server(const char *host, const char *port, char ret[URL_SERVER_SIZE]);

/* The same for the host of another such URL, which must have a port. */
const char *url_at_port(const char *url, const char *port, char ret[URL_SERVER_SIZE]);

/* Writes the host of such a URL to ret, without the brackets of an IPv6 address. The port is
 * optional. Returns false if url is not an HTTPS URL or its host is too long. */
bool url_host(const char *url, char ret[URL_HOST_SIZE]);

/* True if the host of such a URL is a loopback address or "localhost". */
bool url_is_loopback(const char *url);

#endif
