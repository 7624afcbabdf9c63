/* SPDX-License-Identifier: MIT */
#include "role/role_value.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/architecture.h"
#include "base/str.h"

#define DIGITS "0123456789"
#define HEX DIGITS "abcdefABCDEF"
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define ALNUM DIGITS LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* All of text is of these bytes, and it is min to max bytes long. */
static bool is_made_of(const char *text, const char *bytes, size_t min, size_t max)
{
	size_t len = strlen(text);

	return len >= min && len <= max && strspn(text, bytes) == len;
}

/* Each character of text is that of form, where h is any hex digit and d any digit. */
static bool has_form(const char *text, const char *form)
{
	for (; *form; text++, form++)
		if (*form == 'h'       ? !*text || !strchr(HEX, *text)
			: *form == 'd' ? !*text || !strchr(DIGITS, *text)
				       : *text != *form)
			return false;
	return !*text;
}

/* [-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)? */
static bool is_float(const char *text)
{
	size_t whole;

	if (*text == '-' || *text == '+')
		text++;
	whole = strspn(text, DIGITS);
	text += whole;
	if (*text == '.') {
		size_t fraction = strspn(text + 1, DIGITS);

		if (!whole && !fraction)
			return false;
		text += 1 + fraction;
	} else if (!whole) {
		return false;
	}
	if (*text == 'e' || *text == 'E') {
		text++;
		if (*text == '-' || *text == '+')
			text++;
		if (!*text)
			return false;
		text += strspn(text, DIGITS);
	}
	return !*text;
}

static bool is_special_float(const char *text)
{
	static const char *const nan[] = {".nan", ".NaN", ".NAN"};
	static const char *const inf[] = {".inf", ".Inf", ".INF"};

	if (str_equals_any(text, nan, ARRAY_LEN(nan)))
		return true;
	return str_equals_any(text + (*text == '-' || *text == '+'), inf, ARRAY_LEN(inf));
}

static bool is_int(const char *text)
{
	if (str_has_prefix(text, "0x"))
		return is_made_of(text + 2, HEX, 1, SIZE_MAX);
	if (str_has_prefix(text, "0o"))
		return is_made_of(text + 2, "01234567", 1, SIZE_MAX);
	return is_made_of(text + (*text == '-' || *text == '+'), DIGITS, 1, SIZE_MAX);
}

enum value_kind value_kind_of(const char *text)
{
	static const char *const nulls[] = {"", "~", "null", "Null", "NULL"};
	static const char *const bools[] = {
		"true", "True", "TRUE", "false", "False", "FALSE"};

	if (str_equals_any(text, nulls, ARRAY_LEN(nulls)))
		return VALUE_NULL;
	if (str_equals_any(text, bools, ARRAY_LEN(bools)))
		return VALUE_BOOL;
	if (is_int(text))
		return VALUE_INT;
	return is_float(text) || is_special_float(text) ? VALUE_FLOAT : VALUE_TEXT;
}

bool value_parse_mode(const char *text, unsigned int *ret)
{
	if (text[0] != '0' || !is_made_of(text, "01234567", 4, 4))
		return false;
	*ret = (unsigned int)strtoul(text, NULL, 8);
	return true;
}

/* Proleptic Gregorian day number since 1970-01-01; the year begins in March, so that the
 * leap day is its last. */
static int64_t days_since_epoch(unsigned int year, unsigned int month, unsigned int day)
{
	unsigned int y = month > 2 ? year : year - 1;
	unsigned int day_of_year =
		(153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1;

	return (int64_t)y * 365 + y / 4 - y / 100 + y / 400 + day_of_year - 719468;
}

static unsigned int days_of_month(unsigned int year, unsigned int month)
{
	static const unsigned char days[] = {
		31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
	bool leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);

	return days[month - 1] + (month == 2 && leap ? 1U : 0U);
}

/* What follows the seconds in RFC 3339 or ISO 8601: an optional fraction, then Z or an offset. */
static bool parse_offset(const char *text, int64_t *ret_s)
{
	unsigned int hours = 0, minutes = 0;

	if ((*text == '.' || *text == ',') && strspn(text + 1, DIGITS))
		text += 1 + strspn(text + 1, DIGITS);
	text += *text == ' ';
	if ((*text == '+' || *text == '-') &&
		(has_form(text + 1, "dd:dd") || has_form(text + 1, "dddd") ||
			has_form(text + 1, "dd")))
		(void)sscanf(text + 1, text[3] == ':' ? "%2u:%2u" : "%2u%2u", &hours,
			&minutes);
	else if (!has_form(text, "Z") && !has_form(text, "z"))
		return false;
	*ret_s = (*text == '-' ? -60 : 60) * (int64_t)(hours * 60 + minutes);
	return hours < 24 && minutes < 60;
}

bool value_parse_time(const char *text, int64_t *ret)
{
	unsigned int year, month, day, hour, minute, second;
	char local[20] = "";
	int64_t offset_s;

	(void)str_copy(local, sizeof(local), text);
	if (local[10] == ' ' || local[10] == 't')
		local[10] = 'T';
	if (!has_form(local, "dddd-dd-ddTdd:dd:dd") ||
		!parse_offset(text + 19, &offset_s) ||
		sscanf(local, "%4u-%2u-%2uT%2u:%2u:%2u", &year, &month, &day, &hour,
			&minute, &second) != 6 ||
		year < 1970 || month < 1 || month > 12 || day < 1 ||
		day > days_of_month(year, month) || hour > 23 || minute > 59 ||
		second > 59)
		return false;
	*ret = days_since_epoch(year, month, day) * 86400 + hour * 3600 + minute * 60 +
	       second - offset_s;
	return true;
}

const char *value_uuid(const char *text)
{
	return has_form(text, "hhhhhhhh-hhhh-hhhh-hhhh-hhhhhhhhhhhh")
		       ? NULL
		       : "a UUID like 4c4c4544-0042-3510-8052-b4c04f4a4d31";
}

const char *value_mac(const char *text)
{
	return has_form(text, "hh:hh:hh:hh:hh:hh")
		       ? NULL
		       : "a MAC address like 52:54:00:12:34:56";
}

const char *value_sha256(const char *text)
{
	return is_made_of(text, HEX, 64, 64)
		       ? NULL
		       : "a SHA-256: the 64 hex digits alone that sha256sum prints";
}

const char *value_disk_hash(const char *text)
{
	return is_made_of(text, HEX, 16, 16)
		       ? NULL
		       : "the 16 hex digits that the machine shows when it boots without this key";
}

/* A key begins with the length of its type, whose first three bytes are 0 (RFC 4253 6.6). */
const char *value_ssh_key(const char *text)
{
	if (str_has_suffix(text, ".pub") && !strchr(text, ' '))
		return "the line that is in the .pub file, not the file's name";
	return !value_line(text) && strstr(text, " AAAA")
		       ? NULL
		       : "a public key in one line, as ~/.ssh/id_ed25519.pub has it";
}

const char *value_ca_hash(const char *text)
{
	if (str_has_prefix(text, "sha256:") && !value_sha256(text + 7))
		return NULL;
	return "'sha256:' and 64 hex digits, as kubeadm prints it";
}

const char *value_fs_id(const char *text)
{
	return is_made_of(text, HEX "-", 1, 36)
		       ? NULL
		       : "hex digits and hyphens, as findmnt -no UUID,PARTUUID / prints";
}

/* Printable ASCII without space. */
static bool is_graphic(const char *text, size_t max)
{
	size_t len = strlen(text);

	for (const char *p = text; *p; p++)
		if (*p <= 0x20 || *p > 0x7e)
			return false;
	return len && len <= max;
}

/* A path, or device-mapper's name with its doubled hyphens, is the name of no volume. */
const char *value_lv(const char *text)
{
	const char *slash = strchr(text, '/');

	return is_graphic(text, 79) && slash && slash != text && slash[1] &&
			       !strchr(slash + 1, '/')
		       ? NULL
		       : "VG/LV as lvs prints them, like ubuntu-vg/ubuntu-lv";
}

const char *value_disk_id(const char *text)
{
	return is_graphic(text, 79) ? NULL
				    : "1 to 79 printable ASCII characters, no space";
}

const char *value_by_path(const char *text)
{
	if (is_made_of(text, ALNUM "._:+@,-", 1, 127))
		return NULL;
	return "a name in /dev/disk/by-path, without the directory";
}

/* Behind 1 to 5 digits, or NULL. */
static const char *skip_number(const char *text)
{
	size_t len = text ? strspn(text, DIGITS) : 0;

	return len && len <= 5 ? text + len : NULL;
}

const char *value_version(const char *text)
{
	const char *rest = skip_number(text + (str_has_prefix(text, ">= ") ? 3 : 0));

	rest = rest && *rest == '.' ? skip_number(rest + 1) : NULL;
	if (rest && *rest == '.')
		rest = skip_number(rest + 1);
	/* What distributors add: -45, -300.el9, +deb13-amd64 */
	if (rest && *rest && strchr("-+", *rest) &&
		is_made_of(rest + 1, ALNUM "._+~-", 1, 64) &&
		(!str_has_prefix(rest, "-rc") || skip_number(rest + 3)))
		return NULL;
	return rest && !*rest
		       ? NULL
		       : "a kernel version like \"4.8\", \"6.8-rc3\", \"6.8.0-45\" or \">= 6.12.1\"";
}

static const char *const nic_drivers[] = {
	"tg3", "bnx2", "bnx2x", "bnxt_en", "bnge", "b44"};

static bool is_driver(const char *text, size_t len)
{
	for (size_t i = 0; i < ARRAY_LEN(nic_drivers); i++)
		if (strlen(nic_drivers[i]) == len &&
			strncmp(nic_drivers[i], text, len) == 0)
			return true;
	return false;
}

const char *value_driver(const char *text)
{
	return is_driver(text, strlen(text))
		       ? NULL
		       : "a driver of Broadcom NICs: tg3, bnx2, bnx2x, bnxt_en, bnge, b44";
}

/* Behind two to five numbers with dots between them, or NULL. */
static const char *skip_dotted(const char *text)
{
	const char *rest = skip_number(text);
	int numbers = 1;

	while (rest && *rest == '.' && rest[1] != '*' && numbers++ < 6)
		rest = skip_number(rest + 1);
	return rest && numbers <= 5 ? rest : NULL;
}

const char *value_firmware_rule(const char *text)
{
	const char *rest = str_has_prefix(text, ">= ") ? skip_dotted(text + 3) : NULL;

	return rest && !*rest ? NULL : "a least version like \">= 218.0\"";
}

const char *value_denied_firmware(const char *text)
{
	size_t len = strcspn(text, " ");
	const char *rest =
		is_driver(text, len) && text[len] ? skip_dotted(text + len + 1) : NULL;

	return rest && (!*rest || strcmp(rest, ".*") == 0)
		       ? NULL
		       : "driver and version, like \"bnxt_en 214.0.194.0\" or \"bnxt_en 214.0.*\"";
}

/* Components are not empty, not . or .., and at most 255 bytes (NAME_MAX). */
static bool is_normalized(const char *path)
{
	while (*path == '/') {
		size_t len = strcspn(path + 1, "/");
		const char *name = path + 1;

		if (!len || len > 255 || (len == 1 && name[0] == '.') ||
			(len == 2 && name[0] == '.' && name[1] == '.'))
			return false;
		path += 1 + len;
	}
	return !*path;
}

const char *value_path(const char *text)
{
	static const char *const volatile_dirs[] = {
		"/proc", "/sys", "/dev", "/run", "/var/run"};

	if (strlen(text) > 1023)
		return "a path of at most 1023 bytes";
	if (*text != '/' || !is_normalized(text))
		return "an absolute path of the installed OS, without '//', '.', '..' and a '/' at the end";
	for (size_t i = 0; i < ARRAY_LEN(volatile_dirs); i++)
		if (str_is_beneath(text, volatile_dirs[i]))
			return "a path on disk: /proc, /sys, /dev, /run and /var/run do not last";
	return NULL;
}

const char *value_word_path(const char *text)
{
	return strpbrk(text, " \"'\\$%")
		       ? "a path without blanks, quotes, '\\', '$' and '%'"
		       : value_path(text);
}

const char *value_unit(const char *text)
{
	static const char *const types[] = {".service", ".socket", ".timer", ".path",
		".mount", ".automount", ".swap", ".target", ".slice"};
	size_t len = strlen(text);

	if (is_made_of(text, ALNUM ":_.\\@-", 1, 255) && *text != '.' && *text != '@')
		for (size_t i = 0; i < ARRAY_LEN(types); i++)
			if (len > strlen(types[i]) && str_has_suffix(text, types[i]))
				return NULL;
	return "a systemd unit: NAME.service, .socket, .timer, .path, .mount, .automount, .swap, .target or .slice";
}

/* sysctl.d(5): dots or slashes between the parts. At least two parts. */
const char *value_sysctl_key(const char *text)
{
	size_t parts = 0;

	if (strlen(text) <= 255) {
		const char *p = text;

		while (true) {
			size_t len = strspn(p, ALNUM "_-");

			if (!len)
				break;
			parts++;
			p += len;
			if (!*p && parts > 1)
				return NULL;
			if (*p != '.' && *p != '/')
				break;
			p++;
		}
	}
	return "a sysctl like net.ipv4.ip_forward";
}

const char *value_module(const char *text)
{
	return is_made_of(text, ALNUM "_-", 1, 55) ? NULL : "the name of a kernel module";
}

const char *value_boot_words(const char *text)
{
	return is_made_of(text, ALNUM " _-.,:=/@%+[]", 1, 1023)
		       ? NULL
		       : "1 to 1023 letters, digits, blanks and _-.,:=/@%+[]";
}

const char *value_cmdline(const char *text)
{
	size_t len = strlen(text);

	for (const char *p = text; *p; p++)
		if (*p < 0x20 || *p > 0x7e)
			return "one line of printable ASCII";
	/* COMMAND_LINE_SIZE of x86 and arm64, with the NUL */
	return len && len <= 2047 ? NULL : "1 to 2047 bytes";
}

const char *value_architecture(const char *text)
{
	return architecture_find(text) ? NULL : ARCH_CHOICES;
}

const char *value_word(const char *text)
{
	if (is_made_of(text, LOWER DIGITS "-", 1, 63) && *text != '-')
		return NULL;
	return "a name of a-z, 0-9 and hyphens";
}

const char *value_image(const char *text)
{
	if (is_made_of(text, ALNUM "._:/@-", 1, 255) && strchr(ALNUM, *text))
		return NULL;
	return "an image reference like registry.k8s.io/pause:3.10";
}

const char *value_text(const char *text)
{
	size_t len = strlen(text);

	return len && len <= 255 ? NULL : "1 to 255 bytes long";
}

const char *value_line(const char *text)
{
	return strlen(text) <= 4095 ? NULL : "at most 4095 bytes long";
}

/* PEM labels, RFC 7468 10 and 11, and OpenSSL's and OpenSSH's own. */
const char *value_content(const char *text)
{
	for (const char *p = text; (p = strstr(p, "-----BEGIN ")) != NULL; p++) {
		size_t len = strspn(p + 11, ALNUM " ");

		if (len >= 11 && strncmp(p + 11 + len - 11, "PRIVATE KEY", 11) == 0 &&
			str_has_prefix(p + 11 + len, "-----"))
			return "free of private keys; secrets do not belong into a role, deliver them as cluster.credential does";
	}
	return NULL;
}
