/* SPDX-License-Identifier: MIT */
#include "host/policy.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#include "crypto/secret.h"
#include "crypto/verify.h"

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
	TRY(OOM_IF(pem.failed, err));
	TRY(verify_keys_new(buf_text(&pem), pem.len, "/" POLICY_DIR "/keys", &keys, err));
	return verify_signature_check(keys, bytes->bytes, bytes->len, &detached, err);
}

void policy_done(struct policy *policy)
{
	secret_done(&policy->client_pem);
	buf_done(&policy->ca_pem);
	buf_done(&policy->conf);
	strlist_done(&policy->keys);
	strlist_done(&policy->role_servers);
	strlist_done(&policy->os_cmdline);
}
