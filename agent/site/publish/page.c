/* SPDX-License-Identifier: MIT */
#include "site/publish/page.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/fs.h"
#include "crypto/password.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "formats/json_text.h"
#include "record/record.h"
#include "site/publish/parts.h"
#include "site/rack/rack_view.h"
#include "templates.h"

#define FOLDER "serve/page/rack/"
#define FRESH "serve/page/fresh"
#define ROOM_BYTES (16U << 20)
#define TIME_DIGITS 10 /* until the year 2286 */
/* Each user of this host can read the hash, as nginx must. */
#define PASSWORD_LEN_MIN 20U

static int write_password(const struct site *site, struct err *err)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT,
			line CLEANUP(buf_done) = BUF_INIT;
	const char *password;

	if (fs_exists(site->fd, RECORD_SITE_PASSWORD)) {
		TRY(record_read(site->fd, RECORD_SITE_PASSWORD, &text, err));
	} else {
		TRY(password_make(&text, err));
		secret_add_str(&text, "\n");
		TRY(site_put(site, RECORD_SITE_PASSWORD, &text, err));
	}
	password = text.len ? str_trim(text.bytes) : "";
	if (strlen(password) < PASSWORD_LEN_MIN) {
		screen_say_once(site->screen,
			"warning: the status page is disabled because '%s/" RECORD_SITE_PASSWORD
			"' has fewer than %u characters. To generate a new password, rename that file and save the cluster file again",
			site->folder, PASSWORD_LEN_MIN);
	} else {
		buf_add_str(&line, PAGE_USER ":");
		TRY(password_add_hash(password, &line, err));
		buf_add_str(&line, "\n");
	}
	return site_put(site, "serve/page/users", &line, err);
}

int page_write(const struct site *site, struct err *err)
{
	static const struct {
		const char *path, *text;
	} files[] = {{FOLDER "index.html", template_rack_html},
		{FOLDER "rack.css", template_rack_css},
		{FOLDER "rack.js", template_rack_js},
		{FOLDER "adopt.js", template_adopt_js}};

	TRY(write_password(site, err));
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		TRY(site_put(site, files[i].path, BUF_OF(files[i].text), err));
	return 0;
}

void page_announce(const struct site *site, const char *lead)
{
	screen_say(site->screen,
		"%s %s/rack/, for the user '" PAGE_USER
		"' with the password in '%s/" RECORD_SITE_PASSWORD "'",
		lead, site->https, site->folder);
}

static const char *const data_files[] = {"rack.json", "metrics"};

static bool has_room(const char *path)
{
	struct statvfs space;

	return statvfs(path, &space) == 0 &&
	       space.f_bavail * space.f_frsize >= ROOM_BYTES;
}

/* The name is the same at each start, so a killed process leaves nothing behind that accumulates. nginx cannot log on a full
 * disk, and a page in memory would then look current without being so. Writing it to that disk reports the error. */
void page_use_memory(const struct site *site, struct page_state *state)
{
	struct page_state fresh = {.memory = ""};
	struct stat status;

	if (fstat(site->fd, &status) < 0)
		return;
	(void)snprintf(fresh.memory, sizeof(fresh.memory),
		"/run/promenade-page-%llx-%llx/", (unsigned long long)status.st_dev,
		(unsigned long long)status.st_ino);
	(void)mkdir(fresh.memory, 0755);
	if (lstat(fresh.memory, &status) < 0 || status.st_uid != geteuid() ||
		!has_room(fresh.memory) || !has_room(site->folder))
		*fresh.memory = '\0';
	if (strcmp(fresh.memory, state->memory) != 0)
		*state = fresh;
}

static struct str_path path_of(const struct page_state *state, const char *name)
{
	return str_path("%s%s", *state->memory ? state->memory : FOLDER, name);
}

static int link_to_memory(
	const struct site *site, const struct page_state *state, const char *name)
{
	const struct str_path link = str_path(FOLDER "%s", name),
			      target = path_of(state, name);
	char found[sizeof(target.text)] = "";

	if (!*state->memory ||
		(readlinkat(site->fd, link.text, found, sizeof(found) - 1) > 0 &&
			strcmp(found, target.text) == 0))
		return 0;
	(void)unlinkat(site->fd, FRESH, 0);
	return symlinkat(target.text, site->fd, FRESH) < 0 ||
			       renameat(site->fd, FRESH, site->fd, link.text) < 0
		       ? -errno
		       : 0;
}

static int replace(const struct site *site, const struct page_state *state,
	const char *name, const struct buf *text, struct err *err)
{
	const struct str_path fresh =
		*state->memory ? path_of(state, "fresh") : str_path(FRESH);
	int fd CLEANUP(fd_close) = -1, rc;

	(void)unlinkat(site->fd, fresh.text, 0);
	fd = openat(site->fd, fresh.text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
	rc = fd < 0 ? -errno : fs_write_all(site->env->sys, fd, text->bytes, text->len);
	if (rc == 0)
		rc = renameat(site->fd, fresh.text, site->fd, path_of(state, name).text) <
				     0
			     ? -errno
			     : link_to_memory(site, state, name);
	return rc < 0 ? err_errno(err, -rc, "write '%s/" FOLDER "%s'", site->folder, name)
		      : 0;
}

static off_t offset_after(const struct buf *text, const char *words)
{
	const char *at = strstr(text->bytes, words) + strlen(words);

	at += strspn(at, " ");
	return strspn(at, "0123456789") == TIME_DIGITS ? at - text->bytes : 0;
}

bool page_write_time(const struct site *site, const struct page_state *state, int64_t now)
{
	const struct str_path digits = str_path("%lld", (long long)now);

	for (size_t i = 0; i < ARRAY_LEN(data_files); i++) {
		int fd CLEANUP(fd_close) =
			openat(site->fd, path_of(state, data_files[i]).text,
				O_WRONLY | O_NOFOLLOW | O_CLOEXEC);

		if (fd < 0 || !state->time_offsets[i] ||
			strlen(digits.text) != TIME_DIGITS ||
			pwrite(fd, digits.text, TIME_DIGITS, state->time_offsets[i]) !=
				TIME_DIGITS)
			return false;
	}
	return true;
}

/* The whole file of a large site has megabytes. */
json_t *page_read_member(const struct site *site, const char *key)
{
	int fd CLEANUP(fd_close) =
		openat(site->fd, FOLDER "rack.json", O_RDONLY | O_CLOEXEC);
	const struct str_path mark = str_path("\"%s\":", key);
	char head[4096] = "";
	const char *at =
		read(fd, head, sizeof(head) - 1) > 0 ? strstr(head, mark.text) : NULL;

	return at ? json_loads(at + strlen(mark.text), JSON_DISABLE_EOF_CHECK, NULL)
		  : NULL;
}

static bool is_written(
	const struct site *site, const struct page_state *state, const struct buf *data)
{
	int fd CLEANUP(fd_close) = openat(
		site->fd, path_of(state, data_files[0]).text, O_RDONLY | O_CLOEXEC);
	struct buf old CLEANUP(buf_done) = BUF_INIT;

	return fd >= 0 && fs_read_fd(fd, data_files[0], data->len + 1, &old, NULL) == 0 &&
	       strcmp(buf_text(&old), buf_text(data)) == 0;
}

int page_write_view(
	const struct site *site, json_t *view, struct page_state *state, struct err *err)
{
	struct buf data CLEANUP(buf_done) = BUF_INIT,
			metrics CLEANUP(buf_done) = BUF_INIT;

	TRY(OOM_IF(!view || rack_add_json(view, &data) < 0 ||
			   rack_add_metrics(view, &metrics) < 0,
		err));
	if (page_write_time(
		    site, state, json_integer_value(json_object_get(view, "now"))) &&
		is_written(site, state, &data))
		return 0;
	state->time_offsets[0] = 0;
	TRY(replace(site, state, data_files[0], &data, err));
	TRY(replace(site, state, data_files[1], &metrics, err));
	state->time_offsets[0] = offset_after(&data, "\"now\":");
	state->time_offsets[1] =
		offset_after(&metrics, "\npromenade_updated_timestamp_seconds");
	return 0;
}

void page_done(const struct site *site, struct page_state *state)
{
	int memory CLEANUP(fd_close) =
		open(state->memory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (memory < 0)
		return;
	for (size_t i = 0; i < ARRAY_LEN(data_files); i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;

		if (fs_read(memory, data_files[i], SIZE_MAX / 2, &text, NULL) == 0)
			(void)replace(site, &(struct page_state){.memory = ""},
				data_files[i], &text, NULL);
		(void)unlinkat(memory, data_files[i], 0);
	}
	(void)rmdir(state->memory);
	*state = (struct page_state){.memory = ""};
}
