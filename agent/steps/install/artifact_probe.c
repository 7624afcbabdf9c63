/* SPDX-License-Identifier: MIT */
#include "steps/install/artifact_probe.h"

#include <elf.h>
#include <errno.h>
#include <string.h>

#include "base/architecture.h"
#include "crypto/verify.h"
#include "fetch/artifact/artifact.h"
#include "fetch/artifact/artifact_place.h"
#include "fetch/fetch.h"
#include "fetch/unpack/unpack_pipe.h"
#include "steps/artifact_step.h"

struct probe {
	struct fetch_stream stream;
	const struct artifact *artifact;
	struct verify_sha256 *sha;
	struct unpack_pipe unpacker;
	struct architecture_census census;
	bool needs_digest, needs_census;
	bool is_binary; /* the file itself, so its header has decided */
};

/* A URL that names no architecture was probably written for the default one. */
bool artifact_probe_is_doubtful(const char *url)
{
	if (architecture_is_named(ARCHITECTURE_OWN, url))
		return false;
	for (size_t i = 0; i < ARCH_COUNT; i++)
		if (architecture_is_named(&architectures[i], url))
			return true;
	return ARCH_INDEX != 0;
}

static int count_chunk(
	void *context, const unsigned char *chunk, size_t len, struct err *err UNUSED)
{
	struct probe *probe = context;

	architecture_count(&probe->census, chunk, len);
	return 0;
}

static bool is_undecided(const struct probe *probe)
{
	return probe->needs_census && !probe->is_binary &&
	       (!probe->census.counts[ARCH_INDEX] ||
		       architecture_find_foreign(&probe->census));
}

/* The step that installs a file reports why it cannot be unpacked. */
static int take_bytes(void *context, const void *bytes, size_t len, struct err *err)
{
	struct probe *probe = context;

	if (!probe->sha && len >= sizeof(Elf64_Ehdr) &&
		memcmp(bytes, ELFMAG, SELFMAG) == 0) {
		architecture_count(&probe->census, bytes, sizeof(Elf64_Ehdr));
		probe->is_binary = true;
	}
	if (is_undecided(probe) &&
		unpack_pipe_write(&probe->unpacker, bytes, len, NULL) < 0)
		probe->needs_census = false;
	/* Only a file with the right digest is called foreign. */
	if (!probe->needs_digest && !is_undecided(probe) &&
		!(probe->needs_census && architecture_find_foreign(&probe->census)))
		return err_set(err, ECANCELED, "the server has the file");
	if (!probe->sha)
		TRY(verify_sha256_new(&probe->sha, err));
	verify_sha256_update(probe->sha, bytes, len);
	return 0;
}

static int check_digest(void *context, struct err *err)
{
	struct probe *probe = context;
	char hex[65];

	TRY(take_bytes(probe, "", 0, err)); /* of an empty file */
	TRY(verify_sha256_finish(probe->sha, hex, err));
	verify_sha256_free(&probe->sha);
	if (is_undecided(probe) && unpack_pipe_finish(&probe->unpacker, NULL) < 0)
		probe->needs_census = false;
	unpack_pipe_done(&probe->unpacker);
	if (fetch_check_digest(&probe->stream, hex, probe->artifact->sha256, err) == 0)
		return 0;
	probe->is_binary = false;
	probe->census = (struct architecture_census){
		{0}}; /* the next server may have the right file */
	return err->code;
}

/* By GET, because the signature in the URL of an object store is not valid for HEAD. */
static int run_probe(
	const struct step_context *context, struct probe *probe, struct err *err)
{
	int rc;

	probe->unpacker = (struct unpack_pipe){
		.sys = context->env->sys, .take = count_chunk, .context = probe};
	probe->stream = (struct fetch_stream){.urls = probe->artifact->url,
		.name = probe->artifact->path,
		.limit = ARTIFACT_BYTES_MAX,
		.write = take_bytes,
		.finish = check_digest,
		.context = probe};
	rc = fetch_streams(context->fetch, &probe->stream, 1, NULL, err);
	verify_sha256_free(&probe->sha);
	unpack_pipe_done(&probe->unpacker);
	return rc == -ECANCELED ? 0 : rc;
}

/* Other files and directories in `artifacts` may be data, such as firmware. Modules are compressed, and are checked by their release. */
static bool has_binaries(
	const struct role *role, enum step_kind kind, const struct artifact *artifact)
{
	const char *kubelet = role->node.kubelet.binary;

	if (kind != STEP_KIND_ARTIFACTS)
		return kind != STEP_KIND_IMAGES && artifact->kind != ARTIFACT_MODULES;
	return artifact->kind == ARTIFACT_FILE
		       ? artifact->mode & 0111
		       : kubelet && str_is_beneath(kubelet, artifact->path);
}

static bool is_published(struct env *env, const struct artifact *artifact)
{
	char change[8];
	bool is_done = false;

	return artifact_check(env, artifact, &is_done, change, sizeof(change), NULL) ==
		       0 &&
	       is_done;
}

static int refuse(const char *what, const struct architecture *foreign, struct err *err)
{
	return err_set(err, E_ROLE,
		"the download of %s is for %s, and this machine is " ARCH_NAME
		": give this machine the URL and digest for " ARCH_GO,
		what, foreign->name);
}

/* kubelet can pull a single container image that does not fit, so images are refused only if none fits. */
static int probe_step(struct step_context *context, enum step_kind kind,
	enum artifact_probe depth, struct err *err)
{
	struct artifact_list list CLEANUP(artifact_list_done) = ARTIFACT_LIST_INIT;
	const struct architecture *foreign = NULL;
	size_t foreign_count = 0;

	context->steps->ops[kind]->fetches(context, &list);
	TRY(OOM_IF(list.paths.failed, err));
	for (size_t i = 0; i < list.count; i++) {
		const struct artifact *artifact = &list.items[i];
		const bool is_doubtful =
			artifact->url && artifact_probe_is_doubtful(artifact->url);
		struct probe probe = {.artifact = artifact,
			.needs_digest = depth == ARTIFACT_PROBE_DIGESTS,
			.needs_census = has_binaries(context->role, kind, artifact)};

		if (!artifact->url ||
			(depth == ARTIFACT_PROBE_DOUBTFUL &&
				!(is_doubtful && probe.needs_census &&
					!is_published(context->env, artifact))))
			continue;
		if (kind == STEP_KIND_IMAGES)
			probe.needs_census =
				foreign_count == i && (is_doubtful || probe.needs_digest);
		TRY(run_probe(context, &probe, err));
		foreign = probe.needs_census ? architecture_find_foreign(&probe.census)
					     : NULL;
		if (foreign && kind != STEP_KIND_IMAGES)
			return refuse(PATH("'%s'", artifact->path), foreign, err);
		foreign_count += foreign != NULL;
	}
	return foreign && foreign_count == list.count
		       ? refuse("each archive of container images", foreign, err)
		       : 0;
}

static bool is_planned(const struct plan *plan, enum step_kind kind)
{
	for (size_t i = 0; i < plan->count; i++)
		if (plan->steps[i].kind == kind)
			return true;
	return false;
}

/* Before an installation, the plan has no steps for the OS yet. */
int artifact_probe_all(
	struct step_context *context, enum artifact_probe depth, struct err *err)
{
	for (enum step_kind kind = 0; context->fetch && kind < STEP_KIND_COUNT; kind++)
		if ((depth != ARTIFACT_PROBE_DOUBTFUL ||
			    is_planned(context->plan, kind)) &&
			context->steps->ops[kind]->fetches)
			TRY(probe_step(context, kind, depth, err));
	return 0;
}
