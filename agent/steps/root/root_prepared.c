/* SPDX-License-Identifier: MIT */
/* Was this machine prepared before, and which of its disks has its OS? Anybody may own one of
 * them, so that a role on a disk decides only by a proof that he cannot make
 * (steps/root/proof.h), or as the only OS that there is. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/probe/probe.h"
#include "host/volume/multipath.h"
#include "model/plan.h"
#include "model/disk/slots.h"
#include "model/storage.h"
#include "record/record.h"
#include "role/role.h"
#include "steps/root/proof.h"
#include "steps/root/root.h"
#include "steps/root/root_parts.h"

/* How much speaks for an OS that was found. */
enum weight {
	WEIGHT_OS,     /* it is there */
	WEIGHT_ROLE,   /* an earlier boot may have prepared it */
	WEIGHT_SIGNED, /* a signed role for this machine names it */
	WEIGHT_TPM     /* this very machine has prepared it */
};

/* A file system that holds an OS. */
struct found {
	struct root_prepared os;
	struct proof proof;
	struct buf multipath;
	enum weight weight;
	bool on_lv;
};

struct search {
	struct env *env;
	const struct root_search *ask;
	struct found *items;
	size_t count;
	bool on_removable;
};

/* True when the OS on fd may need disks that facts do not have yet; also when its fstab
 * cannot be read. */
static bool needs_more_disks(int fd, const struct facts *facts)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};
	int rc = fs_read(fd, "etc/fstab", FS_TEXT_MAX, &text, NULL);

	if (rc == -ENOENT)
		return false;
	if (rc == 0)
		rc = fstab_parse(buf_text(&text), text.len, &fstab);
	return rc < 0 || !root_has_all_disks(facts, &fstab);
}

static bool wants(void *context, const struct fact_disk *disk,
	const struct fact_partition *partition)
{
	const struct search *search = context;

	return search->ask->named ? search->ask->named == partition
				  : search->on_removable == disk->removable &&
					    !slots_is_idle(search->ask->facts, partition);
}

/* True for the root of an OS that the pivot can enter, in folders of root's. */
static bool holds_os(int fd)
{
	static const char *const folders[] = {"dev", "proc", "sys", "run"};

	for (size_t i = 0; i < ARRAY_LEN(folders); i++)
		if (!fs_exists(fd, folders[i]))
			return false;
	/* Not followed: /usr, where the link may lead, need not be mounted. */
	return probe_is_by_root(fd, ".") && probe_is_by_root(fd, "etc") &&
	       (fs_has_entry(fd, "etc/os-release") ||
		       fs_exists(fd, "usr/lib/os-release"));
}

static bool is_signed(const struct policy *policy, const struct root_prepared *os,
	const struct role *role)
{
	return os->signature.len && policy->keys.count &&
	       policy_check_signature(policy, &os->signature, &os->role, NULL) == 0 &&
	       role_check_signed(role, NULL) == 0;
}

/* Step identity runs before a role with os.install is kept. So beside such a role its record is of
 * another disk, or an operator has removed it. Another role is the image's until that step has run. */
static bool is_of_image(const struct root_search *ask, int fd, const struct role *kept)
{
	const struct fact_disk *own = ask->installed;
	unsigned int number;

	if (!ask->named && kept->os.install.present)
		own = install_find_own(
			ask->facts, &(struct role_install){.present = true}, &number);
	return own &&
	       !probe_is_recorded(fd, step_kind_name(STEP_KIND_IDENTITY), own->table) &&
	       (!kept->os.install.present || fs_exists(fd, RECORD_INSTALL "/identity"));
}

/* Whether the role there is this machine's, and for this OS. One that cannot be read or
 * parsed is: an older agent may have kept it. */
static int judge_role(struct search *search, int fd, struct found *here, struct err *err)
{
	const struct facts *facts = search->ask->facts;
	struct role role CLEANUP(role_done) = {.name = NULL};
	const struct fact_partition *root = NULL;
	struct root_prepared *os = &here->os;
	int rc = role_parse_known(&os->role, &role, NULL, NULL);

	if (is_of_image(search->ask, fd, &role))
		return err_set(err, E_ROOT, "it has come with the image");
	if (rc < 0)
		return 0;
	TRY(plan_match_role(facts, &role, err));
	os->is_signed = is_signed(search->ask->policy, os, &role);
	if (os->is_signed)
		os->serial = role.serial; /* the file beside it may be anybody's */
	if (search->ask->named)           /* by a newer role */
		return 0;
	IGNORE_RESULT(plan_find_os(facts, &role.os, &root, NULL));
	if (root && strcmp(root->path, os->device) != 0)
		return err_set(err, E_ROOT, "it names another root, %s", root->path);
	if (root && os->is_signed)
		here->weight = WEIGHT_SIGNED;
	return 0;
}

/* True also for a role that cannot be read, because the machine was prepared all the same: a
 * link that leads nowhere, a bad block. */
static bool has_role(int fd)
{
	struct stat st;

	return fs_stat(fd, RECORD_ROLE, false, &st) != -ENOENT;
}

/* False for what cannot be looked at: only root can have made that in /etc. */
static bool is_by_others(int fd, const char *path)
{
	struct stat st;

	return fs_stat(fd, path, true, &st) == 0 && !probe_is_by_root(fd, path);
}

/* Takes the role that an earlier boot has left here, when it may count. */
static int take_role(struct search *search, int fd, struct found *here, struct err *err)
{
	struct root_prepared *os = &here->os;
	struct err why = ERR_INIT;

	if (is_by_others(fd, RECORD_ETC_DIR) || is_by_others(fd, RECORD_ROLE))
		return err_set(err, E_ROOT, "others than root may write it");
	if (record_read(fd, RECORD_ROLE, &os->role, &why) < 0)
		log_event(LOG_LEVEL_WARN, "root", "search", "'%s': %s, ignoring",
			os->device, why.text);
	proof_read(fd, &here->proof);
	os->signature = buf_move(&here->proof.signature);
	os->serial = probe_serial(fd);
	os->mark = history_read_mark(fd);
	here->weight = WEIGHT_ROLE;
	TRY(judge_role(search, fd, here, err));
	os->found = true;
	os->needs_more_disks = needs_more_disks(fd, search->ask->facts);
	return 0;
}

static void found_done(struct found *found)
{
	root_prepared_done(&found->os);
	proof_done(&found->proof);
	buf_done(&found->multipath);
}

/* Notes the OS whose top fd is, if it is one. */
static int look_for_os(
	void *context, const struct fact_partition *partition, int fd, struct err *err)
{
	struct search *search = context;
	struct found here = {.weight = WEIGHT_OS};
	struct err why = ERR_INIT;

	if (!holds_os(fd))
		return fs_exists(fd, RECORD_ROLE)
			       ? err_set(err, E_ROOT,
					 "a role is kept there, and no OS of root's")
			       : 0;
	(void)str_copy(here.os.device, sizeof(here.os.device), partition->path);
	here.on_lv = storage_is_lv(storage_disk_of(search->ask->facts, partition));
	if (has_role(fd) && take_role(search, fd, &here, &why) < 0) {
		log_event(LOG_LEVEL_WARN, "root", "search",
			"the role kept from an earlier boot on '%s': %s, ignoring",
			partition->path, why.text);
		found_done(&here);
		here.weight = WEIGHT_OS;
	}
	multipath_ask(fd, &here.multipath);
	if (array_append(&search->items, &search->count, &here, sizeof(here)) == 0)
		return 1;
	found_done(&here);
	return ERR_OOM(err);
}

/* Asks the TPM, which may take seconds, only where there is something to decide. */
static void weigh_by_tpm(struct search *search)
{
	for (size_t i = 0; i < search->count; i++) {
		struct found *here = &search->items[i];
		struct err why = ERR_INIT;
		char record[65];
		int rc = here->os.found && !here->os.is_behind
				 ? proof_record(search->ask->facts, &here->os.role,
					   here->os.serial, record, &why)
				 : 1;

		if (rc == 0 &&
			proof_is_by_tpm(search->env, &here->proof, record, &why) == 1)
			here->weight = WEIGHT_TPM;
		if (why.code) {
			log_event(LOG_LEVEL_WARN, "root", "search",
				"the proof of the role kept on '%s': %s, ignoring",
				here->os.device, why.text);
			return;
		}
	}
}

/* Above 0 when more speaks for a than for b. A serial says something only where it is
 * proven. */
static int compare(const struct found *a, const struct found *b)
{
	if (a->weight != b->weight)
		return a->weight > b->weight ? 1 : -1;
	if (a->weight < WEIGHT_SIGNED || a->os.serial == b->os.serial)
		return 0;
	return a->os.serial > b->os.serial ? 1 : -1;
}

/* What was never prepared on an LV is a virtual machine's beside a prepared OS on a partition. */
static bool is_guest(const struct found *os, const struct found *best)
{
	return os->on_lv && os->weight == WEIGHT_OS && best->os.found && !best->on_lv;
}

/* The OS that this machine runs from, as far as disks can tell: the one that is proven to be
 * it, else the only one. NULL when there is none, or none of several is. */
static struct found *choose(struct search *search)
{
	struct found *best = NULL, *rival = NULL;

	for (size_t i = 0; i < search->count; i++)
		if (!best || compare(&search->items[i], best) > 0)
			best = &search->items[i];
	for (size_t i = 0; i < search->count; i++)
		if (&search->items[i] != best && !is_guest(&search->items[i], best) &&
			(best->weight < WEIGHT_SIGNED ||
				compare(&search->items[i], best) == 0))
			rival = &search->items[i];
	if (!rival)
		return best;
	if (best->os.found)
		log_event(LOG_LEVEL_WARN, "root", "warn",
			"%s and %s both hold an OS, and nothing proves which one this machine was prepared on: a server must give the role; detach the disk that is not this machine's",
			best->os.device, rival->os.device);
	return NULL;
}

int root_find_prepared(struct env *env, const struct root_search *ask,
	struct root_prepared *ret, struct err *err)
{
	struct search search = {.env = env, .ask = ask};
	const struct root_visitor visitor = {wants, look_for_os, &search};
	struct found *best = NULL;
	int rc = root_visit_all(env, ask->facts, &visitor, err);

	if (rc == 0 && ask->has_hidden &&
		array_append(&search.items, &search.count,
			&(struct found){
				.os = {.device = "a volume that is not opened here",
					.is_behind = true,
					.found = true},
				.weight = WEIGHT_ROLE},
			sizeof(*search.items)) < 0)
		rc = ERR_OOM(err);
	/* A stick that somebody has left in the machine is no rival of its disks. */
	search.on_removable = true;
	if (rc == 0 && !search.count && !ask->named)
		rc = root_visit_all(env, ask->facts, &visitor, err);

	if (rc == 0 && search.count > 1)
		weigh_by_tpm(&search);
	if (rc == 0) {
		best = choose(&search);
		*ret = best ? best->os : (struct root_prepared){.found = false};
	}
	if (best)
		best->os = (struct root_prepared){.found = false}; /* moved */
	if (best && !env->multipath.len)
		env->multipath = buf_move(&best->multipath);
	for (size_t i = 0; i < search.count; i++)
		found_done(&search.items[i]);
	free(search.items);
	return rc;
}

enum root_claim root_read_claim(
	struct env *env, const struct facts *facts, const char *device)
{
	static const struct policy no_keys;
	struct root_search ask = {.facts = facts, .policy = &no_keys};
	struct search search = {.env = env, .ask = &ask};
	const struct root_visitor visitor = {wants, look_for_os, &search};
	enum root_claim claim = ROOT_CLAIM_NONE;

	if (root_resolve_spec(facts, device, &ask.named, NULL) == 0)
		IGNORE_RESULT(root_visit_all(env, facts, &visitor, NULL));
	weigh_by_tpm(&search);
	if (search.count && search.items->os.found)
		claim = search.items->weight == WEIGHT_TPM ? ROOT_CLAIM_TPM
							   : ROOT_CLAIM_ROLE;
	if (search.count)
		found_done(search.items);
	free(search.items);
	return claim;
}

void root_prepared_done(struct root_prepared *prepared)
{
	buf_done(&prepared->role);
	buf_done(&prepared->signature);
	prepared->found = false;
}
