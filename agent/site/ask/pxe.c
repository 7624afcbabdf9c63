/* SPDX-License-Identifier: MIT */
#include "site/ask/pxe.h"

#include <stdio.h>
#include <string.h>

#include "base/be.h"
#include "base/str.h"

/* Inside option 43: PXE 2.1, table 2-1. */
enum { CONTROL = 6, SERVERS = 8, MENU = 9, ITEM = 71 };
#define CONTROL_TAKE_FILE 8U

static const struct {
	const char *name, *vendor;
	uint8_t architecture; /* RFC 4578 2.1, and IANA's list */
	bool is_ipxe;
} clients[] = {
	[PXE_LINUX] = {"Linux", NULL, 0, false},
	[PXE_BIOS] = {"BIOS", "PXEClient", 0, false},
	[PXE_UEFI] = {"UEFI", "PXEClient", 7, false},
	[PXE_HTTP] = {"UEFI HTTP Boot", "HTTPClient", 16, false},
	[PXE_BIOS_IPXE] = {"iPXE on BIOS", "PXEClient", 0, true},
	[PXE_UEFI_IPXE] = {"iPXE on UEFI", "PXEClient", 7, true},
};

const char *pxe_client_name(enum pxe_client client)
{
	return clients[client].name;
}

static uint8_t *put(uint8_t *at, enum dhcp_option code, const void *value, size_t len)
{
	*at++ = (uint8_t)code;
	*at++ = (uint8_t)len;
	return (uint8_t *)memcpy(at, value, len) + len;
}

static uint8_t *put_firmware(uint8_t *at, enum pxe_client client, uint16_t item)
{
	const uint8_t chosen[] = {
		ITEM, 4, (uint8_t)(item >> 8), (uint8_t)item, 0, 0, DHCP_OPTION_END};
	char vendor[48];

	(void)snprintf(vendor, sizeof(vendor), "%s:Arch:%05u:UNDI:002001",
		clients[client].vendor, clients[client].architecture);
	at = put(at, DHCP_OPTION_VENDOR_CLASS, vendor, strlen(vendor));
	at = put(at, DHCP_OPTION_ARCHITECTURE,
		(uint8_t[]){0, clients[client].architecture}, 2);
	at = put(at, DHCP_OPTION_UNDI, (uint8_t[]){1, 2, 1}, 3);
	at = put(at, DHCP_OPTION_UUID, (uint8_t[17]){0}, 17);
	if (item)
		at = put(at, DHCP_OPTION_VENDOR, chosen, sizeof(chosen));
	if (!clients[client].is_ipxe)
		return at;
	/* Servers know iPXE by either. Its features are HTTP (19), and bzImage (24) or EFI (36). */
	at = put(at, DHCP_OPTION_USER_CLASS, "iPXE", 4);
	return put(at, DHCP_OPTION_IPXE,
		(uint8_t[]){19, 1, 1, client == PXE_BIOS_IPXE ? 24 : 36, 1, 1}, 6);
}

size_t pxe_build(const struct dhcp_request *request, enum pxe_client client,
	uint16_t item, uint8_t bytes[DHCP_REQUEST_MAX])
{
	static const uint8_t wanted[] = {DHCP_OPTION_MASK, DHCP_OPTION_ROUTER,
		DHCP_OPTION_VENDOR, DHCP_OPTION_VENDOR_CLASS, DHCP_OPTION_FILE};
	uint8_t *at = bytes + DHCP_OPTIONS_AT;

	IGNORE_RESULT(dhcp_build(request, bytes)); /* for the fixed part */
	memset(at, 0, DHCP_REQUEST_MAX - DHCP_OPTIONS_AT);
	at = put(at, DHCP_OPTION_TYPE, (uint8_t[]){(uint8_t)request->type}, 1);
	at = put(at, DHCP_OPTION_PARAMETERS, wanted, sizeof(wanted));
	if (clients[client].vendor)
		at = put_firmware(at, client, item);
	*at = DHCP_OPTION_END;
	return DHCP_REQUEST_MAX;
}

static struct address read_address(const uint8_t bytes[4])
{
	struct address address = address_from_ipv4(bytes, 32);

	return address_is_unicast(&address) ? address : (struct address){.family = 0};
}

/* Option 67, else the field, unless that holds options. */
static void read_file(const uint8_t *bytes, size_t len, struct pxe_answer *ret)
{
	struct dhcp_value value;

	if (dhcp_option_find(bytes, len, DHCP_OPTION_FILE, &value))
		memcpy(ret->file, value.bytes,
			value.len < sizeof(ret->file) ? value.len
						      : sizeof(ret->file) - 1);
	else if (!dhcp_option_find(bytes, len, DHCP_OPTION_OVERLOAD, &value) ||
		 value.len != 1 || !(value.bytes[0] & 1U))
		memcpy(ret->file, bytes + DHCP_FILE_AT, DHCP_FILE_LEN);
	str_make_printable(ret->file);
}

/* The value of an option inside option 43 that has so many bytes at least, or NULL. */
static const uint8_t *find_inner(const struct dhcp_value *all, uint8_t code, size_t least)
{
	for (size_t at = 0; at + 2 <= all->len && all->bytes[at] != DHCP_OPTION_END;
		at += all->bytes[at] == DHCP_OPTION_PAD ? 1U : 2U + all->bytes[at + 1])
		if (all->bytes[at] == code && all->bytes[at + 1] >= least &&
			at + 2 + least <= all->len)
			return all->bytes + at + 2;
	return NULL;
}

/* Without a person firmware takes the first entry. An entry is type 2 | length 1 | text, a list of servers
 * type 2 | count 1 | addresses. */
static void read_menu(const struct dhcp_value *all, struct pxe_answer *ret)
{
	const uint8_t *control = find_inner(all, CONTROL, 1),
		      *menu = find_inner(all, MENU, 2),
		      *servers = find_inner(all, SERVERS, 7);

	if (!menu || (control && (*control & CONTROL_TAKE_FILE) && *ret->file))
		return;
	ret->item = be_read16(menu);
	if (servers && memcmp(servers, menu, 2) == 0 && servers[2])
		ret->next = read_address(servers + 3);
}

bool pxe_parse(const uint8_t *bytes, size_t len, struct pxe_answer *ret)
{
	struct dhcp_reply reply;
	struct dhcp_value value;

	if (dhcp_parse_head(bytes, len, &reply, NULL) < 0 ||
		(reply.type != DHCP_OFFER && reply.type != DHCP_ACK))
		return false;
	*ret = (struct pxe_answer){.xid = reply.xid,
		.server = address_from_ipv4(reply.lease.server_id, 32),
		.offered = read_address(bytes + 16),
		.next = read_address(bytes + 20)};
	read_file(bytes, len, ret);
	if (dhcp_option_find(bytes, len, DHCP_OPTION_VENDOR_CLASS, &value)) {
		ret->is_pxe = value.len >= 9 && memcmp(value.bytes, "PXEClient", 9) == 0;
		ret->is_http =
			value.len >= 10 && memcmp(value.bytes, "HTTPClient", 10) == 0;
	}
	if (ret->is_pxe && dhcp_option_find(bytes, len, DHCP_OPTION_VENDOR, &value))
		read_menu(&value, ret);
	if (ret->is_pxe && (ret->item || !*ret->file) && !ret->next.family)
		ret->next = read_address(reply.lease.server_id);
	return true;
}

bool pxe_leads_on(const struct pxe_answer *answer, enum pxe_client client)
{
	return client != PXE_LINUX && client != PXE_HTTP && answer->is_pxe &&
	       (answer->item || !*answer->file);
}
