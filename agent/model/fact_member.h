/* SPDX-License-Identifier: MIT */
/* The part of struct facts that describes the machine's cluster membership. member/upgrade/survey.c fills it. */
#ifndef PROMENADE_MODEL_FACT_MEMBER_H
#define PROMENADE_MODEL_FACT_MEMBER_H

#include "base/str.h"

struct fact_member {
	bool joined;
	bool control_plane;
	bool has_kubeconfig; /* kubelet has one, even if the agent has not joined it */
	bool is_leaving;     /* it has begun to delete its cluster's files */
	bool is_parked;      /* etcd's static pod, while its member rejoins */
	char kubernetes[16]; /* the installed version; "" if unknown */
	char etcd[256];      /* the image of its static pod */
	/* Of the role from which the installed version came. All are empty without such a role. */
	char role_name[256];
	char role_version[32];
	char role_pin[80];
	char kubelet_image[512];
	struct strlist artifacts; /* "SHA256 PATH" */
	/* In a capture only. */
	char upgrade[1600]; /* the text of the record */
	char recovered[16]; /* likewise */
	bool has_copy;
	bool is_unknown; /* the stored state could not be read */
};

#endif
