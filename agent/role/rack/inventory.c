/* SPDX-License-Identifier: MIT */
#include "role/rack/inventory.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "role/rack/csv.h"
#include "role/rack/damage.h"
#include "role/role_decode.h"
#include "role/role_value.h"

#define TITLE_LINES_MAX 50U
#define DAMAGED_SHOWN 100U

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
	struct strlist row, header;
	const char *start;         /* of the row */
	struct role_place place;   /* of the row */
	size_t positions[COLUMNS]; /* from 1; 0: there is no such column */
	size_t width;
	const char *repeated; /* a key that two columns have */
	char ignored[160];
	const char *file;
	struct strlist *warnings;
	struct strlist kept; /* damaged serial numbers that identify a machine alone */
	size_t damaged;      /* cells */
	struct tree *tree;
	struct role_mistakes *mistakes;
};

static void sheet_done(struct sheet *sheet)
{
	strlist_done(&sheet->row);
	strlist_done(&sheet->header);
	strlist_done(&sheet->kept);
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
	sheet->start = sheet->csv.at;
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

/* Without a header, ret_quote is a quote that may hide it. */
static bool find_header(
	struct sheet *sheet, const char *text, struct csv_quote *ret_quote)
{
	text += str_has_prefix(text, "\xef\xbb\xbf") ? 3 : 0;
	for (const char *separator = ",;\t|"; *separator; separator++) {
		sheet->csv = (struct csv){.at = text, .separator = *separator, .line = 1};
		while (sheet->csv.line <= TITLE_LINES_MAX) {
			const int rc = next_row(sheet);

			if (rc > 0 && take_header(sheet))
				return true;
			if (!ret_quote->column)
				*ret_quote = rc == -E_FORMAT ? sheet->csv.last
							     : sheet->csv.misplaced;
			if (rc <= 0)
				break;
		}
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

static struct str_path name_column(const struct sheet *sheet, size_t position)
{
	const char *heading =
		position <= sheet->header.count ? sheet->header.items[position - 1] : "";

	return *heading ? str_path("column %zu ('%s')", position, role_show(heading).text)
			: str_path("column %zu", position);
}

static void warn(
	const struct sheet *sheet, unsigned int line, size_t position, const char *text)
{
	strlist_printf(sheet->warnings, "%s, line %u: %s: %s",
		role_show(sheet->file).text, line, name_column(sheet, position).text,
		text);
}

static void reject(const struct sheet *sheet, size_t position, const char *text)
{
	role_mistake_add(sheet->mistakes, sheet->place, "%s: %s",
		name_column(sheet, position).text, text);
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

	for (char *at = cell; *at; at++) {
		if ((unsigned char)*at < ' ' || (unsigned char)*at > '~') {
			reject(sheet, sheet->positions[column],
				strpbrk(cell, "\r\n")
					? "must be one line of ASCII text; look for a stray quote"
					: "must be one line of ASCII text");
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

/* The cell of a column in one line of the text, with quotes as ordinary characters. */
static struct str_path cell_in_line(
	const struct sheet *sheet, const char *line, enum column column)
{
	const char ends[] = {sheet->csv.separator, '\r', '\n', '\0'};
	size_t position = sheet->positions[column], len;

	for (; position > 1 && line[strcspn(line, ends)] == *ends; position--)
		line += strcspn(line, ends) + 1;
	line += strspn(line, " \"");
	len = position == 1 ? strcspn(line, ends) : 0;
	while (len && strchr(" \"", line[len - 1]))
		len--;
	return str_path("%.*s", (int)len, line);
}

/* Tells a row from a line of prose that has separators. */
static bool has_identifier(const struct sheet *sheet, const char *line)
{
	for (enum column column = COLUMN_BMC; column < COLUMNS; column++) {
		const struct str_path cell = cell_in_line(sheet, line, column);

		if (strpbrk(cell.text, "0123456789") ||
			(*cell.text && !strpbrk(cell.text, "abcdefghijklmnopqrstuvwxyz")))
			return true;
	}
	return false;
}

/* Lists the machines whose lines are a part of this row. */
static void find_hidden(const struct sheet *sheet, struct strlist *ret)
{
	const size_t position = sheet->positions[COLUMN_NAME];
	const char *own =
		position <= sheet->row.count ? sheet->row.items[position - 1] : "";

	own += strspn(own, " ");
	for (const char *line = sheet->start;
		sheet->csv.multiline.column && line < sheet->csv.at;
		line += strcspn(line, "\r\n"), line += strspn(line, "\r\n")) {
		const struct str_path name = cell_in_line(sheet, line, COLUMN_NAME);
		const size_t len = strlen(name.text);

		if (len && !strchr(name.text, ' ') && has_identifier(sheet, line) &&
			(strncmp(own, name.text, len) != 0 || !strchr(" ", own[len])))
			strlist_add(ret, name.text);
	}
}

/* The position of a cell that has moved the used columns behind it, by enclosing a separator or by failing to; or 0. */
static size_t find_shift(const struct sheet *sheet)
{
	const bool is_short = sheet->row.count < sheet->width;
	size_t last = 0;

	for (enum column column = 0; column < COLUMNS; column++)
		last = sheet->positions[column] > last ? sheet->positions[column] : last;
	for (size_t i = 0;
		sheet->row.count != sheet->width && i < sheet->row.count && i < last; i++)
		if (is_short ? strchr(sheet->row.items[i], sheet->csv.separator) &&
					i + 1 != sheet->positions[COLUMN_GROUPS] &&
					(i + 1 < last ||
						last == sheet->positions[COLUMN_SERIAL])
			     : str_has_suffix(sheet->row.items[i], "\"") &&
					*sheet->row.items[i] != '=')
			return i + 1;
	return 0;
}

/* The row is read as RFC 4180 says, because a guess could give a running machine another role. */
static void check_quotes(const struct sheet *sheet)
{
	const struct csv *csv = &sheet->csv;
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	char hidden[160] = "";
	struct csv_quote quote = csv->misplaced;

	find_hidden(sheet, &names);
	for (size_t i = 0; i < names.count; i++)
		role_list_add(hidden, sizeof(hidden), role_show(names.items[i]).text);
	if (!quote.column && *hidden)
		quote = csv->multiline;
	if (!quote.column)
		quote = (struct csv_quote){
			sheet->place.line, (unsigned int)find_shift(sheet)};
	if (quote.column)
		warn(sheet, quote.line, quote.column,
			*hidden ? PATH("a quote joins lines %u to %u into one row, so these machines get no role: %s; close the quote, or remove it",
					  sheet->place.line, csv->line - 1, hidden)
				: "a quote seems to be misplaced, and joins or splits cells; put quotes around whole cells only");
}

struct cell {
	char *text; /* NULL: it is empty */
	enum damage damage;
};

static struct cell read_cell(const struct sheet *sheet, enum column column)
{
	const size_t position = sheet->positions[column];
	char *raw = position && position <= sheet->row.count
			    ? sheet->row.items[position - 1]
			    : NULL;
	char *text = raw ? clean(raw) : NULL;
	enum damage damage;

	if (!text || !*text ||
		(column >= COLUMN_BMC && is_placeholder(text) && *text != '#'))
		return (struct cell){NULL, DAMAGE_NONE};
	damage = column == COLUMN_NAME || column >= COLUMN_BMC ? damage_of(text)
							       : DAMAGE_NONE;
	/* An IPv4 address looks like a formatted number, and a spreadsheet may have taken it for one. */
	if (column == COLUMN_BMC && damage < DAMAGE_QUOTE)
		damage = text[strspn(text, "0123456789,' ")] ? DAMAGE_NONE
							     : DAMAGE_FORMATTED;
	if (text > raw && text[-1] == '\'' && !str_has_suffix(text, "'") &&
		damage != DAMAGE_ROUNDED && damage != DAMAGE_ERROR)
		damage = DAMAGE_NONE;
	return (struct cell){text, damage};
}

/* A file that has been accepted must stay so, or an upgrade would stop its site. Damage is therefore a warning wherever the row
 * is valid with it. Returns false if the cell counts as empty. */
static bool check_cell(
	struct sheet *sheet, enum column column, struct cell cell, bool has_other)
{
	const size_t position = sheet->positions[column];
	const bool is_lost = cell.damage >= DAMAGE_ROUNDED,
		   is_empty = column >= COLUMN_BMC &&
			      ((is_lost && has_other) || is_placeholder(cell.text));
	const bool is_kept = is_lost && !is_empty;
	struct str_path text;

	if (strstr(cell.text, "E+") && isdigit((unsigned char)*cell.text)) {
		reject(sheet, position,
			PATH("'%s' %s", role_show(cell.text).text,
				damage_text(DAMAGE_ROUNDED)));
		return true;
	}
	if (cell.damage == DAMAGE_NONE)
		return !is_empty;
	text = str_path("'%s' %s%s", role_show(cell.text).text,
		is_empty ? "counts as empty, because it " : "", damage_text(cell.damage));
	if (is_kept && column >= COLUMN_MAC &&
		(column != COLUMN_SERIAL || strlist_has(&sheet->kept, cell.text)))
		reject(sheet, position, text.text);
	else if (sheet->damaged++ < DAMAGED_SHOWN)
		warn(sheet, sheet->place.line, position, text.text);
	if (is_kept && column == COLUMN_SERIAL)
		strlist_add(&sheet->kept, cell.text);
	return !is_empty;
}

/* add_cell() has converted the name to lower case. */
static void check_name(const struct sheet *sheet, const char *name)
{
	const size_t position = sheet->positions[COLUMN_NAME];

	if (role_has_word(
		    "total totals subtotal sum summe gesamt totaal totale somme suma average count",
		    name) ||
		(position <= sheet->header.count &&
			strcasecmp(name, sheet->header.items[position - 1]) == 0))
		warn(sheet, sheet->place.line, position,
			PATH("'%s' is read as a machine, but looks like a total or a heading; remove that row",
				role_show(name).text));
}

static int add_row(struct sheet *sheet, struct tree_node *machines)
{
	struct tree_node *machine = NULL;
	struct cell cells[COLUMNS];
	bool has_sound_key = false;

	check_quotes(sheet);
	for (size_t i = sheet->width; i < sheet->row.count; i++)
		if (*clean(sheet->row.items[i])) {
			reject(sheet, i + 1,
				"more cells than the header has; put a cell that contains the separator in quotes, and look for a stray quote");
			return 0;
		}
	for (enum column column = 0; column < COLUMNS; column++) {
		cells[column] = read_cell(sheet, column);
		has_sound_key |= column >= COLUMN_MAC && cells[column].text &&
				 cells[column].damage < DAMAGE_ROUNDED &&
				 !is_placeholder(cells[column].text);
	}
	for (enum column column = 0; column < COLUMNS; column++) {
		if (!cells[column].text ||
			!check_cell(sheet, column, cells[column], has_sound_key))
			continue;
		if (!machine) {
			TRY(add_node(sheet, machines, NULL, TREE_MAP, NULL));
			machine = machines->last;
			TRY(add_node(sheet, machine, "match", TREE_MAP, NULL));
		}
		TRY(add_cell(sheet, column >= COLUMN_MAC ? machine->first : machine,
			column, cells[column].text));
	}
	if (cells[COLUMN_NAME].text)
		check_name(sheet, cells[COLUMN_NAME].text);
	if (tree_child(machine, "bmc") && !machine->first->first)
		(void)tree_detach(machine, "match");
	return 0;
}

static int refuse_quote(struct sheet *sheet, struct csv_quote quote)
{
	sheet->place.line = quote.line;
	reject(sheet, quote.column, "a quote is not closed");
	return -E_ROLE;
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
	struct sheet sheet CLEANUP(sheet_done) = {.tree = tree,
		.mistakes = mistakes,
		.warnings = warnings,
		.file = tree_child(tree->root, "inventory")->text,
		.place.line = 1};
	struct csv_quote quote = {0, 0};
	const char *start = buf_text(text);
	int rc;

	if (strlen(start) != text->len)
		return refuse(&sheet, E_ROLE,
			"this is not a text file; save the spreadsheet as CSV");
	if (!find_header(&sheet, start, &quote)) {
		if (quote.column)
			(void)refuse_quote(&sheet, quote);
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
	strlist_add_all(&sheet.header, &sheet.row);
	check_quotes(&sheet);
	while ((rc = next_row(&sheet)) > 0) {
		TRY(add_row(&sheet, machines));
		if (machines->count > CLUSTER_MACHINES_MAX)
			return refuse(&sheet, E_TOO_BIG,
				PATH("more than %u machines, which is the limit",
					CLUSTER_MACHINES_MAX));
	}
	if (sheet.damaged > DAMAGED_SHOWN)
		strlist_printf(warnings, "%s: %zu more cells are damaged",
			role_show(sheet.file).text, sheet.damaged - DAMAGED_SHOWN);
	if (rc == -E_FORMAT)
		return refuse_quote(&sheet, sheet.csv.last);
	if (rc == -E_TOO_BIG)
		return refuse(&sheet, E_ROLE, "too many columns");
	return rc == 0 && (warnings->failed || sheet.kept.failed) ? -ENOMEM : rc;
}

int inventory_check_hidden(const struct buf *text, struct tree *tree,
	bool (*is_needed)(const void *context, const char *name), const void *context,
	struct err *err)
{
	struct sheet sheet CLEANUP(sheet_done) = {.tree = tree};
	struct csv_quote unused = {0, 0};

	if (!find_header(&sheet, buf_text(text), &unused))
		return 0;
	do {
		struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

		find_hidden(&sheet, &names);
		TRY(OOM_IF(names.failed, err));
		for (size_t i = 0; i < names.count; i++) {
			for (char *at = names.items[i]; *at; at++)
				*at = (char)tolower((unsigned char)*at);
			if (is_needed(context, names.items[i]))
				return err_set(err, E_ROLE,
					"%s, line %u: column %u: a quote encloses the row of %s, which would lose its role and its credential; close the quote, or remove it",
					tree_child(tree->root, "inventory")->text,
					sheet.csv.multiline.line,
					sheet.csv.multiline.column,
					role_show(names.items[i]).text);
		}
	} while (next_row(&sheet) > 0);
	return 0;
}
