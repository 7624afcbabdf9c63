/* SPDX-License-Identifier: MIT */
/* The one reader of a policy directory: for a boot, for `promenade serve`, and through `promenade validate` for the
 * image builders. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/certificate.h"
#include "crypto/pem.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "host/policy.h"

#define HOST_CHARACTERS                                                                  \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define KNOWN_FILES "ca/NAME.pem, keys/NAME.pem, client.pem and policy.conf"
#define DER_SEQUENCE 0x30

struct reader {
	int fd;
	struct policy policy;
	struct policy_review
		*review; /* NULL: an image or a node, whose policy was reviewed before */
	char path[320];  /* of the current file */
};

static void reader_done(struct reader *reader)
{
	policy_done(&reader->policy);
}

/* The member of policy that a word of policy.conf sets, or NULL. */
static bool *find_setting(struct policy *policy, const char *word)
{
	if (strcmp(word, "require-signature") == 0)
		return &policy->require_signature;
	if (strcmp(word, "unsigned-http") == 0)
		return &policy->unsigned_http;
	if (strcmp(word, "unsigned-injected") == 0)
		return &policy->unsigned_injected;
	return NULL;
}

/* The list of policy that a word of policy.conf adds to, or NULL. */
static struct strlist *find_list(struct policy *policy, const char *word)
{
	if (strcmp(word, "role-server") == 0)
		return &policy->role_servers;
	if (strcmp(word, "os-cmdline") == 0)
		return &policy->os_cmdline;
	return NULL;
}

static bool is_host(const char *text)
{
	char address[64];

	(void)str_copy(address, sizeof(address), text + (*text == '['));
	if (*text == '[' && str_has_suffix(address, "]"))
		*strrchr(address, ']') = '\0';
	return !text[strspn(text, HOST_CHARACTERS)] ||
	       inet_pton(AF_INET6, address, &(struct in6_addr){0}) == 1;
}

/* Returns NULL, or what the word takes instead. */
static const char *take_value(
	struct reader *reader, const char *word, const char *value, bool is_first)
{
	bool *setting = find_setting(&reader->policy, word);
	struct strlist *list = find_list(&reader->policy, word);

	if (setting) {
		*setting = strcmp(value, "yes") == 0;
		return is_first && (*setting || strcmp(value, "no") == 0) ? NULL
									  : "yes or no";
	}
	strlist_add(list, value);
	if (*value && !reader->review)
		return NULL;
	if (list == &reader->policy.role_servers)
		return *value && is_host(value)
			       ? NULL
			       : "host names or addresses, without https://, port and path";
	return *value && !strpbrk(value, "=#")
		       ? NULL
		       : "names of kernel parameters, without '=' and value";
}

/* A comment cannot take the place of the first value: an empty role-server would trust every host. */
static int take_line(
	struct reader *reader, char *line, unsigned int number, struct err *err)
{
	struct policy *policy = &reader->policy;
	char *rest = NULL;
	const char *word = strtok_r(line, " \t", &rest);

	if (!word || *word == '#')
		return 0;
	if (!find_setting(policy, word) && !find_list(policy, word))
		return err_set(err, E_FORMAT,
			"policy.conf line %u: unknown word '%.60s'; one of: require-signature, unsigned-http, unsigned-injected, role-server, os-cmdline",
			number, word);
	buf_printf(&policy->conf, "%s%s", policy->conf.len ? "\n" : "", word);
	for (bool is_first = true;; is_first = false) {
		const char *value = strtok_r(NULL, " \t", &rest), *wanted;

		if (!is_first && (!value || *value == '#'))
			return 0;
		value = value ? value : "";
		wanted = take_value(reader, word, value, is_first);
		if (wanted)
			return err_set(err, E_FORMAT,
				"policy.conf line %u: '%s' is '%.100s'; must be %s",
				number, word, value, wanted);
		buf_printf(&policy->conf, " %s", value);
	}
}

static int take_conf(struct reader *reader, struct buf *text, struct err *err)
{
	unsigned int number = 0;

	for (char *rest = text->bytes; rest;)
		TRY(take_line(reader, strsep(&rest, "\n"), ++number, err));
	return 0;
}

static int take_ca(struct reader *reader, struct buf *text, struct err *err)
{
	const char *pem = buf_text(text), *path = reader->path;
	int64_t start, end;

	buf_printf(&reader->policy.ca_pem, "%s\n", pem);
	if (!reader->review)
		return 0;
	if (strstr(pem, "-----BEGIN PKCS7-----") ||
		strstr(pem, "-----BEGIN TRUSTED CERTIFICATE-----"))
		return err_set(err, E_FORMAT,
			"'%s' is not a plain certificate: convert it with 'openssl %s -in %s -out %s'",
			path, strstr(pem, "BEGIN PKCS7") ? "pkcs7 -print_certs" : "x509",
			path, path);
	TRY(certificate_latest_start(
		&(struct certificate_text){pem, text->len, path}, &start, &end, err));
	if (end < reader->review->now)
		(void)err_set(&reader->review->minor, E_TRUST,
			"'%s': a certificate has expired", path);
	return 0;
}

static int take_key(struct reader *reader, struct buf *text, struct err *err)
{
	struct verify_keys *keys CLEANUP(verify_keys_free) = NULL;

	strlist_add(&reader->policy.keys, buf_text(text));
	return reader->review ? verify_keys_new(buf_text(text), text->len, reader->path,
					&keys, err)
			      : 0;
}

static bool has_private_key(const struct buf *text)
{
	return strstr(buf_text(text), "PRIVATE KEY-----") != NULL;
}

static int take_client(struct reader *reader, struct buf *text, struct err *err)
{
	if (reader->review &&
		!(has_private_key(text) &&
			strstr(buf_text(text), "-----BEGIN CERTIFICATE-----")))
		return err_set(err, E_FORMAT,
			"'client.pem' must hold a certificate and its private key, in PEM");
	reader->policy.client_pem = *text;
	*text = (struct buf)BUF_INIT;
	return 0;
}

static const struct kind {
	const char *pattern;
	const char *label; /* of the PEM block for a file in DER */
	int (*take)(struct reader *reader, struct buf *text, struct err *err);
} kinds[] = {
	{"ca/*.pem", "CERTIFICATE", take_ca},
	{"keys/*.pem", "PUBLIC KEY", take_key},
	{"client.pem", NULL, take_client},
	{"policy.conf", NULL, take_conf},
};

/* Removes a byte order mark, narrows UTF-16, and ends every line with LF. Only comments have other characters than
 * ASCII. False if the bytes are not text. */
static bool decode_text(const struct buf *raw, struct buf *ret)
{
	const char *bytes = buf_text(raw);
	const bool is_big = str_has_prefix(bytes, "\xfe\xff");
	const bool is_wide = is_big || str_has_prefix(bytes, "\xff\xfe");
	size_t at = is_wide ? 2 : str_has_prefix(bytes, "\xef\xbb\xbf") ? 3 : 0;

	for (char previous = 0; at + is_wide < raw->len; at += is_wide ? 2 : 1) {
		const char c = is_wide && bytes[at + !is_big] ? '?' : bytes[at + is_big];

		if (!c)
			return false;
		if (c != '\n' || previous != '\r')
			secret_add(ret, c == '\r' ? "\n" : &c, 1);
		previous = c;
	}
	return true;
}

static int take_file(
	struct reader *reader, const struct kind *kind, const char *name, struct err *err)
{
	struct buf raw CLEANUP(secret_done) = BUF_INIT,
		       text CLEANUP(secret_done) = BUF_INIT;
	const char *path = reader->path;

	(void)str_copy(reader->path, sizeof(reader->path), name);
	if (reader->review) {
		int fd CLEANUP(fd_close) = fs_open_file(reader->fd, path, 0, err);

		if (fd == -ENOENT || fd == -ELOOP)
			return err_set(err, E_FORMAT,
				"'%s' is a link that leads to no file in the policy directory: copy the file there instead",
				path);
		if (fd < 0)
			return fd;
	}
	TRY(fs_read(reader->fd, path, POLICY_FILE_MAX, &raw, err));
	if (kind->label && *buf_text(&raw) == DER_SEQUENCE &&
		!memmem(raw.bytes, raw.len, "-----", 5))
		text.failed = pem_add(&text, kind->label, raw.bytes, raw.len) < 0;
	else if (!decode_text(&raw, &text) && reader->review)
		return err_set(
			err, E_FORMAT, "'%s' has a NUL byte: save it as UTF-8", path);
	TRY(OOM_IF(text.failed, err));
	if (reader->review && kind->take != take_client && has_private_key(&text))
		return err_set(err, E_TRUST,
			"'%s' holds a private key, and everybody can fetch the policy: move that key out of the policy directory",
			path);
	return kind->take(reader, &text, err);
}

/* Any other name may be that of a CA or a setting which the operator believes to be in effect. */
static int report_unknown(
	struct policy_review *review, const char *path, const char *name, struct err *err)
{
	static const char *const harmless[] = {
		".*", "*~", "#*#", "*.bak", "*.old", "*.orig", "README*"};
	bool is_harmless = false;

	for (size_t i = 0; i < ARRAY_LEN(harmless); i++)
		is_harmless |= fnmatch(harmless[i], name, 0) == 0;
	(void)err_set(is_harmless ? &review->minor : err, E_FORMAT,
		"'%s' would be ignored, because the agent reads only " KNOWN_FILES
		": rename it, or move it elsewhere",
		path);
	return is_harmless ? 0 : -E_FORMAT;
}

/* prefix is "" or ends with a slash. */
static int read_directory(struct reader *reader, const char *prefix, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int rc = fs_list(reader->fd, *prefix ? prefix : ".", &names);

	if (rc < 0)
		return err_errno(err, -rc, "read directory '%s'", prefix);
	for (size_t i = 0; i < names.count; i++) {
		const struct kind *kind = NULL;
		char path[320];

		if (*names.items[i] == '.' && !str_has_suffix(names.items[i], ".pem"))
			continue;
		(void)snprintf(path, sizeof(path), "%s%s", prefix, names.items[i]);
		for (size_t k = 0; k < ARRAY_LEN(kinds); k++)
			if (fnmatch(kinds[k].pattern, path, FNM_PATHNAME | FNM_PERIOD) ==
				0)
				kind = &kinds[k];
		if (kind)
			TRY(take_file(reader, kind, path, err));
		else if (strcmp(path, "ca") == 0 || strcmp(path, "keys") == 0)
			TRY(read_directory(reader, *path == 'c' ? "ca/" : "keys/", err));
		else if (reader->review)
			TRY(report_unknown(reader->review, path, names.items[i], err));
	}
	return 0;
}

int policy_read(int fd, struct policy_review *review, struct policy *ret, struct err *err)
{
	struct reader reader CLEANUP(reader_done) = {.fd = fd, .review = review};
	const struct policy *policy = &reader.policy;

	TRY(read_directory(&reader, "", err));
	TRY(OOM_IF(policy->ca_pem.failed || policy->keys.failed || policy->conf.failed ||
			   policy->role_servers.failed || policy->os_cmdline.failed,
		err));
	if (review && policy->require_signature && !policy->keys.count)
		return err_set(err, E_TRUST,
			"policy.conf has 'require-signature yes', but there is no key to verify roles with: add the public key as keys/NAME.pem, or give 'promenade serve' the private one by --key");
	*ret = reader.policy;
	reader.policy = (struct policy){.require_signature = false}; /* moved */
	return 0;
}

int policy_load(struct env *env, struct policy *ret, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, POLICY_DIR, O_DIRECTORY);

	if (fd == -ENOENT) {
		*ret = (struct policy){.require_signature = false};
		return 0;
	}
	if (fd < 0)
		return err_errno(err, -fd, "read directory '/" POLICY_DIR "'");
	return policy_read(fd, NULL, ret, err) < 0 ? err_wrap(err, "/" POLICY_DIR) : 0;
}
