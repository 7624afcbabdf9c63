/* SPDX-License-Identifier: MIT */
/* The bytes as etcd's database, and as a file of its log. The seed's pages have 512 bytes. */
#include <stdint.h>

#include "kube/etcd/etcd_files.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	struct etcd_database database;
	struct etcd_log log = {0, 0};

	if (etcd_database_read(bytes, len, &database, NULL) == 0)
		etcd_members_done(&database.members);
	etcd_log_read(bytes, len, &log);
	return 0;
}
