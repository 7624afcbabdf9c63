/* SPDX-License-Identifier: MIT */
/*
 * Machines of several CPU architectures. nginx serves an agent only a role for the architecture in its User-Agent, and the
 * first request from another one makes `serve` render such a role. Anyone can send that request, so it only ever adds a role
 * to a machine that has asked before.
 */
#ifndef PROMENADE_SITE_SITE_ARCH_H
#define PROMENADE_SITE_SITE_ARCH_H

#include "base/architecture.h"
#include "site/site.h"

/* What is assumed for a machine that has not asked yet: defaults.arch, or the architecture in the name of serve.image, or this host's. */
const struct architecture *site_arch_usual(const struct site *site) MUST_USE;

/* The architecture that a role is being completed for. */
const struct architecture *site_arch_of_role(const json_t *role) MUST_USE;

/* The machine's key in site->architectures. */
struct str_path site_arch_key(const struct cluster_machine *machine) MUST_USE;

/* The `architecture` of struct render_input; context is the site. */
const struct architecture *site_arch_of_machine(const void *context,
	const struct cluster_machine *machine, size_t index) MUST_USE;

/* The architecture's name between the two texts, for the name of a file. For the default architecture it is "". */
struct str_path site_arch_tag(
	const char *before, const struct architecture *arch, const char *after) MUST_USE;

/* Replaces the names of other architectures in a path or URL of the cluster file. One that names none is for the usual
 * architecture. Errors: E_ROLE if that is not arch. */
int site_arch_rename(const struct site *site, const struct architecture *arch,
	const char *given, char ret[PATH_MAX], struct err *err) MUST_USE;

/* As site_find_stock(), for machines of this architecture. */
bool site_arch_find_stock(
	const struct architecture *arch, const char *name, char ret[PATH_MAX]) MUST_USE;

/* True if this host has the agent for the architecture. */
bool site_arch_is_installed(const struct architecture *arch) MUST_USE;

/* Warns once, and returns false, if it has not. */
bool site_arch_require(const struct site *site, const struct architecture *arch);

#endif
