/* SPDX-License-Identifier: MIT */
/*
 * The API server's answers to a node that asks for its certificate: line by line what it
 * says to the request, then to each question how far it is, then to "may I".
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/certificate.h"
#include "member/worker/node_csr.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static const char *next_answer, *end_of_answers;
static uint64_t now;

static void demand(int holds)
{
	if (!holds)
		abort();
}

/* The next line as an object; one that is none is an answer that did not come. */
static int answer(json_t **ret, struct err *err)
{
	const char *line = next_answer;
	size_t left = (size_t)(end_of_answers - line);
	const char *stop = left ? memchr(line, '\n', left) : NULL;
	size_t len = stop ? (size_t)(stop - line) : left;
	struct buf body CLEANUP(buf_done) = BUF_INIT;

	next_answer = stop ? stop + 1 : end_of_answers;
	demand(buf_add(&body, line, len) == 0);
	return api_json_parse("GET '/x'", &body, ret, err);
}

int api_post(struct api *api, const char *path, const json_t *body, json_t **ret,
	struct err *err)
{
	(void)api;
	demand(path[0] == '/' && json_is_object(body));
	return answer(ret, err);
}

int api_post_early(struct api *api, const char *path, const json_t *body, json_t **ret,
	struct err *err)
{
	return api_post(api, path, body, ret, err);
}

int api_get(struct api *api, const char *path, json_t **ret, struct err *err)
{
	(void)api;
	demand(path[0] == '/');
	return answer(ret, err);
}

/* Not what is looked at here. */
int key_generate(enum key_kind kind, struct key **ret, struct err *err)
{
	(void)kind, (void)ret, (void)err;
	return 0;
}

void key_free(struct key **key)
{
	*key = NULL;
}

int certificate_request(const struct key *key, const char *common_name,
	const char *organization, struct buf *ret_pem, struct err *err)
{
	(void)key, (void)common_name, (void)organization, (void)err;
	return buf_add_str(ret_pem, "request");
}

void env_wait(struct env *env, unsigned int ms, const struct wait *wait)
{
	demand(wait->what[0] != '\0');
	env->sleep_ms(ms);
}

unsigned int env_back_off(struct env *env, struct backoff *backoff)
{
	(void)env;
	return backoff->last_ms;
}

static uint64_t now_ms(void)
{
	return now;
}

static void sleep_ms(unsigned int ms)
{
	now += ms;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	struct env env = {.now_ms = now_ms, .sleep_ms = sleep_ms};
	struct node_csr csr CLEANUP(node_csr_done) = {.key = NULL};
	struct buf pem CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;
	int rc;

	next_answer = (const char *)bytes;
	end_of_answers = next_answer + len;
	demand(node_csr_init(&csr, KEY_EC_P256, "n1", &err) == 0);
	rc = node_csr_run(&csr, &env, NULL, 20, &pem, &err);
	demand(rc == 0 || (rc < 0 && rc == err.code && err.text[0]));
	demand((rc == 0) == (pem.len > 0));
	for (const char *p = err.text; *p; p++)
		demand(*p >= 0x20 && *p <= 0x7e);
	return 0;
}
