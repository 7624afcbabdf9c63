/* SPDX-License-Identifier: MIT */
/*
 * What was observed, as plain data. Filled by host/probe/probe.c, or from a facts file
 * (`promenade facts --out`). Absent is "" or 0; "not looked at" is told apart by the
 * known flags.
 */
#ifndef PROMENADE_MODEL_FACTS_H
#define PROMENADE_MODEL_FACTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "model/fact_disk.h"
#include "model/fact_member.h"

struct fact_nic {
	char name[16];   /* "" for a PCI function without a netdev */
	char mac[18];    /* lower-case, colons */
	char bdf[16];    /* PCI address 0000:01:00.0; "" when not PCI */
	char driver[32]; /* "" when no driver is bound */
	char state[16];  /* operstate */
	uint16_t vendor; /* PCI vendor and device id, 0 when not PCI */
	uint16_t device;
	int carrier;          /* 1, 0, -1 unknown (EINVAL while down) */
	int speed_mbps;       /* -1 unknown */
	bool config_readable; /* first config dword is not all ones (node.md#signals) */
	uint64_t tx_timeouts; /* sum of queues/tx-N/tx_timeout */
	bool boot;            /* the one that BOOTIF names */
	char wire[256];       /* what the switch port said while the machine booted */
};

/* A file for each link, with its MAC address at the end: fact_nic.wire. */
#define FACT_WIRE_PATH "run/promenade/wire-"

/* A PCI function without a driver, and none among the modules of the running kernel. */
struct fact_unclaimed {
	char bdf[16];
	char kind[16]; /* "storage" or "network" */
	uint16_t vendor, device;
};

struct fact_swap {
	char device[128];
	uint64_t size_kib;
};

enum fact_network_manager {
	FACT_NETWORK_NONE,
	FACT_NETWORK_NETWORKD,
	FACT_NETWORK_NETWORKMANAGER,
	FACT_NETWORK_IFUPDOWN,
	FACT_NETWORK_NETPLAN
};

/* The installed OS; known only once it is mounted. */
struct fact_target {
	bool known;
	char os_id[32];      /* os-release ID */
	char os_version[32]; /* os-release VERSION_ID */
	bool has_modules;    /* /lib/modules/RELEASE/modules.dep of the running kernel */
	char newest_kernel[128]; /* the newest release with modules there, or "" */
	bool has_newer_build; /* of the running kernel's version, or of the netboot's microcode */
	bool has_parameters; /* os.cmdline has added some to the node OS's boot entry */
	int overlay;         /* newest_kernel: 1 it has overlay, 0 not, -1 unknown */
	bool has_containerd;
	bool has_docker;
	bool has_kubelet;
	/* Did an earlier boot prepare it (/etc/promenade/role.yaml), up to which serial?
	 * What this boot wrote meanwhile is in last_serial alone. */
	bool prepared;
	uint64_t prepared_serial;
	uint64_t last_serial; /* the highest accepted one */
	enum fact_network_manager network_manager;
};

/* The address this machine has on the boot link, for the node IP. */
struct fact_lease {
	bool known;
	char link[16];
	char kind[16];        /* "vlan" or "bond" of this boot; "": the link is a NIC */
	char parent[16];      /* of a VLAN: the NIC or bond that it is on */
	unsigned int vlan_id; /* 0: none */
	char mac[18];         /* of the NIC; of a bond: that of its first port */
	char address[64];     /* 192.0.2.7 */
	unsigned int prefix_len;
	char gateway[64];
	struct strlist dns;
	struct strlist ntp;
	char hostname[256];
	char domain[256];
	unsigned int mtu; /* 0: not given */
	bool has_routes;  /* other than one default route through its own subnet */
	/* What the DHCP server knows the machine by, as hex: option 61 as it was sent; of
	 * DHCPv6 "ff", the IAID and the DUID (RFC 4361). "": no server gave the address. */
	char client_id[128];
};

/* A cloud's word for this machine, as cloud-init collected it; all "" elsewhere. */
struct fact_instance {
	char id[128]; /* another one is another machine, whatever its disk remembers */
	char hostname[256];
	char region[64];
	char zone[64];
};

struct facts {
	char kernel[128];   /* uname -r */
	char arch[32];      /* uname -m */
	char cmdline[4096]; /* BOOTIF=, hw_addr= and systemd.swap-extra= alone */
	char uuid[64];      /* DMI, lower-case; "" unknown */
	char serial[128];
	char asset[128];
	char vendor[128];
	char product[128];
	char firmware[8]; /* "bios" or "efi" */
	uint64_t memory_kib;
	unsigned int cpus;
	bool cgroup2;        /* the kernel has cgroup2 */
	bool kernel_refused; /* by the checks; the installed OS's newer one is entered */
	bool tries_slot; /* the root is the idle slot, to which this boot has written an update */
	int overlay;        /* 1 in /proc/filesystems or loadable, 0 not, -1 unknown */
	int64_t clock_unix; /* CLOCK_REALTIME when probed */
	bool clock_synced;  /* in this boot: NTP, or the role's server */
	bool has_rtc;
	struct fact_nic *nics;
	size_t nic_count;
	struct fact_unclaimed *unclaimed;
	size_t unclaimed_count;
	struct fact_swap *swaps;
	size_t swap_count;
	struct fact_disk *disks;
	size_t disk_count;
	uint64_t image_bytes; /* disk space that os.install needs; 0: not measured */
	struct fact_target target;
	struct fact_member member;
	struct fact_lease lease;
	struct fact_instance instance;
};

/* Renders as sorted-by-topic `key=value` lines (values escaped as in C: \n \t \\ \xNN),
 * one fact a line, arrays as nic.0.name. No secrets are in facts. Errors: -ENOMEM. */
int facts_render(const struct facts *facts, struct buf *ret) MUST_USE;

/* Reads what facts_render() wrote. On success *ret owns its arrays (facts_done()).
 * Errors: E_FORMAT with the line number. */
int facts_parse(
	const char *text, size_t len, struct facts *ret, struct err *err) MUST_USE;

/* The same, but facts of a newer release are skipped and listed in unknown. */
int facts_parse_known(const char *text, size_t len, struct facts *ret,
	struct strlist *unknown, struct err *err) MUST_USE;

/* True for a PCI function of the Broadcom drivers tg3, bnx2, bnx2x, bnxt_en, bnge and
 * b44, rebranded vendor ids included (node.md#broadcom). */
bool fact_nic_is_broadcom(const struct fact_nic *nic) MUST_USE;

/* MAC of the NIC that booted, else of the one with the lease, else "". */
const char *facts_boot_mac(const struct facts *facts) MUST_USE;

/* Appends what an operator must know of the unclaimed controllers of a kind (NULL: of
 * any): "no driver in this image claims the storage controller 9005:028f at 0000:5e:00.0;
 * add it with `make initramfs ADD=9005:028f`". Nothing when there is none. Errors:
 * -ENOMEM. */
int facts_add_unclaimed(
	const struct facts *facts, const char *kind, struct buf *ret) MUST_USE;

/* Frees the arrays and zeroes; takes a zeroed one. */
void facts_done(struct facts *facts);

#endif
