/* SPDX-License-Identifier: MIT */
/*
 * The keys of a document as tables, for role_decode.c. The tables are in role_keys.c,
 * which is generated from agent/role/keys.py.
 */
#ifndef PROMENADE_ROLE_ROLE_FIELDS_H
#define PROMENADE_ROLE_ROLE_FIELDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "role/role_slip.h"
#include "role/role_value.h"

/* How a value is written, and the C type that it becomes. */
enum field_type {
	FIELD_CONSTANT, /* must be one of choices; kept nowhere */
	FIELD_TEXT,     /* char *; with max also a list, kept with blanks between */
	FIELD_SHA256,   /* char [65], lower-case */
	FIELD_BOOL,     /* bool */
	FIELD_NUMBER,   /* unsigned int, or uint64_t with wide */
	FIELD_TIME,     /* int64_t */
	FIELD_MODE,     /* unsigned int */
	FIELD_CHOICE,   /* an enum, or bool with flag */
	FIELD_TEXTS,    /* struct strlist: list of texts */
	FIELD_PAIRS,    /* struct role_map: map of texts */
	FIELD_JSON,     /* char *: any map, as JSON with sorted keys */
	FIELD_SECTION,  /* a map with keys of its own, whose offsets begin at this one */
	FIELD_ITEMS /* list of such maps: T *items, followed by size_t count; with check_key
			   a map of names to them */
};

struct field_choice {
	const char *word;
	unsigned int value;
};

struct field_section;

struct field {
	const char *key;
	enum field_type type;
	unsigned char since; /* the first role schema that has it, or 0 */
	bool required;
	bool wide;                  /* NUMBER: uint64_t */
	bool flag;                  /* CHOICE: bool */
	bool lower;                 /* TEXT, SHA256, TEXTS: letters become lower-case */
	bool hidden;                /* TEXT: never repeated in a message */
	bool lines;                 /* TEXT: may hold newlines and tabs */
	enum role_slip_scope scope; /* TEXT, PAIRS' values: of templates */
	bool unkept;      /* is checked, and stays in the tree alone; it has no default */
	bool partial;     /* SECTION: what it requires may come from elsewhere */
	bool alone;       /* ITEMS: one map may stand for the list */
	bool takes_int;   /* PAIRS: whole numbers need no quotes */
	bool takes_bool;  /* PAIRS: true and false need no quotes; SECTION: true is {} */
	bool takes_list;  /* PAIRS: also a list of maps with 'name' and 'value' */
	bool takes_words; /* BOOL, NUMBER: in quotes, too, and yes, no, on and off */
	bool takes_options; /* TEXTS: an entry may be a map whose one key is the text */
	size_t offset;
	uint64_t min, max;       /* NUMBER; entries of TEXT, TEXTS, PAIRS, ITEMS */
	uint64_t absent;         /* NUMBER, BOOL, MODE, CHOICE: when the key is missing */
	const char *absent_text; /* TEXT: the same; NULL stays NULL */
	value_check *check;      /* TEXT, SHA256, TEXTS, PAIRS' values */
	value_check *check_key;  /* PAIRS, ITEMS */
	const struct field_choice *choices; /* ends with word NULL */
	const struct field_section *section;
};

struct field_section {
	const struct field *fields; /* ends with key NULL */
	size_t item_size;           /* ITEMS: size of one */
	bool has_present;   /* its struct begins with `bool present`: the key is given */
	bool not_empty;     /* at least one key */
	const char *others; /* keys that only netplan has, with spaces between; or NULL */
	size_t ignored; /* offset of a char[240] that lists them; 0 outside 'network' */
};

/* The whole documents; offsets are into struct role and struct cluster_document. */
extern const struct field_section role_fields, cluster_fields;

#endif
