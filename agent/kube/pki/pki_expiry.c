/* SPDX-License-Identifier: MIT */
#include "kube/pki/pki_expiry.h"

#include <stdio.h>
#include <time.h>

#include "formats/json.h"
#include "kube/assets/host_path.h"
#include "kube/assets/manifests.h"
#include "kube/pki/pki_external.h"
#include "kube/pki/pki_parts.h"
#include "kube/pki/pki_stored.h"

#define DAY_S 86400LL
#define LEAF_NEAR_S (90 * DAY_S)
#define CA_NEAR_S (365 * DAY_S)
#define KUBELET_NEAR_S (30 * DAY_S)

struct expiry expiry_of_file(int dir_fd, const char *path, const char *name, bool is_ca)
{
	struct pki_stored stored CLEANUP(pki_stored_done) = {.server = ""};
	struct expiry expiry = {.is_ca = is_ca};

	(void)str_copy(expiry.name, sizeof(expiry.name), name);
	if (dir_fd >= 0 && pki_stored_read(dir_fd, path, &stored)) {
		expiry.expires = stored.info.not_after;
		expiry.life_s = stored.info.not_after - stored.info.not_before;
	}
	return expiry;
}

/* kubelet rotates its certificate when 70 to 90 % of its life have passed (client-go,
 * util/certificate/certificate_manager.go), and the cluster may sign short-lived ones. */
bool expiry_is_near(const struct expiry *expiry, int64_t now)
{
	const int64_t left_s = expiry->expires - now;

	if (expiry->is_kubelet)
		return left_s < KUBELET_NEAR_S && left_s < expiry->life_s / 12;
	return expiry->expires && left_s < (expiry->is_ca ? CA_NEAR_S : LEAF_NEAR_S);
}

static const char *find_remedy(const struct expiry *expiry, const char *machine)
{
	if (expiry->is_ca)
		return "A CA certificate is not renewed automatically: extend it as certificates.md describes";
	if (expiry->is_kubelet)
		return "kubelet has not rotated it ('journalctl -u kubelet'); once it has expired, a netboot replaces it";
	if (*expiry->name == '/')
		return "Promenade does not manage this file: renew it yourself";
	if (!machine)
		return "Run 'promenade certificates renew' on this control plane, or netboot it";
	if (*machine)
		return "It was not renewed in time: 'promenade status' on that machine says why, and a netboot renews it";
	return expiry->is_due
		       ? "It could not be renewed: correct the error that 'promenade serve' has printed"
		       : "It cannot be renewed beyond the expiry of its CA";
}

/* `serve` prints each text once, so only the node itself counts the days. */
const char *expiry_describe(const struct expiry *expiry, const char *machine, int64_t now,
	char ret[EXPIRY_TEXT_SIZE])
{
	const time_t expires = (time_t)expiry->expires;
	const bool is_near = expiry_is_near(expiry, now);
	char date[16] = "", left[40] = "";
	struct tm utc;

	if (gmtime_r(&expires, &utc))
		(void)strftime(date, sizeof(date), "%Y-%m-%d", &utc);
	if (!machine && expiry->expires > now)
		(void)snprintf(left, sizeof(left), ", in %lld day(s)",
			(expiry->expires - now) / DAY_S);
	(void)snprintf(ret, EXPIRY_TEXT_SIZE, "the %s '%s'%s%s %s on %s%s%s%s",
		expiry->is_ca ? "CA" : "certificate", expiry->name,
		machine && *machine ? " of " : "", machine ? machine : "",
		expiry->expires > now ? "expires" : "expired", date, left,
		is_near ? ". " : "", is_near ? find_remedy(expiry, machine) : "");
	return ret;
}

json_t *expiry_json(const struct expiry *expiry)
{
	return json_pack("{s:s, s:I, s:b}", "name", expiry->name, "expires",
		(json_int_t)expiry->expires, "ca", expiry->is_ca);
}

/* A CA comes before the certificates that end with it, because it is the cause. */
static bool is_before(const struct expiry *a, const struct expiry *b)
{
	return a->expires == b->expires ? a->is_ca && !b->is_ca : a->expires < b->expires;
}

static void insert(struct pki_expiries *list, const struct expiry *expiry)
{
	size_t at = list->count++;

	for (; at > 0 && is_before(expiry, &list->items[at - 1]); at--)
		list->items[at] = list->items[at - 1];
	list->items[at] = *expiry;
}

/* The dates identify a certificate, whatever link or mount leads to it. */
static bool is_listed(const struct pki_expiries *list, const struct expiry *expiry)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->items[i].expires == expiry->expires &&
			list->items[i].life_s == expiry->life_s)
			return true;
	return false;
}

static void add_pod_files(int root_fd, struct pki_expiries *list)
{
	static const struct {
		enum component component;
		const char *name;
	} flags[EXPIRY_POD_FLAGS] = {{COMPONENT_ETCD, "cert-file"},
		{COMPONENT_ETCD, "peer-cert-file"},
		{COMPONENT_API_SERVER, "tls-cert-file"},
		{COMPONENT_API_SERVER, "etcd-certfile"},
		{COMPONENT_API_SERVER, "kubelet-client-certificate"},
		{COMPONENT_API_SERVER, "proxy-client-cert-file"}};

	for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
		json_t *pod CLEANUP(json_done) = NULL;
		char path[HOST_PATH_SIZE];
		struct expiry expiry;

		if (manifest_read(root_fd, "", flags[i].component, &pod, NULL) < 0 ||
			!host_path_of(pod, manifest_flag(pod, flags[i].name), path))
			continue;
		expiry = expiry_of_file(root_fd, path, path, false);
		if (expiry.expires && !is_listed(list, &expiry))
			insert(list, &expiry);
	}
}

void pki_expiries_read(int root_fd, struct pki_expiries *ret)
{
	ret->count = 0;
	for (size_t i = 0; i < PKI_ENTRIES; i++) {
		const struct pki_row *row = &pki_rows[i];
		struct pki_stored stored CLEANUP(pki_stored_done) = {.server = ""};
		char path[PKI_PATH_SIZE];
		struct expiry expiry = expiry_of_file(root_fd, pki_row_path(row, path),
			row->name, row->kind == PKI_AUTHORITY);

		if (pki_external_read(root_fd, row, &stored))
			(void)str_copy(expiry.name, sizeof(expiry.name), path);
		expiry.is_kubelet = row->kind == PKI_KUBELET_PEM;
		if (expiry.expires)
			insert(ret, &expiry);
	}
	add_pod_files(root_fd, ret);
}

struct expiry pki_expiry_first(int root_fd, int64_t now)
{
	struct pki_expiries list;

	pki_expiries_read(root_fd, &list);
	for (size_t i = 0; i < list.count; i++)
		if (list.items[i].is_ca && list.items[i].expires <= now)
			return list.items[i];
	for (size_t i = 0; i < list.count; i++)
		if (expiry_is_near(&list.items[i], now))
			return list.items[i];
	for (size_t i = 0; i < list.count; i++)
		if (!list.items[i].is_kubelet)
			return list.items[i];
	return (struct expiry){.expires = 0};
}
