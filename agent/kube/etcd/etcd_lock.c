/* SPDX-License-Identifier: MIT */
#include "kube/etcd/etcd_lock.h"

#include <string.h>

#include "crypto/base64.h"
#include "formats/json.h"

static int grant_lease(struct etcd_lock *lock, struct err *err)
{
	json_t *answer CLEANUP(json_done) = NULL;

	TRY(etcd_post(lock->etcd, NULL, "/v3/lease/grant",
		json_pack("{s:I}", "TTL", (json_int_t)lock->ttl_s), &answer, err));
	if (!*json_text_at(answer, "ID") ||
		!str_copy(lock->lease, sizeof(lock->lease), json_text_at(answer, "ID")))
		return err_set(
			err, E_FORMAT, "ask etcd for a lease: the answer has no ID");
	return 0;
}

/* Writes the key if it does not exist, or if an interrupted run on this machine has left it. */
static int claim_key(const struct etcd_lock *lock, bool is_free, struct err *err)
{
	struct buf key CLEANUP(buf_done) = BUF_INIT, name CLEANUP(buf_done) = BUF_INIT;
	json_t *answer CLEANUP(json_done) = NULL;
	json_t *condition;

	TRY(OOM_IF(base64_add(&key, lock->key, strlen(lock->key)) < 0 ||
			   base64_add(&name, lock->name, strlen(lock->name)) < 0,
		err));
	condition = json_pack("{s:s, s:s, s:s}", "key", key.bytes, "target",
		is_free ? "CREATE" : "VALUE", is_free ? "createRevision" : "value",
		is_free ? "0" : name.bytes);
	TRY(etcd_post(lock->etcd, NULL, "/v3/kv/txn",
		json_pack("{s:[o], s:[{s:{s:s, s:s, s:s}}]}", "compare", condition,
			"success", "requestPut", "key", key.bytes, "value", name.bytes,
			"lease", lock->lease),
		&answer, err));
	return json_is_true(json_object_get(answer, "succeeded")) ? 0 : 1;
}

int etcd_lock_try(struct etcd_lock *lock, struct err *err)
{
	struct buf holder CLEANUP(buf_done) = BUF_INIT;
	int rc;

	TRY(etcd_get(lock->etcd, NULL, lock->key, &holder, err));
	(void)str_copy(lock->holder, sizeof(lock->holder), buf_text(&holder));
	if (holder.len && strcmp(lock->holder, lock->name) != 0)
		return 1;
	TRY(grant_lease(lock, err));
	rc = claim_key(lock, !holder.len, err);
	if (rc != 0)
		etcd_lock_release(lock);
	return rc;
}

void etcd_lock_release(struct etcd_lock *lock)
{
	if (*lock->lease)
		IGNORE_RESULT(etcd_post(lock->etcd, NULL, "/v3/lease/revoke",
			json_pack("{s:s}", "ID", lock->lease), NULL,
			&(struct err)ERR_INIT));
	*lock->lease = '\0';
}
