/* SPDX-License-Identifier: MIT */
/* Small helpers for jansson's values. */
#ifndef PROMENADE_FORMATS_JSON_H
#define PROMENADE_FORMATS_JSON_H

#include <jansson.h>
#include <stdbool.h>

#include "base/compiler.h"

/* json_decref for CLEANUP; takes NULL. */
void json_done(json_t **value);

/* The text at key of an object; "" when there is none. The object owns it. */
const char *json_text_at(const json_t *object, const char *key) MUST_USE;

/* The value at a path such as "spec.template.spec", or NULL. Borrowed. */
json_t *json_find(const json_t *object, const char *path) MUST_USE;

/* The text at such a path, or "". Borrowed. */
const char *json_find_text(const json_t *object, const char *path) MUST_USE;

/* The object at such a path, which is created if necessary. Borrowed; NULL without memory. */
json_t *json_ensure(json_t *object, const char *path) MUST_USE;

/* Sets the value at such a path, and takes ownership of it. Errors: -ENOMEM. */
int json_put(json_t *object, const char *path, json_t *value) MUST_USE;

/* Appends to the array at such a path, which is created if necessary, and takes ownership of item. Errors: -ENOMEM. */
int json_push(json_t *object, const char *path, json_t *item) MUST_USE;

/* As json_equal(), but also true if both are NULL. */
bool json_same(const json_t *one, const json_t *other) MUST_USE;

/* True if the two documents have different values at the path, or only one of them has a value. */
bool json_differs_at(const json_t *one, const json_t *other, const char *path) MUST_USE;

/* Uses an object as a hash index into an array. *index may be NULL at first. Errors: -ENOMEM. */
int json_index_put(json_t **index, const char *key, size_t position) MUST_USE;

/* The position that was stored for a key, or SIZE_MAX. */
size_t json_index_get(const json_t *index, const char *key) MUST_USE;

#endif
