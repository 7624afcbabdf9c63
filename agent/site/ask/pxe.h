/* SPDX-License-Identifier: MIT */
/* What firmware says to a DHCP server, and what it makes of the answer (PXE 2.1, 2.4; UEFI 2.10, 24.7). Pure. Anybody
 * on the link can send such an answer. */
#ifndef PROMENADE_SITE_ASK_PXE_H
#define PROMENADE_SITE_ASK_PXE_H

#include "net/dhcp.h"

#define PXE_PORT 4011

enum pxe_client {
	PXE_LINUX, /* wants an address alone, as the agent */
	PXE_BIOS,
	PXE_UEFI,
	PXE_HTTP,
	PXE_BIOS_IPXE,
	PXE_UEFI_IPXE,
	PXE_CLIENTS
};

/* An OFFER or an ACK. An address that it lacks has family 0. */
struct pxe_answer {
	uint32_t xid;
	struct address server, offered;
	struct address next;  /* has the file, or is to be asked for its name */
	char file[256];       /* printable; "": none */
	bool is_pxe, is_http; /* by option 60 */
	uint16_t item;        /* the type of the first entry of its menu; 0: none */
};

/* "BIOS", "iPXE on UEFI". */
const char *pxe_client_name(enum pxe_client client) MUST_USE;

/* As dhcp_build(), with the options of that client. item: the entry of a menu that it has chosen, or 0. */
size_t pxe_build(const struct dhcp_request *request, enum pxe_client client,
	uint16_t item, uint8_t bytes[DHCP_REQUEST_MAX]) MUST_USE;

/* False for a UDP payload that is no sound OFFER or ACK. */
bool pxe_parse(const uint8_t *bytes, size_t len, struct pxe_answer *ret) MUST_USE;

/* True when the client goes on to ask answer->next for the file's name, at PXE_PORT. */
bool pxe_leads_on(const struct pxe_answer *answer, enum pxe_client client) MUST_USE;

#endif
