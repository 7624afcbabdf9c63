/* SPDX-License-Identifier: MIT */
#include "steps/expiry_report.h"

#include <time.h>

#include "kube/pki/pki_expiry.h"

/* It has expires 0 if the target has no certificate. */
static struct expiry find_first(const struct env *env, char text[EXPIRY_TEXT_SIZE])
{
	const int64_t now = (int64_t)time(NULL);
	const struct expiry first = pki_expiry_first(env->target_fd, now);

	(void)expiry_describe(&first, NULL, now, text);
	return first;
}

bool expiry_is_urgent(const struct env *env)
{
	char text[EXPIRY_TEXT_SIZE];
	const struct expiry first = find_first(env, text);

	return expiry_is_near(&first, (int64_t)time(NULL));
}

void expiry_warn(const struct env *env, struct strlist *warnings)
{
	char text[EXPIRY_TEXT_SIZE];
	const struct expiry first = find_first(env, text);

	if (expiry_is_near(&first, (int64_t)time(NULL)))
		strlist_add(warnings, text);
}

void expiry_report(const struct env *env, struct report *report)
{
	char text[EXPIRY_TEXT_SIZE];
	const struct expiry first = find_first(env, text);

	if (report_is_open(report) && first.expires)
		report_add(report, REPORT_KIND_PROGRESS, "certificates", text,
			json_pack("{s:o}", "certificates", expiry_json(&first)));
}
