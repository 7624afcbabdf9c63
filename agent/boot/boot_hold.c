/* SPDX-License-Identifier: MIT */
#include "boot/boot_hold.h"

#include <stdio.h>
#include <string.h>

#include "help.h"

/* What a person must fix is tried again after two to four minutes. */
#define FIX_MS 240000U

/* promenade(8), ERROR CODES: the page is the source. */
static const struct {
	const char *code;
	const char *text;
} remedies[] = {HELP_REMEDIES};

static const char *remedy_of(int code)
{
	const char *name = err_name(code);

	for (size_t i = 0; i < ARRAY_LEN(remedies); i++)
		if (strcmp(remedies[i].code, name) == 0)
			return remedies[i].text;
	return "Correct what is named above.";
}

unsigned int boot_pause_ms(struct env *env, int code, struct backoff *backoff)
{
	struct backoff fix = {.first_ms = FIX_MS, .last_ms = FIX_MS};

	return env_back_off(env, err_class(code) == ERR_CLASS_RETRY ? backoff : &fix);
}

static void describe_machine(const struct facts *facts, char *text, size_t size)
{
	const struct fact_lease *lease = &facts->lease;
	int len = snprintf(text, size, "uuid %s, serial %s, ",
		facts->uuid[0] ? facts->uuid : "unknown",
		facts->serial[0] ? facts->serial : "unknown");

	if (len < 0 || (size_t)len >= size)
		return;
	if (lease->known)
		(void)snprintf(text + len, size - (size_t)len, "%s on %s (%s)",
			lease->address, lease->link, lease->mac);
	else
		(void)snprintf(text + len, size - (size_t)len, "no address");
}

void boot_hold(struct boot_network *network, struct wait *wait, const struct err *err,
	const struct strlist *evidence)
{
	char seen[ERR_TEXT_MAX + 40], machine[512];

	(void)snprintf(seen, sizeof(seen), "%s (%s)", err->text, err_name(err->code));
	describe_machine(&network->machine->facts, machine, sizeof(machine));
	wait->held = true;
	wait->code = err_name(err->code);
	wait->seen = seen;
	wait->machine = machine;
	wait->evidence = evidence;
	wait->advice = remedy_of(err->code);
	if (!wait->next)
		wait->next = "tries again";
	if (!wait->end)
		wait->end = "nobody needs to come here";
	boot_wait(network, wait->next_ms, wait);
}
