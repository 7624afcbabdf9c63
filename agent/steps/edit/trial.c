/* SPDX-License-Identifier: MIT */
#include "steps/edit/trial.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/verify.h"
#include "fetch/artifact/artifact.h"
#include "record/record.h"
#include "steps/edit/original.h"
#include "steps/made.h"
#include "units/units.h"

#define RECORD RECORD_NETWORK "/trial"
#define EARLIER RECORD_NETWORK "/earlier"
#define TRIED RECORD_NETWORK "/tried"
#define BACK RECORD_NETWORK "/back"
#define REFUSED RECORD_NETWORK "/refused"
#define NM_STATE "/var/lib/NetworkManager/NetworkManager.state"
/* The system that runs has read its configuration before; gone at the next boot. */
#define LATER "run/promenade/network-later"

/* It goes with the others, and begins no trial: DHCP clients write it as well. */
#define RESOLV_CONF "/etc/resolv.conf"
static const char *const places[] = {RESOLV_CONF, "/etc/systemd/network", "/etc/netplan",
	"/etc/NetworkManager", "/etc/network", "/etc/sysconfig/network-scripts",
	"/etc/dhcp", "/etc/dhcpcd.conf"};

bool trial_concerns(const char *path)
{
	for (size_t i = 0; i < ARRAY_LEN(places); i++)
		if (str_is_beneath(path, places[i]))
			return true;
	return false;
}

bool trial_is_on(const struct env *env)
{
	return fs_exists(env->target_fd, RECORD) && !fs_exists(env->run_fd, LATER);
}

bool trial_is_back(const struct env *env)
{
	return fs_exists(env->target_fd, RECORD) && fs_exists(env->target_fd, BACK);
}

bool trial_has_refused(const struct env *env)
{
	return fs_exists(env->target_fd, REFUSED);
}

/* Appends what is at path and beneath it in the folder top. */
static void list_files(
	const struct env *env, const char *top, const char *path, struct strlist *ret)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	char place[ORIGINAL_PATH_MAX];
	struct stat st;

	(void)snprintf(place, sizeof(place), "%s%s", top, path);
	if (fs_stat(env->target_fd, place, false, &st) < 0)
		return;
	if (!S_ISDIR(st.st_mode))
		strlist_add(ret, path);
	else if (fs_list(env->target_fd, place, &names) < 0)
		ret->failed = true;
	for (size_t i = 0; i < names.count; i++) {
		/* No manager reads a file in so many folders. */
		if ((size_t)snprintf(place, sizeof(place), "%s/%s", path,
			    names.items[i]) < sizeof(place) - sizeof(EARLIER))
			list_files(env, top, place, ret);
	}
}

/* Makes the files of the network managers in one folder as they are in the other. */
static int copy_all(struct env *env, const char *from, const char *to, struct err *err)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	char source[ORIGINAL_PATH_MAX], dest[ORIGINAL_PATH_MAX];

	for (size_t i = 0; i < ARRAY_LEN(places); i++) {
		list_files(env, from, places[i], &paths);
		list_files(env, to, places[i], &paths);
	}
	for (size_t i = 0; i < paths.count; i++) {
		char hex[2][65];
		int rc;

		(void)snprintf(source, sizeof(source), "%s%s", from, paths.items[i]);
		(void)snprintf(dest, sizeof(dest), "%s%s", to, paths.items[i]);
		/* Most of them have not changed, and some may not (chattr(1), +i). */
		if (artifact_identify(env, source, hex[0], NULL) == 0 &&
			artifact_identify(env, dest, hex[1], NULL) == 0 &&
			strcmp(hex[0], hex[1]) == 0)
			continue;
		rc = original_copy(env, source, dest, err);
		if (rc == -ENOENT)
			rc = env_remove(env, dest, err);
		TRY(rc);
	}
	return OOM_IF(paths.failed, err);
}

/* What differs from the earlier configuration after all of it was in place is a person's work.
 * Before that it may be the rest of a turn. */
static int keep_earlier(struct env *env, struct err *err)
{
	struct stat st;

	if (fs_stat(env->target_fd, BACK, false, &st) < 0 || !st.st_size)
		return 0;
	TRY(copy_all(env, "", EARLIER, err));
	return env_write_record(env, BACK, BUF_OF(""), err);
}

int trial_turn(struct env *env, bool back, struct err *err)
{
	const char *from = back ? EARLIER : TRIED;

	/* `nmcli networking off`, by which a turn begins, must not outlast a power cut. */
	IGNORE_RESULT(env_remove(env, NM_STATE, NULL));
	if (back && !trial_is_back(env)) {
		TRY(fs_make_dirs(env->sys, env->target_fd, TRIED, err));
		TRY(copy_all(env, "", TRIED, err));
		TRY(env_write_record(env, BACK, BUF_OF(""), err));
	}
	TRY(keep_earlier(env, err));
	/* Somebody may have removed it. Without any file there would be no network. */
	if (!fs_exists(env->target_fd, from))
		return err_errno(err, ENOENT, "give back '%s'", from);
	TRY(copy_all(env, from, "", err));
	return back ? env_write_record(env, BACK, BUF_OF("whole\n"), err)
		    : env_remove(env, BACK, err);
}

/* Of a step that changes no such file, and of what is taken back, only the step counts. */
static int identify(const struct edits *edits, char hex[65], struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&text, "%s\n", edits->step ? edits->step : "");
	for (size_t i = 0; i < edits->count; i++) {
		const struct edit *edit = &edits->items[i];

		if (!trial_concerns(edit->path))
			continue;
		buf_printf(&text, "%d %s\n", (int)edit->kind, edit->path);
		buf_add(&text, edit->content, edit->len);
	}
	return text.failed ? ERR_OOM(err)
			   : verify_sha256_of(buf_text(&text), text.len, hex, err);
}

/* The text of a file, which may be missing, with another one behind it. */
static int append(const struct env *env, const char *from, const char *more,
	const char *to, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(env_read_optional(env, from, &text, err));
	buf_add_str(&text, more);
	return env_write_record(env, to, &text, err);
}

#define DHCP_FILE "/etc/systemd/network/zz-promenade-dhcp.network"
/* An image that was just written has no configuration: cloud-init would make one, of DHCP, but
 * leaves that to the role now. The earlier configuration is DHCP then, by which most machines get
 * their role. A later role takes it back. */
static int keep_way_back(const struct env *env, struct err *err)
{
	static const char text[] =
		"[Match]\nType=ether\nName=e*\n\n[Network]\nDHCP=yes\n\n"
		"[DHCPv4]\nClientIdentifier=mac\n";
	struct strlist files CLEANUP(strlist_done) = STRLIST_INIT;
	char hex[65], made[200] = "";
	bool any = false;

	list_files(env, EARLIER, "/etc/netplan", &files);
	list_files(env, EARLIER, "/etc/systemd/network", &files);
	for (size_t i = 0; i < files.count; i++)
		any |= str_has_suffix(files.items[i], ".yaml") ||
		       str_has_suffix(files.items[i], ".network");
	if (!any) {
		TRY(verify_sha256_of(text, strlen(text), hex, err));
		(void)snprintf(made, sizeof(made), "network %s " DHCP_FILE "\n", hex);
		TRY(env_write(env, EARLIER DHCP_FILE, BUF_OF(text), 0644, err));
	}
	return append(env, RECORD_MADE, made, EARLIER "/made", err);
}

/* What the step has asked for before, in a role that was not tried, is not refused with it. */
static int note_asked(const struct env *env, const struct edits *edits, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT, ret CLEANUP(buf_done) = BUF_INIT;
	const char *step = edits->step ? edits->step : "";
	int rc = record_read(env->target_fd, RECORD, &text, err);
	char digest[65];

	if (rc < 0 && rc != -ENOENT)
		return rc;
	TRY(identify(edits, digest, err));
	for (char *rest = text.bytes, *line; rest && (line = strsep(&rest, "\n"));) {
		const char *blank = strchr(line, ' ');

		if (blank && strcmp(blank + 1, step) != 0)
			buf_printf(&ret, "%s\n", line);
	}
	buf_printf(&ret, "%s %s\n", digest, step);
	return env_write_record(env, RECORD, &ret, err);
}

int trial_begin(struct env *env, const struct edits *edits, struct err *err)
{
	bool changes = !edits->count, goes_on = fs_exists(env->target_fd, RECORD);

	for (size_t i = 0; i < edits->count; i++)
		changes |= edits->items[i].todo && trial_concerns(edits->items[i].path) &&
			   strcmp(edits->items[i].path, RESOLV_CONF) != 0;
	if (!changes || !fs_exists(env->target_fd, UNIT_DIR "/" TRIAL_UNIT))
		return 0;
	TRY(env_remove(env, REFUSED, err));
	if (!goes_on) { /* the power may have gone while the last one ended */
		TRY(env_remove(env, BACK, err));
		TRY(copy_all(env, "", EARLIER, err));
		TRY(keep_way_back(env, err));
	}
	if (!env->initramfs)
		TRY(env_write_run(env, LATER, BUF_OF(""), 0600, err));
	if (goes_on && !edits->count)
		return 0; /* it is a part of the change that has begun the trial */
	return note_asked(env, edits, err);
}

/* Adds the lines about files of the network, or all others, of a record of what was made. */
static int add_made(const struct env *env, const char *from, bool of_network,
	struct buf *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(env_read_optional(env, from, &text, err));
	for (char *rest = text.bytes, *line; rest && (line = strsep(&rest, "\n"));) {
		const char *path = strchr(line, '/');

		if (*line && (path && trial_concerns(path)) == of_network)
			buf_printf(ret, "%s\n", line);
	}
	return 0;
}

/* Of the files that have come back the earlier record says what the agent had made, so that a
 * later role takes that back, too. */
static int remember_made(const struct env *env, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(add_made(env, EARLIER "/made", true, &text, err));
	TRY(add_made(env, RECORD_MADE, false, &text, err));
	return env_write_record(env, RECORD_MADE, &text, err);
}

int trial_end(struct env *env, struct err *err)
{
	char serial[32] = "0";

	if (trial_is_back(env)) {
		TRY(remember_made(env, err));
		IGNORE_RESULT(fs_read_line(env->target_fd, RECORD_SERIAL, serial,
			sizeof(serial))); /* the role has none */
		TRY(append(env, RECORD, serial, REFUSED, err));
	}
	/* It goes first: without it, what is left means nothing. */
	TRY(env_remove(env, RECORD, err));
	if (!trial_has_refused(env))
		return env_remove_tree(env, RECORD_NETWORK, err);
	TRY(env_remove(env, BACK, err));
	/* TRIED stays: it has what a person has written since the trial began. */
	return env_remove_tree(env, EARLIER, err);
}

int trial_settle(struct env *env, struct err *err)
{
	if (!trial_is_back(env))
		return 0;
	TRY(trial_turn(env, true, err));
	TRY(remember_made(env, err));
	TRY(env_remove(env, RECORD, err));
	return env_remove_tree(env, RECORD_NETWORK, err);
}

int trial_leave_refused(const struct env *env, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const char *serial;
	char digest[65];

	if (record_read(env->target_fd, REFUSED, &text, NULL) < 0 ||
		identify(edits, digest, NULL) < 0 || !strstr(buf_text(&text), digest))
		return 0;
	for (size_t i = 0; i < edits->count; i++)
		if (trial_concerns(edits->items[i].path))
			edits->items[i].kind = EDIT_AS_IS;
	serial = strrchr(text.bytes, '\n');
	return strlist_printf(&edits->warnings,
		"the installed OS reached nothing with the network configuration of this role (serial %s), which was rolled back: correct 'network', or rename '" REFUSED
		"' in the installed OS to have it tried again",
		serial ? serial + 1 : "");
}
