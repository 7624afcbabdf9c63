/* SPDX-License-Identifier: MIT */
/* The boot server's certificate, and the policy by which machines trust it. The policy is an archive behind the
 * initramfs, which the kernel unpacks over it. */
#include <fcntl.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "formats/cpio.h"
#include "host/policy_json.h"
#include "kube/pki/authorities.h"
#include "record/record.h"
#include "site/inputs.h"
#include "site/publish/parts.h"
#include "site/render/expiry.h"

/* Each has a certificate and its key, so that a kill cannot leave one without the other. */
#define CA_PATH EXPIRY_SERVER_CA
#define SERVER_PATH EXPIRY_SERVER
#define NEW_CA_ADVICE                                                                    \
	"rename the directory 'serve/tls' to get a new CA, which each machine trusts only from its next netboot on"
#define DAY_S 86400
#define CA_DAYS 7300

static void authority_done(struct authority *authority)
{
	buf_done(&authority->certificate_pem);
	key_free(&authority->key);
}

static int put_pair(struct site *site, const char *path, const struct issued_pair *pair,
	struct err *err)
{
	struct buf both CLEANUP(secret_done) = BUF_INIT;

	secret_add(&both, pair->certificate.bytes, pair->certificate.len);
	secret_add(&both, pair->key.bytes, pair->key.len);
	site->must_restart = true;
	return site_put(site, path, &both, err);
}

static int make_authority(struct site *site, int64_t now, struct err *err)
{
	const struct certificate_spec spec = {.common_name = "Promenade boot server",
		.ca = true,
		.not_before = now - DAY_S,
		.not_after = now + (int64_t)CA_DAYS * DAY_S};
	struct issued_pair pair CLEANUP(issued_pair_done) = {0};
	struct key *key CLEANUP(key_free) = NULL;

	TRY(key_generate(KEY_EC_P256, &key, err));
	TRY(certificate_issue(&spec, key, NULL, &pair.certificate, err));
	TRY(key_pem(key, &pair.key, err));
	return put_pair(site, CA_PATH, &pair, err);
}

static int load_authority(
	struct site *site, int64_t now, struct authority *ret, struct err *err)
{
	static const char end[] = "-----END CERTIFICATE-----\n";
	struct buf both CLEANUP(secret_done) = BUF_INIT;
	const char *found;

	if (!fs_exists(site->fd, CA_PATH))
		TRY(make_authority(site, now, err));
	TRY(fs_read(site->fd, CA_PATH, FS_TEXT_MAX, &both, err));
	found = strstr(buf_text(&both), end);
	if (!found || key_parse(both.bytes, both.len, CA_PATH, &ret->key, NULL) < 0)
		return err_set(err, E_FORMAT,
			"'%s/" CA_PATH
			"' lacks its certificate or its key: restore it from your backup; or " NEW_CA_ADVICE,
			site->folder);
	TRY(OOM_IF(buf_add(&ret->certificate_pem, both.bytes,
			   (size_t)(found - both.bytes) + strlen(end)) < 0,
		err));
	return certificate_check_authority(
		       &(struct certificate_text){both.bytes, both.len, CA_PATH}, now,
		       err) < 0
		       ? err_wrap(err, "correct this host's clock; or " NEW_CA_ADVICE)
		       : 0;
}

/* For the bare address, so that a boot needs no DNS. Its key lies beside that of the CA, and lasts as long. A renewal
 * keeps the names that an operator has added. */
static int write_certificate(
	struct site *site, const struct authority *ca, int64_t now, struct err *err)
{
	const struct certificate_text authority = {
		ca->certificate_pem.bytes, ca->certificate_pem.len, CA_PATH};
	struct certificate_info old CLEANUP(certificate_info_done) = {.ca = false};
	struct buf both CLEANUP(secret_done) = BUF_INIT;
	struct issued_pair pair CLEANUP(issued_pair_done) = {0};
	char *host = site->host;
	struct certificate_spec spec = {.common_name = host,
		.server = true,
		.addresses = &(struct strlist){.items = &host, .count = 1},
		.not_after = now + (int64_t)CA_DAYS * DAY_S};
	const bool has_address =
		fs_read(site->fd, SERVER_PATH, FS_TEXT_MAX, &both, NULL) == 0 &&
		certificate_read(both.bytes, both.len, SERVER_PATH, &old, NULL) == 0 &&
		strlist_has(&old.addresses, host);

	if (has_address && !expiry_read(site->fd, SERVER_PATH, now).is_due &&
		certificate_check_chain(
			&(struct certificate_text){both.bytes, both.len, SERVER_PATH},
			&authority, now, NULL) == 0)
		return 0;
	if (has_address) {
		spec.addresses = &old.addresses;
		spec.dns = &old.dns;
	}
	TRY(authority_issue(ca, KEY_EC_P256, &spec, &pair, err));
	TRY(put_pair(site, SERVER_PATH, &pair, err));
	if (has_address)
		screen_say(site->screen,
			"renewed '%s/" SERVER_PATH
			"': if you run your own nginx, reload it",
			site->folder);
	return 0;
}

/* What serve needs in addition to the review. All CAs go into one file of the image. */
static int check_policy(
	const struct site *site, const struct policy *policy, struct err *err)
{
	if (policy->require_signature && !site->signing_key)
		return err_set(err, E_TRUST,
			"'require-signature yes' needs the private key by --key");
	if (policy->ca_pem.len > POLICY_FILE_MAX)
		return err_set(err, E_TOO_BIG,
			"the files in 'ca' exceed %u KiB in total: keep only the CAs of your servers there",
			POLICY_FILE_MAX / 1024);
	return 0;
}

static void add_file(struct buf *ret, const char *name, const char *text)
{
	cpio_add(ret, PATH(POLICY_DIR "/%s", name), S_IFREG | 0600, text, strlen(text));
}

/* The policy as the machines get it. The caller policy_done()s ret. */
static int read_policy(const struct site *site, struct policy *ret, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open(site->fd, RECORD_SITE_POLICY, O_DIRECTORY);
	struct strlist strays CLEANUP(strlist_done) = STRLIST_INIT;
	/* A site has that certificate once its policy has been packed. */
	struct policy_review review = {.now = (int64_t)time(NULL),
		.strays = fs_exists(site->fd, SERVER_PATH) ? &strays : NULL};

	if (policy_read(fd, &review, ret, err) < 0 || check_policy(site, ret, err) < 0)
		return err_wrap(err, "policy '%s/policy'", site->folder);
	for (size_t i = 0; i < strays.count; i++)
		screen_say_once(site->screen,
			"warning: policy '%s/policy': a file is skipped: %s",
			site->folder, strays.items[i]);
	/* An editor's backup or the passing of time must not stop a running site. */
	if (review.minor.code)
		screen_say_once(site->screen, "warning: policy '%s/policy': %s",
			site->folder, review.minor.text);
	return OOM_IF(buf_printf(&ret->conf, "\nrole-server %s\n", site->host) < 0 ||
			      strlist_add(&ret->role_servers, site->host) < 0,
		err);
}

/* Cloud VMs have no policy. */
static bool has_live_policy(const struct site *site)
{
	return site->document.shared.update.on_change && site->document.serve.netboot;
}

static int write_live_policy(const struct site *site, struct err *err)
{
	struct policy policy CLEANUP(policy_done) = {.require_signature = false};
	struct buf live CLEANUP(secret_done) = BUF_INIT;

	TRY(read_policy(site, &policy, err));
	TRY(policy_to_json(&policy, &live, err));
	return has_live_policy(site) ? site_put(site, RECORD_SITE_LIVE_POLICY, &live, err)
				     : fs_remove(site->env->sys, site->fd,
					       RECORD_SITE_LIVE_POLICY, err);
}

int site_pack_policy(const struct site *site, struct buf *ret, struct err *err)
{
	struct policy policy CLEANUP(policy_done) = {.require_signature = false};

	TRY(read_policy(site, &policy, err));
	buf_add(ret, "\0\0\0", -ret->len % 4);
	cpio_add(ret, POLICY_DIR "/ca", S_IFDIR | 0755, "", 0);
	cpio_add(ret, POLICY_DIR "/keys", S_IFDIR | 0755, "", 0);
	add_file(ret, "ca/site.pem", buf_text(&policy.ca_pem));
	add_file(ret, "policy.conf", policy.conf.bytes);
	if (policy.client_pem.len)
		add_file(ret, "client.pem", policy.client_pem.bytes);
	for (size_t i = 0; i < policy.keys.count; i++)
		add_file(ret, PATH("keys/site-%zu.pem", i), policy.keys.items[i]);
	cpio_add(ret, "TRAILER!!!", 0, "", 0);
	return 0;
}

int site_write_ca(struct site *site, struct err *err)
{
	struct authority ca CLEANUP(authority_done) = {.key = NULL};

	TRY(load_authority(site, (int64_t)time(NULL), &ca, err));
	return site_put(site, SITE_CA_PATH, &ca.certificate_pem, err);
}

static int write_signing_key(const struct site *site, struct err *err)
{
	struct buf public CLEANUP(buf_done) = BUF_INIT;

	if (!site->signing_key)
		return 0;
	TRY(key_public_pem(site->signing_key, &public, err));
	return site_put(site, RECORD_SITE_POLICY "/keys/serve.pem", &public, err);
}

int site_prepare_policy(struct site *site, struct err *err)
{
	struct policy policy CLEANUP(policy_done) = {.require_signature = false};
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf text CLEANUP(secret_done) = BUF_INIT;

	*site->policy_digest = '\0';
	if (!has_live_policy(site))
		return 0;
	TRY(site_write_ca(site, err));
	TRY(write_signing_key(site, err));
	strlist_add(&paths, RECORD_SITE_POLICY);
	TRY(OOM_IF(fs_glob(site->fd, RECORD_SITE_POLICY "/*", &paths) < 0 ||
			   fs_glob(site->fd, RECORD_SITE_POLICY "/*/*.pem", &paths) < 0,
		err));
	for (size_t i = 0; i < paths.count; i++)
		inputs_follow(site->inputs, PATH("%s/%s", site->folder, paths.items[i]));
	TRY(read_policy(site, &policy, err));
	TRY(policy_to_json(&policy, &text, err));
	return verify_sha256_of(text.bytes, text.len, site->policy_digest, err);
}

int site_write_trust(struct site *site, struct buf *initramfs, struct err *err)
{
	struct authority ca CLEANUP(authority_done) = {.key = NULL};
	const int64_t now = (int64_t)time(NULL);

	TRY(load_authority(site, now, &ca, err));
	TRY(site_put(site, SITE_CA_PATH, &ca.certificate_pem, err));
	TRY(write_signing_key(site, err));
	TRY(write_live_policy(site, err));
	TRY(site_pack_policy(site, initramfs, err));
	/* Last, because after a failure nginx goes on at the address that it had. */
	return write_certificate(site, &ca, now, err);
}
