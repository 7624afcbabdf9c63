/* SPDX-License-Identifier: MIT */
/* The record of the data disks. It says what a blank disk cannot: that it is reserved, or replaces another one. */
#include "steps/install/data_parts.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/verify.h"
#include "host/env.h"
#include "record/record.h"

#define BLANKS " \t\r"

/* A word that is too long, or a sixth one, shows that the line is not what this release writes. */
static bool parse_line(const char *line, size_t len, struct data_claim *ret)
{
	int used = 0;

	return sscanf(line,
		       "%7s%*[" BLANKS "]%16s%*[" BLANKS "]%127s%*[" BLANKS
		       "]%63s%*[" BLANKS "]%207s %n",
		       ret->state, ret->disk, ret->bay, ret->uuid, ret->mount,
		       &used) == 5 &&
	       (size_t)used == len;
}

/* A damaged record may contain NUL bytes, so the string functions would end a line early. */
static size_t line_length(const struct buf *text, size_t at)
{
	const char *end = memchr(text->bytes + at, '\n', text->len - at);

	return end ? (size_t)(end - text->bytes) - at : text->len - at;
}

int data_claims_read(const struct env *env, struct data_claims *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct data_claim claim;

	TRY(env_read_optional(env, RECORD_DISKS, &text, err));
	for (size_t at = 0, len; at < text.len; at += len + 1) {
		char *line = text.bytes + at;

		len = line_length(&text, at);
		line[len] = '\0';
		if (*line != '#' && parse_line(line, len, &claim)) {
			TRY(OOM_IF(array_append(&ret->items, &ret->count, &claim,
					   sizeof(claim)) < 0,
				err));
		} else if (strspn(line, BLANKS) < len) {
			buf_add(&ret->unparsed, line, len);
			buf_add_str(&ret->unparsed, "\n");
		}
	}
	return OOM_IF(ret->unparsed.failed, err);
}

int data_claims_put(const struct env *env, struct data_claims *claims,
	const struct data_claim *claim, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	size_t count = 0;

	for (size_t i = 0; i < claims->count; i++)
		if (strcmp(claims->items[i].disk, claim->disk) != 0 &&
			(*claim->mount != '/' ||
				strcmp(claims->items[i].mount, claim->mount) != 0))
			claims->items[count++] = claims->items[i];
	claims->count = count;
	TRY(OOM_IF(
		array_append(&claims->items, &claims->count, claim, sizeof(*claim)) < 0,
		err));
	for (const struct data_claim *one = claims->items;
		one < claims->items + claims->count; one++)
		buf_printf(&text, "%s %s %s %s %s\n", one->state, one->disk, one->bay,
			one->uuid, one->mount);
	buf_add(&text, buf_text(&claims->unparsed), claims->unparsed.len);
	return env_write_record(env, RECORD_DISKS, &text, err);
}

struct data_claim data_claim_of(const struct fact_disk *disk, const char *state,
	const char *uuid, const char *mount)
{
	const struct str_path name = str_path("%s %s %s", disk->wwn, disk->serial,
		*disk->wwn || *disk->serial ? "" : disk->by_path);
	struct data_claim claim = {.state = ""};
	char hex[65] = "-";

	IGNORE_RESULT(verify_sha256_of(
		name.text, strlen(name.text), hex, NULL)); /* it allocates nothing */
	(void)str_copy(claim.state, sizeof(claim.state), state);
	(void)str_copy(claim.disk, sizeof(claim.disk), hex);
	(void)str_copy(
		claim.bay, sizeof(claim.bay), *disk->by_path ? disk->by_path : "-");
	(void)str_copy(claim.uuid, sizeof(claim.uuid), uuid);
	(void)str_copy(claim.mount, sizeof(claim.mount), mount);
	return claim;
}

const struct data_claim *data_claims_find(
	const struct data_claims *claims, const struct fact_disk *disk)
{
	const struct data_claim own = data_claim_of(disk, "", "", ""), *found = NULL;

	for (size_t i = 0; i < claims->count; i++) {
		if (strcmp(claims->items[i].disk, own.disk) == 0)
			return &claims->items[i];
		if (strcmp(claims->items[i].bay, disk->by_path) == 0)
			found = &claims->items[i];
	}
	return found;
}

static bool has_any_hash(const char *line)
{
	for (size_t len; *(line += strspn(line, BLANKS)) != '\n'; line += len) {
		len = strcspn(line, BLANKS "\n");
		if (!len)
			return false;
		if (len == DATA_HASH_DIGITS && strspn(line, "0123456789abcdef") == len)
			return true;
	}
	return false;
}

static bool may_claim(const char *line, size_t len, const struct fact_disk *disk)
{
	return *line != '#' &&
	       (!has_any_hash(line) || memchr(line, '\0', len) ||
		       memmem(line, len, data_claim_of(disk, "", "", "").disk,
			       DATA_HASH_DIGITS) ||
		       (*disk->by_path &&
			       memmem(line, len, disk->by_path, strlen(disk->by_path))));
}

int data_claims_check_unparsed(
	const struct data_claims *claims, const struct fact_disk *disk, struct err *err)
{
	for (size_t at = 0, len; at < claims->unparsed.len; at += len + 1) {
		const char *line = claims->unparsed.bytes + at;

		len = line_length(&claims->unparsed, at);
		if (may_claim(line, len, disk))
			return err_set(err, E_INSTALL,
				"%s may be reserved by a line of " RECORD_DISKS
				" that this release cannot parse ('%.*s'); if the disk is unused, name it by serial, wwn or byPath instead of a rule, or correct that line on the machine",
				disk->path, len < 60 ? (int)len : 60, line);
	}
	return 0;
}

void data_claims_done(struct data_claims *claims)
{
	free(claims->items);
	buf_done(&claims->unparsed);
	*claims = (struct data_claims){.items = NULL};
}
