#include "server/api/volumes/standby/standby_target.h"

#include <string.h>

#include "server/api/ecs/tables.h"
#include "server/api/operator/tables.h"
#include "server/api/render.h"
#include "server/api/volumes/job_checks.h"
#include "server/api/volumes/job_ties.h"
#include "server/api/volumes/move_draft.h"
#include "server/base/text.h"
#include "server/model/task/volume.h"
#include "server/model/task/volume_name.h"
#include "storage/record.h"

enum {
    MINUTE_MS = 60 * 1000,
    /* A lost target is replaced after a minute, plus one for each GiB, but at most this many. */
    LOST_MINUTES_MAX = 30,
    /* A target that is of use is not replaced by a better one this soon after it was chosen. */
    SETTLE_MS = 10 * MINUTE_MS,
    SPARE_BYTES = 256 << 20,
};

enum rank { IS_OF_USE, RUNS_TASKS, HAS_COMPANION, IS_APART, IS_PRESENT, HAS_NO_COPY, SPACE, RANKS };

struct choice {
    uint64_t worker_seq;
    uint64_t ranks[RANKS];
    char *obstacle; /* Why the tasks could not run there. */
};

struct search {
    struct txn *txn;
    const struct job_fit *fit;
    uint64_t now_ms;
    State__Worker *source;
    Volume__Standby *present; /* Of the volume whose standby copy has most to lose; or NULL. */
    uint64_t present_bytes, size_bytes;
    uint64_t needed_bytes; /* The free space that a new target must have. */
    char *obstacle;        /* Why a volume could not be moved to any worker, or NULL. */
    bool is_uniform;       /* All volumes are placed like this Standby. */
    struct job_ties ties;
    struct seq_set usable, superseded; /* The workers with such a copy of a volume. */
    struct choice best;
};

static void search_fini_scoped(struct search *search)
{
    worker_record_free(search->source);
    message_free((ProtobufCMessage *)search->present);
    job_ties_fini(&search->ties);
    seq_set_fini(&search->usable);
    seq_set_fini(&search->superseded);
    free(search->best.obstacle);
    free(search->obstacle);
}

/* ---- the group */

/* The volumes of a group switch one by one, so a placement may have reached only some of them. */
static bool are_placed_alike(const Volume__Standby *a, const Volume__Standby *b)
{
    return a->group == b->group && a->target_seq == b->target_seq &&
           strcmp(a->obstacle, b->obstacle) == 0;
}

static void note_standby(struct search *search, Volume__Volume *volume, uint64_t size_bytes)
{
    const Volume__Standby *standby = volume->standby;
    const uint64_t weight = standby && standby->current_ms ? size_bytes + 1 : 0;

    if (!standby || standby->source_seq != search->source->seq) {
        search->is_uniform = false;
        return;
    }
    if (search->present && !are_placed_alike(search->present, standby))
        search->is_uniform = false;
    if (search->present && weight <= search->present_bytes)
        return;
    message_free((ProtobufCMessage *)search->present);
    search->present = steal(volume->standby);
    search->present_bytes = weight;
}

/* A task that starts empty beside the standby copy does not displace it. */
static bool excludes_worker(const Volume__Volume *volume, const Volume__Copy *copy)
{
    return copy_has_data(copy) && !(copy->started_empty && volume->standby &&
                                    volume->standby->target_seq == copy->worker_seq);
}

static bool writes_host_path(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; spec && i < spec->n_volumes; i++)
        if (volume_directory(spec->volumes[i]) &&
            volume_use(spec, spec->volumes[i]) == VOLUME_WRITTEN)
            return true;
    return false;
}

/* Compose mounts its anchor in services that write to a path of their worker. A move would leave
 * those files behind. */
static int check_anchor(struct search *search, const Volume__Volume *volume)
{
    const struct seq_set *services = &search->ties.services;
    int r = 0;

    if (!text_ends_with(volume->name, VOLUME_ANCHOR_SUFFIX))
        return 0;
    for (size_t i = 0; i < services->count && r >= 0 && !search->obstacle; i++) {
        scope(service_record_free) State__Service *service = NULL;
        scope(task_definition_record_free) State__TaskDefinition *definition = NULL;

        r = table_service(search->txn, services->items[i], &service);
        if (r == 0)
            r = table_service_definition(search->txn, service, &definition);
        if (r == 0 && writes_host_path(definition->spec))
            search->obstacle =
                mem_format("service \"%.64s\" writes to a path of its worker, which has no copy",
                           service->name);
    }
    return r < 0 ? err_up(r) : 0;
}

static int add_volume(struct search *search, uint64_t volume_seq)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(sites_fini) struct sites sites = {0};
    const struct site *source;
    int r = table_get(search->txn, &volume_table, key_number(volume_seq), &volume);

    if (r == 0)
        r = sites_read(search->txn, volume, &sites);
    if (r == 0)
        r = job_ties_read(search->txn, &sites, &search->ties);
    source = sites_find(&sites, search->source->seq);
    if (r != 0 || !source)
        return r < 0 ? err_up(r) : 0;
    for (size_t i = 0; i < sites.count; i++)
        if (excludes_worker(volume, sites.items[i].copy))
            seq_set_add(&search->usable, sites.items[i].copy->worker_seq);
        else if (sites.items[i].copy->state == VOLUME__COPY_STATE__COPY_SUPERSEDED)
            seq_set_add(&search->superseded, sites.items[i].copy->worker_seq);
    if (!search->obstacle)
        search->obstacle = job_volume_obstacle(
            &(Volume__Job){.kind = VOLUME__JOB_KIND__JOB_MOVE, .source_seq = search->source->seq},
            &sites);
    search->size_bytes += source->copy->size_bytes;
    note_standby(search, volume, source->copy->size_bytes);
    return err_up(check_anchor(search, volume));
}

/* ---- one worker */

static bool is_drained(const State__Worker *worker)
{
    return worker->status != STATE__WORKER_STATUS__WORKER_ACTIVE;
}

static bool is_still_of_use(const struct search *search, const State__Worker *worker,
                            bool takes_tasks)
{
    uint64_t minutes = 1 + (search->size_bytes >> 30);

    if (search->present->is_target_full || (is_drained(search->source) && !takes_tasks))
        return false;
    if (minutes > LOST_MINUTES_MAX)
        minutes = LOST_MINUTES_MAX;
    return worker->silent_ms == 0 || search->now_ms < worker->silent_ms + minutes * MINUTE_MS;
}

static char *task_obstacle(const struct search *search, const State__Worker *worker)
{
    if (seq_set_has(&search->ties.members, worker->seq))
        return mem_string("it has another member of the service");
    return search->fit->obstacle(search->fit->context, search->ties.services.items,
                                 search->ties.services.count, worker->seq);
}

static int count_standby(void *context, struct txn *txn, uint64_t volume_seq)
{
    (void)txn, (void)volume_seq;
    ++*(uint64_t *)context;
    return WALK_CONTINUE;
}

/* out->worker_seq stays 0 if the worker cannot be the target. */
static int rank(const struct search *search, const State__Worker *worker,
                const Volume__Store *store, struct choice *out)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    const bool is_present = search->present && search->present->target_seq == worker->seq;
    State__ZoneStatus zone = STATE__ZONE_STATUS__ZONE_OPEN;
    uint64_t standby_count = 0;
    bool takes_tasks;
    int r = table_worker_usage(search->txn, worker->seq, &usage);

    if (r == 0)
        r = table_zone_status(search->txn, worker->zone, &zone);
    if (r == 0)
        r = table_standbys_of_worker(search->txn, worker->seq, count_standby, &standby_count);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    takes_tasks = usage->connected && !is_drained(worker) && zone == STATE__ZONE_STATUS__ZONE_OPEN;
    if (!is_present && (!takes_tasks || store->free_bytes < search->needed_bytes))
        return 0;
    *out = (struct choice){
        .worker_seq = worker->seq,
        .obstacle =
            takes_tasks ? task_obstacle(search, worker) : mem_string("it takes no tasks now"),
        .ranks = {[IS_OF_USE] = !is_present || is_still_of_use(search, worker, takes_tasks),
                  [HAS_COMPANION] = seq_set_has(&search->ties.companions, worker->seq),
                  [IS_APART] = strcmp(worker->zone, search->source->zone) != 0,
                  [IS_PRESENT] = is_present,
                  [HAS_NO_COPY] = !seq_set_has(&search->superseded, worker->seq),
                  [SPACE] = store->free_bytes / (standby_count + 1)}};
    /* A target that restarts takes tasks again soon. */
    out->ranks[RUNS_TASKS] = !out->obstacle || !takes_tasks;
    return 0;
}

static bool outranks(const struct choice *a, const struct choice *b)
{
    for (size_t i = 0; i < RANKS; i++)
        if (a->ranks[i] != b->ranks[i])
            return a->ranks[i] > b->ranks[i];
    return false;
}

static int consider(void *context, struct txn *txn, uint64_t worker_seq)
{
    struct search *search = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(store_record_free) Volume__Store *store = NULL;
    struct choice choice = {0};
    int r = table_get(txn, &volume_store_table, key_number(worker_seq), &store);

    if (r == 0)
        r = table_worker(txn, worker_seq, &worker);
    if (r == 0 && !*store->problem && worker->cluster_seq == search->source->cluster_seq &&
        worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE &&
        !seq_set_has(&search->usable, worker_seq))
        r = rank(search, worker, store, &choice);
    if (choice.worker_seq && (!search->best.worker_seq || outranks(&choice, &search->best))) {
        free(search->best.obstacle);
        search->best = choice;
    } else {
        free(choice.obstacle);
    }
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

/* ---- the search */

/* Return whether the present target, which is the best so far, makes a search needless. */
static bool stays(const struct search *search)
{
    const uint64_t *ranks = search->best.ranks;

    if (!ranks[IS_OF_USE])
        return false;
    if (is_drained(search->source))
        return ranks[RUNS_TASKS];
    return (ranks[RUNS_TASKS] && ranks[IS_APART]) ||
           search->now_ms < search->present->since_ms + SETTLE_MS;
}

/* A worker is full with some space left, so the successor of a full target needs more than that. */
static int measure_need(struct search *search)
{
    scope(store_record_free) Volume__Store *store = NULL;
    int r = search->present && search->present->is_target_full
                ? table_get(search->txn, &volume_store_table,
                            key_number(search->present->target_seq), &store)
                : 0;

    search->needed_bytes =
        search->size_bytes + search->size_bytes / 4 + SPARE_BYTES + (store ? store->free_bytes : 0);
    return r < 0 ? err_up(r) : 0;
}

static int find_target(struct search *search)
{
    int r = measure_need(search);

    if (r == 0 && search->present)
        r = consider(search, search->txn, search->present->target_seq);
    if (r < 0 || (search->best.worker_seq && stays(search)))
        return err_up(r);
    return err_up(
        record_walk_seqs(search->txn, TABLE_VOLUME_STORE, &(struct key){0}, 0, consider, search));
}

static const char *why_none(const struct search *search)
{
    if (search->usable.count > 1)
        return "the other workers have copies of their own, or cannot keep one: delete such a copy "
               "once you no longer need its data";
    return "no other worker can keep one: it must be active, be able to take snapshots, and have "
           "the disk space";
}

static bool differs(const struct search *search, const Volume__PlaceStandby *command)
{
    const Volume__Standby *present = search->present;

    return !present || !search->is_uniform || present->target_seq != command->target_seq ||
           strcmp(present->obstacle, command->obstacle) != 0 ||
           (command->target_seq == 0 && strcmp(present->problem, command->problem) != 0);
}

int standby_target_choose(struct txn *txn, const struct job_fit *fit, uint64_t now_ms,
                          Volume__PlaceStandby *command, bool *out_changes)
{
    scope(search_fini) struct search search = {txn, fit, now_ms, .is_uniform = true};
    int r = table_worker(txn, command->source_seq, &search.source);

    *out_changes = command->source_seq == 0;
    for (size_t i = 0; i < command->n_volume_seqs && r == 0; i++)
        r = add_volume(&search, command->volume_seqs[i]);
    if (r == 0)
        r = find_target(&search);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    command->target_seq = search.best.worker_seq;
    if (!search.obstacle)
        search.obstacle = steal(search.best.obstacle);
    r = search.obstacle ? 0 : move_draft_check_others(txn, command, &search.obstacle);
    if (r < 0)
        return err_up(r);
    message_set_text(&command->obstacle, mem_string(search.obstacle ? search.obstacle : ""));
    message_set_text(&command->problem, mem_string(command->target_seq ? "" : why_none(&search)));
    *out_changes = command->is_new_group || differs(&search, command);
    return 0;
}
