/* SPDX-License-Identifier: MIT */
/* Whatever answers `promenade serve --ask`. */
#include <stdlib.h>
#include <string.h>

#include "site/ask/pxe.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	uint8_t request[DHCP_REQUEST_MAX];
	struct pxe_answer answer;

	if (!pxe_parse(bytes, len, &answer))
		return 0;
	if (!memchr(answer.file, 0, sizeof(answer.file)) ||
		(answer.next.family && !address_is_unicast(&answer.next)))
		abort();
	for (const char *at = answer.file; *at; at++)
		if (*at < ' ' || *at > '~')
			abort();
	for (enum pxe_client client = 0; client < PXE_CLIENTS; client++)
		if (pxe_leads_on(&answer, client) &&
			pxe_build(&(struct dhcp_request){.type = DHCP_REQUEST}, client,
				answer.item, request) > sizeof(request))
			abort();
	return 0;
}
