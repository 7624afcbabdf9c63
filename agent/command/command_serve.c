/* SPDX-License-Identifier: MIT */
/* The commands that work on a cluster file and its site directory: `serve`, `user-data`, `kubeconfig`, `plan` and `validate`. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"
#include "command/command.h"
#include "command/command_parts.h"
#include "command/command_role.h"
#include "crypto/secret.h"
#include "kube/assets/params.h"
#include "kube/pki/pki.h"
#include "record/format.h"
#include "record/record.h"
#include "role/cluster_review.h"
#include "role/role_value.h"
#include "site/bmc/bmc.h"
#include "site/change/change.h"
#include "site/change/flags.h"
#include "site/change/lineage.h"
#include "site/cluster_file.h"
#include "site/other_cluster.h"
#include "site/publish/page.h"
#include "site/publish/publish.h"
#include "site/publish/user_data.h"
#include "site/render/cluster_record.h"
#include "site/render/render.h"
#include "site/serve/certificates.h"
#include "site/serve/watch.h"

#define USER_HOURS 8U
#define USER_HOURS_MAX 720U
#define SUBJECT_BYTES_MAX 64U /* RFC 5280, ub-common-name */
#define KEY_BYTES_MAX (64U * 1024U)

struct work {
	struct env env;
	struct screen screen;
	struct command_http http;
	struct key *signing_key;
	struct site site;
	struct inputs inputs;
	struct publisher publisher;
	struct servers servers;
	int lock;
};

#define WORK_INIT                                                                        \
	{                                                                                \
		.env = {.run_fd = -1, .target_fd = -1}, .site.fd = -1, .lock = -1        \
	}

static void work_done(struct work *work)
{
	publisher_done(&work->publisher);
	inputs_done(&work->inputs);
	servers_done(&work->servers);
	fd_close(&work->lock);
	site_done(&work->site);
	key_free(&work->signing_key);
	command_http_done(&work->http);
	screen_done(&work->screen);
	env_done(&work->env);
}

/* site_set_document() has chosen the first control plane by now, and found the link. */
static int warn(const struct site *site, bool is_dry, struct err *err)
{
	struct strlist warnings CLEANUP(strlist_done) = STRLIST_INIT;
	char address[ADDRESS_TEXT_MAX], subnet[ADDRESS_TEXT_MAX + 4];

	address_format(&site->link.address, address);
	(void)snprintf(
		subnet, sizeof(subnet), "%s/%u", address, site->link.address.prefix_len);
	TRY(review_cluster(&site->document, is_dry ? NULL : subnet, &warnings, err));
	TRY(flags_review(&site->document, &warnings, err));
	params_check_support(site->document.version, time(NULL), &warnings);
	for (size_t i = 0; i < warnings.count; i++)
		screen_say(site->screen, "warning: %s", warnings.items[i]);
	return 0;
}

static int read_document_as(
	struct site *site, const char *name, bool is_dry, struct err *err)
{
	struct cluster_document document CLEANUP(cluster_document_done) = {.tree = {0}};

	struct role_mistakes mistakes = {.count = 0};
	int rc;

	rc = cluster_file_follow(name, site->inputs, &document, &mistakes, err);
	/* Where there are CAs there may be a cluster, which must still be served. */
	if (rc == 0 && (is_dry || site->fd < 0 || !fs_exists(site->fd, RECORD_SITE_PKI)))
		rc = review_cluster_ranges(&document, &mistakes, err);
	if (rc < 0) {
		if (name != site->path)
			command_print_mistakes(name, &mistakes, err);
		return err->code;
	}
	TRY(site_set_document(site, &document, is_dry, err));
	inputs_follow_document(site);
	return warn(site, is_dry, err);
}

/* While the machines are shown, the first mistake is in the error. */
static int read_document(struct site *site, struct err *err)
{
	return read_document_as(site, site->path, false, err);
}

static const char *get_variable(const char *name, const char *other)
{
	const char *value = getenv(name) ? getenv(name) : getenv(other);

	return value && *value ? value : NULL;
}

static int open_site(
	struct work *work, const struct options *options, bool is_dry, struct err *err)
{
	struct buf pem CLEANUP(secret_done) = BUF_INIT;

	TRY(env_init(&work->env, err));
	work->site.env = &work->env;
	work->site.screen = &work->screen;
	if (options->key) {
		TRY(command_read_path(options->key, KEY_BYTES_MAX, &pem, err));
		TRY(key_parse(pem.bytes, pem.len, options->key, &work->signing_key, err));
		work->site.signing_key = work->signing_key;
	}
	TRY(site_open(&work->site,
		is_dry && strcmp(options->role, "-") == 0 ? "-.yaml" : options->role,
		err));
	return read_document_as(&work->site, options->role, is_dry, err);
}

/* Only a warning, because the file may be validated on another host. */
static void check_boot_file(const struct site *site, const char *key, const char *name)
{
	char path[PATH_MAX];

	if (!name)
		return;
	site_path_beside(site, name, path);
	if (access(path, F_OK) < 0)
		screen_say(site->screen,
			"warning: serve.%s: '%s' does not exist, and 'serve' needs it",
			key, path);
}

int command_validate_cluster(const struct options *options, struct err *err)
{
	struct work work CLEANUP(work_done) = WORK_INIT;

	TRY(open_site(&work, options, true, err));

	/* Its CAs may be root's alone, and no role depends on which they are. */
	fd_close(&work.site.fd);
	TRY(site_check_roles(&work.site, err));
	check_boot_file(&work.site, "kernel", work.site.document.serve.kernel);
	check_boot_file(&work.site, "initramfs", work.site.document.serve.initramfs);
	screen_say(&work.screen, "%s: the cluster file with %zu machine(s) is good%s",
		options->role, work.site.document.machine_count,
		work.site.document.version
			? ""
			: ", but makes no cluster: that needs 'version'");
	return command_flush(err);
}

static int check_access(const struct site *site, struct err *err)
{
	if (site->fd < 0)
		return 0;
	if (faccessat(site->fd, ".", R_OK, 0) < 0)
		return err_errno(
			err, errno, "run this with sudo: read '%s'", site->folder);
	return record_check_format(site->fd, RECORD_SITE_FORMAT, err);
}

/* Last, because it overrules the lines of the plan. */
static int warn_of_cluster(const struct site *site, struct err *err)
{
	struct buf warning CLEANUP(buf_done) = BUF_INIT;

	if (lineage_check(site, true, &warning, err) < 0)
		return err->code;
	if (!warning.len && site->document.version && !cluster_record_exists(site->fd) &&
		!other_cluster_blocks(site, &warning))
		other_cluster_warn(site, &warning);
	if (warning.len)
		screen_say(site->screen, "warning: %s", warning.bytes);
	return 0;
}

int command_plan_cluster(const struct options *options, struct err *err)
{
	struct work work CLEANUP(work_done) = WORK_INIT;

	if (options->facts || strcmp(options->root, "/") != 0)
		return err_set(err, E_USAGE,
			"--root and --facts are for a role, and '%s' is a cluster file",
			options->role);
	TRY(open_site(&work, options, true, err));
	TRY(check_access(&work.site, err));
	TRY(change_check(&work.site, err));
	TRY(site_check_roles(&work.site, err));
	TRY(change_plan(&work.site, err));
	TRY(warn_of_cluster(&work.site, err));
	return command_flush(err);
}

/* A certificate cannot be revoked, and RBAC cannot take away the rights of Kubernetes' own users and groups. */
static int check_subject(const char *what, const char *name, struct err *err)
{
	if (!name || value_text(name) || strlen(name) > SUBJECT_BYTES_MAX)
		return err_set(err, E_USAGE, "'kubeconfig' needs a %s of 1 to %u bytes",
			what, SUBJECT_BYTES_MAX);
	if (str_has_prefix(name, "system:"))
		return err_set(err, E_USAGE,
			"names that begin with 'system:' are reserved; administrators use the group " PKI_ADMIN_GROUP);
	return 0;
}

int command_kubeconfig(const struct options *options, struct err *err)
{
	struct work work CLEANUP(work_done) = WORK_INIT;
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	struct site *site = &work.site;
	uint64_t hours = USER_HOURS;

	TRY(check_subject("USER", options->key, err));
	if (options->group)
		TRY(check_subject("--group", options->group, err));
	/* A distinguished name has commas too. */
	if (options->group && strchr(options->group, ',') && !strchr(options->group, '='))
		return err_set(err, E_USAGE, "--group takes a single group");
	if (options->hours &&
		(!str_to_u64(options->hours, USER_HOURS_MAX, &hours) || !hours))
		return err_set(
			err, E_USAGE, "--hours must be from 1 to %u", USER_HOURS_MAX);
	TRY(site_open(site, options->role, err));
	TRY(check_access(site, err));
	if (site->fd < 0 || !fs_exists(site->fd, RECORD_SITE_ADMIN))
		return err_set(err, E_NOT_FOUND,
			"'%s' has no cluster yet: run 'promenade serve' first",
			site->folder);
	TRY(render_issue_user(&(struct render_input){.document = &site->document,
				      .out_fd = site->fd,
				      .now = (int64_t)time(NULL)},
		&(struct render_user){options->key, options->group, (unsigned int)hours},
		&text, err));
	return command_print(&text, err);
}

int command_bmc(const struct options *options, struct err *err)
{
	struct work work CLEANUP(work_done) = WORK_INIT;
	struct role_mistakes mistakes = {.count = 0};
	struct site *site = &work.site;

	(void)umask(022);
	(void)signal(SIGCHLD, SIG_DFL);
	TRY(env_init(&work.env, err));
	site->env = &work.env;
	site->screen = &work.screen;
	if (cluster_file_parse(options->role, NULL, &site->document, &mistakes, err) <
		0) {
		command_print_mistakes(options->role, &mistakes, err);
		return err->code;
	}
	TRY(site_open(site, options->role, err));
	TRY(check_access(site, err));
	TRY(site_make_folder(site, err));
	for (size_t i = 0; i < site->document.warnings.count; i++)
		screen_say(site->screen, "warning: %s", site->document.warnings.items[i]);
	return bmc_control(site, options->key ? options->key : "status", options->target,
		options->force, err);
}

static void name_link(const struct site *site)
{
	const struct cluster_document *document = &site->document;
	char why[128] = "";

	if (site->link.why)
		(void)snprintf(why, sizeof(why), " (%s; serve.link names another one)",
			site->link.why);
	if (!document->serve.netboot)
		screen_say(site->screen, "link %s%s, address %s; no DHCP or TFTP",
			site->link.name, why, site->host);
	else
		screen_say(site->screen,
			"link %s%s, address %s; addresses come from %s%s",
			site->link.name, why, site->host,
			document->serve.range ? "here: " : "the site's DHCP server",
			document->serve.range ? document->serve.range : "");
}

/* Returns 1 when another process serves the folder. Children, which outlive a kill for a moment, do not inherit this
 * kind of lock; but it ends when this process closes any descriptor of the file. */
static int lock_folder(struct work *work, struct err *err)
{
	TRY(site_make_folder(&work->site, err));
	work->lock =
		fs_open_append(work->env.sys, work->site.fd, RECORD_SITE_LOCK, 0600, err);
	if (work->lock < 0)
		return work->lock;
	if (fcntl(work->lock, F_SETLK, &(struct flock){.l_type = F_WRLCK}) == 0)
		return 0;
	return errno == EWOULDBLOCK
		       ? 1
		       : err_errno(err, errno, "lock '%s/" RECORD_SITE_LOCK "'",
				 work->site.folder);
}

static int write_folder(struct work *work, const struct options *options, struct err *err)
{
	struct buf warning CLEANUP(buf_done) = BUF_INIT;
	struct options trusting = *options;
	struct expiry expiries[EXPIRY_FILES];

	trusting.system_cas = true;
	TRY(command_http_open(&work->env, &trusting, &work->http, err));
	work->site.fetch = work->http.fetch;
	work->site.ca_path = options->ca;
	name_link(&work->site);
	TRY(servers_find_path(&work->site, !options->write && !options->watch, err));
	TRY(publisher_start(&work->publisher, options->write || options->install, err));
	expiry_read_all(work->site.fd, (int64_t)time(NULL), expiries);
	certificates_say(&work->site, expiries, NULL);
	if (options->write && work->site.is_blocked)
		return err_set(err, E_EXISTS,
			"wrote no roles, because another cluster is at an address of '%s'",
			work->site.path);
	/* Before any server starts. A running `serve` gives the warning with its first round of add-ons. */
	if (lineage_check(&work->site, false, &warning, err) < 0)
		return err->code;
	if (warning.len && (options->write || options->install))
		screen_say(&work->screen, "warning: %s", warning.bytes);
	return 0;
}

static int install(struct work *work, const struct options *options, struct err *err)
{
	const char *const words[][2] = {{"--key", options->key}, {"--ca", options->ca}};
	struct buf more CLEANUP(buf_done) = BUF_INIT;
	char path[PATH_MAX], unit[320];

	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (words[i][1] &&
			(!realpath(words[i][1], path) ||
				buf_printf(&more, " %s %s", words[i][0], path) < 0))
			return err_errno(err, errno, "find '%s'", words[i][1]);
	servers_done(&work->servers);
	fd_close(&work->lock);
	TRY(servers_install(&work->site, buf_text(&more), unit, sizeof(unit), err));
	screen_say(&work->screen,
		"%s serves the machines from now on. To see them, and to type a control plane's code: promenade serve %s",
		unit, work->site.path);
	return 0;
}

static int serve(struct work *work, const struct options *options, struct err *err)
{
	struct site *site = &work->site;
	int is_served;

	site->inputs = &work->inputs;
	work->publisher =
		(struct publisher){.site = site, .read_document = read_document};
	work->screen.skips_repeats = true; /* the publisher may read the file again */
	TRY(open_site(work, options, false, err));
	work->screen.skips_repeats = false;
	if (!options->write && !options->watch && !servers_are_permitted())
		return err_set(err, E_USAGE,
			"%s root: run this by sudo, or with --write for the files alone",
			site->document.serve.netboot
				? "DHCP and TFTP need"
				: "starting nginx as its own user needs");
	work->env.proxy = get_variable("https_proxy", "HTTPS_PROXY");
	work->env.no_proxy = get_variable("no_proxy", "NO_PROXY");
	is_served = lock_folder(work, err);
	if (is_served < 0)
		return is_served;
	if (is_served && options->write)
		return err_set(err, E_CONFLICT,
			"another 'promenade serve' runs for '%s', and keeps the folder up to date: end that first",
			site->path);
	if (!is_served)
		TRY(write_folder(work, options, err));
	/* systemctl says nothing of a unit that fails after its start, as for a port that is in use. */
	if (!is_served && !options->write && !options->watch)
		TRY(servers_start(&work->servers, site, err));
	if (options->install)
		return install(work, options, err);
	if (options->write) {
		screen_say(site->screen,
			"wrote '%s/serve': nginx-site.conf %s for your servers",
			site->folder,
			site->document.serve.netboot ? "and dnsmasq.conf are" : "is");
		if (*site->first.name)
			screen_say(site->screen,
				"machines get their credentials%s, the cluster its add-ons, and the page its data, while this runs: promenade serve --watch %s",
				site->first.is_learned && !site->first.is_final
					? " and roles"
					: "",
				site->path);
		else
			screen_say(site->screen,
				"the page gets its data while this runs: promenade serve --watch %s",
				site->path);
		page_announce(site, PAGE_LEAD);
		return 0;
	}
	if (is_served)
		screen_say(site->screen,
			"another process serves '%s'; this one shows its machines, and takes codes",
			site->path);
	site->must_restart = false;
	work->publisher.runs_servers = !is_served && !options->watch;
	return watch_run(&work->publisher,
		is_served || options->watch ? NULL : &work->servers, err);
}

/* The document only helps to find the link. On another host than the server it may fit none. */
static int ask(struct work *work, const struct options *options, struct err *err)
{
	struct site *site = &work->site;

	struct role_mistakes mistakes = {.count = 0};

	if (geteuid() != 0)
		return err_set(err, E_USAGE, "asking DHCP needs root: run this by sudo");
	TRY(env_init(&work->env, err));

	if (options->role && cluster_file_parse(options->role, NULL, &site->document,
				     &mistakes, err) < 0) {
		command_print_mistakes(options->role, &mistakes, err);
		return err->code;
	}
	if (site_find_link(&work->env, &site->document, &site->link, NULL) < 0)
		TRY(site_find_link(&work->env, &(struct cluster_document){.tree = {0}},
			&site->link, err));
	TRY(command_http_open(&work->env, options, &work->http, err));
	site->env = &work->env;
	site->screen = &work->screen;
	site->fetch = work->http.fetch;
	return ask_explain(site, err);
}

/* Only records the decision, so that it also reaches a `serve` that runs as a service. */
static int confirm(struct work *work, const struct options *options, struct err *err)
{
	struct site *site = &work->site;

	TRY(open_site(work, options, true, err));
	TRY(check_access(site, err));
	if (options->new_cluster)
		TRY(site_make_folder(site, err));
	TRY((options->confirm ? lineage_confirm : other_cluster_confirm)(site, err));
	screen_say(site->screen,
		"confirmed: %s. A running 'promenade serve' goes on by itself",
		options->confirm ? "the cluster now follows this site directory"
				 : "this site directory creates a new cluster");
	return 0;
}

int command_serve(const struct options *options, struct err *err)
{
	struct work work CLEANUP(work_done) = WORK_INIT;

	(void)umask(022); /* the servers read the folder as another user */
	(void)signal(
		SIGCHLD, SIG_DFL); /* where it is ignored, no child is heard to end */
	if (options->write + options->watch + options->install + options->ask +
			options->confirm + options->new_cluster >
		1)
		return err_set(err, E_USAGE,
			"--write, --watch, --install, --ask, --confirm and --new-cluster exclude each other");
	if (options->confirm || options->new_cluster)
		TRY(confirm(&work, options, err));
	else
		TRY((options->ask ? ask : serve)(&work, options, err));
	return command_flush(err);
}

/* Standard output is for the user-data alone, so the site's warnings go to standard error. */
int command_user_data(const struct options *options, struct err *err)
{
	struct work work CLEANUP(work_done) = WORK_INIT;
	struct strlist arguments CLEANUP(strlist_done) = STRLIST_INIT;
	int output CLEANUP(fd_close) = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	(void)umask(022);
	(void)signal(SIGCHLD, SIG_DFL);
	if (output < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
		return err_errno(err, errno, "redirect standard output");
	if (cluster_file_read(options->role, &text, err) < 0)
		return err_wrap(err, "the first argument must be the cluster file");
	if (!cluster_document_is(buf_text(&text), text.len))
		return err_set(err, E_USAGE,
			"'%s' is not a cluster file; for a role, use 'make user-data' in a checkout",
			options->role);
	TRY(open_site(&work, &(struct options){.role = options->role}, false, err));
	if (options->limit)
		strlist_printf(&arguments, "LIMIT=%s", options->limit);
	for (size_t i = 0; options->with[i]; i++)
		strlist_printf(&arguments, "--with=%s", options->with[i]);
	for (size_t i = 0; options->before[i]; i++)
		strlist_printf(&arguments, "--before=%s", options->before[i]);
	return user_data_write(&work.site,
		&(struct user_data){options->key, options->renew, output, &arguments},
		err);
}
