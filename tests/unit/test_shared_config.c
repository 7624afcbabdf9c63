/* SPDX-License-Identifier: MIT */
/* A further control plane must fit what kubeadm-config says of the cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "formats/json.h"
#include "kube/api/shared_config.h"
#include "role/yaml.h"

/* As kubeadm 1.37 uploads it, shortened. */
static const char config_text[] =
	"apiServer:\n"
	"  certSANs: [127.0.0.1, api.example, 'bad name', '*.example', api.example]\n"
	"apiVersion: kubeadm.k8s.io/v1beta4\n"
	"clusterName: lab\n"
	"etcd: {local: {dataDir: /var/lib/etcd}}\n"
	"kind: ClusterConfiguration\n"
	"kubernetesVersion: v1.34.2\n"
	"networking: {dnsDomain: cluster.local, podSubnet: 10.244.0.0/16, "
	"serviceSubnet: 10.96.0.0/12}\n";

static struct cluster_params params_of_role(void)
{
	struct cluster_params params;
	struct err err = ERR_INIT;

	assert_int_equal(params_init(&params, "1.34.7", &err), 0);
	return params;
}

static int adopt(const char *text, struct cluster_params *params, struct strlist *names,
	struct err *err)
{
	json_t *config CLEANUP(json_done) = NULL;

	assert_int_equal(yaml_read(text, strlen(text), "test", &config, err), 0);
	return shared_config_adopt(config, params, names, err);
}

static void adopts(void **state)
{
	struct cluster_params params = params_of_role();
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(adopt(config_text, &params, &names, &err), 0);
	assert_string_equal(params.cluster_name, "lab");
	assert_int_equal(names.count, 3);
	assert_string_equal(names.items[0], "127.0.0.1");
	assert_string_equal(names.items[1], "api.example");
	assert_string_equal(names.items[2], "*.example");
	assert_int_equal(adopt("{}", &params, &names, &err), 0);
	assert_int_equal(adopt("clusterName: 'a b'", &params, &names, &err), 0);
	assert_string_equal(params.cluster_name, "lab");
}

static void refuses(void **state)
{
	static const struct {
		const char *text;
		int code;
		const char *says;
	} cases[] = {
		{"networking: {serviceSubnet: 10.100.0.0/16}", E_ROLE,
			"cluster.networking.serviceCIDR: '10.96.0.0/12'"},
		{"networking: {podSubnet: 10.1.0.0/16}", E_ROLE, "podCIDR"},
		{"networking: {dnsDomain: lab.local}", E_ROLE, "'lab.local'"},
		{"kubernetesVersion: v1.33.9", E_ROLE, "1.33.9"},
		{"etcd: {external: {endpoints: [x]}}", E_UNSUPPORTED, "external"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct cluster_params params = params_of_role();
		struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
		struct err err = ERR_INIT;

		assert_int_equal(
			adopt(cases[i].text, &params, &names, &err), -cases[i].code);
		if (!strstr(err.text, cases[i].says))
			fail_msg("'%s' does not say '%s'", err.text, cases[i].says);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(adopts),
		cmocka_unit_test(refuses),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
