/* SPDX-License-Identifier: MIT */
/* When the certificates of a site expire, and which of them need attention (serve.md#certificates). */
#ifndef PROMENADE_KUBE_RENDER_EXPIRY_H
#define PROMENADE_KUBE_RENDER_EXPIRY_H

#include <stdint.h>

#include "base/compiler.h"
#include "base/str.h"

#define EXPIRY_TEXT_SIZE 400
#define EXPIRY_SERVER_CA "serve/tls/ca.pem"
#define EXPIRY_SERVER "serve/tls/server.pem"
#define EXPIRY_ADMIN "admin.conf"

/* Times are seconds since the epoch. */
struct expiry {
	char name[64];   /* a file of the site directory, or a machine's name for it */
	int64_t expires; /* 0: there is no such certificate */
	bool is_ca;
	bool is_due; /* a leaf that is past half of its life, and that its CA outlasts */
};

/* The certificates of a site directory. Worker credentials are not among them: they last for hours. */
enum { EXPIRY_FILES = 6 };

/* Reads one of the files above, or a CA of pki/. One that is missing or damaged has expires 0. dir_fd may be -1. */
struct expiry expiry_read(int dir_fd, const char *name, int64_t now) MUST_USE;

/* Reads all of them, the CAs first. */
void expiry_read_all(int dir_fd, int64_t now, struct expiry ret[EXPIRY_FILES]);

/* True for a leaf with less than 90 days left, and for a CA with less than a year. */
bool expiry_is_near(const struct expiry *expiry, int64_t now) MUST_USE;

/* Writes a sentence that says when the certificate expires and, if that is near, what to do. machine is the control
 * plane that has it, or "" for a file of the site directory. Returns ret. */
const char *expiry_describe(const struct expiry *expiry, const char *machine, int64_t now,
	char ret[EXPIRY_TEXT_SIZE]);

#endif
