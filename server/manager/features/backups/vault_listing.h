/*
 * Combines the managers' responses to a request of the vault (vault_store.h).
 */
#pragma once

#include "server/consensus/members/inquiries.h"
#include "server/manager/features/backups/vault_store.h"

/* What all managers that have responded know of one name. */
struct vault_file {
    const Vault__Entry *entry; /* The one that counts. */
    /* Those that have the file, also if a tombstone elsewhere outranks it. */
    uint64_t holders[LIMIT_MANAGERS];
    size_t holder_count;
    uint64_t stamp_sum; /* Over all entries. */
};

struct vault_listing {
    Vault__VaultResponse *responses[LIMIT_MANAGERS];
    size_t response_count, full_count, manager_count;
    struct vault_file *files; /* Sorted by name. */
    size_t file_count;
};

/* Replace the contents of `listing`, which starts zeroed. */
void vault_listing_read(struct vault_listing *listing, const struct inquiry *inquiry);
void vault_listing_fini(struct vault_listing *listing);

/* Return whether a majority of the managers has executed the request. */
static inline bool vault_has_majority(const struct vault_listing *listing)
{
    return listing->response_count - listing->full_count > listing->manager_count / 2;
}

bool vault_file_is_on(const struct vault_file *file, uint64_t manager);

/* Copies the strings. The caller frees the result. */
Vault__VaultRequest *vault_request_new(Vault__Action action, const char *folder, const char *name);
