/* SPDX-License-Identifier: MIT */
#include "steps/panic.h"

#include "base/log.h"
#include "check/log/pstore.h"
#include "crypto/base64.h"
#include "formats/json.h"

/* The trace is at the end of the records, after the log of that boot. */
#define POST_MAX (48U * 1024U)

/* The end of the records, as cloud-init carries files. NULL: no memory. */
static json_t *files_json(const struct pstore_panic *panic)
{
	struct buf content CLEANUP(buf_done) = BUF_INIT;
	const char *text = buf_text(&panic->text);
	size_t len = panic->text.len;

	if (len > POST_MAX) {
		text += len - POST_MAX;
		len = POST_MAX;
	}
	if (base64_add(&content, text, len) < 0)
		return NULL;
	return json_pack("[{s:s, s:s, s:s}]", "path", "pstore/dmesg", "encoding",
		"base64", "content", buf_text(&content));
}

static int post_panic(struct report *report, const struct fetch_config *config,
	const char *url, const struct pstore_panic *panic, struct err *err)
{
	json_t *files CLEANUP(json_done) = files_json(panic);

	TRY(OOM_IF(!files, err));
	return report_post_files(report, config, url,
		&(struct report_files){
			.step = "panic",
			.description = panic->line,
			.files = files,
		},
		err);
}

void panic_tell(struct env *env, struct source *source, struct report *report,
	const struct fetch_config *config, const char *url)
{
	struct pstore_panic panic CLEANUP(pstore_panic_done) = {.found = false};
	struct err err = ERR_INIT;
	int rc;

	/* Many kernels have no pstore. */
	if (pstore_mount(env, &err) < 0 || pstore_look(source, &panic) < 0 ||
		!panic.found)
		return;
	log_event(LOG_LEVEL_WARN, "panic", "found",
		"an earlier kernel died%s%s: %s (%zu record(s))",
		panic.module[0] ? " in " : "", panic.module, panic.line, panic.records);
	if (!url || !url[0])
		return;
	rc = post_panic(report, config, url, &panic, &err);
	if (rc == 0)
		rc = pstore_clear(env, &panic.names, &err);
	if (rc < 0)
		log_event(LOG_LEVEL_WARN, "panic", "warn",
			"%s; the records stay for the next boot", err.text);
	else
		log_event(LOG_LEVEL_INFO, "panic", "done",
			"reported, and its records cleared");
}
