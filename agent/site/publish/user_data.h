/* SPDX-License-Identifier: MIT */
/* The site's part of `promenade user-data`. cloud-init/user_data.py writes the text. */
#ifndef PROMENADE_SITE_PUBLISH_USER_DATA_H
#define PROMENADE_SITE_PUBLISH_USER_DATA_H

#include "site/site.h"

struct user_data {
	const char *name; /* of the machine or group; may be NULL, which is an error */
	bool renew;       /* replace the token, once the user-data is written */
	int output_fd;
	struct strlist *arguments; /* of the generator; the site's own are appended */
};

/* Checks the roles, puts the agent, the CA and the token into the site directory, and runs the generator. Returns its exit
 * status. Errors: E_NOT_FOUND, E_USAGE, those of site_check_roles() and site_write_ca(). */
int user_data_write(
	struct site *site, struct user_data *request, struct err *err) MUST_USE;

#endif
