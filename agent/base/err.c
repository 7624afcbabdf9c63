/* SPDX-License-Identifier: MIT */
#include "base/err.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/str.h"

struct code_row {
	int code;
	enum err_class class;
	const char *name;
};

#define ROW(code, class)                                                                 \
	{                                                                                \
		code, ERR_CLASS_##class, #code                                           \
	}
#define OWN_ROW(code, class) ROW(code, class),

/* Of the errno values only those that an operator may meet. */
static const struct code_row codes[] = {
	ERR_CODES(OWN_ROW) ROW(EINTR, RETRY),
	ROW(EAGAIN, RETRY),
	ROW(EBUSY, RETRY),
	ROW(ENOMEM, RETRY),
	ROW(ENFILE, RETRY),
	ROW(EMFILE, RETRY),
	ROW(ETIMEDOUT, RETRY),
	ROW(ENETDOWN, RETRY),
	ROW(ENETUNREACH, RETRY),
	ROW(EHOSTUNREACH, RETRY),
	ROW(ECONNREFUSED, RETRY),
	ROW(ECONNRESET, RETRY),
	ROW(ENOENT, OPERATOR),
	ROW(EACCES, OPERATOR),
	ROW(EPERM, OPERATOR),
	ROW(EEXIST, OPERATOR),
	ROW(ENOTDIR, OPERATOR),
	ROW(EISDIR, OPERATOR),
	ROW(EINVAL, OPERATOR),
	ROW(EIO, OPERATOR),
	ROW(ENOSPC, OPERATOR),
	ROW(EROFS, OPERATOR),
	ROW(ELOOP, OPERATOR),
	ROW(EXDEV, OPERATOR),
	ROW(ENODEV, OPERATOR),
	ROW(ENXIO, OPERATOR),
	ROW(EFBIG, OPERATOR),
};

static const struct code_row *code_find(int code)
{
	int positive = code < 0 ? -code : code;

	for (size_t i = 0; i < ARRAY_LEN(codes); i++)
		if (codes[i].code == positive)
			return &codes[i];
	return NULL;
}

static PRINTF(3, 0) void set_error(
	struct err *err, int code, const char *fmt, va_list args)
{
	if (!err)
		return;
	err->code = -code;
	(void)str_show_args(err->text, sizeof(err->text), fmt, args);
}

static void add_text(struct err *err, const char *text)
{
	size_t len = strlen(err->text);
	char more[ERR_TEXT_MAX + 2];

	(void)snprintf(more, sizeof(more), ": %s", text);
	(void)str_show(err->text + len, sizeof(err->text) - len, more);
}

int err_set(struct err *err, int code, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	set_error(err, code, fmt, args);
	va_end(args);
	return -code;
}

int err_errno(struct err *err, int code, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	set_error(err, code, fmt, args);
	va_end(args);
	if (err)
		add_text(err, strerror(code));
	return -code;
}

int err_wrap(struct err *err, const char *fmt, ...)
{
	struct err inner;
	va_list args;

	if (!err)
		return -E_BUG;
	inner = *err;
	va_start(args, fmt);
	set_error(err, -inner.code, fmt, args);
	va_end(args);
	add_text(err, inner.text);
	return err->code;
}

enum err_class err_class(int code)
{
	const struct code_row *row = code_find(code);

	return row ? row->class : ERR_CLASS_OPERATOR;
}

const char *err_name(int code)
{
	const struct code_row *row = code_find(code);

	return row ? row->name : "errno";
}

int err_exit_status(int code)
{
	if (code == 0)
		return 0;
	switch (err_class(code)) {
	case ERR_CLASS_RETRY:
		return 3;
	case ERR_CLASS_USAGE:
		return 2;
	case ERR_CLASS_BUG:
		return 4;
	case ERR_CLASS_OPERATOR:
	case ERR_CLASS_CHECK:
		return 1;
	}
	return 4;
}
