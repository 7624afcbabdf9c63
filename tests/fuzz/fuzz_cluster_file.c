/* SPDX-License-Identifier: MIT */
/* The input as an inventory, as the notes in one, as an SSH key, and as a cluster file to which a machine is added. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "kube/pki/ssh_key.h"
#include "role/cluster_document.h"
#include "role/rack/append.h"
#include "role/tree/text.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static int read_inventory(const void *context, const char *name UNUSED, struct buf *ret,
	struct err *err UNUSED)
{
	const struct buf *text = context;

	return buf_add(ret, buf_text(text), text->len);
}

/* Returns the number of machines, or -1. ret_warnings may be NULL. */
static int load(const struct buf *text, const struct buf *inventory, size_t *ret_warnings)
{
	static struct role_mistakes mistakes;
	struct cluster_document document CLEANUP(cluster_document_done) = {.name = NULL};
	const struct cluster_source source = {
		buf_text(text), text->len, read_inventory, inventory};
	struct err err = ERR_INIT;

	if (cluster_document_load(&source, &document, &mistakes, &err) == 0) {
		if (ret_warnings)
			*ret_warnings = document.warnings.count;
		return (int)document.machine_count;
	}
	if (!mistakes.count || !mistakes.items[0].line || !mistakes.items[0].column)
		abort();
	return -1;
}

/* Whatever the notes of a row are, the row is read, or a message follows the warning about that column. */
static void check_notes(const char *notes)
{
	struct buf sheet CLEANUP(buf_done) = BUF_INIT;
	size_t warnings = 0;
	int rows = 0, count;

	buf_add_str(&sheet, "name,serial,notes\n");
	for (; *notes && rows < 8; notes += strspn(notes, "\r\n"), rows++) {
		const size_t len = strcspn(notes, "\r\n");

		buf_printf(&sheet, "m%d,CZ%d,%.*s\n", rows, rows, (int)len, notes);
		notes += len;
	}
	count = load(BUF_OF("{inventory: a}"), &sheet, &warnings);
	if (count >= 0 && count != rows && warnings < 2)
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	json_t *machines CLEANUP(json_done) = json_pack(
		"[{s:s, s:{s:s}}]", "name", "added", "match", "serial", "added");
	struct buf text CLEANUP(buf_done) = BUF_INIT, edited CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;
	int before, after;

	if (buf_add(&text, bytes, len) < 0 || text_decode_utf16(&text) < 0)
		abort();
	IGNORE_RESULT(ssh_key_is_intact(buf_text(&text)));
	(void)load(BUF_OF("{inventory: a, groups: {g: {}}}"), &text, NULL);
	check_notes(buf_text(&text));
	before = load(&text, BUF_OF("name,mac"), NULL);
	if (before < 0 || cluster_append_machines(&text, machines, &edited, &err) < 0)
		return 0;
	after = load(&edited, BUF_OF("name,mac"), NULL);
	if (after >= 0 && after != before + 1)
		abort();
	return 0;
}
