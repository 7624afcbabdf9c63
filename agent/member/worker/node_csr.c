/* SPDX-License-Identifier: MIT */
#include "member/worker/node_csr.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "crypto/base64.h"
#include "crypto/certificate.h"
#include "formats/json.h"

#define CSR_PATH "/apis/certificates.k8s.io/v1/certificatesigningrequests"
#define SIGNER "kubernetes.io/kube-apiserver-client-kubelet"
#define POLL_MS 20U
#define POLL_MAX_MS 4000U

/* Those that kubelet asks for. Without "key encipherment" older clusters leave a request
 * pending (cluster.md#csr). */
static const char *const usages[] = {
	"digital signature", "key encipherment", "client auth"};

/* The name has a hash (FNV-1a) of the request, whose key is new. So an object that exists
 * with this name is ours: the answer to an earlier POST was lost. */
static void set_name(struct node_csr *csr, const char *node)
{
	const uint64_t hash = str_hash(csr->request.bytes, csr->request.len);

	(void)snprintf(csr->name, sizeof(csr->name), "node-csr-%s-%08" PRIx32, node,
		(uint32_t)(hash ^ hash >> 32));
}

int node_csr_init(
	struct node_csr *csr, enum key_kind kind, const char *node, struct err *err)
{
	char subject[CERTIFICATE_NAME_MAX + 1];

	(void)snprintf(subject, sizeof(subject), "system:node:%s", node);
	TRY(key_generate(kind, &csr->key, err));
	TRY(certificate_request(csr->key, subject, "system:nodes", &csr->request, err));
	set_name(csr, node);
	return 0;
}

static json_t *make_object(const struct node_csr *csr, const char *request)
{
	return json_pack("{s:s, s:s, s:{s:s}, s:{s:s, s:s, s:[s, s, s]}}", "apiVersion",
		"certificates.k8s.io/v1", "kind", "CertificateSigningRequest", "metadata",
		"name", csr->name, "spec", "request", request, "signerName", SIGNER,
		"usages", usages[0], usages[1], usages[2]);
}

static int send_request(struct node_csr *csr, struct api *api, struct err *err)
{
	struct buf request CLEANUP(buf_done) = BUF_INIT;
	json_t *object CLEANUP(json_done) = NULL, *answer CLEANUP(json_done) = NULL;
	int rc = base64_add(&request, csr->request.bytes, csr->request.len);

	object = rc == 0 ? make_object(csr, request.bytes) : NULL;
	TRY(OOM_IF(!object, err));
	rc = api_post_early(api, CSR_PATH, object, &answer, err);
	if (rc < 0 && rc != -E_EXISTS)
		return rc;
	(void)str_copy(csr->uid, sizeof(csr->uid),
		json_text_at(json_object_get(answer, "metadata"), "uid"));
	csr->sent = true;
	return 0;
}

static const json_t *condition_of(const json_t *object, const char *type)
{
	const json_t *status = json_object_get(object, "status");

	return api_json_find(json_object_get(status, "conditions"), "type", type);
}

/* Reason and message of a condition, printable. */
static const char *condition_words(const json_t *condition, char text[256])
{
	(void)snprintf(text, 256, "%s %s", json_text_at(condition, "reason"),
		json_text_at(condition, "message"));
	str_make_printable(text);
	return text;
}

/* Denied and Failed are final (certificates/v1 types.go). */
static int check_conditions(
	const struct node_csr *csr, const json_t *object, struct err *err)
{
	const json_t *denied = condition_of(object, "Denied");
	const json_t *failed = condition_of(object, "Failed");
	const char *uid = json_text_at(json_object_get(object, "metadata"), "uid");
	char words[256];

	if (*csr->uid && strcmp(uid, csr->uid) != 0)
		return err_set(err, E_INVALID,
			"CSR %s was replaced by another one of its name: somebody else joins as this node",
			csr->name);
	if (denied)
		return err_set(err, E_FORBIDDEN,
			"CSR %s was denied: %s; ask who approves nodes there", csr->name,
			condition_words(denied, words));
	if (failed)
		return err_set(err, E_INVALID, "CSR %s could not be signed: %s",
			csr->name, condition_words(failed, words));
	return 0;
}

/* Whether an admission webhook has changed what the approver looks at. */
static bool was_changed(const struct node_csr *csr, const json_t *object)
{
	const json_t *spec = json_object_get(object, "spec");
	struct buf request CLEANUP(buf_done) = BUF_INIT;

	if (base64_add(&request, csr->request.bytes, csr->request.len) < 0)
		return false;
	return strcmp(json_text_at(spec, "request"), buf_text(&request)) != 0 ||
	       strcmp(json_text_at(spec, "signerName"), SIGNER) != 0 ||
	       json_array_size(json_object_get(spec, "usages")) != ARRAY_LEN(usages);
}

/* Asks the API server what the approver asks (SubjectAccessReview in
 * pkg/controller/certificates/approver). 1: yes, 0: no, -1: it did not answer. */
static int may_be_approved(struct api *api)
{
	json_t *answer CLEANUP(json_done) = NULL;
	json_t *review CLEANUP(json_done) =
		json_pack("{s:s, s:s, s:{s:{s:s, s:s, s:s, s:s}}}", "apiVersion",
			"authorization.k8s.io/v1", "kind", "SelfSubjectAccessReview",
			"spec", "resourceAttributes", "group", "certificates.k8s.io",
			"resource", "certificatesigningrequests", "subresource",
			"nodeclient", "verb", "create");

	if (!review ||
		api_post(api, "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
			review, &answer, NULL) < 0)
		return -1;
	return json_is_true(
		json_object_get(json_object_get(answer, "status"), "allowed"));
}

/* The error for a request that was not signed in time, with the cause as far as this
 * token may see it. */
static int explain_timeout(const struct node_csr *csr, struct api *api,
	const json_t *object, unsigned int timeout_s, struct err *err)
{
	int allowed;

	if (condition_of(object, "Approved"))
		return err_set(err, E_TIMEOUT,
			"CSR %s is approved, but was not signed in %u s: kube-controller-manager has no signing key (--cluster-signing-cert-file, --cluster-signing-key-file) or its csrsigning controller is off",
			csr->name, timeout_s);
	if (was_changed(csr, object))
		return err_set(err, E_TIMEOUT,
			"CSR %s was changed on its way into the cluster, so that it is not approved by itself: look for an admission webhook, or run 'kubectl certificate approve %s' in time",
			csr->name, csr->name);
	allowed = may_be_approved(api);
	if (allowed == 0)
		return err_set(err, E_TIMEOUT,
			"CSR %s is pending for %u s: nodes of this token's groups are not approved by themselves; add the ClusterRoleBinding kubeadm:node-autoapprove-bootstrap, or run 'kubectl certificate approve %s' in time",
			csr->name, timeout_s, csr->name);
	return err_set(err, E_TIMEOUT,
		"CSR %s is pending for %u s%s: kube-controller-manager is not running, or its csrapproving controller is off; look at it, or run 'kubectl certificate approve %s' in time",
		csr->name, timeout_s, allowed > 0 ? ", although it may be approved" : "",
		csr->name);
}

/* Reads the request and appends its certificate. 1: it has none yet. */
static int poll_certificate(const struct node_csr *csr, struct api *api, json_t **object,
	struct buf *ret, struct err *err)
{
	const char *text;
	int rc;

	json_done(object);
	rc = api_get(api, PATH(CSR_PATH "/%s", csr->name), object, err);
	if (rc == -E_NOT_FOUND)
		return err_set(err, E_NOT_FOUND,
			"CSR %s is gone: somebody deleted it before it was signed",
			csr->name);
	if (rc < 0)
		return rc;
	TRY(check_conditions(csr, *object, err));
	text = json_text_at(json_object_get(*object, "status"), "certificate");
	if (!*text)
		return 1;
	rc = base64_decode(text, strlen(text), ret);
	if (rc == -EINVAL)
		return err_set(err, E_FORMAT, "the certificate of CSR %s is not base64",
			csr->name);
	return rc < 0 ? err_errno(err, -rc, "keep the certificate") : 0;
}

int node_csr_run(struct node_csr *csr, struct env *env, struct api *api,
	unsigned int timeout_s, struct buf *ret, struct err *err)
{
	json_t *object CLEANUP(json_done) = NULL;
	struct backoff backoff = {.first_ms = POLL_MS, .last_ms = POLL_MAX_MS};
	struct wait wait = {.what = "this node's certificate",
		.advice =
			"Is its CSR approved, and does kube-controller-manager run? See 'kubectl get csr'."};
	int rc;

	if (!csr->sent) {
		TRY(send_request(csr, api, err));
		csr->deadline_ms = env->now_ms() + 1000ULL * timeout_s;
	}
	wait.end_ms = csr->deadline_ms;
	wait.since_ms = csr->deadline_ms - 1000ULL * timeout_s;
	while ((rc = poll_certificate(csr, api, &object, ret, err)) == 1) {
		if (env->now_ms() >= csr->deadline_ms)
			return explain_timeout(csr, api, object, timeout_s, err);
		env_wait(env, env_back_off(env, &backoff), &wait);
	}
	return rc;
}

void node_csr_done(struct node_csr *csr)
{
	key_free(&csr->key);
	buf_done(&csr->request);
}
