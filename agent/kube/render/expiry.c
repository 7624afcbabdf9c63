/* SPDX-License-Identifier: MIT */
#include "kube/render/expiry.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "kube/pki/kubeconfig.h"
#include "kube/pki/pki.h"

#define DAY_S ((int64_t)86400)
#define LEAF_NEAR_S (90 * DAY_S)
#define CA_NEAR_S (365 * DAY_S)

static const struct file {
	const char *name, *issuer;
} files[EXPIRY_FILES] = {{"pki/ca.crt", NULL}, {"pki/front-proxy-ca.crt", NULL},
	{"pki/etcd/ca.crt", NULL}, {EXPIRY_SERVER_CA, NULL}, {EXPIRY_ADMIN, "pki/ca.crt"},
	{EXPIRY_SERVER, EXPIRY_SERVER_CA}};

static int read_certificate(int dir_fd, const char *name, struct certificate_info *ret)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	struct kubeconfig config CLEANUP(kubeconfig_done) = {.document = NULL};
	const struct buf *pem = &text;

	TRY(fs_read(dir_fd, name, FS_TEXT_MAX, &text, NULL));
	if (strcmp(name, EXPIRY_ADMIN) == 0) {
		TRY(kubeconfig_read(buf_text(&text), text.len, name, &config, NULL));
		pem = &config.certificate_pem;
	}
	return certificate_read(buf_text(pem), pem->len, name, ret, NULL);
}

/* A leaf's notBefore is its CA's, so it does not tell when the leaf was issued. admin.conf is issued for a year, and
 * the boot server's certificate for as long as its CA lasts. */
static int64_t half_life_s(const struct file *file, const struct certificate_info *info)
{
	const int64_t life_s = info->not_after - info->not_before;

	return strcmp(file->name, EXPIRY_SERVER) == 0 && life_s > PKI_VALID_S
		       ? life_s / 2
		       : PKI_VALID_S / 2;
}

static struct expiry read_file(int dir_fd, const struct file *file, int64_t now)
{
	struct certificate_info info CLEANUP(certificate_info_done) = {.ca = false},
				     issuer CLEANUP(certificate_info_done) = {
					     .ca = false};
	struct expiry expiry = {.is_ca = !file->issuer};

	(void)str_copy(expiry.name, sizeof(expiry.name), file->name);
	if (dir_fd < 0 || read_certificate(dir_fd, file->name, &info) < 0)
		return expiry;
	expiry.expires = info.not_after;
	expiry.is_due = file->issuer && info.not_after - now < half_life_s(file, &info) &&
			read_certificate(dir_fd, file->issuer, &issuer) == 0 &&
			issuer.not_after > info.not_after;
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

bool expiry_is_near(const struct expiry *expiry, int64_t now)
{
	return expiry->expires &&
	       expiry->expires - now < (expiry->is_ca ? CA_NEAR_S : LEAF_NEAR_S);
}

static const char *find_remedy(const struct expiry *expiry, const char *machine)
{
	if (expiry->is_ca)
		return "A CA is not renewed automatically: see serve.md, \"Certificates\"";
	if (*machine)
		return "It was not renewed in time: 'promenade status' on that machine says why, and a netboot renews it";
	return expiry->is_due
		       ? "It could not be renewed: correct the error that 'promenade serve' has printed"
		       : "It cannot be renewed beyond the expiry of its CA";
}

const char *expiry_describe(const struct expiry *expiry, const char *machine, int64_t now,
	char ret[EXPIRY_TEXT_SIZE])
{
	const time_t expires = (time_t)expiry->expires;
	const bool is_near = expiry_is_near(expiry, now);
	char date[16] = "";
	struct tm utc;

	if (gmtime_r(&expires, &utc))
		(void)strftime(date, sizeof(date), "%Y-%m-%d", &utc);
	(void)snprintf(ret, EXPIRY_TEXT_SIZE, "%s '%s'%s%s %s on %s%s%s",
		expiry->is_ca ? "the CA" : "the certificate", expiry->name,
		*machine ? " of " : "", machine,
		expiry->expires > now ? "expires" : "expired", date, is_near ? ". " : "",
		is_near ? find_remedy(expiry, machine) : "");
	return ret;
}
