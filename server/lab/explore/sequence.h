/*
 * A sequence of faults: draws it, and writes it as the statements of a scenario. Pure.
 */
#pragma once

#include "server/base/bytes.h"
#include "server/base/rng.h"
#include "server/lab/explore/catalog.h"

/* Short enough that shrinking can try every subset. */
enum { SEQUENCE_MAX = 4 };

enum { SEQUENCE_STRIKES = 3 };

struct sequence {
    struct sequence_item {
        struct catalog_fault *fault;
        unsigned seconds;
        bool overlaps;    /* It is healed together with the next fault. */
        bool is_repeated; /* It is injected and healed SEQUENCE_STRIKES times in a row. */
    } items[SEQUENCE_MAX];
    size_t count;
    unsigned idle_seconds; /* How long a sequence without faults waits. */
};

/* Draw from the faults that are covered least. The result is empty if all are refused. */
struct sequence sequence_draw(struct catalog *catalog, struct rng *rng);

/* Return the items whose bits are set in `mask`. With none, the result waits about as long as
 * `sequence` would take. */
struct sequence sequence_subset(const struct sequence *sequence, unsigned mask);

/* Append the statements, one per line. `recovery` is the lines that wait for the services after a
 * fault. out_lines gets the number of lines before each fault's first. */
void sequence_write(const struct sequence *sequence, const char *recovery, struct buffer *out,
                    size_t out_lines[SEQUENCE_MAX]);

/* Return a line such as "delay db 100ms + kill one of db, deploy web". The caller frees it. */
char *sequence_describe(const struct sequence *sequence);
