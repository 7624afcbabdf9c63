/* SPDX-License-Identifier: MIT */
#include "report/os_status.h"

#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "formats/fstab.h"
#include "formats/json_text.h"
#include "host/env.h"
#include "host/storage_names.h"
#include "host/volume/mirror.h"
#include "host/volume/slot_store.h"
#include "model/disk/disk_rule.h"
#include "model/storage.h"
#include "record/record.h"
#include "report/events.h"
#include "report/journal.h"

#define SENT_FILE "run/promenade/os-status"
/* An event may be lost, or the server's log rotated. */
#define REPEAT_S 3600

static struct str_path describe_os(
	const struct env *env, const struct facts *facts, const char *image)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char name[80];

	IGNORE_RESULT(env_read(env, "/etc/os-release", &text, NULL));
	record_value(&text, "PRETTY_NAME", name, sizeof(name));
	str_replace_char(name, '"', ' ');
	return str_path("%s, kernel %s%s%s", *name ? str_trim(name) : "Linux",
		facts->kernel, *image ? ", image " : "", image);
}

static void list_missing(
	const struct env *env, const struct facts *facts, char *text, size_t size)
{
	struct buf file CLEANUP(buf_done) = BUF_INIT;
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};
	const struct fact_partition *part;

	if (env_read(env, "/etc/fstab", &file, NULL) < 0 ||
		fstab_parse(buf_text(&file), file.len, &fstab) < 0)
		return;
	for (size_t i = 0; i < fstab.count; i++) {
		const struct fstab_entry *entry = &fstab.items[i];
		bool is_missing = true;

		if (!fstab_has_option(entry, DISK_FSTAB_OPTION))
			continue;
		FOR_EACH_PARTITION (part, facts)
			is_missing &= !*part->uuid || !strstr(entry->spec, part->uuid);
		if (is_missing || (!env->initramfs && !env_is_mounted(env, entry->file)))
			str_add_item(text, size, "the disk for '%s' is %s", entry->file,
				is_missing ? "missing" : "not mounted");
	}
}

/* By the paths of their files. */
static json_t *list_storage_names(const struct env *env)
{
	json_t *names = json_object();

	for (size_t i = 0; i < STORAGE_NAME_COUNT; i++) {
		const struct str_path name = storage_name_read(env, &storage_names[i]);

		if (*name.text)
			(void)json_object_set_new(
				names, storage_names[i].path, json_text(name.text));
	}
	return names;
}

/* The time of the image's newest package, or 0. */
static json_int_t read_image_date(const struct env *env)
{
	uint64_t seconds = 0;
	char line[24];

	return fs_read_line(env->target_fd, "/usr/lib/sysimage/date", line,
		       sizeof(line)) == 0 &&
			       str_to_u64(line, INT64_MAX, &seconds)
		       ? (json_int_t)seconds
		       : 0;
}

void report_os_status(struct env *env, const struct facts *facts, struct report *report,
	struct journal *journal)
{
	static const char *const states[] = {[MIRROR_COMPLETE] = "complete",
		[MIRROR_REBUILDING] = "rebuilding",
		[MIRROR_DEGRADED] = "degraded"};
	unsigned int slot;
	const struct fact_disk *disk = slot_store_find_own(env, facts, &slot);
	const struct str_path version = describe_os(env, facts,
		!disk                      ? ""
		: slot == disk->slots.slot ? disk->slots.image
					   : disk->slots.next_image);
	const char *mirror = "";
	char problem[200] = "", summary[512];

	if (disk && disk->slots.is_mirrored) {
		mirror_wake(env, facts, disk);
		mirror = states[mirror_get_health(env, facts, disk)];
	}
	if (mirror == states[MIRROR_DEGRADED])
		str_add_item(problem, sizeof(problem), "the mirror is degraded");
	list_missing(env, facts, problem, sizeof(problem));
	(void)snprintf(summary, sizeof(summary), "%.200s %s %s %lld", version.text,
		mirror, problem, (long long)(env->now_ms() / 1000 / REPEAT_S));
	if (fs_line_is(env->run_fd, SENT_FILE, summary))
		return;
	if (*problem) {
		log_event(LOG_LEVEL_WARN, "os", "warn", "%s", problem);
		journal_add(journal, "os", "warn", problem);
	}
	report_add(report, REPORT_KIND_PROGRESS, "os", *problem ? problem : version.text,
		json_pack("{s:{s:o, s:s, s:o, s:I, s:o}}", "os", "version",
			json_text(version.text), "mirror", mirror, "problem",
			json_text(problem), "date", read_image_date(env), "names",
			list_storage_names(env)));
	IGNORE_RESULT(env_write_run(env, SENT_FILE, BUF_OF(summary), 0644, NULL));
}
