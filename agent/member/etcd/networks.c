/* SPDX-License-Identifier: MIT */
#include "member/etcd/networks.h"

#include <string.h>
#include <strings.h>

/* The ConfigMap is stored as protobuf, which holds its YAML verbatim. The last match counts, because
 * an annotation before the data may hold an older copy. */
static const char *find_value(const struct buf *map, const char *key, size_t *ret_len)
{
	const char *at = buf_text(map), *end = at + map->len, *value = "";

	while ((at = memmem(at, (size_t)(end - at), key, strlen(key)))) {
		at += strlen(key);
		value = at + strspn(at, "\"': ");
	}
	*ret_len = strcspn(value, "\"' \n}");
	*ret_len -= *ret_len && value[*ret_len - 1] == ',';
	return value;
}

int networks_check(const struct scratch *scratch, const struct cluster_params *params,
	struct err *err)
{
	const struct {
		const char *role_key, *wanted, *stored_key;
	} networks[] = {{"serviceCIDR", params->service_cidr, "serviceSubnet"},
		{"podCIDR", params->pod_cidr, "podSubnet"},
		{"dnsDomain", params->dns_domain, "dnsDomain"}};
	struct buf map CLEANUP(buf_done) = BUF_INIT;

	TRY(etcd_get(scratch->local.client, scratch->local.urls.items[0],
		"/registry/configmaps/kube-system/kubeadm-config", &map, err));
	for (size_t i = 0; i < ARRAY_LEN(networks); i++) {
		const char *wanted = networks[i].wanted;
		size_t len;
		const char *stored = find_value(&map, networks[i].stored_key, &len);

		/* A role may name only the first range of a dual-stack cluster. */
		if (wanted && !strchr(wanted, ',') && memchr(stored, ',', len))
			len = strcspn(stored, ",");
		if (len && wanted &&
			(strlen(wanted) != len || strncasecmp(stored, wanted, len) != 0))
			return err_set(err, E_ROLE,
				"networking.%s is %.60s, but the cluster in these data has %.*s: put that value into the cluster file, or add 'force: true' to cluster.recover if you have changed the network by hand",
				networks[i].role_key, wanted, (int)(len < 60 ? len : 60),
				stored);
	}
	return 0;
}
