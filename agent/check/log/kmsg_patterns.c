/* SPDX-License-Identifier: MIT */
/* The words are those of Linux 6.12's drivers/net/ethernet/broadcom, drivers/pci/pcie and
 * net/sched/sch_generic.c; forms of older kernels stand beside them. */
#include "check/log/kmsg_patterns.h"

#include <stddef.h>
#include <string.h>

#include "base/str.h"

struct pattern {
	const char *text;
	enum check_level level;
};

/* CHECK_FAIL, unless the port is KMSG_OPEN or KMSG_LINK_SINCE: then a later try went well. */
#define NOT_LOADED ((enum check_level)(CHECK_FAIL + KMSG_OPEN))
#define NOT_OPENED ((enum check_level)(CHECK_FAIL + KMSG_LINK_SINCE))

/* Written by the core of the kernel about any NIC, or by drivers of other makes. */
static const struct pattern any[] = {
	/* to 6.4 "NETDEV WATCHDOG: eth0 (tg3): transmit queue 0 timed out", once a boot;
	 * since "tg3 0000:01:00.0 eth0: NETDEV WATCHDOG: CPU: 1: transmit queue ..." */
	{"transmit queue * timed out", CHECK_FAIL},
	{"Detected Hardware Unit Hang", CHECK_FAIL}, /* e1000e/netdev.c */
	{"Detected Tx Unit Hang", CHECK_FAIL},       /* igb, ixgbe */
	/* The last words of other makes in Linux 6.12. */
	{"PCIe link lost", CHECK_FAIL},          /* igb, igc */
	{"Adapter removed", CHECK_FAIL},         /* ixgbe: it reads all ones */
	{"Fan has stopped", CHECK_FAIL},         /* ixgbe */
	{"recovery mode detected", CHECK_FAIL},  /* ixgbe, i40e, ice */
	{"nrecoverable", CHECK_FAIL},            /* ice, be2net */
	{"FW not responding", CHECK_FAIL},       /* be2net */
	{"adapter*stopped", CHECK_FAIL},         /* igb: too hot; cxgb4 */
	{"recovery*failed", CHECK_FAIL},         /* be2net, mlx5_core */
	{"recovery unsuccessful", CHECK_FAIL},   /* i40e, ice */
	{"Rebuild failed", CHECK_FAIL},          /* ice */
	{"health compromised", CHECK_FAIL},      /* mlx5_core */
	{"Fatal error * detected", CHECK_FAIL},  /* mlx5_core */
	{"Internal error detected", CHECK_FAIL}, /* mlx4_core */
	{"Power cycle is needed", CHECK_FAIL},   /* qede */
	{"FW is down", CHECK_FAIL},              /* ionic */
	/* drivers/base/dd.c; to 6.10 "bnxt_en: probe of 0000:01:00.0 failed ..." */
	{"probe * failed with error ", NOT_LOADED},
	/* drivers/pci/pci.c; to 5.18 "can't change ... (config space inaccessible)" */
	{"change power state from * inaccessible", CHECK_FAIL},
	{"Refused to change power state, currently in D3", CHECK_WARN},
	{"not ready * giving up", CHECK_FAIL}, /* after a reset */
	/* kernel/dma: what the card cannot reach in memory is neither sent nor received */
	{"swiotlb buffer is full * total 0 (slots)", CHECK_FAIL},
	{"swiotlb buffer is full", CHECK_WARN},
	{"Out of SW-IOMMU space", CHECK_WARN},
	{" overflow (mask ", CHECK_WARN},
	{NULL, CHECK_PASS},
};

/* How all of Broadcom's drivers say that a port cannot be probed, opened or reset. */
static const struct pattern broadcom[] = {
	{"hwmon", CHECK_PASS}, /* a thermometer */
	{", aborting", CHECK_FAIL},
	{"Cannot re-enable PCI device", CHECK_FAIL},
	{"Cannot register net", CHECK_FAIL},
	{"BUG! ", CHECK_WARN},
	{NULL, CHECK_PASS},
};

static const struct pattern tg3[] = {
	{"transmit timed out, resetting", CHECK_FAIL},
	{"DMA Status error.  Resetting chip.", CHECK_FAIL},
	{"FLOW Attention error", CHECK_FAIL},
	{"MSI Status error", CHECK_FAIL},
	{"tg3_stop_block timed out", CHECK_WARN}, /* before a reset that helps */
	{"tg3_* timed out", CHECK_FAIL},
	{"tg3_stop_block device offline", CHECK_FAIL},
	{"PCI channel ERROR!", CHECK_FAIL},
	{"PCI error recovery in progress", NOT_OPENED},
	{"Transition to D0 failed", CHECK_FAIL},
	{"fails to set *CPU PC", CHECK_FAIL},
	{"cannot enable BUFMGR", CHECK_FAIL},
	{"Cannot restart hardware after reset", CHECK_FAIL},
	{"Cannot get nvram lock", CHECK_FAIL},
	{"phy probe failed", CHECK_FAIL},
	{"Unable to obtain 64 bit DMA", CHECK_FAIL},
	{"No PHY devices", CHECK_FAIL},
	{"Could not attach to PHY", CHECK_FAIL},
	{"Register test failed", CHECK_WARN},
	{"may cause TX timeouts", CHECK_WARN},
	{"The system may be re-ordering memory-mapped I/O", CHECK_WARN},
	{"No interrupt was generated using MSI", CHECK_WARN},
	{"TSO capability disabled", CHECK_WARN},
	{"EEE capability disabled", CHECK_WARN},
	{NULL, CHECK_PASS},
};

static const struct pattern bnx2[] = {
	{"fw sync timeout, reset code", CHECK_FAIL},
	{"Chip reset did not complete", CHECK_FAIL},
	{"Chip not in correct endian mode", CHECK_FAIL},
	{"failed to reset NIC, closing", CHECK_FAIL},
	{"<--- start FTQ dump --->", CHECK_FAIL},
	{"<--- start TBDC dump --->", CHECK_FAIL},
	{"<--- start MCP states dump --->", CHECK_FAIL},
	{"Can't load firmware file", NOT_LOADED},
	{"Firmware file * is invalid", CHECK_FAIL},
	{"No interrupt was generated using MSI", CHECK_WARN},
	{NULL, CHECK_PASS},
};

static const struct pattern bnx2x[] = {
	/* The function that opens the port; with bnx2x.debug it also tells of progress. */
	{"[bnx2x_nic_load:*HW init failed",
		NOT_LOADED}, /* most often for want of firmware */
	{"[bnx2x_nic_load:*failed", NOT_OPENED},
	{"[bnx2x_nic_load:*Unable to", NOT_OPENED},
	{"[bnx2x_init_hw_*failed", CHECK_FAIL},
	{"Can't load NIC when there is panic", CHECK_FAIL},
	{"Timeout waiting for SP elements", CHECK_FAIL},
	{"loaded*FW*borting", CHECK_FAIL}, /* the other port's driver has another one */
	{"Error loading firmware", NOT_LOADED},
	{"Cannot set interrupts", CHECK_FAIL},
	{"Open the NIC fails again!", CHECK_FAIL},
	{"Error during driver initialization", CHECK_FAIL},
	{"assert!", CHECK_FAIL}, /* MC, MCP, HW */
	{"driver assert", CHECK_FAIL},
	{"begin crash dump", CHECK_FAIL},
	{"storm stats were not updated", CHECK_FAIL},
	{"Bootcode is missing", CHECK_FAIL},
	{"BAD MCP validity signature", CHECK_FAIL},
	{"MCP disabled", CHECK_FAIL},
	{"MFW seems hanged", CHECK_FAIL},
	{"FW failed to respond!", CHECK_FAIL},
	{"DMAE *!", CHECK_FAIL}, /* timeout, PCI error */
	{"timeout waiting for stats finished", CHECK_WARN},
	{"timeout waiting for ", CHECK_FAIL}, /* a state, a queue, a ramrod */
	{"completion timed out", CHECK_WARN},
	{"[possibly FW is stuck]", CHECK_WARN},
	{"Parity errors detected in blocks", CHECK_FAIL},
	{"FATAL HW block attention", CHECK_FAIL},
	{"FATAL parity attention", CHECK_FAIL},
	{"FATAL error from PXP", CHECK_FAIL},
	{"FATAL error from CFC", CHECK_FAIL},
	{"FATAL error from DORQ", CHECK_FAIL},
	{"Recovery failed. Power cycle needed", CHECK_FAIL},
	{"Recovery flow hasn't been properly completed", CHECK_FAIL},
	{"Fan Failure on Network Controller", CHECK_FAIL},
	{"Power fault on Port ", CHECK_FAIL}, /* its SFP+ module was switched off */
	{"Chip read returns all Fs", CHECK_FAIL},
	{"lock_status 0xffffffff", CHECK_FAIL}, /* the same */
	{"NIG timer max (4294967295)", CHECK_FAIL},
	{"resource_bit 0x", CHECK_WARN}, /* a lock between driver and firmware */
	{"[bnx2x_acquire_hw_lock:*Timeout", CHECK_WARN},
	{"Cannot acquire MCP access lock", CHECK_WARN},
	{"Indicating link is down due to Tx-timeout", CHECK_FAIL},
	{"Can't load firmware file", NOT_LOADED}, /* before there was a fall-back */
	{"Corrupt firmware file", CHECK_FAIL},
	{"Bad FW version:", CHECK_FAIL},
	{"Non-valid Ethernet address", CHECK_FAIL},
	{"bad Ethernet MAC address", CHECK_WARN},
	{"MDC/MDIO access timeout", CHECK_WARN}, /* the PHY or its bus does not answer */
	{"PHY was not initialized", CHECK_WARN},
	{"Unqualified SFP+ module", CHECK_WARN},
	{"is not compliant with 10G", CHECK_WARN},
	{"hw attention", CHECK_WARN},
	{"IGU ERROR", CHECK_WARN},
	{"BAD attention state", CHECK_WARN},
	{"IO error detected", CHECK_WARN},
	{"NVRAM config error", CHECK_WARN},
	{"please upgrade BC", CHECK_WARN},
	/* A virtual function whose physical one does not answer. */
	{"PF response has timed out", CHECK_FAIL},
	{"Old hypervisor - ", CHECK_FAIL},
	{"Failed to get the requested amount of resources", CHECK_FAIL},
	{"INIT VF failed", CHECK_FAIL},
	{"VF device is no longer operational", CHECK_FAIL},
	{NULL, CHECK_PASS},
};

/* bng_en, new in 6.17, was made of bnxt_en. The last rows are bnxt_re's, which logs in the
 * name of bnxt_en: the installed OS waits for its timeouts. */
static const struct pattern bnxt_en[] = {
	{"TX timeout detected, starting reset task!", CHECK_FAIL},
	{"Error (timeout: *) msg {0x* 0x*} len:", CHECK_FAIL},
	{"Resp cmpl intr err msg", CHECK_FAIL},
	{"Resp cmpl intr not delivered", CHECK_WARN}, /* the command itself succeeded */
	{"due to firmware status", CHECK_FAIL},
	{"No hwrm cmpl received", CHECK_FAIL},
	{"hwrm_ring_* fail", NOT_OPENED},
	{"hwrm * alloc failure", NOT_OPENED},
	{"hwrm query capability failure", CHECK_FAIL},
	{"nic open fail", NOT_OPENED},
	{"bn* err: ", NOT_OPENED}, /* bnxt_init_nic, bnge_request_irq */
	{"bnxt_open* failed", NOT_OPENED},
	{"init int mode failed", NOT_OPENED}, /* to 6.1 */
	{"Failed to reserve default rings at open", NOT_OPENED},
	{"Failed to reinitialize after aborted firmware reset", CHECK_FAIL},
	{"resc_qcaps failed", CHECK_FAIL},
	{"Firmware init phase", CHECK_FAIL},
	{"Failed to register with firmware", CHECK_FAIL},
	{"Probe *can't", CHECK_FAIL}, /* read the PHY */
	{"Not enough rings available", CHECK_FAIL},
	{"Unable to initialize mac address", CHECK_FAIL},
	{"Error setting up default cfg to netdev", CHECK_FAIL},
	{"Error IRQ allocation", CHECK_FAIL},
	{"Register netdev failed", CHECK_FAIL},
	{"Firmware not responding", CHECK_FAIL},
	{"Firmware not ready", CHECK_FAIL},
	{"fw_health_status 0x", CHECK_FAIL},
	{"Detected firmware fatal condition, initiating reset", CHECK_FAIL},
	{"Firmware reset aborted", CHECK_FAIL},
	{"RESET_DONE not set during FW reset", CHECK_FAIL},
	{"OP-TEE", CHECK_WARN},
	/* Somebody asked for it: ethtool --reset, devlink dev reload. */
	{"Solicited firmware reset event", CHECK_INFO},
	{"non-fatal reset event, data1: 0x10", CHECK_INFO}, /* to 5.15 */
	{"reset event", CHECK_WARN}, /* "Fatal firmware", to 5.15 "Firmware fatal" */
	{"Unable to reset FW", CHECK_WARN},
	{"Pause Storm detected!", CHECK_WARN},
	{"One or more MMIO doorbells dropped", CHECK_WARN},
	{"Chip temperature has gone * threshold", CHECK_WARN},
	{"Unqualified SFP+ module", CHECK_WARN},
	{"SFP+ module is shut", CHECK_WARN},
	{"TX is disabled", CHECK_WARN},
	{"Please update firmware with HWRM interface", CHECK_WARN},
	{"HWRM interface * is older than 1.0.0", CHECK_WARN},
	{"hwrm vnic * failure", CHECK_WARN},
	{"HWRM * failure", CHECK_WARN},
	{"async event completion ring", CHECK_WARN},
	{"Ethernet link disabled", CHECK_INFO}, /* in the card's settings */
	{"Link speed * no longer supported", CHECK_WARN},
	{"update link (rc", CHECK_WARN},
	{"after maximum retries", CHECK_WARN},
	{" while PF ", CHECK_WARN}, /* a virtual function's */
	{"Invalid Tx completion", CHECK_WARN},
	{"Ring monitor event", CHECK_WARN},
	{"RX ring reset failed", CHECK_WARN},
	{"error during queue start", CHECK_WARN},
	{"RX buffer error", CHECK_WARN},
	{" expected cons ", CHECK_WARN},
	{"Able to reserve only * out of * requested ", CHECK_INFO},
	{"FW STALL Detected", CHECK_WARN},
	{"cmdq[* timedout", CHECK_WARN}, /* to 6.4 */
	{"Failed to * RCFW", CHECK_WARN},
	{NULL, CHECK_PASS},
};

static const struct pattern b44[] = {
	{"transmit timed out, resetting", CHECK_FAIL},
	{NULL, CHECK_PASS},
};

/* A driver's name in the log, the prefix of its functions' names, and its messages. */
static const struct driver {
	const char *name;
	const char *symbols;
	const struct pattern *patterns;
} drivers[] = {
	{"tg3", "tg3_", tg3},
	{"bnx2", "bnx2_", bnx2},
	{"bnx2x", "bnx2x_", bnx2x},
	{"bnxt_en", "bnxt_", bnxt_en},
	{"bnxt_en_bpo", "bnxt_", bnxt_en}, /* Ubuntu 16.04's second bnxt_en */
	{"b44", "b44_", b44},
	{"bnxt_re", "bnxt_re_", bnxt_en},
	{"bng_en", "bnge_", bnxt_en},
	{"bnge", "bnge_", bnxt_en},
};

static const struct driver *find_driver(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(drivers); i++)
		if (strcmp(drivers[i].name, name) == 0)
			return &drivers[i];
	return NULL;
}

bool kmsg_pattern_in(const char *text, const char *pattern)
{
	char part[64];

	while (*pattern) {
		size_t len = strcspn(pattern, "*");

		if (len >= sizeof(part))
			return false;
		memcpy(part, pattern, len);
		part[len] = '\0';
		text = strstr(text, part);
		if (!text)
			return false;
		text += len;
		pattern += len + (pattern[len] == '*');
	}
	return true;
}

static enum check_level find(const struct pattern *patterns, const char *message)
{
	for (; patterns->text; patterns++)
		if (kmsg_pattern_in(message, patterns->text))
			return patterns->level;
	return CHECK_PASS;
}

bool kmsg_driver_known(const char *driver)
{
	return find_driver(driver) != NULL;
}

bool kmsg_same_driver(const char *one, const char *other)
{
	const struct driver *first = find_driver(one), *second = find_driver(other);

	return strcmp(one, other) == 0 ||
	       (first && second && first->patterns == second->patterns);
}

/* The level of "Direct firmware load for FILE failed ...". */
static enum check_level firmware_level(const char *message, enum kmsg_port port)
{
	static const char head[] = "Direct firmware load for ";

	if (!str_has_prefix(message, head) || !strstr(message, " failed"))
		return CHECK_PASS;
	message += strlen(head);
	/* bnx2x asks for 7.13.21.0 first and falls back to 7.13.15.0: only when that is
	 * missing too the NIC does not work (bnx2x_main.c bnx2x_init_firmware()). */
	if (str_has_prefix(message, "bnx2x/") && strstr(message, "-7.13.21.0.fw"))
		return CHECK_INFO;
	/* Without its other files tg3 lacks a feature (TSO, EEE). What other drivers lack
	 * is not known here. */
	return str_has_prefix(message, "bnx2x/") || str_has_prefix(message, "bnx2/") ||
			       str_has_prefix(message, "tigon/tg3.bin")
		       ? NOT_LOADED
	       : port == KMSG_CLOSED ? CHECK_WARN
				     : CHECK_INFO;
}

enum check_level kmsg_driver_level(
	const char *name, const char *message, enum kmsg_port port)
{
	const struct driver *driver = find_driver(name);
	enum check_level level = firmware_level(message, port);

	if (driver && level == CHECK_PASS)
		level = find(driver->patterns, message);
	if (driver && level == CHECK_PASS)
		level = find(broadcom, message);
	if (level == CHECK_PASS)
		level = find(any, message);
	if (level <= CHECK_FAIL)
		return level;
	return level <= CHECK_FAIL + port ? CHECK_INFO : CHECK_FAIL;
}

bool kmsg_is_oops(const char *text)
{
	static const char *const heads[] = {"BUG: ", "Oops: ", "Kernel panic",
		"kernel BUG at", "general protection fault", "Unable to handle",
		"unable to handle",
		"watchdog: BUG: ", "Internal error: ", "SError Interrupt on CPU",
		"watchdog: CPU",
		"NMI watchdog: BUG: ", "watchdog: Watchdog detected hard LOCKUP",
		"NMI watchdog: Watchdog detected hard LOCKUP"};

	return str_has_any_prefix(text, heads, ARRAY_LEN(heads));
}

const char *kmsg_driver_in(const char *text)
{
	for (size_t i = 0; i < ARRAY_LEN(drivers); i++) {
		const char *at = strstr(text, drivers[i].symbols);

		if (at && (at == text || at[-1] == ' ' || at[-1] == ':'))
			return drivers[i].name;
	}
	return NULL;
}
