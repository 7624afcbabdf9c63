/* SPDX-License-Identifier: MIT */
#include "steps/kube/expiry_report.h"

#include <time.h>

#include "kube/pki/pki_expiry.h"

/* False: the target has no certificate. */
static bool find_first(
	const struct env *env, struct pki_expiry *ret, char text[PKI_EXPIRY_TEXT_SIZE])
{
	const int64_t now = (int64_t)time(NULL);
	const struct pki_expiry *first;
	struct pki_expiries list;

	pki_expiries_read(env->target_fd, now, &list);
	first = pki_expiries_first(&list);
	if (!first)
		return false;
	*ret = *first;
	(void)pki_expiry_describe(first, now, text);
	return true;
}

bool expiry_is_urgent(const struct env *env)
{
	char text[PKI_EXPIRY_TEXT_SIZE];
	struct pki_expiry first;

	return find_first(env, &first, text) && first.is_urgent;
}

void expiry_warn(const struct env *env, struct strlist *warnings)
{
	char text[PKI_EXPIRY_TEXT_SIZE];
	struct pki_expiry first;

	if (find_first(env, &first, text) && first.is_urgent)
		strlist_add(warnings, text);
}

void expiry_report(const struct env *env, struct report *report)
{
	char text[PKI_EXPIRY_TEXT_SIZE];
	struct pki_expiry first;

	if (report_is_open(report) && find_first(env, &first, text))
		report_add(report, REPORT_KIND_PROGRESS, "certificates", text,
			json_pack("{s:o}", "certificates", pki_expiry_json(&first)));
}
