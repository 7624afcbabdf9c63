/* SPDX-License-Identifier: MIT */
#include "kube/etcd/etcd_files.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/le.h"
#include "formats/json.h"

/* bbolt, internal/common: page.go, meta.go, bucket.go */
#define PAGE_HEAD 16U
#define PAGE_BRANCH 1U
#define PAGE_LEAF 2U
#define ELEMENT 16U
#define META_MAGIC 0xed0cdaedU
#define META_SUMMED 56U
#define BUCKET_HEAD 16U
/* The buckets of the members fit into a few pages. This ends a loop of damaged ones. */
#define PAGES_MAX 256U
#define DEPTH_MAX 32U

/* etcd, server/storage/wal/wal.go */
#define RECORD_ENTRY 2U
#define RECORD_STATE 3U
#define RECORD_SUM 4U
#define RECORD_SNAPSHOT 5U

struct span {
	const uint8_t *at;
	size_t len;
};

/* Empty where the part is not inside. */
static struct span part(struct span all, uint64_t from, uint64_t len)
{
	return from < all.len && len <= all.len - from ? (struct span){all.at + from, len}
						       : (struct span){NULL, 0};
}

static struct span rest(struct span all, uint64_t from)
{
	return part(all, from, all.len - from);
}

/* Little-endian; 0 where it is not inside. */
static uint64_t number(struct span all, uint64_t from, size_t size)
{
	struct span bytes = part(all, from, size);

	return le_read(bytes.at, bytes.len);
}

static bool is(struct span text, const char *word)
{
	return text.len && text.len == strlen(word) &&
	       memcmp(text.at, word, text.len) == 0;
}

struct reader {
	struct span file;
	uint64_t page_size;
	size_t pages_left;
	unsigned int depth;
	struct etcd_database found;
	json_t *encrypted; /* PROVIDER:KEY_NAME of each key of etcd */
};

typedef int (*visitor)(struct reader *reader, struct span key, struct span value);

static struct span page_of(const struct reader *reader, uint64_t id)
{
	return rest(reader->file, id > UINT32_MAX ? UINT64_MAX : id * reader->page_size);
}

static int walk(struct reader *reader, struct span page, visitor visit)
{
	const uint64_t flags = number(page, 8, 2), count = number(page, 10, 2);

	if (!reader->pages_left-- || ++reader->depth > DEPTH_MAX ||
		(flags != PAGE_BRANCH && flags != PAGE_LEAF) ||
		page.len < PAGE_HEAD + count * ELEMENT)
		return -E_FORMAT;
	for (uint64_t i = 0; i < count; i++) {
		struct span element = rest(page, PAGE_HEAD + i * ELEMENT);
		uint64_t at = number(element, 4, 4), key_len = number(element, 8, 4);

		if (flags == PAGE_BRANCH)
			TRY(walk(reader, page_of(reader, number(element, 8, 8)), visit));
		else
			TRY(visit(reader, part(element, at, key_len),
				part(element, at + key_len, number(element, 12, 4))));
	}
	reader->depth--;
	return 0;
}

static int add_urls(const json_t *list, struct strlist *ret)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (json_is_string(json_array_get(list, i)))
			strlist_add(ret, json_string_value(json_array_get(list, i)));
	return ret->failed ? -ENOMEM : 0;
}

/* The ID is taken from the key: jansson has no numbers of 64 bits without a sign. */
static int visit_member(struct reader *reader, struct span key, struct span value)
{
	struct etcd_members *members = &reader->found.members;
	json_t *json CLEANUP(json_done) = json_loadb(
		(const char *)value.at, value.len, JSON_DECODE_INT_AS_REAL, NULL);
	struct etcd_member member = {.name = ""}, *added;
	char id[17] = "";

	if (!json || !key.len || key.len >= sizeof(id) ||
		members->count == ETCD_MEMBERS_MAX)
		return -E_FORMAT;
	memcpy(id, key.at, key.len);
	member.id = strtoull(id, NULL, 16);
	member.learner = json_is_true(json_object_get(json, "isLearner"));
	(void)str_copy(member.name, sizeof(member.name), json_text_at(json, "name"));
	TRY(array_append(&members->items, &members->count, &member, sizeof(member)));
	added = &members->items[members->count - 1];
	TRY(add_urls(json_object_get(json, "peerURLs"), &added->peer_urls));
	return add_urls(json_object_get(json, "clientURLs"), &added->client_urls);
}

static int visit_cluster(struct reader *reader, struct span key, struct span value)
{
	char text[16] = "";

	if (!is(key, "clusterVersion") || !value.len || value.len >= sizeof(text))
		return 0;
	memcpy(text, value.at, value.len);
	reader->found.cluster_minor = ETCD_MINOR(etcd_version_of(text));
	return 0;
}

/* A small bucket has its page in its value. */
static int walk_bucket(struct reader *reader, struct span value, visitor visit)
{
	const uint64_t root = number(value, 0, 8);

	return walk(
		reader, root ? page_of(reader, root) : rest(value, BUCKET_HEAD), visit);
}

static int visit_bucket(struct reader *reader, struct span key, struct span value)
{
	if (!is(key, "members") && !is(key, "cluster"))
		return 0;
	return walk_bucket(
		reader, value, is(key, "members") ? visit_member : visit_cluster);
}

/* 1 more than the transaction of a meta page; 0: it is damaged. The sum is FNV-1a. */
static uint64_t age_of(struct span meta)
{
	if (meta.len < META_SUMMED || number(meta, 0, 4) != META_MAGIC ||
		number(meta, META_SUMMED, 8) !=
			str_hash((const char *)meta.at, META_SUMMED))
		return 0;
	return number(meta, 48, 8) + 1;
}

static int walk_buckets(struct reader *reader, visitor visit)
{
	struct span meta = rest(reader->file, PAGE_HEAD), second;

	reader->page_size = age_of(meta) ? number(meta, 8, 4) : 4096;
	second = rest(reader->file, reader->page_size + PAGE_HEAD);
	if (age_of(second) > age_of(meta))
		meta = second;
	return age_of(meta) ? walk(reader, page_of(reader, number(meta, 16, 8)), visit)
			    : -E_FORMAT;
}

int etcd_database_read(
	const uint8_t *bytes, size_t len, struct etcd_database *ret, struct err *err)
{
	struct reader reader = {.file = {bytes, len}, .pages_left = PAGES_MAX};
	const int rc = walk_buckets(&reader, visit_bucket);

	if (rc == 0) {
		*ret = reader.found;
		return 0;
	}
	etcd_members_done(&reader.found.members);
	return rc == -ENOMEM
		       ? ERR_OOM(err)
		       : err_set(err, E_FORMAT, "it is no database of etcd, or damaged");
}

static uint64_t take_varint(struct span *message)
{
	uint64_t value = 0, byte = 0x80;

	for (unsigned int shift = 0; byte & 0x80 && shift < 64; shift += 7) {
		byte = number(*message, 0, 1);
		value |= (byte & 0x7f) << shift;
		*message = rest(*message, 1);
	}
	return value;
}

struct field {
	uint64_t value;
	struct span bytes;
};

/* A field of a protobuf message that has only numbers and bytes; all zero: it has none. */
static struct field field_of(struct span message, uint64_t wanted)
{
	while (message.len) {
		const uint64_t tag = take_varint(&message);
		struct field field = {.value = take_varint(&message)};

		if ((tag & 7) == 2) {
			field.bytes = part(message, 0, field.value);
			message = rest(message, field.value);
		}
		if (tag >> 3 == wanted)
			return field;
	}
	return (struct field){.value = 0};
}

/* The revisions come in order. Each is a KeyValue of etcd's api/mvccpb/kv.proto: field 1 is the key,
 * and field 5 the value, which a deletion lacks. */
static int visit_revision(
	struct reader *reader, struct span revision UNUSED, struct span pair)
{
	const struct span key = field_of(pair, 1).bytes, value = field_of(pair, 5).bytes;
	char head[128] = "", provider[16], name[80];

	if (!key.len)
		return 0;
	if (value.len)
		memcpy(head, value.at,
			value.len < sizeof(head) ? value.len : sizeof(head) - 1);
	str_make_printable(head);
	if (sscanf(head, ETCD_ENCRYPTED_PREFIX "%15[a-z]:v%*1[0-9]:%79[^:]", provider,
		    name) != 2) {
		(void)json_object_deln(reader->encrypted, (const char *)key.at, key.len);
		return 0;
	}
	return json_object_setn_new_nocheck(reader->encrypted, (const char *)key.at,
		       key.len, json_sprintf("%s:%s", provider, name)) < 0
		       ? -ENOMEM
		       : 0;
}

static int visit_key_bucket(struct reader *reader, struct span key, struct span value)
{
	return is(key, "key") ? walk_bucket(reader, value, visit_revision) : 0;
}

int etcd_database_encryption(const uint8_t *bytes, size_t len, struct strlist *ret)
{
	json_t *encrypted CLEANUP(json_done) = json_object();
	struct reader reader = {.file = {bytes, len},
		.pages_left = PAGES_MAX + len / 4096,
		.encrypted = encrypted};

	TRY(walk_buckets(&reader, visit_key_bucket));
	for (void *at = json_object_iter(encrypted); at;
		at = json_object_iter_next(encrypted, at))
		if (!strlist_has(ret, json_string_value(json_object_iter_value(at))))
			TRY(strlist_add(
				ret, json_string_value(json_object_iter_value(at))));
	strlist_sort(ret);
	return 0;
}

/* Field 2 is the method of a Request of v2, and such a Request in an InternalRaftRequest; no
 * request of v3 has it. An entry of another type than 0 changes the members. */
static bool is_v2(struct span entry)
{
	return !field_of(entry, 1).value &&
	       field_of(field_of(entry, 4).bytes, 2).bytes.len;
}

/* A frame has the record's length in 56 bits, and that of the padding in the 3 bits above. */
void etcd_log_read(const uint8_t *bytes, size_t len, struct etcd_log *log)
{
	struct span file = {bytes, len}, record;

	while ((record = part(file, 8, number(file, 0, 7))).len) {
		const uint64_t type = field_of(record, 1).value;
		const struct span data = field_of(record, 3).bytes;

		if (type == RECORD_SNAPSHOT && field_of(data, 1).value > log->snapshot)
			log->snapshot = field_of(data, 1).value;
		if (type == RECORD_ENTRY && is_v2(data) &&
			field_of(data, 3).value > log->v2)
			log->v2 = field_of(data, 3).value;
		file = rest(file, 8 + record.len + (number(file, 7, 1) & 7));
	}
}

/* CRC-32C, going on from sum. */
static uint32_t add_to_sum(uint32_t sum, struct span bytes)
{
	sum = ~sum;
	for (size_t i = 0; i < bytes.len; i++) {
		sum ^= bytes.at[i];
		for (int bit = 0; bit < 8; bit++)
			sum = sum >> 1 ^ (sum & 1 ? 0x82f63b78U : 0);
	}
	return ~sum;
}

/* A file begins with the sum of those before it. */
void etcd_log_find_end(const uint8_t *bytes, size_t len, struct etcd_log_end *end)
{
	struct span file = {bytes, len}, record;

	for (end->len = 0; (record = part(file, 8, number(file, 0, 7))).len;) {
		const uint64_t type = field_of(record, 1).value,
			       sum = field_of(record, 2).value;
		const struct span data = field_of(record, 3).bytes;
		const size_t frame = 8 + record.len + (number(file, 7, 1) & 7);

		if (frame > file.len ||
			(type != RECORD_SUM && add_to_sum(end->sum, data) != sum))
			return;
		if (type == RECORD_ENTRY)
			end->index = field_of(data, 3).value;
		if (type == RECORD_STATE) {
			end->term = field_of(data, 1).value;
			end->vote = field_of(data, 2).value;
			end->commit = field_of(data, 3).value;
		}
		end->sum = (uint32_t)sum;
		end->len += frame;
		file = rest(file, frame);
	}
}

/* Writes the tag of a field and a number, which is its value or its length. Returns the end. */
static uint8_t *put_field(uint8_t *at, uint8_t tag, uint64_t value)
{
	for (*at++ = tag; value > 0x7f; value >>= 7)
		*at++ = (uint8_t)(value | 0x80);
	*at++ = (uint8_t)value;
	return at;
}

int etcd_log_add_commit(const struct etcd_log_end *end, struct buf *ret)
{
	uint8_t state[33], frame[64] = {0}, *at;
	struct span data = {state, 0};
	size_t len;

	at = put_field(put_field(state, 1 << 3, end->term), 2 << 3, end->vote);
	data.len = (size_t)(put_field(at, 3 << 3, end->index) - state);
	at = put_field(frame + 8, 1 << 3, RECORD_STATE);
	at = put_field(at, 2 << 3, add_to_sum(end->sum, data));
	at = put_field(at, 3 << 3 | 2, data.len);
	memcpy(at, state, data.len);
	len = (size_t)(at - frame) - 8 + data.len;
	frame[0] = (uint8_t)len;
	frame[7] = len % 8 ? (uint8_t)(0x80 | (8 - len % 8)) : 0;
	return buf_add(ret, frame, 8 + (len + 7) / 8 * 8);
}

unsigned int etcd_version_of(const char *text)
{
	const char *tag = strchr(str_base_name(text), ':');
	unsigned int minor, patch;

	text = tag ? tag + 1 + (tag[1] == 'v') : text;
	return sscanf(text, "3.%2u.%3u", &minor, &patch) == 2 && minor < 100 &&
			       patch < 1000
		       ? ETCD_VERSION(minor, patch)
		       : 0;
}
