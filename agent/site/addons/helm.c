/* SPDX-License-Identifier: MIT */
/* Running Helm. It only downloads and renders charts, and never talks to the cluster. */
#include "site/addons/parts.h"

#include <ctype.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "arch.h"
#include "base/fs.h"
#include "base/fs_copy.h"
#include "base/proc.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "kube/api/api_kind.h"
#include "kube/config/registry.h"
#include "record/record.h"
#include "role/config/configuration.h"
#include "role/tree/kube_yaml.h"
#include "site/inputs.h"
#include "site/screen.h"
#include "site/site.h"
#include "site/store/store.h"

#define WORK RECORD_SITE_ADDONS "/work"
#define TIMEOUT_S 600U

/* What a job of this file works with. */
struct task {
	struct site *site;
	const struct helm_release *release;
	const char *work; /* the job's directory */
	struct str_path archive, helm, chart,
		cache; /* in the site directory, unless the chart is local */
	struct strlist options;
	json_t *cached, *fresh; /* the content of the cache, and what replaces it */
};

static void task_done(struct task *task)
{
	strlist_done(&task->options);
	json_done(&task->cached);
	json_done(&task->fresh);
}

static struct str_path in_work(const struct task *task, const char *name)
{
	return str_path("%s/%s", task->work, name);
}

struct command {
	const struct task *task;
	struct strlist words;
	int output, errors;
};

static void command_done(struct command *command)
{
	strlist_done(&command->words);
	fd_close(&command->output);
	fd_close(&command->errors);
}

#define COMMAND_INIT(of)                                                                 \
	{                                                                                \
		.task = (of), .output = memfd_create("output", MFD_CLOEXEC),             \
		.errors = memfd_create("errors", MFD_CLOEXEC)                            \
	}

/* Helm runs in the site directory, without the plugins, repositories and cluster of the user who runs `serve`. It gets the servers'
 * path, which has no special characters. site->fd may belong to another mount namespace, where getcwd() would fail. */
static int execute(void *context)
{
	static const char *const places[][2] = {{"HELM_CACHE_HOME", ""},
		{"HELM_CONFIG_HOME", ""}, {"HELM_DATA_HOME", ""},
		{"HELM_PLUGINS", "plugins"},
		{"HELM_REPOSITORY_CONFIG", "repositories.yaml"}, {"KUBECONFIG", "none"},
		{"TMPDIR", ""}};
	const struct command *command = context;
	const char *folder = command->task->site->served_folder,
		   *work = command->task->work;
	char **argv = calloc(command->words.count + 1, sizeof(*argv));
	int rc = argv ? 0 : -1;

	for (size_t i = 0; i < ARRAY_LEN(places); i++)
		rc |= setenv(
			places[i][0], PATH("%s/%s/%s", folder, work, places[i][1]), 1);
	rc |= setenv("HELM_REGISTRY_CONFIG", PATH("%s/" SITE_LOGINS, folder), 1);
	/* Go trusts these directories in addition to the system's bundle. */
	rc |= setenv("SSL_CERT_DIR", PATH("%s/%s/cas:/etc/ssl/certs", folder, work), 1);
	if (rc == 0 && chdir(folder) == 0 && dup2(command->output, STDOUT_FILENO) >= 0 &&
		dup2(command->errors, STDERR_FILENO) >= 0) {
		memcpy(argv, command->words.items, command->words.count * sizeof(*argv));
		proc_reset_signals();
		(void)umask(077);
		(void)execv(argv[0], argv);
		(void)dprintf(STDERR_FILENO, "cannot run '%s': %s%s", argv[0],
			strerror(errno),
			errno == EACCES
				? "; the site directory must not be mounted with noexec"
				: "");
	}
	free(argv);
	return PROC_FAILED;
}

static int take_output(int fd, struct buf *ret, struct err *err)
{
	TRY(lseek(fd, 0, SEEK_SET) < 0
			? err_errno(err, errno, "read Helm's output")
			: fs_read_fd(fd, "Helm's output", KUBE_YAML_BYTES_MAX, ret, err));
	return ftruncate(fd, 0) < 0 || lseek(fd, 0, SEEK_SET) < 0
		       ? err_errno(err, errno, "rewind Helm's output")
		       : 0;
}

static bool is_too_long(int fd)
{
	struct stat status;

	return fstat(fd, &status) == 0 && (uint64_t)status.st_size > KUBE_YAML_BYTES_MAX;
}

/* The output is in memory, so a chart that never stops writing is killed at the limit. */
static int run(struct command *command, struct err *err)
{
	const struct env *env = command->task->site->env;
	const uint64_t end_ms = env->now_ms() + 1000ULL * TIMEOUT_S;
	struct buf errors CLEANUP(buf_done) = BUF_INIT;
	const pid_t child =
		command->words.failed ? -ENOMEM : proc_fork(env->sys, execute, command);
	const char *first;
	int status = -1;

	if (child < 0)
		return err_errno(err, -child, "start Helm");
	while (waitpid(child, &status, WNOHANG) == 0) {
		if (env->now_ms() > end_ms || is_too_long(command->output) ||
			is_too_long(command->errors))
			(void)kill(child, SIGKILL);
		env->sleep_ms(10);
	}
	if (is_too_long(command->output) || is_too_long(command->errors))
		return err_set(err, E_TOO_BIG, "Helm's output is larger than %u MiB",
			(unsigned int)(KUBE_YAML_BYTES_MAX >> 20));
	TRY(take_output(command->errors, &errors, err));
	if (status == 0)
		return 0;
	if (errors.len)
		str_replace_char(errors.bytes, '\n', ' ');
	first = strstr(buf_text(&errors), "Error: ");
	return err_set(err, E_CHILD, "%s: %s", str_base_name(command->words.items[0]),
		first        ? first + strlen("Error: ")
		: errors.len ? errors.bytes
			     : "it was killed, or took more than 10 minutes");
}

static int run_words(const struct task *task, const char *const *words, struct err *err)
{
	struct command command CLEANUP(command_done) = COMMAND_INIT(task);

	strlist_add_words(&command.words, words);
	return run(&command, err);
}

static int move(
	const struct site *site, const char *from, const char *to, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open_file(site->fd, from, 0, err);

	if (fd < 0)
		return fd;
	TRY(fs_make_dirs(site->env->sys, site->fd,
		PATH("%.*s", (int)(str_base_name(to) - to - 1), to), err));
	return fsync(fd) < 0 || renameat(site->fd, from, site->fd, to) < 0
		       ? err_errno(err, errno, "write '%s'", to)
		       : 0;
}

static int need(struct task *task, const char *key,
	int (*run_job)(void *task, const char *directory, struct job_result *ret),
	struct err *err)
{
	struct site *site = task->site;
	struct job_result result;

	TRY(fs_make_private(site->env->sys, site->fd, RECORD_SITE_ADDONS, err));
	return job_need(site,
		&(struct job_spec){.key = key,
			.kind = JOB_CHART,
			.directory = WORK,
			.leads_to_more = true,
			.run = run_job,
			.context = task},
		&result, err);
}

static int unpack_helm(void *context, const char *directory, struct job_result *ret)
{
	struct task *task = context;
	const struct site *site = task->site;
	char tar[PATH_MAX];

	task->work = directory;
	TRY(site_find_program("tar", "tar", tar, &ret->err));
	TRY(run_words(task,
		(const char *[]){tar, "-xof", task->archive.text, "-C", directory,
			("linux-" ARCH_GO "/helm"), NULL},
		&ret->err));
	return move(site, in_work(task, "linux-" ARCH_GO "/helm").text, task->helm.text,
		&ret->err);
}

/* Returns 1 until the site has Helm. */
static int find_helm(struct task *task, struct err *err)
{
	struct site *site = task->site;
	json_t *archive CLEANUP(json_done) = NULL;

	TRY(site_artifact(site, ARCHITECTURE_OWN, SITE_HELM,
		site->document.serve.helm_url, &archive, err));
	if (!site_artifact_is_ready(archive))
		return 1;
	task->archive = str_path(
		RECORD_SITE_ARTIFACTS "/%s", str_base_name(json_text_at(archive, "url")));
	task->helm = str_path(
		RECORD_SITE_ADDONS "/%.16s/helm", json_text_at(archive, "sha256"));
	return fs_exists(site->fd, task->helm.text)
		       ? 0
		       : need(task, task->helm.text, unpack_helm, err);
}

static int write_cas(const struct task *task, struct err *err)
{
	const struct site *site = task->site;
	struct buf cas CLEANUP(buf_done) = BUF_INIT;

	if (record_read(site->fd, SITE_REGISTRY_CAS, &cas, NULL) < 0 && site->ca_path)
		TRY(inputs_read(site->ca_path, &cas, err));
	return site_put(
		site, in_work(task, "cas/ca.crt").text, BUF_OF(buf_text(&cas)), err);
}

/* more is one more argument, or NULL. */
static int pull(
	const struct task *task, const char *chart, const char *more, struct err *err)
{
	return run_words(task,
		(const char *[]){task->helm.text, "pull",
			PATH("--destination=%s", task->work),
			PATH("--version=%s", task->release->addon->version), chart, more,
			NULL},
		err);
}

static int pull_from_repository(const struct task *task, struct err *err)
{
	const struct site *site = task->site;
	const struct cluster_addon *addon = task->release->addon;
	const struct role_registry *login = registry_find(
		&site->document.shared, registry_mirror_of(addon->repo).host);
	json_t *config CLEANUP(json_done) = NULL;
	struct buf password;

	if (!login || !login->username)
		return pull(task, addon->chart, PATH("--repo=%s", addon->repo), err);
	password = configuration_password(
		configuration_file(&site->document, login->password_file));
	config = json_pack("{s:[{s:s, s:s, s:s, s:s%}]}", "repositories", "name", "repo",
		"url", addon->repo, "username", login->username, "password",
		password.bytes, password.len);
	TRY(site_put_json(site, in_work(task, "repositories.yaml").text, config, err));
	TRY(run_words(
		task, (const char *[]){task->helm.text, "repo", "update", NULL}, err));
	return pull(task, PATH("repo/%s", addon->chart), NULL, err);
}

static int pull_from_registry(const struct task *task, struct err *err)
{
	const struct site *site = task->site;
	const struct cluster_addon *addon = task->release->addon;
	const char *host = addon->chart + strlen("oci://"),
		   *name = host + strcspn(host, "/");
	const struct role_registry *registry = registry_find(
		&site->document.shared, PATH("%.*s", (int)(name - host), host));

	for (size_t i = 0; registry && i < registry->mirrors.count; i++) {
		const struct registry_mirror mirror =
			registry_mirror_of(registry->mirrors.items[i]);

		if (pull(task, PATH("oci://%s%s%s", mirror.host, mirror.prefix, name),
			    mirror.is_http ? "--plain-http" : NULL, err) == 0)
			return 0;
		screen_say(site->screen, "warning: %s", err->text);
	}
	return pull(task, addon->chart, NULL, err);
}

static struct str_path origin_of(const struct cluster_addon *addon)
{
	return str_path("%s %s%s%s", addon->chart, addon->version,
		addon->repo ? " from " : "", addon->repo ? addon->repo : "");
}

static int fetch_chart(void *context, const char *directory, struct job_result *ret)
{
	struct task *task = context;
	const struct site *site = task->site;
	const struct cluster_addon *addon = task->release->addon;
	struct strlist found CLEANUP(strlist_done) = STRLIST_INIT;

	task->work = directory;
	screen_say(site->screen, "fetching the chart %s", origin_of(addon).text);
	TRY(write_cas(task, &ret->err));
	TRY((addon->repo ? pull_from_repository : pull_from_registry)(task, &ret->err));
	if (fs_glob(site->fd, in_work(task, "*gz").text, &found) < 0 || found.count != 1)
		return err_set(&ret->err, E_CHILD, "Helm has not downloaded an archive");
	return move(site, in_work(task, str_base_name(found.items[0])).text,
		task->chart.text, &ret->err);
}

/* Returns 1 until the site has the chart. */
static int find_chart(struct task *task, struct err *err)
{
	const struct cluster_addon *addon = task->release->addon;
	struct buf key CLEANUP(buf_done) = BUF_INIT;
	const struct role_registry *registry;
	char digest[65], path[PATH_MAX];
	struct str_path origin;

	if (inputs_is_local_chart(addon)) {
		site_path_beside(task->site, addon->chart, path);
		task->chart = str_path("%s", path);
		return 0;
	}
	origin = origin_of(addon);
	TRY(verify_sha256_of(origin.text, strlen(origin.text), digest, err));
	task->chart = str_path(RECORD_SITE_ADDONS "/downloads/%s.tgz", digest);
	if (fs_exists(task->site->fd, task->chart.text))
		return 0;
	/* An edit that adds a mirror starts the download again. */
	registry = registry_find(&task->site->document.shared,
		site_host_of(SITE_HELM, addon->repo ? addon->repo : addon->chart).text);
	buf_printf(&key, "%s ", task->chart.text);
	if (registry)
		buf_add_list(&key, &registry->mirrors, " ");
	TRY(OOM_IF(key.failed, err));
	return need(task, key.bytes, fetch_chart, err);
}

/* Charts create objects such as a ServiceMonitor only if the cluster has that kind. */
static void add_api_versions(const json_t *items, struct strlist *words)
{
	const char *key;
	json_t *item, *version;
	size_t i;

	api_kind_list_builtin("--api-versions=", words);
	strlist_add(words,
		"--api-versions=autoscaling/v2/HorizontalPodAutoscaler,discovery.k8s.io/v1/EndpointSlice");
	json_object_foreach((json_t *)items, key, item)
	{
		const json_t *spec = str_has_prefix(key, "CustomResourceDefinition.")
					     ? json_find(item, "object.spec")
					     : NULL;

		json_array_foreach(json_object_get(spec, "versions"), i, version)
		{
			const struct str_path api =
				str_path("%s/%s", json_text_at(spec, "group"),
					json_text_at(version, "name"));

			strlist_printf(words, "--api-versions=%s,%s/%s", api.text,
				api.text, json_find_text(spec, "names.kind"));
		}
	}
}

/* Helm parses the flag as a CSV record, and the path as a URL. A path that would not survive that gets a link. */
static int add_values_file(
	const struct task *task, size_t index, struct strlist *words, struct err *err)
{
	const struct str_path link = in_work(task, PATH("values-%zu.yaml", index));
	char path[PATH_MAX];
	bool is_safe = true;

	site_path_beside(
		task->site, task->release->addon->values_files.items[index], path);
	for (const char *at = path; *at; at++)
		is_safe &= *at != '"' && *at != '%' && !iscntrl((unsigned char)*at);
	if (!is_safe && symlinkat(path, task->site->fd, link.text) < 0)
		return err_errno(err, errno, "make a link to '%s'", path);
	strlist_printf(words, "--values=\"%s\"", is_safe ? path : link.text);
	return 0;
}

static int render(const struct task *task, struct err *err)
{
	struct command command CLEANUP(command_done) = COMMAND_INIT(task);
	const struct helm_release *release = task->release;
	const struct cluster_addon *addon = release->addon;
	const struct str_path defaults = in_work(task, "defaults.json"),
			      values = in_work(task, "values.json");

	TRY(write_cas(task, err));
	strlist_add_words(&command.words,
		(const char *[]){task->helm.text, "template", addon->name,
			task->chart.text, "--include-crds", "--skip-tests", NULL});
	strlist_add_all(&command.words, &task->options);
	if (release->defaults) {
		TRY(site_put_json(task->site, defaults.text, release->defaults, err));
		strlist_printf(&command.words, "--values=%s", defaults.text);
	}
	for (size_t i = 0; i < addon->values_files.count; i++)
		TRY(add_values_file(task, i, &command.words, err));
	TRY(site_put(task->site, values.text,
		BUF_OF(addon->values ? addon->values : "{}"), err));
	strlist_printf(&command.words, "--values=%s", values.text);
	for (int i = 0; i < 2; i++) {
		struct buf output CLEANUP(secret_done) = BUF_INIT;
		json_t *documents = NULL;

		TRY(run(&command, err));
		TRY(take_output(command.output, &output, err));
		TRY(kube_yaml_read(&output, "Helm's output", &documents, err));
		TRY(OOM_IF(json_push(task->fresh, "renderings", documents) < 0, err));
	}
	return 0;
}

/* Everything that a rendering depends on. The caller json_decref()s ret. */
static int describe(const struct task *task, json_t **ret, struct err *err)
{
	const struct cluster_addon *addon = task->release->addon;
	struct buf joined CLEANUP(buf_done) = BUF_INIT;
	char files[65];

	buf_add_list(&joined, &task->options, " ");
	TRY(inputs_digest(task->site, addon, files, err));
	*ret = json_pack("{s:[s, s?, s?, s?, s, O?], s:s}", "inputs", addon->chart,
		addon->repo, addon->version, addon->values, files,
		(json_t *)task->release->defaults, "options", joined.bytes);
	return OOM_IF(!*ret || task->options.failed || joined.failed, err);
}

static bool is_same(const json_t *one, const json_t *other, const char *key)
{
	return json_equal(json_object_get(one, key), json_object_get(other, key));
}

static int fill_cache(void *context, const char *directory, struct job_result *ret)
{
	struct task *task = context;
	json_t *before = is_same(task->cached, task->fresh, "inputs")
				 ? json_object_get(task->cached, "renderings")
				 : NULL;
	json_t *now CLEANUP(json_done) = NULL, *after;
	struct err *err = &ret->err;

	task->work = directory;
	TRY(render(task, err));
	TRY(describe(task, &now, err));
	if (!is_same(now, task->fresh, "inputs"))
		return err_set(
			err, E_CONFLICT, "its files have changed while Helm read them");
	after = json_object_get(task->fresh, "renderings");
	/* A new Kubernetes version or CRD must not restart pods through the checksum of a random value. */
	if (generated_is_equivalent(json_array_get(before, 0), json_array_get(before, 1),
		    json_array_get(after, 0), json_array_get(after, 1)))
		TRY(OOM_IF(json_object_set(task->fresh, "renderings", before) < 0, err));
	return site_put_json(task->site, task->cache.text, task->fresh, err);
}

/* A chart may look for the CRDs of earlier entries, so it is fetched at once but rendered only after them. */
static int await_cache(struct task *task, struct err *err)
{
	char *text CLEANUP(secret_text_free) = json_dumps(task->fresh, JSON_SORT_KEYS);
	char digest[65];

	TRY(text ? verify_sha256_of(text, strlen(text), digest, err) : ERR_OOM(err));
	TRY(find_helm(task, err));
	TRY(find_chart(task, err));
	if (task->site->jobs->is_waiting)
		return 1;
	TRY(need(task, PATH("%s %s", task->cache.text, digest), fill_cache, err));
	return err_set(err, E_FORMAT, "'%s/%s' does not have what Helm has rendered",
		task->site->folder, task->cache.text);
}

int helm_render(struct site *site, const struct helm_release *release, json_t **ret,
	struct err *err)
{
	const struct cluster_addon *addon = release->addon;
	struct task task CLEANUP(task_done) = {.site = site,
		.release = release,
		.cache = str_path(
			HELM_RENDERED "/%s_%s.json", addon->namespace, addon->name)};
	bool is_cached;

	strlist_printf(&task.options, "--namespace=%s", addon->namespace);
	strlist_printf(&task.options, "--kube-version=%s", site->document.version);
	add_api_versions(release->items, &task.options);
	TRY(describe(&task, &task.fresh, err));
	task.cached = site_read_json(site, task.cache.text);
	is_cached = json_object_get(task.cached, "renderings") &&
		    is_same(task.cached, task.fresh, "inputs") &&
		    is_same(task.cached, task.fresh, "options");
	if (!is_cached && site->fetch)
		return await_cache(&task, err);
	*ret = json_incref(json_object_get(task.cached, "renderings"));
	return !is_cached;
}
