/* SPDX-License-Identifier: MIT */
/*
 * Takes an object of a cluster from one version of Kubernetes to the next, and keeps what people
 * have made of it: a merge of three, as git does it with a text. An API server that lost
 * --encryption-provider-config in an upgrade could read no Secret. Pure.
 */
#ifndef PROMENADE_MEMBER_UPGRADE_MERGE_H
#define PROMENADE_MEMBER_UPGRADE_MERGE_H

#include <jansson.h>

#include "base/compiler.h"

/* Returns found with the changes that lead from before to after, which are what this agent makes
 * for the two versions. Maps are merged by key; lists by the "name" of their items, else by whole
 * items. Where both sides have changed a value, found counts; but "image", "apiVersion" and
 * "kubernetesVersion" are always those of after. before may be NULL. The result shares parts with
 * found and after; caller json_decref()s. NULL: out of memory. */
json_t *merge_upgrade(const json_t *before, json_t *after, json_t *found) MUST_USE;

#endif
