/* SPDX-License-Identifier: MIT */
/*
 * The policy: what this image trusts. It is in the image alone (/promenade/policy), and
 * no word of the kernel command line widens it (design.md#trust). Its files and the
 * words of policy.conf are in promenade(8), POLICY.
 */
#ifndef PROMENADE_HOST_POLICY_H
#define PROMENADE_HOST_POLICY_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"

#define POLICY_DIR "promenade/policy"
#define POLICY_FILE_MAX (256U * 1024U)

struct policy {
	struct buf ca_pem;     /* all CAs, concatenated; empty: no HTTPS is possible */
	struct strlist keys;   /* PEM text of each signing key */
	struct buf client_pem; /* secret: never printed */
	struct strlist role_servers; /* hosts that may give an unsigned role over HTTPS;
					empty: all that ca_pem vouches for */
	struct strlist os_cmdline;   /* more names for cmdline_for_os() */
	struct buf conf;             /* policy.conf without its comments */
	bool require_signature;
	bool unsigned_http;
	bool unsigned_injected;
};

/* How a role came. */
enum policy_origin {
	POLICY_ORIGIN_HTTPS, /* the server's certificate was checked against ca/ */
	POLICY_ORIGIN_HTTP,
	POLICY_ORIGIN_INJECTED, /* file by iPXE, SMBIOS, fw_cfg */
	POLICY_ORIGIN_LOCAL     /* named by the person at the command line, or kept on the
				   root */
};

/* Reads the policy below env->run_fd; a missing directory is the strictest policy with no
 * CA. ret: caller policy_done()s. Errors: E_FORMAT with file and line; errno. */
int policy_load(struct env *env, struct policy *ret, struct err *err) MUST_USE;

/* The checks of a policy before it goes into an image. */
struct policy_review {
	int64_t now;
	struct err
		minor; /* an expired CA, or an ignored file such as an editor's backup */
	/* NULL, or gets a message for each stray file, which is then skipped instead of being refused or noted in minor. */
	struct strlist *strays;
};

/* Reads the directory that is open as fd; messages name paths beneath it. With review, which may be NULL, it also
 * refuses unknown and unusable files, invalid values and private keys. Errors: E_FORMAT, E_TRUST, E_TOO_BIG, errno. */
int policy_read(int fd, struct policy_review *review, struct policy *ret,
	struct err *err) MUST_USE;

/* True for a host of role_servers, however it is written in a URL (fetch_url_host()): of a
 * site's CA every node may have a certificate. Without any, that certificate has to do. */
bool policy_names_server(const struct policy *policy, const char *host) MUST_USE;

/* Whether a role of this origin, signed by a key of the policy or not, is allowed. host gave
 * it, for POLICY_ORIGIN_HTTPS alone.
 * Errors: E_TRUST, saying what the policy asks for and how to give it. */
int policy_allows(const struct policy *policy, enum policy_origin origin,
	const char *host, bool is_signed, struct err *err) MUST_USE;

/* Succeeds when signature is a detached one of bytes by a key of the policy. Errors: E_TRUST;
 * E_FORMAT when the policy has no key, or a wrong one; -ENOMEM. */
int policy_check_signature(const struct policy *policy, const struct buf *signature,
	const struct buf *bytes, struct err *err) MUST_USE;

/* Frees all; takes a zeroed one. The client key is wiped. */
void policy_done(struct policy *policy);

#endif
