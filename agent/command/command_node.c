/* SPDX-License-Identifier: MIT */
/* `promenade apply`, `plan` and `validate`: the same engine and steps as in the
 * initramfs, on a mounted root or on "/". */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"
#include "command/command.h"
#include "command/command_parts.h"
#include "command/node.h"
#include "crypto/certificate.h"
#include "host/policy.h"
#include "kube/assets/params.h"
#include "kube/assets/preflight.h"
#include "role/cluster_review.h"
#include "role/tree/text.h"
#include "steps/run.h"

int command_apply(const struct options *options, struct err *err)
{
	struct node node CLEANUP(node_done) = NODE_INIT;

	if (env_init(&node.env, err) == 0 && node_prepare(&node, options, err) == 0 &&
		node_run(&node, err) == 0)
		return 0;
	node_phone_failure(&node, err);
	return err->code;
}

static int preview(struct node *node, const struct options *options, struct buf *ret,
	struct err *err)
{
	size_t todo;

	TRY(env_init(&node->env, err));
	/* This alone makes plan safe: every effect is refused. */
	node->env.sys = sys_refusing();
	TRY(node_prepare(node, options, err));
	if (!options->facts)
		return run_preview(&node->context, ret, &todo, err);
	return OOM_IF(plan_render(&node->plan, ret) < 0, err);
}

/* What the machine itself would show where it cannot install. */
static void show_disks(const struct node *node)
{
	struct strlist lines CLEANUP(strlist_done) = STRLIST_INIT;
	char shown[ERR_TEXT_MAX];

	install_list(&node->facts, &node->role.os.install, true, &lines);
	for (size_t i = 0; i < lines.count; i++) {
		(void)str_show(shown, sizeof(shown), lines.items[i]);
		(void)fprintf(stderr, "%s\n", shown);
	}
}

/* A pipe is not read here, because it can be read only once. */
static bool is_cluster_file(const char *path)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct stat status;

	return strcmp(path, "-") != 0 && stat(path, &status) == 0 &&
	       S_ISREG(status.st_mode) &&
	       command_read_path(path, CLUSTER_BYTES_MAX, &text, NULL) == 0 &&
	       text_decode_utf16(&text) == 0 &&
	       cluster_document_is(buf_text(&text), text.len);
}

int command_plan(const struct options *options, struct err *err)
{
	struct node node CLEANUP(node_done) = NODE_INIT;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (is_cluster_file(options->role))
		return command_plan_cluster(options, err);
	if (preview(&node, options, &text, err) < 0) {
		if (options->facts && node.role.os.install.present)
			show_disks(&node);
		return err->code;
	}
	/* Only a warning, because the plan is right all the same: --root may be the disk of
	 * the machine that the role is for. */
	if (!options->facts && node_check_role(&node, err) < 0)
		(void)fprintf(stderr,
			"promenade: apply would refuse this role here: %s\n", err->text);
	return command_print(&text, err);
}

/* CAs for an image's policy. One that is not valid yet sets the machines' clocks. */
static int validate_cas(const char *path, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int64_t start, end;

	TRY(command_read_path(path, ROLE_BYTES_MAX, &text, err));
	TRY(certificate_latest_start(
		&(struct certificate_text){text.bytes, text.len, path}, &start, &end,
		err));
	if (end < time(NULL))
		return err_set(err, E_TRUST, "'%s': a certificate has expired", path);
	(void)printf("%s: the certificates are good\n", path);
	return command_flush(err);
}

static int validate_policy(const char *path, int fd, struct err *err)
{
	struct policy policy CLEANUP(policy_done) = {.require_signature = false};
	struct policy_review review = {.now = (int64_t)time(NULL)};

	if (policy_read(fd, &review, &policy, err) == 0)
		*err = review.minor;
	if (err->code)
		return err_wrap(err, "policy '%s'", path);
	(void)printf("%s: the policy is good\n", path);
	if (policy.ca_pem.len && !policy.require_signature && !policy.role_servers.count)
		(void)printf(
			"%s: warning: any host with a certificate from these CAs can give the machines a role: name your server in policy.conf with the line 'role-server HOST', unless the policy is for 'promenade serve', which adds that line\n",
			path);
	return command_flush(err);
}

/* A pipe can be read only once, so a copy of it becomes standard input. */
static int replay_as_stdin(const struct buf *text, struct err *err)
{
	int fd CLEANUP(fd_close) = memfd_create("input", MFD_CLOEXEC);

	return fd < 0 || pwrite(fd, buf_text(text), text->len, 0) != (ssize_t)text->len ||
			       dup2(fd, 0) < 0
		       ? err_errno(err, errno, "keep the input")
		       : 0;
}

static int validate_role(const struct options *options, struct err *err)
{
	struct strlist gaps CLEANUP(strlist_done) = STRLIST_INIT;
	struct node node CLEANUP(node_done) = NODE_INIT;
	struct role_mistakes mistakes = {.count = 0};

	if (env_init(&node.env, err) < 0 || node_read_role(&node, options, err) < 0 ||
		review_role(&node.role, &node.role_text, &gaps, &mistakes, err) < 0 ||
		preflight_role(&node.role, &gaps, err) < 0) {
		command_print_mistakes(options->role, &mistakes, err);
		return err->code;
	}
	(void)printf("%s: role '%s' is good%s\n", options->role, node.role.name,
		role_root_is_named(&node.role.os.root) || node.role.os.install.present
			? ""
			: ", but not to netboot a machine: that needs os.root");
	if (node.role.network.ignored[0])
		(void)printf(
			"%s: warning: keys in 'network' that are not checked: %s; only an OS with netplan gets them, and has no network if its netplan refuses them\n",
			options->role, node.role.network.ignored);

	params_check_support(node.role.cluster.version, time(NULL), &gaps);
	for (size_t i = 0; i < gaps.count; i++)
		(void)printf("%s: warning: %s\n", options->role, gaps.items[i]);
	return command_flush(err);
}

int command_validate(const struct options *options, struct err *err)
{
	int directory CLEANUP(fd_close) =
		open(options->role, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct options own = *options;
	struct stat status = {.st_mode = S_IFIFO};

	if (directory >= 0)
		return validate_policy(options->role, directory, err);
	if (str_has_suffix(options->role, ".csv"))
		return err_set(err, E_USAGE,
			"name an inventory in the cluster file, as 'inventory: %s', and validate that file",
			str_base_name(options->role));
	if (str_has_suffix(options->role, ".pem"))
		return validate_cas(options->role, err);
	if (strcmp(options->role, "-") != 0 && stat(options->role, &status) < 0)
		return validate_role(options, err);
	TRY(command_read_path(options->role, CLUSTER_BYTES_MAX, &text, err));
	if (!S_ISREG(status.st_mode)) {
		TRY(replay_as_stdin(&text, err));
		own.role = "-";
	}
	TRY(OOM_IF(text_decode_utf16(&text) < 0, err));
	return cluster_document_is(buf_text(&text), text.len)
		       ? command_validate_cluster(&own, err)
		       : validate_role(&own, err);
}
