/* SPDX-License-Identifier: MIT */
#include "site/other_cluster.h"

#include <string.h>

#include "formats/url.h"
#include "record/record.h"
#include "site/render/cluster_record.h"
#include "site/site.h"

static void describe(const struct site *site, const char *server, struct buf *ret)
{
	buf_printf(ret,
		"a Kubernetes API answers at %s, but the site directory '%s' does not have the keys of that cluster. To keep the cluster, restore its site directory, or see \"If the site directory is lost\" in how-to/move-the-boot-server.md.",
		server, site->folder);
	if (cluster_record_exists(site->fd))
		buf_add_str(ret, " Until then, nothing is applied to it");
	else
		buf_printf(ret,
			" Until then, no role is served. To create a new cluster instead, run: sudo promenade serve --new-cluster %s",
			site->path);
}

static bool is_confirmed(const struct site *site)
{
	return site->fd >= 0 && !cluster_record_exists(site->fd) &&
	       fs_exists(site->fd, RECORD_SITE_NEW_CLUSTER);
}

int other_cluster_probe(const struct site *site, struct err *err)
{
	struct buf ca CLEANUP(buf_done) = BUF_INIT, text CLEANUP(buf_done) = BUF_INIT;
	char server[URL_SERVER_SIZE] = "";

	if (cluster_record_probe(site->env, &site->document, site->fd, server))
		return 1;
	IGNORE_RESULT(record_read(site->fd, RECORD_SITE_PKI "/ca.crt", &ca,
		NULL)); /* the site may have none */
	if (*server) {
		buf_printf(&text, "%s\n%s", server, buf_text(&ca));
		return site_put(site, RECORD_SITE_OTHER_CLUSTER, &text, err);
	}
	/* A CA that has been restored since may be that cluster's, which may now need a recovery. */
	if (record_read(site->fd, RECORD_SITE_OTHER_CLUSTER, &text, NULL) == 0 &&
		strcmp(str_next_line(buf_text(&text)), buf_text(&ca)) != 0)
		return fs_remove(
			site->env->sys, site->fd, RECORD_SITE_OTHER_CLUSTER, err);
	return 0;
}

/* The address may have been a typing mistake, so it counts only while the cluster file has it. */
bool other_cluster_blocks(const struct site *site, struct buf *ret)
{
	struct strlist servers CLEANUP(strlist_done) = STRLIST_INIT;
	char server[URL_SERVER_SIZE] = "";

	if (site->has_cluster ||
		fs_read_line(site->fd, RECORD_SITE_OTHER_CLUSTER, server,
			sizeof(server)) < 0 ||
		cluster_record_exists(site->fd) || is_confirmed(site))
		return false;
	cluster_record_list_servers(&site->document, &servers);
	if (!servers.failed && !strlist_has(&servers, server))
		return false;
	if (ret)
		describe(site, server, ret);
	return true;
}

void other_cluster_warn(const struct site *site, struct buf *ret)
{
	char server[URL_SERVER_SIZE] = "";

	if (!is_confirmed(site) &&
		!cluster_record_probe(site->env, &site->document, site->fd, server) &&
		*server)
		describe(site, server, ret);
}

int other_cluster_confirm(const struct site *site, struct err *err)
{
	if (cluster_record_exists(site->fd))
		return err_set(err, E_EXISTS,
			"'%s' already has a cluster. To replace that cluster, see \"Starting over\" in serve.md",
			site->folder);
	return site_put(site, RECORD_SITE_NEW_CLUSTER, BUF_OF(""), err);
}
