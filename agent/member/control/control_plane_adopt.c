/* SPDX-License-Identifier: MIT */
/* Taking over a control plane that kubeadm has made. Its static pods and data stay as they are. */
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "kube/etcd/data_dir.h"
#include "member/control/control_plane_join.h"

#define API_CERTIFICATE "/etc/kubernetes/pki/apiserver.crt"

bool control_plane_is_adoptable(const struct control_plane_config *config)
{
	struct control_plane node CLEANUP(control_plane_done) = {.config = config};
	json_t *pod CLEANUP(json_done) = NULL;
	const int fd = config->env->target_fd;

	return (config->role->cluster.action == ROLE_CLUSTER_JOIN ||
		       config->role->cluster.recover.id) &&
	       !join_record_exists(config->env) && !join_record_has_marker(config->env) &&
	       fs_exists(fd, etcd_paths(config->env).member) &&
	       manifest_read(fd, "", COMPONENT_ETCD, &pod, NULL) == 0 &&
	       strcmp(etcd_pod_flag(pod, "name"), config->role->name) == 0 &&
	       control_plane_keys_found(&node, &config->role->cluster.ca_cert_hashes) ==
		       0;
}

/* The API server keeps all names of its certificate when that is renewed. */
int control_plane_adopt(const struct control_plane_config *config, struct err *err)
{
	struct control_plane node CLEANUP(control_plane_done) = {.config = config};
	struct certificate_info info CLEANUP(certificate_info_done) = {.ca = false};
	struct buf pem CLEANUP(buf_done) = BUF_INIT;
	const struct claim claim = control_plane_claim(config);

	/* The static pod may name another file. */
	if (fs_exists(config->env->target_fd, API_CERTIFICATE)) {
		TRY(env_read(config->env, API_CERTIFICATE, &pem, err));
		TRY(certificate_read(pem.bytes, pem.len, API_CERTIFICATE, &info, err));
	}
	strlist_add_all(&info.dns, &info.addresses);
	TRY(OOM_IF(info.dns.failed || control_plane_keys_found(&node, claim.pins) != 0,
		err));
	TRY(control_plane_clients(&node, err));
	TRY(join_record_done(config->env, &claim, node.pin, &info.dns, err));
	return control_plane_renew(config, err);
}
