/* SPDX-License-Identifier: MIT */
#include "site/rack/verdict.h"

#include <stdio.h>
#include <string.h>

#include "report/events.h"

/* A healthy kubelet starts only when the container images are imported. */
#define KUBELET_PATIENCE_S 60
#define POWER_AGE_S 70 /* a BMC is asked every minute */
#define NETBOOT_PATIENCE_S 900

#define SET_LINE(verdict, ...)                                                           \
	(void)snprintf((verdict)->line, sizeof((verdict)->line), __VA_ARGS__)

static void describe_stranger(const struct rack_machine *machine, char *text, size_t size)
{
	char line[4 * RACK_ID_SIZE];

	(void)snprintf(line, sizeof(line),
		"is not in the cluster file: match: {mac: \"%s\"}%s%s%s%s",
		machine->ids[RACK_MAC], machine->ids[RACK_SERIAL][0] ? ", serial " : "",
		machine->ids[RACK_SERIAL], machine->ids[RACK_UUID][0] ? ", uuid " : "",
		machine->ids[RACK_UUID]);
	(void)str_show(text, size, line);
}

/* The cluster takes a while to notice that a node boots again. A machine that hangs in that boot is NotReady as well,
 * but only its console says why. */
static bool goes_by_cluster(const struct rack_machine *machine, int64_t now)
{
	if (!machine->node[0] || machine->state == RACK_PREPARED)
		return machine->node[0];
	return now - machine->heard > RACK_SILENT_S &&
	       (!str_has_prefix(machine->node, "NotReady") || !machine->heard ||
		       machine->node_since > machine->heard + RACK_SILENT_S);
}

static void judge_silent(const struct rack_machine *machine, struct verdict *ret)
{
	const struct timeline *boot = &machine->timeline;
	const char *stage = boot->count ? boot->stages[boot->count - 1].name : "unknown";

	*ret = (struct verdict){"silent", "SILENT",
		strcmp(stage, "kernel") == 0
			? "Check the machine's console. The netboot image may lack the NIC's driver, or the switch port may need a VLAN or LACP."
			: "Check the machine's console, power and network cable.",
		.since = machine->heard};
	(void)snprintf(ret->text, sizeof(ret->text),
		"No contact since the boot stage '%s'", stage);
	SET_LINE(ret, "silent for more than %d minutes; last message: %s",
		RACK_SILENT_S / 60, machine->text);
}

/* A new node takes a while to become Ready. */
static void judge_by_cluster(
	const struct rack_machine *machine, bool is_silent, struct verdict *ret)
{
	const bool is_unknown = str_has_prefix(machine->node, "unknown");

	(void)str_copy(ret->text, sizeof(ret->text), machine->node);
	ret->since = machine->node_since ? machine->node_since : machine->since;
	if (strcmp(machine->node, "Ready") == 0) {
		ret->state = "ready";
	} else if (is_silent || is_unknown) {
		ret->state = "held";
		ret->code = is_unknown ? "NO-API" : "NOT-READY";
		ret->remedy =
			is_unknown
				? "Check that the control planes are running and that the boot server can reach them."
				: "Run 'kubectl describe node NAME' to see the reason.";
	}
}

/* A kubelet with another port for its health looks to its OS like one that is down. */
static bool lacks_kubelet(const struct rack_machine *machine, int64_t now)
{
	return machine->state == RACK_PREPARED && machine->kubelet_since &&
	       now - machine->kubelet_since >= KUBELET_PATIENCE_S &&
	       strcmp(machine->node, "Ready") != 0;
}

static void judge_by_log(const struct rack_machine *machine,
	const struct rack_scene *scene, bool is_silent, struct verdict *ret)
{
	(void)str_copy(ret->text, sizeof(ret->text), machine->text);
	if (machine->state == RACK_UNSEEN && machine->user_data[0]) {
		*ret = (struct verdict){"unseen", "UNSEEN",
			"Launch it with the output of 'promenade user-data'. If it is running, check that it can reach this host, and read 'journalctl -u promenade' on it.",
			"Not launched",
			.line = "never seen: launch it with the output of 'promenade user-data'"};
	} else if (machine->state == RACK_UNSEEN) {
		*ret = (struct verdict){"unseen", "UNSEEN",
			"Power on the machine, with network boot first in its boot order. If it is already on, run 'promenade serve --ask' and check the machine's 'match' in the cluster file.",
			"Never seen", .line = "never seen"};
	} else if (machine->state == RACK_PREPARED && !scene->version) {
		ret->state = "ready";
	} else if (is_silent && machine->state == RACK_PREPARED) {
		*ret = (struct verdict){"silent", "NO-NODE",
			"In the site directory, run 'kubectl --kubeconfig admin.conf get nodes' as root. If the command works but does not list the machine, read 'journalctl -u kubelet' on the machine.",
			"Prepared, but the cluster does not list it as a node",
			machine->heard,
			.line = "prepared, but the cluster does not list it as a node"};
	} else if (is_silent) {
		judge_silent(machine, ret);
	} else if (machine->lacks_code) {
		*ret = (struct verdict){"held", "RELEASE",
			"Read the code on the machine's console and type it here. Never type a code that you read on this page.",
			"Asks for the cluster's keys", machine->code_since,
			.line = "asks for the cluster's keys: type the code that its console shows"};
	} else if (machine->lacks_role && scene->awaited &&
		   strcmp(scene->awaited, machine->name) != 0) {
		*ret = (struct verdict){"waiting", "FIRST",
			"Power on that control plane.", .since = machine->since};
		(void)snprintf(ret->text, sizeof(ret->text),
			"Waiting for %s to bootstrap the cluster", scene->awaited);
		SET_LINE(ret, "waiting for %s to bootstrap the cluster: power it on",
			scene->awaited);
	} else if (machine->state == RACK_HELD || machine->state == RACK_WAITING) {
		ret->state = machine->state == RACK_HELD ? "held" : "waiting";
		ret->code = machine->code[0]              ? machine->code
			    : machine->state == RACK_HELD ? "FAILED"
							  : "WAIT";
		ret->remedy = machine->remedy;
		if (machine->state == RACK_HELD)
			SET_LINE(ret, "HELD: %s%s%s", ret->text, *ret->remedy ? ". " : "",
				ret->remedy);
	} else if (machine->percent) {
		SET_LINE(ret, "%s, %d %%", ret->text, machine->percent);
	}
}

static void judge(const struct rack_machine *machine, const struct rack_scene *scene,
	struct verdict *ret)
{
	const bool is_silent = scene->now - machine->heard > RACK_SILENT_S;

	*ret = (struct verdict){"working", "", "", .since = machine->since};
	/* The cluster may well call it Ready. */
	if (machine->state == RACK_PREPARED && machine->has_fallen_back) {
		*ret = (struct verdict){"held", machine->failure,
			"The OS is running, but without the requested configuration. Fix the cause, then netboot the machine again.",
			.since = machine->since};
		(void)str_copy(ret->text, sizeof(ret->text), machine->warning);
		SET_LINE(ret, REPORT_FALLBACK ": %s", ret->text);
		/* The next attempt has failed before its reboot, as in a drain. */
		if (machine->update == RACK_HELD &&
			!str_has_prefix(machine->update_text, machine->warning)) {
			ret->remedy = machine->update_text;
			SET_LINE(ret, REPORT_FALLBACK ": %s; %s", ret->text, ret->remedy);
		}
		return;
	}
	/* The cluster's word counts where the node is down: that machine says no more. */
	if (machine->state == RACK_PREPARED && machine->update != RACK_UNSEEN &&
		(!is_silent || !machine->node[0] ||
			str_has_prefix(machine->node, "Ready"))) {
		*ret = (struct verdict){machine->update == RACK_HELD ? "held" : "waiting",
			"UPDATE",
			"The OS is running. See 'journalctl -u promenade-update -u promenade-settle' on the machine.",
			.since = machine->since};
		(void)str_copy(ret->text, sizeof(ret->text), machine->update_text);
		SET_LINE(ret, "%s%s", machine->update == RACK_HELD ? "HELD: " : "",
			ret->text);
		return;
	}
	if (scene->version && !is_silent && lacks_kubelet(machine, scene->now)) {
		*ret = (struct verdict){"waiting", "KUBELET",
			"If this continues, read 'journalctl -u kubelet' on the machine.",
			"The OS is running, but kubelet is not up yet",
			.since = machine->kubelet_since};
		SET_LINE(ret, "%s", *machine->node ? machine->node : machine->text);
		return;
	}
	if (goes_by_cluster(machine, scene->now)) {
		judge_by_cluster(machine, is_silent, ret);
		return;
	}
	judge_by_log(machine, scene, is_silent, ret);
}

static const char *const bmc_remedies[][2] = {
	{"BMC-PASSWORD",
		"Give the password file a line NAME USER PASSWORD for this machine, and mode 0600."},
	{"BMC-NO-ANSWER",
		"Check bmc.url and the route to the BMC, and that Redfish or IPMI over LAN is enabled."},
	{"BMC-LOGIN",
		"Correct the password file, where quotes and trailing spaces are part of the password. The same password is not sent again, unless you run 'promenade bmc FILE retry NAME'."},
	{"BMC-EXPIRED",
		"Set a new password in the BMC's web interface, and put it into the password file."},
	{"BMC-KEY",
		"If you have renewed its certificate or replaced the BMC, run 'promenade bmc FILE trust NAME', or update bmc.pin."},
	{"BMC-TLS",
		"Update the BMC's firmware, and enable TLS 1.2 with ECDHE and AES-GCM, or use ipmi:// in bmc.url."},
	{"BMC-IDENTITY",
		"Check bmc.url and 'match'. After replacing the mainboard, run 'promenade bmc FILE trust NAME'."},
	{"BMC-POST",
		"Wait for the self-test to end. If it hangs, look at the machine's console."},
	{"BMC-CONSOLE",
		"Check bmc.console, and enable the serial console in the BMC and its redirection in the firmware."},
	{"BMC-ERROR",
		"If this continues, check the account's privileges, and restart the BMC."},
	{"BMC-NO-DHCP",
		"Enable PXE for the connected NIC in the firmware, check bmc.firmware and the cable, and run 'promenade serve --ask'."},
	{"BMC-RUNNING",
		"A running machine is never reset automatically. Run 'promenade bmc FILE netboot NAME'."},
	{"BMC-OFF", "Run 'promenade bmc FILE netboot NAME' to power it on."},
};

const char *rack_bmc_remedy(const char *code)
{
	for (size_t i = 0; i < ARRAY_LEN(bmc_remedies); i++)
		if (strcmp(bmc_remedies[i][0], code) == 0)
			return bmc_remedies[i][1];
	return "";
}

static void set_bmc_verdict(
	struct verdict *verdict, const char *state, const char *code, const char *text)
{
	*verdict = (struct verdict){
		state, code, rack_bmc_remedy(code), .since = verdict->since};
	(void)str_copy(verdict->text, sizeof(verdict->text), text);
	if (*code)
		SET_LINE(verdict, "%s: %s. %s", code, text, verdict->remedy);
}

/* A boot that is in progress says more than the BMC does. */
static void judge_by_bmc(
	const struct rack_machine *machine, int64_t now, struct verdict *ret)
{
	const struct rack_bmc *bmc = &machine->bmc;
	const bool is_unseen = strcmp(ret->state, "unseen") == 0,
		   is_ready = strcmp(ret->state, "ready") == 0;
	const bool is_starting = bmc->started > machine->heard && !is_ready,
		   asks = strcmp(ret->code, "RELEASE") == 0;

	if (*bmc->code && (is_unseen || is_ready || is_starting)) {
		set_bmc_verdict(ret, "held", bmc->code,
			PATH("%s%s", is_ready ? "Ready, but " : "", bmc->text));
	} else if (is_unseen && bmc->awaits_start) {
		set_bmc_verdict(ret, "working", "",
			strcmp(bmc->power, "off") == 0 ? "waiting to be powered on"
						       : "asking its BMC");
	} else if (strcmp(bmc->power, "off") == 0 && now - machine->heard > POWER_AGE_S &&
		   now - bmc->started > POWER_AGE_S) {
		set_bmc_verdict(ret, is_unseen ? "unseen" : "silent", "BMC-OFF",
			"the machine is powered off");
	} else if (is_starting && now - bmc->started > NETBOOT_PATIENCE_S) {
		set_bmc_verdict(ret, "held", "BMC-NO-DHCP",
			"the machine was powered on, but has not asked for a network boot");
	} else if (is_starting) {
		set_bmc_verdict(
			ret, "working", "", "powering on, to boot from the network");
	} else if (is_unseen && strcmp(bmc->power, "on") == 0) {
		set_bmc_verdict(ret, "held", "BMC-RUNNING",
			"the machine is on, but has not booted from the network");
	} else if (asks && *bmc->code) {
		(void)snprintf(ret->text, sizeof(ret->text),
			"Needs a typed code, because %s", bmc->text);
		SET_LINE(ret, "type the code that its console shows, because %s. %s",
			bmc->text, rack_bmc_remedy(bmc->code));
	} else if (asks && bmc->may_prove) {
		set_bmc_verdict(ret, "working", "", "reading its key from its console");
	}
}

/* A missing data disk is also the reason why kubelet does not start. */
static void judge_by_disks(const struct rack_machine *machine, struct verdict *ret)
{
	const bool is_ready = strcmp(ret->state, "ready") == 0;

	if (!is_ready && strcmp(ret->code, "KUBELET") != 0)
		return;
	*ret = (struct verdict){"held", "DISK",
		"Reconnect the disk, or replace it with a blank one, and netboot the machine.",
		.since = ret->since};
	(void)snprintf(ret->text, sizeof(ret->text), "%s, but %s",
		is_ready ? "Ready" : "The OS is running", machine->disk_problem);
	SET_LINE(ret, "DISK: %s", ret->text);
}

/* The code for promenade_held, or "". It outlasts the tries, and the moment in which a failure has no code yet. */
static const char *find_alert(
	const struct rack_machine *machine, const struct verdict *verdict)
{
	if (strcmp(verdict->state, "silent") == 0 ||
		(strcmp(verdict->state, "held") == 0 &&
			strcmp(verdict->code, "FAILED") != 0))
		return verdict->code;
	return strcmp(verdict->state, "ready") == 0 ? "" : machine->failure;
}

void rack_judge(const struct rack_machine *machine, const struct rack_scene *scene,
	struct verdict *ret)
{
	if (machine->name[0]) {
		judge(machine, scene, ret);
		if (*machine->disk_problem)
			judge_by_disks(machine, ret);
		if (*machine->bmc.power)
			judge_by_bmc(machine, scene->now, ret);
	} else {
		*ret = (struct verdict){"held", "", "", .since = machine->since};
		describe_stranger(machine, ret->line, sizeof(ret->line));
	}
	if (!*ret->line)
		SET_LINE(ret, "%s%s", ret->text,
			!machine->is_behind || strcmp(ret->state, "ready") != 0 ? ""
			: machine->follows
				? ", behind the cluster file"
				: ", behind the cluster file until it reboots");
	ret->alert = find_alert(machine, ret);
	ret->needs_person =
		strcmp(ret->state, "held") == 0 || strcmp(ret->state, "silent") == 0;
}
