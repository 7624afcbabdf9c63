/* SPDX-License-Identifier: MIT */
#include "site/serve/page.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "crypto/password.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "formats/json_text.h"
#include "record/record.h"
#include "site/rack/rack_view.h"
#include "site/serve/site_parts.h"
#include "templates.h"

#define FOLDER "serve/page/rack/"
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

static int replace(const struct site *site, const char *path, const struct buf *text,
	struct err *err)
{
	static const char fresh[] = "serve/page/fresh";
	int fd CLEANUP(fd_close) = openat(site->fd, fresh,
		O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0644);
	int rc = fd < 0 ? -errno
			: fs_write_all(site->env->sys, fd, text->bytes, text->len);

	if (rc == 0 && renameat(site->fd, fresh, site->fd, path) < 0)
		rc = -errno;
	return rc < 0 ? err_errno(err, -rc, "write '%s/%s'", site->folder, path) : 0;
}

static off_t offset_after(const struct buf *text, const char *words)
{
	const char *at = strstr(text->bytes, words) + strlen(words);

	return at + strspn(at, " ") - text->bytes;
}

/* The time has ten digits until the year 2286. */
static bool patch_time(
	const struct site *site, const char *path, off_t offset, const json_t *now)
{
	int fd CLEANUP(fd_close) =
		openat(site->fd, path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
	const struct str_path digits = str_path("%lld", json_integer_value(now));

	return strlen(digits.text) == 10 && pwrite(fd, digits.text, 10, offset) == 10;
}

int page_write_view(
	const struct site *site, json_t *view, struct page_state *state, struct err *err)
{
	struct buf data CLEANUP(buf_done) = BUF_INIT,
			metrics CLEANUP(buf_done) = BUF_INIT;
	json_t *now = json_object_get(view, "now");

	if (json_integer_value(json_object_get(state->view, "now")) >= 1000000000 &&
		json_object_set(state->view, "now", now) == 0 &&
		json_equal(state->view, view) &&
		patch_time(site, RECORD_SITE_VIEW, state->time_offsets[0], now) &&
		patch_time(site, FOLDER "metrics", state->time_offsets[1], now))
		return 0;
	json_done(&state->view);
	TRY(OOM_IF(!view || json_add_line(&data, view) < 0 ||
			   rack_add_metrics(view, &metrics) < 0,
		err));
	TRY(replace(site, RECORD_SITE_VIEW, &data, err));
	TRY(replace(site, FOLDER "metrics", &metrics, err));
	*state = (struct page_state){json_incref(view),
		{offset_after(&data, "\"now\":"),
			offset_after(&metrics, "\npromenade_updated_timestamp_seconds")}};
	return 0;
}
