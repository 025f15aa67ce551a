/*
 * The secret that a node generates for its directory if the operator supplies none. It is stored in
 * a key folder (key_folder.h), under a random name that the file DIR/key-name holds.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"
#include "storage/env/disk_key.h"

/* Return whether the directory names a key. */
bool own_key_exists(const char *dir);

/* Return whether a copy of the directory includes its key. */
bool own_key_is_inside(const char *dir);

/* Release `out` with disk_secret_fini(), here and after own_key_read(). */
int own_key_generate(struct buffer *out);

/* Durably store the directory's new secret. `is_set_up` is as in struct disk_options. */
int own_key_save(const char *dir, bool is_set_up, struct bytes secret);

/* Move the secret to the machine's folder, for a directory that `cais setup` has taken over. */
int own_key_adopt(const char *dir, struct bytes secret);

/* Return NULL, or an error message that the caller frees. */
char *own_key_read(const char *dir, struct buffer *out);

/* Open the directory's key with its own secret, for a program other than its node. *out stays NULL
 * if there is none. Return NULL, or an error message. The caller frees both. */
char *own_key_open(const char *dir, struct disk_key **out);

int own_key_erase(const char *dir); /* There need not be one. */
