/* SPDX-License-Identifier: MIT */
#include "formats/timeline.h"

#include <string.h>

/* Of the picture, in its own units. */
#define LABEL_WIDTH 100.0
#define BARS_WIDTH 440.0
#define ROW_HEIGHT 22U

const char *timeline_stage_of(const char *step)
{
	static const struct {
		const char *step, *stage;
	} stages[] = {{"role", "role"}, {"kernel", "checks"}, {"nic", "checks"},
		{"nics", NULL}, {"machine", "checks"}, {"checks-os", NULL},
		{"checks-load", NULL}, {"install", "install"},
		{"install-disk", "install"}, {"root", "root"}, {"artifacts", "downloads"},
		{"cni", "downloads"}, {"images", "downloads"}, {"cluster", "cluster"},
		{"pivot", "installed OS"}, {"report", NULL}, {"prepare", NULL},
		{"network", NULL}, {"panic", NULL}, {"kubelet-up", "kubelet"},
		{"boot", NULL}, {"upgrade", "cluster"}, {"settle", NULL}};

	for (size_t i = 0; i < ARRAY_LEN(stages); i++)
		if (strcmp(stages[i].step, step) == 0)
			return stages[i].stage;
	return "settings";
}

const char *timeline_find_stage(const char *name)
{
	static const char *const names[] = {"firmware", "iPXE", "kernel", "failed tries",
		"role", "checks", "install", "root", "settings", "downloads", "cluster",
		"installed OS", "kubelet"};

	for (size_t i = 0; name && i < ARRAY_LEN(names); i++)
		if (strcmp(names[i], name) == 0)
			return names[i];
	return NULL;
}

void timeline_enter(struct timeline *timeline, const char *name, double at_s)
{
	if (!timeline->count || at_s > timeline->end_s)
		timeline->end_s = at_s;
	if (!name ||
		(timeline->count &&
			strcmp(timeline->stages[timeline->count - 1].name, name) == 0))
		return;
	for (size_t i = 0; i < timeline->count && strcmp(name, "role") == 0; i++) {
		struct timeline_stage *stage = &timeline->stages[i];

		if (strcmp(stage->name, "role") != 0 &&
			strcmp(stage->name, "failed tries") != 0)
			continue;
		stage->name = "failed tries";
		timeline->count = i + 1;
	}
	if (timeline->count < TIMELINE_STAGES_MAX)
		timeline->stages[timeline->count++] =
			(struct timeline_stage){name, timeline->end_s};
}

double timeline_end_of(const struct timeline *timeline, size_t index)
{
	return index + 1 < timeline->count ? timeline->stages[index + 1].from_s
					   : timeline->end_s;
}

int timeline_add_svg(const struct timeline *timeline, bool has_failed, struct buf *ret)
{
	const double first_s = timeline->stages[0].from_s,
		     all_s = timeline->end_s - first_s;
	const double scale = all_s > 0 ? BARS_WIDTH / all_s : 0;

	buf_printf(ret,
		"<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"-10 -10 620 %zu\" role=\"img\" font-family=\"sans-serif\" font-size=\"12\">\n"
		"<title>A boot of %.1f s</title>\n"
		"<rect x=\"-10\" y=\"-10\" width=\"100%%\" height=\"100%%\" fill=\"#fff\"/>\n",
		timeline->count * ROW_HEIGHT + 16, all_s);
	for (size_t i = 0; i < timeline->count; i++) {
		const struct timeline_stage *stage = &timeline->stages[i];
		const double lasts_s = timeline_end_of(timeline, i) - stage->from_s;
		const double x = LABEL_WIDTH + (stage->from_s - first_s) * scale;
		const double width = lasts_s * scale + 2;
		const size_t y = i * ROW_HEIGHT;

		buf_printf(ret,
			"<text y=\"%zu\">%s</text><rect x=\"%.1f\" y=\"%zu\" width=\"%.1f\" height=\"14\" rx=\"2\" fill=\"%s\"/>"
			"<text x=\"%.1f\" y=\"%zu\" fill=\"#556\">%.1f s</text>\n",
			y + 12, stage->name, x, y, width,
			has_failed && i + 1 == timeline->count ? "#c62835" : "#1f8456",
			x + width + 6, y + 12, lasts_s);
	}
	return buf_add_str(ret, "</svg>\n");
}
