/* SPDX-License-Identifier: MIT */
#include "check/log/kmsg_trace.h"

#include <string.h>

#include "base/str.h"
#include "check/log/kmsg_patterns.h"

bool kmsg_trace_is_nic(const char *module)
{
	/* The usual ones of servers beside those of kmsg_patterns.c. */
	static const char *const others[] = {"cnic", "igb", "e1000e", "ixgbe", "i40e",
		"ice", "igc", "mlx4_core", "mlx4_en", "mlx5_core", "r8169", "qede",
		"atlantic", "be2net", "enic", "ionic", "hns3", "cxgb4", "sfc",
		"virtio_net", "vmxnet3", "ena"};

	return str_equals_any(module, others, ARRAY_LEN(others)) ||
	       kmsg_driver_known(module);
}

/* "tg3_poll+0x9b/0x160 [tg3]", or with the build's id " [tg3 0123...]". */
static bool find_module(const char *line, const char *offset, char module[32])
{
	const char *at = strchr(offset, '['), *name = at ? NULL : kmsg_driver_in(line);
	size_t len = at ? strcspn(++at, " ]") : 0;

	if (name)
		return str_copy(module, 32, name);
	if (!len || len >= 32)
		return false;
	memcpy(module, at, len);
	module[len] = '\0';
	return true;
}

/* Behind these lines the frames say nothing: another CPU's report begins, or the network
 * stack works on a packet that a driver gave it (net/core/dev.c, gro.c), or what comes was
 * interrupted by the code that died. A lockup's interrupt has no sure frames. */
static bool is_end(const struct kmsg_trace *trace, const char *line)
{
	static const char *const ends[] = {"---[ end ", "netif_receive_skb", "netif_rx",
		"napi_gro_", "napi_complete", "xdp_do_"};

	if (str_contains_any(line, ends, ARRAY_LEN(ends)))
		return true;
	return trace->is_sure && (strstr(line, "</IRQ>") || strstr(line, "<EOI>") ||
					 strstr(line, "Sending NMI "));
}

bool kmsg_trace_next(struct kmsg_trace *trace, const char *line, char module[32])
{
	const char *offset = strstr(line, "+0x");
	bool is_guess = strstr(line, "? ") != NULL;

	if (kmsg_is_oops(line))
		*trace = (struct kmsg_trace){.left = KMSG_REPORT_LINES + 1};
	if (!trace->left)
		return false;
	trace->left--;
	if (is_guess && trace->is_sure && !strstr(line, "<EOI>"))
		return false;
	if (is_end(trace, line)) {
		trace->left = 0;
		return false;
	}
	if (!offset)
		return false;
	if (find_module(line, offset, module)) {
		trace->left = 0;
		return true;
	}
	/* The frames of the trace begin with a space, the instruction pointer does not. */
	trace->is_sure = trace->is_sure || (*line == ' ' && !is_guess);
	return false;
}
