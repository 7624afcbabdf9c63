/* SPDX-License-Identifier: MIT */
#include "host/policy.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "crypto/verify.h"

#define PEM_MAX (256U * 1024U)

/* Calls add with the content of every *.pem in a directory, in the order of their names. A
 * missing directory is empty. */
static int read_each_pem(int fd, const char *dir,
	int (*add)(struct policy *policy, const struct buf *pem), struct policy *policy,
	struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int rc = fs_list(fd, dir, &names);

	if (rc == -ENOENT)
		return 0;
	if (rc < 0)
		return err_errno(err, -rc, "read directory '%s'", dir);
	for (size_t i = 0; i < names.count; i++) {
		struct buf pem CLEANUP(buf_done) = BUF_INIT;
		char path[512];

		if (!str_has_suffix(names.items[i], ".pem"))
			continue;
		(void)snprintf(path, sizeof(path), "%s/%s", dir, names.items[i]);
		TRY(fs_read(fd, path, PEM_MAX, &pem, err));
		if (add(policy, &pem) < 0)
			return err_errno(err, ENOMEM, "read '%s'", path);
	}
	return 0;
}

static int add_ca(struct policy *policy, const struct buf *pem)
{
	buf_add(&policy->ca_pem, pem->bytes, pem->len);
	return buf_add_str(&policy->ca_pem, "\n");
}

static int add_key(struct policy *policy, const struct buf *pem)
{
	return strlist_add(&policy->keys, buf_text(pem));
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

static int add_values(struct strlist *list, char *values, struct err *err)
{
	for (char *value; (value = strsep(&values, " \t"));)
		if (*value)
			strlist_add(list, value);
	return list->failed ? err_errno(err, ENOMEM, "read the policy") : 0;
}

static int parse_conf_line(
	struct policy *policy, char *line, unsigned int number, struct err *err)
{
	char *text = str_trim(line), *value;
	struct strlist *list;
	bool *place;

	if (!*text || *text == '#')
		return 0;
	value = text + strcspn(text, " \t");
	if (*value)
		*value++ = '\0';
	value = str_trim(value);
	list = find_list(policy, text);
	if (list && *value)
		return add_values(list, value, err);
	place = find_setting(policy, text);
	if (!place)
		return err_set(err, E_FORMAT,
			"policy.conf line %u: unknown word '%s', or nothing behind it; one of: require-signature, unsigned-http, unsigned-injected, role-server, os-cmdline",
			number, text);
	if (strcmp(value, "yes") != 0 && strcmp(value, "no") != 0)
		return err_set(err, E_FORMAT,
			"policy.conf line %u: '%s' is '%s'; must be yes or no", number,
			text, value);
	*place = strcmp(value, "yes") == 0;
	return 0;
}

static int load_conf(int fd, struct policy *policy, struct err *err)
{
	struct buf conf CLEANUP(buf_done) = BUF_INIT;
	unsigned int number = 0;
	char *line, *rest;
	int rc = fs_read(fd, "policy.conf", PEM_MAX, &conf, err);

	if (rc == -ENOENT)
		return 0;
	if (rc < 0)
		return rc;
	rest = conf.bytes;
	while (rest && (line = strsep(&rest, "\n")))
		TRY(parse_conf_line(policy, line, ++number, err));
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
	return policy_read(fd, ret, err) < 0 ? err_wrap(err, "/" POLICY_DIR) : 0;
}

int policy_read(int fd, struct policy *ret, struct err *err)
{
	struct policy policy CLEANUP(policy_done) = {.require_signature = false};
	int rc;

	TRY(read_each_pem(fd, "ca", add_ca, &policy, err));
	TRY(read_each_pem(fd, "keys", add_key, &policy, err));
	TRY(load_conf(fd, &policy, err));
	rc = fs_read(fd, "client.pem", PEM_MAX, &policy.client_pem, err);
	if (rc < 0 && rc != -ENOENT)
		return rc;
	*ret = policy;
	policy = (struct policy){.require_signature = false}; /* moved */
	return 0;
}

/* The form that all spellings of a host share but for upper case: no brackets, no dot at the
 * end, an IPv6 address as inet_ntop() writes it. */
static void simplify_host(const char *host, char ret[256])
{
	struct in6_addr address;
	size_t len;

	(void)str_copy(ret, 256, host + (*host == '['));
	len = strcspn(ret, "]");
	ret[len] = '\0';
	if (len && ret[len - 1] == '.')
		ret[len - 1] = '\0';
	if (inet_pton(AF_INET6, ret, &address) == 1)
		(void)inet_ntop(AF_INET6, &address, ret, 256);
}

bool policy_names_server(const struct policy *policy, const char *host)
{
	char asked[256], named[256];

	simplify_host(host, asked);
	for (size_t i = 0; i < policy->role_servers.count; i++) {
		simplify_host(policy->role_servers.items[i], named);
		if (strcasecmp(asked, named) == 0)
			return true;
	}
	return policy->role_servers.count == 0;
}

int policy_allows(const struct policy *policy, enum policy_origin origin,
	const char *host, bool is_signed, struct err *err)
{
	if (is_signed || origin == POLICY_ORIGIN_LOCAL)
		return 0;
	if (policy->require_signature && !policy->keys.count)
		return err_set(err, E_TRUST,
			"the image's policy takes signed roles only (require-signature) and has no key to check them by: put the public key into its folder keys, as NAME.pem, and make the image again");
	if (policy->require_signature)
		return err_set(err, E_TRUST,
			"the role is not signed and the image's policy asks for a signature (require-signature); put ROLE.sig beside the role, made with 'openssl dgst -sha256 -sign KEY -out ROLE.sig ROLE'");
	if (origin == POLICY_ORIGIN_HTTPS && !policy_names_server(policy, host))
		return err_set(err, E_TRUST,
			"the role is not signed, and the image's policy takes such a role only from '%s'%s: correct the role's address; or, if this server may decide what machines become, add the line 'role-server %s' to policy.conf and make the image again",
			policy->role_servers.items[0],
			policy->role_servers.count > 1 ? " and others" : "", host);
	if (origin == POLICY_ORIGIN_HTTP && !policy->unsigned_http)
		return err_set(err, E_TRUST,
			"the role came over plain HTTP without a signature and the image's policy does not allow that; serve it over HTTPS or sign it");
	if (origin == POLICY_ORIGIN_INJECTED && !policy->unsigned_injected)
		return err_set(err, E_TRUST,
			"the role was injected without a signature and the image's policy does not allow that; sign it, or build the image with unsigned-injected yes if its iPXE is authenticated");
	return 0;
}

int policy_check_signature(const struct policy *policy, const struct buf *signature,
	const struct buf *bytes, struct err *err)
{
	struct verify_keys *keys CLEANUP(verify_keys_free) = NULL;
	const struct verify_signature detached = {signature->bytes, signature->len};
	struct buf pem CLEANUP(buf_done) = BUF_INIT;

	for (size_t i = 0; i < policy->keys.count; i++)
		buf_printf(&pem, "%s\n", policy->keys.items[i]);
	if (pem.failed)
		return err_errno(err, ENOMEM, "read the policy's keys");
	TRY(verify_keys_new(buf_text(&pem), pem.len, "/" POLICY_DIR "/keys", &keys, err));
	return verify_signature_check(keys, bytes->bytes, bytes->len, &detached, err);
}

void policy_done(struct policy *policy)
{
	secret_done(&policy->client_pem);
	buf_done(&policy->ca_pem);
	strlist_done(&policy->keys);
	strlist_done(&policy->role_servers);
	strlist_done(&policy->os_cmdline);
}
