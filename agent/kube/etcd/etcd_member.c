/* SPDX-License-Identifier: MIT */
#include "kube/etcd/etcd_member.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "formats/json.h"
#include "formats/url.h"

#define ANNOTATION "kubeadm.kubernetes.io/etcd.advertise-client-urls"
#define URLS_MAX 64U
#define URL_MAX 280U

static const struct etcd_member *find_by_name(
	const struct etcd_members *members, const char *name)
{
	for (size_t i = 0; i < members->count; i++)
		if (strcmp(members->items[i].name, name) == 0)
			return &members->items[i];
	return NULL;
}

static const struct etcd_member *find_learner(const struct etcd_members *members)
{
	for (size_t i = 0; i < members->count; i++)
		if (members->items[i].learner)
			return &members->items[i];
	return NULL;
}

struct member_choice member_choose(
	const struct etcd_members *members, const struct member_self *self)
{
	const struct etcd_member *ours = etcd_members_by_peer(members, self->peer_url);
	const struct etcd_member *other;

	if (self->data && ours && ours->id == self->id)
		return (struct member_choice){MEMBER_KEEP, ours};
	if (self->data)
		return (struct member_choice){MEMBER_WIPE, ours};
	if (ours && ours->learner && !ours->name[0])
		return (struct member_choice){MEMBER_TAKE_UP, ours};
	if (ours)
		return (struct member_choice){MEMBER_REMOVE, ours};
	other = find_by_name(members, self->name);
	if (other)
		return (struct member_choice){MEMBER_REMOVE, other};
	other = find_learner(members);
	/* Ours, from a time when this machine was to have another address. */
	if (other && self->id && other->id == self->id)
		return (struct member_choice){MEMBER_REMOVE, other};
	return (struct member_choice){other ? MEMBER_AWAIT : MEMBER_ADD, other};
}

const char *member_label(const struct etcd_member *member, char text[256])
{
	if (member->name[0])
		(void)str_copy(text, 256, member->name);
	else
		(void)snprintf(text, 256, "%" PRIx64, member->id);
	return text;
}

/* etcd splits the flag at commas, and each part at its first '='. */
static bool fits_flag(const char *text)
{
	return *text && !strpbrk(text, ",= \t");
}

static int add_member_urls(const struct etcd_member *member, const char *name,
	struct buf *ret, struct err *err)
{
	for (size_t i = 0; i < member->peer_urls.count; i++) {
		const char *url = member->peer_urls.items[i];

		if (!fits_flag(name) || !fits_flag(url))
			return err_set(err, E_FORMAT,
				"etcd member %" PRIx64
				" has the name '%.100s' and the peer URL '%.100s', which --initial-cluster cannot carry; rename that member or change its URL",
				member->id, name, url);
		buf_printf(ret, "%s%s=%s", ret->len ? "," : "", name, url);
	}
	return 0;
}

int member_initial_cluster(const struct etcd_members *members, uint64_t own_id,
	const char *own_name, struct buf *ret, struct err *err)
{
	bool found = false;

	for (size_t i = 0; i < members->count; i++) {
		const struct etcd_member *member = &members->items[i];
		char label[256];
		bool ours = member->id == own_id;

		found = found || ours;
		TRY(add_member_urls(
			member, ours ? own_name : member_label(member, label), ret, err));
	}
	if (!found)
		return err_set(err, E_NOT_FOUND,
			"etcd no longer lists the member %" PRIx64
			" that it had given this machine",
			own_id);
	return OOM_IF(ret->failed, err);
}

/* etcd's issues 19557 and 20793: since 3.5.1, fixed for members that are replaced one by
 * one in 3.5.24. */
bool member_vote_is_lost(const char *version)
{
	unsigned int patch;

	return sscanf(version, "3.5.%u", &patch) == 1 && patch >= 1 && patch < 24;
}

static void add_url(struct strlist *list, const char *url)
{
	if (list->count < URLS_MAX && !strlist_has(list, url))
		strlist_add(list, url);
}

static bool is_url(const char *text)
{
	if (!str_has_prefix(text, "https://") || !text[strlen("https://")])
		return false;
	for (; *text; text++)
		if (*text <= ' ' || *text > '~')
			return false;
	return true;
}

/* The annotation is the value of etcd's flag: URLs with commas between them. */
static void add_annotated_urls(struct strlist *list, const char *text)
{
	while (*text) {
		size_t len = strcspn(text, ",");
		char url[URL_MAX];

		(void)snprintf(url, sizeof(url), "%.*s", (int)len, text);
		if (len < sizeof(url) && is_url(url))
			add_url(list, url);
		text += len + (text[len] == ',');
	}
}

int member_urls_of_pods(const json_t *pods, struct strlist *ret)
{
	const json_t *pod;
	size_t i;

	json_array_foreach(json_object_get(pods, "items"), i, pod)
	{
		const json_t *metadata = json_object_get(pod, "metadata");

		add_annotated_urls(
			ret, json_text_at(json_object_get(metadata, "annotations"),
				     ANNOTATION));
	}
	return ret->failed ? -ENOMEM : 0;
}

static void add_address_url(struct strlist *list, const char *address)
{
	struct in6_addr bytes;
	char url[URL_SERVER_SIZE];

	if (inet_pton(strchr(address, ':') ? AF_INET6 : AF_INET, address, &bytes) == 1)
		add_url(list, url_of_server(address, URL_ETCD_PORT, url));
}

int member_urls_of_slices(const json_t *slices, struct strlist *ret)
{
	const json_t *slice, *endpoint, *address;
	size_t i, k, m;

	json_array_foreach(json_object_get(slices, "items"), i, slice)
	{
		json_array_foreach(json_object_get(slice, "endpoints"), k, endpoint)
		{
			json_array_foreach(
				json_object_get(endpoint, "addresses"), m, address)
			{
				if (json_is_string(address))
					add_address_url(ret, json_string_value(address));
			}
		}
	}
	return ret->failed ? -ENOMEM : 0;
}
