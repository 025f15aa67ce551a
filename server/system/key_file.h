/*
 * Reads the small text files that hold credentials: a token, a login, or an access key. They may
 * have a byte order mark, any line endings, empty lines and comment lines (typed.h).
 *
 * Each function returns NULL, or an error message that the caller frees. It starts with the path
 * and, where one is at fault, the line. It never quotes the file.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

/* Append the file's one word, or its one USER:PASSWORD, to `out`. Release that with
 * disk_secret_fini(). */
char *key_file_read_token(const char *path, struct buffer *out);
char *key_file_read_login(const char *path, struct buffer *out);

struct key_field {
    const char *name; /* NULL ends a table. */
    char **out;       /* Must point to NULL. The caller frees the value, also after an error. */
    bool is_required;
    const char *only; /* The one value of an option of Cais, which AWS's files do not have. */
};

/* Read a file in the format of ~/.aws/credentials: the lines before its first heading, and its only
 * profile or else the profile "default". */
char *key_file_read_profile(const char *path, const struct key_field *fields);
