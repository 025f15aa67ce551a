/*
 * What a volume is tied to: the services that use it, the other volumes of their tasks, and, for a
 * member's volume, the other members.
 */
#pragma once

#include "server/api/volumes/sites.h"

/* Distinct seqs, in the order in which they were found. */
struct seq_set {
    uint64_t *items;
    size_t count;
};

bool seq_set_has(const struct seq_set *set, uint64_t seq);
void seq_set_add(struct seq_set *set, uint64_t seq);
void seq_set_fini(struct seq_set *set);

static inline void seq_set_fini_scoped(struct seq_set *set)
{
    seq_set_fini(set);
}

struct job_ties {
    struct seq_set services;   /* The ACTIVE services that use it now, or used a copy last. */
    struct seq_set companions; /* The workers that have their tasks' other volumes. */
    struct seq_set holding;    /* The volumes that hold the same tasks, by their seqs. */
    struct seq_set members;    /* The workers that have the other members' volumes. */
};

/* Add to *out. Call job_ties_fini() also after a failure. */
int job_ties_read(struct txn *txn, const struct sites *sites, struct job_ties *out);
void job_ties_fini(struct job_ties *ties);

static inline void job_ties_fini_scoped(struct job_ties *ties)
{
    job_ties_fini(ties);
}
