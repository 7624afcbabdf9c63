/* SPDX-License-Identifier: MIT */
/* The bytes as etcd's database, and as a file of its log. The seed's pages have 512 bytes. */
#include <stdint.h>
#include <stdlib.h>

#include "kube/etcd/etcd_files.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	struct etcd_database database;
	struct buf record CLEANUP(buf_done) = BUF_INIT;
	struct strlist keys CLEANUP(strlist_done) = STRLIST_INIT;
	struct etcd_log_end end = {.index = 0};
	struct etcd_log log = {0, 0};

	if (etcd_database_read(bytes, len, &database, NULL) == 0)
		etcd_members_done(&database.members);
	IGNORE_RESULT(etcd_database_encryption(bytes, len, &keys));
	etcd_log_read(bytes, len, &log);
	etcd_log_find_end(bytes, len, &end);
	if (end.len > len || etcd_log_add_commit(&end, &record) < 0)
		abort();
	return 0;
}
