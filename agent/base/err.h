/* SPDX-License-Identifier: MIT */
/*
 * The error record: a code and a text of fixed size, so that reporting an error allocates
 * nothing. Codes below 1000 are errno values; ours start at 1000. Whether to try again and
 * the exit status follow from the class of a code, never from the text.
 */
#ifndef PROMENADE_BASE_ERR_H
#define PROMENADE_BASE_ERR_H

#include <errno.h>

#include "base/compiler.h"

/* Each code with its class. promenade(8) has the remedies, in the same order. */
/* clang-format off */
#define ERR_CODES(ROW) \
	ROW(E_USAGE, USAGE) /* the command line is wrong */ \
	ROW(E_ROLE, USAGE) /* the role document does not parse or is refused */ \
	ROW(E_ROLE_MATCH, USAGE) /* the role is for another machine */ \
	ROW(E_ROLE_SERIAL, USAGE) /* the role is older than one accepted before */ \
	ROW(E_ROLE_EXPIRED, USAGE) /* the role's notAfter has passed */ \
	ROW(E_TRUST, OPERATOR) /* signature or authentication policy refuses */ \
	ROW(E_NOT_YET, RETRY) /* the server answers "not yet": 404, 408, 412, 425, 429, 5xx */ \
	ROW(E_HTTP, OPERATOR) /* the server refuses: 401, 403, other 4xx */ \
	ROW(E_NET, RETRY) /* no route, no answer, name not found, connection cut */ \
	ROW(E_TLS, OPERATOR) /* certificate or handshake */ \
	ROW(E_TOO_BIG, OPERATOR) /* a limit of size, depth or count is exceeded */ \
	ROW(E_TIMEOUT, RETRY) /* a deadline has passed */ \
	ROW(E_DIGEST, OPERATOR) /* SHA-256 differs from the role's */ \
	ROW(E_ARCHIVE, OPERATOR) /* an archive entry or format is refused */ \
	ROW(E_FORMAT, OPERATOR) /* a file of the installed OS is not what it must be */ \
	ROW(E_KERNEL, CHECK) /* the kernel is refused by a check */ \
	ROW(E_NIC, CHECK) /* a NIC is refused by a check */ \
	ROW(E_CHECK, CHECK) /* another machine check refuses */ \
	ROW(E_ROOT, OPERATOR) /* the installed OS cannot be found or mounted */ \
	ROW(E_INSTALL, OPERATOR) /* a person must decide about a disk, or the image does not fit it */ \
	ROW(E_UNSUPPORTED, OPERATOR) /* asked for what this agent does not do */ \
	ROW(E_VERIFY, BUG) /* a step was applied and its check still says no */ \
	ROW(E_CHILD, OPERATOR) /* a child process failed or was killed */ \
	ROW(E_UNAUTHORIZED, OPERATOR) /* the cluster does not accept the credential: HTTP 401 */ \
	ROW(E_FORBIDDEN, OPERATOR) /* the cluster's RBAC or admission refuses: HTTP 403 */ \
	ROW(E_NOT_FOUND, OPERATOR) /* the cluster has no such object or member: HTTP 404 */ \
	ROW(E_EXISTS, OPERATOR) /* the cluster has the object already: HTTP 409 AlreadyExists */ \
	ROW(E_CONFLICT, RETRY) /* the object was changed meanwhile, or contradicts another: HTTP 409 */ \
	ROW(E_INVALID, OPERATOR) /* the cluster refuses the object as it is: HTTP 400, 422 */ \
	ROW(E_SEALED, OPERATOR) /* a secret is not sealed, or not to this machine */ \
	ROW(E_NEWER, OPERATOR) /* a newer release wrote the record, role or capture */ \
	ROW(E_REFUSED, BUG) /* an effect was attempted where none is allowed (plan) */ \
	ROW(E_BUG, BUG) /* cannot happen */
/* clang-format on */

#define ERR_ENUMERATOR(code, class) code,
enum err_code { E_BEFORE_FIRST = 999, ERR_CODES(ERR_ENUMERATOR) E_LAST };
#define E_FIRST (E_BEFORE_FIRST + 1)

enum err_class {
	ERR_CLASS_RETRY,    /* may pass by itself: try again after a pause */
	ERR_CLASS_OPERATOR, /* a person must fix something */
	ERR_CLASS_CHECK,    /* the machine is refused by a check */
	ERR_CLASS_USAGE,    /* usage or a bad role */
	ERR_CLASS_BUG
};

#define ERR_TEXT_MAX 512

/* code is 0 or negative (-errno or -E_*); text is one line as str_show() makes it. */
struct err {
	int code;
	char text[ERR_TEXT_MAX];
};

#define ERR_INIT                                                                         \
	{                                                                                \
		0                                                                        \
	}

/* Records code (positive errno or E_*) and a text of one line, "action object: why; what
 * to do", in place of what err held. err may be NULL. Returns the negative code. */
int err_set(struct err *err, int code, const char *fmt, ...) PRINTF(3, 4);

/* As err_set() with ": " and strerror(code) appended; code is an errno. */
int err_errno(struct err *err, int code, const char *fmt, ...) PRINTF(3, 4);

/* Records that memory ran out in the calling function, and is -ENOMEM. */
#define ERR_OOM(err) ((void)err_errno(err, ENOMEM, "%s", __func__), -ENOMEM)
/* The same if an allocation has failed, and otherwise 0. */
#define OOM_IF(has_failed, err) ((has_failed) ? ERR_OOM(err) : 0)

/* Puts "context: " in front of the text; the code stays, and a text that grows too long is
 * cut at its end. Returns err->code; without err, which had the code, -E_BUG. */
int err_wrap(struct err *err, const char *fmt, ...) PRINTF(2, 3);

/* Class of a code, positive or negative. An errno without a row in err.c is
 * ERR_CLASS_OPERATOR. */
enum err_class err_class(int code) MUST_USE;

/* Short stable name for logs and JSON: "E_DIGEST", "ENOENT". Static storage. */
const char *err_name(int code) MUST_USE;

/* Exit status for a code, by its class (design.md#exit-status). */
int err_exit_status(int code) MUST_USE;

#endif
