/* SPDX-License-Identifier: MIT */
/* A console's output, the password file and a BMC's URL. */
#include <stdlib.h>
#include <string.h>

#include "role/role_value.h"
#include "site/bmc/parts.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	struct bmc_proof whole = {.name = "w1"}, pieces = whole;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct bmc_login login = {.line = 0};
	struct err err = ERR_INIT;

	buf_add(&text, bytes, len);
	bmc_proof_feed(&whole, buf_text(&text), text.len);
	for (size_t i = 0; i < text.len; i++)
		bmc_proof_feed(&pieces, text.bytes + i, 1);
	if (strcmp(whole.digest, pieces.digest) != 0 ||
		strlen(whole.digest) % BMC_DIGEST_DIGITS)
		abort();
	if (bmc_parse_login(buf_text(&text),
		    &(struct cluster_machine){.name = (char[]){"w1"}}, &login,
		    &err) == 0 &&
		(!*login.password || strpbrk(login.password, "\r\n") ||
			!strstr(buf_text(&text), login.password)))
		abort();
	if (!value_bmc_url(buf_text(&text))) {
		const struct bmc_address address = bmc_address_of(buf_text(&text));

		if (!*address.host || strpbrk(address.host, "/@ ") || !address.port ||
			address.port > 65535)
			abort();
	}
	return 0;
}
