/*
 * The filter's interface to the kernel. All calls may block.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/worker/network/filter/ruleset.h"

enum {
    MAC_TEXT_BYTES = 18,
};

/* Run commands in one transaction. `chain` and `held_fd` are as for nft_apply_within(); `chain` is
 * NULL if the commands may affect both tables. On FILTER_REFUSED the caller frees *out_problem. */
int kernel_apply(const char *chain, const struct buffer *commands, int held_fd, char **out_problem);

/* Count a table's rules and elements. The count is 0 if there is no such table. */
int kernel_table_size(const char *table, enum ruleset_family family, size_t *out);

/* Return a number that changes whenever any table in this network namespace does, or 0 if it is
 * unknown. */
uint32_t kernel_generation(void);

/* Newer kernels do not let a rule rewrite a frame within a user namespace. Return whether this
 * process is in one and br_netfilter passes bridged packets to the inet family, so that no
 * rewriting is needed. */
bool kernel_avoids_rewriting(void);

/* Return -ENODEV if there is no such interface. */
int kernel_mac(const char *interface, char out[MAC_TEXT_BYTES]);

/* List the machine's IPv4 addresses. The caller frees *out. */
int kernel_addresses(uint32_t **out, size_t *out_count);
