/* SPDX-License-Identifier: MIT */
/*
 * Which passwords may be sent to a BMC. Three failed logins in a row lock the account on iDRAC and Supermicro, so a password that
 * has worked is given up after two, and any other after one. The count is in the record, and so covers all processes.
 */
#include "site/bmc/parts.h"

#include <string.h>

#include "crypto/verify.h"
#include "formats/json.h"
#include "formats/json_text.h"

#define REPEAT_PAUSE_MS 2000U
#define RESTART_PAUSE_MS 10000U /* a second refusal would leave the machine off */
/* Both are too short to confirm a guess. A wrong password that collides with the accepted one is merely sent twice. */
#define REFUSED_DIGITS 8
#define ACCEPTED_DIGITS 3

static struct str_path digest_of(const struct bmc *bmc, int digits)
{
	struct str_path text = str_path(
		"%s %s %s", bmc->address.origin, bmc->login.user, bmc->login.password);
	char digest[65] = "";

	IGNORE_RESULT(verify_sha256_of(text.text, strlen(text.text), digest, NULL));
	explicit_bzero(&text, sizeof(text));
	return str_path("%.*s", digits, digest);
}

/* A console has its own entries, because an account can lack the right to it while Redfish accepts the password. */
static struct str_path key_of(const struct bmc *bmc, const char *name)
{
	return bmc->uses_console
		       ? str_path("console-%d-%u-%s", (int)bmc->machine->bmc.console,
				 bmc->machine->bmc.console_port, name)
		       : str_path("%s", name);
}

static struct str_path refusal_path(const struct bmc *bmc)
{
	return str_path(
		"refused.%s", key_of(bmc, digest_of(bmc, REFUSED_DIGITS).text).text);
}

int bmc_check_login(struct bmc *bmc, struct err *err)
{
	const json_t *fault = json_find(bmc->record, refusal_path(bmc).text);

	return fault ? bmc_fail(bmc,
			       strcmp(json_text_at(fault, "code"), "BMC-EXPIRED") == 0
				       ? "BMC-EXPIRED"
				       : "BMC-LOGIN",
			       err, "%s", json_text_at(fault, "text"))
		     : 0;
}

bool bmc_record_login(struct bmc *bmc, int rc, const struct err *err)
{
	const struct str_path user = key_of(bmc, bmc->login.user),
			      digest = digest_of(bmc, ACCEPTED_DIGITS);
	json_t *accepted = json_ensure(bmc->record, "accepted");
	bool may_repeat;

	if (rc == 0)
		(void)json_object_set_new(accepted, user.text, json_string(digest.text));
	if (!bmc_has_fault(bmc, rc, "BMC-LOGIN BMC-EXPIRED"))
		return false;
	may_repeat = bmc_has_fault(bmc, rc, "BMC-LOGIN") &&
		     strcmp(json_text_at(accepted, user.text), digest.text) == 0;
	(void)json_object_del(accepted, user.text);
	if (!may_repeat)
		IGNORE_RESULT(json_put(bmc->record, refusal_path(bmc).text,
			json_pack("{s:s, s:o}", "code", bmc->fault, "text",
				json_text(err->text))));
	/* The process may be killed during the pause. The save at the end of the job reports a failure. */
	IGNORE_RESULT(bmc_save(bmc, &(struct err)ERR_INIT));
	if (may_repeat)
		bmc->site->env->sleep_ms(bmc_awaits_restart(bmc->state)
						 ? RESTART_PAUSE_MS
						 : REPEAT_PAUSE_MS);
	return may_repeat;
}
