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

int data_claims_read(const struct env *env, struct data_claims *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct data_claim claim;

	TRY(env_read_optional(env, RECORD_DISKS, &text, err));
	for (char *rest = text.bytes; rest;)
		if (sscanf(strsep(&rest, "\n"), "%7s %16s %127s %63s %207s", claim.state,
			    claim.disk, claim.bay, claim.uuid, claim.mount) == 5)
			TRY(OOM_IF(array_append(&ret->items, &ret->count, &claim,
					   sizeof(claim)) < 0,
				err));
	return 0;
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

void data_claims_done(struct data_claims *claims)
{
	free(claims->items);
	*claims = (struct data_claims){NULL, 0};
}
