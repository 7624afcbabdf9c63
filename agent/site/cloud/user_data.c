/* SPDX-License-Identifier: MIT */
#include "site/cloud/user_data.h"

#include <sys/file.h>

#include "crypto/password.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "record/record.h"
#include "role/cloud/groups.h"
#include "site/serve/site_parts.h"

int user_data_check_name(const struct site *site, const char *name, struct err *err)
{
	const struct cluster_document *document = &site->document;
	const struct cluster_machine *machine =
		name ? cluster_document_find(document, name) : NULL;
	char names[200] = "";

	if (!document->machine_count)
		return err_set(err, E_USAGE,
			"the cluster file has no control plane: add '{name: cp-01, role: control-plane, match: {cloud: true}}' to 'machines'");
	if (machine)
		return machine->match.cloud
			       ? 0
			       : err_set(err, E_USAGE,
					 "machine '%s' netboots: if it is a cloud VM, give it 'match: {cloud: true}'",
					 name);
	if (name && tree_child(tree_child(document->tree.root, "groups"), name))
		return groups_find(document, name)
			       ? 0
			       : err_set(err, E_USAGE,
					 "group '%s' has no cloud VMs: give it 'instances: {}'",
					 name);
	for (const struct tree_node *group = NULL;
		(group = groups_next(document, group));)
		str_add_item(names, sizeof(names), "%s", group->key);
	for (size_t i = 0; i < document->machine_count; i++)
		if (document->machines[i].match.cloud)
			str_add_item(
				names, sizeof(names), "%s", document->machines[i].name);
	return err_set(err, E_USAGE,
		"after the cluster file, name a machine with 'match: {cloud: true}' or a group with 'instances'; the file has %s",
		*names ? names : "none");
}

/* A launch template names its agent by digest, and must outlive an upgrade of Promenade. So no agent is ever replaced. */
static int publish_agent(const struct site *site, struct strlist *ret, struct err *err)
{
	struct buf agent CLEANUP(buf_done) = BUF_INIT;
	char digest[65];

	TRY(env_read_program(site->env, &agent, err));
	TRY(verify_sha256_of(agent.bytes, agent.len, digest, err));
	strlist_printf(ret, "AGENT=%s/agent/%s", site->http, digest);
	strlist_printf(ret, "SHA256=%s", digest);
	return site_put(site, PATH(RECORD_SITE_AGENTS "/%s", digest), &agent, err);
}

static int add_token(const struct site *site, const char *name, bool renew,
	struct strlist *ret, struct err *err)
{
	const struct cluster_machine *machine =
		cluster_document_find(&site->document, name);
	const struct str_path path = str_path(RECORD_SITE_TOKENS "/%s", name);
	const bool exists = fs_exists(site->fd, path.text);
	struct buf token CLEANUP(secret_done) = BUF_INIT;

	if (!site->document.version || (machine && machine->role != ROLE_NODE_WORKER))
		return renew ? err_set(err, E_USAGE,
				       "--renew: only the user-data of workers has a token")
			     : 0;
	strlist_printf(ret, "TOKEN=%s/%s", site->folder, path.text);
	if (exists && !renew)
		return 0;
	TRY(password_make(&token, err));
	TRY(site_put(site, path.text, &token, err));
	if (exists)
		screen_say(site->screen,
			"the previous token of '%s' is revoked: put the new user-data into its launch template",
			name);
	return 0;
}

int user_data_prepare(struct site *site, const char *name, bool renew,
	struct strlist *ret, struct err *err)
{
	char python[PATH_MAX], script[PATH_MAX];

	TRY(site_find_program("python3", "python3", python, err));
	if (!site_find_stock("cloud-init/user_data.py", script) &&
		!site_find_stock("../cloud-init/user_data.py", script))
		return err_set(err, E_NOT_FOUND,
			"cloud-init/user_data.py is not beside this program: install the package again");
	strlist_add(ret, python);
	strlist_add(ret, script);
	strlist_printf(ret, "ROLE=%s/roles/cloud/%s.yaml", site->https, name);
	strlist_printf(ret, "CA=%s/" SITE_CA_PATH, site->folder);
	TRY(site_make_folder(site, err));
	(void)flock(site->fd,
		LOCK_EX); /* Terraform may run this for several groups at once */
	TRY(site_write_ca(site, err));
	TRY(publish_agent(site, ret, err));
	return add_token(site, name, renew, ret, err);
}
