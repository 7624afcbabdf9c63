/* SPDX-License-Identifier: MIT */
/* What SIOCETHTOOL filled, as text. The names are the driver's, of any bytes. */
#include "check/nic/ethtool.h"

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <linux/ethtool.h>

/* As an answer's line and no more: colons may stay, "[0]: rx_errors" is a name. */
static void copy_name(const uint8_t *from, char name[ETH_GSTRING_LEN + 1])
{
	memcpy(name, from, ETH_GSTRING_LEN);
	name[ETH_GSTRING_LEN] = '\0';
	str_make_printable(name);
}

/* The count in the header at bytes; false when they do not hold that many. */
static bool count_of(const void *bytes, size_t len, size_t header, size_t count_at,
	size_t item, uint32_t *ret)
{
	if (len < header)
		return false;
	memcpy(ret, (const uint8_t *)bytes + count_at, sizeof(*ret));
	return *ret <= ETHTOOL_NAMES_MAX && (len - header) / item >= *ret;
}

int ethtool_pairs_text(const void *names, size_t names_len, const void *values,
	size_t values_len, struct buf *ret)
{
	const uint8_t *name_at = names, *value_at = values;
	uint32_t count, value_count;

	if (!count_of(names, names_len, sizeof(struct ethtool_gstrings),
		    offsetof(struct ethtool_gstrings, len), ETH_GSTRING_LEN, &count) ||
		!count_of(values, values_len, sizeof(struct ethtool_stats),
			offsetof(struct ethtool_stats, n_stats), sizeof(uint64_t),
			&value_count))
		return -EBADMSG;
	if (count != value_count)
		return -EAGAIN;
	name_at += sizeof(struct ethtool_gstrings);
	value_at += sizeof(struct ethtool_stats);
	for (uint32_t i = 0; i < count; i++) {
		char name[ETH_GSTRING_LEN + 1], line[ETH_GSTRING_LEN + 32];
		uint64_t value;

		copy_name(name_at + (size_t)i * ETH_GSTRING_LEN, name);
		memcpy(&value, value_at + (size_t)i * sizeof(value), sizeof(value));
		(void)snprintf(line, sizeof(line), "%s: %llu\n", name,
			(unsigned long long)value);
		if (*name && buf_add_str(ret, line) < 0)
			return -ENOMEM;
	}
	return 0;
}

/* enum ethtool_link_mode_bit_indices, whose numbers never change; those of
 * auto-negotiation, ports, pause and FEC are between them. By number, for older headers
 * lack the newer. */
static const struct {
	uint8_t first;
	uint8_t last;
	uint32_t mbps;
} modes[] = {{0, 1, 10}, {2, 3, 100}, {4, 5, 1000}, {12, 12, 10000}, {15, 15, 2500},
	{17, 17, 1000}, {18, 19, 10000}, {21, 22, 20000}, {23, 26, 40000},
	{27, 30, 56000}, {31, 33, 25000}, {34, 35, 50000}, {36, 39, 100000},
	{40, 40, 50000}, {41, 41, 1000}, {42, 46, 10000}, {47, 47, 2500}, {48, 48, 5000},
	{52, 56, 50000}, {57, 61, 100000}, {62, 66, 200000}, {67, 67, 100},
	{68, 68, 1000}, {69, 73, 400000}, {75, 79, 100000}, {80, 84, 200000},
	{85, 89, 400000}, {90, 91, 100}};

uint32_t ethtool_common_speed(const uint32_t *ours, const uint32_t *theirs, size_t words)
{
	uint32_t best = 0;

	for (size_t i = 0; i < ARRAY_LEN(modes); i++)
		for (size_t bit = modes[i].first; bit <= modes[i].last; bit++)
			if (bit / 32 < words &&
				(ours[bit / 32] & theirs[bit / 32] & 1U << bit % 32) &&
				modes[i].mbps > best)
				best = modes[i].mbps;
	return best;
}

bool ethtool_value(const char *text, const char *name, char *value, size_t size)
{
	size_t len = strlen(name);

	while (*text) {
		size_t line = strcspn(text, "\n");

		if (line >= len + 2 && strncmp(text, name, len) == 0 &&
			text[len] == ':' && text[len + 1] == ' ') {
			str_copy_bytes(value, size, text + len + 2, line - len - 2);
			return true;
		}
		text += line + (text[line] == '\n');
	}
	return false;
}
