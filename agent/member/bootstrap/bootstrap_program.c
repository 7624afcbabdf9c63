/* SPDX-License-Identifier: MIT */
/* Where a bootstrap gets the programs of its two servers from. They must be those of the
 * static pods, which use the same data later: an older etcd does not open the data of a
 * newer one, and the API server stores objects in the versions that it prefers. */
#include <stdio.h>
#include <string.h>

#include "arch.h"
#include "base/fs.h"
#include "kube/images/image_program.h"
#include "member/bootstrap/bootstrap_parts.h"
#include "record/record.h"

static const char *image_of(const struct bootstrap *bootstrap, enum component component)
{
	return component == COMPONENT_ETCD ? bootstrap->node.params.images.etcd
					   : bootstrap->node.params.images.api_server;
}

const char *bootstrap_artifact(const struct role *role, const char *program)
{
	for (size_t i = 0; i < role->artifact_count; i++) {
		const char *name = strrchr(role->artifacts[i].path, '/');

		if (name && strcmp(name + 1, program) == 0)
			return role->artifacts[i].path;
	}
	return NULL;
}

/* Extracts the program from the first archive that has the image; what is wrong with
 * another one does not matter then. 1: none has it. */
int bootstrap_extract(const struct env *env, const struct role_cluster *cluster,
	const struct image_program *wanted, struct err *err)
{
	int found = 1;

	for (size_t i = 0; i < cluster->archive_count; i++) {
		const int rc = image_program_extract(env,
			PATH(RECORD_IMAGES "/%s.tar", cluster->archives[i].source.sha256),
			wanted, err);

		if (rc <= 0 && rc != -E_ARCHIVE)
			return rc;
		if (rc < 0)
			found = rc;
	}
	return found;
}

int bootstrap_check_role(const struct role *role, struct err *err)
{
	if (role->cluster.action != ROLE_CLUSTER_BOOTSTRAP ||
		role->cluster.archive_count ||
		(bootstrap_artifact(role, "etcd") &&
			(role->cluster.recover.id ||
				bootstrap_artifact(role, "kube-apiserver"))))
		return 0;
	return err_set(err, E_ROLE,
		"a bootstrap runs etcd and kube-apiserver before the OS does: add their images to 'cluster.archives', or the programs to 'artifacts'");
}

int bootstrap_find_program(struct bootstrap *bootstrap, enum component component,
	char path[BOOTSTRAP_PATH_SIZE], struct err *err)
{
	const struct env *env = bootstrap->node.config->env;
	const char *name = component_name(component);
	const char *artifact = bootstrap_artifact(bootstrap->node.config->role, name);
	const struct image_program wanted = {.image = image_of(bootstrap, component),
		.program = name,
		.path = path,
		.goarch = ARCH_GO};
	int rc;

	(void)snprintf(path, BOOTSTRAP_PATH_SIZE, RECORD_BOOTSTRAP_WORK "/%s", name);
	TRY(fs_make_dirs(env->sys, env->target_fd, RECORD_BOOTSTRAP_WORK, err));
	rc = bootstrap_extract(env, &bootstrap->node.config->role->cluster, &wanted, err);
	bootstrap->from_image[component] = rc == 0;
	if (rc == 0)
		return 0;
	if (artifact && (rc > 0 || rc == -E_ARCHIVE)) {
		(void)snprintf(path, BOOTSTRAP_PATH_SIZE, "%s", artifact);
		return 0;
	}
	if (rc > 0)
		return err_set(err, E_ROLE,
			"a bootstrap runs %s before the OS does, and the role has it neither among 'artifacts' nor in 'cluster.archives' as image '%s': add one",
			name, wanted.image);
	return rc;
}

static int refuse_program(const struct bootstrap *bootstrap, enum component component,
	const char *version, const char *wanted, struct err *err)
{
	return err_set(err, E_ROLE,
		"the %s that the role brings is of version %.40s, and the static pod will run '%.200s' (%s): give the program of that very image",
		component_name(component), version, image_of(bootstrap, component),
		wanted);
}

int bootstrap_check_etcd(
	const struct bootstrap *bootstrap, const char *version, struct err *err)
{
	unsigned int minor = bootstrap->node.params.etcd_minor, found;
	char wanted[32];

	if (bootstrap->from_image[COMPONENT_ETCD] ||
		(sscanf(version, "3.%u", &found) == 1 && found == minor))
		return 0;
	(void)snprintf(wanted, sizeof(wanted), "etcd 3.%u", minor);
	return refuse_program(bootstrap, COMPONENT_ETCD, version, wanted, err);
}

int bootstrap_check_api_server(struct bootstrap *bootstrap, struct err *err)
{
	const char *wanted = bootstrap->node.params.version;
	char version[API_VERSION_SIZE];

	if (bootstrap->from_image[COMPONENT_API_SERVER])
		return 0;
	TRY(api_get_version(bootstrap->api_client, version, err));
	if (params_is_version(version, wanted))
		return 0;
	return refuse_program(bootstrap, COMPONENT_API_SERVER,
		*version ? version : "unknown", wanted, err);
}
