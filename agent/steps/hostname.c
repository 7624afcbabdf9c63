/* SPDX-License-Identifier: MIT */
/*
 * /etc/hostname, and the lines of /etc/hosts that make the own name and that of the cluster's
 * endpoint resolve without DNS.
 *
 * /etc/machine-id stays as it is: systemd of the installed OS makes a new one where it is
 * empty, missing or "uninitialized" (node.md#machine-id).
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/fs.h"
#include "formats/url.h"
#include "record/record.h"
#include "steps/network/node_ip.h"
#include "steps/ops.h"

#define HOSTS "/etc/hosts"
/* Lists of names that are blocked have some MiB. */
#define HOSTS_BYTES_MAX (16U << 20)
/* Debian's address for the own name of a host without a permanent one (Debian reference,
 * 5.1.1); cloud-init and installers write it too. */
#define OWN_ADDRESS "127.0.1.1"
/* Ends the lines of cluster.controlPlanes. */
#define ENDPOINT_MARK "\t# promenade: a control plane\n"
#define HOST_CONF "/etc/host.conf"

/* One word of a line, not terminated. */
struct word {
	const char *text;
	size_t len;
};

static bool word_is(struct word word, const char *text)
{
	return word.len == strlen(text) && strncasecmp(word.text, text, word.len) == 0;
}

/* The next word of a hosts file's line, up to its end or comment; len 0 at the end. */
static struct word next_word(const char **cursor)
{
	struct word word;

	*cursor += strspn(*cursor, " \t\r");
	word.text = *cursor;
	word.len = strcspn(*cursor, " \t\r\n#");
	*cursor += word.len;
	return word;
}

static bool line_has_name(const char *line, const char *name)
{
	struct word word = next_word(&line); /* the address */

	while (word.len) {
		word = next_word(&line);
		if (word.len && word_is(word, name))
			return true;
	}
	return false;
}

/* What the machine is called, and was. */
struct names {
	const char *name; /* by the role */
	char old[256];    /* by /etc/hostname; "": unknown */
	bool old_goes;    /* an earlier role gave it: another machine may have it now */
	char address[64]; /* the node's; "": unknown */
};

/* True for the old name with any domain or without one. */
static bool is_old(const struct names *names, struct word word)
{
	size_t len = strcspn(names->old, ".");

	return len && word.len >= len && strncasecmp(word.text, names->old, len) == 0 &&
	       (word.len == len || word.text[len] == '.');
}

/* A copy of another machine's disk has the line of that machine. */
static bool is_own_address(const struct names *names, struct word address)
{
	bool inet6 = memchr(address.text, ':', address.len) != NULL;

	return !names->address[0] || strncmp(address.text, "127.", 4) == 0 ||
	       word_is(address, "::1") ||
	       inet6 != (strchr(names->address, ':') != NULL) ||
	       word_is(address, names->address);
}

/* True when the line gives the machine its old name. ret_domain: the name's domain with its
 * dot, or nothing. */
static bool is_own_line(
	const struct names *names, const char *line, struct word *ret_domain)
{
	struct word word = next_word(&line);
	bool own = false;

	*ret_domain = (struct word){"", 0};
	if (!word.len || !is_own_address(names, word))
		return false;
	while ((word = next_word(&line)).len) {
		size_t label = strcspn(names->old, ".");

		if (!is_old(names, word))
			continue;
		own = true;
		if (!ret_domain->len)
			*ret_domain = (struct word){word.text + label, word.len - label};
	}
	return own;
}

/* The full name first, the short one after it where it differs (hosts(5)). */
static void add_own_names(
	const char *name, struct word domain, char full[512], struct buf *out)
{
	int label = (int)strcspn(name, ".");

	(void)snprintf(full, 512, "%s%.*s", name, name[label] ? 0 : (int)domain.len,
		domain.text);
	buf_add_str(out, full);
	if (full[label])
		buf_printf(out, " %.*s", label, full);
}

/* Puts the name before the old one, or before all where that is not there. The other names,
 * which programs may use, stay, and so do white space and comment. */
static void rewrite_line(const struct names *names, const char *line, struct buf *out)
{
	const char *begin = line, *rest = line;
	struct word domain, word = next_word(&rest);
	bool own = is_own_line(names, line, &domain), written = false;
	char full[512] = "";

	buf_add(out, begin, (size_t)(rest - begin));
	for (begin = rest; (word = next_word(&rest)).len; begin = rest) {
		bool old = is_old(names, word), first = !written && (old || !own);

		if (first) {
			buf_add(out, begin, (size_t)(word.text - begin));
			add_own_names(names->name, domain, full, out);
			written = true;
		}
		if ((old && names->old_goes) || word_is(word, full) ||
			word_is(word, names->name))
			continue;
		if (first)
			buf_add_str(out, " ");
		else
			buf_add(out, begin, (size_t)(word.text - begin));
		buf_add(out, word.text, word.len);
	}
	if (!written) {
		buf_add_str(out, "\t");
		add_own_names(names->name, domain, full, out);
	}
	buf_add(out, begin, (size_t)(str_next_line(begin) - begin));
}

/* What the file has of the machine. */
struct hosts {
	bool has_name;      /* for whatever address */
	bool has_old;       /* lines that give the machine its old name */
	const char *mapped; /* the first line of OWN_ADDRESS, or NULL */
};

static struct hosts read_hosts(const char *text, const struct names *names)
{
	struct hosts found = {.mapped = NULL};
	struct word domain;

	for (const char *line = text; *line; line = str_next_line(line)) {
		const char *rest = line;

		found.has_name = found.has_name || line_has_name(line, names->name);
		found.has_old = found.has_old || is_own_line(names, line, &domain);
		if (!found.mapped && word_is(next_word(&rest), OWN_ADDRESS))
			found.mapped = line;
	}
	return found;
}

/* Copies text with the name in each line that gives the old one, else in the first of
 * OWN_ADDRESS, else in a new line at the end. */
static void rewrite_hosts(const char *text, const struct names *names,
	const struct hosts *hosts, struct buf *out)
{
	struct word domain;
	char full[512];

	for (const char *line = text; *line; line = str_next_line(line))
		if (hosts->has_old ? is_own_line(names, line, &domain)
				   : line == hosts->mapped)
			rewrite_line(names, line, out);
		else
			buf_add(out, line, (size_t)(str_next_line(line) - line));
	if (hosts->has_old || hosts->mapped)
		return;
	if (out->len && out->bytes[out->len - 1] != '\n')
		buf_add_str(out, "\n");
	buf_add_str(out, OWN_ADDRESS "\t");
	add_own_names(names->name, (struct word){"", 0}, full, out);
	buf_add_str(out, "\n");
}

/* nss-myhostname resolves the own name by itself (nss-myhostname(8)). */
static bool has_myhostname(const struct env *env)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (env_read(env, "/etc/nsswitch.conf", &text, NULL) < 0)
		return false;
	for (const char *line = buf_text(&text); *line; line = str_next_line(line))
		if (str_has_prefix(line, "hosts:") && line_has_name(line, "myhostname"))
			return true;
	return false;
}

static void find_names(const struct step_context *context, struct names *ret)
{
	bool certain;

	*ret = (struct names){.name = context->role->name,
		.old_goes = context->facts->target.prepared ||
			    fs_exists(context->env->target_fd, RECORD_CLONED)};
	if (fs_read_line(context->env->target_fd, "/etc/hostname", ret->old,
		    sizeof(ret->old)) < 0 ||
		strncasecmp(ret->old, "localhost", strlen("localhost")) == 0)
		ret->old[0] = '\0';
	if (kubelet_node_ip(context, ret->address, &certain) < 0)
		ret->address[0] = '\0';
}

/* Clients take the first line that answers. That is a control plane's own, and else one that the
 * machine's name chooses, so that the workers are spread over all. */
static size_t first_server(const struct role *role)
{
	const struct strlist *all = &role->cluster.control_planes;
	const char *own = role->cluster.advertise_address;
	size_t sum = 0;

	for (size_t i = 0; own && i < all->count; i++)
		if (strcmp(all->items[i], own) == 0)
			return i;
	for (const char *c = role->name; *c; c++)
		sum += (unsigned char)*c;
	return sum;
}

/* Copies text with the role's lines for the endpoint in the place of earlier ones. */
static void put_endpoint(
	const struct role *role, const char *text, struct edits *edits, struct buf *out)
{
	const struct role_cluster *cluster = &role->cluster;
	const size_t count =
		cluster->action == ROLE_CLUSTER_NONE ? 0 : cluster->control_planes.count;
	const size_t first = first_server(role), mark = strlen(ENDPOINT_MARK);
	char name[256] = "";

	if (count)
		(void)sscanf(cluster->endpoint, "https://%255[^:]", name);
	for (const char *line = text, *end; *line; line = end) {
		end = str_next_line(line);
		if ((size_t)(end - line) > mark &&
			strncmp(end - mark, ENDPOINT_MARK, mark) == 0)
			continue;
		buf_add(out, line, (size_t)(end - line));
		if (count && line_has_name(line, name))
			strlist_printf(&edits->warnings,
				"'" HOSTS
				"' already has an entry for '%s', which comes before the control planes: comment it out",
				name);
	}
	if (count && out->len && out->bytes[out->len - 1] != '\n')
		buf_add_str(out, "\n");
	for (size_t i = 0; i < count; i++) {
		const char *address = cluster->control_planes.items[(first + i) % count];

		if (!cluster->resolves_next_only)
			buf_printf(out, "%s\t%s" ENDPOINT_MARK, address, name);
		if (cluster->resolves_next && strcmp(cluster->next_host, name) != 0)
			buf_printf(
				out, "%s\t%s" ENDPOINT_MARK, address, cluster->next_host);
	}
}

/* A pod with hostNetwork, such as kube-proxy, has a copy of the file from its start. The copy is bind-mounted, so it is
 * overwritten in place, and padded instead of truncated. */
static void update_pods(const struct env *env, const struct role *role)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	IGNORE_RESULT(
		fs_glob(env->target_fd, "/var/lib/kubelet/pods/*/etc-hosts", &paths));
	for (size_t i = 0; i < paths.count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT,
				out CLEANUP(buf_done) = BUF_INIT;
		struct edits ignored CLEANUP(edits_done) = EDITS_INIT;

		if (fs_read(env->target_fd, paths.items[i], HOSTS_BYTES_MAX, &text,
			    NULL) < 0 ||
			!strstr(buf_text(&text), ENDPOINT_MARK))
			continue;
		put_endpoint(role, buf_text(&text), &ignored, &out);
		while (!out.failed && out.len < text.len)
			buf_add_str(&out, "\n");
		if (!out.failed && strcmp(buf_text(&out), buf_text(&text)) != 0)
			(void)fs_write_setting(
				env->sys, env->target_fd, paths.items[i], out.bytes);
	}
}

int hostname_set_control_planes(struct env *env, const struct role *role, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT, out CLEANUP(buf_done) = BUF_INIT;
	struct edits edits CLEANUP(edits_done) = {.step = step_hostname_ops.name};

	TRY(fs_read(env->target_fd, HOSTS, HOSTS_BYTES_MAX, &text, err));
	put_endpoint(role, buf_text(&text), &edits, &out);
	/* First, because the next call compares only /etc/hosts with the cluster. */
	update_pods(env, role);
	edits_add_file(&edits, HOSTS, &out, 0644, "the control planes");
	return edits_apply(env, &edits, err);
}

int hostname_control_planes(
	const struct env *env, const char *endpoint, struct strlist *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char name[URL_HOST_SIZE], rest[URL_HOST_SIZE + sizeof(ENDPOINT_MARK) + 1];

	if (!url_host(endpoint, name) || env_read(env, HOSTS, &text, NULL) < 0)
		return 0;
	(void)snprintf(rest, sizeof(rest), "\t%s" ENDPOINT_MARK, name);
	for (const char *line = buf_text(&text); *line; line = str_next_line(line)) {
		const int len = (int)strcspn(line, "\t\n");

		if (str_has_prefix(line + len, rest))
			strlist_printf(ret, "%.*s", len, line);
	}
	return ret->failed ? -ENOMEM : 0;
}

/* Without it glibc gives the first line of a name alone (host.conf(5)). The last such line counts. */
static void add_multi(struct step_context *context, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	bool is_on = false;

	IGNORE_RESULT(env_read(context->env, HOST_CONF, &text, NULL));
	for (const char *line = buf_text(&text); *line; line = str_next_line(line))
		if (str_has_prefix(line, "multi"))
			is_on = line_has_name(line, "on");
	if (is_on || strlen(buf_text(&text)) < text.len)
		return;
	buf_printf(&text, "%smulti on\n",
		text.len && text.bytes[text.len - 1] != '\n' ? "\n" : "");
	strlist_add(&changes, "a name may have several lines");
	edits_add_changed(edits, context->env, HOST_CONF, &text, &changes);
}

static int add_hosts(struct step_context *context, struct edits *edits, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT, out CLEANUP(buf_done) = BUF_INIT;
	struct buf named CLEANUP(buf_done) = BUF_INIT;
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	struct names names;
	struct hosts hosts;
	int rc = fs_read(context->env->target_fd, HOSTS, HOSTS_BYTES_MAX, &text, err);

	if (rc == -ENOENT)
		buf_add_str(&text, "127.0.0.1\tlocalhost\n"
				   "::1\tlocalhost ip6-localhost ip6-loopback\n");
	else if (rc < 0)
		return rc;
	TRY(OOM_IF(text.failed, err));
	find_names(context, &names);
	hosts = read_hosts(buf_text(&text), &names);
	if (hosts.has_name ||
		(!hosts.has_old && !hosts.mapped && has_myhostname(context->env))) {
		buf_add_str(&named, buf_text(&text));
	} else {
		rewrite_hosts(buf_text(&text), &names, &hosts, &named);
		strlist_add(&changes, "the own name resolves");
	}
	put_endpoint(context->role, buf_text(&named), edits, &out);
	out.failed |= named.failed;
	if (strcmp(buf_text(&out), buf_text(&named)) != 0)
		strlist_add(
			&changes, "the endpoint's name resolves to the control planes");
	/* The lines were read up to a NUL, as a crash may leave one. */
	buf_add(&out, buf_text(&text) + strlen(buf_text(&text)),
		text.len - strlen(buf_text(&text)));
	edits_add_changed(edits, context->env, HOSTS, &out, &changes);
	if (context->role->cluster.control_planes.count)
		add_multi(context, edits);
	return 0;
}

/* cloud-init in the installed OS would put the name of its own metadata back at each boot
 * (its modules set_hostname and update_hostname), and write /etc/hosts from a template. Of its
 * files the last one counts, and people begin theirs with "99". */
static void add_cloud_init(struct step_context *context, struct edits *edits)
{
	if (fs_exists(context->env->target_fd, "/etc/cloud/cloud.cfg.d"))
		edits_add_text(edits, "/etc/cloud/cloud.cfg.d/zz-promenade.cfg",
			"# Written by promenade: the role names this machine.\n"
			"preserve_hostname: true\n"
			"manage_etc_hosts: false\n",
			"cloud-init keeps the name");
}

static int hostname_compute(
	struct step_context *context, struct edits *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&text, "%s\n", context->role->name);
	edits_add_file(ret, "/etc/hostname", &text, 0644, context->role->name);
	add_cloud_init(context, ret);
	return add_hosts(context, ret, err);
}

const struct step_ops step_hostname_ops = {
	.name = "hostname", .writes_target = true, .compute = hostname_compute};
