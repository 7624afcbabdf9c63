/* SPDX-License-Identifier: MIT */
/* The part of struct facts that describes disks, volumes and their partitions. */
#ifndef PROMENADE_MODEL_FACT_DISK_H
#define PROMENADE_MODEL_FACT_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "model/disk/slot_state.h"

/* Room for /dev/mapper/NAME: device-mapper takes names of 127 bytes. */
#define FACT_PATH_SIZE 144

/* In fact_partition.group: several machines use the volume group. */
#define FACT_GROUP_SHARED " (shared, "
/* In fact_disk.content: nothing is on it; an image was being written to it. */
#define FACT_CONTENT_BLANK "blank"
#define FACT_CONTENT_BEGUN "begun"

struct fact_partition {
	char path[FACT_PATH_SIZE]; /* /dev/vda1 */
	unsigned int number;       /* 0: the disk as a whole, first of its partitions */
	uint64_t start_bytes;      /* not in the text of facts */
	uint64_t size_bytes;
	char type[32]; /* libblkid TYPE: ext4, xfs, swap, LVM2_member, ... */
	char label[128];
	char uuid[64];
	char uuid_sub[64]; /* of this device, where several share a uuid (btrfs, md) */
	char content[17];  /* a hash of its first bytes, where it has no uuid */
	char log[FACT_PATH_SIZE]; /* device with its journal, /dev/vdb1; "": itself */
	unsigned int devices;     /* that a btrfs is on; else 0 */
	char partuuid[64];
	char partlabel[112];         /* name in a GPT: 36 characters, as UTF-8 */
	char part_type[40];          /* GPT type GUID, lower-case */
	char holder[FACT_PATH_SIZE]; /* the volume that it is a member of, /dev/md0 */
	/* Of a physical volume, in the initramfs: "vg0 (change 7: root data)". */
	char group[256];
	/* Of a member: which volumes on it were not assembled, why, and what to do. Of a
	 * btrfs: the two halves that may have been written apart. */
	char why[256];
	bool refused; /* a volume whose start may lose data; not in the text of facts */
};

/* A disk, or a volume that is made of members: a logical volume, an md array, a multipath
 * map. */
struct fact_disk {
	char path[FACT_PATH_SIZE]; /* /dev/vda, /dev/mapper/vg0-root, /dev/md0 */
	/* Of a volume: what links to it beneath /dev ("vg0/root", "md/root") and beneath
	 * /dev/disk/by-id ("dm-uuid-LVM-...", "md-uuid-..."). */
	char name[FACT_PATH_SIZE];
	char id[160];
	char wwn[80];
	char serial[80];
	char model[80];
	char by_path[128];
	char kind[8];   /* "hdd", "ssd", "nvme", "mmc", "usb" or "san"; "": a volume */
	char table[40]; /* the ID of its partition table, else the table's type */
	/* Of a disk without partitions and signatures: FACT_CONTENT_*, or a digest of both its
	 * ends. "": it cannot be read. */
	char content[17];
	char signatures[96]; /* types that no partition shows: "gfs2, ext4" */
	char given_up[17];   /* its hash before an installation began to clear it */
	uint64_t size_bytes, sequence; /* diskseq: no later disk has it; 0: not known */
	struct slots_state slots;
	bool has_kept; /* an interrupted installation has yet to restore os.install.keepPartitions */
	bool read_only;
	bool removable; /* a stick, a card, a BMC's virtual medium */
	struct fact_partition *partitions;
	size_t partition_count;
};

#endif
