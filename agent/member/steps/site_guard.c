/* SPDX-License-Identifier: MIT */
#include "member/steps/site_guard.h"

#include <errno.h>

/* Revisions of different clusters cannot be compared. The name does not count, because it may have changed since the backup. */
static bool is_same_cluster(const struct role *one, const struct role *other)
{
	const struct strlist *pins = &one->cluster.ca_cert_hashes;

	return pins->count && strlist_has(&other->cluster.ca_cert_hashes, pins->items[0]);
}

int site_guard(const struct role *offered, const struct buf *history,
	const struct buf *last_good, struct history_mark mark, struct err *err)
{
	struct history site CLEANUP(history_done) = {.base = 0};
	struct role kept CLEANUP(role_done) = {.name = NULL};

	TRY(OOM_IF(history_parse(history, &site) < 0, err));
	if (!site.head || (!site.is_outdated && history_includes(&site, mark.revision)) ||
		offered->cluster.recover.id > mark.recovery)
		return 0;
	if (role_parse(buf_text(last_good), last_good->len, &kept,
		    &(struct role_mistakes){.count = 0}, &(struct err)ERR_INIT) < 0 ||
		!is_same_cluster(offered, &kept))
		return 0;
	return err_set(err, E_EXISTS,
		"the boot server's site directory is older than the cluster, so this machine keeps its role, settings and keys. Restore a newer backup of the site, or bring the cluster file up to date and run 'promenade serve --confirm' with it");
}
