/* SPDX-License-Identifier: MIT */
/* `promenade convert`. */
#include "command/command.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "command/command_parts.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "kube/assets/versions.h"
#include "role/cluster_document.h"
#include "role/role.h"
#include "role/yaml.h"
#include "site/change/kubeadm.h"
#include "site/cluster_file.h"

int command_convert(const struct options *options, struct err *err)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT,
			output CLEANUP(buf_done) = BUF_INIT;
	struct cluster_document document CLEANUP(cluster_document_done) = {.tree = {0}};
	struct strlist rest CLEANUP(strlist_done) = STRLIST_INIT;
	json_t *file CLEANUP(json_done) = json_object();
	struct role_mistakes mistakes = {.count = 0};

	if (!options->role)
		return err_set(err, E_USAGE,
			"'convert' needs the FILE of a kubeadm configuration, or '-'");
	TRY(cluster_file_read(options->role, &text, err));
	TRY(kubeadm_convert(&text, options->role, file, &rest, err));
	if (!json_object_get(file, "version")) {
		strlist_add(&rest,
			"no exact version is given, so 'version' is this release's default");
		TRY(OOM_IF(json_put(file, "version",
				   json_string(&VERSION_KUBERNETES[1])) < 0,
			err));
	}
	buf_add_str(&output,
		"# kubeadm installs no pod network. This file gets flannel unless 'addons' says otherwise.\n");
	TRY(OOM_IF(yaml_write(file, &output) < 0 ||
			   buf_add_str(&output, "machines: []\n") < 0,
		err));
	IGNORE_RESULT(cluster_document_parse(
		output.bytes, output.len, &document, &mistakes, &(struct err)ERR_INIT));
	for (size_t i = 0; i < mistakes.count && i < ROLE_MISTAKES_MAX; i++)
		strlist_printf(&rest, "correct line %u of the result: %s",
			mistakes.items[i].line, mistakes.items[i].text);
	for (size_t i = 0; i < rest.count; i++) {
		char line[ERR_TEXT_MAX];

		(void)str_show(line, sizeof(line), rest.items[i]);
		buf_printf(&output, "# Not converted: %s\n", line);
		if (!isatty(STDOUT_FILENO))
			(void)fprintf(stderr, "not converted: %s\n", line);
	}
	return command_print(&output, err);
}
