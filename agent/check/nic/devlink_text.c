/* SPDX-License-Identifier: MIT */
/* devlink's answers as text: attributes with every length checked (linux/devlink.h). */
#include "check/nic/devlink.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include <linux/devlink.h>
#include <linux/netlink.h>

#include "net/nlmsg.h"

/* DEVLINK_HEALTH_REPORTER_STATE_HEALTHY (the kernel's net/devlink.h). */
#define STATE_HEALTHY 0
/* A name or a value of text. */
#define WORD_MAX 128

/* Types of DEVLINK_ATTR_FMSG_OBJ_VALUE_TYPE: the kernel's own NLA_* (net/netlink.h),
 * which newer uapi headers call DEVLINK_VAR_ATTR_TYPE_*. */
enum value_type {
	VALUE_U8 = 1,
	VALUE_U16 = 2,
	VALUE_U32 = 3,
	VALUE_U64 = 4,
	VALUE_STRING = 5,
	VALUE_FLAG = 6,
	VALUE_NUL_STRING = 10
};

/* Text of an attribute, cut where it does not fit. */
static void copy_text(const struct nlmsg_bytes *from, char *text, size_t size)
{
	size_t len = strnlen((const char *)from->at, from->len);

	str_copy_bytes(text, size, (const char *)from->at, len);
	str_make_printable(text);
}

/* As copy_text(), with blanks replaced: lines are read as words. */
static void copy_word(const struct nlmsg_bytes *from, char *word, size_t size)
{
	copy_text(from, word, size);
	str_replace_char(word, ' ', '?');
}

/* A number of 1, 2, 4 or 8 bytes, in the machine's order. */
static bool number(const struct nlmsg_bytes *from, uint64_t *ret)
{
	uint8_t u8;
	uint16_t u16;
	uint32_t u32;

	switch (from->len) {
	case sizeof(u8):
		*ret = from->at[0];
		return true;
	case sizeof(u16):
		memcpy(&u16, from->at, sizeof(u16));
		*ret = u16;
		return true;
	case sizeof(u32):
		memcpy(&u32, from->at, sizeof(u32));
		*ret = u32;
		return true;
	case sizeof(*ret):
		memcpy(ret, from->at, sizeof(*ret));
		return true;
	default:
		return false;
	}
}

struct reporter {
	char bus[WORD_MAX];
	char device[WORD_MAX];
	char name[WORD_MAX];
	bool has_port;
	uint64_t port;
	bool has_state;
	uint64_t state;
	uint64_t errors;
	uint64_t recoveries;
};

/* Reads what DEVLINK_ATTR_HEALTH_REPORTER holds. */
static int read_reporter(const struct nlmsg_bytes *from, struct reporter *ret)
{
	struct nlmsg_bytes list = *from;
	struct nlmsg_attribute item;
	int more;

	while ((more = nlmsg_next_attribute(&list, &item)) > 0) {
		uint64_t *value = NULL;

		switch (item.type) {
		case DEVLINK_ATTR_HEALTH_REPORTER_NAME:
			copy_word(&item.value, ret->name, sizeof(ret->name));
			break;
		case DEVLINK_ATTR_HEALTH_REPORTER_STATE:
			ret->has_state = true;
			value = &ret->state;
			break;
		case DEVLINK_ATTR_HEALTH_REPORTER_ERR_COUNT:
			value = &ret->errors;
			break;
		case DEVLINK_ATTR_HEALTH_REPORTER_RECOVER_COUNT:
			value = &ret->recoveries;
			break;
		default:
			break;
		}
		if (value && !number(&item.value, value))
			return -EBADMSG;
	}
	return more;
}

static int read_attribute(const struct nlmsg_attribute *item, struct reporter *ret)
{
	switch (item->type) {
	case DEVLINK_ATTR_BUS_NAME:
		copy_word(&item->value, ret->bus, sizeof(ret->bus));
		return 0;
	case DEVLINK_ATTR_DEV_NAME:
		copy_word(&item->value, ret->device, sizeof(ret->device));
		return 0;
	case DEVLINK_ATTR_PORT_INDEX:
		ret->has_port = true;
		return number(&item->value, &ret->port) ? 0 : -EBADMSG;
	case DEVLINK_ATTR_HEALTH_REPORTER:
		return read_reporter(&item->value, ret);
	default:
		return 0;
	}
}

int devlink_health_text(const void *bytes, size_t len, struct buf *ret)
{
	struct nlmsg_bytes list = {bytes, len};
	struct reporter found = {.has_port = false};
	struct nlmsg_attribute item;
	char port[32] = "";
	int more;

	while ((more = nlmsg_next_attribute(&list, &item)) > 0)
		TRY(read_attribute(&item, &found));
	if (more < 0)
		return more;
	if (!*found.bus || !*found.device || !*found.name || !found.has_state)
		return -EBADMSG;
	if (found.has_port)
		(void)snprintf(
			port, sizeof(port), "/%llu", (unsigned long long)found.port);
	return buf_printf(ret, "%s/%s%s %s %s errors %llu recoveries %llu\n", found.bus,
		found.device, port, found.name,
		found.state == STATE_HEALTHY ? "healthy" : "error",
		(unsigned long long)found.errors, (unsigned long long)found.recoveries);
}

/* The name and the type for the next value of a diagnose answer. */
struct walk {
	char name[WORD_MAX];
	uint64_t type;
	struct buf *ret;
};

static int add_value(const struct walk *walk, const struct nlmsg_bytes *from)
{
	char text[WORD_MAX];
	uint64_t value;

	if (walk->type == VALUE_STRING || walk->type == VALUE_NUL_STRING) {
		copy_text(from, text, sizeof(text));
		return buf_printf(walk->ret, "%s: %s\n", walk->name, text);
	}
	/* Binary: a dump, of no use in a line. */
	if (walk->type != VALUE_FLAG && (walk->type < VALUE_U8 || walk->type > VALUE_U64))
		return 0;
	if (!number(from, &value))
		return -EBADMSG;
	if (walk->type == VALUE_FLAG)
		return buf_printf(
			walk->ret, "%s: %s\n", walk->name, value ? "true" : "false");
	return buf_printf(walk->ret, "%s: %llu\n", walk->name, (unsigned long long)value);
}

/* Reads what DEVLINK_ATTR_FMSG holds: a flat list, in which marks begin and end groups. */
static int add_pairs(const struct nlmsg_bytes *from, struct walk *walk)
{
	struct nlmsg_bytes list = *from;
	struct nlmsg_attribute item;
	int more;

	while ((more = nlmsg_next_attribute(&list, &item)) > 0) {
		if (item.type == DEVLINK_ATTR_FMSG_OBJ_NAME)
			copy_text(&item.value, walk->name, sizeof(walk->name));
		else if (item.type == DEVLINK_ATTR_FMSG_OBJ_VALUE_TYPE)
			TRY(number(&item.value, &walk->type) ? 0 : -EBADMSG);
		else if (item.type == DEVLINK_ATTR_FMSG_OBJ_VALUE_DATA)
			TRY(add_value(walk, &item.value));
	}
	return more;
}

int devlink_diagnose_text(const void *bytes, size_t len, struct buf *ret)
{
	struct nlmsg_bytes list = {bytes, len};
	struct walk walk = {.ret = ret};
	struct nlmsg_attribute item;
	int more;

	while ((more = nlmsg_next_attribute(&list, &item)) > 0)
		if (item.type == DEVLINK_ATTR_FMSG)
			TRY(add_pairs(&item.value, &walk));
	return more;
}
