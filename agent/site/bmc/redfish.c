/* SPDX-License-Identifier: MIT */
/* Redfish (DMTF DSP0266). It uses Basic authentication, because sessions that a killed client leaves behind lock others out. */
#include "site/bmc/parts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "crypto/base64.h"
#include "crypto/certificate.h"
#include "crypto/secret.h"
#include "fetch/fetch.h"
#include "formats/json.h"
#include "formats/json_text.h"
#include "role/role_decode.h"
#include "role/role_value.h"

#define ANSWER_BYTES_MAX (1U << 20)
#define REQUEST_MS 30000U
#define SEARCH_REQUESTS_MAX 64U
#define SERVICE_ROOT "/redfish/v1/"
#define LINK "@odata.id"
#define TARGET "BootSourceOverrideTarget"
#define ENABLED "BootSourceOverrideEnabled"
#define MODE "BootSourceOverrideMode"

struct redfish {
	struct env env; /* without a proxy */
	struct fetch *fetch;
	struct buf key, authorization;
	struct strlist headers;
	json_t *system;
	bool may_be_forbidden; /* the login is known to work, so status 403 is not about it */
	/* Of the last answer. */
	long status;
	char etag[128], causes[200];
};

void redfish_free(struct redfish *redfish)
{
	if (!redfish)
		return;
	fetch_free(&redfish->fetch);
	buf_done(&redfish->key);
	secret_done(&redfish->authorization);
	strlist_done(&redfish->headers);
	json_done(&redfish->system);
	free(redfish);
}

/* These do not quote the error, which has the URL, so that machines with the same cause share a line on the page. */
static int fail_connection(struct bmc *bmc, struct err *err)
{
	if (err->code == -E_TLS)
		return bmc_fail(bmc, "BMC-TLS", err,
			"the BMC's TLS version, ciphers or certificate are not supported");
	if (err->code == -E_NET || err->code == -E_TIMEOUT)
		return bmc_fail(bmc, "BMC-NO-ANSWER", err,
			"the BMC at %s does not answer", bmc->address.origin);
	return bmc_fail(bmc, "BMC-ERROR", err, "the BMC's answer is %s",
		err->code == -E_TOO_BIG ? "larger than 1 MiB" : "not valid HTTP");
}

/* A BMC's certificate is rarely for its name, and often expired, so only its key is checked. */
static struct fetch_config base_config(void)
{
	return (struct fetch_config){.trust = FETCH_TRUST_PERSON,
		.unverified = true,
		.user_agent = "promenade",
		.limits = FETCH_LIMITS_DEFAULT};
}

/* Sends no password. */
static int read_pin(struct bmc *bmc, char ret[CERTIFICATE_PIN_SIZE], struct err *err)
{
	struct certificate_info info CLEANUP(certificate_info_done) = {.ca = false};
	struct buf certificates CLEANUP(buf_done) = BUF_INIT;
	const struct fetch_config config = base_config();
	struct fetch *fetch CLEANUP(fetch_free) = NULL;
	struct fetch_answer answer = {.status = 0};

	TRY(fetch_new(&bmc->redfish->env, &config, &fetch, err));
	if (fetch_status(fetch,
		    &(struct fetch_request){
			    .url = PATH("%s" SERVICE_ROOT, bmc->address.origin),
			    .limit = ANSWER_BYTES_MAX,
			    .stay = true,
			    .max_ms = REQUEST_MS,
			    .certificates = &certificates},
		    &answer, err) < 0 &&
		!answer.status)
		return fail_connection(bmc, err);
	/* A mistyped address must not get the password. */
	if (answer.status != 200 && answer.status != 401)
		return bmc_fail(bmc, "BMC-ERROR", err,
			"%s has no working Redfish service (HTTP status %ld)",
			bmc->address.origin, answer.status);
	if (certificate_read(buf_text(&certificates), certificates.len, "", &info, NULL) <
		0)
		return bmc_fail(
			bmc, "BMC-TLS", err, "the BMC's certificate is not supported");
	(void)str_copy(ret, CERTIFICATE_PIN_SIZE, info.spki_pin);
	return 0;
}

static int open_client(struct bmc *bmc, struct err *err)
{
	struct redfish *redfish = bmc->redfish = calloc(1, sizeof(*redfish));
	struct buf login CLEANUP(secret_done) = BUF_INIT;
	struct fetch_config config = base_config();
	char pin[CERTIFICATE_PIN_SIZE] = "";
	uint8_t key[32];

	if (!redfish)
		return ERR_OOM(err);
	redfish->env = *bmc->site->env;
	redfish->env.proxy = NULL;
	redfish->env.small_packets =
		true; /* otherwise a timeout is tried a second time */
	(void)str_copy(pin, sizeof(pin),
		bmc->machine->bmc.pin ? bmc->machine->bmc.pin
				      : json_text_at(bmc->record, "pin"));
	if (!*pin)
		TRY(read_pin(bmc, pin, err));
	for (size_t i = 0; i < sizeof(key); i++)
		key[i] = (uint8_t)strtoul(
			PATH("%.2s", pin + strlen("sha256:") + 2 * i), NULL, 16);
	buf_add_str(&redfish->key, "sha256//");
	secret_add_str(&redfish->authorization, "Basic ");
	secret_add_str(&login, bmc->login.user);
	secret_add_str(&login, ":");
	TRY(OOM_IF(
		secret_add_str(&login, bmc->login.password) < 0 ||
			base64_add(&redfish->key, key, sizeof(key)) < 0 ||
			base64_add(&redfish->authorization, login.bytes, login.len) < 0 ||
			json_put(bmc->record, "pin", json_string(pin)) < 0,
		err));
	config.pinned_key = redfish->key.bytes;
	config.authorization = redfish->authorization.bytes;
	config.headers = &redfish->headers;
	return fetch_new(&redfish->env, &config, &redfish->fetch, err);
}

/* Only the IDs are kept, because a message can quote the request. ExtendedInfo is a list or a single map. */
static void read_causes(const struct bmc *bmc, const json_t *body)
{
	const json_t *error = json_object_get(body, "error"),
		     *info = json_object_get(
			     error ? error : body, "@Message.ExtendedInfo");
	struct redfish *redfish = bmc->redfish;

	*redfish->causes = '\0';
	for (size_t i = 0; i == 0 || i < json_array_size(info); i++) {
		const char *id =
			info ? json_text_at(json_is_array(info) ? json_array_get(info, i)
								: info,
				       "MessageId")
			     : json_text_at(error, "code");

		if (*id)
			str_add_item(redfish->causes, sizeof(redfish->causes), "%s", id);
	}
}

static int fail_answer(
	struct bmc *bmc, const char *method, const char *path, struct err *err)
{
	const struct redfish *redfish = bmc->redfish;
	const bool is_safe =
		!strstr(redfish->causes, bmc->login.password) &&
		!strstr(redfish->causes, redfish->authorization.bytes + strlen("Basic "));

	if (strstr(redfish->causes, "PasswordChangeRequired") ||
		strstr(redfish->causes, "SWC1908"))
		return bmc_fail(
			bmc, "BMC-EXPIRED", err, "the BMC requires a new password");
	if (redfish->status == 401 ||
		(redfish->status == 403 && strcmp(method, "GET") == 0 &&
			!redfish->may_be_forbidden &&
			!strstr(redfish->causes, "License")))
		return bmc_fail(bmc, "BMC-LOGIN", err,
			"the BMC has refused the login in line %zu of the password file",
			bmc->login.line);
	if (redfish->status == 503)
		return bmc_fail(bmc, "BMC-NO-ANSWER", err,
			"the BMC at %s is busy or starting", bmc->address.origin);
	if (strstr(redfish->causes, "DuringSystemPOST"))
		return bmc_fail(bmc, "BMC-POST", err,
			"the machine is still in its power-on self-test");
	return bmc_fail(bmc, "BMC-ERROR", err,
		"the BMC answers %s %.80s with HTTP status %ld%s", method, path,
		redfish->status,
		is_safe && *redfish->causes ? PATH(" (%s)", redfish->causes) : "");
}

static bool is_plain(const char *text)
{
	for (const char *at = text; *at; at++)
		if (*at <= ' ' || *at > '~')
			return false;
	return strlen(text) < 300;
}

static bool is_own_link(const char *path)
{
	return str_has_prefix(path, "/redfish/") && is_plain(path);
}

static int send_once(struct bmc *bmc, const char *method, const char *path,
	const json_t *body, json_t **ret, struct err *err)
{
	char *text CLEANUP(str_free) = body ? json_dumps(body, 0) : NULL,
		   pin[CERTIFICATE_PIN_SIZE];
	struct redfish *redfish = bmc->redfish;
	struct fetch_answer answer = {.status = 0};
	int rc;

	redfish->status = 0;
	if (!is_own_link(path))
		return bmc_fail(bmc, "BMC-ERROR", err,
			"a link in the BMC's answer is missing, or leads away from it");
	if (redfish->env.now_ms() > bmc->end_ms)
		return bmc_fail(bmc, "BMC-NO-ANSWER", err,
			"the BMC at %s answers too slowly", bmc->address.origin);
	rc = fetch_small(redfish->fetch,
		&(struct fetch_request){.url = PATH("%s%s", bmc->address.origin, path),
			.limit = ANSWER_BYTES_MAX,
			.stay = true,
			.identify = true,
			.accept = "application/json",
			.method = method,
			.body_type = text ? "application/json" : NULL,
			.body_bytes = text,
			.body_len = text ? strlen(text) : 0,
			.error_limit = 16384,
			.max_ms = REQUEST_MS},
		&answer, err);
	json_done(ret);
	*ret = json_loadb(buf_text(&answer.body), answer.body.len,
		JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL);
	buf_done(&answer.body);
	redfish->status = answer.status;
	(void)str_copy(redfish->etag, sizeof(redfish->etag),
		*answer.etag ? answer.etag : json_text_at(*ret, "@odata.etag"));
	read_causes(bmc, *ret);
	if (rc == -E_TRUST) {
		TRY(read_pin(bmc, pin, err));
		return bmc_fail(bmc, "BMC-KEY", err, "the BMC has another key, %s", pin);
	}
	if (rc < 0)
		return answer.status >= 300 ? fail_answer(bmc, method, path, err)
					    : fail_connection(bmc, err);
	return body || json_is_object(*ret)
		       ? 0
		       : bmc_fail(bmc, "BMC-ERROR", err, "the BMC's answer is not JSON");
}

/* Replaces *ret, from which link may be borrowed. The service root needs no login, so its answer proves no password. */
static int send_request(struct bmc *bmc, const char *method, const char *link,
	const json_t *body, json_t **ret, struct err *err)
{
	const sigset_t mask UNUSED CLEANUP(bmc_restore_signals) = bmc_block_signals();
	const struct str_path path = str_path("%s", link);
	int rc;

	do {
		TRY(bmc_check_login(bmc, err));
		rc = send_once(bmc, method, path.text, body, ret, err);
	} while ((rc < 0 || strcmp(path.text, SERVICE_ROOT) != 0) &&
		 bmc_record_login(bmc, rc, err));
	return rc;
}

static int get(struct bmc *bmc, const char *path, json_t **ret, struct err *err)
{
	return send_request(bmc, "GET", path, NULL, ret, err);
}

/* A board of GPUs is a system too, but it cannot boot. */
static int find_system(
	struct bmc *bmc, const char *collection, struct strlist *ret, struct err *err)
{
	json_t *page CLEANUP(json_done) = NULL, *system CLEANUP(json_done) = NULL,
		     *member;
	size_t requests = 0, i;

	do {
		TRY(get(bmc, collection, &page, err));
		requests += 1 + json_array_size(json_object_get(page, "Members"));
		if (requests > SEARCH_REQUESTS_MAX)
			return bmc_fail(bmc, "BMC-ERROR", err,
				"the BMC's list of systems is too long: add the system's path to bmc.url");
		json_array_foreach(json_object_get(page, "Members"), i, member)
		{
			TRY(get(bmc, json_text_at(member, LINK), &system, err));
			if (json_find(system, "Boot." TARGET))
				TRY(OOM_IF(
					strlist_add(ret, json_text_at(member, LINK)) < 0,
					err));
		}
		collection = json_text_at(page, "Members@odata.nextLink");
	} while (*collection);
	if (ret->count > 1)
		return bmc_fail(bmc, "BMC-ERROR", err,
			"the BMC has several systems: add the path of one to bmc.url, such as %s",
			ret->items[0]);
	return ret->count ? 0
			  : bmc_fail(bmc, "BMC-ERROR", err,
				    "the BMC has no system that can boot");
}

static int discover(struct bmc *bmc, struct err *err)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	json_t *root CLEANUP(json_done) = NULL;

	TRY(get(bmc, SERVICE_ROOT, &root, err));
	if (!*bmc->address.system)
		TRY(find_system(bmc, json_text_at(json_object_get(root, "Systems"), LINK),
			&paths, err));
	return OOM_IF(
		json_put(bmc->record, "vendor",
			json_text(PATH("%.60s", json_text_at(root, "Vendor")))) < 0 ||
			json_put(bmc->state, "path",
				json_string(paths.count ? paths.items[0]
							: bmc->address.system)) < 0,
		err);
}

static const json_t *reset_action(const struct bmc *bmc)
{
	return json_object_get(json_object_get(bmc->redfish->system, "Actions"),
		"#ComputerSystem.Reset");
}

/* True also if the BMC has no list. */
static bool allows_reset(const struct bmc *bmc, const char *type)
{
	const json_t *types =
		json_object_get(reset_action(bmc), "ResetType@Redfish.AllowableValues");

	for (size_t i = 0; i < json_array_size(types); i++) {
		const char *listed = json_string_value(json_array_get(types, i));

		if (listed && strcmp(listed, type) == 0)
			return true;
	}
	return !json_array_size(types);
}

/* A failed or incomplete reading keeps the previous links, which are still needed to power the machine on. */
static int redfish_read(struct bmc *bmc, const char **ret, struct err *err)
{
	json_t *system CLEANUP(json_done) = NULL;
	const char *maker, *power;
	struct str_path serial;

	if (!bmc->redfish)
		TRY(open_client(bmc, err));
	if (!json_object_get(bmc->state, "path"))
		TRY(discover(bmc, err));
	if (get(bmc, json_text_at(bmc->state, "path"), &system, err) < 0) {
		if (bmc->redfish->status == 404)
			(void)json_object_del(bmc->state, "path");
		return err->code;
	}
	if (!json_object_size(json_object_get(system, "Actions")))
		(void)json_object_set(system, "Actions",
			json_object_get(bmc->redfish->system, "Actions"));
	json_decref(bmc->redfish->system);
	bmc->redfish->system = json_incref(system);
	bmc->lacks_power_on = !allows_reset(bmc, "On") && !allows_reset(bmc, "ForceOn");
	maker = json_text_at(system, "Manufacturer");
	power = json_text_at(system, "PowerState");
	/* The serial number that a Dell's OS sees is its service tag. */
	serial = str_path(
		"%s", json_text_at(system,
			      str_has_prefix(maker, "Dell") ? "SKU" : "SerialNumber"));
	if (!str_copy(bmc->serial, sizeof(bmc->serial), str_trim(serial.text)))
		*bmc->serial = '\0';
	(void)str_copy(bmc->uuid, sizeof(bmc->uuid), json_text_at(system, "UUID"));
	*ret = strcasecmp(power, "On") == 0    ? "on"
	       : strcasecmp(power, "Off") == 0 ? "off"
					       : "changing";
	return OOM_IF(!*json_text_at(bmc->record, "vendor") &&
			      json_put(bmc->record, "vendor",
				      json_text(PATH("%.60s", maker))) < 0,
		err);
}

/* Lenovo lists the USB link to the BMC too, and an unused port can have an address of zeros. */
static void add_mac(struct strlist *macs, const json_t *interface, const char *key)
{
	const struct str_path mac = bmc_normalize_mac(json_text_at(interface, key));

	if (!value_mac(mac.text) && mac.text[strspn(mac.text, "0:")] &&
		strcmp(json_text_at(interface, "Id"), "ToManager") != 0)
		strlist_add(macs, mac.text);
}

/* What does not exist, or is not implemented, is empty. */
static int get_optional(struct bmc *bmc, const char *path, json_t **ret, struct err *err)
{
	int rc;

	bmc->redfish->may_be_forbidden = true;
	rc = get(bmc, path, ret, err);
	bmc->redfish->may_be_forbidden = false;
	return bmc_has_fault(bmc, rc, "BMC-ERROR") &&
			       role_has_word(
				       "404 405 501", PATH("%ld", bmc->redfish->status))
		       ? 0
		       : rc;
}

int redfish_list_macs(struct bmc *bmc, struct strlist *ret, struct err *err)
{
	json_t *page CLEANUP(json_done) = NULL, *interface CLEANUP(json_done) = NULL;
	const char *path = json_text_at(
		json_object_get(bmc->redfish->system, "EthernetInterfaces"), LINK);
	size_t requests = 0, i = 0;
	json_t *member = NULL;

	for (; *path; path = json_text_at(page, "Members@odata.nextLink")) {
		TRY(get_optional(bmc, path, &page, err));
		requests += 1 + json_array_size(json_object_get(page, "Members"));
		if (requests > SEARCH_REQUESTS_MAX)
			return bmc_fail(bmc, "BMC-ERROR", err,
				"the BMC's list of interfaces is too long");
		json_array_foreach(json_object_get(page, "Members"), i, member)
		{
			TRY(get_optional(
				bmc, json_text_at(member, LINK), &interface, err));
			add_mac(ret, interface, "PermanentMACAddress");
			add_mac(ret, interface, "MACAddress");
		}
	}
	return OOM_IF(ret->failed, err);
}

/* Some BMCs require If-Match, and some refuse their own weak ETag. */
static int patch(struct bmc *bmc, const char *path, const json_t *body, struct err *err)
{
	json_t *answer CLEANUP(json_done) = NULL;
	struct redfish *redfish = bmc->redfish;
	struct strlist tags CLEANUP(strlist_done) = STRLIST_INIT;
	int rc = 0;

	TRY(get(bmc, path, &answer, err));
	if (*redfish->etag && is_plain(redfish->etag))
		strlist_add(&tags, redfish->etag);
	if (tags.count && str_has_prefix(redfish->etag, "W/"))
		strlist_add(&tags, redfish->etag + 2);
	strlist_add_words(&tags, (const char *[]){"", "*", NULL});
	for (size_t i = 0; i < tags.count &&
			   (i == 0 || redfish->status == 412 || redfish->status == 428);
		i++) {
		if (*tags.items[i])
			strlist_printf(&redfish->headers, "If-Match: %s", tags.items[i]);
		rc = send_request(bmc, "PATCH", path, body, &answer, err);
		strlist_done(&redfish->headers);
	}
	return rc;
}

static const char *selected_in(const json_t *system)
{
	const char *target = json_find_text(system, "Boot." TARGET);

	return strcmp(json_find_text(system, "Boot." ENABLED), "Disabled") == 0 ||
			       strcmp(target, "None") == 0
		       ? ""
		       : target;
}

/* These fall back to another mode unless they are told the current one, which iLO and iDRAC 8 refuse. */
static bool needs_mode(const char *vendor)
{
	return strcasecmp(vendor, "AMI") == 0 || strcasestr(vendor, "Supermicro") ||
	       strcasestr(vendor, "Megatrends") || strcasestr(vendor, "ASRock");
}

/* Lenovo has no "Continuous". The result is read back, because iDRAC 8 reports errors with status 200. */
static int redfish_select_network(
	struct bmc *bmc, enum bmc_selection selection, struct err *err)
{
	const struct redfish *redfish = bmc->redfish;
	const char *target = bmc->machine->bmc.boots_by_http ? "UefiHttp" : "Pxe",
		   *path = json_text_at(bmc->state, "path");
	const char *settings = json_text_at(
		json_object_get(json_object_get(redfish->system, "@Redfish.Settings"),
			"SettingsObject"),
		LINK);
	const char *mode =
		needs_mode(json_text_at(bmc->record, "vendor"))
			? json_string_value(json_find(redfish->system, "Boot." MODE))
			: NULL;
	json_t *body CLEANUP(json_done) = json_pack("{s:{s:s, s:s, s:s*}}", "Boot",
		ENABLED, "Once", TARGET, target, MODE, mode);
	const char *selected = selected_in(redfish->system);
	const bool is_selected = strcmp(selected, target) == 0,
		   is_once = strcmp(json_find_text(redfish->system, "Boot." ENABLED),
				     "Once") == 0;
	json_t *result CLEANUP(json_done) = NULL;
	int rc;

	if (selection == BMC_SELECT_UNLESS_CHOSEN && *selected &&
		(is_selected || is_once))
		return 0;
	if (selection == BMC_SELECT_AGAIN && is_selected && is_once)
		return 0;
	rc = body ? patch(bmc, path, body, err) : ERR_OOM(err);
	/* On iDRAC 10 the system is read-only. iDRAC 9 has the same link, but not these keys behind it. */
	if (rc < 0 && *settings &&
		(redfish->status == 405 ||
			(redfish->status == 400 &&
				strstr(redfish->causes, "PropertyNotWritable")))) {
		path = settings;
		rc = patch(bmc, path, body, err);
	}
	TRY(rc);
	TRY(get(bmc, path, &result, err));
	return strcmp(selected_in(result), target) == 0
		       ? 0
		       : bmc_fail(bmc, "BMC-ERROR", err,
				 "the BMC has not accepted the network as the boot device");
}

/* A task in the answer is ignored: on Lenovo's BMC, reading it deletes it. */
static int redfish_switch_power(struct bmc *bmc, enum bmc_switch how, struct err *err)
{
	static const char *const types[] = {[BMC_SWITCH_ON] = "On",
		[BMC_SWITCH_SHUTDOWN] = "GracefulShutdown",
		[BMC_SWITCH_CUT] = "ForceOff"};
	const struct redfish *redfish = bmc->redfish;
	const bool needs_force = how == BMC_SWITCH_ON && !allows_reset(bmc, "On") &&
				 allows_reset(bmc, "ForceOn");
	json_t *body CLEANUP(json_done) =
		json_pack("{s:s}", "ResetType", needs_force ? "ForceOn" : types[how]),
		     *answer CLEANUP(json_done) = NULL;
	const char *target = json_text_at(reset_action(bmc), "target");
	const int rc = body ? send_request(bmc, "POST", target, body, &answer, err)
			    : ERR_OOM(err);

	if (!bmc_has_fault(bmc, rc, "BMC-ERROR BMC-NO-ANSWER BMC-POST BMC-TLS") ||
		!is_own_link(target) || strstr(redfish->causes, "NotSupported") ||
		strstr(redfish->causes, "NotInList"))
		return rc;
	if (role_has_word("400 409 429 503", PATH("%ld", redfish->status)) ||
		bmc_has_fault(bmc, rc, "BMC-POST"))
		return -E_NOT_YET;
	return redfish->status < 300 || redfish->status >= 500 ? -E_TIMEOUT : rc;
}

const struct bmc_driver redfish_driver = {
	redfish_read, redfish_select_network, redfish_switch_power};
