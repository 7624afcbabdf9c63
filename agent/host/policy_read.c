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

static bool is_name(const char *text)
{
	return !strchr(".-", *text) && !strstr(text, "..") &&
	       !text[strspn(text, HOST_CHARACTERS)];
}

static bool is_host(const char *text)
{
	char address[64];

	(void)str_copy(address, sizeof(address), text + (*text == '['));
	if (*text == '[' && str_has_suffix(address, "]"))
		*strrchr(address, ']') = '\0';
	return is_name(text) || inet_pton(AF_INET6, address, &(struct in6_addr){0}) == 1;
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
	/* This comes of appending a line to a file that has no final newline. */
	if (strcmp(value, "yes") == 0 || strcmp(value, "no") == 0 ||
		str_has_suffix(value, "os-cmdline") ||
		(list == &reader->policy.os_cmdline &&
			str_has_suffix(value, "role-server")))
		return "one setting per line";
	if (list == &reader->policy.role_servers)
		return is_host(value)
			       ? NULL
			       : "host names or addresses separated by spaces, without https://, port and path";
	return is_name(value) ? NULL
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

static int review_ca(struct reader *reader, const struct buf *text, struct err *err)
{
	const char *pem = buf_text(text), *path = reader->path;
	int64_t start, end;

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

static int take_ca(struct reader *reader, struct buf *text, struct err *err)
{
	if (reader->review)
		TRY(review_ca(reader, text, err));
	buf_printf(&reader->policy.ca_pem, "%s\n", buf_text(text));
	return 0;
}

static int take_key(struct reader *reader, struct buf *text, struct err *err)
{
	struct verify_keys *keys CLEANUP(verify_keys_free) = NULL;

	if (reader->review)
		TRY(verify_keys_new(buf_text(text), text->len, reader->path, &keys, err));
	strlist_add(&reader->policy.keys, buf_text(text));
	return 0;
}

static bool has_private_key(const struct buf *text)
{
	return strstr(buf_text(text), "PRIVATE KEY-----") != NULL;
}

static int review_client(const struct buf *text, struct err *err)
{
	static const char name[] = "client.pem";
	struct pem_bundle bundle CLEANUP(pem_bundle_done) = PEM_BUNDLE_INIT;
	struct key *key CLEANUP(key_free) = NULL;

	TRY(pem_split(buf_text(text), text->len, name, &bundle, err));
	TRY(key_parse(buf_text(text), text->len, name, &key, err));
	return certificate_key_check(
		&(struct certificate_text){text->bytes, text->len, name}, key, err);
}

static int take_client(struct reader *reader, struct buf *text, struct err *err)
{
	if (reader->review && review_client(text, err) < 0)
		return err_wrap(err,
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

/* Narrows UTF-16 and ends every line with LF. Removes indentation, the text of comment lines, and byte order marks,
 * which concatenated files have on several lines. Only comments have other characters than ASCII. False if the
 * bytes are not text in one encoding. */
static bool decode_text(const struct buf *raw, struct buf *ret)
{
	const char *bytes = buf_text(raw);
	const bool is_big = str_has_prefix(bytes, "\xfe\xff");
	const bool is_wide = is_big || str_has_prefix(bytes, "\xff\xfe");
	char previous = 0, first = 0; /* of the line, after its indentation */

	for (size_t at = 0; at + is_wide < raw->len; at += is_wide ? 2 : 1) {
		const char c = is_wide && bytes[at + !is_big] ? '?' : bytes[at + is_big];
		const bool is_mark = is_wide ? memcmp(bytes + at, bytes, 2) == 0
					     : strchr("\xef\xbb\xbf", c) != NULL;

		if (!c)
			return false;
		if (c == '\r' || (c == '\n' && previous != '\r'))
			secret_add(ret, "\n", 1);
		if (c == '\r' || c == '\n')
			first = 0;
		else if (!first && !is_mark && c != ' ' && c != '\t')
			first = c;
		if (first && first != '#')
			secret_add(ret, &c, 1);
		previous = c;
	}
	return !is_wide || !memmem(bytes, raw->len, "-----", 5);
}

/* Gives each object its own block. The TLS library ignores what follows a certificate in a block, even a private key. */
static void decode_der(const struct buf *raw, const char *label, struct buf *ret)
{
	const char *at = raw->bytes, *const end = at + raw->len;

	while (at < end && !ret->failed) {
		const uint8_t *head = (const uint8_t *)at;
		const size_t left = (size_t)(end - at);
		size_t len = left;

		if (left >= 4 && head[1] <= 0x82)
			len = head[1] == 0x82   ? 4 + head[2] * 256U + head[3]
			      : head[1] == 0x81 ? 3U + head[2]
						: 2U + head[1];
		len = len < left ? len : left;
		ret->failed = pem_add(ret, label, at, len) < 0;
		at += len + strspn(at + len, "\r\n");
	}
}

/* A block whose BEGIN line is damaged would be skipped without notice. */
static int check_blocks(const struct buf *text, const char *path, struct err *err)
{
	const char *at = buf_text(text), *const end = at + text->len, *close;
	struct pem_block block;

	while ((close = strstr(at, "---END "))) {
		const int rc = pem_next(&at, end, path, &block, err);

		if (rc < 0)
			return rc;
		if (!rc || close < block.text)
			return err_set(err, E_FORMAT,
				"'%s' has an END line without an intact BEGIN line: copy the whole block again",
				path);
	}
	return 0;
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
				"'%s' is a link that is broken, is absolute or leaves the policy directory: copy the file there instead",
				path);
		if (fd < 0)
			return fd;
	}
	TRY(fs_read(reader->fd, path, POLICY_FILE_MAX, &raw, err));
	if (kind->label && *buf_text(&raw) == DER_SEQUENCE &&
		!memmem(raw.bytes, raw.len, "-----", 5))
		decode_der(&raw, kind->label, &text);
	else if (!decode_text(&raw, &text) && reader->review)
		return err_set(err, E_FORMAT,
			"'%s' has a NUL byte or mixes encodings: save it as %s", path,
			kind->take == take_conf ? "UTF-8" : "PEM");
	TRY(OOM_IF(text.failed, err));
	if (reader->review && kind->take != take_client &&
		(has_private_key(&text) || has_private_key(&raw)))
		return err_set(err, E_TRUST,
			"'%s' holds a private key, and everybody can fetch the policy: move that key out of the policy directory",
			path);
	if (reader->review && kind->label)
		TRY(check_blocks(&text, path, err));
	return kind->take(reader, &text, err);
}

/* Turns the error into a message for the caller, if that tolerates stray files. */
static int skip_stray(const struct reader *reader, int rc, struct err *err)
{
	if (!reader->review || !reader->review->strays)
		return rc;
	strlist_add(reader->review->strays, err->text);
	*err = (struct err)ERR_INIT;
	return 0;
}

/* A file with a block of the expected type is meant to be in effect, so a mistake in it remains an error. */
static bool is_stray(const struct reader *reader, const struct kind *kind)
{
	struct buf raw CLEANUP(secret_done) = BUF_INIT,
		       text CLEANUP(secret_done) = BUF_INIT;

	if (kind->take == take_conf)
		return false;
	if (fs_read(reader->fd, reader->path, POLICY_FILE_MAX, &raw, NULL) == 0)
		(void)decode_text(&raw, &text);
	return !strstr(buf_text(&text),
		PATH("BEGIN %s-", kind->label ? kind->label : "CERTIFICATE"));
}

static int take_unless_stray(
	struct reader *reader, const struct kind *kind, const char *path, struct err *err)
{
	const int rc = take_file(reader, kind, path, err);

	return rc < 0 && rc != -ENOMEM && is_stray(reader, kind)
		       ? skip_stray(reader, rc, err)
		       : rc;
}

/* Any other name may be that of a CA or a setting which the operator believes to be in effect. */
static int report_unknown(
	const struct reader *reader, const char *path, const char *name, struct err *err)
{
	static const char *const harmless[] = {
		".*", "*~", "#*#", "*.bak", "*.old", "*.orig", "README*"};
	struct policy_review *review = reader->review;
	bool is_harmless = false;

	for (size_t i = 0; !review->strays && i < ARRAY_LEN(harmless); i++)
		is_harmless |= fnmatch(harmless[i], name, 0) == 0;
	(void)err_set(is_harmless ? &review->minor : err, E_FORMAT,
		"'%s' would be ignored, because the agent reads only " KNOWN_FILES
		": rename it, or move it elsewhere",
		path);
	return is_harmless ? 0 : skip_stray(reader, -E_FORMAT, err);
}

/* prefix is "" or ends with a slash. */
static int read_directory(struct reader *reader, const char *prefix, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int rc = fs_list(reader->fd, *prefix ? prefix : ".", &names);

	if (rc < 0) {
		(void)err_errno(err, -rc, "read directory '%s'", prefix);
		return *prefix && (rc == -ENOTDIR || rc == -ENOENT)
			       ? skip_stray(reader, rc, err)
			       : rc;
	}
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
			TRY(take_unless_stray(reader, kind, path, err));
		else if (strcmp(path, "ca") == 0 || strcmp(path, "keys") == 0)
			TRY(read_directory(reader, *path == 'c' ? "ca/" : "keys/", err));
		else if (reader->review)
			TRY(report_unknown(reader, path, names.items[i], err));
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
