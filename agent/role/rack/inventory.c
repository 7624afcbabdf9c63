/* SPDX-License-Identifier: MIT */
#include "role/rack/inventory.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "role/rack/csv.h"
#include "role/role_decode.h"
#include "role/role_value.h"

#define TITLE_LINES_MAX 50U

enum column {
	COLUMN_NAME,
	COLUMN_ROLE,
	COLUMN_ADDRESS,
	COLUMN_GROUPS,
	COLUMN_DESTROY,
	COLUMN_BMC,
	COLUMN_MAC,
	COLUMN_SERIAL,
	COLUMN_UUID,
	COLUMNS
};

/* Headings are compared as fold() makes them. */
static const struct {
	const char *key, *headings;
} columns[COLUMNS] = {
	[COLUMN_NAME] = {"name",
		"name hostname host machine machinename node nodename servername"},
	[COLUMN_ROLE] = {"role", "role"},
	[COLUMN_ADDRESS] = {"advertiseAddress", "advertiseaddress"},
	[COLUMN_GROUPS] = {"groups", "groups group"},
	[COLUMN_DESTROY] = {"destroy", "destroy"},
	[COLUMN_BMC] = {"bmc", "bmc bmcurl bmcaddress bmcip"},
	[COLUMN_MAC] = {"mac", "mac macaddress macaddr bootmac pxemac"},
	[COLUMN_SERIAL] = {"serial", "serial serialnumber serialno sn servicetag"},
	[COLUMN_UUID] = {"uuid", "uuid systemuuid"},
};

struct sheet {
	struct csv csv;
	struct strlist row;
	struct role_place place;   /* of the row */
	size_t positions[COLUMNS]; /* from 1; 0: there is no such column */
	size_t width;
	const char *repeated; /* a key that two columns have */
	char ignored[160];
	struct tree *tree;
	struct role_mistakes *mistakes;
};

static void sheet_done(struct sheet *sheet)
{
	strlist_done(&sheet->row);
}

/* Keeps only the letters and digits, in lower case. */
static const char *fold(const char *text, char ret[32])
{
	size_t len = 0;

	for (; *text && len < 31; text++)
		if (isalnum((unsigned char)*text))
			ret[len++] = (char)tolower((unsigned char)*text);
	ret[len] = '\0';
	return ret;
}

static int next_row(struct sheet *sheet)
{
	sheet->place.line = sheet->csv.line;
	return csv_next(&sheet->csv, &sheet->row);
}

static bool take_columns(struct sheet *sheet, bool with_bmc)
{
	size_t *at = memset(sheet->positions, 0, sizeof(sheet->positions));
	char word[32];

	sheet->width = sheet->row.count;
	sheet->repeated = NULL;
	*sheet->ignored = '\0';
	for (size_t i = 0; i < sheet->row.count; i++) {
		size_t column = 0;

		(void)fold(sheet->row.items[i], word);
		while (column < COLUMNS &&
			(!role_has_word(columns[column].headings, word) ||
				(column == COLUMN_BMC && !with_bmc)))
			column++;
		if (column < COLUMNS && at[column])
			sheet->repeated = columns[column].key;
		else if (column < COLUMNS)
			at[column] = i + 1;
		else if (*word)
			role_list_add(sheet->ignored, sizeof(sheet->ignored),
				role_show(sheet->row.items[i]).text);
	}
	return at[COLUMN_NAME] &&
	       (at[COLUMN_BMC] || at[COLUMN_MAC] || at[COLUMN_SERIAL] || at[COLUMN_UUID]);
}

/* Many sheets list the BMCs just for reference. That column counts if the cluster file configures BMCs, or if there is no other. */
static bool take_header(struct sheet *sheet)
{
	const struct tree_node *root = sheet->tree->root;
	const bool is_wanted = tree_child(tree_child(root, "defaults"), "bmc") ||
			       tree_child(tree_child(root, "serve"), "bmc");

	return take_columns(sheet, is_wanted) || take_columns(sheet, true);
}

static bool find_header(struct sheet *sheet, const char *text)
{
	for (const char *separator = ",;\t|"; *separator; separator++) {
		sheet->csv = (struct csv){text, *separator, 1};
		while (sheet->csv.line <= TITLE_LINES_MAX && next_row(sheet) > 0)
			if (take_header(sheet))
				return true;
	}
	return false;
}

/* Removes spaces, including non-breaking ones, and the ="0123" or '0123 by which a spreadsheet keeps a number as text. */
static char *clean(char *cell)
{
	for (char *at = cell; *at; at++)
		if (*at == '\xa0' || (*at == '\xc2' && at[1] == '\xa0'))
			*at = ' ';
	cell = str_trim(cell);
	if (!str_has_prefix(cell, "=\"") || !str_has_suffix(cell + 2, "\""))
		return cell + (*cell == '\'');
	cell[strlen(cell) - 1] = '\0';
	return cell + 2;
}

static int add_node(struct sheet *sheet, struct tree_node *parent, const char *key,
	enum tree_kind kind, const char *text)
{
	const struct tree_node like = {.kind = kind,
		.key = (char *)key,
		.place = sheet->place,
		.key_place = sheet->place};
	struct tree_node *node = tree_add_view(sheet->tree, parent, &like);

	return !node ? -ENOMEM : text ? tree_set_text(sheet->tree, node, text) : 0;
}

static int add_cell(
	struct sheet *sheet, struct tree_node *map, enum column column, char *cell)
{
	const char *key = columns[column].key;
	char word[32], *rest = NULL;

	if (strstr(cell, "E+") && isdigit((unsigned char)*cell))
		role_mistake_add(sheet->mistakes, sheet->place,
			"'%s': the spreadsheet has rounded it to %s; format the column as text, and enter the value again",
			key, role_show(cell).text);
	for (char *at = cell; *at; at++) {
		if ((unsigned char)*at < ' ' || (unsigned char)*at > '~') {
			role_mistake_add(sheet->mistakes, sheet->place,
				"'%s': must be one line of ASCII text", key);
			return add_node(sheet, map, key, TREE_REFUSED, NULL);
		}
		if (column != COLUMN_SERIAL && column != COLUMN_BMC)
			*at = (char)tolower((unsigned char)*at);
	}
	if (column == COLUMN_ROLE &&
		role_has_word("controlplane master", fold(cell, word)))
		return add_node(sheet, map, key, TREE_SCALAR, "control-plane");
	if (column == COLUMN_BMC) {
		const bool is_ipv6 = strchr(cell, ':') && !value_address(cell);

		TRY(add_node(sheet, map, key, TREE_MAP, NULL));
		return add_node(sheet, map->last, "url", TREE_SCALAR,
			strstr(cell, "://")
				? cell
				: PATH(is_ipv6 ? "https://[%s]" : "https://%s", cell));
	}
	if (column == COLUMN_DESTROY) {
		TRY(add_node(sheet, map, "os", TREE_MAP, NULL));
		TRY(add_node(sheet, map->last, "install", TREE_MAP, NULL));
		map = map->last->last;
	}
	if (column != COLUMN_GROUPS)
		return add_node(sheet, map, key, TREE_SCALAR, cell);
	TRY(add_node(sheet, map, key, TREE_LIST, NULL));
	for (const char *name = strtok_r(cell, " ,;", &rest);
		name && map->last->count < 32; name = strtok_r(NULL, " ,;", &rest))
		TRY(add_node(sheet, map->last, NULL, TREE_SCALAR, name));
	return 0;
}

static bool is_placeholder(const char *cell)
{
	char word[32];

	return !cell[strspn(cell, "-?")] || strcasecmp(cell, "n/a") == 0 ||
	       strcmp(cell, "#N/A") == 0 ||
	       role_has_word("none unknown tbd", fold(cell, word));
}

static int add_row(struct sheet *sheet, struct tree_node *machines)
{
	struct tree_node *machine = NULL;

	for (size_t i = sheet->width; i < sheet->row.count; i++)
		if (*clean(sheet->row.items[i])) {
			role_mistake_add(sheet->mistakes, sheet->place,
				"more cells than the header has; put a cell that contains the separator in quotes");
			return 0;
		}
	for (enum column column = 0; column < COLUMNS; column++) {
		const size_t position = sheet->positions[column];
		char *cell = position && position <= sheet->row.count
				     ? clean(sheet->row.items[position - 1])
				     : NULL;

		if (!cell || !*cell || (column >= COLUMN_BMC && is_placeholder(cell)))
			continue;
		if (!machine) {
			TRY(add_node(sheet, machines, NULL, TREE_MAP, NULL));
			machine = machines->last;
			TRY(add_node(sheet, machine, "match", TREE_MAP, NULL));
		}
		TRY(add_cell(sheet, column >= COLUMN_MAC ? machine->first : machine,
			column, cell));
	}
	if (tree_child(machine, "bmc") && !machine->first->first)
		(void)tree_detach(machine, "match");
	return 0;
}

static int refuse(const struct sheet *sheet, int code, const char *text)
{
	role_mistake_add(sheet->mistakes, sheet->place, "%s", text);
	return -code;
}

int inventory_add_machines(const struct buf *text, struct tree *tree,
	struct tree_node *machines, struct strlist *warnings,
	struct role_mistakes *mistakes)
{
	struct sheet sheet CLEANUP(sheet_done) = {
		.tree = tree, .mistakes = mistakes, .place.line = 1};
	const char *start = buf_text(text);
	int rc;

	if (strlen(start) != text->len)
		return refuse(&sheet, E_ROLE,
			"this is not a text file; save the spreadsheet as CSV");
	if (!find_header(
		    &sheet, start + (str_has_prefix(start, "\xef\xbb\xbf") ? 3 : 0))) {
		sheet.place.line = 1;
		return refuse(&sheet, E_ROLE,
			"none of the first 50 lines is a header with the column 'name' and one of 'mac', 'serial', 'uuid' and 'bmc'");
	}
	if (sheet.repeated)
		return refuse(&sheet, E_ROLE,
			PATH("two columns mean '%s'; rename one of them",
				sheet.repeated));
	if (*sheet.ignored)
		TRY(strlist_printf(warnings,
			"these columns of the inventory are not used: %s",
			sheet.ignored));
	while ((rc = next_row(&sheet)) > 0) {
		TRY(add_row(&sheet, machines));
		if (machines->count > CLUSTER_MACHINES_MAX)
			return refuse(&sheet, E_TOO_BIG,
				PATH("more than %u machines, which is the limit",
					CLUSTER_MACHINES_MAX));
	}
	if (rc == -E_FORMAT || rc == -E_TOO_BIG)
		return refuse(&sheet, E_ROLE,
			rc == -E_FORMAT ? "a quote is not closed" : "too many columns");
	return rc;
}
