/*
 * S12: a task that writes to a volume starts only after all other writers of that volume on its
 * worker that were told to stop have ended.
 */
#include "tests/sim/check_internal.h"

/* A task that was started. */
struct writer {
    uint64_t volume;
    uint32_t node;
    bool told_to_stop;
};

struct succession {
    struct checker checker;
    struct idmap writers; /* struct writer, by id. */
};

static void init(struct checker *checker)
{
    ((struct succession *)checker)->writers.size = sizeof(struct writer);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct succession *)checker)->writers);
}

static bool runs(const struct succession *s, struct fact_id id)
{
    const struct seen_run *run = idmap_find(&check_picture(&s->checker)->runs, id);

    return run && run->live;
}

static void on_begun(struct succession *s, const struct fact *fact)
{
    struct writer *writer;

    for (size_t i = 0; i < s->writers.count; i++) {
        struct fact_id id;

        writer = idmap_at(&s->writers, i, &id);
        if (writer->told_to_stop && writer->volume == fact->run.volume &&
            writer->node == fact->node && runs(s, id))
            check_fail(&s->checker,
                       "task " ID_FORMAT " is begun on w%u, where " ID_FORMAT
                       ", which was told to stop, writes to its volume",
                       ID_ARGS(fact->run.id), fact->node, ID_ARGS(id));
    }
    writer = idmap_find_or_add(&s->writers, fact->run.id);
    *writer = (struct writer){.volume = fact->run.volume, .node = fact->node};
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct succession *s = (struct succession *)checker;
    struct writer *writer = idmap_find(&s->writers, fact->run.id);

    if (fact->kind == FACT_BEGUN && fact->run.volume)
        on_begun(s, fact);
    else if (fact->kind == FACT_TOLD && writer)
        writer->told_to_stop = true;
}

const struct checker_type check_succession = {
    .name = "S12",
    .size = sizeof(struct succession),
    .kinds = FACT_BIT(FACT_BEGUN) | FACT_BIT(FACT_TOLD),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
