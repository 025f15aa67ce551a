#include "server/model/efs/pool_health.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"

/* ---- reports */

static const Ask__PoolReplica *find_replica(const struct pool_reports *reports, const char *host)
{
    for (size_t i = 0; i < reports->count; i++)
        if (text_equals(reports->replicas[i]->host, host))
            return reports->replicas[i];
    return NULL;
}

static bool is_within_limits(const Ask__PoolReplica *replica)
{
    for (size_t i = 0; i < replica->n_peers; i++)
        if (replica->peers[i]->n_stale_files > POOL_STALE_FILES_MAX)
            return false;
    return replica->n_peers <= POOL_REPLICAS_MAX;
}

/* Several workers may run on one machine. */
void pool_reports_add(struct pool_reports *reports, const Ask__PoolReplica *replica)
{
    if (replica && (*replica->host || *replica->problem) && is_within_limits(replica) &&
        !find_replica(reports, replica->host) && reports->count < POOL_REPLICAS_MAX)
        reports->replicas[reports->count++] = (Ask__PoolReplica *)message_copy(&replica->base);
}

void pool_reports_fini(struct pool_reports *reports)
{
    while (reports->count > 0)
        message_free(&reports->replicas[--reports->count]->base);
}

bool pool_replica_serves(const Ask__PoolReplica *replica)
{
    return replica && !*replica->problem && replica->client_count > 0;
}

static size_t count_serving(const struct pool_reports *reports)
{
    size_t count = 0;

    for (size_t i = 0; i < reports->count; i++)
        count += pool_replica_serves(reports->replicas[i]);
    return count;
}

/* ---- split-brain */

static bool lists(const Ask__PoolPeer *peer, uint64_t file)
{
    for (size_t i = 0; i < peer->n_stale_files; i++)
        if (peer->stale_files[i] == file)
            return true;
    return false;
}

static bool is_stale_on(const struct pool_reports *reports, const char *host, uint64_t file)
{
    for (size_t i = 0; i < reports->count; i++)
        for (size_t j = 0; j < reports->replicas[i]->n_peers; j++) {
            const Ask__PoolPeer *peer = reports->replicas[i]->peers[j];

            if (text_equals(peer->host, host) && lists(peer, file))
                return true;
        }
    return false;
}

static bool has_current_copy(const struct pool_reports *reports, uint64_t file)
{
    for (size_t i = 0; i < reports->count; i++)
        if (pool_replica_serves(reports->replicas[i]) &&
            !is_stale_on(reports, reports->replicas[i]->host, file))
            return true;
    return false;
}

static bool lists_conflict(const struct pool_reports *reports, const Ask__PoolReplica *replica)
{
    for (size_t i = 0; i < replica->n_peers; i++)
        for (size_t j = 0; j < replica->peers[i]->n_stale_files; j++)
            if (!has_current_copy(reports, replica->peers[i]->stale_files[j]))
                return true;
    return false;
}

/* ---- the verdict */

/* Takes ownership of `text`. */
static void worsen(struct pool_health *health, enum pool_state state, char *text)
{
    if (state <= health->state) {
        free(text);
        return;
    }
    free(health->text);
    health->state = state;
    health->text = text;
}

/* Return the report that knows the most replicas. During a replacement they may differ. */
static const Ask__PoolReplica *widest(const struct pool_reports *reports)
{
    const Ask__PoolReplica *best = reports->replicas[0];

    for (size_t i = 1; i < reports->count; i++)
        if (reports->replicas[i]->n_peers > best->n_peers)
            best = reports->replicas[i];
    return best;
}

static void judge_availability(const struct pool_reports *reports, bool has_lost_one,
                               struct pool_health *health)
{
    const Ask__PoolReplica *layout = widest(reports);
    const size_t serving_count = count_serving(reports);

    for (size_t i = 0; i < layout->n_peers; i++) {
        const char *host = layout->peers[i]->host;
        const Ask__PoolReplica *replica = find_replica(reports, host);

        if (pool_replica_serves(replica) && replica->client_count >= serving_count)
            continue;
        health->unavailable++;
        if (has_lost_one && !pool_replica_serves(replica) && serving_count + 1 == layout->n_peers)
            continue;
        worsen(health, POOL_DEGRADED,
               mem_format("the replica at %s %s", host,
                          !replica                       ? "is not reported by any worker"
                          : pool_replica_serves(replica) ? "is not connected to all machines"
                                                         : "is down"));
    }
}

static bool is_owed_to_serving(const struct pool_reports *reports, const Ask__PoolReplica *replica)
{
    for (size_t i = 0; i < replica->n_peers; i++)
        if (replica->peers[i]->is_behind &&
            pool_replica_serves(find_replica(reports, replica->peers[i]->host)))
            return true;
    return replica->has_unexamined;
}

static void judge_replica(const struct pool_reports *reports, const Ask__PoolReplica *replica,
                          bool has_lost_one, struct pool_health *health)
{
    if (*replica->problem) {
        health->unavailable += health->unavailable == 0;
        worsen(health, POOL_UNKNOWN,
               mem_format("a replica cannot be checked: %s", replica->problem));
    }
    if (pool_replica_serves(replica) && lists_conflict(reports, replica))
        worsen(health, POOL_SPLIT_BRAIN,
               mem_string("files are in split-brain: no running replica has all their changes"));
    if (has_lost_one && !is_owed_to_serving(reports, replica))
        return;
    health->backlog = replica->backlog > health->backlog ? replica->backlog : health->backlog;
}

struct pool_health pool_judge(const struct pool_reports *reports, bool has_lost_one)
{
    struct pool_health health = {.state = POOL_HEALED};

    if (reports->count > 0)
        judge_availability(reports, has_lost_one, &health);
    for (size_t i = 0; i < reports->count; i++)
        judge_replica(reports, reports->replicas[i], has_lost_one, &health);
    if (health.backlog > 0)
        worsen(&health, POOL_HEALING,
               mem_format("a replica lacks changes to %" PRIu64 " file%s", health.backlog,
                          health.backlog == 1 ? "" : "s"));
    return health;
}

void pool_health_fini(struct pool_health *health)
{
    free(health->text);
}
