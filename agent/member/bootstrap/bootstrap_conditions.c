/* SPDX-License-Identifier: MIT */
/* What a bootstrap checks outside the target before it makes a cluster. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "base/log.h"
#include "formats/json.h"
#include "member/bootstrap/bootstrap_parts.h"
#include "member/control/survivors.h"
#include "record/record.h"

/* If two clocks differ by more, one of them is wrong; boot_clock.c has the same limit. */
#define CLOCK_APART_S 300
/* For one request to a server that may not be there. */
#define LOOK_MS 10000U
/* For the other members to elect a leader, if this machine was theirs. */
#define ELECTION_S 15U

/* In the initramfs the agent has set the clock itself. The NTP client of a running OS
 * may have had no answer yet, so there the clock is compared with the Date that the
 * credential's server sends with every answer (RFC 9110 6.6.1). Its front page is asked
 * for, because the URL of the credential may work only once. */
int bootstrap_check_clock(const struct control_plane_config *config, struct err *err)
{
	const char *url = config->role->cluster.credential_url;
	size_t scheme = strlen("https://");
	struct buf front CLEANUP(buf_done) = BUF_INIT;
	struct fetch_request request = {
		.method = "HEAD", .limit = 65536, .stay = true, .max_ms = LOOK_MS};
	struct fetch_answer answer = {.status = 0};
	long long behind;
	int rc;

	if (config->env->initramfs || !config->fetch || !url)
		return 0;
	TRY(OOM_IF(buf_add(&front, url, scheme + strcspn(url + scheme, "/?#")) < 0 ||
			   buf_add_str(&front, "/") < 0,
		err));
	request.url = front.bytes;
	rc = fetch_status(config->fetch, &request, &answer, err);
	if (rc == -E_TLS) /* the message says whether the clock is the cause */
		return rc;
	behind = answer.dated ? answer.behind_s : 0;
	if (behind <= CLOCK_APART_S && behind >= -CLOCK_APART_S)
		return 0;
	return err_set(err, E_NOT_YET,
		"a bootstrap needs the right time, and this machine's clock is %lld s %s that of '%.200s': start an NTP client (chronyd, systemd-timesyncd), or fix that server's clock",
		behind < 0 ? -behind : behind, behind < 0 ? "ahead of" : "behind",
		front.bytes);
}

/* 1 when an API server can read from etcd. /version would be answered without a quorum. */
static int check_joinable(const struct control_plane *node,
	const struct survivor *survivor, struct err *err)
{
	const struct role_cluster *cluster = &node->config->role->cluster;
	struct strlist endpoints CLEANUP(strlist_done) = STRLIST_INIT;
	struct call_config config = control_plane_api_client(node, &endpoints);
	struct api *api CLEANUP(api_free) = NULL;
	json_t *object CLEANUP(json_done) = NULL;
	int rc;

	config.limits.request_ms = LOOK_MS;
	config.limits.deadline_ms =
		1000U *
		(cluster->timeouts.api < ELECTION_S ? cluster->timeouts.api : ELECTION_S);
	TRY(api_endpoints(cluster, &endpoints, err));
	TRY(api_new(node->config->env, &config, &api, err));
	node->config->env->small_packets = true; /* or silence is blamed on the network */
	rc = api_get(api, "/api/v1/namespaces/kube-system", &object, err);
	if (rc != -E_NET && rc != -E_TIMEOUT && rc != -E_TLS && rc != -E_NOT_YET)
		return rc == -ENOMEM ? rc : 1;
	return err_set(err, E_NOT_YET,
		"this cluster exists, so this machine does not create it again: %.100s %s. It cannot join, because no API server works%s. Boot the other control planes by the network. If half of them or more have lost their data, as one of two, set cluster.recover with 'on' naming a control plane that still has its data",
		survivor->url,
		survivor->is_silent
			? "accepts connections without answering, as etcd does without a quorum"
			: "has a certificate of the cluster's CA",
		rc == -E_TLS ? " (has its certificate expired?)" : "");
}

/* Whether a server of this machine listens on the port of the loopback address. */
static bool is_port_taken(const char *localhost, uint16_t port)
{
	struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
	struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(port)};
	bool is_six = inet_pton(AF_INET6, localhost, &six.sin6_addr) == 1;
	int fd CLEANUP(fd_close) =
		socket(is_six ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0 || (!is_six && inet_pton(AF_INET, localhost, &four.sin_addr) != 1))
		return false;
	return (is_six ? connect(fd, (struct sockaddr *)&six, sizeof(six))
		       : connect(fd, (struct sockaddr *)&four, sizeof(four))) == 0;
}

/* The first port of etcd and the API server that is taken, or 0. */
static uint16_t taken_port(const char *localhost)
{
	static const uint16_t ports[] = {2379, 2380, 6443};

	for (size_t i = 0; i < ARRAY_LEN(ports); i++)
		if (is_port_taken(localhost, ports[i]))
			return ports[i];
	return 0;
}

/* On a running system kubelet may run static pods of an earlier cluster. The servers of a
 * killed attempt may be about to end, so this waits for them. */
static int check_ports(const struct bootstrap *bootstrap, struct err *err)
{
	struct env *env = bootstrap->node.config->env;
	const uint64_t end = env->now_ms() + LOOK_MS;
	uint16_t port;

	while ((port = taken_port(bootstrap->node.params.localhost)) &&
		env->now_ms() < end)
		env_wait(env, 100,
			&(struct wait){
				.what = "an earlier control plane of this machine to end",
				.since_ms = end - LOOK_MS,
				.end_ms = end});
	if (!port)
		return 0;
	return err_set(err, E_EXISTS,
		"port %u of this machine is taken: a control plane runs here already, and a bootstrap would disturb it; stop kubelet and the etcd and kube-apiserver that it runs, or give this machine a role without 'action: bootstrap'",
		port);
}

int bootstrap_read_backup_note(
	const struct control_plane_config *config, struct buf *ret, struct err *err)
{
	const struct role_cluster *cluster = &config->role->cluster;
	struct buf url CLEANUP(buf_done) = BUF_INIT;
	struct fetch_request request = {.limit = 4096, .max_ms = LOOK_MS};
	struct fetch_answer answer = {.status = 0};
	char pin[CERTIFICATE_PIN_SIZE];

	if (!cluster->backup.url || !config->fetch)
		return 0;
	TRY(OOM_IF(bootstrap_backup_url(cluster, BOOTSTRAP_BACKUP_NOTE, &url) < 0, err));
	request.url = url.bytes;
	IGNORE_RESULT(
		fetch_small(config->fetch, &request, &answer, &(struct err)ERR_INIT));
	record_value(&answer.body, "caCertHash", pin, sizeof(pin));
	if (strlist_has(&cluster->ca_cert_hashes, pin))
		*ret = answer.body;
	else
		buf_done(&answer.body);
	return 0;
}

/* A cluster that has uploaded a backup has existed, though none of its machines answers. */
static int check_no_backup(const struct control_plane *node, struct err *err)
{
	struct buf note CLEANUP(buf_done) = BUF_INIT;
	char file[400];

	TRY(bootstrap_read_backup_note(node->config, &note, err));
	if (!note.len)
		return 0;
	record_value(&note, "file", file, sizeof(file));
	return err_set(err, E_EXISTS,
		"this cluster has existed, and a bootstrap would make it empty: start another control plane, or name the backup '%.120s' in cluster.recover; or, to start over with an empty cluster, rename '%.64s-" BOOTSTRAP_BACKUP_NOTE
		"' at cluster.backup.url and keep the backups",
		file, node->config->role->cluster.name);
}

int bootstrap_backup_url(
	const struct role_cluster *cluster, const char *name, struct buf *ret)
{
	const char *url = cluster->backup.url;
	const int len = (int)strcspn(url, "?");

	return buf_printf(ret, "%.*s%s%s-%s%s", len, url, url[len - 1] == '/' ? "" : "/",
		cluster->name, name, url + len);
}

/* The machine that made the cluster keeps the role that says "bootstrap". After its disk
 * was replaced, only the other control planes can tell that the cluster exists. */
int bootstrap_check_alone(const struct bootstrap *bootstrap, struct err *err)
{
	const struct control_plane *node = &bootstrap->node;
	struct survivor survivor;

	TRY(check_ports(bootstrap, err));
	TRY(survivors_find(node, &survivor, err));
	if (*survivor.url)
		return check_joinable(node, &survivor, err);
	TRY(check_no_backup(node, err));
	if (*survivor.unresolved)
		log_event(LOG_LEVEL_WARN, "cluster", "warn",
			"'%s' does not resolve, so this machine cannot ask there whether its cluster exists, and creates it. If the cluster does exist, restore DNS and run 'promenade etcd status' on another control plane",
			survivor.unresolved);
	return 0;
}
