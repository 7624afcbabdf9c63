/* SPDX-License-Identifier: MIT */
/* The words of the kernel command line that are the worker's. */
#ifndef PROMENADE_BOOT_BOOT_OPTIONS_H
#define PROMENADE_BOOT_BOOT_OPTIONS_H

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "model/cmdline_network.h"

/* Seconds that a prepared machine asks for its role (design.md#boot-order). */
#define BOOT_ROLEWAIT_S 60U

struct boot_options {
	struct strlist role_urls;
	struct strlist ntp;
	char *report_url;            /* "" when not given */
	char *proxy, *no_proxy;      /* for struct env; NULL when not given */
	char *revision_url, *source; /* NULL when not given */
	unsigned int rolewait_s;
	bool is_by_kexec; /* the installed OS has started this image */
	struct cmdline_network network;
};

/* Reads them; a word that does not parse is said and left out: a typing error must not
 * stop the machine. Caller boot_options_done()s. Errors: -ENOMEM, errno of /proc/cmdline.
 */
int boot_read_options(
	const struct env *env, struct boot_options *options, struct err *err) MUST_USE;

/* Frees; takes a zeroed one. */
void boot_options_done(struct boot_options *options);

#endif
