/* SPDX-License-Identifier: MIT */
#include "site/publish/user_data.h"

#include <ctype.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/proc.h"
#include "crypto/password.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "record/record.h"
#include "role/cloud/groups.h"
#include "site/publish/parts.h"

#define AGENT_BYTES_MAX (64U << 20) /* as in cloud-init/get-agent */

static int check_name(const struct site *site, const char *name, struct err *err)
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
static int publish_agent(const struct site *site, const struct architecture *arch,
	struct strlist *ret, struct err *err)
{
	struct buf agent CLEANUP(buf_done) = BUF_INIT;
	struct str_path suffix =
		str_path("%s", arch == ARCHITECTURE_OWN ? "" : PATH("_%s", arch->go));
	char digest[65], path[PATH_MAX];

	if (arch == ARCHITECTURE_OWN)
		TRY(env_read_program(site->env, &agent, err));
	else if (site_arch_find_stock(arch, "promenade", path))
		TRY(fs_read(site->env->run_fd, path, AGENT_BYTES_MAX, &agent, err));
	else
		return 0;
	for (char *at = suffix.text; *at; at++)
		*at = (char)toupper(*at);
	TRY(verify_sha256_of(agent.bytes, agent.len, digest, err));
	strlist_printf(ret, "AGENT%s=%s/agent/%s", suffix.text, site->http, digest);
	strlist_printf(ret, "SHA256%s=%s", suffix.text, digest);
	return site_put(site, PATH(RECORD_SITE_AGENTS "/%s", digest), &agent, err);
}

static int check_agent(const struct site *site, const char *name, struct err *err)
{
	const struct cluster_machine *machine =
		cluster_document_find(&site->document, name);
	const struct architecture *arch = architecture_find(
		machine ? machine->own.arch
			: groups_instance(groups_find(&site->document, name)).own.arch);

	return !arch || site_arch_is_installed(arch)
		       ? 0
		       : err_set(err, E_NOT_FOUND,
				 "'%s' needs the %s agent: install the package promenade-%s",
				 name, arch->name, arch->debian);
}

struct generator {
	char python[PATH_MAX], script[PATH_MAX];
	const struct user_data *request;
};

static int execute(void *context)
{
	struct generator *generator = context;
	const struct strlist *arguments = generator->request->arguments;
	char **argv = (char **)calloc(arguments->count + 3, sizeof(*argv));

	if (argv && dup2(generator->request->output_fd, STDOUT_FILENO) >= 0) {
		argv[0] = generator->python;
		argv[1] = generator->script;
		for (size_t i = 0; i < arguments->count; i++)
			argv[i + 2] = arguments->items[i];
		(void)execv(argv[0], argv);
	}
	free((void *)argv);
	return PROC_FAILED;
}

static int generate(
	const struct site *site, const struct user_data *request, struct err *err)
{
	struct generator generator = {.request = request};
	int status;

	TRY(OOM_IF(request->arguments->failed, err));
	TRY(site_find_program("python3", "python3", generator.python, err));
	if (!site_find_stock("cloud-init/user_data.py", generator.script) &&
		!site_find_stock("../cloud-init/user_data.py", generator.script))
		return err_set(err, E_NOT_FOUND,
			"cloud-init/user_data.py is not beside this program: install the package again");
	status = proc_fork(site->env->sys, execute, &generator);
	if (status > 0)
		status = proc_wait(status);
	return status < 0 || status == PROC_FAILED
		       ? err_set(err, E_CHILD, "'%s' did not run to its end",
				 generator.script)
		       : status;
}

/* A new token takes effect only when its user-data exists, so that a mistake in the options does not stop a scale-out. */
static int generate_with_token(
	const struct site *site, const struct user_data *request, struct err *err)
{
	const struct str_path path = str_path(RECORD_SITE_TOKENS "/%s", request->name),
			      pending = str_path("%s~", path.text);
	const bool exists = fs_exists(site->fd, path.text),
		   is_new = !exists || request->renew;
	struct buf token CLEANUP(secret_done) = BUF_INIT;
	int status;

	strlist_printf(request->arguments, "TOKEN=%s/%s", site->folder,
		is_new ? pending.text : path.text);
	if (!is_new)
		return generate(site, request, err);
	TRY(password_make(&token, err));
	TRY(site_put(site, pending.text, &token, err));
	status = generate(site, request, err);
	TRY(fs_remove(site->env->sys, site->fd, pending.text, err));
	if (status)
		return status;
	TRY(site_put(site, path.text, &token, err));
	if (!exists)
		return 0;
	screen_say(site->screen,
		"the previous token of '%s' is revoked: put the new user-data into its launch template",
		request->name);
	return fs_remove_tree(site->env->sys, site->fd, RECORD_SITE_ANSWERS,
		err); /* valid requests are answered again */
}

int user_data_write(struct site *site, struct user_data *request, struct err *err)
{
	const struct cluster_machine *machine;
	bool has_token;

	TRY(check_name(site, request->name, err));
	TRY(check_agent(site, request->name, err));
	machine = cluster_document_find(&site->document, request->name);
	has_token =
		site->document.version && (!machine || machine->role == ROLE_NODE_WORKER);
	if (request->renew && !has_token)
		return err_set(err, E_USAGE,
			"--renew: only the user-data of workers has a token");
	site->hides_downloads = true;
	TRY(site_check_roles(site, err));
	TRY(site_make_folder(site, err));
	(void)flock(site->fd,
		LOCK_EX); /* Terraform may run this for several groups at once */
	TRY(site_write_ca(site, err));
	for (size_t i = 0; i < ARCH_COUNT; i++)
		TRY(publish_agent(site, &architectures[i], request->arguments, err));
	strlist_printf(request->arguments, "ROLE=%s/roles/cloud/%s.yaml", site->https,
		request->name);
	strlist_printf(request->arguments, "CA=%s/" SITE_CA_PATH, site->folder);
	strlist_add(request->arguments, "OUT=-");
	return (has_token ? generate_with_token : generate)(site, request, err);
}
