/* SPDX-License-Identifier: MIT */
/* The jobs that switch a machine or select its boot device. Only `off` may leave a running machine off. */
#include "site/bmc/parts.h"

#include <string.h>
#include <time.h>

#include "formats/json.h"

#define SWITCH_MS 180000U
#define RESEND_MS 15000U
#define REFUSED_PAUSE_MS 3000U
#define TRIES_MAX 6U
#define RESTART_S 900

/* How far a change of power has got. */
struct power_change {
	enum bmc_switch how;
	uint64_t send_ms; /* not before then */
	unsigned int refusals;
	bool is_under_way; /* a request has taken effect, or may have */
	struct err refusal;
};

bool bmc_awaits_restart(const json_t *state)
{
	const json_int_t age_s =
		time(NULL) - json_integer_value(json_object_get(state, "restarting"));

	return age_s > -RESTART_S && age_s < RESTART_S;
}

static const struct bmc_driver *driver_of(const struct bmc *bmc)
{
	return bmc->address.is_ipmi ? &ipmi_driver : &redfish_driver;
}

static bool is_in(const struct bmc *bmc, const char *power)
{
	return bmc->knows_power && strcmp(json_text_at(bmc->state, "power"), power) == 0;
}

int bmc_read_power(struct bmc *bmc, struct err *err)
{
	const bool was_off = strcmp(json_text_at(bmc->state, "power"), "off") == 0;
	const char *power = "";

	bmc->knows_power = false;
	TRY(driver_of(bmc)->read(bmc, &power, err));
	bmc->knows_power = true;
	if (!is_in(bmc, power))
		(void)json_object_del(bmc->state, "actionFault");
	if (was_off && strcmp(power, "on") == 0)
		(void)json_object_del(bmc->state, "restarting");
	return OOM_IF(json_put(bmc->state, "power", json_string(power)) < 0 ||
			      (is_in(bmc, "on") &&
				      json_put(bmc->state, "touched", json_true()) < 0),
		err);
}

/* No further request may be sent after these. */
static bool is_final(const struct bmc *bmc, int rc)
{
	return bmc_has_fault(bmc, rc, "BMC-LOGIN BMC-EXPIRED BMC-KEY BMC-IDENTITY");
}

/* BMCs often stall or refuse requests for a moment after a change of power. */
static int select_network(struct bmc *bmc, enum bmc_selection selection, struct err *err)
{
	bmc->end_ms = bmc->site->env->now_ms() + BMC_SURVEY_MS;
	for (unsigned int tries = 1;; tries++) {
		const int rc = driver_of(bmc)->select_network(bmc, selection, err);
		const bool is_transient =
			selection == BMC_SELECT_AGAIN ||
			bmc_has_fault(bmc, rc, "BMC-NO-ANSWER") ||
			(bmc_has_fault(bmc, rc, "BMC-POST") && is_in(bmc, "off"));

		if (rc == 0 || is_final(bmc, rc) || !is_transient || tries == TRIES_MAX)
			return rc;
		bmc->site->env->sleep_ms(1000 * tries);
	}
}

/* A request to power on is harmless to repeat. A shutdown is a press of the power button, so it is not repeated once accepted. */
static int request_switch(struct bmc *bmc, struct power_change *change)
{
	const bool is_on = change->how == BMC_SWITCH_ON;
	const int rc = driver_of(bmc)->switch_power(bmc, change->how, &change->refusal);
	const uint64_t now_ms = bmc->site->env->now_ms();

	change->refusal.code = rc;
	change->is_under_way |= rc == 0 || rc == -E_TIMEOUT;
	change->refusals += rc < 0 && rc != -E_TIMEOUT && rc != -E_NOT_YET;
	if (rc == 0)
		change->send_ms = is_on ? now_ms + RESEND_MS : UINT64_MAX;
	else if (rc != -E_NOT_YET)
		change->send_ms = now_ms + (is_on ? REFUSED_PAUSE_MS : RESEND_MS);
	return rc;
}

static const char *explain_timeout(const struct power_change *change)
{
	if (change->refusal.code)
		return change->refusal.text;
	return change->how == BMC_SWITCH_SHUTDOWN ? "--force cuts the power"
						  : "check its power supply";
}

/* The state decides, because a BMC may accept a request and do nothing, or carry one out and lose the answer. */
static int switch_power(struct bmc *bmc, struct power_change *change, struct err *err)
{
	const struct env *env = bmc->site->env;
	const uint64_t end_ms = env->now_ms() + SWITCH_MS;
	const bool is_on = change->how == BMC_SWITCH_ON;
	const char *wanted = is_on ? "on" : "off";
	const bool must_persist = is_on && bmc_awaits_restart(bmc->state);
	int rc = 0;

	bmc->end_ms = end_ms + BMC_SURVEY_MS;
	while (!is_in(bmc, wanted)) {
		if (!must_persist && !change->is_under_way &&
			change->refusals >= (is_on ? TRIES_MAX : 1))
			return bmc_fail(bmc, "BMC-ERROR", err, "%s%s",
				change->refusal.text,
				change->how == BMC_SWITCH_SHUTDOWN
					? "; --force cuts the power instead"
					: "");
		if (env->now_ms() > end_ms)
			return rc < 0 ? err_wrap(err, "the power state is unknown")
				      : bmc_fail(bmc, "BMC-ERROR", err,
						"the machine is not %s after %u seconds: %s",
						wanted, SWITCH_MS / 1000,
						explain_timeout(change));
		if (env->now_ms() >= change->send_ms &&
			is_final(bmc, request_switch(bmc, change)))
			return err_set(err, E_CHECK, "%s", change->refusal.text);
		env->sleep_ms(1000);
		rc = bmc_read_power(bmc, err);
		if (rc == 0)
			rc = bmc_check_same_machine(bmc, err);
		if (is_final(bmc, rc))
			return rc;
	}
	return 0;
}

/* A machine that was not seen off may still be shutting down, so `serve` keeps watching it. */
static int power_on(struct bmc *bmc, struct err *err)
{
	const bool was_off = is_in(bmc, "off");

	TRY(switch_power(bmc, &(struct power_change){.how = BMC_SWITCH_ON}, err));
	if (was_off)
		(void)json_object_del(bmc->state, "restarting");
	return 0;
}

static struct power_change shutdown_of(const struct bmc *bmc)
{
	return (struct power_change){
		.how = bmc->is_forced ? BMC_SWITCH_CUT : BMC_SWITCH_SHUTDOWN};
}

/* Fails only if the machine is certain to keep running. Any other failure of the shutdown goes to *ret_failure. */
static int shut_down_for_netboot(
	struct bmc *bmc, struct err *ret_failure, struct err *err)
{
	const bool was_restarting = bmc_awaits_restart(bmc->state);
	struct power_change change = shutdown_of(bmc);
	struct err why = ERR_INIT;
	int rc;

	if (bmc_is_this_host(bmc))
		return bmc_fail(bmc, "BMC-IDENTITY", err,
			"the BMC belongs to this host, which cannot power itself on again");
	/* Some BMCs list only what is possible in the current state, so an earlier netboot counts too. */
	if (bmc->lacks_power_on && !json_object_get(bmc->state, "started"))
		return bmc_fail(bmc, "BMC-ERROR", err,
			"the BMC lists neither On nor ForceOn among its reset types; to try anyway, run 'off' first");
	/* iLO refuses during the self-test, which can hang. No OS runs then. */
	rc = select_network(bmc, BMC_SELECT_ALWAYS, err);
	if (rc < 0 && !bmc_has_fault(bmc, rc, "BMC-POST"))
		return rc;
	/* From here on only SIGKILL ends this process, and `serve` then finishes the job. */
	(void)bmc_block_signals();
	TRY(bmc_note(bmc, "restarting", json_integer(time(NULL)), err));
	rc = switch_power(bmc, &change, &why);
	if (rc < 0 && !change.is_under_way && !was_restarting) {
		(void)json_object_del(bmc->state, "restarting");
		return err_set(err, -rc, "%s", why.text);
	}
	*ret_failure = rc < 0 ? why : (struct err)ERR_INIT;
	return 0;
}

/* For a machine that is off. */
static int prepare_netboot(struct bmc *bmc, bool is_restart, struct err *err)
{
	TRY(select_network(bmc, is_restart ? BMC_SELECT_AGAIN : BMC_SELECT_ALWAYS, err));
	TRY(bmc_note(bmc, "started", json_integer(time(NULL)), err));
	/* Only now that the old OS is off, because root there could write a key of its own to the console. */
	return bmc->job == BMC_NETBOOT || is_restart
		       ? bmc_note(bmc, "netbooted", json_integer(time(NULL)), err)
		       : 0;
}

/* Powers on a machine that `netboot` has shut down, also after the failure of a step in between. */
static int finish_restart(struct bmc *bmc, struct err *failure, struct err *err)
{
	const bool was_off = is_in(bmc, "off");
	const char *fault;
	int rc = failure->code;

	if (rc == 0)
		rc = prepare_netboot(bmc, true, failure);
	fault = bmc->fault;
	*err = *failure;
	if (is_final(bmc, rc) || power_on(bmc, err) < 0)
		return err_wrap(err,
			"the machine %s, and needs 'promenade bmc FILE on %s'",
			was_off ? "was shut down" : "may be off", bmc->machine->name);
	if (rc == 0)
		return 0;
	bmc->fault = fault;
	*err = *failure;
	return was_off ? err_wrap(err,
				 "the machine was powered on again, but may not boot from the network")
		       : err_wrap(err,
				 "the machine may still shut down, and then needs 'promenade bmc FILE on %s'",
				 bmc->machine->name);
}

static int netboot(struct bmc *bmc, struct err *err)
{
	const bool is_running = !is_in(bmc, "off");
	struct err failure = ERR_INIT;

	if (is_running && shut_down_for_netboot(bmc, &failure, err) < 0)
		return err_wrap(err, "the machine was not shut down");
	if (is_running || bmc_awaits_restart(bmc->state))
		return finish_restart(bmc, &failure, err);
	if (prepare_netboot(bmc, false, err) < 0)
		return err_wrap(err, "the machine is off, and stays off");
	TRY(bmc_note(bmc, "touched", json_true(), err));
	return power_on(bmc, err);
}

int bmc_act(struct bmc *bmc, struct err *err)
{
	struct power_change change = shutdown_of(bmc);

	TRY(bmc_check_other_bmcs(bmc, err));
	TRY(bmc_check_macs(bmc, err));
	if (bmc->job == BMC_ARM)
		return driver_of(bmc)->select_network(bmc, BMC_SELECT_UNLESS_CHOSEN, err);
	if (bmc->job == BMC_START) {
		const bool is_due = !json_object_get(bmc->state, "touched") ||
				    bmc_awaits_restart(bmc->state);

		return is_due && is_in(bmc, "off") ? netboot(bmc, err) : 0;
	}
	TRY(bmc_note(bmc, "touched", json_true(), err));
	if (bmc->job == BMC_NETBOOT)
		return netboot(bmc, err);
	return bmc->job == BMC_ON ? power_on(bmc, err) : switch_power(bmc, &change, err);
}
