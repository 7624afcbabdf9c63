/* SPDX-License-Identifier: MIT */
#include "base/random.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "base/str.h"

int random_bytes(void *ret, size_t len, struct err *err)
{
	return getrandom(ret, len, 0) < 0 ? err_errno(err, errno, "get random bytes") : 0;
}

int random_hex(char *ret, size_t size, struct err *err)
{
	uint8_t bytes[32];
	char hex[65];

	TRY(random_bytes(bytes, sizeof(bytes), err));
	str_hex32(bytes, hex);
	(void)str_copy(ret, size, hex);
	return 0;
}

int random_uuid(char ret[37], struct err *err)
{
	uint8_t bytes[16];

	TRY(random_bytes(bytes, sizeof(bytes), err));
	uuid_format(bytes, ret);
	return 0;
}

void uuid_format(const uint8_t bytes[16], char ret[37])
{
	uint8_t padded[32] = {0};
	char hex[65];

	str_hex32(memcpy(padded, bytes, 16), hex);
	(void)snprintf(ret, 37, "%.8s-%.4s-%.4s-%.4s-%.12s", hex, hex + 8, hex + 12,
		hex + 16, hex + 20);
}
