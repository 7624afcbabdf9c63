/* SPDX-License-Identifier: MIT */
/*
 * kubelet's unit. An OS may bring one, with or without kubeadm's drop-in, and a person may have
 * edited either. All of that stays: the command line that it gives is computed first, as it
 * would be without the files of this agent, and a drop-in adds what is not in it.
 */
#include <string.h>

#include "base/fs.h"
#include "fetch/artifact/artifact.h"
#include "host/probe/probe.h"
#include "member/kubelet/kubelet_parts.h"
#include "member/worker/join.h"
#include "steps/edit/exec_flags.h"
#include "steps/edit/own_units.h"
#include "steps/edit/unit_file.h"
#include "steps/made.h"

#define UNIT "kubelet.service"
#define DROPIN_DIR UNIT_DIR "/" UNIT ".d"
#define KUBEADM_DROPIN DROPIN_DIR "/10-kubeadm.conf"
/* Its ExecStart= must come after those of all others, "override.conf" too. */
#define LAST_DROPIN DROPIN_DIR "/zz-promenade.conf"
/* Stands for the flags of KUBELET_FLAGS_PATH, to see whether the command gets them. */
#define MARK "--promenade"

/* What the OS has without this agent's files. */
struct found {
	struct strlist ours; /* paths of files that this agent has made */
	struct exec_flags flags;
	char unit[UNIT_PATH_MAX]; /* "": none */
	const char *command;      /* without one, the role's kubelet */
	const char *program;      /* in command, behind systemd's prefixes */
	int program_len;
	bool is_kubelet; /* and no program that starts it */
};

static void found_done(struct found *found)
{
	strlist_done(&found->ours);
	exec_flags_done(&found->flags);
}

/* A file that a person has changed since is the person's. */
static int list_ours(struct env *env, struct strlist *ret, struct err *err)
{
	static const char *const paths[] = {UNIT_DIR "/" UNIT, KUBEADM_DROPIN};
	struct made made CLEANUP(made_done) = {NULL, 0, ""};
	char hex[65];

	TRY(made_read(env, &made, err));
	for (size_t i = 0; i < ARRAY_LEN(paths); i++)
		if (artifact_identify(env, paths[i], hex, NULL) == 0 && hex[0] &&
			made_find(&made, paths[i], hex))
			strlist_add(ret, paths[i]);
	strlist_add(ret, unit_paths("kubelet-conditions.conf").file);
	strlist_add(ret, LAST_DROPIN);
	return OOM_IF(ret->failed, err);
}

static void find_program(struct found *found, const char *binary)
{
	const char *end, *name;

	found->command = found->flags.command ? found->flags.command : binary;
	found->program = found->command + strspn(found->command, "@-:+!|");
	end = found->program + strcspn(found->program, " \t");
	found->program_len = (int)(end - found->program);
	for (name = end; name > found->program && name[-1] != '/';)
		name--;
	found->is_kubelet = end - name == 7 && str_has_prefix(name, "kubelet");
}

static int find_unit(
	struct env *env, const char *binary, struct found *ret, struct err *err)
{
	const struct exec_view view = {.without = &ret->ours,
		.file = KUBELET_FLAGS_PATH,
		.text = "KUBELET_KUBEADM_ARGS=" MARK "\n"};

	TRY(list_ours(env, &ret->ours, err));
	if (!unit_find_other(env, UNIT, &ret->ours, ret->unit))
		ret->unit[0] = '\0';
	TRY(exec_flags_foresee(env, UNIT, &view, &ret->flags, err));
	find_program(ret, binary);
	return 0;
}

/* "" when the flag is missing. */
static const char *value_of(const struct found *found, const char *flag)
{
	const struct exec_flag *at = exec_flags_find(&found->flags, flag, NULL);

	return at ? at->value : "";
}

/* The path where the packages of this OS family put KUBELET_EXTRA_ARGS: the person's own
 * file, read by the unit and never written here. */
static const char *extra_args_path(const struct env *env)
{
	if (!fs_exists(env->target_fd, "/etc/debian_version") &&
		fs_exists(env->target_fd, "/etc/sysconfig"))
		return "/etc/sysconfig/kubelet";
	return "/etc/default/kubelet";
}

/* A kubelet that joins no cluster by this role may have credentials elsewhere. */
static bool has_own_kubeconfig(const struct role *role, const struct found *found)
{
	const char *path = value_of(found, "--kubeconfig");

	return role->cluster.action == ROLE_CLUSTER_NONE && *path &&
	       strcmp(path, JOIN_KUBELET_CONF) != 0;
}

/* The flags that the command lacks, or has with a value that cannot work. */
static void list_missing(
	const struct role *role, const struct found *found, struct buf *ret)
{
	const char *name = value_of(found, "--hostname-override");

	if (!has_own_kubeconfig(role, found)) {
		if (!*value_of(found, "--bootstrap-kubeconfig"))
			buf_add_str(ret, " --bootstrap-kubeconfig=" JOIN_BOOTSTRAP_CONF);
		if (strcmp(value_of(found, "--kubeconfig"), JOIN_KUBELET_CONF) != 0)
			buf_add_str(ret, " --kubeconfig=" JOIN_KUBELET_CONF);
	}
	if (*value_of(found, "--config") != '/')
		buf_add_str(ret, " --config=" JOIN_KUBELET_CONFIG);
	if (!exec_flags_find(&found->flags, MARK, NULL) &&
		!(found->flags.command &&
			strstr(found->flags.command, "$KUBELET_KUBEADM_ARGS")))
		buf_add_str(ret, " $KUBELET_KUBEADM_ARGS");
	/* The node's certificate has this name. */
	if (*name && strcmp(name, role->name) != 0 &&
		role->cluster.action != ROLE_CLUSTER_NONE)
		buf_printf(ret, " --hostname-override=%s", role->name);
}

/* Writes the command anew, with the role's kubelet and what was missing. Another program that
 * starts kubelet hands on its arguments where it has any for kubelet. */
static void add_command(struct edits *edits, const char *binary,
	const struct found *found, const struct buf *missing)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT, why CLEANUP(buf_done) = BUF_INIT;
	struct buf command CLEANUP(buf_done) = BUF_INIT;
	const bool has_flags = exec_flags_find(&found->flags, MARK, NULL);
	bool stays = found->is_kubelet ||
		     (strstr(found->program, " -") && !strstr(found->program, "sh -"));

	buf_printf(&why, "%s '%s'",
		stays ? "adds what kubelet lacks to the command in"
		      : "starts kubelet in place of the command in",
		found->flags.command_file[0] ? found->flags.command_file : found->unit);
	if (stays && !found->is_kubelet)
		buf_add_str(&command, found->command);
	else
		buf_printf(&command, "%.*s%s%s", (int)(found->program - found->command),
			found->command, binary,
			stays ? found->program + found->program_len : "");
	text.failed = buf_add_str(&command, buf_text(missing)) < 0;
	holes_expand(unit_text("kubelet-command.conf"),
		HOLES({"why", buf_text(&why)}, {"command", buf_text(&command)},
			{"flags_file", has_flags ? NULL : KUBELET_FLAGS_PATH}),
		&text);
	edits_add_file(edits, LAST_DROPIN, &text, 0644, buf_text(&why));
	if (!stays)
		strlist_printf(&edits->warnings,
			"'" LAST_DROPIN
			"' %s, which gives kubelet no flags; to keep that command, write there --config=" JOIN_KUBELET_CONFIG
			", --kubeconfig=" JOIN_KUBELET_CONF " and $KUBELET_KUBEADM_ARGS",
			buf_text(&why));
}

/* True when the unit runs kubelet alone, and nothing is in the way of kubeadm's drop-in. */
static bool wants_kubeadm_dropin(const struct env *env, const struct found *found)
{
	char path[UNIT_PATH_MAX];

	return !unit_find_other(env, UNIT ".d/10-kubeadm.conf", &found->ours, path) &&
	       (!found->flags.command ||
		       (found->is_kubelet && !found->program[found->program_len] &&
			       strcmp(found->flags.command_file, found->unit) == 0));
}

static void add_exec(
	struct step_context *context, struct edits *edits, const struct found *found)
{
	const char *binary = context->role->node.kubelet.binary;
	struct buf missing CLEANUP(buf_done) = BUF_INIT;

	list_missing(context->role, found, &missing);
	if (wants_kubeadm_dropin(context->env, found)) {
		edits_add_unit(edits, "kubelet-kubeadm.conf",
			HOLES({"binary", binary},
				{"extra_args_file", extra_args_path(context->env)}));
	} else if (missing.len || !exec_flags_find(&found->flags, MARK, NULL) ||
		   (found->is_kubelet &&
			   (strlen(binary) != (size_t)found->program_len ||
				   !str_has_prefix(found->program, binary)))) {
		add_command(edits, binary, found, &missing);
		return;
	}
	edits_add_absent(edits, LAST_DROPIN, "the command has all that kubelet needs");
}

/* Without credentials kubelet exits at once, and Restart=always would fill the journal
 * with that for ever; kubeadm join starts it again after it has written them. */
static void add_conditions(
	struct step_context *context, struct edits *edits, const struct found *found)
{
	const enum role_engine engine = context->role->node.engine;
	const char *own = has_own_kubeconfig(context->role, found)
				  ? value_of(found, "--kubeconfig")
				  : NULL;

	edits_add_unit(edits, "kubelet-conditions.conf",
		HOLES({"kubeconfig", own},
			{"containerd", engine == ROLE_ENGINE_CONTAINERD ? "" : NULL},
			{"docker", engine == ROLE_ENGINE_DOCKER ? "" : NULL}));
}

/* Where a unit says nowhere what starts it, the boot does. */
static int enable(struct unit_set *set, const struct found *found, struct err *err)
{
	struct err why = ERR_INIT;
	int rc = unit_add_enable(set, UNIT, &why);

	if (rc == -E_ROLE)
		return edits_add_link(set->edits,
			UNIT_DIR "/multi-user.target.wants/" UNIT, found->unit,
			"started with multi-user.target");
	if (rc < 0)
		*err = why;
	return rc;
}

/* Those that run a kubelet of their own. */
static void warn_of_others(const struct env *env, struct strlist *ret)
{
	static const char *const others[] = {"k3s.service", "k3s-agent.service",
		"rke2-server.service", "rke2-agent.service", "k0scontroller.service",
		"k0sworker.service", "snap.kubelet-eks.daemon.service",
		"snap.microk8s.daemon-kubelite.service"};

	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (probe_unit_enabled(env->target_fd, others[i]))
			strlist_printf(ret,
				"'%s' of the installed OS runs a kubelet too, and only one can have port 10250: mask it by node.units, or leave node.kubelet out",
				others[i]);
}

int kubelet_unit_add(struct step_context *context, struct edits *edits,
	char ret_config[KUBELET_PATH_MAX], struct err *err)
{
	struct found found CLEANUP(found_done) = {.unit = ""};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct role_unit unit = {.name = (char[]){UNIT}};
	struct unit_set set = {.env = context->env, .edits = edits, .units = &unit};
	const char *config;

	TRY(find_unit(context->env, context->role->node.kubelet.binary, &found, err));
	if (!found.unit[0]) {
		holes_expand(unit_text(UNIT),
			HOLES({"binary", context->role->node.kubelet.binary}), &text);
		TRY(OOM_IF(text.failed, err));
		unit.content = text.bytes;
		set.unit_count = 1;
		unit_add_file(&set, UNIT, text.bytes);
	}
	add_exec(context, edits, &found);
	add_conditions(context, edits, &found);
	warn_of_others(context->env, &edits->warnings);
	config = value_of(&found, "--config");
	(void)str_copy(ret_config, KUBELET_PATH_MAX,
		*config == '/' ? config : JOIN_KUBELET_CONFIG);
	if (strcmp(ret_config, JOIN_KUBELET_CONFIG) != 0)
		edits_add_link(edits, JOIN_KUBELET_CONFIG, ret_config,
			"kubelet's command names this file");
	return enable(&set, &found, err);
}
