/* SPDX-License-Identifier: MIT */
#include "boot/boot_options.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "steps/root/next_boot.h"

static int read_network(const struct cmdline *cmdline, struct boot_options *options)
{
	struct strlist mistakes CLEANUP(strlist_done) = STRLIST_INIT;
	int code = cmdline_network_read(cmdline, &options->network, &mistakes);

	for (size_t i = 0; i < mistakes.count; i++)
		log_event(LOG_LEVEL_ERROR, "cmdline", "warn", "kernel command line: %s",
			mistakes.items[i]);
	return code;
}

static void read_rolewait(const struct cmdline *cmdline, struct boot_options *options)
{
	const char *value = cmdline_last(cmdline, "promenade.rolewait");
	uint64_t seconds = BOOT_ROLEWAIT_S;

	if (value && !str_to_u64(value, 86400, &seconds))
		log_event(LOG_LEVEL_ERROR, "cmdline", "warn",
			"kernel command line: promenade.rolewait=%s: not a number of seconds up to 86400; %u is taken",
			value, BOOT_ROLEWAIT_S);
	options->rolewait_s = (unsigned int)seconds;
}

static int copy_last(const struct cmdline *cmdline, const char *word, char **ret)
{
	const char *value = cmdline_last(cmdline, word);

	if (value)
		*ret = strdup(value);
	return value && !*ret ? -ENOMEM : 0;
}

static int read_words(
	const struct cmdline *cmdline, struct boot_options *options, struct err *err)
{
	const char *report = cmdline_last(cmdline, "promenade.report");

	TRY(OOM_IF(cmdline_all(cmdline, "promenade.role", &options->role_urls) < 0 ||
			   cmdline_all(cmdline, "promenade.ntp", &options->ntp) < 0 ||
			   read_network(cmdline, options) < 0,
		err));
	options->report_url = strdup(report ? report : "");
	TRY(OOM_IF(
		!options->report_url ||
			copy_last(cmdline, "promenade.revision", &options->revision_url) <
				0 ||
			copy_last(cmdline, "promenade.source", &options->source) < 0 ||
			copy_last(cmdline, "promenade.proxy", &options->proxy) < 0 ||
			copy_last(cmdline, "promenade.noproxy", &options->no_proxy) < 0,
		err));
	read_rolewait(cmdline, options);
	if (cmdline_last(cmdline, "promenade.debug"))
		log_set_level(LOG_LEVEL_DEBUG);
	return 0;
}

int boot_read_options(
	const struct env *env, struct boot_options *options, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct cmdline cmdline CLEANUP(cmdline_done) = {.text = NULL};

	TRY(fs_read(env->run_fd, "proc/cmdline", CMDLINE_BYTES_MAX, &text, err));
	TRY(cmdline_parse(buf_text(&text), &cmdline, err));
	options->is_by_kexec = next_boot_started(env, START_BY_KEXEC);
	return read_words(&cmdline, options, err);
}

void boot_options_done(struct boot_options *options)
{
	strlist_done(&options->role_urls);
	strlist_done(&options->ntp);
	str_free(&options->report_url);
	str_free(&options->revision_url);
	str_free(&options->source);
	str_free(&options->proxy);
	str_free(&options->no_proxy);
}
