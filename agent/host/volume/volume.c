/* SPDX-License-Identifier: MIT */
#include "host/volume/volume.h"

#include "host/volume/btrfs.h"
#include "host/volume/lvm.h"
#include "host/volume/md.h"
#include "host/volume/multipath.h"

/* In the order in which they lie on each other. Each returns whether a volume came or went. */
static bool (*const kinds[])(struct env *env, struct facts *facts) = {
	multipath_assemble,
	md_assemble,
	lvm_assemble,
	btrfs_judge,
};

bool volume_assemble(struct env *env, struct facts *facts)
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (kinds[i](env, facts))
			return true;
	return false;
}
