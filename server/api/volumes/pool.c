#include "server/api/volumes/pool.h"

#include <string.h>

#include "server/api/ecs/tables.h"
#include "server/api/render.h"
#include "server/base/text.h"
#include "server/migrations/state/agent_version.h"
#include "server/model/task/attributes.h"

#define POOL_SETTING "put the setting file-system-pool on every worker (docs/reference/efs.md)"

bool pool_is_on_worker(const State__Worker *worker)
{
    return agent_pools_volumes(worker->version) &&
           (attribute_find(worker, EFS_ATTRIBUTE EFS_POOL) ||
            attribute_find(worker, EFS_ANY_ATTRIBUTE));
}

int pool_is_reachable(struct txn *txn, bool *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &worker_table);
    const State__Worker *worker;

    *out = false;
    while (!*out && scan_next(&scan, &worker)) {
        scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
        int r;

        if (worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE || !pool_is_on_worker(worker))
            continue;
        r = table_worker_usage(txn, worker->seq, &usage);
        if (r < 0)
            return err_up(r);
        *out = r == 0 && usage->connected;
    }
    return err_up(scan.error);
}

char *pool_worker_obstacle(const State__Worker *worker)
{
    if (pool_is_on_worker(worker))
        return NULL;
    if (agent_pools_volumes(worker->version))
        return mem_format("worker \"%s\" has no file system pool: " POOL_SETTING, worker->name);
    return mem_format("the agent of worker \"%s\" cannot keep volumes in the pool: upgrade it to "
                      "release " AGENT_POOL_RELEASE " or later",
                      worker->name);
}

/* The name of a compose project's volume has an underscore, and that of a DB instance's has none.
 */
char *pool_name_obstacle(const char *name)
{
    if (text_starts_with(name, "rds-") && !strchr(name, '_'))
        return mem_string("a DB instance's volume cannot be in the pool: use a Multi-AZ instance");
    if (strchr(name, '.'))
        return mem_string("a member's volume cannot be in the pool: use an efsVolumeConfiguration");
    return NULL;
}

char *pool_limit_obstacle(const struct sites *sites)
{
    for (size_t i = 0; i < sites->count; i++) {
        const struct volume_user *user = NULL;

        while ((user = site_user(sites, &sites->items[i], user)))
            if (user->limits_size)
                return mem_format("task %s gives it a size limit, which the pool cannot enforce: "
                                  "first deploy that task's definition without the limit",
                                  user->task_id);
    }
    return NULL;
}

char *pool_writer_obstacle(const struct sites *sites)
{
    for (size_t i = 0; i < sites->count; i++) {
        const struct site *site = &sites->items[i];

        if (site->copy->writes_without_lease && !site->is_connected && !site->is_removed)
            return mem_format("a task on the lost worker \"%s\" may still write to it: try again "
                              "when that worker is back, or has been removed",
                              site_name(site));
    }
    return NULL;
}

/* ---- choosing a worker */

/* Higher is better. 0: no task uses the volume there. */
static int rank_site(const struct sites *sites, const struct site *site)
{
    const struct volume_user *user = NULL;
    int best = 0;

    while ((user = site_user(sites, site, user))) {
        int rank = user->serves ? 2 + !!user->is_written : 1;

        if (rank > best)
            best = rank;
    }
    return best;
}

static int choose_if_able(void *out_seq, struct txn *txn, uint64_t seq)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r != 0 || !usage->connected || worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE ||
        !pool_is_on_worker(worker))
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    *(uint64_t *)out_seq = seq;
    return WALK_STOP;
}

int pool_choose_worker(struct txn *txn, const struct sites *sites, uint64_t *out_seq,
                       char **out_obstacle)
{
    uint64_t seq = 0;
    int best = 0, r = 0;

    for (size_t i = 0; i < sites->count; i++) {
        const struct site *site = &sites->items[i];
        int rank = site->is_connected ? rank_site(sites, site) : 0;

        if (rank > best) {
            best = rank;
            seq = site->copy->worker_seq;
        }
    }
    if (seq == 0)
        r = table_workers(txn, sites->volume->cluster_seq, 0, choose_if_able, &seq);
    if (r < 0)
        return err_up(r);
    if (seq == 0)
        *out_obstacle = mem_string("no connected worker of release " AGENT_POOL_RELEASE
                                   " or later has a file system pool: " POOL_SETTING);
    else
        *out_seq = seq;
    return 0;
}
