/* SPDX-License-Identifier: MIT */
#include "site/seal/seal_follow.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

#include "host/machine_key.h"

/* So many keys may ask in one name, and no more: a person's code is compared with all of
 * them. By chance one in 10^8 keys has it. */
#define KEYS_MAX 32U

#define HOW_TO_GO_ON                                                                     \
	"the log has the addresses that asked; keep others than the machine from that server, rotate the log (rename it, and have the web server reopen it), and start this command anew"

/* What a person is told, behind the machine's name. */
static const char *const news[] = {
	[SEAL_COMPARE] =
		" asks for the control plane's keys: type the code that its console shows",
	[SEAL_OTHER_KEY] =
		": REFUSED a second key: either another machine is using its name, or it has a new mainboard, or it has no TPM and has rebooted. To accept the key, type the code that its console shows",
	[SEAL_FORGED] =
		": REFUSED a second key that has the code of the first: somebody forges it. " HOW_TO_GO_ON,
};

/* Why the machine may wait in vain, behind its name. */
static const char *const problems[] = {
	[SEAL_LINE_KEYLESS] =
		"the log does not say with which key its secret was asked for. If the machine asked, let the web server write the header User-Agent into the log (nginx and Apache: log format 'combined')",
	[SEAL_LINE_REFUSED] =
		"the web server refuses a client that asks for its secret (status 4xx). If that is the machine, let it in",
};

struct asked {
	struct seal_ask ask;
	enum seal_state told; /* the last news of it */
};

static void PRINTF(2, 3) say(const struct seal_follower *follow, const char *fmt, ...)
{
	char text[1024];
	va_list args;

	va_start(args, fmt);
	(void)str_show_args(text, sizeof(text), fmt, args);
	va_end(args);
	follow->say(follow->context, text);
}

bool seal_read_code(const char *line, char ret[MACHINE_KEY_CODE_SIZE])
{
	char digits[9] = "";
	size_t len = 0;

	for (; *line; line++) {
		if (*line < '0' || *line > '9')
			continue;
		if (len == 8)
			return false;
		digits[len++] = *line;
	}
	(void)snprintf(ret, MACHINE_KEY_CODE_SIZE, "%.4s %s", digits,
		len == 8 ? digits + 4 : "");
	return len == 8;
}

/* Notes who has asked, and tells a person what he must know: once for each name until the
 * name is released. */
static void note(
	struct seal_follower *follow, const struct seal_ask *ask, enum seal_state state)
{
	const struct asked now = {*ask, state};
	struct asked *same = NULL;
	const struct seal_folders *folders = follow->folders;
	bool is_news =
		news[state] && !(state == SEAL_COMPARE && folders->needs_proof &&
				       folders->needs_proof(folders->context, ask->name));
	size_t keys = 0;

	for (size_t i = 0; i < follow->asked_count; i++) {
		struct asked *asked = &follow->asked[i];

		if (strcmp(asked->ask.name, ask->name) != 0)
			continue;
		keys++;
		is_news = is_news && asked->told != state;
		if (memcmp(asked->ask.key, ask->key, sizeof(ask->key)) == 0)
			same = asked;
	}
	if (same)
		same->told = state;
	else if (keys == KEYS_MAX || array_append(&follow->asked, &follow->asked_count,
					     &now, sizeof(now)) < 0)
		return;
	if (is_news)
		say(follow, "%s%s", ask->name, news[state]);
	if (!same && keys == KEYS_MAX - 1)
		say(follow,
			"%s: %u keys have asked in its name, and no code is taken for it any more: " HOW_TO_GO_ON,
			ask->name, KEYS_MAX);
}

static void release(struct seal_follower *follow, const struct seal_ask *ask)
{
	struct err err = ERR_INIT;
	char code[MACHINE_KEY_CODE_SIZE] = "";

	if (seal_machine(follow->folders, ask, &err) < 0 ||
		machine_key_code(ask->key, code, &err) < 0) {
		say(follow, "%s: %s", ask->name, err.text);
	} else {
		say(follow, "%s: sealed to the key %s", ask->name, code);
		if (follow->released)
			follow->released(follow->context, ask->name);
	}
	for (size_t i = 0; i < follow->asked_count; i++)
		if (strcmp(follow->asked[i].ask.name, ask->name) == 0)
			follow->asked[i].told = SEAL_DONE;
}

/* A key that has asked before the start may be one that its machine has lost since: one
 * that waits asks again. The lock is for another `promenade seal` on the same folder. */
void seal_take_request(struct seal_follower *follow, const char *line, bool is_live)
{
	struct seal_ask ask = {.name = ""};
	enum seal_line what;
	enum seal_state state;

	what = seal_read_line(follow->folders, line, &ask);
	if (problems[what] && !(follow->told & 1U << what))
		say(follow, "%s: %s", ask.name, problems[what]);
	follow->told |= 1U << what;
	if (what != SEAL_LINE_ASKS)
		return;
	(void)flock(follow->folders->from_fd, LOCK_EX);
	state = seal_look(follow->folders, &ask);
	if ((state == SEAL_NEW && is_live) || state == SEAL_CHANGED) {
		release(follow, &ask);
		state = SEAL_DONE;
	}
	(void)flock(follow->folders->from_fd, LOCK_UN);
	note(follow, &ask, state);
}

/* Who has asked with this code, and in this name if there is one: the last one, and how
 * many. */
static size_t find_code(const struct seal_follower *follow, const char *name,
	const char *typed, struct seal_ask *ret)
{
	char code[MACHINE_KEY_CODE_SIZE];
	size_t count = 0;

	for (size_t i = 0; i < follow->asked_count; i++) {
		const struct seal_ask *ask = &follow->asked[i].ask;

		if ((*name && strcmp(name, ask->name) != 0) ||
			machine_key_code(ask->key, code, NULL) < 0 ||
			strcmp(code, typed) != 0)
			continue;
		*ret = *ask;
		count++;
	}
	return count;
}

static bool is_crowded(const struct seal_follower *follow, const char *name)
{
	size_t keys = 0;

	for (size_t i = 0; i < follow->asked_count; i++)
		keys += strcmp(follow->asked[i].ask.name, name) == 0;
	return keys == KEYS_MAX;
}

/* Why the code releases nobody; NULL: it releases ask. */
static const char *refuse(const struct seal_follower *follow, struct seal_ask *ask,
	size_t count, bool has_name)
{
	enum seal_state state = count ? seal_look(follow->folders, ask) : SEAL_DONE;

	if (count > 1 && !has_name)
		return "several machines have it: type the name before the code";
	if (count > 1 || state == SEAL_FORGED)
		return "several keys have it: somebody forges it. " HOW_TO_GO_ON;
	if (state != SEAL_COMPARE && state != SEAL_OTHER_KEY)
		return "no machine waits with it. If a console shows it, look at that machine's role and at the web server's log";
	if (is_crowded(follow, ask->name))
		return "too many keys have asked in this machine's name. " HOW_TO_GO_ON;
	return NULL;
}

/* "7059 7665", or with the machine's name before it. */
void seal_take_code(struct seal_follower *follow, const char *line)
{
	char name[256] = "", typed[MACHINE_KEY_CODE_SIZE];
	struct seal_ask ask = {.name = ""};
	size_t word = strcspn(line, " "), count;
	const char *why;

	if (line[word] && strspn(line, "0123456789") < word) {
		(void)snprintf(name, sizeof(name), "%.*s", (int)word, line);
		line += word;
	}
	if (!seal_read_code(line, typed)) {
		say(follow, "a code has eight digits");
		return;
	}
	count = find_code(follow, name, typed, &ask);
	why = refuse(follow, &ask, count, *name != '\0');
	if (why) {
		say(follow, "REFUSED the code %s: %s", typed, why);
		return;
	}
	ask.compared = true;
	(void)flock(follow->folders->from_fd, LOCK_EX);
	release(follow, &ask);
	(void)flock(follow->folders->from_fd, LOCK_UN);
}

void seal_follower_done(struct seal_follower *follow)
{
	free(follow->asked);
}
