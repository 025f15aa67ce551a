/*
 * The operator's secret for disk encryption: a passphrase or key, read from a file or from a
 * command's output. A trailing newline is stripped.
 */
#pragma once

#include "server/base/bytes.h"

enum {
    DISK_SECRET_MIN = 8, /* In bytes. */
    DISK_SECRET_MAX = 4096,
};

/* Read the secret from `file`, or if that is NULL, run `command` with /bin/sh and wait for it to
 * exit. Return NULL, or an error message that starts with the file or command and that the caller
 * frees. Release `out` with disk_secret_fini(). */
char *disk_secret_read(const char *file, const char *command, struct buffer *out);

/* Like disk_secret_read(), but give up and kill the command when the descriptor `stop` becomes
 * readable. */
char *disk_secret_await(const char *file, const char *command, int stop, struct buffer *out);

void disk_secret_fini(struct buffer *secret); /* Wipes the secret. */

static inline void disk_secret_fini_scoped(struct buffer *secret)
{
    disk_secret_fini(secret);
}
