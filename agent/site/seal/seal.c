/* SPDX-License-Identifier: MIT */
#include "site/seal/seal.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "host/machine_key.h"
#include "record/record.h"

#define SECRET_MAX (256U * 1024U) /* as the agent takes it, member/worker/join.c */
/* Of host names, and of the suffixes below. */
#define FILE_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-.K"
#define HEX_DIGITS "0123456789abcdef"
/* In released/NAME, behind the key, when a person has compared its code. */
#define COMPARED " compared"
#define RECORD_MAX (MACHINE_KEY_TEXT_SIZE + sizeof(COMPARED))

static const struct kind {
	const char *suffix;
	bool of_control_plane;
} kinds[] = {
	{".pem", false}, {".json", true}, {".token", false}, {".certificateKey", true}};

static bool has_secret(
	const struct seal_folders *folders, const char *name, const struct kind *kind)
{
	return fs_exists(folders->from_fd,
		PATH(RECORD_SITE_CREDENTIALS "/%s%s", name, kind->suffix));
}

bool seal_is_control_plane(const struct seal_folders *folders, const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (kinds[i].of_control_plane && has_secret(folders, name, &kinds[i]))
			return true;
	return false;
}

bool seal_was_compared(int from_fd, const char *name)
{
	struct str_path path = str_path(RECORD_SITE_RELEASED "/%s", name);
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	uint8_t key[HPKE_PUBLIC_LEN];

	if (fs_read(from_fd, path.text, RECORD_MAX, &text, NULL) < 0 ||
		!machine_key_parse(buf_text(&text), key))
		return fs_exists(from_fd, path.text);
	return strstr(buf_text(&text), COMPARED) != NULL;
}

/* True when the file that was made at the first time is older than the second one. */
static bool is_before(const struct timespec *one, const struct timespec *two)
{
	return one->tv_sec < two->tv_sec ||
	       (one->tv_sec == two->tv_sec && one->tv_nsec < two->tv_nsec);
}

/* True when the sealed file is missing, or older than its secret or than the release. The
 * secret's change time counts: a copy may keep the modification time of another machine. */
static bool is_changed(const struct seal_folders *folders, const char *name,
	const struct kind *kind, const struct stat *released)
{
	struct str_path secret =
		str_path(RECORD_SITE_CREDENTIALS "/%s%s", name, kind->suffix);
	struct str_path sealed = str_path("%s%s", name, kind->suffix);
	struct stat from, to;

	if (fs_stat(folders->from_fd, secret.text, true, &from) < 0)
		return false;
	return fs_stat(folders->out_fd, sealed.text, true, &to) < 0 ||
	       is_before(&to.st_mtim, &from.st_ctim) ||
	       is_before(&to.st_mtim, &released->st_mtim);
}

static bool has_same_code(const uint8_t *one, const uint8_t *two)
{
	char codes[2][MACHINE_KEY_CODE_SIZE];

	return machine_key_code(one, codes[0], NULL) == 0 &&
	       machine_key_code(two, codes[1], NULL) == 0 &&
	       strcmp(codes[0], codes[1]) == 0;
}

/* A key that was released for a worker without a comparison may be anybody's. When that
 * name becomes a control plane, its code must be compared. */
enum seal_state seal_look(const struct seal_folders *folders, struct seal_ask *ask)
{
	const bool compare = seal_is_control_plane(folders, ask->name);
	struct str_path path = str_path(RECORD_SITE_RELEASED "/%s", ask->name);
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	uint8_t key[HPKE_PUBLIC_LEN];
	struct stat released;
	int rc = fs_read(folders->from_fd, path.text, RECORD_MAX, &text, NULL);

	ask->compared = false;
	if (rc == -ENOENT)
		return compare || (folders->needs_proof &&
					  folders->needs_proof(
						  folders->context, ask->name))
			       ? SEAL_COMPARE
			       : SEAL_NEW;
	if (rc < 0 || !machine_key_parse(buf_text(&text), key) ||
		fs_stat(folders->from_fd, path.text, true, &released) < 0)
		return SEAL_OTHER_KEY; /* nobody knows for which */
	if (memcmp(key, ask->key, sizeof(key)) != 0)
		return has_same_code(key, ask->key) ? SEAL_FORGED : SEAL_OTHER_KEY;
	ask->compared = strstr(buf_text(&text), COMPARED) != NULL;
	if (compare && !ask->compared)
		return SEAL_COMPARE;
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (is_changed(folders, ask->name, &kinds[i], &released))
			return SEAL_CHANGED;
	return SEAL_DONE;
}

static int seal_file(const struct seal_folders *folders, const struct seal_ask *ask,
	const struct kind *kind, struct err *err)
{
	const struct hpke_context context = {ask->name, ""};
	struct str_path secret =
		str_path(RECORD_SITE_CREDENTIALS "/%s%s", ask->name, kind->suffix);
	struct str_path path = str_path("%s%s", ask->name, kind->suffix);
	struct buf plain CLEANUP(secret_done) = BUF_INIT,
			 sealed CLEANUP(buf_done) = BUF_INIT;

	TRY(fs_read(folders->from_fd, secret.text, SECRET_MAX, &plain, err));
	TRY(hpke_seal(ask->key, &context, &plain, &sealed, err));
	return fs_replace(folders->sys, folders->out_fd, path.text,
		&(struct fs_content){sealed.bytes, sealed.len, 0644}, err);
}

static int note_key(
	const struct seal_folders *folders, const struct seal_ask *ask, struct err *err)
{
	struct str_path path = str_path(RECORD_SITE_RELEASED "/%s", ask->name);
	char key[MACHINE_KEY_TEXT_SIZE], text[RECORD_MAX];

	machine_key_text(ask->key, key);
	(void)snprintf(text, sizeof(text), "%s%s\n", key, ask->compared ? COMPARED : "");
	return record_write(folders->sys, folders->from_fd, path.text, BUF_OF(text), err);
}

/* Render may write a control plane's secrets after seal_look() has found a worker. */
static bool may_have(const struct seal_folders *folders, const struct seal_ask *ask,
	const struct kind *kind)
{
	return (ask->compared || !kind->of_control_plane) &&
	       has_secret(folders, ask->name, kind);
}

int seal_machine(
	const struct seal_folders *folders, const struct seal_ask *ask, struct err *err)
{
	size_t count = 0;

	for (size_t i = 0; i < ARRAY_LEN(kinds) && !strchr(ask->name, '/'); i++)
		count += may_have(folders, ask, &kinds[i]);
	if (!count)
		return err_set(err, E_NOT_FOUND,
			"'credentials' has no secret of '%s' (%s.pem of a worker, %s.json of a control plane): run 'promenade render', and name its folder by --from",
			ask->name, ask->name, ask->name);
	TRY(note_key(folders, ask, err));
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (may_have(folders, ask, &kinds[i]))
			TRY(seal_file(folders, ask, &kinds[i], err));
	return 0;
}

/* The name of a machine whose secret this part of a path is. */
static bool read_name(
	const struct seal_folders *folders, const char *text, char name[256])
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		size_t len = strspn(text, FILE_CHARACTERS),
		       suffix = strlen(kinds[i].suffix);

		if (len <= suffix || len - suffix >= 256 ||
			strncmp(text + len - suffix, kinds[i].suffix, suffix) != 0)
			continue;
		(void)snprintf(name, 256, "%.*s", (int)(len - suffix), text);
		if (has_secret(folders, name, &kinds[i]))
			return true;
	}
	return false;
}

/* The number behind a quote, as nginx and Apache ("combined") write the status, or behind
 * "status":, as nginx and Caddy (JSON) do. 0: there is none. */
static unsigned long status_at(const char *quote)
{
	static const char json[] = "\"status\":";
	bool is_json = str_has_prefix(quote, json);
	const char *text = quote + (is_json ? strlen(json) : 1);

	if (!is_json && *text != ' ')
		return 0;
	text += strspn(text, is_json ? " \"" : " ");
	return strspn(text, "0123456789") == 3 ? strtoul(text, NULL, 10) : 0;
}

/* Whom an operator shuts out must not keep the machine from its secret. The first status in
 * the line counts: quotes that a client has sent are behind a backslash. */
static bool was_refused(const char *line)
{
	unsigned long status = 0;

	for (const char *at = line; *at && !status; at++) {
		if (*at == '\\' && at[1])
			at++;
		else if (*at == '"')
			status = status_at(at);
	}
	return status >= 400 && status < 500 && status != 404 && status != 410;
}

static bool read_key(const char *line, uint8_t key[HPKE_PUBLIC_LEN])
{
	for (const char *at = line; *(at += strcspn(at, HEX_DIGITS));
		at += strspn(at, HEX_DIGITS))
		if (strspn(at, HEX_DIGITS) == MACHINE_KEY_TEXT_SIZE - 1 &&
			machine_key_parse(at, key))
			return true;
	return false;
}

enum seal_line seal_read_line(
	const struct seal_folders *folders, const char *line, struct seal_ask *ret)
{
	const char *at = line;
	bool found = false;

	while (!found && (at = strchr(at, '/')))
		found = read_name(folders, ++at, ret->name);
	if (!found)
		return SEAL_LINE_OTHER;
	if (was_refused(line))
		return SEAL_LINE_REFUSED;
	return read_key(line, ret->key) ? SEAL_LINE_ASKS : SEAL_LINE_KEYLESS;
}
