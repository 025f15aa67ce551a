/*
 * Changes nftables tables by running nft, and reads them through netlink, in this thread's network
 * namespace. Calls block.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

#define NFT_PROGRAM "/usr/sbin/nft"

enum {
    NFT_TIMEOUT_MS = 20000,
};

enum nft_outcome {
    NFT_REFUSED = 1, /* *out_problem is the reason. */
};

/* Run commands in one transaction. nft inherits `held_fd`, unless it is 0 (program.h). On
 * NFT_REFUSED the caller frees *out_problem. */
int nft_apply(const struct buffer *commands, int held_fd, char **out_problem);

/* Like nft_apply(), for commands that all affect one table; its cost does not grow with the number
 * of other tables. `chain` is any chain that the table has afterwards, as "inet TABLE CHAIN". */
int nft_apply_within(const char *chain, const struct buffer *commands, int held_fd,
                     char **out_problem);

/* Return whether the table exists. `family` is NFPROTO_INET or similar. Fast enough for the agent's
 * loop. */
bool nft_has_table(uint8_t family, const char *table);

/* Count a table's rules and the elements of its named sets. The count is 0 if there is no such
 * table. */
int nft_table_size(uint8_t family, const char *table, size_t *out);
