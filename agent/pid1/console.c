/* SPDX-License-Identifier: MIT */
#include "pid1/console.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/log.h"
#include "pid1/spcr.h"

#define PORT_NAME "org.promenade.agent"

/* console_loglevel when /proc/sys/kernel/printk cannot be read: the kernel prints nothing
 * of ours, so we print all of it. */
#define LOGLEVEL_UNKNOWN 0

/* The open descriptors; the log's sinks borrow them (one owner, see base/log.c). */
static struct {
	int fds[LOG_SINKS_MAX];
	int count;
	int kernel_prints_below;
} consoles = {.count = 0};

/* The kernel prints a kmsg record on its consoles when level < console_loglevel; then a
 * second copy from us would only confuse. What is said again is no such record. */
static void write_console(void *context, enum log_level level, const char *line)
{
	struct log_sink plain = log_sink_fd((int)(intptr_t)context, false);

	if ((int)level >= consoles.kernel_prints_below)
		plain.write_line(plain.context, level, line);
}

/* Takes the fd over. */
static void add_sink(int fd, const struct log_sink *sink)
{
	if (fd < 0)
		return;
	if (consoles.count == LOG_SINKS_MAX || !log_add_sink(sink)) {
		fd_close(&fd);
		return;
	}
	consoles.fds[consoles.count++] = fd;
}

static void add_console(int fd)
{
	struct log_sink sink = {
		.write_line = write_console, .context = (void *)(intptr_t)fd};

	add_sink(fd, &sink);
}

static int open_device(int run_fd, const char *name)
{
	return fs_open(run_fd, PATH("dev/%s", name), O_WRONLY);
}

/* The kernel prints nothing on this port, so it gets every line. */
static void add_firmware_port(
	int run_fd, const struct spcr_port *port, const char *active)
{
	const int fd = strstr(PATH("%s ", active), PATH("%s ", port->name))
			       ? -1
			       : open_device(run_fd, port->name);
	const struct log_sink plain = log_sink_fd(fd, false);
	struct termios settings = {.c_oflag = OPOST | ONLCR, .c_cflag = CS8 | CLOCAL};

	(void)cfsetspeed(&settings, port->speed);
	(void)tcsetattr(fd, TCSANOW, &settings);
	add_sink(fd, &plain);
}

/* /sys/class/tty/console/active: "tty0 ttyS0" (Documentation/ABI/testing/sysfs-tty). */
static void add_active_consoles(int run_fd)
{
	char active[256], cmdline[4096], *rest = NULL;
	struct spcr_port port;

	if (fs_read_line(run_fd, "sys/class/tty/console/active", active, sizeof(active)) <
		0) {
		add_console(open_device(run_fd, "console"));
		return;
	}
	if (spcr_find_port(run_fd, &port)) {
		add_firmware_port(run_fd, &port, active);
	} else if (fs_read_line(run_fd, "proc/cmdline", cmdline, sizeof(cmdline)) == 0 &&
		   strstr(PATH(" %s ", cmdline), " promenade.serial ")) {
		/* Vendors connect either port to the BMC, and the kernel has only one serial console. */
		add_firmware_port(run_fd, &(struct spcr_port){"ttyS0", B115200}, active);
		add_firmware_port(run_fd, &(struct spcr_port){"ttyS1", B115200}, active);
	}
	for (char *name = strtok_r(active, " ", &rest); name;
		name = strtok_r(NULL, " ", &rest))
		add_console(open_device(run_fd, name));
}

/* The rig's port by its name (Documentation/ABI/testing/sysfs-class-virtio-ports...
 * name). */
static void add_rig_port(int run_fd)
{
	struct strlist ports CLEANUP(strlist_done) = STRLIST_INIT;

	if (fs_list(run_fd, "sys/class/virtio-ports", &ports) < 0)
		return;
	for (size_t i = 0; i < ports.count; i++) {
		if (fs_line_is(run_fd,
			    PATH("sys/class/virtio-ports/%s/name", ports.items[i]),
			    PORT_NAME)) {
			int fd = open_device(run_fd, ports.items[i]);
			struct log_sink plain = log_sink_fd(fd, false);

			add_sink(fd, &plain);
		}
	}
}

static int kernel_loglevel(int run_fd)
{
	char line[64];

	if (fs_read_line(run_fd, "proc/sys/kernel/printk", line, sizeof(line)) < 0)
		return LOGLEVEL_UNKNOWN;
	return (int)strtol(line, NULL, 10);
}

void console_open(int run_fd)
{
	struct log_sink kmsg;
	int fd;

	console_close();
	fd = open_device(run_fd, "kmsg");
	kmsg = log_sink_fd(fd, true);
	consoles.kernel_prints_below =
		fd < 0 ? LOGLEVEL_UNKNOWN : kernel_loglevel(run_fd);
	add_sink(fd, &kmsg);
	add_active_consoles(run_fd);
	add_rig_port(run_fd);
}

void console_close(void)
{
	log_reset();
	for (int i = 0; i < consoles.count; i++)
		fd_close(&consoles.fds[i]);
	consoles.count = 0;
}
