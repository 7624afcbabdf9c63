/* SPDX-License-Identifier: MIT */
/*
 * A capture of any bytes: it is refused with a reason, or gives a verdict, and what is
 * captured of it gives the same one and is captured as the same text.
 */
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "check/check.h"
#include "check/nic/devlink.h"
#include "check/nic/ethtool.h"
#include "host/module/module.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

/* A capture asks no machine. */
int ethtool_ask(struct env *env UNUSED, const char *netdev UNUSED,
	const char *what UNUSED, struct buf *ret UNUSED)
{
	abort();
}

int devlink_ask(const char *what UNUSED, struct buf *ret UNUSED)
{
	abort();
}

int module_firmware(struct env *env UNUSED, const char *release UNUSED,
	const char *name UNUSED, struct strlist *ret UNUSED)
{
	abort();
}

int module_load(struct env *env UNUSED, const char *name UNUSED, struct err *err UNUSED)
{
	abort();
}

static void demand(bool holds)
{
	if (!holds)
		abort();
}

/* The verdict as JSON, then the capture of what was asked. False: no capture. */
static bool look(const char *bytes, size_t len, struct buf *verdict, struct buf *captured)
{
	struct source *source CLEANUP(source_free) = NULL;
	struct facts facts CLEANUP(facts_done) = {0};
	struct check_report report CLEANUP(check_report_done) = {.count = 0};
	struct check_rules rules = {.facts = &facts};
	struct err err = ERR_INIT;
	int rc = source_replay(bytes, len, &source, &err);

	if (rc < 0) {
		demand((rc == -E_FORMAT || rc == -E_NEWER) && err.code == rc &&
			*err.text);
		return false;
	}
	if (facts_parse(source_header(source), strlen(source_header(source)), &facts,
		    &err) < 0)
		facts = (struct facts){0};
	rules.later = source_has_later(source);
	demand(check_run(source, &rules, &report, &err) == 0);
	demand(check_render_json(&report, verdict) == 0);
	demand(check_render_table(&report, true, verdict) == 0);
	demand(source_capture(source, source_header(source), captured) == 0);
	return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	struct buf one CLEANUP(buf_done) = BUF_INIT, first CLEANUP(buf_done) = BUF_INIT;
	struct buf other CLEANUP(buf_done) = BUF_INIT,
			 second CLEANUP(buf_done) = BUF_INIT;

	if (!look((const char *)bytes, len, &one, &first))
		return 0;
	demand(look(buf_text(&first), first.len, &other, &second));
	demand(strcmp(buf_text(&one), buf_text(&other)) == 0);
	demand(strcmp(buf_text(&first), buf_text(&second)) == 0);
	return 0;
}
