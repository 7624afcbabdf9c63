/* SPDX-License-Identifier: MIT */
/* What a child does with one BMC, in either protocol. */
#include "site/bmc/parts.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <time.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "base/proc.h"
#include "formats/json.h"
#include "formats/json_text.h"
#include "record/record.h"
#include "role/rack/bmc_address.h"
#include "role/role_decode.h"
#include "site/site.h"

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

bool bmc_has_fault(const struct bmc *bmc, int rc, const char *codes)
{
	return rc == -E_CHECK && role_has_word(codes, bmc->fault);
}

sigset_t bmc_block_signals(void)
{
	sigset_t all, previous;

	(void)sigfillset(&all);
	(void)sigemptyset(&previous);
	(void)sigprocmask(SIG_BLOCK, &all, &previous);
	return previous;
}

void bmc_restore_signals(const sigset_t *mask)
{
	(void)sigprocmask(SIG_SETMASK, mask, NULL);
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
	bmc->end_ms = site->env->now_ms() + BMC_SURVEY_MS;
	return 0;
}

int bmc_save(const struct bmc *bmc, struct err *err)
{
	if (json_object_get(bmc->state, "touched"))
		TRY(site_put(bmc->site, PATH(BMC_TOUCHED, bmc->machine->name), BUF_OF(""),
			err));
	return site_put_json(
		bmc->site, bmc_file(&bmc->address, "json").text, bmc->record, err);
}

int bmc_note(const struct bmc *bmc, const char *key, json_t *value, struct err *err)
{
	TRY(OOM_IF(json_put(bmc->state, key, value) < 0, err));
	return bmc_save(bmc, err);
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
	if (bmc->failure) {
		(void)str_copy(bmc->failure->code, sizeof(bmc->failure->code), code);
		(void)str_copy(bmc->failure->text, sizeof(bmc->failure->text), err->text);
	}
	return rc;
}

static int survey(struct bmc *bmc, struct err *err)
{
	if (bmc_read_login(bmc, err) < 0)
		return bmc_fail(bmc, "BMC-PASSWORD", err, "%s", err->text);
	TRY(bmc_check_login(bmc, err));
	TRY(bmc_read_power(bmc, err));
	TRY(bmc_check_identity(bmc, err));
	if (bmc->job != BMC_TRUST)
		return 0;
	TRY(bmc_check_other_bmcs(bmc, err));
	return bmc_check_macs(bmc, err);
}

/* The record is unlocked meanwhile, so that a person can switch the machine while watching it. */
static int use_console(struct bmc *bmc, bool is_for_proof, struct err *err)
{
	struct bmc_proof proof = {.name = bmc->machine->name};
	const time_t since = time(NULL);
	struct err why = ERR_INIT;
	int rc;

	bmc->uses_console = true;
	while ((rc = bmc_check_login(bmc, &why)) == 0) {
		TRY(bmc_save(bmc, err));
		fd_close(&bmc->lock);
		rc = bmc_console(bmc, is_for_proof ? &proof : NULL, &why);
		TRY(open_record(bmc, err));
		if (!bmc_record_login(bmc, rc, &why))
			break;
	}
	if (*proof.digest)
		TRY(OOM_IF(json_object_update_new(bmc->state,
				   json_pack("{s:s, s:I}", "proof", proof.digest,
					   "proved", (json_int_t)since)) < 0,
			err));
	return conclude(bmc, "consoleFault", rc, &why) < 0;
}

/* Returns 1 for a failure that is in the record. */
static int run_job(struct bmc *bmc, struct err *err)
{
	if (bmc->job == BMC_TRUST) {
		(void)json_object_del(bmc->record, "pin");
		(void)json_object_del(bmc->state, "identified");
		(void)json_object_del(bmc->state, "path");
		(void)json_object_del(bmc->state, "restarting");
		TRY(fs_remove(bmc->site->env->sys, bmc->site->fd,
			bmc_file(&bmc->address, "known_hosts").text, err));
	}
	if (bmc->job == BMC_RETRY) {
		(void)json_object_del(bmc->record, "refused");
		(void)json_object_del(bmc->state, "actionFault");
	}
	/* This holds even if the BMC cannot be reached now. */
	if (bmc->job == BMC_OFF) {
		(void)json_object_del(bmc->state, "started");
		(void)json_object_del(bmc->state, "restarting");
		TRY(bmc_note(bmc, "touched", json_true(), err));
	}
	if (conclude(bmc, "fault", survey(bmc, err), err) < 0)
		return 1;
	if (bmc->job == BMC_CONSOLE || bmc->job == BMC_PROVE)
		return use_console(bmc, bmc->job == BMC_PROVE, err);
	return bmc->job >= BMC_ON &&
	       conclude(bmc, "actionFault", bmc_act(bmc, err), err) < 0;
}

/* Nothing is sent unless a new record can be written, or a refused login would be repeated. */
static int run_child(void *context)
{
	struct bmc bmc CLEANUP(bmc_done) = *(const struct bmc *)context;
	struct err err = ERR_INIT;
	sigset_t none;
	int rc;

	(void)signal(SIGPIPE, SIG_IGN);
	/* A child of `promenade bmc` ends with its parent, but not while it has signals blocked. */
	if (bmc.failure) {
		(void)signal(SIGTERM, SIG_DFL);
		(void)prctl(PR_SET_PDEATHSIG, SIGTERM);
		(void)sigemptyset(&none);
		bmc_restore_signals(&none);
	}
	rc = open_record(&bmc, &err) < 0 || bmc_save(&bmc, &err) < 0
		     ? err.code
		     : run_job(&bmc, &err);
	if (rc >= 0 && bmc_save(&bmc, &err) == 0)
		return rc;
	(void)fprintf(
		stderr, "promenade: the BMC of %s: %s\n", bmc.machine->name, err.text);
	return BMC_UNRECORDED;
}

pid_t bmc_spawn(const struct site *site, const struct cluster_machine *machine,
	enum bmc_job job, bool is_forced, struct bmc_failure *failure)
{
	return proc_fork(site->env->sys, run_child,
		&(struct bmc){site, machine, job, is_forced, failure,
			bmc_address_of(machine->bmc.url), .lock = -1});
}
