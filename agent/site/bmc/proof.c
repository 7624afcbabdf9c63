/* SPDX-License-Identifier: MIT */
/* Finds the digest of a machine's key in the output of its console. */
#include "site/bmc/parts.h"

#include <string.h>

#define START "agent: step=cluster state=key t="
#define MARK ", digest "

/* Other hosts can get their words into the agent's messages, but not at the start of a line, and not with an unescaped quote. */
static void take_line(struct bmc_proof *proof)
{
	const char *rest = proof->line + strlen(START), *digest;

	if (!str_has_prefix(proof->line, START))
		return;
	rest += strspn(rest, "0123456789.");
	if (!str_has_prefix(rest, PATH(" msg=\"%s asks for its ", proof->name)) ||
		!(digest = strstr(rest, MARK)) || strstr(rest, "agent:"))
		return;
	digest += strlen(MARK);
	if (strspn(digest, "0123456789abcdef") == BMC_DIGEST_DIGITS &&
		strcmp(digest + BMC_DIGEST_DIGITS, "\"") == 0)
		str_copy_bytes(
			proof->digest, sizeof(proof->digest), digest, BMC_DIGEST_DIGITS);
}

void bmc_proof_feed(struct bmc_proof *proof, const char *bytes, size_t len)
{
	for (size_t i = 0; i < len; i++) {
		if (bytes[i] == '\n') {
			proof->line[proof->len] = '\0';
			if (proof->is_whole)
				take_line(proof);
			proof->len = 0;
			proof->is_whole = true;
		} else if (proof->len + 1 == sizeof(proof->line)) {
			proof->is_whole = false;
		} else if (bytes[i] && bytes[i] != '\r') {
			proof->line[proof->len++] = bytes[i];
		}
	}
}
