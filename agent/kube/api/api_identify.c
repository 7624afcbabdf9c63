/* SPDX-License-Identifier: MIT */
#include "kube/api/api_identify.h"

#include <string.h>

#include "crypto/certificate_issuer.h"
#include "fetch/fetch.h"
#include "formats/json.h"

#define CONNECT_MS 2000U
#define REQUEST_MS 5000U

/* An API server shows its version to anybody, or refuses with a Status object. */
static bool is_kubernetes(const struct buf *body)
{
	json_t *answer CLEANUP(json_done) = json_loads(buf_text(body), 0, NULL);

	return *json_text_at(answer, "gitVersion") ||
	       strcmp(json_text_at(answer, "kind"), "Status") == 0;
}

/* The certificate is checked here, because one that has expired or lacks the name counts too.
 * Only a server that holds its key gets to send an HTTP status. */
enum api_owner api_identify(struct env *env, const struct buf *ca, const char *server)
{
	struct buf body CLEANUP(buf_done) = BUF_INIT, shown CLEANUP(buf_done) = BUF_INIT;
	const struct str_path url = str_path("%s/version", server);
	const struct fetch_request request = {.url = url.text,
		.limit = 4096,
		.error_limit = 4096,
		.stay = true,
		.max_ms = REQUEST_MS,
		.certificates = &shown};
	struct fetch_config config = {.trust = FETCH_TRUST_CLUSTER,
		.unverified = true,
		.user_agent = "promenade",
		.limits = FETCH_LIMITS_DEFAULT};
	struct fetch *fetch CLEANUP(fetch_free) = NULL;
	struct fetch_answer answer = {.status = 0};

	config.limits.connect_ms = CONNECT_MS;
	if (fetch_new(env, &config, &fetch, &(struct err)ERR_INIT) < 0)
		return API_OWNER_NONE;
	IGNORE_RESULT(fetch_small(fetch, &request, &answer,
		&(struct err)ERR_INIT)); /* any status will do */
	body = answer.body;
	if (answer.status && ca->len && certificate_is_issued_by(&shown, ca))
		return API_OWNER_OWN;
	return is_kubernetes(&body) ? API_OWNER_OTHER : API_OWNER_NONE;
}
