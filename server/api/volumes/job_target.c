#include "server/api/volumes/job_target.h"

#include <errno.h>
#include <string.h>

#include "server/api/ecs/tables.h"
#include "server/api/operator/tables.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/job_checks.h"
#include "server/api/volumes/job_ties.h"
#include "server/api/volumes/pool.h"

enum { RANKS = 5 };

struct candidate {
    State__Worker *worker;
    State__WorkerUsage *usage;
    State__ZoneStatus zone_status;
};

struct search {
    const struct sites *sites;
    const struct site *newest; /* May be NULL. */
    const Volume__Job *job;
    const struct job_fit *fit;
    struct job_ties ties;
    char **member_zones; /* The zone of each worker in ties.members, or NULL. */
    const char *name;    /* The requested worker, or NULL. */

    uint64_t best_seq;
    int64_t best_ranks[RANKS];
    char *obstacle; /* Of the best worker that cannot take the volume. */
    int64_t obstacle_ranks[RANKS];
    size_t eligible_count;
};

static void candidate_fini_scoped(struct candidate *candidate)
{
    worker_record_free(candidate->worker);
    worker_usage_record_free(candidate->usage);
}

static int candidate_read(struct txn *txn, uint64_t seq, struct candidate *out)
{
    int r = table_worker(txn, seq, &out->worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &out->usage);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return err_up(table_zone_status(txn, out->worker->zone, &out->zone_status));
}

/* ---- who can take it */

/* A superseded copy may have the newest writes, so only the operator deletes it. A job that
 * installs a state keeps the data that it replaces. */
static char *copy_obstacle(const struct search *search, const struct site *site)
{
    const char *name = search->sites->volume->name;

    if (site->copy->state == VOLUME__COPY_STATE__COPY_SUPERSEDED && !search->job->from_state)
        return mem_format(
            "worker \"%s\" has a superseded copy, which may have writes that are "
            "nowhere else: save what you need from volumes/%s/ in that worker's "
            "directory, and delete it first with `cais volumes remove %s --worker %s`",
            site_name(site), name, name, site_name(site));
    if (site->copy->state == VOLUME__COPY_STATE__COPY_REMOVING)
        return mem_format("worker \"%s\" is still deleting an old copy: try again when `cais "
                          "volumes show` no longer lists it",
                          site_name(site));
    if (search->job->kind == VOLUME__JOB_KIND__JOB_MOVE && copy_has_data(site->copy))
        return mem_format("it is already on worker \"%s\"", site_name(site));
    return NULL;
}

/* Return the number of the service's other members in the zone. */
static int64_t members_in(const struct search *search, const char *zone)
{
    int64_t count = 0;

    for (size_t i = 0; i < search->ties.members.count; i++)
        count += search->member_zones[i] && strcmp(search->member_zones[i], zone) == 0;
    return count;
}

/* The loss of one zone could then cost the quorum, so only the operator may choose that. */
static bool crowds_zone(const struct search *search, const State__Worker *worker)
{
    const State__Worker *source = search->newest ? search->newest->worker : NULL;

    return !search->name && source &&
           members_in(search, worker->zone) > members_in(search, source->zone);
}

static char *task_obstacle(const struct search *search, const State__Worker *worker)
{
    const struct seq_set *services = &search->ties.services;
    scope(text_free) char *reason = NULL;

    if (seq_set_has(&search->ties.members, worker->seq))
        return mem_format("worker \"%s\" has another member of its service: choose another worker",
                          worker->name);
    if (crowds_zone(search, worker))
        return mem_format("the zone of worker \"%s\" has another member of its service: name the "
                          "worker in the command to accept that",
                          worker->name);
    if (search->fit)
        reason = search->fit->obstacle(search->fit->context, services->items, services->count,
                                       worker->seq);
    return reason ? mem_format("on worker \"%s\", %s: choose another worker", worker->name, reason)
                  : NULL;
}

/* Return whether a task on the worker uses the volume's copy in the pool. */
static bool uses_pool(const struct search *search, const State__Worker *worker)
{
    const struct site *site = sites_find(search->sites, worker->seq);

    return volume_is_pooled(search->sites->volume) && site && site_user(search->sites, site, NULL);
}

static char *candidate_obstacle(const struct search *search, const struct candidate *candidate)
{
    const State__Worker *worker = candidate->worker;
    const struct site *site = sites_find(search->sites, worker->seq);
    char *obstacle = job_target_obstacle(worker, candidate->usage->connected);

    if (obstacle)
        return obstacle;
    if (worker->cluster_seq != search->sites->volume->cluster_seq)
        return mem_format("worker \"%s\" is in another cluster than the volume: choose another "
                          "worker, or check --cluster",
                          worker->name);
    if (candidate->zone_status != STATE__ZONE_STATUS__ZONE_OPEN)
        return mem_format("the zone \"%s\" of worker \"%s\" is closed: choose another worker",
                          worker->zone, worker->name);
    obstacle = site ? copy_obstacle(search, site) : NULL;
    if (!obstacle && search->job->kind == VOLUME__JOB_KIND__JOB_MOVE &&
        volume_is_pooled(search->sites->volume))
        obstacle = pool_worker_obstacle(worker);
    /* The tasks of a usable copy are there already, and use the capacity that they need. */
    if (obstacle || (site && copy_has_data(site->copy)) || uses_pool(search, worker))
        return obstacle;
    /* No other worker has that state, and the volume can be moved on afterwards. */
    if (search->job->from_state && search->job->kind == VOLUME__JOB_KIND__JOB_RESTORE &&
        !search->fit)
        return NULL;
    return task_obstacle(search, worker);
}

/* ---- who is best; higher ranks are better */

static void rank(const struct search *search, const struct candidate *candidate, int64_t out[RANKS])
{
    const State__Worker *worker = candidate->worker;
    const struct site *newest = search->newest;

    out[0] = (newest && newest->copy->worker_seq == worker->seq) || uses_pool(search, worker);
    out[1] = seq_set_has(&search->ties.companions, worker->seq);
    out[2] = newest && newest->worker && strcmp(newest->worker->zone, worker->zone) == 0;
    out[3] = -members_in(search, worker->zone);
    out[4] = (int64_t)worker->memory - candidate->usage->memory;
}

static bool outranks(const int64_t a[RANKS], const int64_t b[RANKS])
{
    for (size_t i = 0; i < RANKS; i++)
        if (a[i] != b[i])
            return a[i] > b[i];
    return false;
}

static void accept_candidate(struct search *search, uint64_t seq, const int64_t ranks[RANKS])
{
    if (search->eligible_count++ > 0 && !outranks(ranks, search->best_ranks))
        return;
    search->best_seq = seq;
    memcpy(search->best_ranks, ranks, sizeof search->best_ranks);
}

/* Takes ownership of `obstacle`. The most useful one is that of a connected worker, other than the
 * one that the volume is to leave. */
static void reject_candidate(struct search *search, const struct candidate *candidate,
                             char *obstacle, int64_t ranks[RANKS])
{
    ranks[0] = candidate->usage->connected - 2 * ranks[0];
    if (search->obstacle && !outranks(ranks, search->obstacle_ranks)) {
        free(obstacle);
        return;
    }
    free(search->obstacle);
    search->obstacle = obstacle;
    memcpy(search->obstacle_ranks, ranks, sizeof search->obstacle_ranks);
}

static bool is_considered(const struct search *search, const State__Worker *worker)
{
    if (search->name && strcmp(worker->id, search->name) == 0)
        return true;
    return worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE &&
           (!search->name || strcmp(worker->name, search->name) == 0);
}

/* This runs in apply. So after enough eligible workers, only those with ties to the volume count.
 */
static bool is_surplus(const struct search *search, uint64_t seq)
{
    enum { ELIGIBLE_MAX = 1000 };

    return search->eligible_count >= ELIGIBLE_MAX && !sites_find(search->sites, seq) &&
           !seq_set_has(&search->ties.companions, seq);
}

static int consider(void *context, struct txn *txn, uint64_t seq)
{
    struct search *search = context;
    scope(candidate_fini) struct candidate candidate = {0};
    int64_t ranks[RANKS];
    char *obstacle;
    int r;

    if (is_surplus(search, seq))
        return WALK_CONTINUE;
    r = candidate_read(txn, seq, &candidate);
    if (r < 0 || !is_considered(search, candidate.worker))
        return err_up(r);
    rank(search, &candidate, ranks);
    obstacle = candidate_obstacle(search, &candidate);
    if (obstacle)
        reject_candidate(search, &candidate, obstacle, ranks);
    else
        accept_candidate(search, seq, ranks);
    return WALK_CONTINUE;
}

/* ---- the search */

static int read_member_zones(struct txn *txn, struct search *search)
{
    const struct seq_set *members = &search->ties.members;

    search->member_zones = mem_new_array(char *, members->count);
    for (size_t i = 0; i < members->count; i++) {
        scope(worker_record_free) State__Worker *worker = NULL;
        int r = table_worker(txn, members->items[i], &worker);

        if (r < 0)
            return err_up(r);
        search->member_zones[i] = worker ? mem_string(worker->zone) : NULL;
    }
    return 0;
}

static void search_fini_scoped(struct search *search)
{
    for (size_t i = 0; search->member_zones && i < search->ties.members.count; i++)
        free(search->member_zones[i]);
    free(search->member_zones);
    job_ties_fini(&search->ties);
    free(search->obstacle);
}

static char *search_obstacle(struct search *search)
{
    if (search->name && search->eligible_count > 1)
        return mem_format("%zu workers are named \"%.64s\": specify one by its id",
                          search->eligible_count, search->name);
    if (search->eligible_count > 0)
        return NULL;
    if (search->name && search->obstacle)
        return steal(search->obstacle);
    if (search->name)
        return mem_format("there is no worker \"%.64s\": see `cais workers list`", search->name);
    return mem_format("no worker can take it; for example, %s",
                      search->obstacle ? search->obstacle : "its cluster has none");
}

int job_target_find(struct txn *txn, const struct sites *sites, const Volume__Job *job,
                    const char *worker, const struct job_fit *fit, uint64_t *out_seq,
                    char **out_obstacle)
{
    scope(search_fini) struct search search = {sites, sites_newest(sites), job, fit,
                                               .name = worker && *worker ? worker : NULL};
    int r = job_ties_read(txn, sites, &search.ties);

    if (r == 0)
        r = read_member_zones(txn, &search);
    if (r == 0)
        r = search.name ? table_workers_containing(txn, search.name, consider, &search)
                        : table_workers(txn, sites->volume->cluster_seq, 0, consider, &search);
    if (r < 0)
        return err_up(r);
    *out_obstacle = search_obstacle(&search);
    if (!*out_obstacle)
        *out_seq = search.best_seq;
    return 0;
}
