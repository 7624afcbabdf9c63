/* SPDX-License-Identifier: MIT */
/*
 * Files of the installed OS and of the running system, as whoever can write them may leave
 * them. The input's first line names a row of the table below. Files follow, each behind a
 * line "=PATH"; "|PATH" is a FIFO, and "@PATH" a link to what follows. Steps are checked
 * for this: after their edits they find nothing left to do.
 */
#include "command/command_status.c"

#include <fcntl.h>
#include <unistd.h>

#include "base/proc.h"
#include "fetch/artifact/artifact_stamp.h"
#include "host/borrow.h"
#include "host/credential.h"
#include "host/machine_key.h"
#include "host/mount.h"
#include "host/policy.h"
#include "host/probe/probe.h"
#include "member/control/join_record.h"
#include "site/seal/seal.h"
#include "member/steps/steps.h"
#include "steps/made.h"
#include "steps/ops.h"
#include "steps/root/selinux.h"

/* In the working directory, which run.py makes in memory. */
#define FOLDER "fuzz-files"
#define FILES_MAX 16

static const char role_text[] =
	"apiVersion: promenade/v1\nkind: Role\nname: n1\nos: {root: {label: root}}\nntp: [192.0.2.9]\n"
	"node:\n  units:\n  - {name: a@1.service, enable: true}\n"
	"  - {name: b.service, mask: true}\n";

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void demand(bool holds)
{
	if (!holds)
		abort();
}

static void demand_printable(const char *text)
{
	for (; *text; text++)
		demand(*text >= ' ' && *text <= '~');
}

static void demand_error(const struct err *err, int rc)
{
	demand(rc < 0 && err->code == rc && err->text[0]);
}

static int folder_fd = -1;

/* In the place of base/proc.c's: what a loader lists for a borrowed program. */
int proc_run(const struct sys_ops *sys, const struct proc_spec *spec,
	struct proc_result *ret, struct err *err)
{
	(void)sys;
	demand(spec->argv[0][0] == '/');
	return fs_read(folder_fd, "list", FS_TEXT_MAX, &ret->output, err);
}

static void try_step(struct step_context *context, const struct step_ops *ops)
{
	struct edits edits CLEANUP(edits_done) = EDITS_INIT,
			   again CLEANUP(edits_done) = EDITS_INIT;
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	struct step_report report CLEANUP(step_report_done) = {.state = STEP_DONE};
	struct err err = ERR_INIT;
	int rc = ops->compute(context, &edits, &err);

	if (rc == 0 && ops->check)
		rc = ops->check(context, NULL, &report, &err);
	if (rc == 0)
		rc = edits_apply(context->env, &edits, &err);
	if (rc < 0) {
		demand_error(&err, rc);
		return;
	}
	demand(ops->compute(context, &again, &err) == 0);
	demand(edits_check(context->env, &again, &changes, &err) == 0);
	demand(changes.count == 0);
}

static void review_policy(struct env *env)
{
	struct policy policy CLEANUP(policy_done) = {.require_signature = false};
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, POLICY_DIR, O_DIRECTORY);
	struct err err = ERR_INIT;

	if (policy_read(fd, &(struct policy_review){.now = 0}, &policy, &err) < 0)
		demand_error(&err, err.code);
	demand(!strchr(buf_text(&policy.conf), '#'));
}

static void try_policy(struct env *env)
{
	struct policy policy CLEANUP(policy_done) = {.require_signature = false};
	struct err err = ERR_INIT;
	int rc = policy_load(env, &policy, &err);

	review_policy(env);
	if (rc < 0)
		demand_error(&err, rc);
}

static void try_credential(struct env *env)
{
	struct buf value CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;
	int rc = credential_read(env, "promenade.role", 1000, &value, &err);

	demand(rc != 0 || value.len <= 1000);
	if (rc < 0)
		demand_error(&err, rc);
}

static void try_mounts(struct env *env)
{
	struct mount_points points CLEANUP(mount_points_done) = {NULL, 0};
	struct err err = ERR_INIT;

	if (mount_points_all(env, "/sysroot", &points, &err) == 0)
		for (size_t i = 0; i < points.count; i++)
			demand(str_is_beneath(points.items[i].path, "/sysroot"));
}

/* What was read is written, and read again as the same. */
static void try_stamp(struct env *env)
{
	struct artifact_stamp one CLEANUP(artifact_stamp_done) = {.count = 0},
				  other CLEANUP(artifact_stamp_done) = {.count = 0};
	struct err err = ERR_INIT;

	if (artifact_stamp_read(env, "/opt/x", &one) < 0)
		return;
	demand(artifact_stamp_write(env, "/opt/x", &one, &err) == 0);
	demand(artifact_stamp_read(env, "/opt/x", &other) == 0);
	demand(one.count == other.count && strcmp(one.sha256, other.sha256) == 0);
	for (size_t i = 0; i < one.count; i++)
		demand(strcmp(one.files[i].name, other.files[i].name) == 0 &&
			one.files[i].inode == other.files[i].inode);
}

static void try_made(struct env *env)
{
	struct made one CLEANUP(made_done) = {NULL, 0, ""},
			other CLEANUP(made_done) = {NULL, 0, ""};
	struct err err = ERR_INIT;

	if (made_read(env, &one, &err) < 0)
		return;
	demand(made_write(env, &one, &err) == 0 && made_read(env, &other, &err) == 0);
	demand(one.count == other.count);
	for (size_t i = 0; i < one.count; i++)
		demand(strcmp(one.things[i].path, other.things[i].path) == 0);
}

/* Nothing is written outside of the folder that is named. */
static void try_borrow(struct env *env)
{
	const struct borrow borrow = {"/sysroot", env->target_fd, "kit/copy"};
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct env run = *env;
	struct err err = ERR_INIT;
	int rc;

	demand(fs_make_dirs(env->sys, folder_fd, "run-root/kit", &err) == 0);
	run.run_fd = fs_open(folder_fd, "run-root", O_DIRECTORY);
	rc = borrow_program(&run, &borrow, "/sbin/e2fsck", &err);
	demand(fs_list(run.run_fd, ".", &names) == 0 && names.count == 1);
	fd_close(&run.run_fd);
	if (rc < 0)
		demand_error(&err, rc);
}

/* The name becomes a part of paths, and is that of a machine. */
static void try_access_log(struct env *env)
{
	const struct seal_folders folders = {
		.sys = env->sys, .from_fd = env->run_fd, .out_fd = env->run_fd};
	struct buf log CLEANUP(buf_done) = BUF_INIT;
	struct seal_ask ask;

	if (fs_read(env->run_fd, "log", FS_TEXT_MAX, &log, NULL) == 0 &&
		seal_read_line(&folders, buf_text(&log), &ask) == SEAL_LINE_ASKS)
		demand(ask.name[0] && !strchr(ask.name, '/') && ask.key[0] == 4 &&
			seal_look(&folders, &ask) != SEAL_DONE);
}

static void try_journal(struct env *env)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT, out CLEANUP(buf_done) = BUF_INIT;
	struct strlist waits CLEANUP(strlist_done) = STRLIST_INIT;
	struct err err = ERR_INIT;

	if (wait_list(env->run_fd, 0, &waits) == 0 &&
		read_journal(env, "/", &text, &err) == 0)
		demand(render(env, text.bytes, &waits,
			       &(struct options){.json = env->random_seed,
				       .svg = text.len % 3 == 0},
			       &out) == 0);
}

/* What cloud-init and a cloud say of the machine gets into names and onto consoles. */
static void try_cloud(struct env *env)
{
	struct fact_instance instance;

	probe_instance(env, &instance);
	demand_printable(instance.id);
	demand_printable(instance.hostname);
}

static void try_claim(struct env *env)
{
	const struct strlist pins = STRLIST_INIT;
	const struct claim claim = {"m1", "n1", "192.0.2.7", &pins};
	struct join_record record;
	struct err err = ERR_INIT;
	int rc = join_record_look(env, &claim, &record, &err);

	if (rc < 0)
		demand_error(&err, rc);
}

static void try_sealed(struct env *env)
{
	static const struct fs_content key = {
		"a private key of thirty-two byte", 32, 0600};
	struct buf sealed CLEANUP(buf_done) = BUF_INIT, text CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;
	int rc;

	if (fs_read(env->run_fd, "sealed", FS_TEXT_MAX, &sealed, NULL) < 0 ||
		!machine_key_is_sealed(&sealed) ||
		fs_replace(env->sys, env->run_fd, "run/promenade/machine-key", &key,
			NULL) < 0)
		return;
	rc = machine_key_open(env, "n1", &sealed, &text, &err);
	if (rc < 0)
		demand_error(&err, rc);
}

static void try_selinux(struct env *env)
{
	IGNORE_RESULT(selinux_is_used(env));
}

static const struct {
	const char *name;
	const struct step_ops *step;
	void (*run)(struct env *env);
	enum role_engine engine;
} rows[] = {
	{"access-log", NULL, try_access_log, 0},
	{"borrow", NULL, try_borrow, 0},
	{"claim", NULL, try_claim, 0},
	{"cloud", NULL, try_cloud, 0},
	{"containerd", &step_engine_ops, NULL, ROLE_ENGINE_CONTAINERD},
	{"credential", NULL, try_credential, 0},
	{"docker", &step_engine_ops, NULL, ROLE_ENGINE_DOCKER},
	{"hostname", &step_hostname_ops, NULL, 0},
	{"journal", NULL, try_journal, 0},
	{"made", NULL, try_made, 0},
	{"mounts", NULL, try_mounts, 0},
	{"network", &step_network_ops, NULL, 0},
	{"policy", NULL, try_policy, 0},
	{"sealed", NULL, try_sealed, 0},
	{"selinux", NULL, try_selinux, 0},
	{"stamp", NULL, try_stamp, 0},
	{"swap", &step_swap_ops, NULL, 0},
	{"sysctl", &step_sysctl_ops, NULL, ROLE_ENGINE_CONTAINERD},
	{"time", &step_time_ops, NULL, 0},
	{"units", &step_units_ops, NULL, 0},
};

static void run_row(struct env *env, size_t row)
{
	static struct role_mistakes mistakes;
	struct role role CLEANUP(role_done) = {0};
	struct facts facts CLEANUP(facts_done) = {.kernel = "6.1.0",
		.lease = {.known = true,
			.link = "eth0",
			.mac = "52:54:00:12:34:56",
			.address = "192.0.2.7",
			.prefix_len = 24,
			.gateway = "192.0.2.1",
			.client_id = "01525400123456"}};
	struct step_context context = {
		.steps = &all_steps, .env = env, .facts = &facts, .role = &role};
	struct err err = ERR_INIT;

	if (rows[row].run) {
		rows[row].run(env);
		return;
	}
	demand(role_parse(role_text, strlen(role_text), &role, &mistakes, &err) == 0);
	role.node.engine = rows[row].engine;
	if (probe_target(env, &facts, &err) < 0)
		demand_error(&err, err.code);
	try_step(&context, rows[row].step);
}

/* Makes a file, a FIFO or a link, or nothing where that is not possible. */
static void put_file(const struct env *env, char kind, const char *path,
	const struct fs_content *content)
{
	struct buf target CLEANUP(buf_done) = BUF_INIT;
	const char *name;

	if (kind == '=') {
		IGNORE_RESULT(fs_replace(env->sys, folder_fd, path, content, NULL));
		return;
	}
	buf_add(&target, content->bytes, content->len);
	int parent CLEANUP(fd_close) =
		fs_make_parent(env->sys, folder_fd, path, &name, NULL);

	if (parent >= 0 && kind == '|')
		IGNORE_RESULT(mkfifoat(parent, name, 0644));
	else if (parent >= 0)
		IGNORE_RESULT(symlinkat(str_trim(target.bytes), parent, name));
}

static bool is_head(const char *at, const char *end)
{
	return at == end || (at[-1] == '\n' && memchr("=|@", *at, 3));
}

static void put_files(const struct env *env, const char *at, const char *end)
{
	for (size_t i = 0; i < FILES_MAX && at < end; i++) {
		const char *head = at, *text = memchr(at, '\n', (size_t)(end - at));
		char path[200];

		if (!text)
			return;
		for (at = ++text; !is_head(at, end);)
			at++;
		(void)snprintf(
			path, sizeof(path), "%.*s", (int)(text - head - 2), head + 1);
		put_file(env, *head, path,
			&(struct fs_content){text, (size_t)(at - text), 0644});
	}
}

static int do_nothing(int fd)
{
	(void)fd;
	return 0;
}

/* Files can be changed; whatever else has an effect is refused. */
static struct sys_ops only_files(void)
{
	const struct sys_ops *real = sys_real();
	struct sys_ops ops = *sys_refusing();

	ops.open_write = real->open_write;
	ops.write = real->write;
	ops.fsync = do_nothing;
	ops.fchmod = real->fchmod;
	ops.fchown = real->fchown;
	ops.mkdirat = real->mkdirat;
	ops.symlinkat = real->symlinkat;
	ops.renameat2 = real->renameat2;
	ops.unlinkat = real->unlinkat;
	return ops;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	const struct sys_ops ops = only_files();
	struct env env = {.sys = &ops,
		.now_ms = wait_now_ms,
		.initramfs = true,
		.target_path = "/sysroot"};
	const char *text = (const char *)bytes, *files = memchr(bytes, '\n', len);

	for (size_t row = 0; files && row < ARRAY_LEN(rows); row++) {
		size_t name_len = strlen(rows[row].name);

		if (name_len != (size_t)(files - text) ||
			memcmp(text, rows[row].name, name_len) != 0)
			continue;
		demand(fs_remove_tree(&ops, AT_FDCWD, FOLDER, NULL) == 0);
		demand(mkdir(FOLDER, 0755) == 0);
		folder_fd = env.run_fd = env.target_fd =
			open(FOLDER, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		put_files(&env, files + 1, text + len);
		run_row(&env, row);
		fd_close(&folder_fd);
	}
	return 0;
}
