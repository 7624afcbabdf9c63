/* SPDX-License-Identifier: MIT */
/* Errors of PCI functions that others report: the machine's firmware, IOMMUs, and ports
 * that cut a link off. */
#ifndef PROMENADE_CHECK_LOG_KMSG_BUS_H
#define PROMENADE_CHECK_LOG_KMSG_BUS_H

#include "base/compiler.h"
#include "check/report.h"

/* The level of the error that a record with this text tells of, CHECK_PASS for other
 * records; CHECK_INFO is a corrected error. rest: the log after it, of which
 * KMSG_REPORT_LINES are looked at. bdf: the function that is to blame, "0000:01:00.0", or
 * "01:00.0" where the text does not tell its domain; "" is the record's own device.
 * Pure. */
enum check_level kmsg_bus_level(
	const char *text, const char *rest, char bdf[16]) MUST_USE;

/* True if a record that kmsg_bus_level() has recognized comes from an IOMMU. Pure. */
bool kmsg_is_iommu_fault(const char *text) MUST_USE;

#endif
