/* SPDX-License-Identifier: MIT */
/* The order in which the site directory is brought up to date. */
#include "base/fs.h"
#include "record/format.h"
#include "site/change/change.h"
#include "site/change/lineage.h"
#include "site/change/version.h"
#include "site/other_cluster.h"
#include "site/publish/page.h"
#include "site/publish/parts.h"
#include "site/render/cluster_record.h"
#include "site/site_first.h"

static int probe(void *site, const char *directory UNUSED, struct job_result *ret)
{
	ret->value = other_cluster_probe(site, &ret->err);
	return ret->value < 0 ? ret->value : 0;
}

/* Before this process writes its first roles, and before it generates CAs; otherwise nodes.c looks. */
static int find_cluster(struct site *site, struct err *err)
{
	struct job_result answer = {.value = 1};

	if (site->document.version && !cluster_record_exists(site->fd) &&
		!(site_is_released(site, site->first.name) &&
			record_site_was_ready(site->fd)))
		TRY(job_need(site,
			&(struct job_spec){.key = "cluster",
				.kind = JOB_QUERY,
				.run = probe,
				.context = site},
			&answer, err));
	return site->document.version && answer.value ? site_put_cluster_record(site, err)
						      : 0;
}

int site_write_servers(struct site *site, struct err *err)
{
	TRY(page_write(site, err));
	return site_write_boot(site, err);
}

int site_refresh(struct site *site, bool with_servers, struct err *err)
{
	struct render_files files CLEANUP(render_files_done) = {.count = 0};

	if (with_servers) {
		TRY(site_prepare_policy(site, err));
		TRY(site_prepare_netboot(site, err));
	}
	TRY(site_make_roles(site, &files, err));
	if (with_servers)
		TRY(site_write_servers(site, err));
	return site_put_roles(site, &files, err);
}

int site_write(struct site *site, struct err *err)
{
	struct render_files files CLEANUP(render_files_done) = {.count = 0};
	struct buf warning CLEANUP(buf_done) = BUF_INIT;
	/* The log has the machines' keys, from which their codes follow. */
	int log CLEANUP(fd_close) =
		fs_open_append(site->env->sys, site->fd, RECORD_SITE_LOG, 0600, err);

	if (log < 0)
		return log;
	TRY(record_stamp(site->env->sys, site->fd, RECORD_SITE_FORMAT, err));
	if (site->unserved & SITE_REASON_START || !fs_exists(site->fd, RECORD_SITE_PKI))
		TRY(find_cluster(site, err));
	site->is_blocked = other_cluster_blocks(site, &warning);
	if (site->is_blocked)
		screen_say(site->screen, "warning: %s", buf_text(&warning));
	TRY(change_check(site, err));
	TRY(version_select(site, false, err));
	TRY(site_write_registries(site, err));
	TRY(site_prepare_policy(site, err));
	TRY(site_prepare_netboot(site, err));
	/* A mistake of the document shows in its roles, before anything is served anew. */
	TRY(site_make_roles(site, &files, err));
	TRY(site_write_servers(site, err));
	TRY(lineage_advance(site, err));
	TRY(site_put_roles(site, &files, err));
	return change_commit(site, err);
}
