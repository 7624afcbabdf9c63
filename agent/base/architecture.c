/* SPDX-License-Identifier: MIT */
#include "base/architecture.h"

#include <elf.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/le.h"

/* Files in tar archives and in file systems begin at a multiple of this. */
#define BLOCK 512U
#define FOREIGN_MAJORITY 10U

const struct architecture architectures[ARCH_COUNT] = {ARCH_ROWS};

const struct architecture *architecture_find(const char *name)
{
	for (size_t i = 0; name && i < ARCH_COUNT; i++)
		if (strcasecmp(name, architectures[i].go) == 0 ||
			strcasecmp(name, architectures[i].machine) == 0 ||
			strcasecmp(name, architectures[i].name) == 0)
			return &architectures[i];
	return NULL;
}

bool architecture_is_named(const struct architecture *arch, const char *text)
{
	return strstr(text, arch->go) || strstr(text, arch->machine);
}

/* An image's configuration names its architecture. An index also names those that the archive lacks. */
static bool is_for(
	const struct architecture *arch, const unsigned char *block, size_t len)
{
	char member[48];

	if (memcmp(block, ELFMAG, SELFMAG) == 0)
		return le_read(block + offsetof(Elf64_Ehdr, e_machine), 2) == arch->elf;
	(void)snprintf(member, sizeof(member), "\"architecture\":\"%s\"", arch->go);
	return memmem(block, len, member, strlen(member)) &&
	       !memmem(block, len, "\"platform\"", strlen("\"platform\""));
}

void architecture_count(
	struct architecture_census *census, const unsigned char *bytes, size_t len)
{
	for (size_t at = 0; at + sizeof(Elf64_Ehdr) <= len; at += BLOCK) {
		if (bytes[at] != ELFMAG0 && bytes[at] != '{')
			continue;
		for (size_t i = 0; i < ARCH_COUNT; i++)
			census->counts[i] += is_for(&architectures[i], bytes + at,
				len - at < BLOCK ? len - at : BLOCK);
	}
}

const struct architecture *architecture_find_foreign(
	const struct architecture_census *census)
{
	for (size_t i = 0; i < ARCH_COUNT; i++)
		if (census->counts[i] > FOREIGN_MAJORITY * census->counts[ARCH_INDEX])
			return &architectures[i];
	return NULL;
}
