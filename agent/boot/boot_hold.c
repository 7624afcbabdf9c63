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

/* The operator of `promenade serve` edits a cluster file, and has never seen a role. */
static void name_source(const char *source, const char *text, char *ret, size_t size)
{
	static const char *const phrases[][2] = {{"out of the role", "out of"},
		{"of the role", "in"}, {"in the role", "in"}, {"to the role", "to"},
		{"from the role", "from"}, {"orrect the role", "orrect"},
		{"ive the role", "ive"}, {"in the cluster file", "in"}};
	size_t len = 0;

	while (*text && len + 1 < size) {
		size_t i = 0;

		while (i < ARRAY_LEN(phrases) &&
			!(str_has_prefix(text, phrases[i][0]) &&
				strchr(" ,.;:", text[strlen(phrases[i][0])])))
			i++;
		if (!source || i == ARRAY_LEN(phrases)) {
			ret[len++] = *text++;
			continue;
		}
		(void)snprintf(ret + len, size - len, "%s %s", phrases[i][1], source);
		len += strlen(ret + len);
		text += strlen(phrases[i][0]);
	}
	ret[len] = '\0';
}

void boot_hold(struct boot_network *network, struct wait *wait, const struct err *err,
	const struct strlist *evidence)
{
	char seen[ERR_TEXT_MAX + 40], machine[512], advice[512];

	name_source(network->options->source,
		PATH("%s (%s)", err->text, err_name(err->code)), seen, sizeof(seen));
	name_source(
		network->options->source, remedy_of(err->code), advice, sizeof(advice));
	describe_machine(&network->machine->facts, machine, sizeof(machine));
	wait->held = true;
	wait->code = err_name(err->code);
	wait->seen = seen;
	wait->machine = machine;
	wait->evidence = evidence;
	wait->advice = advice;
	if (!wait->next)
		wait->next = "tries again";
	if (!wait->end)
		wait->end = "nobody needs to come here";
	boot_wait(network, wait->next_ms, wait);
}
