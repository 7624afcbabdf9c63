/* SPDX-License-Identifier: MIT */
/* The package names of the boot server's distribution. */
#include <fcntl.h>
#include <string.h>

#include "role/role_decode.h"
#include "site/site.h"

enum family { DEBIAN, FEDORA, SUSE, ARCH, ALPINE, FAMILIES };

static const struct {
	const char *ids; /* in ID or ID_LIKE of os-release(5) */
	const char *command;
} families[FAMILIES] = {{"debian ubuntu", "apt install"},
	{"fedora rhel centos", "dnf install"}, {"suse opensuse sles", "zypper install"},
	{"arch", "pacman -S"}, {"alpine", "apk add"}};

/* Other packages have the same name everywhere. */
static const char *const names[][FAMILIES] = {
	{"dnsmasq-base", "dnsmasq", "dnsmasq", "dnsmasq", "dnsmasq"},
	{"ipxe", "ipxe-bootimgs-x86", "ipxe-bootimgs", "ipxe", "ipxe"},
	{"python3", "python3", "python3", "python", "python3"},
	{"qemu-utils", "qemu-img", "qemu-tools", "qemu-img", "qemu-img"},
};

static enum family find_family(void)
{
	int fd CLEANUP(fd_close) = open("/etc/os-release", O_RDONLY | O_CLOEXEC);
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	IGNORE_RESULT(fs_read_fd(fd, "os-release", FS_TEXT_MAX, &text, NULL));
	for (char *rest = text.bytes, *line; (line = strsep(&rest, "\n"));) {
		if (!role_has_word("ID ID_LIKE", strsep(&line, "=")))
			continue;
		for (const char *id; (id = strsep(&line, " \"'"));)
			for (enum family family = 0; family < FAMILIES; family++)
				if (role_has_word(families[family].ids, id))
					return family;
	}
	return FAMILIES;
}

struct str_path site_install_command(const char *packages)
{
	const enum family family = find_family();
	struct str_path command =
		str_path("%s", family < FAMILIES ? families[family].command : "install");
	struct str_path list = str_path("%s", packages);

	/* The netboot kernel has Debian's signature, which only Debian's shim accepts. */
	if (family != DEBIAN && str_has_suffix(packages, "-signed"))
		return str_path("extract it from Debian's package %s", packages);
	for (char *rest = list.text; rest;) {
		const char *name = strsep(&rest, " ");

		for (size_t i = 0; i < ARRAY_LEN(names); i++)
			if (strcmp(names[i][DEBIAN], name) == 0)
				name = names[i][family < FAMILIES ? family : ALPINE];
		command = str_path("%s %s", command.text, name);
	}
	return command;
}
