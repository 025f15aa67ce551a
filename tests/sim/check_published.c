/*
 * S15: each accepted event, schedule run and alarm state change is published to its topic exactly
 * once, in its source's order.
 */
#include <stdlib.h>

#include "server/base/mem.h"
#include "tests/sim/check_internal.h"

/* What one source has emitted, oldest first. */
struct emitted {
    uint64_t *values;
    size_t count, published_count;
};

struct published {
    struct checker checker;
    struct emitted sources[SOURCES];
};

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct emitted *from = &((struct published *)checker)->sources[fact->output.source % SOURCES];
    const char *name = fact_source_name(fact->output.source);
    const uint64_t value = fact->output.value;

    if (fact->kind == FACT_EMITTED) {
        from->values = mem_resize(from->values, from->count + 1, sizeof *from->values);
        from->values[from->count++] = value;
    } else if (from->published_count == from->count) {
        check_fail(checker, "%s %" PRIu64 " is published again, or was never emitted", name, value);
    } else if (from->values[from->published_count] != value) {
        check_fail(checker, "%s %" PRIu64 " is published, but %" PRIu64 " is next", name, value,
                   from->values[from->published_count]);
    } else {
        from->published_count++;
    }
}

static void fini(struct checker *checker)
{
    for (size_t i = 0; i < SOURCES; i++)
        free(((struct published *)checker)->sources[i].values);
}

const struct checker_type check_published = {
    .name = "S15",
    .size = sizeof(struct published),
    .kinds = FACT_BIT(FACT_EMITTED) | FACT_BIT(FACT_PUBLISHED),
    .on_fact = on_fact,
    .fini = fini,
};
