/* SPDX-License-Identifier: MIT */
#include "check/log/kmsg_bus.h"

#include <stdio.h>
#include <string.h>

#include "base/str.h"
#include "check/log/kmsg_patterns.h"
#include "check/log/kmsg_trace.h"

/* PCI_ERR_UNC_UNSUP: a request that the function does not know, which harms nothing. */
#define UNSUPPORTED_REQUEST 0x00100000U

enum naming {
	OWN,       /* the record's own device is meant */
	ADDRESS,   /* "0000:01:00.0", "01:00.0" or "0x01:0x00.0" where the pattern ends */
	REQUESTER, /* bus, device and function as one number there, 0 none */
};

/* A record is of the first that matches. */
static const struct row {
	const char *pattern;
	enum naming naming;
	enum check_level level;
} rows[] = {
	/* drivers/pci/pcie/aer.c and err.c; before 6.12 Uncorrected, Corrected */
	{"PCIe Bus Error: severity=Uncorrect", OWN, CHECK_FAIL},
	{"PCIe Bus Error: severity=Correct", OWN, CHECK_INFO},
	{"AER: *atal) error received: id=", REQUESTER, CHECK_FAIL}, /* before 4.18 */
	{"AER: *atal) error received: ", ADDRESS, CHECK_FAIL},
	{"AER: *atal) error * received from ", ADDRESS, CHECK_FAIL},
	{"AER: *device recovery failed", OWN, CHECK_FAIL},
	{"AER: *can't recover", OWN, CHECK_FAIL},
	/* drivers/iommu/intel/dmar.c, all forms since 3.0 */
	{"Request device [", ADDRESS, CHECK_WARN},
	{"Invalidation Time-out Error: SID ", REQUESTER, CHECK_WARN},
	/* drivers/iommu/amd/iommu.c; 4.9 to 4.16 begin a record before "IO_PAGE_FAULT" */
	{" device=", ADDRESS, CHECK_WARN},
	{"AMD-Vi: Event logged [", OWN, CHECK_WARN},
	/* drivers/iommu/arm: arm-smmu-v3.c since 6.15, arm-smmu.c */
	{"event: * client: ", ADDRESS, CHECK_WARN},
	{"context fault: * cbfrsynra=", REQUESTER, CHECK_WARN},
	/* drivers/pci/pcie/dpc.c, also where firmware asks for it (edr.c) */
	{"containment event, status:* software trigger", OWN, CHECK_PASS},
	{"containment event, status:* received from ", ADDRESS, CHECK_FAIL},
	{"containment event, status:* source:", REQUESTER, CHECK_FAIL},
	{"containment event, status:", OWN, CHECK_FAIL},
};

static bool read_function(const char *rest, enum naming naming, char bdf[16])
{
	unsigned int domain, bus, device, function;
	int len = 0;
	char at[24]; /* sscanf() would measure all of the log */

	(void)snprintf(at, sizeof(at), "%.20s", rest);

	if (naming == REQUESTER) {
		if (sscanf(at, "%x", &function) != 1 || !(function & 0xffffU))
			return false;
		bus = function >> 8;
		device = function >> 3;
	} else if (sscanf(at, "%x:%x:%x.%x", &domain, &bus, &device, &function) == 4) {
		len = snprintf(bdf, 16, "%04x:", domain & 0xfffffU);
	} else if (sscanf(at, "%x:%x.%x", &bus, &device, &function) != 3) {
		return false;
	}
	(void)snprintf(bdf + len, 16 - (size_t)len, "%02x:%02x.%x", bus & 0xffU,
		device & 0x1fU, function & 7U);
	return true;
}

/* What follows word in the report that rest goes on with, unless stop is before it; or NULL. */
static const char *find_before(const char *rest, const char *word, const char *stop)
{
	const char *at = rest, *end;
	size_t len;

	/* The keys of /dev/kmsg, " DEVICE=...", belong to the record before. */
	for (unsigned int lines = 0; *at && lines < KMSG_REPORT_LINES;
		lines += *at && *at != ' ')
		at = str_next_line(at);
	len = (size_t)(at - rest);
	at = memmem(rest, len, word, strlen(word));
	end = memmem(rest, len, stop, strlen(stop));
	return at && (!end || at < end) ? at + strlen(word) : NULL;
}

/* drivers/firmware/efi/cper.c: "event severity: fatal", or of each section "Error 0, type:
 * fatal", some lines before the section's device. */
static enum check_level firmware_level(const char *text, const char *rest, char bdf[16])
{
	const char *device = find_before(rest, " device_id: ", ", type: ");

	/* The kernel's own lines about the same error say what it was. */
	if (!device || find_before(rest, "aer_status: ", "event severity: ") ||
		!read_function(device, ADDRESS, bdf))
		return CHECK_PASS;
	if (strstr(text, ": corrected") || strstr(text, ": info"))
		return CHECK_INFO;
	/* Without a number before it: of the previous boot (drivers/acpi/apei/bert.c). */
	return *text == '[' ? CHECK_WARN : CHECK_FAIL;
}

/* drivers/pci/pcie/aer.c pci_print_aer(), for errors that firmware hands over. It writes the
 * severity of uncorrectable ones only. */
static enum check_level status_level(const char *text, const char *rest)
{
	unsigned int status = 0, mask = 0;

	if (!find_before(rest, "aer_uncor_severity: ", "aer_status: ") ||
		!find_before(rest, "aer_uncor_severity: ", "event severity: "))
		return CHECK_INFO;
	IGNORE_RESULT(sscanf(text, "%x, aer_mask: %x", &status, &mask));
	return status & ~mask & ~UNSUPPORTED_REQUEST ? CHECK_FAIL : CHECK_WARN;
}

/* True when the kernel's own report, whose first line is text, names nothing worse than a
 * request that the function does not know ("device [14e4:165f] error
 * status/mask=00100000/00010000"), or nothing at all: in these words to 6.8, to 6.15, and
 * since. */
static bool is_harmless(const char *text, const char *rest)
{
	const char *at = find_before(rest, "error status/mask=", " error received");
	unsigned int status, mask;

	return find_before(rest, "can't find device of ID", " error received") ||
	       find_before(rest, "found no error details", " error message") ||
	       strstr(text, "(no details found)") ||
	       (at && sscanf(at, "%x/%x", &status, &mask) == 2 &&
		       (status & ~mask) == UNSUPPORTED_REQUEST);
}

/* drivers/iommu/arm/arm-smmu-v3.c: the next record has the event's first word, whose upper
 * half is the stream, on servers the requester. Since 6.15 a later one names the device. */
static enum check_level smmu_level(const char *rest, char bdf[16])
{
	const char *word = find_before(rest, "0x", " client: ");
	char stream[9]; /* the upper half of 16 digits */

	if (!word || find_before(rest, " client: ", "event 0x"))
		return CHECK_PASS;
	(void)snprintf(stream, sizeof(stream), "%.8s", word);
	return read_function(stream, REQUESTER, bdf) ? CHECK_WARN : CHECK_PASS;
}

bool kmsg_is_iommu_fault(const char *text)
{
	static const char *const words[] = {
		"DMAR", "DMA Read", "DMA Write", "AMD-Vi", "IO_PAGE_FAULT", "arm-smmu"};

	return str_contains_any(text, words, ARRAY_LEN(words));
}

enum check_level kmsg_bus_level(const char *text, const char *rest, char bdf[16])
{
	const char *status = strstr(text, "aer_status: ");

	bdf[0] = '\0';
	if (status)
		return status_level(status + strlen("aer_status: "), rest);
	if (kmsg_pattern_in(text, "[Hardware Error]: *event severity: ") ||
		kmsg_pattern_in(text, "[Hardware Error]: *Error *, type: "))
		return firmware_level(text, rest, bdf);
	if (kmsg_pattern_in(text, "arm-smmu-v3 *event 0x* received:"))
		return smmu_level(rest, bdf);
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const char *last = strrchr(rows[i].pattern, '*');
		const char *word = last ? last + 1 : rows[i].pattern;

		if (kmsg_pattern_in(text, rows[i].pattern) &&
			(rows[i].naming == OWN ||
				read_function(strstr(text, word) + strlen(word),
					rows[i].naming, bdf)))
			return strstr(text, "(Non-Fatal)") && is_harmless(text, rest)
				       ? CHECK_WARN
				       : rows[i].level;
	}
	return CHECK_PASS;
}
