/* SPDX-License-Identifier: MIT */
/* What a child does with one BMC, in either protocol. */
#include "site/bmc/parts.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "base/proc.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "formats/json_text.h"
#include "record/record.h"
#include "role/rack/bmc_address.h"
#include "role/role_decode.h"
#include "site/serve/site_parts.h"

#define SURVEY_MS 90000U
#define SWITCH_MS 180000U
#define SELECT_TRIES 6U

struct task {
	const struct site *site;
	const struct cluster_machine *machine;
	enum bmc_job job;
	bool is_forced;
};

int bmc_fail(struct bmc *bmc, const char *code, struct err *err, const char *fmt, ...)
{
	char text[ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	(void)str_show_args(text, sizeof(text), fmt, args);
	va_end(args);
	bmc->fault = code;
	return err_set(err, E_CHECK, "%s", text);
}

struct str_path bmc_file(const struct bmc_address *address, const char *suffix)
{
	return str_path(
		RECORD_SITE_BMC "/%s_%u.%s", address->host, address->port, suffix);
}

json_t *bmc_read_state(const struct site *site, const struct cluster_machine *machine)
{
	const struct bmc_address address = bmc_address_of(machine->bmc.url);
	json_t *record CLEANUP(json_done) =
		site_read_json(site, bmc_file(&address, "json").text);
	json_t *state =
		json_object_get(json_object_get(record, "systems"), address.system);

	(void)json_object_set(state, "pin", json_object_get(record, "pin"));
	return json_incref(state);
}

static void bmc_done(struct bmc *bmc)
{
	redfish_free(bmc->redfish);
	explicit_bzero(&bmc->login, sizeof(bmc->login));
	json_done(&bmc->record);
	fd_close(&bmc->lock);
}

/* The lock also keeps the machines of one BMC from all trying a wrong password. */
static int open_record(struct bmc *bmc, struct err *err)
{
	const struct site *site = bmc->site;
	const struct str_path path = bmc_file(&bmc->address, "json");
	json_t *systems;

	TRY(fs_make_private(site->env->sys, site->fd, RECORD_SITE_BMC, err));
	bmc->lock = fs_open_append(site->env->sys, site->fd,
		bmc_file(&bmc->address, "lock").text, 0600, err);
	if (bmc->lock < 0 || flock(bmc->lock, LOCK_EX) < 0)
		return bmc->lock < 0 ? bmc->lock
				     : err_errno(err, errno, "lock '%s'", path.text);
	json_done(&bmc->record);
	bmc->record = site_read_json(site, path.text);
	if (!json_object_size(bmc->record) && fs_exists(site->fd, path.text))
		return err_set(err, E_FORMAT,
			"'%s/%s' is damaged: restore it, or rename it to treat the BMC as new",
			site->folder, path.text);
	systems = json_ensure(bmc->record, "systems");
	if (!json_is_object(json_object_get(systems, bmc->address.system)))
		TRY(OOM_IF(json_object_set_new(
				   systems, bmc->address.system, json_object()) < 0,
			err));
	bmc->state = json_object_get(systems, bmc->address.system);
	bmc->end_ms = site->env->now_ms() + SURVEY_MS;
	return 0;
}

static int save(const struct bmc *bmc, struct err *err)
{
	if (json_object_get(bmc->state, "touched"))
		TRY(site_put(bmc->site, PATH(BMC_TOUCHED, bmc->machine->name), BUF_OF(""),
			err));
	return site_put_json(
		bmc->site, bmc_file(&bmc->address, "json").text, bmc->record, err);
}

static int note(const struct bmc *bmc, const char *key, json_t *value, struct err *err)
{
	TRY(OOM_IF(json_put(bmc->state, key, value) < 0, err));
	return save(bmc, err);
}

/* A console has its own refusals, because an account can lack the right to it while Redfish accepts the password. */
static struct str_path refusal_key(const struct bmc *bmc, bool is_console)
{
	struct str_path text = str_path(
		"%s %s %s", bmc->address.origin, bmc->login.user, bmc->login.password);
	char digest[65] = "";

	IGNORE_RESULT(verify_sha256_of(text.text, strlen(text.text), digest, NULL));
	explicit_bzero(&text, sizeof(text));
	return str_path("refused.%s%.8s",
		is_console ? PATH("console-%d-%u-", (int)bmc->machine->bmc.console,
				     bmc->machine->bmc.console_port)
			   : "",
		digest); /* too short to confirm a guess */
}

static int check_refusal(struct bmc *bmc, bool is_console, struct err *err)
{
	const json_t *fault = json_find(bmc->record, refusal_key(bmc, is_console).text);

	return fault ? bmc_fail(bmc,
			       strcmp(json_text_at(fault, "code"), "BMC-EXPIRED") == 0
				       ? "BMC-EXPIRED"
				       : "BMC-LOGIN",
			       err, "%s", json_text_at(fault, "text"))
		     : 0;
}

/* Records the outcome of a phase under key. Returns rc. */
static int conclude(const struct bmc *bmc, const char *key, int rc, const struct err *err)
{
	const char *code = rc == -E_CHECK ? bmc->fault : "BMC-ERROR";

	if (rc == 0) {
		(void)json_object_del(bmc->state, key);
		return 0;
	}
	IGNORE_RESULT(json_put(bmc->state, key,
		json_pack("{s:s, s:o}", "code", code, "text", json_text(err->text))));
	if (role_has_word("BMC-LOGIN BMC-EXPIRED", code))
		IGNORE_RESULT(json_put(bmc->record,
			refusal_key(bmc, strcmp(key, "consoleFault") == 0).text,
			json_incref(json_object_get(bmc->state, key))));
	return rc;
}

static const struct bmc_driver *driver_of(const struct bmc *bmc)
{
	return bmc->address.is_ipmi ? &ipmi_driver : &redfish_driver;
}

static bool is_in(const struct bmc *bmc, const char *power)
{
	return strcmp(json_text_at(bmc->state, "power"), power) == 0;
}

static int read_power(struct bmc *bmc, struct err *err)
{
	const char *power = "";

	TRY(driver_of(bmc)->read(bmc, &power, err));
	if (!is_in(bmc, power))
		(void)json_object_del(bmc->state, "actionFault");
	return OOM_IF(json_put(bmc->state, "power", json_string(power)) < 0 ||
			      (is_in(bmc, "on") &&
				      json_put(bmc->state, "touched", json_true()) < 0),
		err);
}

static int survey(struct bmc *bmc, struct err *err)
{
	if (bmc_read_login(bmc, err) < 0)
		return bmc_fail(bmc, "BMC-PASSWORD", err, "%s", err->text);
	TRY(check_refusal(bmc, false, err));
	TRY(read_power(bmc, err));
	return bmc_check_identity(bmc, err);
}

/* BMCs often stall or refuse requests for a moment after a change of power. */
static bool is_transient(const struct bmc *bmc, int rc)
{
	return rc == -E_NOT_YET ||
	       (rc == -E_CHECK && role_has_word("BMC-NO-ANSWER BMC-POST", bmc->fault));
}

static int select_network(struct bmc *bmc, struct err *err)
{
	int rc;

	for (unsigned int tries = 1;
		is_transient(bmc, rc = driver_of(bmc)->select_network(bmc, false, err)) &&
		tries < SELECT_TRIES;
		tries++)
		bmc->site->env->sleep_ms(1000 * tries);
	return rc;
}

/* The state decides, because a BMC may accept a request and do nothing, or refuse one soon after another. */
static int switch_to(struct bmc *bmc, enum bmc_switch how, struct err *err)
{
	const struct env *env = bmc->site->env;
	const uint64_t end_ms = env->now_ms() + SWITCH_MS;
	const char *wanted = how == BMC_SWITCH_ON ? "on" : "off";
	struct err refusal = {.code = -E_NOT_YET};

	bmc->end_ms = end_ms + SURVEY_MS;
	TRY(note(bmc, "touched", json_true(), err));
	while (!is_in(bmc, wanted)) {
		if (env->now_ms() > end_ms)
			return bmc_fail(bmc, "BMC-ERROR", err,
				"the machine is not %s after %u seconds: %s", wanted,
				SWITCH_MS / 1000,
				refusal.code                 ? refusal.text
				: how == BMC_SWITCH_SHUTDOWN ? "--force cuts the power"
							     : "check its power supply");
		if (refusal.code)
			refusal.code = driver_of(bmc)->switch_power(bmc, how, &refusal);
		if (refusal.code && !is_transient(bmc, refusal.code))
			return err_set(err, -refusal.code, "%s%s", refusal.text,
				how == BMC_SWITCH_SHUTDOWN
					? "; --force cuts the power instead"
					: "");
		env->sleep_ms(1000);
		if (read_power(bmc, err) < 0 && !is_transient(bmc, err->code))
			return err->code;
	}
	return 0;
}

static int act(struct bmc *bmc, const struct task *task, struct err *err)
{
	if (task->job == BMC_ARM)
		return driver_of(bmc)->select_network(bmc, true, err);
	if (task->job == BMC_START &&
		(json_object_get(bmc->state, "touched") || !is_in(bmc, "off")))
		return 0;
	if (task->job == BMC_OFF || task->job == BMC_NETBOOT)
		TRY(switch_to(bmc, task->is_forced ? BMC_SWITCH_CUT : BMC_SWITCH_SHUTDOWN,
			err));
	if (task->job == BMC_START || task->job == BMC_NETBOOT) {
		if (select_network(bmc, err) < 0)
			return err_wrap(err, "the machine is off, and stays off");
		TRY(note(bmc, "started", json_integer(time(NULL)), err));
	}
	/* Only now that the old OS is off, because root there could write a key of its own to the console. */
	if (task->job == BMC_NETBOOT)
		TRY(note(bmc, "netbooted", json_integer(time(NULL)), err));
	return task->job == BMC_OFF ? 0 : switch_to(bmc, BMC_SWITCH_ON, err);
}

/* The record is unlocked meanwhile, so that a person can switch the machine while watching it. */
static int use_console(struct bmc *bmc, bool is_for_proof, struct err *err)
{
	struct bmc_proof proof = {.name = bmc->machine->name};
	const time_t since = time(NULL);
	struct err why = ERR_INIT;
	int rc = check_refusal(bmc, true, &why);

	TRY(save(bmc, err));
	fd_close(&bmc->lock);
	if (rc == 0)
		rc = bmc_console(bmc, is_for_proof ? &proof : NULL, &why);
	TRY(open_record(bmc, err));
	if (*proof.digest)
		TRY(OOM_IF(json_object_update_new(bmc->state,
				   json_pack("{s:s, s:I}", "proof", proof.digest,
					   "proved", (json_int_t)since)) < 0,
			err));
	return conclude(bmc, "consoleFault", rc, &why) < 0;
}

/* Returns 1 for a failure that is in the record. */
static int run_job(struct bmc *bmc, const struct task *task, struct err *err)
{
	if (task->job == BMC_TRUST) {
		(void)json_object_del(bmc->record, "pin");
		(void)json_object_del(bmc->state, "identified");
		(void)json_object_del(bmc->state, "path");
		TRY(fs_remove(bmc->site->env->sys, bmc->site->fd,
			bmc_file(&bmc->address, "known_hosts").text, err));
	}
	if (task->job == BMC_RETRY) {
		(void)json_object_del(bmc->record, "refused");
		(void)json_object_del(bmc->state, "actionFault");
	}
	/* This holds even if the BMC cannot be reached now. */
	if (task->job == BMC_OFF) {
		(void)json_object_del(bmc->state, "started");
		TRY(note(bmc, "touched", json_true(), err));
	}
	if (conclude(bmc, "fault", survey(bmc, err), err) < 0)
		return 1;
	if (task->job == BMC_CONSOLE || task->job == BMC_PROVE)
		return use_console(bmc, task->job == BMC_PROVE, err);
	return task->job >= BMC_ON &&
	       conclude(bmc, "actionFault", act(bmc, task, err), err) < 0;
}

/* Nothing is sent unless a new record can be written, or a refused login would be repeated. */
static int run_child(void *context)
{
	const struct task *task = context;
	struct bmc bmc CLEANUP(bmc_done) = {task->site, task->machine,
		bmc_address_of(task->machine->bmc.url), .lock = -1};
	struct err err = ERR_INIT;
	int rc;

	(void)signal(SIGPIPE, SIG_IGN);
	rc = open_record(&bmc, &err) < 0 || save(&bmc, &err) < 0
		     ? err.code
		     : run_job(&bmc, task, &err);
	if (rc >= 0 && save(&bmc, &err) == 0)
		return rc;
	(void)fprintf(
		stderr, "promenade: the BMC of %s: %s\n", task->machine->name, err.text);
	return BMC_UNRECORDED;
}

pid_t bmc_spawn(const struct site *site, const struct cluster_machine *machine,
	enum bmc_job job, bool is_forced)
{
	return proc_fork(
		site->env->sys, run_child, &(struct task){site, machine, job, is_forced});
}
