/* SPDX-License-Identifier: MIT */
/* The signals of one NIC function (node.md#signals), for nic*.c and check.c alone. */
#ifndef PROMENADE_CHECK_NIC_NIC_H
#define PROMENADE_CHECK_NIC_NIC_H

#include "check/inventory.h"
#include "check/report.h"
#include "check/source.h"
#include "role/role.h"

struct nic_look {
	struct source *source;
	const struct nic_function *function;
	const struct role_checks *rules;
	const char *log; /* the kernel log; NULL: log_code says why not */
	int log_code;
	const char *later_log;     /* what came since; NULL: it was not read again */
	const char *target_kernel; /* newest of the installed OS; NULL: not known */
	bool target_is_next;       /* the role enters that kernel, by kexec or reboot */
	bool alone;                /* see is_alone() in check.c */
	struct check_subject *subject;
};

/* Netdev: carrier, state, speed, transmit hangs, errors, address (nic_link.c). */
void nic_look_at_link(const struct nic_look *look);

/* PCI: gone, link, AER, power, interrupts, temperature (nic_pci.c). */
void nic_look_at_pci(const struct nic_look *look);

/* Driver: claimed, netdev, age, blobs, versions, kernel log (nic_driver.c). */
void nic_look_at_driver(const struct nic_look *look);

/* Answers of the driver: counters, FEC, self-test, devlink (nic_answers.c). */
void nic_look_at_answers(const struct nic_look *look);

/* What the second look, under load, adds (nic_load.c). */
void nic_look_at_load(const struct nic_look *look);

/* The driver that is bound, else the one that serves the PCI id; "" for neither. */
const char *nic_driver_name(const struct nic_function *function);

/* Key of a file of the network device, in key[500]. */
const char *nic_net_key(const struct nic_look *look, const char *name, char key[500]);

/* Key of a file of the PCI function, in key[500]. */
const char *nic_pci_key(const struct nic_look *look, const char *name, char key[500]);

/* source_number() of a file of the network device. */
int nic_net_number(const struct nic_look *look, const char *name, int64_t *ret) MUST_USE;

/* nic_net_number() at one of the looks. */
int nic_net_number_at(
	const struct nic_look *look, bool later, const char *name, int64_t *ret) MUST_USE;

/* source_line() of a file of the network device. */
int nic_net_line(
	const struct nic_look *look, const char *name, char *line, size_t size) MUST_USE;

/* source_number() of a file of the PCI function. */
int nic_pci_number(const struct nic_look *look, const char *name, int64_t *ret) MUST_USE;

/* source_line() of a file of the PCI function. */
int nic_pci_line(
	const struct nic_look *look, const char *name, char *line, size_t size) MUST_USE;

/* True when the link has carrier; speed, duplex and a link test mean nothing without. */
bool nic_has_carrier(const struct nic_look *look) MUST_USE;

/* How often the kernel's watchdog found a transmit queue hanging. */
struct nic_tx_timeouts {
	int64_t total;
	unsigned int queues;
	unsigned int hung; /* queues with any */
};

/* Reads the counters at one of the looks. Errors: those of source_number(), -ENOENT
 * without a queue. */
int nic_read_tx_timeouts(
	const struct nic_look *look, bool later, struct nic_tx_timeouts *ret) MUST_USE;

struct aer_counts;

/* Reads a file with AER's counters at one of the looks. Errors: those of source_read()
 * and aer_parse(). */
int nic_read_aer(const struct nic_look *look, const char *name, bool later,
	struct aer_counts *ret) MUST_USE;

/* The kernel log; later: only what came since the first look (nic_driver.c). */
void nic_look_at_log(const struct nic_look *look, bool later);

/* devlink's health reporters; later: those with new errors (nic_answers.c). */
void nic_look_at_devlink(const struct nic_look *look, bool later);

/* The statistics of sysfs that tell of a bad link; later: what was counted since the first
 * look (nic_errors.c). */
void nic_look_at_errors(const struct nic_look *look, bool later);

/* The driver's own counters, likewise (nic_counters.c). */
void nic_look_at_counters(const struct nic_look *look, bool later);

#endif
