/* SPDX-License-Identifier: MIT */
/* The files are read together with the cluster file, so that a later edit cannot break the renewal of its roles. */
#include "role/config/configuration.h"

#include <errno.h>
#include <string.h>

#include "role/role_decode.h"
#include "role/role_mistake.h"
#include "role/role_tree.h"

#define FILE_BYTES_MAX 65536U
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

struct buf configuration_password(const char *text)
{
	return *BUF_VIEW(text, strcspn(text, "\r\n"));
}

static const char *find_problem(const char *key, const struct buf *text)
{
	const struct buf password = configuration_password(buf_text(text));
	const char *rest = password.bytes + password.len;

	if (!text->len)
		return "the file is empty";
	if (text->len > FILE_BYTES_MAX || strlen(text->bytes) != text->len)
		return "it must be a text file of at most 64 KiB";
	if (strcmp(key, "caFile") == 0 &&
		(!strstr(text->bytes, "-----BEGIN CERTIFICATE-----") ||
			strstr(text->bytes, "PRIVATE KEY")))
		return "the file must have PEM certificates, and no private key";
	if (strcmp(key, "passwordFile") == 0 &&
		(!password.len || rest[strspn(rest, "\r\n")]))
		return "the file must have one line, with the password";
	return NULL;
}

static void read_files(const struct cluster_source *source, const struct tree_node *list,
	struct cluster_document *document, struct role_mistakes *mistakes)
{
	for (const struct tree_node *item = list ? list->first : NULL; item;
		item = item->next)
		for (const struct tree_node *entry = item->first; entry;
			entry = entry->next) {
			struct buf text CLEANUP(buf_done) = BUF_INIT;
			struct err err = {.text = "it cannot be read here"};
			const char *problem = err.text;

			if (!role_has_word("file caFile passwordFile", entry->key))
				continue;
			if (source->read && source->read(source->context, entry->text,
						    &text, &err) == 0)
				problem = find_problem(entry->key, &text);
			if (problem)
				role_mistake_add(mistakes, entry->place, "'%s': %s",
					entry->key, problem);
			strlist_add(&document->file_names, entry->text);
			strlist_add(&document->file_texts,
				buf_text(&text) +
					(str_has_prefix(buf_text(&text), BYTE_ORDER_MARK)
							? strlen(BYTE_ORDER_MARK)
							: 0));
		}
}

int configuration_complete(const struct cluster_source *source,
	struct cluster_document *document, struct role_mistakes *mistakes)
{
	const struct tree_node *root = document->tree.root;

	if (document->cilium.present || document->calico.present)
		document->shared.addons.flannel = false;
	if (document->cilium.present &&
		!tree_child(tree_child(root, "addons"), "kubeProxy"))
		document->shared.addons.kube_proxy = false;
	for (const struct tree_node *section = root->first; section;
		section = section->next)
		if (role_has_word(CONFIGURATION_COMPONENTS, section->key))
			read_files(
				source, tree_child(section, "files"), document, mistakes);
	read_files(source, tree_child(root, "registries"), document, mistakes);
	return document->file_names.failed || document->file_texts.failed ? -ENOMEM : 0;
}

const char *configuration_file(const struct cluster_document *document, const char *name)
{
	for (size_t i = 0; i < document->file_names.count; i++)
		if (strcmp(document->file_names.items[i], name) == 0)
			return document->file_texts.items[i];
	return "";
}
