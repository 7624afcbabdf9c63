/* SPDX-License-Identifier: MIT */
/* Making the files of the entries that pki_examine() has found missing or wrong. */
#include "kube/pki/pki.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "crypto/certificate_issuer.h"
#include "crypto/secret.h"
#include "kube/pki/kubeconfig.h"
#include "kube/pki/pki_parts.h"
#include "kube/pki/pki_stored.h"

enum key_kind pki_key_kind(enum role_keys keys)
{
	return keys == ROLE_KEYS_RSA_2048 ? KEY_RSA_2048 : KEY_EC_P256;
}

/* Appends a file; bytes move into it. */
static struct pki_file *add_file(struct pki_files *files, const char *name,
	const char *suffix, mode_t mode, struct buf *bytes)
{
	struct pki_file *file = &files->items[files->count++];

	*file = (struct pki_file){.mode = mode, .bytes = buf_move(bytes)};
	(void)snprintf(file->path, sizeof(file->path), "%s%s%s",
		name[0] == '/' ? "" : PKI_FOLDER, name, suffix);
	return file;
}

/* A certificate for a row. ret->key stays empty if the row keeps its key. */
static int issue(const struct pki_spec *spec, const struct pki_row *row,
	const struct pki_wanted *wanted, struct issued_pair *ret, struct err *err)
{
	const struct certificate_spec certificate = {
		.common_name = wanted->common_name,
		.organizations = &wanted->organizations,
		.server = wanted->as_server,
		.client = wanted->as_client,
		.dns = &wanted->dns,
		.addresses = &wanted->addresses,
		.not_after = spec->now + PKI_VALID_S,
	};
	const struct authority *ca = &spec->authorities->all[row->signer];
	const struct certificate_issuer issuer = {
		ca->certificate_pem.bytes, ca->certificate_pem.len, ca->key};
	int rc = wanted->key ? certificate_issue(&certificate, wanted->key, &issuer,
				       &ret->certificate, err)
			     : authority_issue(ca, spec->keys, &certificate, ret, err);

	return rc < 0 ? err_wrap(err, "make '%s'", row->name) : 0;
}

/* A key that all control planes have, with its certificate or public half. */
static int make_shared(const struct pki_spec *spec, const struct pki_row *row,
	const struct pki_wanted *wanted UNUSED, struct pki_files *files, struct err *err)
{
	const struct authorities *shared = spec->authorities;
	bool sa = row->kind == PKI_SERVICE_ACCOUNT;
	const struct buf *text = sa ? &shared->service_account_pub
				    : &shared->all[row->signer].certificate_pem;
	struct buf key CLEANUP(secret_done) = BUF_INIT, copy CLEANUP(buf_done) = BUF_INIT;

	TRY(key_pem(
		sa ? shared->service_account : shared->all[row->signer].key, &key, err));
	TRY(OOM_IF(buf_add(&copy, text->bytes, text->len) < 0, err));
	add_file(files, row->name, ".key", 0600, &key);
	/* kubeadm gives sa.pub the mode of a key. */
	add_file(files, row->name, sa ? ".pub" : ".crt", sa ? 0600 : 0644, &copy);
	return 0;
}

/* The agent cannot issue a certificate of another issuer again, so it keeps a copy with the key. After an
 * interrupted renewal the two no longer match, and the copy exists already. */
static int save_replaced(
	const struct pki_spec *spec, const struct pki_row *row, struct pki_files *files)
{
	struct pki_stored old CLEANUP(pki_stored_done) = {.server = ""};
	struct buf pem CLEANUP(secret_done) = BUF_INIT;
	struct key *key CLEANUP(key_free) = NULL;
	const struct buf *certificate = &old.certificate;
	char path[PKI_PATH_SIZE];

	if (!spec->member || !pki_row_read(spec->member->root_fd, row, &old) ||
		certificate_is_issued_by(certificate,
			&spec->authorities->all[row->signer].certificate_pem))
		return 0;
	(void)snprintf(path, sizeof(path), PKI_FOLDER "%s.key", row->name);
	if (fs_read(spec->member->root_fd, path, FS_TEXT_MAX, &pem, NULL) < 0 ||
		key_parse(pem.bytes, pem.len, path, &key, NULL) < 0 ||
		certificate_key_check(&(struct certificate_text){certificate->bytes,
					      certificate->len, path},
			key, NULL) < 0)
		return 0;
	TRY(secret_add_str(&pem, "\n"));
	TRY(secret_add(&pem, certificate->bytes, certificate->len));
	add_file(files, row->name, ".replaced.pem", 0600, &pem);
	return 0;
}

static int make_leaf(const struct pki_spec *spec, const struct pki_row *row,
	const struct pki_wanted *wanted, struct pki_files *files, struct err *err)
{
	struct issued_pair pair CLEANUP(issued_pair_done) = {0};

	TRY(issue(spec, row, wanted, &pair, err));
	TRY(OOM_IF(save_replaced(spec, row, files) < 0, err));
	if (pair.key.len)
		add_file(files, row->name, ".key", 0600, &pair.key);
	add_file(files, row->name, ".crt", 0644, &pair.certificate);
	return 0;
}

static struct kubeconfig_cluster cluster_of(
	const struct pki_spec *spec, const struct pki_wanted *wanted)
{
	const struct buf *ca = &wanted->trusted;

	return (struct kubeconfig_cluster){
		wanted->server, ca->bytes, ca->len, spec->minor};
}

/* Edits a member's kubeconfig, so that added users and contexts stay. False if the file must be written
 * again, because it is damaged or does not embed its certificates. */
static bool renew_in_place(const struct pki_spec *spec, const struct pki_row *row,
	const struct pki_wanted *wanted, const struct issued_pair *pair, struct buf *ret)
{
	struct kubeconfig old CLEANUP(kubeconfig_done) = {.server = NULL};
	struct kubeconfig new CLEANUP(kubeconfig_done) = {.server = NULL};
	char path[PKI_PATH_SIZE];

	if (spec->member &&
		fs_read(spec->member->root_fd, pki_row_path(row, path), FS_TEXT_MAX, ret,
			NULL) == 0 &&
		kubeconfig_read(buf_text(ret), ret->len, path, &old, NULL) == 0 &&
		kubeconfig_replace(ret, old.server, wanted->server) &&
		kubeconfig_replace_data(ret, &old.ca_pem, &wanted->trusted) &&
		kubeconfig_replace_data(ret, &old.certificate_pem, &pair->certificate) &&
		kubeconfig_replace_data(ret, &old.key_pem, &pair->key) &&
		kubeconfig_read(ret->bytes, ret->len, path, &new, NULL) == 0 &&
		strcmp(new.server, wanted->server) == 0 &&
		strcmp(buf_text(&new.key_pem), pair->key.bytes) == 0)
		return true;
	secret_done(ret);
	return false;
}

static int make_kubeconfig(const struct pki_spec *spec, const struct pki_row *row,
	const struct pki_wanted *wanted, struct pki_files *files, struct err *err)
{
	const struct kubeconfig_cluster cluster = cluster_of(spec, wanted);
	struct issued_pair pair CLEANUP(issued_pair_done) = {0};
	struct buf text CLEANUP(secret_done) = BUF_INIT;

	TRY(issue(spec, row, wanted, &pair, err));
	TRY(OOM_IF(!renew_in_place(spec, row, wanted, &pair, &text) &&
			   kubeconfig_write_user(
				   &cluster, row->common_name, &pair, &text) < 0,
		err));
	add_file(files, row->name, "", 0600, &text);
	return 0;
}

static int make_kubelet_conf(const struct pki_spec *spec, const struct pki_row *row,
	const struct pki_wanted *wanted, struct pki_files *files, struct err *err)
{
	const struct kubeconfig_cluster cluster = cluster_of(spec, wanted);
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(OOM_IF(kubeconfig_write_kubelet(&cluster, &text) < 0, err));
	add_file(files, row->name, "", 0600, &text);
	return 0;
}

/* As kubelet's own store has them: certificate and key in a file that is named by the
 * time ("2006-01-02-15-04-05" in client-go util/certificate/certificate_store.go), and a
 * link to it, absolute as kubelet sees it. kubelet does not renew over a plain file. */
static int make_kubelet_pem(const struct pki_spec *spec, const struct pki_row *row,
	const struct pki_wanted *wanted, struct pki_files *files, struct err *err)
{
	struct issued_pair pair CLEANUP(issued_pair_done) = {0};
	struct buf none = BUF_INIT;
	time_t now = (time_t)spec->now;
	struct pki_file *link;
	struct tm utc;
	char path[sizeof(link->link)];

	if (!gmtime_r(&now, &utc) ||
		!strftime(path, sizeof(path),
			"/var/lib/kubelet/pki/kubelet-client-%Y-%m-%d-%H-%M-%S.pem",
			&utc))
		return err_set(err, E_BUG, "make '%s': no such time", row->name);
	TRY(issue(spec, row, wanted, &pair, err));
	TRY(OOM_IF(secret_add(&pair.certificate, pair.key.bytes, pair.key.len) < 0, err));
	add_file(files, path, "", 0600, &pair.certificate);
	link = add_file(files, KUBECONFIG_KUBELET_PEM, "", 0777, &none);
	(void)str_copy(link->link, sizeof(link->link), path);
	return 0;
}

typedef int (*maker)(const struct pki_spec *spec, const struct pki_row *row,
	const struct pki_wanted *wanted, struct pki_files *files, struct err *err);

static const maker makers[] = {
	[PKI_AUTHORITY] = make_shared,
	[PKI_SERVICE_ACCOUNT] = make_shared,
	[PKI_LEAF] = make_leaf,
	[PKI_KUBECONFIG] = make_kubeconfig,
	[PKI_KUBELET_PEM] = make_kubelet_pem,
	[PKI_KUBELET_CONF] = make_kubelet_conf,
};

int pki_make(const struct pki_spec *spec, const struct pki_state *state,
	struct pki_files *ret, struct err *err)
{
	struct pki_files files CLEANUP(pki_files_done) = {.count = 0};

	for (size_t i = 0; i < PKI_ENTRIES; i++) {
		struct pki_wanted wanted CLEANUP(pki_wanted_done) = {.server = ""};

		if (!state->reason[i])
			continue;
		TRY(pki_wanted_of(spec, &pki_rows[i], &wanted, err));
		TRY(makers[pki_rows[i].kind](spec, &pki_rows[i], &wanted, &files, err));
	}
	*ret = files;
	files.count = 0;
	return 0;
}

void pki_files_done(struct pki_files *files)
{
	for (size_t i = 0; i < files->count; i++)
		secret_done(&files->items[i].bytes);
	files->count = 0;
}
