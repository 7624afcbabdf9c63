/* SPDX-License-Identifier: MIT */
#include "fetch/role_source.h"

#include <errno.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include <zlib.h>

#include "base/fs.h"
#include "base/log.h"
#include "fetch/clock_gap.h"
#include "formats/compression.h"
#include "host/credential.h"
#include "role/role.h"
#include "model/template.h"

#define INJECTED_PATH "promenade/role.yaml"
#define CREDENTIAL_NAME "promenade.role"

/* A server gets at least so many ms for its answer, however little is left until until_ms;
 * and at most the time of FETCH_LIMITS_DEFAULT. */
#define ANSWER_MIN_MS 2000U
#define ANSWER_MAX_MS 60000U

/* An ECDSA P-256 signature is at most 72 bytes of DER; more is no signature of ours. */
#define SIGNATURE_MAX 1024U

#define HISTORY_MS 10000U

/* Decides by the policy whether the role is accepted; an empty signature is none. */
static int check_trust(const struct policy *policy, const struct buf *signature,
	struct role_text *role, struct err *err)
{
	int rc = 0;

	if (signature->len && policy->keys.count) {
		rc = policy_check_signature(policy, signature, &role->bytes, err);
		role->is_signed = rc == 0;
	}
	TRY(OOM_IF(role->is_signed && buf_add(&role->signature, signature->bytes,
					      signature->len) < 0,
		err));
	if (rc == 0)
		rc = policy_allows(
			policy, role->origin, role->host, role->is_signed, err);
	return rc < 0 ? err_wrap(err, "role from %s", role->from) : 0;
}

/* The injected file, with its signature beside it. 1 when there is none. */
static int from_file(struct env *env, const struct policy *policy, struct role_text *role,
	struct err *err)
{
	struct buf signature CLEANUP(buf_done) = BUF_INIT;
	int rc = fs_read(env->run_fd, INJECTED_PATH, ROLE_BYTES_MAX, &role->bytes, err);

	if (rc == -ENOENT)
		return 1;
	if (rc < 0)
		return rc;
	(void)str_copy(role->from, sizeof(role->from), "/" INJECTED_PATH);
	role->origin = POLICY_ORIGIN_INJECTED;
	rc = fs_read(env->run_fd, INJECTED_PATH ".sig", SIGNATURE_MAX, &signature, err);
	if (rc < 0 && rc != -ENOENT)
		return rc;
	return check_trust(policy, &signature, role, err);
}

/* SMBIOS and fw_cfg credentials. 1 when there is none. */
static int from_credential(struct env *env, const struct policy *policy,
	struct role_text *role, struct err *err)
{
	struct buf signature CLEANUP(buf_done) = BUF_INIT;
	int rc = credential_read(env, CREDENTIAL_NAME, ROLE_BYTES_MAX, &role->bytes, err);

	if (rc != 0)
		return rc;
	(void)str_copy(role->from, sizeof(role->from),
		"the systemd credential " CREDENTIAL_NAME);
	role->origin = POLICY_ORIGIN_INJECTED;
	rc = credential_read(env, CREDENTIAL_NAME ".sig", SIGNATURE_MAX, &signature, err);
	if (rc < 0)
		return rc;
	return check_trust(policy, &signature, role, err);
}

/* Asks for the signature where a key could check it. 404 and 410 mean that there is none;
 * any other failure fails this round, so that a passing fault of the server does not make
 * a signed role an unsigned one. */
static int fetch_signature(const struct role_request *request, const char *url,
	unsigned int max_ms, struct buf *ret, struct err *err)
{
	struct buf sig_url CLEANUP(buf_done) = BUF_INIT;
	struct fetch_answer answer = {.status = 0};
	struct fetch_request get = {.limit = SIGNATURE_MAX,
		.allow_http = true,
		.identify = true,
		.max_ms = max_ms};
	int path = (int)strcspn(url, "?#");
	char name[256];
	int rc;

	if (request->policy->keys.count == 0)
		return 0;
	/* Before the query, as matchbox has it. */
	TRY(OOM_IF(buf_printf(&sig_url, "%.*s.sig%s", path, url, url + path) < 0, err));
	get.url = sig_url.bytes;
	rc = fetch_small(request->fetch, &get, &answer, err);
	if (rc < 0) {
		buf_done(&answer.body);
		return answer.status == 404 || answer.status == 410 ? 0 : rc;
	}
	/* Matchbox signs by OpenPGP, and some servers answer any address with a page. Neither
	 * is a signature for us, which is a DER SEQUENCE; whoever serves it could say 404. */
	if (answer.body.len && answer.body.bytes[0] != 0x30) {
		fetch_url_printable(get.url, name, sizeof(name));
		log_event(LOG_LEVEL_WARN, "role", "signature",
			"'%s' is no ECDSA signature in DER form; the role counts as unsigned",
			name);
		buf_done(&answer.body);
		return 0;
	}
	*ret = answer.body;
	return 0;
}

/* Where the policy names the role servers, no other one's clock is believed either. */
static void note_answer(const struct policy *policy, const struct fetch_answer *answer,
	struct role_text *role)
{
	(void)str_copy(role->host, sizeof(role->host), answer->host);
	role->retry_after_s = answer->retry_after_s;
	(void)str_copy(role->local, sizeof(role->local), answer->local);
	if (answer->proof > role->proof)
		role->proof = answer->proof;
	if (role->origin != POLICY_ORIGIN_HTTPS || !answer->dated ||
		!policy_names_server(policy, role->host))
		return;
	role->dated = true;
	role->behind_s = answer->behind_s;
}

/* Some servers send a file compressed though nobody asked for that (gzip_static always of
 * nginx, Content-Encoding in S3). Other bytes stay as they are. */
static int unpack(struct buf *bytes, const char *from, struct err *err)
{
	struct buf plain CLEANUP(buf_done) = BUF_INIT;
	z_stream stream = {
		.next_in = (Bytef *)bytes->bytes, .avail_in = (uInt)bytes->len};
	const struct compression *compression =
		compression_of((const unsigned char *)bytes->bytes, bytes->len);
	unsigned char part[4096];
	int rc;

	if (!compression)
		return 0;
	rc = inflateInit2(&stream, 16 + MAX_WBITS); /* 16: gzip */
	while (rc == Z_OK && plain.len <= ROLE_BYTES_MAX) {
		stream.next_out = part;
		stream.avail_out = sizeof(part);
		rc = inflate(&stream, Z_NO_FLUSH);
		buf_add(&plain, part, sizeof(part) - stream.avail_out);
	}
	(void)inflateEnd(&stream);
	if (rc != Z_STREAM_END || plain.failed)
		return err_set(err, E_FORMAT,
			"role from %s: it is compressed with %s and cannot be unpacked; serve it as it is",
			from, compression->name);
	buf_done(bytes);
	*bytes = buf_move(&plain);
	return 0;
}

void role_source_history(struct fetch *fetch, const char *role_url, struct buf *ret)
{
	static const char *const paths[] = {
		"/roles/uuid/", "/roles/mac/", "/roles/serial/", "/roles/cloud/"};
	const char *path = str_has_prefix(role_url, "https://")
				   ? strchr(role_url + strlen("https://"), '/')
				   : NULL;
	struct fetch_answer answer = {.status = 0};

	for (size_t i = 0; path && i < ARRAY_LEN(paths); i++)
		if (str_has_prefix(path, paths[i]))
			/* Other servers answer with all kinds of errors. */
			IGNORE_RESULT(fetch_small(fetch,
				&(struct fetch_request){
					.url = PATH("%.*s/history",
						(int)(path - role_url), role_url),
					.limit = FS_TEXT_MAX,
					.stay = true,
					.max_ms = HISTORY_MS},
				&answer, &(struct err)ERR_INIT));
	*ret = answer.body;
}

/* max_ms 0: the client's own limit. */
static int from_url(const struct role_request *request, const char *url,
	unsigned int max_ms, struct role_text *role, struct err *err)
{
	const struct policy *policy = request->policy;
	struct buf signature CLEANUP(buf_done) = BUF_INIT;
	struct fetch_answer answer = {.status = 0};
	struct fetch_request get = {.url = url,
		.limit = ROLE_BYTES_MAX,
		.max_ms = max_ms,
		.allow_http = true,
		.identify = true, /* over plain HTTP too: Foreman and Cobbler need it */
		.accept = "application/yaml, text/yaml, text/plain;q=0.9, */*;q=0.1"};
	int rc;

	fetch_url_printable(url, role->from, sizeof(role->from));
	fetch_url_host(url, role->host);
	role->origin = strncasecmp(url, "https:", 6) == 0 ? POLICY_ORIGIN_HTTPS
							  : POLICY_ORIGIN_HTTP;
	/* A server whose role could never be accepted is not even asked. */
	if (!policy->keys.count)
		TRY(check_trust(policy, &signature, role, err));
	rc = fetch_small(request->fetch, &get, &answer, err);
	note_answer(policy, &answer, role);
	if (rc < 0) {
		buf_done(&answer.body);
		return err_wrap(err, "get the role"); /* the error names the URL */
	}
	role->bytes = answer.body;
	if (role->bytes.len == 0)
		return err_set(err, E_NOT_YET,
			"role from %s: the answer is empty: this machine has no role yet",
			role->from);
	TRY(unpack(&role->bytes, role->from, err));
	if (buf_text(&role->bytes)[strspn(buf_text(&role->bytes), " \r\n")] == '<')
		return err_set(err, E_ROLE,
			"role from %s: the answer is a web page; is the path right, or does the server ask for a login?",
			role->from);
	TRY(fetch_signature(request, url, max_ms, &signature, err));
	TRY(check_trust(policy, &signature, role, err));
	role_source_history(request->fetch, url, &role->history);
	return 0;
}

/* The error that a person must fix is reported rather than "not yet" of another URL, and that rather than a URL with a
 * variable that this machine lacks: it is for other machines. */
static int weight_of(int code)
{
	return code == 0                            ? 0
	       : code == -ENODATA                   ? 1
	       : err_class(code) == ERR_CLASS_RETRY ? 2
						    : 3;
}

/* The time for one answer; 0, the client's own limit, where that ends before until_ms. */
static unsigned int answer_ms(const struct env *env, const struct role_request *request)
{
	uint64_t now = env->now_ms();
	uint64_t left = request->until_ms > now ? request->until_ms - now : 0;

	if (left >= ANSWER_MAX_MS)
		return 0;
	return left < ANSWER_MIN_MS ? ANSWER_MIN_MS : (unsigned int)left;
}

static int from_urls(const struct env *env, const struct role_request *request,
	struct role_text *role, struct err *err)
{
	const struct template_values values = template_values_of(request->facts);
	struct err worst = ERR_INIT;

	for (size_t i = 0; i < request->urls->count; i++) {
		struct buf url CLEANUP(buf_done) = BUF_INIT;
		struct err this_err = ERR_INIT;
		int rc = template_expand(
			request->urls->items[i], &values, &url, &this_err);

		if (rc == 0)
			rc = from_url(request, url.bytes, answer_ms(env, request), role,
				&this_err);
		if (rc == 0)
			return 0;
		buf_done(&role->bytes);
		if (weight_of(this_err.code) > weight_of(worst.code))
			worst = this_err;
	}
	*err = worst;
	return err->code;
}

/* A running OS keeps its own time. In the initramfs, boot_choose_clock() reports the gap. */
static void warn_of_clocks(const struct role_text *role)
{
	const int64_t now = (int64_t)time(NULL);
	char gap[CLOCK_GAP_TEXT_SIZE];

	if (role->dated && clock_gap_is_wide(now + role->behind_s, now))
		log_event(LOG_LEVEL_WARN, "clock", "warn",
			"%s. The machine keeps its time: correct the boot server's clock, or if that one is right, the machine's",
			clock_gap_describe(now + role->behind_s, now, gap));
}

int role_source_get(struct env *env, const struct role_request *request,
	struct role_text *ret, struct err *err)
{
	struct role_text role = {.is_signed = false};
	int rc = from_file(env, request->policy, &role, err);

	if (rc == 1)
		rc = from_credential(env, request->policy, &role, err);
	if (rc == 1 && request->urls->count && request->fetch)
		rc = from_urls(env, request, &role, err);
	if (rc == 1)
		rc = err_set(err, E_NOT_YET,
			"no role: /" INJECTED_PATH
			" is not there, no credential '" CREDENTIAL_NAME
			"' in SMBIOS or fw_cfg, no promenade.role=URL on the kernel command line; give one of them");
	if (!env->initramfs)
		warn_of_clocks(&role);
	if (rc < 0)
		role_text_done(&role);
	*ret = role;
	return rc;
}

void role_text_done(struct role_text *text)
{
	buf_done(&text->bytes);
	buf_done(&text->signature);
	buf_done(&text->history);
}
