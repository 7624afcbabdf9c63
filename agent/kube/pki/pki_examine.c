/* SPDX-License-Identifier: MIT */
/* Which files of a node's PKI are good. A reason says what is wrong, never what a file
 * holds. */
#include <string.h>

#include "base/fs.h"
#include "crypto/pem.h"
#include "crypto/secret.h"
#include "kube/pki/kubeconfig.h"
#include "kube/pki/pki_parts.h"

/* kubelet renews its own certificate. One with less time left is made anew, because
 * kubelet might not be up before it expires. */
#define KUBELET_LEFT_S 600

#define MISSING "it is missing"
#define DAMAGED "it does not parse"
#define OTHER_CA "it is of another CA"
#define EXPIRES "it expires in less than half a year"
#define EARLY "an upgrade or the operator renews all certificates"
#define OTHER_NAMES "its names are other ones"
#define OTHER_KEY "its key is another one"
#define OTHER_SERVER "it points at another API server"

const char *pki_entry_name(size_t entry)
{
	return pki_rows[entry].name;
}

/* Reads a file beneath PKI_FOLDER, or one with an absolute path. False when it cannot be
 * read, for whatever reason. */
static bool read_file(int root_fd, const char *name, const char *suffix, struct buf *ret)
{
	return fs_read(root_fd,
		       PATH("%s%s%s", name[0] == '/' ? "" : PKI_FOLDER, name, suffix),
		       PEM_BYTES_MAX, ret, NULL) == 0;
}

static bool same_text(const struct buf *a, const struct buf *b)
{
	return a->len == b->len && memcmp(buf_text(a), buf_text(b), a->len) == 0;
}

static bool has_all(const struct strlist *have, const struct strlist *want)
{
	for (size_t i = 0; i < want->count; i++)
		if (!strlist_has(have, want->items[i]))
			return false;
	return true;
}

/* Further names in a certificate do no harm. */
static bool has_names(const struct certificate_info *info, const struct pki_row *row,
	const struct pki_wanted *wanted)
{
	return strcmp(info->common_name, wanted->common_name) == 0 &&
	       has_all(&info->organizations, &wanted->organizations) &&
	       has_all(&info->dns, &wanted->dns) &&
	       has_all(&info->addresses, &wanted->addresses) &&
	       (info->server || !row->server) && (info->client || !row->client);
}

/* A certificate that lasts as long as its CA does not count: a new one would end then,
 * too. */
static bool expires_before(const struct pki_spec *spec, const struct pki_row *row,
	const struct certificate_info *info, int64_t limit)
{
	const struct buf *pem = &spec->authorities->all[row->signer].certificate_pem;
	struct certificate_info ca CLEANUP(certificate_info_done) = {.ca = false};

	if (spec->now > info->not_after)
		return true;
	if (info->not_after > limit)
		return false;
	return certificate_read(pem->bytes, pem->len, "CA", &ca, NULL) < 0 ||
	       ca.not_after > info->not_after;
}

static const char *check_pair(const struct pki_spec *spec, const struct pki_row *row,
	const struct pki_wanted *wanted, const struct buf *certificate,
	const struct buf *key_text)
{
	const struct buf *pem = &spec->authorities->all[row->signer].certificate_pem;
	const struct certificate_text text = {certificate->bytes, certificate->len, "it"};
	const struct certificate_text ca = {pem->bytes, pem->len, "CA"};
	struct certificate_info info CLEANUP(certificate_info_done) = {.ca = false};
	struct key *key CLEANUP(key_free) = NULL;
	const bool is_kubelet = row->kind == PKI_KUBELET_PEM;

	if (certificate_read(text.pem, text.len, text.name, &info, NULL) < 0 ||
		key_parse(key_text->bytes, key_text->len, text.name, &key, NULL) < 0)
		return DAMAGED;
	if (certificate_key_check(&text, key, NULL) < 0)
		return OTHER_KEY;
	if (expires_before(spec, row, &info,
		    spec->now + (is_kubelet ? KUBELET_LEFT_S : PKI_RENEW_S)))
		return EXPIRES;
	if (spec->member && !is_kubelet &&
		expires_before(spec, row, &info, spec->member->renew_before))
		return EARLY;
	if (certificate_check_chain(&text, &ca, spec->now, NULL) < 0)
		return OTHER_CA;
	return has_names(&info, row, wanted) ? NULL : OTHER_NAMES;
}

static const char *examine_leaf(const struct pki_spec *spec, const struct pki_row *row,
	const struct pki_wanted *wanted, int root_fd)
{
	struct buf certificate CLEANUP(buf_done) = BUF_INIT;
	struct buf key CLEANUP(secret_done) = BUF_INIT;

	if (!read_file(root_fd, row->name, ".crt", &certificate) ||
		!read_file(root_fd, row->name, ".key", &key))
		return MISSING;
	return check_pair(spec, row, wanted, &certificate, &key);
}

/* A key that all control planes have, with its certificate or public half. */
static const char *examine_shared(const struct pki_spec *spec, const struct pki_row *row,
	const struct pki_wanted *wanted UNUSED, int root_fd)
{
	const struct authorities *shared = spec->authorities;
	const struct authority *authority = &shared->all[row->signer];
	bool sa = row->kind == PKI_SERVICE_ACCOUNT;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct buf key_text CLEANUP(secret_done) = BUF_INIT;
	struct key *key CLEANUP(key_free) = NULL;

	if (!read_file(root_fd, row->name, sa ? ".pub" : ".crt", &text) ||
		!read_file(root_fd, row->name, ".key", &key_text))
		return MISSING;
	if (!same_text(&text,
		    sa ? &shared->service_account_pub : &authority->certificate_pem))
		return sa ? OTHER_KEY : OTHER_CA;
	if (key_parse(key_text.bytes, key_text.len, row->name, &key, NULL) < 0)
		return DAMAGED;
	return key_equal(key, sa ? shared->service_account : authority->key) ? NULL
									     : OTHER_KEY;
}

/* Reads a kubeconfig of this cluster into config; else says what is wrong with it. */
static const char *read_kubeconfig(const struct pki_row *row,
	const struct pki_wanted *wanted, int root_fd, struct kubeconfig *config)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;

	if (!read_file(root_fd, row->name, "", &text))
		return MISSING;
	if (kubeconfig_read(text.bytes, text.len, row->name, config, NULL) < 0)
		return DAMAGED;
	if (strcmp(config->server, wanted->server) != 0)
		return OTHER_SERVER;
	return same_text(&config->ca_pem, &wanted->trusted) ? NULL : OTHER_CA;
}

static const char *examine_kubeconfig(const struct pki_spec *spec,
	const struct pki_row *row, const struct pki_wanted *wanted, int root_fd)
{
	struct kubeconfig config CLEANUP(kubeconfig_done) = {.server = NULL};
	const char *reason = read_kubeconfig(row, wanted, root_fd, &config);

	if (row->optional && (!spec->member || !config.certificate_pem.len))
		return NULL;
	return reason ? reason
		      : check_pair(spec, row, wanted, &config.certificate_pem,
				&config.key_pem);
}

static const char *examine_kubelet_conf(const struct pki_spec *spec UNUSED,
	const struct pki_row *row, const struct pki_wanted *wanted, int root_fd)
{
	struct kubeconfig config CLEANUP(kubeconfig_done) = {.server = NULL};
	const char *reason = read_kubeconfig(row, wanted, root_fd, &config);

	if (!reason && (strcmp(config.certificate_path, KUBECONFIG_KUBELET_PEM) != 0 ||
			       strcmp(config.key_path, KUBECONFIG_KUBELET_PEM) != 0))
		return OTHER_KEY;
	return reason;
}

static const char *examine_kubelet_pem(const struct pki_spec *spec,
	const struct pki_row *row, const struct pki_wanted *wanted, int root_fd)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	char target[160];

	if (!read_file(root_fd, KUBECONFIG_KUBELET_PEM, "", &text))
		return MISSING;
	if (fs_read_link(root_fd, KUBECONFIG_KUBELET_PEM, target, sizeof(target)) < 0)
		return "it is no symbolic link";
	return check_pair(spec, row, wanted, &text, &text);
}

typedef const char *(*examiner)(const struct pki_spec *spec, const struct pki_row *row,
	const struct pki_wanted *wanted, int root_fd);

static const examiner examiners[] = {
	[PKI_AUTHORITY] = examine_shared,
	[PKI_SERVICE_ACCOUNT] = examine_shared,
	[PKI_LEAF] = examine_leaf,
	[PKI_KUBECONFIG] = examine_kubeconfig,
	[PKI_KUBELET_PEM] = examine_kubelet_pem,
	[PKI_KUBELET_CONF] = examine_kubelet_conf,
};

int pki_examine(
	const struct pki_spec *spec, int root_fd, struct pki_state *ret, struct err *err)
{
	struct pki_state state;

	for (size_t i = 0; i < PKI_ENTRIES; i++) {
		const struct pki_row *row = &pki_rows[i];
		struct pki_wanted wanted CLEANUP(pki_wanted_done) = {.server = ""};

		TRY(pki_wanted_of(spec, row, &wanted, err));
		state.is_external[i] = wanted.is_external;
		state.reason[i] = state.is_external[i] ? NULL
						       : examiners[row->kind](spec, row,
								 &wanted, root_fd);
	}
	*ret = state;
	return 0;
}
