/* SPDX-License-Identifier: MIT */
#include "model/disk/slot_state.h"

#include <stdio.h>
#include <string.h>

#include "base/str.h"

#define NUMBER(key, member)                                                              \
	{                                                                                \
		key, offsetof(struct slots_state, member), 0                             \
	}
#define STRING(key, member)                                                              \
	{                                                                                \
		key, offsetof(struct slots_state, member),                               \
			sizeof(((struct slots_state *)NULL)->member)                     \
	}

static const struct field {
	const char *key;
	size_t offset, size;
} fields[] = {NUMBER("format=", format), NUMBER("slot=", slot), NUMBER("mib=", size_mib),
	NUMBER("phase=", phase), NUMBER("serial=", serial),
	NUMBER("mirror=", is_mirrored), NUMBER("raid=", has_raid),
	NUMBER("nextraid=", next_has_raid), STRING("id=", id), STRING("guid=", guid),
	STRING("pair=", pair), STRING("image=", image), STRING("next=", next_image),
	STRING("role=", role), STRING("reason=", reason)};

/* GRUB reads a backslash as an escape. */
static void sanitize(char *text)
{
	for (; *text; text++)
		if (*text < ' ' || *text > '~' || *text == '\\')
			*text = '?';
}

static bool parse_line(char *line, struct slots_state *state)
{
	uint64_t number;

	sanitize(line);
	for (const struct field *field = fields; field < fields + ARRAY_LEN(fields);
		field++) {
		void *member = (char *)state + field->offset;

		if (!str_has_prefix(line, field->key))
			continue;
		if (field->size)
			return str_copy(member, field->size, line + strlen(field->key));
		if (!str_to_u64(line + strlen(field->key), 9999999, &number))
			return false;
		*(unsigned int *)member = (unsigned int)number;
	}
	return true;
}

struct slots_state slot_state_parse(const void *sector)
{
	const struct slots_state none = {.format = 0};
	struct slots_state state = none;
	char text[SLOT_STATE_BYTES + 1] = "";

	memcpy(text, sector, SLOT_STATE_BYTES);
	if (!str_has_prefix(text, SLOT_BLOCK_SIGNATURE))
		return none;
	for (char *rest = text; rest;)
		if (!parse_line(strsep(&rest, "\n"), &state))
			return none;
	return state.format && (state.slot == SLOT_A || state.slot == SLOT_B) &&
			       state.phase <= SLOT_FAILED
		       ? state
		       : none;
}

void slot_state_format(const struct slots_state *state, void *ret)
{
	char text[2 * SLOT_STATE_BYTES] = SLOT_BLOCK_SIGNATURE;
	size_t len = strlen(text);

	for (const struct field *field = fields; field < fields + ARRAY_LEN(fields);
		field++) {
		const void *member = (const char *)state + field->offset;

		if (field->size)
			(void)snprintf(text + len, sizeof(text) - len, "%s%s", field->key,
				(const char *)member);
		else
			(void)snprintf(text + len, sizeof(text) - len, "%s%u", field->key,
				*(const unsigned int *)member);
		sanitize(text + len);
		len = strlen(text);
		text[len++] = '\n';
	}
	memset(text + len, '#', sizeof(text) - len);
	memcpy(ret, text, SLOT_STATE_BYTES);
}

bool slot_state_is_of_parameters(const struct slots_state *state)
{
	return *state->image && strcmp(state->image, state->next_image) == 0;
}

unsigned int slot_state_idle(const struct slots_state *state)
{
	return state->slot == SLOT_A ? SLOT_B : SLOT_A;
}
