/* SPDX-License-Identifier: MIT */
/* Whose Node is it, and what a new one says. The API is this file's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "formats/json.h"
#include "member/worker/node_object.h"

#define UUID "4C4C4544-0042-3510-8052-B4C04F4A3132"
#define CONDITION(status)                                                                \
	"\"conditions\":[{\"type\":\"Ready\",\"status\":\"" status "\"}]"
#define ADDRESS(text) "\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"" text "\"}]"
#define SYSTEM(uuid) "\"nodeInfo\":{\"systemUUID\":\"" uuid "\"}"

static struct env env;    /* its target is a temporary directory */
static const char *there; /* the status of the Node; NULL: there is none */
static json_t *posted;
static const char *const *nodes; /* what the next calls read, in place of there */
static json_t *patched;
static int conflicts; /* so many patches come too late */

int api_get(struct api *api, const char *path, json_t **ret, struct err *err)
{
	(void)api;
	assert_string_equal(path, "/api/v1/nodes/cp1");
	if (nodes) {
		*ret = json_loads(*nodes++, 0, NULL);
		return 0;
	}
	if (!there)
		return err_set(err, E_NOT_FOUND, "no such node");
	*ret = json_pack("{s:o}", "status", json_loads(there, 0, NULL));
	return 0;
}

int api_post(struct api *api, const char *path, const json_t *body, json_t **ret,
	struct err *err)
{
	(void)api;
	(void)path;
	(void)ret;
	(void)err;
	json_done(&posted);
	posted = json_deep_copy(body);
	return 0;
}

int api_patch(struct api *api, enum api_patch type, const char *path, const json_t *body,
	json_t **ret, struct err *err)
{
	(void)api;
	(void)type;
	(void)path;
	(void)ret;
	if (!nodes)
		fail_msg("nothing is to be patched");
	if (conflicts-- > 0)
		return err_set(err, E_CONFLICT, "the object has been modified");
	json_done(&patched);
	patched = json_deep_copy(body);
	return 0;
}

static struct node_object machine(const char *uuid)
{
	static const struct strlist no_taints = STRLIST_INIT;
	static const struct role_map no_labels = {NULL, 0};

	return (struct node_object){.name = "cp1",
		.machine_uuid = uuid,
		.address = "192.0.2.10",
		.labels = &no_labels,
		.instance = "",
		.env = &env,
		.extra_args = &no_labels,
		.taints = &no_taints,
		.now = 1795365982};
}

static void tells_whose_it_is(void **state)
{
	static const struct {
		const char *status, *uuid;
		int worker, control_plane;
	} cases[] = {
		{NULL, UUID, 0, 0},
		/* pre-registered, never run */
		{"{" CONDITION("False") "}", UUID, 0, 0},
		{"{" CONDITION("False") "}", "", 0, 0},
		/* this machine, from an earlier life */
		{"{" CONDITION("True") "," SYSTEM(
			 "4c4c4544-0042-3510-8052-b4c04f4a3132") "}",
			UUID, 0, 0},
		{"{" CONDITION("Unknown") "," SYSTEM(UUID) "," ADDRESS("192.0.2.9") "}",
			UUID, 0, 0},
		{"{" CONDITION("True") "," ADDRESS("192.0.2.10") "}", "", 0, 0},
		/* another one that runs */
		{"{" CONDITION("True") "," SYSTEM("other") "," ADDRESS("192.0.2.10") "}",
			UUID, -E_EXISTS, -E_EXISTS},
		{"{" CONDITION("True") "," ADDRESS("192.0.2.9") "}", "", -E_EXISTS,
			-E_EXISTS},
		{"{" CONDITION("True") "}", "", -E_EXISTS, -E_EXISTS},
		/* another one that may be booting */
		{"{" CONDITION("Unknown") "," SYSTEM("other") "}", UUID, 0, -E_EXISTS},
		{"{" CONDITION("False") "," ADDRESS("192.0.2.9") "}", "", 0, -E_EXISTS},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct node_object node = machine(cases[i].uuid);
		struct err err = ERR_INIT;
		int worker, control_plane;

		there = cases[i].status;
		worker = node_object_check(NULL, &node, &err);
		control_plane = node_object_check_owner(NULL, &node, &err);
		if (worker != cases[i].worker || control_plane != cases[i].control_plane)
			fail_msg("case %zu: %d and %d: %s", i, worker, control_plane,
				err.text);
	}
}

static const char *socket_of(const char *socket)
{
	struct node_object node = machine(UUID);
	struct err err = ERR_INIT;

	node.cri_socket = socket;
	assert_int_equal(node_object_register(NULL, &node, &err), 0);
	return json_string_value(json_object_get(
		json_object_get(json_object_get(posted, "metadata"), "annotations"),
		"kubeadm.alpha.kubernetes.io/cri-socket"));
}

static void names_the_runtime_to_kubeadm(void **state)
{
	(void)state;
	assert_string_equal(socket_of("unix:///b"), "unix:///b");
	assert_null(socket_of(NULL));
	json_done(&posted);
}

#define TAINT(key) "{\"key\":\"" key "\",\"effect\":\"NoSchedule\"}"

/* A controller adds a taint between our reading and our patch, which replaces them all.
 */
static void keeps_taints_of_others(void **state)
{
	static const char *const read[] = {"{\"metadata\":{\"resourceVersion\":\"1\"}}",
		"{\"metadata\":{\"resourceVersion\":\"2\"},\"spec\":{\"taints\":[" TAINT(
			"not-ready") "]}}",
		"{\"spec\":{\"taints\":[" TAINT("not-ready") "," TAINT("ours") "]}}"};
	json_t *marks CLEANUP(json_done) =
		json_loads("{\"metadata\":{\"labels\":{}},\"spec\":{\"taints\":[" TAINT(
				   "ours") "]}}",
			0, NULL);
	struct err err = ERR_INIT;

	(void)state;
	nodes = read;
	conflicts = 1;
	assert_int_equal(node_object_mark(NULL, "cp1", marks, &err), 0);
	assert_string_equal(
		json_text_at(json_object_get(patched, "metadata"), "resourceVersion"),
		"2");
	assert_int_equal(json_array_size(json_object_get(
				 json_object_get(patched, "spec"), "taints")),
		2);
	/* It has them all now: nothing is patched. */
	json_done(&patched);
	assert_int_equal(node_object_mark(NULL, "cp1", marks, &err), 0);
	assert_null(patched);
	nodes = NULL;
}

#define OF(id, status)                                                                   \
	"{\"metadata\":{\"annotations\":{\"promenade/instance-id\":\"" id                \
	"\"}},\"status\":{" status "}}"

static void tells_instances_apart(void **state UNUSED)
{
	static const struct {
		const char *node;
		int at_join, at_reboot;
	} cases[] = {
		{OF("i-1", CONDITION("False")), 1, 0},
		{OF("i-2", CONDITION("False")), -E_EXISTS, -E_EXISTS},
		{OF("i-2", CONDITION("True") "," SYSTEM(UUID)), 1, 0},
		{OF("i-1", CONDITION("Unknown") "," SYSTEM("other")), 1, 0},
		{OF("i-1", CONDITION("True") "," SYSTEM("other")), -E_EXISTS, -E_EXISTS},
		{OF("", CONDITION("Unknown") "," SYSTEM("other")), -E_EXISTS, 0},
	};
	struct node_object node = machine(UUID);
	struct err err = ERR_INIT;

	node.instance = "i-1";
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		nodes = &cases[i].node;
		assert_int_equal(
			node_object_is_proven(NULL, &node, &err), cases[i].at_join);
		nodes = &cases[i].node;
		assert_int_equal(node_object_check_instance(NULL, &node, &err),
			cases[i].at_reboot);
	}
	nodes = NULL;
}

static void reads_the_kubelet_settings_of_the_os(void **state UNUSED)
{
	const json_t *spec;

	assert_int_equal(
		env_write(&env, "/etc/systemd/system/kubelet.service",
			BUF_OF("[Service]\nExecStart=/kubelet --cloud-provider external --config-dir=/etc/k\n"),
			0644, NULL),
		0);
	assert_int_equal(env_write(&env, "/etc/k/id.conf",
				 BUF_OF("providerID: x://1\nregisterWithTaints: [" TAINT(
					 "own") "]\n"),
				 0644, NULL),
		0);
	assert_null(socket_of(NULL));
	spec = json_object_get(posted, "spec");
	assert_string_equal(json_text_at(spec, "providerID"), "x://1");
	assert_int_equal(json_array_size(json_object_get(spec, "taints")), 2);
	json_done(&posted);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(tells_whose_it_is),
		cmocka_unit_test(names_the_runtime_to_kubeadm),
		cmocka_unit_test(keeps_taints_of_others),
		cmocka_unit_test(tells_instances_apart),
		cmocka_unit_test(reads_the_kubelet_settings_of_the_os),
	};
	char root[] = "/tmp/node-object-XXXXXX";
	int failed;

	if (!mkdtemp(root) || env_init(&env, NULL) < 0 ||
		env_set_target(&env, root, NULL) < 0)
		return 1;
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	return env_remove_tree(&env, "/etc", NULL) < 0 || rmdir(root) < 0 || failed;
}
