/* SPDX-License-Identifier: MIT */
/* When the certificates of a site expire, and which of them are due for renewal (certificates.md). */
#ifndef PROMENADE_SITE_RENDER_EXPIRY_H
#define PROMENADE_SITE_RENDER_EXPIRY_H

#include "kube/pki/pki_expiry.h"
#include "record/record.h"

#define EXPIRY_SERVER_CA RECORD_SITE_TLS "/ca.pem"
#define EXPIRY_SERVER RECORD_SITE_TLS "/server.pem"

/* The certificates of a site directory. Worker credentials are not among them: they last for hours. */
enum { EXPIRY_FILES = 6 };

/* Reads one of the files above, or a CA of pki/. One that is missing or damaged has expires 0. dir_fd may be -1. */
struct expiry expiry_read(int dir_fd, const char *name, int64_t now) MUST_USE;

/* Reads all of them, the CAs first. */
void expiry_read_all(int dir_fd, int64_t now, struct expiry ret[EXPIRY_FILES]);

#endif
