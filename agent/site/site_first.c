/* SPDX-License-Identifier: MIT */
#include "site/site_first.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "site/render/cluster_record.h"

struct cluster_machine *site_find_first(
	const struct cluster_document *document, const char *name)
{
	const struct tree_node *node = tree_child(document->tree.root, "machines")->first;
	struct cluster_machine *best = NULL;
	int best_rank = 0;

	for (size_t i = 0; i < document->machine_count; i++, node = node->next) {
		struct cluster_machine *machine = &document->machines[i];
		int rank = machine->role == ROLE_NODE_CONTROL_PLANE
				   ? 2
				   : !tree_child(node, "role");

		if (rank && strcmp(machine->name, name) == 0)
			rank = 3;
		if (machine->bootstrap)
			rank = 4;
		if (rank > best_rank) {
			best = machine;
			best_rank = rank;
		}
	}
	return best;
}

/* The record is "NAME [ADDRESS] [final] [joins]". Ignoring any other text could let a second machine bootstrap. */
static int read_record(const struct site *site, struct site_first *ret, struct err *err)
{
	char line[160] = "", *rest = NULL;
	int rc = site->fd < 0
			 ? 0
			 : fs_read_line(site->fd, RECORD_SITE_FIRST, line, sizeof(line));

	*ret = (struct site_first){.name = ""};
	if (rc < 0 && rc != -ENOENT)
		return err_errno(
			err, -rc, "read '%s/" RECORD_SITE_FIRST "'", site->folder);
	for (const char *word = strtok_r(line, " \t", &rest); word;
		word = strtok_r(NULL, " \t", &rest))
		if (word == line && !strpbrk(word, "{=:"))
			(void)str_copy(ret->name, sizeof(ret->name), word);
		else if (strcmp(word, "final") == 0)
			ret->is_final = true;
		else if (strcmp(word, "joins") == 0)
			ret->joins = true;
		else if (word[strspn(word, "0123456789.")] ||
			 !str_copy(ret->address, sizeof(ret->address), word))
			return record_refuse_state(
				PATH("%s/" RECORD_SITE_FIRST, site->folder), word, err);
	return 0;
}

/* The address at which the API server has answered is the cluster's, whoever asks in the first machine's name later. */
static void note_cluster(struct site_first *first)
{
	first->joins = true;
	first->is_final |= first->is_learned && *first->address;
}

/* Another order of the machines, or a lost line, must not make a second cluster. */
int site_choose_first(const struct site *site, struct cluster_document *document,
	struct site_first *ret, struct err *err)
{
	struct cluster_machine *machine;
	const bool has_cluster = site->has_cluster || cluster_record_exists(site->fd);
	bool has_begun;

	TRY(read_record(site, ret, err));
	has_begun = ret->joins || has_cluster || site_is_released(site, ret->name);
	machine = document->version
			  ? site_find_first(document, has_begun ? ret->name : "")
			  : NULL;
	if (has_begun && *ret->name &&
		!(machine && (strcmp(machine->name, ret->name) == 0 ||
				     (machine->bootstrap && document->endpoint))))
		return err_set(err, E_ROLE,
			"%s has made the cluster of '%s', and the document no longer says so: keep 'version' and that machine as a control plane. To rename or retire it, give another control plane 'bootstrap: true'%s, and then have %s leave (see how-to/add-or-remove-a-machine.md)",
			ret->name, site->folder,
			document->endpoint ? "" : " and the document an 'endpoint'",
			ret->name);
	if (!machine && document->version && document->machine_count)
		return err_set(err, E_ROLE,
			"cluster document: 'machines': all are workers; give one 'role: control-plane'");
	if (!machine || strcmp(machine->name, ret->name) != 0)
		*ret = (struct site_first){.joins = has_begun};
	if (!machine)
		return 0;
	(void)str_copy(ret->name, sizeof(ret->name), machine->name);
	ret->is_learned = !document->endpoint && !machine->advertise_address;
	if (has_cluster)
		note_cluster(ret);
	if (!ret->is_learned && !ret->is_final)
		*ret->address =
			'\0'; /* its role no longer has the one from which it asked */
	if (ret->is_learned && has_begun && !*ret->address)
		return err_set(err, E_ROLE,
			"the cluster of '%s' is made, and the document no longer says where its API is: put back 'endpoint', or the 'advertiseAddress' of %s; or move the folder away to begin a new cluster",
			site->folder, ret->name);
	if (ret->is_learned && machine->own.network.present)
		return err_set(err, E_ROLE,
			"machine '%s' makes the cluster and has 'network': give it 'role: control-plane', and its address as 'advertiseAddress'",
			machine->name);
	machine->bootstrap = true;
	machine->role = ROLE_NODE_CONTROL_PLANE;
	return 0;
}

int site_write_first(const struct site *site, struct err *err)
{
	struct buf line CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&line, "%s %s%s%s\n", site->first.name, site->first.address,
		site->first.is_final ? " final" : "", site->first.joins ? " joins" : "");
	return *site->first.name ? site_put(site, RECORD_SITE_FIRST, &line, err) : 0;
}

int site_put_cluster_record(struct site *site, struct err *err)
{
	site->has_cluster = true;
	note_cluster(&site->first);
	if (cluster_record_exists(site->fd))
		return 0;
	TRY(site_put(site, RECORD_SITE_CLUSTER, BUF_OF(CLUSTER_RECORD_TEXT), err));
	screen_say(site->screen,
		"the cluster's API server has answered: from now on every role joins that cluster, and none bootstraps it");
	return 0;
}
