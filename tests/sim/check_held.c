/*
 * S25: a task that its volume holds finds everything that was written to that volume, on any
 * worker. Some worker always has that newest version, whatever becomes of a move, until RDS removes
 * the volume with its DB instance, or an operator one whose name starts with "scratch-".
 *
 * Only FACT_FAILOVER_VOLUME may fail over, which starts a new line of versions. The newest version
 * of the old line is never deleted, but may become a volume of its own.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "tests/sim/check_internal.h"

struct volume {
    uint64_t newest;   /* The highest version that a task has written. */
    uint64_t whole;    /* The number of workers that have it. */
    uint64_t given_up; /* `newest` before the last failover, or 0. */
    bool is_removed;
};

struct held {
    struct checker checker;
    struct idmap volumes;  /* struct volume, by name. */
    struct idmap versions; /* uint64_t, by name and worker. */
};

static void init(struct checker *checker)
{
    struct held *h = (struct held *)checker;

    h->volumes.size = sizeof(struct volume);
    h->versions.size = sizeof(uint64_t);
}

static void fini(struct checker *checker)
{
    struct held *h = (struct held *)checker;

    idmap_fini(&h->volumes);
    idmap_fini(&h->versions);
}

static void on_write(struct held *h, const struct fact *fact, struct volume *volume)
{
    const uint64_t found = fact->volume.version - 1;

    if (found != volume->newest)
        check_fail(&h->checker,
                   "task " ID_FORMAT " finds version %" PRIu64 " of volume %s on w%u, and %" PRIu64
                   " was written",
                   ID_ARGS(fact->volume.id), found, fact->volume.name, fact->node, volume->newest);
    volume->newest = fact->volume.version;
    volume->whole = 1;
}

static void on_failover(struct held *h, const struct fact *fact, struct volume *volume)
{
    if (strcmp(fact->volume.name, FACT_FAILOVER_VOLUME) != 0)
        check_fail(&h->checker, "volume %s fails over to w%u, which nobody has asked for",
                   fact->volume.name, fact->node);
    *volume =
        (struct volume){.newest = fact->volume.version, .whole = 1, .given_up = volume->newest};
}

static void on_replacement(struct held *h, const struct fact *fact, struct volume *volume,
                           uint64_t found)
{
    if (found != 0 && found == volume->given_up)
        check_fail(&h->checker, "w%u deletes the writes to volume %s that a failover left behind",
                   fact->node, fact->volume.name);
    volume->whole += fact->volume.version == volume->newest;
    volume->whole -= found == volume->newest;
    if (volume->whole == 0 && !volume->is_removed)
        check_fail(&h->checker, "w%u gives up the last whole copy of volume %s, version %" PRIu64,
                   fact->node, fact->volume.name, found);
}

/* `old_name` has no directory on the worker any more. Takes ownership of it. */
static void on_renaming(struct held *h, const struct fact *fact, struct volume *volume,
                        char *old_name)
{
    const struct fact_id name = id_of_text(old_name);
    struct volume *old = idmap_find_or_add(&h->volumes, name);
    uint64_t *version = idmap_find_or_add(&h->versions, id_combine(name, id_of_number(fact->node)));

    old->whole -= *version == old->newest;
    *version = 0;
    *volume = (struct volume){.newest = fact->volume.version, .whole = 1};
    free(old_name);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct held *h = (struct held *)checker;
    const struct fact_id name = id_of_text(fact->volume.name);
    struct volume *volume = idmap_find_or_add(&h->volumes, name);
    uint64_t *version = idmap_find_or_add(&h->versions, id_combine(name, id_of_number(fact->node)));
    const char *mark = strstr(fact->volume.name, "superseded-");

    if (strcmp(fact->volume.name, FACT_LOOSE_VOLUME) == 0)
        return;
    if (fact->kind == FACT_DISCARDED) {
        volume->is_removed = text_starts_with(fact->volume.name, "rds-") ||
                             text_starts_with(fact->volume.name, "scratch-");
        return;
    }
    if (mark && volume->newest == 0)
        on_renaming(h, fact, volume,
                    mem_format("%.*s", (int)(mark - 1 - fact->volume.name), fact->volume.name));
    else if (fact->volume.warned)
        on_failover(h, fact, volume);
    else if (fact_id_same(fact->volume.id, (struct fact_id){0}))
        on_replacement(h, fact, volume, *version);
    else
        on_write(h, fact, volume);
    *version = fact->volume.version;
}

const struct checker_type check_held = {
    .name = "S25",
    .size = sizeof(struct held),
    .kinds = FACT_BIT(FACT_DIRECTORY) | FACT_BIT(FACT_DISCARDED),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
