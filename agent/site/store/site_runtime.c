/* SPDX-License-Identifier: MIT */
/*
 * containerd, runc, crictl and kubectl. Once a site has served them it goes on doing so, in the same versions: nodes would
 * otherwise lose their runtime when serve.image changes, or get a new one when Promenade is upgraded.
 */
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "formats/holes.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/assets/params.h"
#include "record/record.h"
#include "site/store/store.h"
#include "templates.h"

static const struct part {
	const char *name;
	enum site_artifact kind;
	size_t url; /* its offset in struct cluster_serve */
} parts[] = {
	{"containerd", SITE_CONTAINERD, offsetof(struct cluster_serve, containerd_url)},
	{"runc", SITE_RUNC, offsetof(struct cluster_serve, runc_url)},
	{"crictl", SITE_CRICTL, offsetof(struct cluster_serve, crictl_url)},
};

static const struct tree_node *setting(const struct site *site, const char *key)
{
	return tree_child(tree_child(site->document.tree.root, "serve"), key);
}

static const char *url_of(const struct site *site, const struct part *part)
{
	return *(char *const *)((const char *)&site->document.serve + part->url);
}

/* The directory may be a link to another disk. */
static int open_artifacts(const struct site *site)
{
	return open(PATH("%s/" RECORD_SITE_ARTIFACTS, site->folder),
		O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static bool is_recorded(const struct site *site)
{
	return access(PATH("%s/" RECORD_SITE_RUNTIME, site->folder), F_OK) == 0;
}

/* The operator's own URLs are left out, because they may have tokens. */
int site_need_runtime(const struct site *site, struct err *err)
{
	int directory CLEANUP(fd_close) = open_artifacts(site);
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (!site->document.version ||
		(setting(site, "runtime") && !site->document.serve.runtime))
		screen_say_once(site->screen,
			"warning: the OS has neither containerd nor Docker, and gets none without 'version' and serve.runtime");
	if (!site->fetch || (site->jobs && site->jobs->is_waiting) || is_recorded(site) ||
		faccessat(directory, ".", W_OK, 0) < 0)
		return 0;
	for (const struct part *part = parts; part < parts + ARRAY_LEN(parts); part++)
		if (!tree_child(setting(site, "sources"), part->name))
			TRY(OOM_IF(buf_printf(&text, "%s %s\n", part->name,
					   url_of(site, part)) < 0,
				err));
	return fs_replace(site->env->sys, directory, str_base_name(RECORD_SITE_RUNTIME),
		&(struct fs_content){buf_text(&text), text.len, 0644}, err);
}

static int choose_url(const struct site *site, const struct part *part,
	char ret[PATH_MAX], struct err *err)
{
	int directory CLEANUP(fd_close) = open_artifacts(site);
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	(void)str_copy(ret, PATH_MAX, url_of(site, part));
	if (tree_child(setting(site, "sources"), part->name) || !is_recorded(site))
		return 0;
	TRY(fs_read(
		directory, str_base_name(RECORD_SITE_RUNTIME), FS_TEXT_MAX, &text, err));
	for (const char *line = buf_text(&text); *line; line = str_next_line(line))
		if (str_has_prefix(line, PATH("%s https://", part->name))) {
			line += strlen(part->name) + 1;
			str_copy_bytes(ret, PATH_MAX, line, strcspn(line, "\r\n"));
		}
	if (strcmp(ret, url_of(site, part)) != 0)
		screen_say_once(site->screen,
			"this site keeps %s; to use this release's default, set serve.sources.%s to %s",
			ret, part->name, url_of(site, part));
	return 0;
}

/* True if cloud-init or a unit of the operator's is meant to bring containerd. */
static bool brings_own(const json_t *role)
{
	const json_t *units = json_object_get(json_object_get(role, "node"), "units");

	for (size_t i = 0; i < json_array_size(units); i++)
		if (strcmp(json_text_at(json_array_get(units, i), "name"),
			    "containerd.service") == 0 &&
			json_object_get(json_array_get(units, i), "content"))
			return true;
	return strstr(
		json_text_at(json_object_get(json_object_get(role, "os"), "install"),
			"userData"),
		"containerd");
}

static bool image_needs_runtime(const struct site *site, const json_t *role)
{
	if (!is_recorded(site)) {
		for (const struct part *part = parts; part < parts + ARRAY_LEN(parts);
			part++)
			if (tree_child(setting(site, "sources"), part->name) &&
				!site->document.serve.image)
				screen_say_once(site->screen,
					"warning: serve.sources.%s has no effect without 'serve: {runtime: true}'",
					part->name);
		return false;
	}
	if (!site->document.serve.initramfs && !brings_own(role))
		return true;
	screen_say_once(site->screen,
		"warning: the OS has no container runtime, and gets none because %s: to serve one anyway, set serve.runtime to true",
		site->document.serve.initramfs
			? "the agent in serve.initramfs may be too old"
			: "your userData or units seem to install containerd");
	return false;
}

static int add_source(struct site *site, const json_t *role, json_t *runtime,
	const struct part *part, const char *url, struct err *err)
{
	json_t *source = NULL;

	if (json_object_get(runtime, part->name))
		return 0;
	TRY(site_role_artifact(site, role, part->kind, url, &source, err));
	return OOM_IF(
		source && json_object_set_new(runtime, part->name, source) < 0, err);
}

/* Before 1.23, kubelet speaks only v1alpha2 of the CRI, which containerd 2.0 has removed. */
static void review_containerd(const struct site *site, const char *url)
{
	const char *version = site->document.version;

	if (version && params_minor_of(version) < 23 &&
		!strstr(str_base_name(url), "-1."))
		screen_say_once(site->screen,
			"warning: containerd 2 cannot run the kubelet of Kubernetes %s: set serve.sources.containerd to a release of containerd 1.7",
			version);
}

/* Returns 1 if the role does without the runtime. */
static int add_sources(struct site *site, json_t *role, struct err *err)
{
	json_t *node = json_object_get(role, "node"),
	       *own = json_object_get(node, "runtime");
	json_t *runtime CLEANUP(json_done) = own ? json_copy(own) : json_object();
	json_t *for_operator CLEANUP(json_done) = NULL;
	const struct architecture *arch = site_arch_of_role(role);
	char url[PATH_MAX];

	for (const struct part *part = parts; part < parts + ARRAY_LEN(parts); part++) {
		TRY(choose_url(site, part, url, err));
		if (part->kind == SITE_CONTAINERD &&
			!json_object_get(runtime, part->name))
			review_containerd(site, url);
		TRY(add_source(site, role, runtime, part, url, err));
	}
	if (!json_object_get(runtime, "containerd") || !json_object_get(runtime, "runc"))
		return 1;
	if (strcmp(json_text_at(json_object_get(role, "cluster"), "role"), "worker") != 0)
		TRY(add_source(site, role, runtime,
			&(struct part){"kubectl", SITE_KUBECTL, 0}, NULL, err));
	if (json_object_get(runtime, "kubectl") && arch != ARCHITECTURE_OWN)
		TRY(site_artifact(
			site, ARCHITECTURE_OWN, SITE_KUBECTL, NULL, &for_operator, err));
	TRY(OOM_IF(json_object_set(node, "runtime", runtime) < 0, err));
	return site_need_runtime(site, err);
}

int site_add_runtime(struct site *site, json_t *role, struct err *err)
{
	const json_t *engine = json_object_get(json_object_get(role, "node"), "engine");
	bool *lacks_runtime =
		&site->lacks_runtime[site_arch_of_role(role) - architectures];
	struct err why = ERR_INIT;

	if (strcmp(json_text_at(engine, "name"), "containerd") != 0)
		return 0;
	if (setting(site, "runtime") && !site->document.serve.runtime)
		return 0;
	if (setting(site, "runtime") || site->document.serve.node_os ||
		site_is_for_cloud(role) ||
		site_role_had(site, json_text_at(role, "name"),
			"/" RECORD_SITE_ARTIFACTS "/runtime-")) {
		const int rc = add_sources(site, role, err);

		return rc < 0 ? rc : 0;
	}

	/* A site without internet may bring its runtime in a way that cannot be seen here. */
	if (!*lacks_runtime && image_needs_runtime(site, role) &&
		add_sources(site, role, &why) != 0) {
		*lacks_runtime = true;
		screen_say(site->screen,
			"warning: the machines get no container runtime; set serve.runtime to true to try again: %s",
			why.code ? why.text : "a download has failed");
	}
	return 0;
}

int site_write_kubectl(struct site *site, struct err *err)
{
	const struct cluster_document *document = &site->document;
	struct buf servers CLEANUP(buf_done) = BUF_INIT,
			   text CLEANUP(buf_done) = BUF_INIT;
	const struct str_path binary =
		str_path("%s/" RECORD_SITE_ARTIFACTS "/%skubectl-v%s", site->folder,
			site_arch_tag("", ARCHITECTURE_OWN, "-").text,
			document->version ? document->version : "");
	char url[URL_SERVER_SIZE];

	if (access(binary.text, F_OK) < 0)
		return 0;
	if (access(binary.text, X_OK) < 0 && chmod(binary.text, 0755) < 0)
		screen_say_once(site->screen, "warning: cannot make '%s' executable",
			binary.text);
	for (size_t i = 0; document->resolve_endpoint && i < document->machine_count; i++)
		if (document->machines[i].advertise_address)
			buf_printf(&servers, "%s%s", servers.len ? " " : "",
				url_of_server(document->machines[i].advertise_address,
					URL_API_PORT, url));
	TRY(OOM_IF(servers.failed, err));
	holes_expand(template_kubectl_sh,
		HOLES({"binary", str_base_name(binary.text)},
			{"servers", buf_text(&servers)}),
		&text);
	return site_put(site, RECORD_SITE_KUBECTL, &text, err);
}
