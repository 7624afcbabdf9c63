/* SPDX-License-Identifier: MIT */
/* An archive is an OCI image layout (image-spec: index.json -> index -> manifest ->
 * layers), or what older versions of `docker save` write (manifest.json -> layers). */
#include "kube/images/image_program.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <linux/openat2.h>

#include "base/fs.h"
#include "formats/json.h"
#include "fetch/unpack/unpack_member.h"
#include "kube/images/image_archive.h"
#include "kube/images/image_name.h"

#define JSON_BYTES_MAX (4U * 1024U * 1024U)
#define PROGRAM_BYTES_MAX (512ULL * 1024 * 1024)
/* index.json, the index of an image's platforms, and the manifest: no tool nests deeper.
 */
#define INDEX_DEPTH_MAX 3U

struct lookup {
	const struct env *env;
	const struct image_program *wanted;
	const char *archive;
	int fd;
	char config[256];      /* name of its member; "": none */
	struct strlist layers; /* names of members, in the image's order */
	bool is_foreign;
};

/* 1: there is no such member. */
static int read_json(
	const struct lookup *lookup, const char *name, json_t **ret, struct err *err)
{
	struct unpack_member member = {.name = name};
	int rc;

	rc = unpack_members(lookup->fd, lookup->archive, &member, 1, JSON_BYTES_MAX, err);
	if (rc == 0)
		rc = member.found ? image_archive_json(&member.bytes, name,
					    lookup->archive, ret, err)
				  : 1;
	buf_done(&member.bytes);
	return rc;
}

static int refuse_missing(const struct lookup *lookup, const char *name, struct err *err)
{
	return err_set(err, E_ARCHIVE,
		"'%s' lacks '%.100s' of image '%s'; pull that image again, and save it anew",
		lookup->archive, name, lookup->wanted->image);
}

static int refuse_platform(struct lookup *lookup, struct err *err)
{
	lookup->is_foreign = true;
	return err_set(err, E_ARCHIVE,
		"'%s': image '%s' is not for linux/%s; 'docker pull --platform linux/%s' it, and save it anew",
		lookup->archive, lookup->wanted->image, lookup->wanted->goarch,
		lookup->wanted->goarch);
}

/* "sha256:HEX" -> "blobs/sha256/HEX" (image-layout.md). */
static int blob_name(
	const struct lookup *lookup, const char *digest, char name[128], struct err *err)
{
	const char *hex = strchr(digest, ':');
	char shown[101];

	if (!hex || strlen(digest) > 100 ||
		strspn(digest, "0123456789abcdefghijklmnopqrstuvwxyz:") !=
			strlen(digest)) {
		(void)str_copy(shown, sizeof(shown), digest);
		str_make_printable(shown);
		return err_set(err, E_ARCHIVE, "'%s': '%s' is no digest", lookup->archive,
			shown);
	}
	(void)snprintf(name, 128, "blobs/%.*s/%s", (int)(hex - digest), digest, hex + 1);
	return 0;
}

/* "me/kubelet:1" is "docker.io/me/kubelet:1". */
static bool is_same_image(const char *one, const char *other)
{
	char first[IMAGE_NAME_SIZE], second[IMAGE_NAME_SIZE];

	return strcmp(image_name_normalize(one, first),
		       image_name_normalize(other, second)) == 0;
}

static bool has_name(const json_t *entry, const char *image)
{
	const json_t *notes = json_object_get(entry, "annotations");
	const char *at = strchr(image, '@');

	return (at && strcmp(at + 1, json_text_at(entry, "digest")) == 0) ||
	       is_same_image(json_text_at(notes, "io.containerd.image.name"), image) ||
	       is_same_image(
		       json_text_at(notes, "org.opencontainers.image.ref.name"), image);
}

/* The entry of an index that is for this machine, or NULL. */
static const json_t *choose_platform(const struct lookup *lookup, const json_t *manifests)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(manifests, i, entry)
	{
		const json_t *platform = json_object_get(entry, "platform");

		if (!platform ||
			(strcmp(json_text_at(platform, "architecture"),
				 lookup->wanted->goarch) == 0 &&
				strcmp(json_text_at(platform, "os"), "linux") == 0))
			return entry;
	}
	return NULL;
}

static int list_layers(struct lookup *lookup, const json_t *manifest, struct err *err)
{
	const json_t *entry;
	char name[128];
	size_t i;

	entry = json_object_get(manifest, "config");
	if (entry) {
		TRY(blob_name(lookup, json_text_at(entry, "digest"), name, err));
		(void)str_copy(lookup->config, sizeof(lookup->config), name);
	}
	json_array_foreach(json_object_get(manifest, "layers"), i, entry)
	{
		TRY(blob_name(lookup, json_text_at(entry, "digest"), name, err));
		strlist_add(&lookup->layers, name);
	}
	return 0;
}

/* From an entry of index.json down to the layers. */
static int follow_entry(struct lookup *lookup, const json_t *entry, struct err *err)
{
	json_t *held CLEANUP(json_done) = NULL;

	for (unsigned int depth = 0; depth < INDEX_DEPTH_MAX && entry; depth++) {
		json_t *json = NULL;
		char name[128];
		int rc;

		TRY(blob_name(lookup, json_text_at(entry, "digest"), name, err));
		rc = read_json(lookup, name, &json, err);
		if (rc != 0)
			return rc < 0 ? rc : refuse_missing(lookup, name, err);
		json_done(&held);
		held = json;
		if (json_is_array(json_object_get(json, "layers")))
			return list_layers(lookup, json, err);
		entry = choose_platform(lookup, json_object_get(json, "manifests"));
	}
	return refuse_platform(lookup, err);
}

static int find_in_index(struct lookup *lookup, const json_t *index, struct err *err)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(index, "manifests"), i, entry)
	{
		if (has_name(entry, lookup->wanted->image))
			return follow_entry(lookup, entry, err);
	}
	return 1;
}

static bool has_tag(const json_t *entry, const char *image)
{
	const json_t *tag;
	size_t i;

	json_array_foreach(json_object_get(entry, "RepoTags"), i, tag)
	{
		if (json_is_string(tag) && is_same_image(json_string_value(tag), image))
			return true;
	}
	return false;
}

static int find_in_manifest(struct lookup *lookup, const json_t *list)
{
	const json_t *entry, *layer;
	size_t i, k;

	json_array_foreach(list, i, entry)
	{
		if (!has_tag(entry, lookup->wanted->image))
			continue;
		json_array_foreach(json_object_get(entry, "Layers"), k, layer)
		{
			if (json_is_string(layer))
				strlist_add(&lookup->layers, json_string_value(layer));
		}
		(void)str_copy(lookup->config, sizeof(lookup->config),
			json_text_at(entry, "Config"));
		return 0;
	}
	return 1;
}

/* Lists the layers of the image. 1: the archive does not hold it. */
static int find_layers(struct lookup *lookup, struct err *err)
{
	json_t *json CLEANUP(json_done) = NULL, *layout CLEANUP(json_done) = NULL;
	int rc = read_json(lookup, "oci-layout", &layout, err);

	if (rc < 0)
		return rc;
	rc = read_json(lookup, layout ? "index.json" : "manifest.json", &json, err);
	if (rc != 0)
		return rc;
	return layout ? find_in_index(lookup, json, err) : find_in_manifest(lookup, json);
}

/* The same, and refuses an image for other machines: an index need not say so. */
static int find_image(struct lookup *lookup, struct err *err)
{
	json_t *config CLEANUP(json_done) = NULL;
	const char *arch;
	int rc = find_layers(lookup, err);

	if (rc != 0 || !lookup->config[0])
		return rc;
	rc = read_json(lookup, lookup->config, &config, err);
	if (rc != 0)
		return rc < 0 ? rc : refuse_missing(lookup, lookup->config, err);
	arch = json_text_at(config, "architecture");
	if (*arch && strcmp(arch, lookup->wanted->goarch) != 0)
		return refuse_platform(lookup, err);
	return OOM_IF(lookup->layers.failed, err);
}

bool image_program_is_foreign(int fd, const struct image_program *wanted)
{
	struct lookup lookup = {.wanted = wanted, .archive = "", .fd = fd};

	(void)find_image(&lookup, &(struct err)ERR_INIT);
	strlist_done(&lookup.layers);
	return lookup.is_foreign;
}

int image_program_check(int fd, const char *archive, const struct image_program *wanted,
	const struct strlist *members, struct err *err)
{
	struct lookup lookup = {.wanted = wanted, .archive = archive, .fd = fd};
	int rc = find_image(&lookup, err);

	for (size_t i = 0; rc == 0 && i < lookup.layers.count; i++)
		if (!strlist_has(members, lookup.layers.items[i]))
			rc = refuse_missing(&lookup, lookup.layers.items[i], err);
	strlist_done(&lookup.layers);
	return rc;
}

/* From the uppermost layer that has the program: it hides those below. */
static int write_program(const struct lookup *lookup, int out, struct err *err)
{
	struct strlist hidden CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t i = lookup->layers.count; i-- > 0;) {
		struct unpack_layer layer = {lookup->fd, lookup->archive,
			lookup->layers.items[i], lookup->wanted->program, &hidden};
		bool found = false;
		int rc = unpack_layer_program(
			lookup->env->sys, &layer, out, PROGRAM_BYTES_MAX, &found, err);

		if (rc < 0 || found)
			return rc;
	}
	return err_set(err, E_ARCHIVE,
		"'%s': image '%s' has no program '%s' as a regular file in / or in a folder 'bin'; take another image, or an artifact in its place",
		lookup->archive, lookup->wanted->image, lookup->wanted->program);
}

/* Written under another name and then renamed, so that no partial program is executed. */
static int replace_program(const struct lookup *lookup, struct err *err)
{
	const struct open_how how = {.flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
		.mode = 0755,
		.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
	const struct sys_ops *sys = lookup->env->sys;
	const char *path = lookup->wanted->path, *name;
	int out CLEANUP(fd_close) = -1;
	int dir CLEANUP(fd_close) = fs_open_parent(lookup->env->target_fd, path, &name);
	char temporary[128];

	if (dir < 0)
		return err_errno(err, -dir, "open the folder of '%s'", path);
	(void)snprintf(temporary, sizeof(temporary), "%s.tmp", name);
	if (sys->unlinkat(dir, temporary, 0) < 0 && errno != ENOENT)
		return err_errno(err, errno, "remove '%s.tmp'", path);
	out = sys->open_write(dir, temporary, &how);
	if (out < 0)
		return err_errno(err, errno, "write '%s.tmp'", path);
	TRY(write_program(lookup, out, err));
	if (sys->fchmod(out, 0755) < 0 ||
		(lookup->wanted->stays && sys->fsync(out) < 0) ||
		sys->renameat2(dir, temporary, dir, name, 0) < 0)
		return err_errno(err, errno, "write '%s'", path);
	return 0;
}

int image_program_extract(const struct env *env, const char *archive,
	const struct image_program *wanted, struct err *err)
{
	struct lookup lookup = {.env = env, .wanted = wanted, .archive = archive};
	int fd CLEANUP(fd_close) = fs_open_file(env->target_fd, archive, 0, err);
	int rc;

	if (fd < 0)
		return fd;
	lookup.fd = fd;
	rc = find_image(&lookup, err);
	if (rc == 0)
		rc = replace_program(&lookup, err);
	strlist_done(&lookup.layers);
	return rc;
}
