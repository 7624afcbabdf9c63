/* SPDX-License-Identifier: MIT */
/* When a download of `promenade serve` is tried again. */
#include "site/store/parts.h"

/* The pauses are 1, 2, 4, 8 and 16 s. A host without internet access learns that sooner. */
#define RETRIES 5U
#define RETRIES_FEW 2U
#define RETRY_AFTER_MAX_S 300U

/* An add-on's image is the optional file without a role. Its registry is asked again later, after a back-off. */
static unsigned int count_retries(
	const struct artifact *artifact, const struct site_attempt *attempt)
{
	if (!artifact->is_optional)
		return attempt->is_unreachable ? RETRIES_FEW : RETRIES;
	return artifact->role || attempt->is_unreachable || attempt->is_limited
		       ? 0
		       : RETRIES_FEW;
}

bool site_retry(const struct artifact *artifact, unsigned int retries,
	const struct site_attempt *attempt, struct err *err)
{
	const struct site *site = artifact->site;
	const unsigned int pause_s = attempt->retry_after_s > 1U << retries
					     ? attempt->retry_after_s
					     : 1U << retries;

	/* A file that was damaged in transit gets one more attempt. */
	if ((err_class(err->code) != ERR_CLASS_RETRY &&
		    (err->code != -E_DIGEST || retries)) ||
		retries >= count_retries(artifact, attempt))
		return false;
	if (pause_s > RETRY_AFTER_MAX_S) {
		IGNORE_RESULT(
			err_wrap(err, "try again in %u minutes, as the server requests",
				(pause_s + 59) / 60));
		return false;
	}
	screen_say(site->screen, "%s; trying again in %u s", err->text, pause_s);
	site->env->sleep_ms(1000 * pause_s);
	return true;
}
