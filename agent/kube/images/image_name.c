/* SPDX-License-Identifier: MIT */
#include "kube/images/image_name.h"

#include <stdio.h>
#include <string.h>

#include "base/str.h"

const char *image_name_normalize(const char *reference, char ret[IMAGE_NAME_SIZE])
{
	const size_t first = strcspn(reference, "/");
	const char *last = str_base_name(reference), *suffix = last + strcspn(last, ":@"),
		   *digest = strchr(suffix, '@');
	const char *prefix = "";
	bool is_hub =
		!reference[first] || (strcspn(reference, ".:") > first &&
					     !str_has_prefix(reference, "localhost/"));

	if (str_has_prefix(reference, "docker.io/") ||
		str_has_prefix(reference, "index.docker.io/")) {
		reference += first + 1;
		is_hub = true;
	}
	if (is_hub)
		prefix = reference == last ? "docker.io/library/" : "docker.io/";
	(void)snprintf(ret, IMAGE_NAME_SIZE, "%s%.*s%s", prefix,
		(int)(suffix - reference), reference,
		digest    ? digest
		: *suffix ? suffix
			  : ":latest");
	return ret;
}
