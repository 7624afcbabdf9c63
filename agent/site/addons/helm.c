/* SPDX-License-Identifier: MIT */
/* Running Helm. It only downloads and renders charts, and never talks to the cluster. */
#include "site/addons/parts.h"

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

struct command {
	const struct site *site;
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
		.site = (of), .output = memfd_create("output", MFD_CLOEXEC),             \
		.errors = memfd_create("errors", MFD_CLOEXEC)                            \
	}

/* Helm runs in the site directory, without the plugins, repositories and cluster of the user who runs `serve`. */
static int execute(void *context)
{
	static const char *const places[][2] = {{"HELM_CACHE_HOME", WORK},
		{"HELM_CONFIG_HOME", WORK}, {"HELM_DATA_HOME", WORK},
		{"HELM_PLUGINS", WORK "/plugins"},
		{"HELM_REPOSITORY_CONFIG", WORK "/repositories.yaml"},
		{"HELM_REGISTRY_CONFIG", SITE_LOGINS}, {"KUBECONFIG", WORK "/none"}};
	const struct command *command = context;
	const struct site *site = command->site;
	char **argv = calloc(command->words.count + 1, sizeof(*argv));
	int rc = argv ? 0 : -1;

	for (size_t i = 0; i < ARRAY_LEN(places); i++)
		rc |= setenv(places[i][0], PATH("%s/%s", site->folder, places[i][1]), 1);
	/* Go trusts these directories in addition to the system's bundle. */
	rc |= setenv(
		"SSL_CERT_DIR", PATH("%s/" WORK "/cas:/etc/ssl/certs", site->folder), 1);
	if (rc == 0 && fchdir(site->fd) == 0 &&
		dup2(command->output, STDOUT_FILENO) >= 0 &&
		dup2(command->errors, STDERR_FILENO) >= 0) {
		memcpy(argv, command->words.items, command->words.count * sizeof(*argv));
		proc_reset_signals();
		(void)umask(077);
		(void)execv(argv[0], argv);
		(void)dprintf(STDERR_FILENO, "%s", strerror(errno));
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

static int run(struct command *command, struct err *err)
{
	const struct env *env = command->site->env;
	const uint64_t end_ms = env->now_ms() + 1000ULL * TIMEOUT_S;
	struct buf errors CLEANUP(buf_done) = BUF_INIT;
	const pid_t child =
		command->words.failed ? -ENOMEM : proc_fork(env->sys, execute, command);
	const char *first;
	int status = -1;

	if (child < 0)
		return err_errno(err, -child, "start Helm");
	while (waitpid(child, &status, WNOHANG) == 0) {
		if (env->now_ms() > end_ms)
			(void)kill(child, SIGKILL);
		env->sleep_ms(10);
	}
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

static int run_words(const struct site *site, const char *const *words, struct err *err)
{
	struct command command CLEANUP(command_done) = COMMAND_INIT(site);

	strlist_add_words(&command.words, words);
	return run(&command, err);
}

static int move(
	const struct site *site, const char *from, const char *to, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open_file(site->fd, from, 0, err);

	if (fd < 0)
		return fd;
	return fsync(fd) < 0 || renameat(site->fd, from, site->fd, to) < 0
		       ? err_errno(err, errno, "write '%s'", to)
		       : 0;
}

/* Empties the working directory, and finds or fetches Helm. */
static int prepare(struct site *site, struct str_path *ret_helm, struct err *err)
{
	struct buf cas CLEANUP(buf_done) = BUF_INIT;
	json_t *archive CLEANUP(json_done) = NULL;
	char tar[PATH_MAX];

	TRY(fs_make_private(site->env->sys, site->fd, RECORD_SITE_ADDONS, err));
	TRY(fs_make_dirs(site->env->sys, site->fd, RECORD_SITE_ADDONS "/downloads", err));
	TRY(fs_remove_tree(site->env->sys, site->fd, WORK, err));
	if (record_read(site->fd, SITE_REGISTRY_CAS, &cas, NULL) < 0 && site->ca_path)
		TRY(inputs_read(site->ca_path, &cas, err));
	TRY(site_put(site, WORK "/cas/ca.crt", BUF_OF(buf_text(&cas)), err));
	TRY(site_artifact(site, ARCHITECTURE_OWN, SITE_HELM,
		site->document.serve.helm_url, &archive, err));
	*ret_helm = str_path(
		RECORD_SITE_ADDONS "/%.16s/helm", json_text_at(archive, "sha256"));
	if (fs_exists(site->fd, ret_helm->text))
		return 0;
	TRY(site_find_program("tar", "tar", tar, err));
	TRY(run_words(site,
		(const char *[]){tar, "-xof",
			PATH(RECORD_SITE_ARTIFACTS "/%s",
				str_base_name(json_text_at(archive, "url"))),
			"-C", (WORK), ("linux-" ARCH_GO "/helm"), NULL},
		err));
	TRY(fs_make_dirs(site->env->sys, site->fd,
		PATH(RECORD_SITE_ADDONS "/%.16s", json_text_at(archive, "sha256")), err));
	return move(site, WORK "/linux-" ARCH_GO "/helm", ret_helm->text, err);
}

/* more is one more argument, or NULL. */
static int pull(const struct site *site, const char *helm, const char *chart,
	const char *version, const char *more, struct err *err)
{
	return run_words(site,
		(const char *[]){helm, "pull", ("--destination=" WORK),
			PATH("--version=%s", version), chart, more, NULL},
		err);
}

static int pull_from_repository(const struct site *site, const char *helm,
	const struct cluster_addon *addon, struct err *err)
{
	const struct role_registry *login = registry_find(
		&site->document.shared, registry_mirror_of(addon->repo).host);
	json_t *config CLEANUP(json_done) = NULL;
	struct buf password;

	if (!login || !login->username)
		return pull(site, helm, addon->chart, addon->version,
			PATH("--repo=%s", addon->repo), err);
	password = configuration_password(
		configuration_file(&site->document, login->password_file));
	config = json_pack("{s:[{s:s, s:s, s:s, s:s%}]}", "repositories", "name", "repo",
		"url", addon->repo, "username", login->username, "password",
		password.bytes, password.len);
	TRY(site_put_json(site, WORK "/repositories.yaml", config, err));
	TRY(run_words(site, (const char *[]){helm, "repo", "update", NULL}, err));
	return pull(site, helm, PATH("repo/%s", addon->chart), addon->version, NULL, err);
}

static int pull_from_registry(const struct site *site, const char *helm,
	const struct cluster_addon *addon, struct err *err)
{
	const char *host = addon->chart + strlen("oci://"),
		   *name = host + strcspn(host, "/");
	const struct role_registry *registry = registry_find(
		&site->document.shared, PATH("%.*s", (int)(name - host), host));

	for (size_t i = 0; registry && i < registry->mirrors.count; i++) {
		const struct registry_mirror mirror =
			registry_mirror_of(registry->mirrors.items[i]);

		if (pull(site, helm,
			    PATH("oci://%s%s%s", mirror.host, mirror.prefix, name),
			    addon->version, mirror.is_http ? "--plain-http" : NULL,
			    err) == 0)
			return 0;
		screen_say(site->screen, "warning: %s", err->text);
	}
	return pull(site, helm, addon->chart, addon->version, NULL, err);
}

static int find_chart(const struct site *site, const char *helm,
	const struct cluster_addon *addon, char ret[PATH_MAX], struct err *err)
{
	struct strlist found CLEANUP(strlist_done) = STRLIST_INIT;
	struct str_path origin;
	char digest[65];

	if (inputs_is_local_chart(addon)) {
		site_path_beside(site, addon->chart, ret);
		return 0;
	}
	origin = str_path("%s %s%s%s", addon->chart, addon->version,
		addon->repo ? " from " : "", addon->repo ? addon->repo : "");
	TRY(verify_sha256_of(origin.text, strlen(origin.text), digest, err));
	(void)snprintf(ret, PATH_MAX, RECORD_SITE_ADDONS "/downloads/%s.tgz", digest);
	if (fs_exists(site->fd, ret))
		return 0;
	screen_say(site->screen, "fetching the chart %s", origin.text);
	TRY((addon->repo ? pull_from_repository : pull_from_registry)(
		site, helm, addon, err));
	if (fs_glob(site->fd, WORK "/*gz", &found) < 0 || found.count != 1)
		return err_set(err, E_CHILD, "Helm has not downloaded an archive");
	return move(site, PATH(WORK "/%s", str_base_name(found.items[0])), ret, err);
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

static int render(struct site *site, const struct helm_release *release,
	const struct strlist *options, json_t *ret, struct err *err)
{
	struct command command CLEANUP(command_done) = COMMAND_INIT(site);
	const struct cluster_addon *addon = release->addon;
	struct str_path helm;
	char path[PATH_MAX];

	TRY(prepare(site, &helm, err));
	TRY(find_chart(site, helm.text, addon, path, err));
	strlist_add_words(
		&command.words, (const char *[]){helm.text, "template", addon->name, path,
					"--include-crds", "--skip-tests", NULL});
	strlist_add_all(&command.words, options);
	if (release->defaults) {
		TRY(site_put_json(site, WORK "/defaults.json", release->defaults, err));
		strlist_add(&command.words, "--values=" WORK "/defaults.json");
	}
	for (size_t i = 0; i < addon->values_files.count; i++) {
		site_path_beside(site, addon->values_files.items[i], path);
		strlist_printf(&command.words, "--values=\"%s\"",
			path); /* the flag is a CSV record */
	}
	TRY(site_put(site, WORK "/values.json",
		BUF_OF(addon->values ? addon->values : "{}"), err));
	strlist_add(&command.words, "--values=" WORK "/values.json");
	for (int i = 0; i < 2; i++) {
		struct buf output CLEANUP(secret_done) = BUF_INIT;
		json_t *documents = NULL;

		TRY(run(&command, err));
		TRY(take_output(command.output, &output, err));
		TRY(kube_yaml_read(&output, "Helm's output", &documents, err));
		TRY(OOM_IF(json_push(ret, "renderings", documents) < 0, err));
	}
	return 0;
}

int helm_render(struct site *site, const struct helm_release *release, json_t **ret,
	struct err *err)
{
	const struct cluster_addon *addon = release->addon;
	const struct str_path path =
		str_path(HELM_RENDERED "/%s_%s.json", addon->namespace, addon->name);
	json_t *cached CLEANUP(json_done) = site_read_json(site, path.text),
		       *fresh CLEANUP(json_done) = NULL;
	struct strlist options CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf joined CLEANUP(buf_done) = BUF_INIT;
	json_t *before = NULL, *after;
	char files[65];

	strlist_printf(&options, "--namespace=%s", addon->namespace);
	strlist_printf(&options, "--kube-version=%s", site->document.version);
	add_api_versions(release->items, &options);
	buf_add_list(&joined, &options, " ");
	TRY(inputs_digest(site, addon, files, err));
	fresh = json_pack("{s:[s, s?, s?, s?, s, O?], s:s}", "inputs", addon->chart,
		addon->repo, addon->version, addon->values, files,
		(json_t *)release->defaults, "options", joined.bytes);
	TRY(OOM_IF(!fresh || options.failed || joined.failed, err));
	if (json_equal(
		    json_object_get(cached, "inputs"), json_object_get(fresh, "inputs")))
		before = json_object_get(cached, "renderings");
	if (before && strcmp(json_text_at(cached, "options"), joined.bytes) == 0) {
		*ret = json_incref(before);
		return 0;
	}
	if (!site->fetch) {
		*ret = json_incref(json_object_get(cached, "renderings"));
		return 1;
	}
	TRY(render(site, release, &options, fresh, err));
	after = json_object_get(fresh, "renderings");
	/* A new Kubernetes version or CRD must not restart pods through the checksum of a random value. */
	if (generated_is_equivalent(json_array_get(before, 0), json_array_get(before, 1),
		    json_array_get(after, 0), json_array_get(after, 1)))
		TRY(OOM_IF(json_object_set(fresh, "renderings", before) < 0, err));
	TRY(site_put_json(site, path.text, fresh, err));
	*ret = json_incref(json_object_get(fresh, "renderings"));
	return 0;
}
