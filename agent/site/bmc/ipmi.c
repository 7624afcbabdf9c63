/* SPDX-License-Identifier: MIT */
/* IPMI 2.0 (sections 22.14 and 28) through ipmitool. The commands are raw, because ipmitool guesses byte orders and boot modes. */
#include "site/bmc/parts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/proc.h"
#include "formats/json.h"
#include "site/bmc/bmc.h"
#include "site/site.h"

#define COMMAND_MS 30000U
#define PASSWORD_BYTES_MAX 20U
/* BMCs have hung when commands came in quick succession. */
#define PAUSE_MS 1000U
#define SWITCH_PAUSE_MS 5000U

#define GET_STATUS "0 1"
#define GET_GUID "6 0x37"
#define GET_BOOT_FLAGS "0 9 5 0 0"
#define KEEP_BOOT_FLAGS "0 8 3 0x1f" /* otherwise they end after 60 s, or at a reset */

#define GUID_TRIES 3U

/* Completion codes, from section 5.2. */
#define CODE_BUSY 0xc0
#define CODE_INVALID_COMMAND 0xc1
#define CODE_TIMEOUT 0xc3
#define CODE_WRONG_STATE 0xd5
#define CODE_UNSPECIFIED 0xff

struct reply {
	uint8_t bytes[16];
	size_t count;
	unsigned long code; /* of a refused command, or 0 */
};

static int add_command(struct bmc *bmc, unsigned int port, const char *cipher,
	struct strlist *ret, struct err *err)
{
	char program[PATH_MAX];

	if (strlen(bmc->login.password) > PASSWORD_BYTES_MAX)
		return bmc_fail(bmc, "BMC-PASSWORD", err,
			"an IPMI password can have at most %u bytes", PASSWORD_BYTES_MAX);
	TRY(site_find_program("ipmitool", "ipmitool", program, err));
	strlist_add_words(
		ret, (const char *[]){program, "-I", "lanplus", "-H", bmc->address.host,
			     "-p", PATH("%u", port), "-U", bmc->login.user, "-E", "-C",
			     cipher, "-N", "2", "-R", "2", NULL});
	return OOM_IF(ret->failed, err);
}

/* Only with -v does ipmitool tell a wrong password from a BMC that does not answer, or that has no free session. */
static bool is_refusal(const char *output)
{
	static const char *const signs[] = {"HMAC is invalid", "invalid integrity check",
		"message indicates an error",
		"Privilege Level to ADMINISTRATOR failed: "};
	static const char *const excuses[] = {
		"insufficient resources", "session ID", "failed: Node busy"};

	return str_contains_any(output, signs, ARRAY_LEN(signs)) &&
	       !str_contains_any(output, excuses, ARRAY_LEN(excuses));
}

static int fail_command(struct bmc *bmc, const struct reply *reply, struct err *err)
{
	return bmc_fail(bmc, "BMC-ERROR", err,
		"the BMC has refused an IPMI command with code 0x%02lx", reply->code);
}

static int read_reply(
	struct bmc *bmc, const char *output, struct reply *ret, struct err *err)
{
	const char *at = strstr(output, "RAW RSP"), *code = strstr(output, "rsp=0x");
	char *end;

	*ret = (struct reply){.count = 0};
	if (!at && strstr(output, "Unable to send RAW") && code) {
		ret->code = strtoul(code + strlen("rsp="), NULL, 16);
		return fail_command(bmc, ret, err);
	}
	if (!at && is_refusal(output))
		return bmc_fail(bmc, "BMC-LOGIN", err,
			"the BMC has refused the IPMI login in line %zu of the password file",
			bmc->login.line);
	if (!at)
		return bmc_fail(bmc, "BMC-NO-ANSWER", err,
			"the BMC at %s does not answer IPMI", bmc->address.host);
	for (at = strstr(at, "\n "); at && ret->count < sizeof(ret->bytes); at = end) {
		ret->bytes[ret->count] = (uint8_t)strtoul(at, &end, 16);
		if (end == at)
			break;
		ret->count++;
	}
	return 0;
}

static int run_once(struct bmc *bmc, unsigned int port, const char *cipher,
	const char *request, struct reply *ret, struct err *err)
{
	struct proc_result result CLEANUP(proc_result_done) = {.status = 0};
	struct strlist words CLEANUP(strlist_done) = STRLIST_INIT;
	struct str_path bytes = str_path("-v raw %s", request);
	const struct env *env = bmc->site->env;
	const char *argv[40] = {NULL};
	size_t count;

	TRY(add_command(bmc, port, cipher, &words, err));
	for (count = 0; count < words.count; count++)
		argv[count] = words.items[count];
	for (char *rest = bytes.text; rest;)
		argv[count++] = strsep(&rest, " ");
	while (env->now_ms() < bmc->pause_ms)
		env->sleep_ms(100);
	TRY(proc_run(env->sys,
		&(struct proc_spec){.argv = argv,
			.envp = (const char *[]){PATH("IPMI_PASSWORD=%s",
							 bmc->login.password),
				NULL},
			.timeout_ms = COMMAND_MS},
		&result, err));
	bmc->pause_ms = env->now_ms() + PAUSE_MS;
	return read_reply(bmc, buf_text(&result.output), ret, err);
}

/* The logins for a console are counted by the caller of bmc_console(), because the record is unlocked meanwhile. */
static int run_raw(struct bmc *bmc, unsigned int port, const char *cipher,
	const char *request, struct reply *ret, struct err *err)
{
	const sigset_t mask UNUSED CLEANUP(bmc_restore_signals) = bmc_block_signals();
	int rc;

	do {
		TRY(bmc_check_login(bmc, err));
		rc = run_once(bmc, port, cipher, request, ret, err);
	} while (!bmc->uses_console && bmc_record_login(bmc, rc, err));
	return rc;
}

static const char *cipher_of(const struct bmc *bmc)
{
	return strcmp(json_text_at(bmc->record, "cipher"), "3") == 0 ? "3" : "17";
}

/* ipmitool's own search for a cipher suite can take ten seconds. The suite is refused before the password is used. */
static int read_status(
	struct bmc *bmc, unsigned int port, struct reply *ret, struct err *err)
{
	const char *other = *cipher_of(bmc) == '3' ? "17" : "3";
	const int rc = run_raw(bmc, port, cipher_of(bmc), GET_STATUS, ret, err);

	if (rc != -E_CHECK || strcmp(bmc->fault, "BMC-NO-ANSWER") != 0)
		return rc;
	TRY(run_raw(bmc, port, other, GET_STATUS, ret, err));
	return OOM_IF(json_put(bmc->record, "cipher", json_string(other)) < 0, err);
}

int ipmi_prepare(struct bmc *bmc, unsigned int port, struct strlist *ret, struct err *err)
{
	const int rc = read_status(bmc, port, &(struct reply){.count = 0}, err);

	if (rc == -E_CHECK && strcmp(bmc->fault, "BMC-NO-ANSWER") == 0)
		bmc->fault = "BMC-CONSOLE";
	TRY(rc);
	return add_command(bmc, port, cipher_of(bmc), ret, err);
}

static int command(
	struct bmc *bmc, const char *request, struct reply *ret, struct err *err)
{
	return run_raw(bmc, bmc->address.port, cipher_of(bmc), request, ret, err);
}

/* For a command that a BMC may lack. The reply is then empty. */
static int try_command(
	struct bmc *bmc, const char *request, struct reply *ret, struct err *err)
{
	const int rc = command(bmc, request, ret, err);

	return rc == -E_CHECK && strcmp(bmc->fault, "BMC-ERROR") == 0 ? 0 : rc;
}

/* A passing failure must not count as a BMC without a GUID, because the machine's identity would then go unchecked. */
static int read_guid(struct bmc *bmc, struct reply *ret, struct err *err)
{
	const bool had_guid = json_object_get(bmc->state, "identified") &&
			      *json_text_at(bmc->state, "uuid");
	unsigned int tries = 0;

	do
		TRY(try_command(bmc, GET_GUID, ret, err));
	while (ret->code && ret->code != CODE_INVALID_COMMAND && ++tries < GUID_TRIES);
	return ret->code == CODE_BUSY || ret->code == CODE_TIMEOUT ||
			       (ret->code && had_guid)
		       ? fail_command(bmc, ret, err)
		       : 0;
}

static int ipmi_read(struct bmc *bmc, const char **ret, struct err *err)
{
	const bool is_first = !bmc->pause_ms;
	struct reply reply = {.count = 0};
	uint8_t guid[32] = {0};
	char hex[65];

	TRY(read_status(bmc, bmc->address.port, &reply, err));
	*ret = !reply.count ? "changing" : reply.bytes[0] & 1 ? "on" : "off";
	if (!is_first)
		return 0;
	TRY(read_guid(bmc, &reply, err));
	if (reply.count == sizeof(reply.bytes))
		memcpy(guid, reply.bytes, sizeof(reply.bytes));
	str_hex32(guid, hex);
	/* BMCs copy the bytes from SMBIOS, where the first three fields are little-endian. */
	(void)str_copy(bmc->uuid, sizeof(bmc->uuid),
		bmc_swap_uuid(PATH("%.8s-%.4s-%.4s-%.4s-%.12s", hex, hex + 8, hex + 12,
				      hex + 16, hex + 20))
			.text);
	return 0;
}

/* The first byte of the flags has 0x80 for valid, 0x40 for permanent and 0x20 for UEFI. The second has the device, which is 4 for PXE. */
static int ipmi_select_network(
	struct bmc *bmc, enum bmc_selection selection, struct err *err)
{
	struct reply reply = {.count = 0};

	if (selection == BMC_SELECT_UNLESS_CHOSEN)
		TRY(try_command(bmc, GET_BOOT_FLAGS, &reply, err));
	if ((reply.bytes[2] & 0xc0) == 0x80 && (reply.bytes[3] & 0x3c))
		return 0;
	TRY(try_command(bmc, KEEP_BOOT_FLAGS, &reply, err));
	TRY(command(bmc,
		bmc->machine->bmc.is_uefi ? "0 8 5 0xa0 4 0 0 0" : "0 8 5 0x80 4 0 0 0",
		&reply, err));
	/* Only the device is compared, because ipmi_sim never reports the flags as valid. */
	TRY(try_command(bmc, GET_BOOT_FLAGS, &reply, err));
	return reply.count < 4 || (reply.bytes[3] & 0x3c) == 4
		       ? 0
		       : bmc_fail(bmc, "BMC-ERROR", err,
				 "the BMC has not accepted the network as the boot device");
}

static int ipmi_switch_power(struct bmc *bmc, enum bmc_switch how, struct err *err)
{
	static const char *const requests[] = {[BMC_SWITCH_ON] = "0 2 1",
		[BMC_SWITCH_SHUTDOWN] = "0 2 5",
		[BMC_SWITCH_CUT] = "0 2 0"};
	struct reply reply = {.count = 0};
	const int rc = command(bmc, requests[how], &reply, err);

	bmc->pause_ms = bmc->site->env->now_ms() + SWITCH_PAUSE_MS;
	if (reply.code == CODE_BUSY || reply.code == CODE_WRONG_STATE)
		return -E_NOT_YET;
	return reply.code == CODE_TIMEOUT || reply.code == CODE_UNSPECIFIED ||
			       bmc_has_fault(bmc, rc, "BMC-NO-ANSWER")
		       ? -E_TIMEOUT
		       : rc;
}

const struct bmc_driver ipmi_driver = {ipmi_read, ipmi_select_network, ipmi_switch_power};
