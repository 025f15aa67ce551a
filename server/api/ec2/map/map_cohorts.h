/*
 * The members of the network map in memory, by attachment and in the order in which they joined.
 * What a cohort has gained and lost since any change is the tail of an array.
 */
#pragma once

#include <stdbool.h>

#include "proto/network.pb-c.h"

struct cohort {
    uint64_t digest;
    /* NULL if all members had left before they were read. Then any scope may have had them. */
    Network__Attachment *attachment;
    uint64_t *keys; /* Those that select it. */
    size_t key_count;

    /* The members, and the numbers of the changes that added them. */
    uint64_t *seqs, *numbers;
    uint32_t *addresses;
    size_t count;

    /* Former members, and the numbers of the changes that removed them. The last `unswept_count`
     * are still in the arrays above. */
    uint64_t *gone_seqs, *gone_numbers;
    size_t gone_count, unswept_count;

    uint64_t changed_number;
};

/* Cohorts, sorted by a number that several may share. */
struct cohort_list {
    uint64_t *keys;
    struct cohort **items;
    size_t count;
};

/* Initialize to all zeroes. */
struct cohorts {
    struct cohort_list by_digest, by_key;
};

void cohorts_fini(struct cohorts *cohorts);

/* Return the cohort with this digest, adding it if it is missing. */
struct cohort *cohorts_get(struct cohorts *cohorts, uint64_t digest);

/* Set the attachment of a cohort that has none. Copies `attachment`. */
void cohorts_describe(struct cohorts *cohorts, struct cohort *cohort,
                      const Network__Attachment *attachment);

/* The key that selects the cohorts without an attachment. */
enum { COHORT_UNKNOWN_KEY = 0 };

/* Return the cohorts that a key selects. The result is valid until `cohorts` changes. */
struct cohort_list cohorts_of_key(const struct cohorts *cohorts, uint64_t key);

/* Forget the removals up to this change, and the cohorts of which nothing remains. */
void cohorts_forget(struct cohorts *cohorts, uint64_t number);

/* Removals must come in the order of their numbers. So must additions, or cohort_sort() follows. */
void cohort_add(struct cohort *cohort, uint64_t seq, uint32_t address, uint64_t number);
void cohort_remove(struct cohort *cohort, uint64_t seq, uint64_t number);
void cohort_sort(struct cohort *cohort);

/* Drop the former members from the arrays of members. */
void cohort_sweep(struct cohort *cohort);
