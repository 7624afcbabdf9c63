/* SPDX-License-Identifier: MIT */
#include "pid1/spcr.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"

/* Offsets in the table (Microsoft, Serial Port Console Redirection Table, revision 4). */
enum { ADDRESS_SPACE = 40, ADDRESS = 44, BAUD_RATE = 58 };
#define SPACE_IO 1

/* 0 means "as the firmware left it", but Linux resets a port when it opens it. */
static speed_t decode_speed(char code)
{
	return code == 3 ? B9600 : code == 4 ? B19200 : code == 6 ? B57600 : B115200;
}

bool spcr_find_port(int run_fd, struct spcr_port *ret)
{
	struct buf table CLEANUP(buf_done) = BUF_INIT;
	struct strlist ports CLEANUP(strlist_done) = STRLIST_INIT;
	uint64_t address;
	char line[32];

	if (fs_read(run_fd, "sys/firmware/acpi/tables/SPCR", 4096, &table, NULL) < 0 ||
		table.len <= BAUD_RATE)
		return false;
	memcpy(&address, table.bytes + ADDRESS, sizeof(address));
	if (!address || fs_glob(run_fd, "/sys/class/tty/tty[A-Z]*", &ports) < 0)
		return false;
	for (size_t i = 0; i < ports.count; i++) {
		if (fs_read_line(run_fd,
			    PATH("%s/%s", ports.items[i],
				    table.bytes[ADDRESS_SPACE] == SPACE_IO
					    ? "port"
					    : "iomem_base"),
			    line, sizeof(line)) < 0 ||
			strtoull(line, NULL, 16) != le64toh(address))
			continue;
		ret->speed = decode_speed(table.bytes[BAUD_RATE]);
		return str_copy(
			ret->name, sizeof(ret->name), str_base_name(ports.items[i]));
	}
	return false;
}
