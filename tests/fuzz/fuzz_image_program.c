/* SPDX-License-Identifier: MIT */
/*
 * OCI index and manifest, or what `docker save` wrote, on the way to a program in an
 * image: a line for each file of the archive that is asked for, in turn. Only blobs of
 * the archive are asked for, a bounded number of them, and nothing is published but a
 * program that a layer has.
 */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "kube/images/image_program.h"
#include "fetch/unpack/unpack_member.h"

#define IMAGE "registry.k8s.io/etcd:3.6.5-0"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static const char *next_file, *end_of_files;
static unsigned int read_files, read_layers, renamed;
static bool is_layout; /* else manifest.json may name any member */
static bool is_layout; /* manifest.json may name any member */

static void demand(int holds)
{
	if (!holds)
		abort();
}

/* The working directory, which run.py makes, with an archive that nobody reads. */
static int open_folder(void)
{
	int fd CLEANUP(fd_close) =
		open("images.tar", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	demand(fd >= 0);
	return open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

int fs_open_parent(int dirfd, const char *path, const char **ret_name)
{
	(void)dirfd;
	*ret_name = strrchr(path, '/') + 1;
	return open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* An empty line is a file that is not there. */
int unpack_members(int fd, const char *archive, struct unpack_member *members,
	size_t count, size_t max, struct err *err)
{
	size_t left = (size_t)(end_of_files - next_file);
	const char *stop = left ? memchr(next_file, '\n', left) : NULL;
	size_t part = stop ? (size_t)(stop - next_file) : left;
	const char *name = members[0].name;

	(void)fd, (void)archive, (void)max, (void)err;
	demand(count == 1 && ++read_files < 10);
	if (read_files == 1)
		is_layout = part > 0;
	demand(strcmp(name, "oci-layout") == 0 || strcmp(name, "index.json") == 0 ||
		strcmp(name, "manifest.json") == 0 || !is_layout ||
		(str_has_prefix(name, "blobs/") && !strstr(name, "..") &&
			strspn(name + strlen("blobs/"),
				"0123456789abcdefghijklmnopqrstuvwxyz:/") ==
				strlen(name + strlen("blobs/"))));
	members[0].found = part > 0;
	demand(buf_add(&members[0].bytes, next_file, part) == 0);
	next_file += part + (stop != NULL);
	return 0;
}

/* Found in the third one, or never. */
int unpack_layer_program(const struct sys_ops *sys, const struct unpack_layer *layer,
	int out_fd, uint64_t max, bool *ret_found, struct err *err)
{
	(void)sys, (void)out_fd, (void)max, (void)err;
	demand(layer->layer != NULL && strcmp(layer->program, "etcd") == 0);
	*ret_found = ++read_layers == 3;
	return 0;
}

static int open_write(int dirfd, const char *path, const struct open_how *how)
{
	(void)dirfd, (void)path, (void)how;
	return open("/dev/null", O_WRONLY | O_CLOEXEC);
}

static int chmod_nothing(int fd, mode_t mode)
{
	(void)fd, (void)mode;
	return 0;
}

static int sync_nothing(int fd)
{
	(void)fd;
	return 0;
}

static int unlink_nothing(int dirfd, const char *path, int flags)
{
	(void)dirfd, (void)path, (void)flags;
	return 0;
}

static int rename_nothing(int from_dirfd, const char *from, int to_dirfd, const char *to,
	unsigned int flags)
{
	(void)from_dirfd, (void)from, (void)to_dirfd, (void)flags;
	demand(strcmp(to, "etcd") == 0);
	renamed++;
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	static const struct sys_ops sys = {.open_write = open_write,
		.fchmod = chmod_nothing,
		.fsync = sync_nothing,
		.unlinkat = unlink_nothing,
		.renameat2 = rename_nothing};
	static int folder_fd = -1;
	const struct image_program wanted = {IMAGE, "etcd", "/run/etcd", "amd64", false};
	struct env env = {.sys = &sys};
	struct err err = ERR_INIT;
	int rc;

	if (folder_fd < 0)
		folder_fd = open_folder();
	env.target_fd = folder_fd;
	next_file = (const char *)bytes;
	end_of_files = next_file + len;
	read_files = read_layers = renamed = 0;
	rc = image_program_extract(&env, "/images.tar", &wanted, &err);
	demand(rc == 1 || rc == 0 || (rc == err.code && err.text[0]));
	demand((rc == 0) == (renamed == 1) && (rc != 0 || read_layers == 3));
	for (const char *p = err.text; *p; p++)
		demand(*p >= 0x20 && *p <= 0x7e);
	return 0;
}
