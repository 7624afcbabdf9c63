/* SPDX-License-Identifier: MIT */
#include "site/render/expiry.h"

#include <string.h>

#include "record/record.h"

static const struct file {
	const char *name, *issuer;
} files[EXPIRY_FILES] = {{RECORD_SITE_PKI "/ca.crt", NULL},
	{RECORD_SITE_PKI "/front-proxy-ca.crt", NULL},
	{RECORD_SITE_PKI "/etcd/ca.crt", NULL}, {EXPIRY_SERVER_CA, NULL},
	{RECORD_SITE_ADMIN, RECORD_SITE_PKI "/ca.crt"},
	{EXPIRY_SERVER, EXPIRY_SERVER_CA}};

/* A leaf's notBefore is its CA's, so it does not tell when the leaf was issued. admin.conf is issued for a year, and
 * the boot server's certificate for as long as its CA lasts. */
static int64_t half_life_s(const struct expiry *leaf)
{
	return strcmp(leaf->name, EXPIRY_SERVER) == 0 && leaf->life_s > PKI_VALID_S
		       ? leaf->life_s / 2
		       : PKI_RENEW_S;
}

static struct expiry read_file(int dir_fd, const struct file *file, int64_t now)
{
	struct expiry expiry =
		expiry_of_file(dir_fd, file->name, file->name, !file->issuer);

	expiry.is_due = file->issuer && expiry.expires &&
			expiry.expires - now < half_life_s(&expiry) &&
			expiry_of_file(dir_fd, file->issuer, file->issuer, true).expires >
				expiry.expires;
	return expiry;
}

struct expiry expiry_read(int dir_fd, const char *name, int64_t now)
{
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		if (strcmp(files[i].name, name) == 0)
			return read_file(dir_fd, &files[i], now);
	return (struct expiry){.expires = 0};
}

void expiry_read_all(int dir_fd, int64_t now, struct expiry ret[EXPIRY_FILES])
{
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		ret[i] = read_file(dir_fd, &files[i], now);
}
