/* SPDX-License-Identifier: MIT */
/* The site's part of `promenade user-data`. cloud-init/user_data.py writes the text. */
#ifndef PROMENADE_SITE_CLOUD_USER_DATA_H
#define PROMENADE_SITE_CLOUD_USER_DATA_H

#include "site/serve/site.h"

/* Checks that the cluster file has a cloud VM or a group of instances with this name, which may be NULL. Errors: E_USAGE. */
int user_data_check_name(
	const struct site *site, const char *name, struct err *err) MUST_USE;

/* Puts the agent, the CA and the token of that machine or group into the site directory, and appends the generator's command
 * line to ret. With renew, the token is replaced. Errors: E_NOT_FOUND, E_USAGE, those of site_write_ca(). */
int user_data_prepare(struct site *site, const char *name, bool renew,
	struct strlist *ret, struct err *err) MUST_USE;

#endif
