/*
 * S19: a version of the network map has the same contents in the tables of every leader and in
 * every worker's copy. So no change is missing from the journal, and updates add up to the whole
 * map. A part of the map is reported together with the tasks outside its scope.
 *
 * L10: the copy of each running worker reaches the leader's version.
 */
#include "tests/sim/check_internal.h"

struct version {
    uint64_t hash;
    uint64_t seen_us; /* When it was first seen. */
};

struct copy {
    bool is_up;
    uint64_t version;
};

struct maps {
    struct checker checker;
    struct idmap versions; /* struct version, by number. */
    struct idmap copies;   /* struct copy, by worker number. */
};

static void check_contents(struct maps *c, const struct fact *fact)
{
    const struct fact_id id = id_of_number(fact->map.version);
    const struct version *version = idmap_find(&c->versions, id);

    if (!version)
        *(struct version *)idmap_find_or_add(&c->versions, id) =
            (struct version){fact->map.hash, fact->at_us};
    else if (version->hash != fact->map.hash)
        check_fail(
            &c->checker,
            "version %" PRIu64 " of the map on %c%u differs from that seen at %" PRIu64 " us",
            fact->map.version, fact->kind == FACT_MAP ? 'm' : 'w', fact->node, version->seen_us);
}

static struct copy *copy_of(struct maps *c, const struct fact *fact)
{
    return idmap_find_or_add(&c->copies, id_of_number(fact->node));
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct maps *c = (struct maps *)checker;

    if (fact->kind == FACT_AGENT || fact->kind == FACT_GONE)
        copy_of(c, fact)->is_up = fact->kind == FACT_AGENT;
    else
        check_contents(c, fact);
    if (fact->kind == FACT_MAP_COPY)
        copy_of(c, fact)->version = fact->map.version;
}

/* Return the newest version that all workers have had time to fetch. */
static uint64_t due_version(const struct maps *c)
{
    uint64_t newest = 0;

    for (size_t i = 0; i < c->versions.count; i++) {
        struct fact_id id;
        const struct version *version = idmap_at(&c->versions, i, &id);

        if (id.low > newest && check_is_older(&c->checker, version->seen_us, FACT_MAP_DELAY_MS))
            newest = id.low;
    }
    return newest;
}

static void finish(struct checker *checker)
{
    const struct maps *c = (struct maps *)checker;
    const uint64_t due = due_version(c);

    if (!check_is_quiet_for(checker, check_configuration(checker)->desired_ms))
        return;
    for (size_t i = 0; i < c->copies.count; i++) {
        struct fact_id worker;
        const struct copy *copy = idmap_at(&c->copies, i, &worker);

        if (copy->is_up && copy->version < due)
            check_fail(checker, "w%" PRIu64 " has version %" PRIu64 " of the map, not %" PRIu64,
                       worker.low, copy->version, due);
    }
}

static void init(struct checker *checker)
{
    ((struct maps *)checker)->versions.size = sizeof(struct version);
    ((struct maps *)checker)->copies.size = sizeof(struct copy);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct maps *)checker)->versions);
    idmap_fini(&((struct maps *)checker)->copies);
}

const struct checker_type check_map_copies = {
    .name = "S19",
    .finish_name = "L10",
    .size = sizeof(struct maps),
    .kinds =
        FACT_BIT(FACT_MAP) | FACT_BIT(FACT_MAP_COPY) | FACT_BIT(FACT_AGENT) | FACT_BIT(FACT_GONE),
    .init = init,
    .on_fact = on_fact,
    .finish = finish,
    .fini = fini,
};
