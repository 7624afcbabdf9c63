/* SPDX-License-Identifier: MIT */
#include "check/codes.h"

struct code_row {
	const char *name;
	const char *remedy;
	bool essential;
};

static const struct code_row rows[CHECK_CODE_COUNT] = {
	[CHECK_KERNEL_TOO_OLD] = {"KERNEL-TOO-OLD",
		"put a newer kernel and its initramfs on the boot server, or set checks.kernel in the role",
		true},
	[CHECK_KERNEL_NEXT] = {"KERNEL-NEXT-TOO-OLD",
		"install a newer kernel in the OS, whose own kernel runs after a reboot",
		false},
	[CHECK_KERNEL_DRIVER_OLD] = {"KERNEL-DRIVER-OLD",
		"boot a kernel whose driver supports this chip", false},
	[CHECK_MACHINE_CGROUP] = {"MACHINE-CGROUP",
		"boot a kernel with CONFIG_CGROUPS; newer kubelets require cgroup v2",
		true},
	[CHECK_MACHINE_OVERLAY] = {"MACHINE-OVERLAY",
		"install the running kernel's modules in the OS, or set os.modules in the role",
		true},
	[CHECK_MACHINE_MEMORY] = {"MACHINE-MEMORY",
		"look for a failed DIMM, or lower checks.memory.minMiB", true},
	[CHECK_MACHINE_CPU] = {"MACHINE-CPU",
		"turn all cores on in the machine's firmware, or lower checks.cpu.min",
		true},
	[CHECK_MACHINE_DISK] = {"MACHINE-DISK",
		"check cabling and the controller's mode (RAID, AHCI); its module must be in the initramfs",
		true},
	[CHECK_MACHINE_DISK_ERRORS] = {"MACHINE-DISK-ERRORS",
		"replace the disk, or its cable", false},
	[CHECK_MACHINE_CLOCK] = {"MACHINE-CLOCK",
		"set time servers with DHCP option 42, promenade.ntp= or ntp in the role; check the RTC battery",
		true},
	[CHECK_MACHINE_TIME_SOURCE] = {"MACHINE-TIME-SOURCE",
		"look at the kernel log for why the clock source was marked unstable",
		false},
	[CHECK_MACHINE_EDAC] = {"MACHINE-EDAC",
		"replace the memory module that the evidence names", false},
	[CHECK_MACHINE_THERMAL] = {"MACHINE-THERMAL",
		"check fans, air flow and the power supply", false},
	[CHECK_MACHINE_PANIC] = {"MACHINE-PANIC",
		"read the crash record in the report; update the kernel and the affected device's firmware",
		false},
	[CHECK_NIC_DRIVER] = {"NIC-NO-DRIVER",
		"the kernel is too old for this chip, or its module is not in the initramfs: put a newer kernel on the boot server",
		true},
	[CHECK_NIC_NETDEV] = {"NIC-NO-NETDEV",
		"fix the driver's error; if there is none, load the driver, power-cycle the machine, or boot an older or newer kernel",
		true},
	[CHECK_NIC_GONE] = {"NIC-GONE",
		"power-cycle the machine; if that does not help, reseat or replace the card",
		true},
	[CHECK_NIC_CARRIER] = {"NIC-NO-CARRIER",
		"check cable, transceiver and switch port", true},
	[CHECK_NIC_STATE] = {"NIC-STATE",
		"check the device beneath this link and the switch port's settings (802.1X, LACP)",
		false},
	[CHECK_NIC_FLAPPING] = {"NIC-FLAPPING",
		"replace cable or transceiver; look at the switch port's errors", false},
	[CHECK_NIC_SPEED] = {"NIC-SPEED",
		"check cable category, transceiver and the switch port's setting", false},
	[CHECK_NIC_DUPLEX] = {"NIC-HALF-DUPLEX", "turn auto-negotiation on at both ends",
		false},
	[CHECK_NIC_TX_HANG] = {"NIC-TX-HANG",
		"update the NIC's firmware and the kernel, or replace the card", true},
	[CHECK_NIC_ERRORS] = {"NIC-ERRORS",
		"replace the cable, then the transceiver, then try another switch port",
		false},
	[CHECK_NIC_COUNTERS] = {"NIC-COUNTERS",
		"check the cable for FCS, CRC and symbol errors, the firmware for resets, and the host for discards",
		false},
	[CHECK_NIC_PCIE_SPEED] = {"NIC-PCIE-SPEED",
		"reseat the card, or move it to a faster slot", false},
	[CHECK_NIC_PCIE_WIDTH] = {"NIC-PCIE-WIDTH",
		"reseat the card, or move it to a slot with enough lanes", false},
	[CHECK_NIC_AER_CORRECTABLE] = {"NIC-AER-CORRECTABLE",
		"reseat the card, then replace its riser or cable", false},
	[CHECK_NIC_AER_NONFATAL] = {"NIC-AER-NONFATAL",
		"update the NIC and system firmware; reseat or replace the card", false},
	[CHECK_NIC_AER_FATAL] = {"NIC-AER-FATAL",
		"power-cycle the machine; replace the card or its riser", false},
	[CHECK_NIC_AER_ROOT_PORT] = {"NIC-AER-ROOT-PORT",
		"power-cycle the machine; replace the card or its riser", false},
	[CHECK_NIC_POWER] = {"NIC-POWER",
		"power-cycle the machine; turn the slot's power saving off in the firmware",
		false},
	[CHECK_NIC_INTERRUPTS] = {"NIC-INTERRUPTS",
		"turn MSI on in the machine's firmware; remove pci=nomsi", false},
	[CHECK_NIC_TEMPERATURE] = {"NIC-TEMPERATURE",
		"check fans and air flow around the card", false},
	[CHECK_NIC_ADDRESS] = {"NIC-ADDRESS",
		"the card has lost its MAC address: restore its NVRAM with the vendor's tool, or replace it",
		false},
	[CHECK_NIC_IDENTITY] = {"NIC-IDENTITY", "none; this result is informational",
		false},
	[CHECK_NIC_FEC] = {"NIC-FEC",
		"set the same FEC mode on the switch and the NIC, or replace the transceiver",
		false},
	[CHECK_NIC_SELF_TEST] = {"NIC-SELF-TEST",
		"power-cycle the machine and test again; then replace the card", false},
	[CHECK_NIC_DEVLINK] = {"NIC-DEVLINK",
		"follow the firmware's remedy, which is shown in the evidence", false},
	[CHECK_NIC_FW_MISSING] = {"NIC-FW-MISSING",
		"add the file to the image (make initramfs FIRMWARE_DIR=DIR; initramfs/contents must not list it under without-firmware) and to the installed OS: Debian's firmware-bnx2, firmware-bnx2x or firmware-misc-nonfree, linux-firmware elsewhere",
		true},
	[CHECK_NIC_FW_VERSION] = {"NIC-FW-VERSION",
		"update the card's firmware, or correct checks.nic.firmware in the role",
		true},
	[CHECK_NIC_KERNEL_LOG] = {"NIC-KERNEL-LOG",
		"read the kernel message; update the firmware and the kernel, then replace the card",
		false},
};

const char *check_code_name(enum check_code code)
{
	return rows[code].name;
}

const char *check_code_remedy(enum check_code code)
{
	return rows[code].remedy;
}

bool check_code_is_essential(enum check_code code)
{
	return rows[code].essential;
}
