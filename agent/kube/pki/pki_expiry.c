/* SPDX-License-Identifier: MIT */
#include "kube/pki/pki_expiry.h"

#include <stdio.h>
#include <time.h>

#include "kube/pki/pki_parts.h"

#define DAY_S 86400LL
#define KUBELET_WARN_S (30 * DAY_S)

/* kubelet rotates its certificate when 70 to 90 % of its life have passed (client-go,
 * util/certificate/certificate_manager.go), and the cluster may sign short-lived ones. */
static int64_t warning_period(
	const struct pki_row *row, const struct certificate_info *info)
{
	const int64_t twelfth = (info->not_after - info->not_before) / 12;

	if (row->kind == PKI_KUBELET_PEM)
		return twelfth < KUBELET_WARN_S ? twelfth : KUBELET_WARN_S;
	return row->kind == PKI_AUTHORITY ? PKI_CA_WARN_S : PKI_WARN_S;
}

/* A CA comes before the certificates that end with it, because it is the cause. */
static bool is_before(const struct pki_expiry *a, const struct pki_expiry *b)
{
	return a->expires == b->expires ? a->is_ca && !b->is_ca : a->expires < b->expires;
}

static void insert(struct pki_expiries *list, const struct pki_expiry *expiry)
{
	size_t at = list->count++;

	for (; at > 0 && is_before(expiry, &list->items[at - 1]); at--)
		list->items[at] = list->items[at - 1];
	list->items[at] = *expiry;
}

void pki_expiries_read(int root_fd, int64_t now, struct pki_expiries *ret)
{
	ret->count = 0;
	for (size_t i = 0; i < PKI_ENTRIES; i++) {
		const struct pki_row *row = &pki_rows[i];
		struct pki_stored stored CLEANUP(pki_stored_done) = {.server = ""};

		if (pki_stored_read(root_fd, row, &stored))
			insert(ret,
				&(struct pki_expiry){.name = row->name,
					.expires = stored.info.not_after,
					.is_ca = row->kind == PKI_AUTHORITY,
					.is_kubelet = row->kind == PKI_KUBELET_PEM,
					.is_urgent = stored.info.not_after - now <
						     warning_period(row, &stored.info)});
	}
}

const struct pki_expiry *pki_expiries_first(const struct pki_expiries *list)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->items[i].is_urgent)
			return &list->items[i];
	for (size_t i = 0; i < list->count; i++)
		if (!list->items[i].is_kubelet)
			return &list->items[i];
	return NULL;
}

static const char *advice(const struct pki_expiry *expiry)
{
	if (!expiry->is_urgent)
		return "";
	if (expiry->is_ca)
		return ": the cluster stops working then, so extend the CA as \"Certificates\" in serve.md describes";
	if (expiry->is_kubelet)
		return ": kubelet has not rotated it ('journalctl -u kubelet'); once it has expired, a netboot replaces it";
	return ": run 'promenade certificates renew' on this control plane, or netboot it";
}

const char *pki_expiry_describe(
	const struct pki_expiry *expiry, int64_t now, char ret[PKI_EXPIRY_TEXT_SIZE])
{
	const time_t expires = (time_t)expiry->expires;
	char date[16] = "", left[40] = "";
	struct tm utc;

	if (gmtime_r(&expires, &utc))
		(void)strftime(date, sizeof(date), "%Y-%m-%d", &utc);
	if (expiry->expires >= now)
		(void)snprintf(left, sizeof(left), ", in %lld day(s)",
			(expiry->expires - now) / DAY_S);
	(void)snprintf(ret, PKI_EXPIRY_TEXT_SIZE, "the %scertificate '%s' %s on %s%s%s",
		expiry->is_ca ? "CA " : "", expiry->name, *left ? "expires" : "expired",
		date, left, advice(expiry));
	return ret;
}

json_t *pki_expiry_json(const struct pki_expiry *expiry)
{
	return json_pack("{s:s, s:I, s:b}", "name", expiry->name, "expires",
		(json_int_t)expiry->expires, "ca", expiry->is_ca);
}
