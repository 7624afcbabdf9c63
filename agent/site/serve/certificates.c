/* SPDX-License-Identifier: MIT */
#include "site/serve/certificates.h"

#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

/* A worker's credential lasts an hour at least, and is renewed when half of that is over. */
#define REFRESH_S (20 * 60)
#define LOOK_MS 3000U

/* Rendering takes time for each machine, so a large site does it as rarely as its credentials allow, and at least every four hours. */
static int64_t refresh_interval_s(const struct cluster_document *document)
{
	const size_t factor = MIN(MIN(1 + document->machine_count / 200,
					  (size_t)document->credential_hours),
		(size_t)12);

	return REFRESH_S * (int64_t)factor;
}

/* The wall clock counts, because certificates also age while the host is suspended, or when its clock is stepped. */
void certificates_renew(
	struct certificates *certificates, struct site *site, const struct rack *rack)
{
	const int64_t now = (int64_t)time(NULL);
	bool is_time;

	if (!certificates->refreshed)
		certificates->refreshed = now;
	is_time = llabs(now - certificates->refreshed) >=
		  refresh_interval_s(&site->document);
	for (size_t i = 0; i < EXPIRY_FILES; i++) {
		const struct expiry *file = &rack->expiries[i];
		const int64_t due = file->is_due ? file->expires : 0;

		is_time |= due && due != certificates->tried[i];
		certificates->tried[i] = due;
	}
	if (!is_time)
		return;
	certificates->refreshed = now;
	certificates->look_ms = 0;
	site->reasons |= expiry_read(site->fd, EXPIRY_SERVER, now).is_due
				 ? SITE_REASON_CERTIFICATE
				 : SITE_REASON_CREDENTIALS;
}

static void say_expiry(const struct site *site, const struct expiry *expiry,
	const char *machine, bool is_earliest)
{
	const int64_t now = (int64_t)time(NULL);
	char text[EXPIRY_TEXT_SIZE];

	if (expiry_is_near(expiry, now))
		screen_say_once(site->screen, "warning: %s",
			expiry_describe(expiry, machine, now, text));
	else if (is_earliest)
		screen_say_once(site->screen, "earliest expiry: %s",
			expiry_describe(expiry, machine, now, text));
}

void certificates_say(const struct site *site, const struct expiry files[EXPIRY_FILES],
	const struct rack *rack)
{
	const size_t count = EXPIRY_FILES + (rack ? rack->named_count : 0);
	const struct expiry *earliest = NULL;
	const char *owner = "";

	for (size_t i = 0; i < count; i++) {
		const struct rack_machine *machine =
			i < EXPIRY_FILES ? NULL : &rack->machines[i - EXPIRY_FILES];
		const struct expiry *expiry = machine ? &machine->expiry : &files[i];

		say_expiry(site, expiry, machine ? machine->name : "", false);
		if (expiry->expires &&
			(!earliest || expiry->expires < earliest->expires)) {
			earliest = expiry;
			owner = machine ? machine->name : "";
		}
	}
	if (earliest)
		say_expiry(site, earliest, owner, true);
}

void certificates_turn(
	struct certificates *certificates, const struct site *site, struct rack *rack)
{
	const int64_t now = (int64_t)time(NULL);
	bool is_renewing = false;

	if (site->env->now_ms() < certificates->look_ms)
		return;
	certificates->look_ms = site->env->now_ms() + LOOK_MS + 2 * rack->named_count;
	expiry_read_all(site->fd, now, rack->expiries);
	for (size_t i = 0; i < EXPIRY_FILES; i++)
		is_renewing |= rack->expiries[i].is_due &&
			       rack->expiries[i].expires != certificates->tried[i];
	if (certificates->is_passive || !is_renewing)
		certificates_say(site, rack->expiries, rack);
}
