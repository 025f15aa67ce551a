/*
 * The folders in which nodes store the keys that they generate, from the best to the worst:
 *
 *   /etc/cais/keys      for nodes of `cais setup`; sealed with the TPM, if systemd can use one
 *   DIR/../.cais-keys   for other nodes
 *   DIR/keys            if DIR is a mount point, such as a container's volume, whose parent may not
 *                       last, or if the parent is not writable
 *
 * A file is looked up in all three, so a directory can be renamed, or copied within its parent.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum key_folder { KEY_FOLDER_MACHINE, KEY_FOLDER_BESIDE, KEY_FOLDER_INSIDE, KEY_FOLDER_COUNT };

/* The caller frees the result. */
char *key_folder_path(const char *dir, enum key_folder folder);

/* Return the name of a manager's copy of the recovery key, which the caller frees. */
#define KEY_FOLDER_RECOVERY "recovery-"
char *key_folder_recovery_name(uint64_t manager_id);

/* Return the folder that has this file, or KEY_FOLDER_COUNT. */
enum key_folder key_folder_find(const char *dir, const char *name);

/* Durably store a generated secret in the best folder that the node in `dir` can use. May block for
 * seconds. */
int key_folder_write(const char *dir, bool is_set_up, const char *name, struct bytes secret);

/* Read a stored secret, and unseal it if necessary. Return NULL, or an error message that the
 * caller frees. Release `out` with disk_secret_fini(). */
char *key_folder_read(const char *dir, enum key_folder folder, const char *name,
                      struct buffer *out);

/* Overwrite and remove the file in `first` and all worse folders. It need not exist. */
int key_folder_erase(const char *dir, enum key_folder first, const char *name);
