/* SPDX-License-Identifier: MIT */
/* The counters of ethtool -S. Names are those of the drivers in Linux 6.12: tg3.c
 * ethtool_stats_keys, bnx2.c bnx2_stats_str_arr, bnx2x_ethtool.c, bnxt_ethtool.c. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "check/nic/nic.h"

enum meaning {
	ANY_FAILS, /* counts only what a sound card never does */
	ANY_WARNS,
	LOAD_FAILS, /* also counts unplugged cables and a duplex that was corrected since: only
		     * what comes under load fails */
	LOAD_WARNS
};

struct counter_row {
	const char *name;
	enum meaning meaning;
	unsigned int above; /* so many are tolerated */
};

static const struct counter_row tg3_rows[] = {
	{"dma_readq_full", LOAD_WARNS, 1000},
	{"dma_writeq_full", LOAD_WARNS, 1000},
	{"mbuf_lwm_thresh_hit", LOAD_WARNS, 100},
	{"rx_align_errors", LOAD_WARNS, 0},
	{"rx_discards", LOAD_WARNS, 100},
	{"rx_errors", LOAD_WARNS, 0},
	{"rx_fcs_errors", LOAD_WARNS, 0},
	{"rx_fragments", LOAD_WARNS, 0},
	{"rx_frame_too_long_errors", LOAD_WARNS, 0},
	{"rx_in_length_errors", LOAD_WARNS, 0},
	{"rx_jabbers", LOAD_FAILS, 0},
	{"rx_out_length_errors", LOAD_WARNS, 0},
	{"rx_undersize_packets", LOAD_WARNS, 0},
	{"rxbds_empty", LOAD_WARNS, 100},
	{"tx_carrier_sense_errors", LOAD_FAILS, 0},
	{"tx_comp_queue_full", LOAD_WARNS, 1000},
	{"tx_discards", LOAD_WARNS, 0},
	{"tx_errors", LOAD_WARNS, 0},
	{"tx_excessive_collisions", LOAD_FAILS, 0},
	{"tx_late_collisions", LOAD_FAILS, 0},
	{"tx_mac_errors", LOAD_WARNS, 0},
	{NULL, LOAD_WARNS, 0},
};

static const struct counter_row bnx2_rows[] = {
	{"rx_align_errors", LOAD_WARNS, 0},
	{"rx_crc_errors", LOAD_WARNS, 0},
	{"rx_discards", LOAD_WARNS, 100},
	{"rx_error_bytes", LOAD_WARNS, 0},
	{"rx_fragments", LOAD_WARNS, 0},
	{"rx_ftq_discards", LOAD_WARNS, 0},
	{"rx_fw_discards", LOAD_WARNS, 0},
	{"rx_jabbers", LOAD_WARNS, 0},
	{"rx_oversize_packets", LOAD_WARNS, 0},
	{"rx_undersize_packets", LOAD_WARNS, 0},
	{"tx_carrier_errors", LOAD_FAILS, 0},
	{"tx_error_bytes", LOAD_WARNS, 0},
	{"tx_excess_collisions", LOAD_FAILS, 0},
	{"tx_late_collisions", LOAD_FAILS, 0},
	{"tx_mac_errors", LOAD_WARNS, 0},
	{NULL, LOAD_WARNS, 0},
};

static const struct counter_row bnx2x_rows[] = {
	{"recoverable_errors", ANY_FAILS, 3},
	{"recoverable_errors", ANY_WARNS, 0},
	{"rx_align_errors", LOAD_WARNS, 0},
	{"rx_brb_discard", LOAD_WARNS, 100},
	{"rx_brb_truncate", LOAD_WARNS, 0},
	{"rx_constant_pause_events", LOAD_WARNS, 0},
	{"rx_crc_errors", LOAD_WARNS, 0},
	{"rx_csum_offload_errors", LOAD_WARNS, 0},
	{"rx_discards", LOAD_WARNS, 100},
	{"rx_phy_ip_err_discards", LOAD_WARNS, 0},
	{"rx_skb_alloc_discard", LOAD_WARNS, 0},
	{"tx_carrier_errors", LOAD_WARNS, 0},
	{"tx_exhaustion_events", LOAD_WARNS, 0},
	{"tx_mac_errors", LOAD_WARNS, 0},
	{"unrecoverable_errors", ANY_FAILS, 0},
	{NULL, LOAD_WARNS, 0},
};

static const struct counter_row bnxt_rows[] = {
	{"continuous_pause_events", LOAD_WARNS, 0},
	{"link_down_events", LOAD_WARNS, 0},
	{"missed_irqs", ANY_WARNS, 0},
	{"rx_align_err_frames", LOAD_WARNS, 0},
	{"rx_fcs_err_frames", LOAD_WARNS, 0},
	{"rx_fec_uncorrectable_blocks", LOAD_FAILS, 0},
	{"rx_jbr_frames", LOAD_WARNS, 0},
	{"rx_mtu_err_frames", LOAD_WARNS, 0},
	{"rx_ovrsz_frames", LOAD_WARNS, 0},
	{"rx_pcs_symbol_err", LOAD_WARNS, 0},
	{"rx_resets", ANY_FAILS, 0},
	{"rx_runt_frames", LOAD_WARNS, 0},
	{"rx_stat_discard", LOAD_WARNS, 100},
	{"rx_stat_err", LOAD_WARNS, 0},
	{"rx_total_buf_errors", LOAD_WARNS, 0},
	{"rx_total_l4_csum_errors", LOAD_WARNS, 0},
	{"rx_total_oom_discards", LOAD_WARNS, 0},
	{"rx_total_resets", ANY_FAILS, 0},
	{"rx_total_ring_discards", LOAD_WARNS, 100},
	{"rx_undrsz_frames", LOAD_WARNS, 0},
	{"total_missed_irqs", ANY_WARNS, 0},
	{"tx_err", LOAD_WARNS, 0},
	{"tx_fifo_underruns", ANY_FAILS, 0},
	{"tx_stat_discard", LOAD_WARNS, 0},
	{"tx_stat_error", LOAD_WARNS, 0},
	{"tx_total_resets", ANY_FAILS, 0},
	{"tx_total_ring_discards", LOAD_WARNS, 0},
	{NULL, LOAD_WARNS, 0},
};

static const struct {
	const char *driver;
	const struct counter_row *rows;
} drivers[] = {
	{"tg3", tg3_rows}, {"bnx2", bnx2_rows}, {"bnx2x", bnx2x_rows},
	{"bnxt_en", bnxt_rows},
	{"bnxt_en_bpo", bnxt_rows}, /* Ubuntu 16.04's second one */
};

/* Counters of a ring are "[3]: missed_irqs": the ring is no part of the name. */
static const char *base_name(const char *name)
{
	const char *end = name[0] == '[' ? strstr(name, "]: ") : NULL;

	return end ? end + 3 : name;
}

/* "NAME: VALUE" at *rest, which moves on; a name may have colons and blanks. */
static bool next_counter(const char **rest, char name[64], uint64_t *ret)
{
	while (**rest) {
		const char *line = *rest;
		size_t len = strcspn(line, "\n"), colon = len;
		char number[24];

		*rest += len + (line[len] == '\n');
		while (colon && line[colon - 1] != ':')
			colon--;
		if (colon < 2 || colon - 1 >= 64 || len - colon < 2 ||
			len - colon - 1 >= sizeof(number))
			continue;
		(void)snprintf(number, sizeof(number), "%.*s", (int)(len - colon - 1),
			line + colon + 1);
		(void)snprintf(name, 64, "%.*s", (int)(colon - 1), line);
		if (str_to_u64(number, UINT64_MAX, ret))
			return true;
	}
	return false;
}

/* The value of the same counter in an earlier answer. The order hardly ever changes, so the
 * search begins at *hint, where the last counter was found. */
static uint64_t value_before(const char *text, const char *name, const char **hint)
{
	char other[64];
	uint64_t value = 0;

	for (int pass = 0; pass < 2; pass++) {
		const char *rest = pass == 0 ? *hint : text;

		while (next_counter(&rest, other, &value))
			if (strcmp(other, name) == 0) {
				*hint = rest;
				return value;
			}
	}
	return 0;
}

static enum check_level judge_counter(
	const struct counter_row *row, uint64_t total, uint64_t more, bool later)
{
	bool by_load = row->meaning == LOAD_FAILS || row->meaning == LOAD_WARNS;
	uint64_t value = by_load && later ? more : total;

	/* The first look has reported what has not risen since. */
	if (value <= row->above || (later && !more))
		return CHECK_PASS;
	if (by_load && !later)
		return CHECK_INFO; /* since the driver was loaded, cables and all */
	return row->meaning == ANY_FAILS || row->meaning == LOAD_FAILS ? CHECK_FAIL
								       : CHECK_WARN;
}

struct tally {
	enum check_level worst;
	size_t read;
	char evidence[300];
};

/* Keeps the counters of the gravest level alone as evidence. */
static void note_counter(
	struct tally *tally, const char *name, uint64_t value, enum check_level level)
{
	if (level < tally->worst)
		return;
	if (level > tally->worst)
		tally->evidence[0] = '\0';
	tally->worst = level;
	str_add_item(tally->evidence, sizeof(tally->evidence), "%s %llu", name,
		(unsigned long long)value);
}

/* The gravest level by the rows of this name, of which there may be several. */
static enum check_level level_of_counter(const struct counter_row *rows, const char *name,
	uint64_t total, uint64_t more, bool later)
{
	enum check_level worst = CHECK_PASS;

	for (; rows->name; rows++)
		if (strcmp(rows->name, base_name(name)) == 0) {
			enum check_level level = judge_counter(rows, total, more, later);

			worst = level > worst ? level : worst;
		}
	return worst;
}

/* before is the first look's answer, NULL at the first look. */
static void judge_counters(const struct counter_row *rows, const char *text,
	const char *before, struct tally *tally)
{
	const char *rest = text, *hint = before ? before : "";
	char name[64];
	uint64_t value;

	while (next_counter(&rest, name, &value)) {
		uint64_t old = 0, more;
		enum check_level level;

		tally->read++;
		if (!value)
			continue;
		if (before)
			old = value_before(before, name, &hint);
		more = value >= old ? value - old : value; /* less: it was reset */
		level = level_of_counter(rows, name, value, more, before != NULL);
		if (level != CHECK_PASS)
			note_counter(tally, name, more, level);
	}
}

static const struct counter_row *rows_of(const char *driver)
{
	for (size_t i = 0; i < ARRAY_LEN(drivers); i++)
		if (strcmp(drivers[i].driver, driver) == 0)
			return drivers[i].rows;
	return NULL;
}

void nic_look_at_counters(const struct nic_look *look, bool later)
{
	const struct counter_row *rows = rows_of(look->function->driver);
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct buf before CLEANUP(buf_done) = BUF_INIT;
	struct tally tally = {.worst = CHECK_PASS};
	char key[80];
	int rc;

	if (!rows)
		return;
	(void)snprintf(key, sizeof(key), "ethtool/%s/stats", look->function->name);
	rc = source_read(look->source, key, &before);
	if (rc == 0 && later)
		rc = source_read_at(look->source, true, key, &text);
	if (rc < 0) {
		if (!later)
			check_say_unread(
				look->subject, CHECK_NIC_COUNTERS, "ethtool -S", rc);
		return;
	}
	judge_counters(rows, later ? buf_text(&text) : buf_text(&before),
		later ? buf_text(&before) : NULL, &tally);
	if (!tally.read)
		check_say_unread(
			look->subject, CHECK_NIC_COUNTERS, "ethtool -S", -ENODATA);
	else
		check_say(look->subject, CHECK_NIC_COUNTERS, tally.worst, "%s%s",
			tally.evidence[0] ? tally.evidence : "none that tells of trouble",
			later ? " under load" : " since the driver was loaded");
}
