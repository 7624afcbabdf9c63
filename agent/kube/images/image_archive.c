/* SPDX-License-Identifier: MIT */
/* containerd reads index.json where there is oci-layout, and else manifest.json. The
 * names are those that it gives the images (client/import.go and
 * images/archive/reference.go). */
#include "kube/images/image_archive.h"

#include <string.h>

#include "fetch/unpack/unpack_member.h"
#include "formats/json.h"
#include "kube/images/image_name.h"

#define INDEX_BYTES_MAX (1024U * 1024U)
#define WORD_LEN_MAX 255U

int image_archive_json(const struct buf *text, const char *file, const char *archive,
	json_t **ret, struct err *err)
{
	json_error_t error;

	*ret = json_loadb(buf_text(text), text->len, JSON_REJECT_DUPLICATES, &error);
	if (*ret)
		return 0;
	str_make_printable(error.text);
	return err_set(err, E_ARCHIVE, "'%s' of '%s': line %d: %s", file, archive,
		error.line, error.text);
}

/* Whether text can be a word of the list of images and an argument of `ctr`. */
static bool is_word(const char *text)
{
	static const char characters[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:/@+-";
	size_t len = strlen(text);

	return len && len <= WORD_LEN_MAX && *text != '-' &&
	       strspn(text, characters) == len;
}

/* Pods could not use it. */
static void warn_of_name(const char *path, struct strlist *warnings)
{
	strlist_printf(warnings,
		"'%s': an image in it has no full name and is left out; export it by 'ctr images export' or 'docker save NAME:TAG', or give 'skopeo copy' the name: oci-archive:FILE:NAME:TAG",
		path);
}

static void add_index_images(const json_t *index, const char *path, struct strlist *ret,
	struct strlist *warnings)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(index, "manifests"), i, entry)
	{
		const json_t *notes = json_object_get(entry, "annotations");
		const char *name = json_text_at(notes, "io.containerd.image.name");
		const char *digest = json_text_at(entry, "digest");

		if (!*name)
			name = json_text_at(notes, "org.opencontainers.image.ref.name");
		/* containerd would name a bare tag "import-DATE:TAG". */
		if (!is_word(name) || !strpbrk(name, "/:@") || !is_word(digest))
			warn_of_name(path, warnings);
		else
			strlist_printf(ret, "%s %s", digest, name);
	}
}

static void add_docker_images(const json_t *manifest, const char *path,
	struct strlist *ret, struct strlist *warnings)
{
	const json_t *entry, *tag;
	char name[IMAGE_NAME_SIZE];
	size_t i, k;

	json_array_foreach(manifest, i, entry)
	{
		const json_t *tags = json_object_get(entry, "RepoTags");

		if (!json_array_size(tags))
			warn_of_name(path, warnings);
		json_array_foreach(tags, k, tag)
		{
			const char *text = json_string_value(tag);

			if (text && is_word(text))
				strlist_printf(
					ret, "- %s", image_name_normalize(text, name));
			else
				warn_of_name(path, warnings);
		}
	}
}

int image_archive_parse(const struct buf *index, const struct buf *manifest,
	const char *path, struct strlist *ret, struct strlist *warnings, struct err *err)
{
	json_t *json CLEANUP(json_done) = NULL;
	size_t before = ret->count + warnings->count;

	if (index) {
		TRY(image_archive_json(index, "index.json", path, &json, err));
		add_index_images(json, path, ret, warnings);
	} else if (manifest) {
		TRY(image_archive_json(manifest, "manifest.json", path, &json, err));
		add_docker_images(json, path, ret, warnings);
	} else {
		return err_set(err, E_ARCHIVE,
			"'%s' is no archive of images: at its top is neither manifest.json nor oci-layout with index.json; pack all that is in the image's folder: tar -C FOLDER -cf FILE .",
			path);
	}
	TRY(OOM_IF(ret->failed || warnings->failed, err));
	if (ret->count + warnings->count == before)
		return err_set(err, E_ARCHIVE, "'%s' holds no image", path);
	return 0;
}

int image_archive_names(int fd, const char *path, struct strlist *ret,
	struct strlist *warnings, struct err *err)
{
	struct unpack_member members[] = {{.name = "index.json"},
		{.name = "manifest.json"}, {.name = "oci-layout"}};
	struct unpack_member *top;
	int rc = unpack_members(
		fd, path, members, ARRAY_LEN(members), INDEX_BYTES_MAX, err);

	top = members[2].found ? &members[0] : &members[1];
	if (rc == 0)
		rc = image_archive_parse(
			top->found && members[2].found ? &top->bytes : NULL,
			top->found && !members[2].found ? &top->bytes : NULL, path, ret,
			warnings, err);
	for (size_t i = 0; i < ARRAY_LEN(members); i++)
		buf_done(&members[i].bytes);
	return rc;
}
