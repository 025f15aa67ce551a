#include "server/lab/explore/sequence.h"

#include <limits.h>

#include "server/base/mem.h"

/* A stable service's program may still be starting, and the load has to reach it again. */
enum { SETTLE_SECONDS = 1 };

/* The first outlasts a worker's timeout, and the second a load balancer's health checks. */
static const unsigned durations[] = {5, 12, 1};

static bool contains(const struct sequence *sequence, const struct catalog_fault *fault)
{
    for (size_t i = 0; i < sequence->count; i++)
        if (sequence->items[i].fault == fault)
            return true;
    return false;
}

/* A fault whose first draw showed nothing gets its second before those of a later order. */
static unsigned rank_of(const struct catalog_fault *fault, const struct sequence *sequence)
{
    if (fault->passes == 0 && fault->draws < 2 && !contains(sequence, fault))
        return 2 * fault->order + fault->draws;
    return 2 * (CATALOG_RARE + fault->draws) + (fault->passes > 0);
}

static struct catalog_fault *draw_fault(struct catalog *catalog, const struct sequence *sequence,
                                        struct rng *rng)
{
    struct catalog_fault *chosen = NULL;
    unsigned best = UINT_MAX, ties = 0;

    for (size_t i = 0; i < catalog->count; i++) {
        struct catalog_fault *fault = &catalog->faults[i];
        unsigned rank = rank_of(fault, sequence);

        if (fault->refusal || rank > best)
            continue;
        ties = rank < best ? 1 : ties + 1;
        best = rank;
        if (rng_below(rng, ties) == 0)
            chosen = fault;
    }
    return chosen;
}

/* A fault is first tried alone and for the usual time. Once it has been survived, it overlaps
 * the next and takes the other times in turn. */
struct sequence sequence_draw(struct catalog *catalog, struct rng *rng)
{
    struct sequence sequence = {0};
    struct catalog_fault *fault;

    while (sequence.count < SEQUENCE_MAX && (fault = draw_fault(catalog, &sequence, rng))) {
        size_t duration =
            fault->passes > 0 ? fault->draws % (sizeof durations / sizeof *durations) : 0;

        fault->draws++;
        sequence.items[sequence.count++] = (struct sequence_item){
            .fault = fault,
            .seconds = fault->effect == CATALOG_ONCE ? SETTLE_SECONDS : durations[duration],
            .overlaps = fault->passes > 0 && fault->effect == CATALOG_DEGRADES,
            .is_repeated = fault->is_timed,
        };
    }
    return sequence;
}

static unsigned strikes_of(const struct sequence_item *item)
{
    return item->is_repeated ? SEQUENCE_STRIKES : 1;
}

struct sequence sequence_subset(const struct sequence *sequence, unsigned mask)
{
    struct sequence subset = {0};

    for (size_t i = 0; i < sequence->count; i++) {
        subset.idle_seconds +=
            strikes_of(&sequence->items[i]) * (sequence->items[i].seconds + SETTLE_SECONDS);
        if (mask >> i & 1)
            subset.items[subset.count++] = sequence->items[i];
    }
    return subset;
}

/* The lab refuses a fault that is already active. */
static bool overlaps_next(const struct sequence *sequence, size_t index)
{
    bool overlaps = sequence->items[index].overlaps && index + 1 < sequence->count;

    for (size_t i = 0; overlaps && i <= index; i++)
        overlaps = sequence->items[i].fault != sequence->items[index + 1].fault;
    return overlaps;
}

static size_t count_lines(const char *text)
{
    size_t count = 0;

    for (; *text; text++)
        count += *text == '\n';
    return count;
}

void sequence_write(const struct sequence *sequence, const char *recovery, struct buffer *out,
                    size_t out_lines[SEQUENCE_MAX])
{
    size_t start = out->len;
    bool needs_heal = false;

    buffer_append_format(out, "%swait %us\n", recovery,
                         SETTLE_SECONDS + (sequence->count == 0 ? sequence->idle_seconds : 0));
    for (size_t i = 0; i < sequence->count; i++) {
        const struct sequence_item *item = &sequence->items[i];

        out_lines[i] = count_lines(buffer_text(out) + start);
        for (unsigned strike = 0; strike < strikes_of(item); strike++) {
            buffer_append_format(out, "%s\nwait %us\n", item->fault->statement, item->seconds);
            needs_heal |= item->fault->effect != CATALOG_ONCE;
            if (overlaps_next(sequence, i))
                break;
            buffer_append_format(out, "%s%swait %us\n", needs_heal ? "heal\n" : "", recovery,
                                 SETTLE_SECONDS);
            needs_heal = false;
        }
    }
}

char *sequence_describe(const struct sequence *sequence)
{
    scope(buffer_fini) struct buffer text = {0};

    for (size_t i = 0; i < sequence->count; i++) {
        const struct sequence_item *item = &sequence->items[i];

        if (i > 0)
            buffer_append_text(&text, overlaps_next(sequence, i - 1) ? " + " : ", ");
        buffer_append_text(&text, item->fault->statement);
        if (item->fault->effect != CATALOG_ONCE && !overlaps_next(sequence, i))
            buffer_append_format(&text, " for %us", item->seconds);
        if (item->is_repeated)
            buffer_append_format(&text, " (%d times)", SEQUENCE_STRIKES);
    }
    return mem_string(sequence->count > 0 ? buffer_text(&text) : "no faults");
}
