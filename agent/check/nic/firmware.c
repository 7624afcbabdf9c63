/* SPDX-License-Identifier: MIT */
#include "check/nic/firmware.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/str.h"

#define PARTS_MAX 6

/* Which of its module's blobs a chip asks for: those whose name has the word. */
struct chip_row {
	const char *driver;
	uint16_t device;
	const char *word;
	bool required;
};

static const struct chip_row chips[] = {
	{"bnx2", 0x164a, "-06-", true}, /* 5706, 5708 */
	{"bnx2", 0x164c, "-06-", true}, {"bnx2", 0x16aa, "-06-", true},
	{"bnx2", 0x16ac, "-06-", true},
	{"bnx2", 0x1639, "-09-", true}, /* 5709, 5716; -09ax- is of A0 and A1 silicon */
	{"bnx2", 0x163a, "-09-", true}, {"bnx2", 0x163b, "-09-", true},
	{"bnx2", 0x163c, "-09-", true}, {"bnx2x", 0x164e, "-e1-", true}, /* 57710 */
	{"bnx2x", 0x164f, "-e1h-", true},                                /* 57711 */
	{"bnx2x", 0x1650, "-e1h-", true},
	{"bnx2x", 0, "-e2-", true},        /* 57712 and newer */
	{"tg3", 0x1644, "tg3.bin", false}, /* 5700, 5701: revision A0 only */
	{"tg3", 0x1645, "tg3.bin", false},
	{"tg3", 0x1647, "tg3_tso.bin", false}, /* 5703, 5704: segmentation offload */
	{"tg3", 0x16a7, "tg3_tso.bin", false}, {"tg3", 0x16c7, "tg3_tso.bin", false},
	{"tg3", 0x1648, "tg3_tso.bin", false}, {"tg3", 0x1649, "tg3_tso.bin", false},
	{"tg3", 0x16a8, "tg3_tso.bin", false},
	{"tg3", 0x1653, "tg3_tso5.bin", false}, /* 5705 */
	{"tg3", 0x1654, "tg3_tso5.bin", false}, {"tg3", 0x165d, "tg3_tso5.bin", false},
	{"tg3", 0x165e, "tg3_tso5.bin", false}, {"tg3", 0x166e, "tg3_tso5.bin", false},
	{"tg3", 0x1686, "tg357766.bin", false}, /* 57766: EEE */
};

static const struct chip_row *chip_of(const char *driver, uint16_t device)
{
	for (size_t i = 0; i < ARRAY_LEN(chips); i++)
		if (strcmp(chips[i].driver, driver) == 0 &&
			(!chips[i].device || chips[i].device == device))
			return &chips[i];
	return NULL;
}

/* "bnx2x/bnx2x-e2-7.13.21.0.fw" without its version: two names that are alike so far are
 * alternatives. bnx2's differ in what they are for (mips, rv2p). */
static size_t stem_len(const char *blob, size_t len)
{
	while (len && blob[len - 1] != '-')
		len--;
	return len;
}

static void add_need(struct firmware_needs *ret, const char *blob, size_t len)
{
	size_t stem = stem_len(blob, len);
	struct firmware_need *need;

	for (size_t i = 0; i < ret->count; i++)
		if (stem && strncmp(ret->items[i].blob, blob, stem) == 0) {
			(void)snprintf(ret->items[i].instead,
				sizeof(ret->items[i].instead), "%.*s", (int)len, blob);
			return;
		}
	if (ret->count == FIRMWARE_NEEDS_MAX)
		return;
	need = &ret->items[ret->count++];
	(void)snprintf(need->blob, sizeof(need->blob), "%.*s", (int)len, blob);
}

void firmware_needs(const char *driver, uint16_t device, const char *names,
	struct firmware_needs *ret)
{
	const struct chip_row *chip = chip_of(driver, device);

	memset(ret, 0, sizeof(*ret));
	if (!chip)
		return;
	ret->required = chip->required;
	while (*names) {
		size_t len = strcspn(names, "\n");
		const char *word = strstr(names, chip->word);

		if (word && word < names + len && len < sizeof(ret->items[0].blob))
			add_need(ret, names, len);
		names += len + (names[len] == '\n');
	}
}

/* The first dotted number: its parts, and how many there are. */
static size_t parse(const char *text, unsigned long parts[PARTS_MAX])
{
	for (const char *p = text; *p; p++) {
		size_t count = 0;
		char *end;

		if (!isdigit((unsigned char)*p))
			continue;
		do {
			parts[count++] = strtoul(p, &end, 10);
			p = end + 1;
		} while (count < PARTS_MAX && *end == '.' &&
			 isdigit((unsigned char)end[1]));
		if (count > 1)
			return count;
		p = end - 1;
	}
	return 0;
}

bool firmware_is_at_least(const char *version, const char *rule)
{
	unsigned long have[PARTS_MAX], want[PARTS_MAX];
	size_t have_count = parse(version, have), want_count = parse(rule, want);

	if (!want_count) { /* ">= 218" */
		want[0] = strtoul(rule + strspn(rule, ">= "), NULL, 10);
		want_count = 1;
	}
	if (!have_count)
		return false;
	for (size_t i = 0; i < want_count; i++) {
		unsigned long part = i < have_count ? have[i] : 0;

		if (part != want[i])
			return part > want[i];
	}
	return true;
}

bool firmware_is_denied(const char *driver, const char *version, const char *rule)
{
	size_t len = strcspn(rule, " ");
	unsigned long have[PARTS_MAX], want[PARTS_MAX];
	size_t have_count = parse(version, have), want_count;

	if (strncmp(rule, driver, len) != 0 || driver[len] || !rule[len])
		return false;
	want_count = parse(rule + len, want);
	if (!want_count) { /* "tg3 1.*" */
		want[0] = strtoul(rule + len, NULL, 10);
		want_count = 1;
	}
	if (!have_count || want_count > have_count ||
		(!str_has_suffix(rule, ".*") && want_count != have_count))
		return false;
	return memcmp(have, want, want_count * sizeof(*want)) == 0;
}
