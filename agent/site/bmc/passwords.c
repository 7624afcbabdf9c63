/* SPDX-License-Identifier: MIT */
/* The file with the BMCs' passwords. Only the children read it, so `serve` itself never holds a password. */
#include "site/bmc/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "role/tree/text.h"
#include "site/site.h"

#define SPACES " \t"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

bool bmc_find_passwords(const struct site *site, char ret[PATH_MAX])
{
	const char *directory = getenv("CREDENTIALS_DIRECTORY");

	if (directory && str_copy(ret, PATH_MAX, PATH("%s/promenade.bmc", directory)) &&
		access(ret, F_OK) == 0)
		return true;
	site_path_beside(site, site->document.serve.bmc_credentials, ret);
	return false;
}

/* As for other settings, the machine's own line wins, and then its last group. */
static size_t rank_of(const char *name, const struct cluster_machine *machine)
{
	if (strcasecmp(name, machine->name) == 0)
		return SIZE_MAX;
	for (size_t i = machine->groups.count; i > 0; i--)
		if (strcmp(name, machine->groups.items[i - 1]) == 0)
			return i + 1;
	return strcmp(name, "*") == 0;
}

static char *next_word(char **rest)
{
	char *word = strsep(rest, SPACES);

	if (*rest)
		*rest += strspn(*rest, SPACES);
	return word;
}

int bmc_parse_login(const char *text, const struct cluster_machine *machine,
	struct bmc_login *ret, struct err *err)
{
	char *copy CLEANUP(secret_text_free) = strdup(
		text +
		(str_has_prefix(text, BYTE_ORDER_MARK) ? strlen(BYTE_ORDER_MARK) : 0));
	const char *separator = strchr(text, '\n') ? "\n" : "\r";
	size_t best = 0, number = 0;

	TRY(OOM_IF(!copy, err));
	for (char *rest = copy, *line; (line = strsep(&rest, separator));) {
		const char *name, *user;
		size_t rank;

		number++;
		line[strcspn(line, "\r")] = '\0';
		line += strspn(line, SPACES);
		if (!*line || *line == '#')
			continue;
		name = next_word(&line);
		rank = rank_of(name, machine);
		user = next_word(&line);
		if (!line || !*line || strchr(user, ':') ||
			(name[1] && strpbrk(name, "*?:,;=")))
			return err_set(err, E_FORMAT,
				"line %zu is not NAME USER PASSWORD", number);
		if (!rank || rank < best)
			continue;
		if (rank == best)
			return err_set(err, E_FORMAT, "line %zu repeats a name", number);
		if (!str_copy(ret->user, sizeof(ret->user), user) ||
			!str_copy(ret->password, sizeof(ret->password), line))
			return err_set(err, E_FORMAT,
				"line %zu has a user of more than 63 bytes, or a password of more than 255",
				number);
		best = rank;
		ret->line = number;
	}
	return best ? 0
		    : err_set(err, E_NOT_FOUND,
			      "no line begins with this machine's name, one of its groups, or *");
}

int bmc_read_login(struct bmc *bmc, struct err *err)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	char path[PATH_MAX];
	const bool is_credential = bmc_find_passwords(bmc->site, path);
	int fd CLEANUP(fd_close) =
		open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	struct stat status;

	if (fd < 0 || fstat(fd, &status) < 0)
		return err_errno(err, errno, "open '%s'", path);
	/* systemd may grant access to a credential with an ACL, which shows as group access. */
	if (!S_ISREG(status.st_mode) || (!is_credential && (status.st_mode & 077)))
		return err_set(err, E_TRUST,
			"'%s' must be a file that only its owner can access: run 'chmod 600' on it",
			path);
	TRY(fs_read_fd(fd, path, FS_TEXT_MAX, &text, err));
	TRY(OOM_IF(text_decode_utf16(&text) < 0, err));
	return bmc_parse_login(buf_text(&text), bmc->machine, &bmc->login, err) < 0
		       ? err_wrap(err, "'%s'", path)
		       : 0;
}
