/* SPDX-License-Identifier: MIT */
/*
 * Sections are of the TPM 2.0 Library, part 3: CreatePrimary 24.1, ECDH_ZGen 14.5,
 * FlushContext 28.4. A child speaks to the TPM: the kernel lets a write to the device, and
 * also the close after it, wait for as long as a broken TPM may take, up to five minutes
 * (drivers/char/tpm/tpm2-cmd.c, tpm2_calc_ordinal_duration()).
 */
#include "host/tpm.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/be.h"
#include "base/fs.h"
#include "base/proc.h"

#define TPM_DEVICE "dev/tpmrm0"
#define COORDINATE_LEN 32U
#define HEADER_LEN 10U
/* A handle, and the sizes of the parameters and of the public area. */
#define PRIMARY_HEAD_LEN 10U
/* The public area up to the point: type, name algorithm, attributes, policy, parameters. */
#define PUBLIC_HEAD_LEN 18U

/* An authorization by the empty password: size, handle, nonce, attributes, password. */
#define EMPTY_PASSWORD 0x00, 0x00, 0x00, 0x09, 0x40, 0x00, 0x00, 0x09, 0, 0, 0, 0, 0

/* In the endorsement hierarchy, whose seed survives TPM2_Clear. Attributes: fixedTPM,
 * fixedParent, sensitiveDataOrigin, userWithAuth, noDA, decrypt. Each byte counts: another
 * template is another key. */
static const uint8_t create_primary[] = {0x80, 0x02, 0, 0, 0, 0, 0x00, 0x00, 0x01, 0x31,
	0x40, 0x00, 0x00, 0x0b, EMPTY_PASSWORD, /* */
	0, 4, 0, 0, 0, 0, /* neither password nor data of the caller's */
	0, 22, 0x00, 0x23, 0x00, 0x0b, 0x00, 0x02, 0x04, 0x72, 0, 0, /* ECC, SHA-256 */
	0x00, 0x10, 0x00, 0x10, 0x00, 0x03, 0x00, 0x10, 0, 0, 0,
	0, /* P-256, any scheme */
	0, 0, 0, 0, 0, 0};
/* The point follows: its size, x and y. */
static const uint8_t ecdh_zgen[] = {0x80, 0x02, 0, 0, 0, 0, 0x00, 0x00, 0x01, 0x54, 0, 0,
	0, 0, EMPTY_PASSWORD, 0, 2 * (2 + COORDINATE_LEN)};
static const uint8_t flush_context[] = {
	0x80, 0x01, 0, 0, 0, 0, 0x00, 0x00, 0x01, 0x65, 0, 0, 0, 0};

/* What the child tells its parent. */
struct outcome {
	int code;          /* errno, 0 */
	uint32_t response; /* of the TPM, 0 */
	struct hpke_recipient key;
};

struct answer {
	uint8_t bytes[4096];
	size_t len;
	size_t at; /* what is read up to here */
};

/* One command of less than 256 bytes and its answer. False: outcome says why. */
static bool run(
	int fd, uint8_t *command, size_t len, struct answer *ret, struct outcome *outcome)
{
	ssize_t got;

	command[5] = (uint8_t)len;
	got = write(fd, command, len);
	if (got == (ssize_t)len)
		got = read(fd, ret->bytes, sizeof(ret->bytes));
	if (got < (ssize_t)HEADER_LEN) {
		outcome->code = got < 0 ? errno : EIO;
		return false;
	}
	ret->len = (size_t)got;
	ret->at = HEADER_LEN;
	outcome->response = be_read32(ret->bytes + 6);
	return outcome->response == 0;
}

/* A coordinate behind its size; some TPMs leave leading zeros out. */
static bool take_coordinate(struct answer *answer, uint8_t ret[COORDINATE_LEN])
{
	const uint8_t *size = answer->bytes + answer->at;
	size_t len = answer->at + 2 <= answer->len ? be_read16(size) : 0;

	answer->at += 2;
	if (!len || len > COORDINATE_LEN || answer->at + len > answer->len)
		return false;
	memset(ret, 0, COORDINATE_LEN);
	memcpy(ret + COORDINATE_LEN - len, answer->bytes + answer->at, len);
	answer->at += len;
	return true;
}

/* Makes the key; its handle comes into handle[4]. */
static bool create(int fd, uint8_t *handle, struct outcome *outcome)
{
	uint8_t command[sizeof(create_primary)];
	struct answer answer;

	memcpy(command, create_primary, sizeof(command));
	if (!run(fd, command, sizeof(command), &answer, outcome))
		return false;
	memcpy(handle, answer.bytes + HEADER_LEN, 4);
	answer.at += PRIMARY_HEAD_LEN + PUBLIC_HEAD_LEN;
	outcome->key.public[0] = 4; /* uncompressed */
	if (take_coordinate(&answer, outcome->key.public + 1) &&
		take_coordinate(&answer, outcome->key.public + 1 + COORDINATE_LEN))
		return true;
	outcome->code = EBADMSG;
	return false;
}

static bool agree(
	int fd, const uint8_t *handle, const uint8_t *peer, struct outcome *outcome)
{
	uint8_t command[sizeof(ecdh_zgen) + 2 * (2 + COORDINATE_LEN)] = {0};
	uint8_t *point = command + sizeof(ecdh_zgen);
	struct answer answer;

	memcpy(command, ecdh_zgen, sizeof(ecdh_zgen));
	memcpy(command + HEADER_LEN, handle, 4);
	for (size_t i = 0; i < 2; i++, point += 2 + COORDINATE_LEN) {
		point[1] = COORDINATE_LEN;
		memcpy(point + 2, peer + 1 + i * COORDINATE_LEN, COORDINATE_LEN);
	}
	if (!run(fd, command, sizeof(command), &answer, outcome))
		return false;
	answer.at += 4 + 2; /* the sizes of the parameters and of the point */
	if (take_coordinate(&answer, outcome->key.agreed))
		return true;
	outcome->code = EBADMSG;
	return false;
}

/* peer NULL: only the public half is wanted. */
static void ask(const struct env *env, const uint8_t *peer, struct outcome *outcome)
{
	const struct open_how how = {.flags = O_RDWR | O_CLOEXEC | O_NOCTTY};
	int fd CLEANUP(fd_close) = env->sys->open_write(env->run_fd, TPM_DEVICE, &how);
	uint8_t command[sizeof(flush_context)];
	struct outcome flushed;
	struct answer answer;

	if (fd < 0) {
		outcome->code = errno;
		return;
	}
	memcpy(command, flush_context, sizeof(command));
	if (!create(fd, command + HEADER_LEN, outcome))
		return;
	if (peer)
		(void)agree(fd, command + HEADER_LEN, peer, outcome);
	(void)run(fd, command, sizeof(command), &answer, &flushed);
}

/* What the child gets to do. */
struct task {
	const struct env *env;
	const uint8_t *peer;
	int fd; /* gets the outcome */
};

static int run_task(void *context)
{
	const struct task *task = context;
	struct outcome outcome = {.code = 0};

	ask(task->env, task->peer, &outcome);
	return write(task->fd, &outcome, sizeof(outcome)) != sizeof(outcome);
}

/* 0 when the child has answered in time. One that the TPM holds is left behind: it ends
 * when the kernel lets it. */
static int await(pid_t pid, int fd, unsigned int timeout_ms, struct outcome *ret)
{
	struct pollfd answer = {.fd = fd, .events = POLLIN};
	bool done = poll(&answer, 1, (int)timeout_ms) == 1 &&
		    read(fd, ret, sizeof(*ret)) == (ssize_t)sizeof(*ret);

	(void)kill(pid, SIGKILL);
	(void)waitpid(pid, NULL, done ? 0 : WNOHANG);
	return done ? 0 : -ETIMEDOUT;
}

int tpm_key(struct env *env, unsigned int timeout_ms, const uint8_t peer[HPKE_PUBLIC_LEN],
	struct hpke_recipient *ret, struct err *err)
{
	struct outcome outcome;
	struct stat status;
	int ends[2];
	pid_t pid;
	int rc;

	if (fs_stat(env->run_fd, TPM_DEVICE, false, &status) < 0)
		return err_set(
			err, ENOENT, "this machine has no TPM 2.0 (/" TPM_DEVICE ")");
	if (pipe2(ends, O_CLOEXEC) < 0)
		return err_errno(err, errno, "ask the TPM");
	pid = proc_fork(env->sys, run_task, &(struct task){env, peer, ends[1]});
	fd_close(&ends[1]);
	rc = pid < 0 ? pid : await(pid, ends[0], timeout_ms, &outcome);
	fd_close(&ends[0]);
	if (rc == -ETIMEDOUT)
		return err_set(err, E_TIMEOUT, "the TPM does not answer");
	if (rc < 0)
		return err_errno(err, -rc, "ask the TPM");
	if (outcome.code)
		return err_errno(err, outcome.code, "ask the TPM");
	if (outcome.response)
		return err_set(err, E_UNSUPPORTED,
			"the TPM refuses to make a key: response code 0x%x",
			outcome.response);
	if (!hpke_key_is_public(outcome.key.public))
		return err_set(err, E_UNSUPPORTED, "the TPM's key is none on P-256");
	*ret = outcome.key;
	explicit_bzero(&outcome, sizeof(outcome));
	return 0;
}
