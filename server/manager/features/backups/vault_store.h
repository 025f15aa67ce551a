/*
 * The vault has restic repositories on the managers' disks (docs/dev/rds.md#the-vault). This is one
 * manager's part of it: DIR/vault/FOLDER/NAME.
 *
 * A name is "config", or the SHA-256 of the file, which restic has encrypted. A file gets its name
 * only when it is complete and durable. A deleted one leaves a *tombstone*. Of the two, the higher
 * *stamp* counts, and the file if they are equal.
 *
 * The store has no state in memory, and any thread may use it.
 */
#pragma once

#include "proto/vault.pb-c.h"
#include "server/consensus/members/peer_query.h"
#include "server/encryption/file_keys.h"

#define VAULT_CONFIG    "config"
#define VAULT_SEPARATOR '+' /* A folder's name has this in place of each slash of its path. */

enum { VAULT_PART_BYTES = 512 << 10, VAULT_FILE_BYTES = 1 << 30 };

bool vault_folder_is_valid(const char *folder);
bool vault_name_is_valid(const char *name);

/* Execute a request on this manager. Fails with -ENOSPC if the vault is full. */
int vault_execute(const char *manager_dir, const Vault__VaultRequest *request,
                  Vault__VaultResponse *response);

/* As component.handle_query. */
int vault_query_handle(const char *manager_dir, const struct file_keys *keys, uint64_t self,
                       const struct peer_query *query, struct buffer *out);

/* Return whether this manager has a vault that accepts no more data. */
bool vault_is_full(const char *manager_dir);

/* Remove a tombstone that no manager needs any more. */
void vault_drop_tombstone(const char *manager_dir, const char *folder, const char *name);

/* Remove all files of the folder, or its incomplete ones if it has not changed for an hour. Then
 * remove the folder if it is empty. */
void vault_tidy(const char *manager_dir, const char *folder, bool removes_all, uint64_t wall_ms);
