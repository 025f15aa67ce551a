/* RegisterWorker, LoseWorkers. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/names.h"
#include "proto/limits/rpc.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/capacity_strategy.h"
#include "server/api/ecs/instance/apply.h"
#include "server/api/ecs/instance/flapping.h"
#include "server/api/ecs/task/lost.h"
#include "server/api/hooks.h"
#include "server/api/state/tables_write.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
}

/* ---- RegisterWorker */

static bool short_enough(const char *text)
{
    return strnlen(text, LIMIT_NAME_CHARS + 1) <= LIMIT_NAME_CHARS;
}

static int check_registration(struct apply *a, const Command__RegisterWorker *body)
{
    if (!id_is_valid(body->id))
        return invalid(a, "Invalid worker id.");
    if (!short_enough(body->name) || !short_enough(body->key) || !short_enough(body->zone) ||
        !short_enough(body->address) || !short_enough(body->version) ||
        !short_enough(body->capacity_provider))
        return invalid(a, "A worker's name, zone, address, version or pool is too long.");
    if (body->n_attributes > LIMIT_ATTRIBUTES)
        return invalid(a, "Too many attributes.");
    if (body->n_resources > LIMIT_RESOURCES)
        return invalid(a, "Too many resources.");
    return 0;
}

static const char *cluster_name(const Command__RegisterWorker *body)
{
    return *body->cluster ? body->cluster : "default";
}

/* Find the cluster to join. *out_seq is 0 if it is "default" and has not been created yet. */
static int find_cluster_to_join(struct apply *a, const Command__RegisterWorker *body,
                                uint64_t *out_seq)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    const char *name = cluster_name(body);
    int r = table_cluster_by_name(a->txn, name, &cluster);

    if (r < 0)
        return err_up(r);
    *out_seq = 0;
    if (cluster && cluster->status == STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
        *out_seq = cluster->seq;
    else if (strcmp(name, "default") != 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND, "%s",
                            cluster ? "The referenced cluster was inactive."
                                    : "Cluster not found.");
    return 0;
}

static int count_worker(struct apply *a, uint64_t cluster_seq, const char *pool)
{
    struct loaded *count;
    int r = load_cluster_count(a, cluster_seq, &count);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    ++*worker_counter(count->count, pool);
    count->changed = true;
    return 0;
}

/* The worker's attributes plus its zone as ecs.availability-zone. The items are borrowed from the
 * command, except `zone`. */
struct attributes {
    Ecs__Attribute zone;
    Ecs__Attribute *items[LIMIT_ATTRIBUTES + 1];
    size_t count;
};

static void attributes_with_zone(struct attributes *out, const Command__RegisterWorker *body)
{
    static const char zone_name[] = "ecs.availability-zone";

    out->count = 0;
    for (size_t i = 0; i < body->n_attributes; i++) {
        const char *name = body->attributes[i]->name;

        if (!name || strcmp(name, zone_name) != 0)
            out->items[out->count++] = body->attributes[i];
    }
    ecs__attribute__init(&out->zone);
    out->zone.name = (char *)zone_name;
    out->zone.value = body->zone;
    out->items[out->count++] = &out->zone;
}

/* Copy the registration into the worker's record, which borrows from `body` and `attributes`. */
static void fill_worker(State__Worker *worker, const Command__RegisterWorker *body,
                        struct attributes *attributes)
{
    attributes_with_zone(attributes, body);
    worker->id = body->id;
    worker->name = body->name;
    worker->zone = body->zone;
    worker->address = body->address;
    worker->cpu = body->cpu;
    worker->memory = body->memory;
    worker->version = body->version;
    worker->capacity_provider = body->capacity_provider;
    worker->session = body->session;
    worker->key = body->key;
    worker->silent_ms = 0;
    worker->grace_ms = 0;
    worker->lost_reason = "";
    worker->attributes = attributes->items;
    worker->n_attributes = attributes->count;
    worker->resources = body->resources;
    worker->n_resources = body->n_resources;
}

static int register_new(struct apply *a, uint64_t cluster_seq, const Command__RegisterWorker *body)
{
    State__WorkerUsage usage = STATE__WORKER_USAGE__INIT;
    State__Worker worker = STATE__WORKER__INIT;
    struct attributes attributes;
    int r = cluster_seq ? 0 : cluster_create(a, "default", NULL, &cluster_seq);

    if (r == 0)
        r = apply_next_seq(a, COUNTER_WORKER, &worker.seq);
    if (r == 0)
        r = count_worker(a, cluster_seq, body->capacity_provider);
    if (r < 0)
        return err_up(r);
    fill_worker(&worker, body, &attributes);
    worker.cluster_seq = cluster_seq;
    worker.registered_ms = a->now_ms;
    usage.connected = true;
    apply_changed(a, CHANGE_WORKER, worker.seq);
    state_changes_add_instance(a, &worker, true);
    a->result->seq = worker.seq;
    a->result->cluster_seq = cluster_seq;
    r = map_update_worker(a, &worker);
    return err_up(r < 0 ? r : table_add_worker(a->txn, &worker, &usage));
}

/* `status_before` is the worker's status before this registration. */
static int reconnect(struct apply *a, const State__Worker *worker,
                     State__WorkerStatus status_before)
{
    struct loaded *usage;
    int r = load_usage(a, worker->seq, &usage);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (!usage->usage->connected || worker->status != status_before)
        state_changes_add_instance(a, worker, true);
    usage->changed |= !usage->usage->connected;
    usage->usage->connected = true;
    return 0;
}

/* A deregistered worker rejoins when its agent restarts. An agent that kept running may reconnect,
 * so that it stops its tasks, but gets no new ones. */
static int readmit(struct apply *a, State__Worker *worker, uint64_t former_session)
{
    if (worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE ||
        worker->session == former_session)
        return 0;
    worker->status = STATE__WORKER_STATUS__WORKER_ACTIVE;
    worker->registered_ms = a->now_ms;
    worker->deregistered_ms = 0;
    return err_up(count_worker(a, worker->cluster_seq, worker->capacity_provider));
}

/* Register a known worker again: its record is kept, with a new session number. A DRAINING worker
 * stays DRAINING. */
static int register_again(struct apply *a, const State__Worker *existing, uint64_t cluster_seq,
                          const Command__RegisterWorker *body)
{
    State__Worker worker = *existing;
    struct attributes attributes;
    int r;

    if (existing->removed_ms != 0)
        return invalid(a, "This worker was removed: give it a new directory and join it again.");
    if (*existing->key && strcmp(existing->key, body->key) != 0)
        return invalid(a, "This worker is known by another key: give the new one a new directory.");
    if (existing->cluster_seq != cluster_seq)
        return invalid(a, "A worker must stay in its cluster.");
    if (provider_is_fargate(existing->capacity_provider) !=
        provider_is_fargate(body->capacity_provider))
        return invalid(a, "A worker cannot move into or out of Fargate: give it a new directory.");
    fill_worker(&worker, body, &attributes);
    if (worker_is_flapping(&worker) && worker.returned_ms == 0)
        worker.returned_ms = a->now_ms;
    r = readmit(a, &worker, existing->session);
    if (r == 0)
        r = reconnect(a, &worker, existing->status);
    if (r == 0)
        r = map_update_worker(a, &worker);
    if (r < 0)
        return err_up(r);
    apply_changed(a, CHANGE_WORKER, existing->seq);
    a->result->seq = existing->seq;
    a->result->cluster_seq = cluster_seq;
    return err_up(table_put_worker(a->txn, &worker));
}

static int register_found(struct apply *a, uint64_t seq, uint64_t cluster_seq,
                          const Command__RegisterWorker *body)
{
    State__Worker *existing;
    int r = table_worker(a->txn, seq, &existing);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    r = register_again(a, existing, cluster_seq, body);
    state__worker__free_unpacked(existing, NULL);
    return out_up(r);
}

int apply_register_worker(struct apply *a, const void *message)
{
    const Command__RegisterWorker *body = message;
    uint64_t cluster_seq, seq;
    int r = check_registration(a, body);

    if (r == 0)
        r = find_cluster_to_join(a, body, &cluster_seq);
    if (r != 0)
        return out_up(r);
    r = table_worker_seq(a->txn, body->id, &seq);
    if (r < 0)
        return err_up(r);
    r = r == TABLE_ABSENT ? register_new(a, cluster_seq, body)
                          : register_found(a, seq, cluster_seq, body);
    if (r != 0)
        return out_up(r);
    apply_result_name(a, cluster_name(body));
    return err_up(HOOKS_CALL(worker_registered, a, a->result->seq, body->capacity_provider,
                             cluster_name(body)));
}

/* ---- LoseWorkers */

static void disconnect(struct apply *a, struct loaded *worker, struct loaded *usage,
                       uint64_t since_ms)
{
    if (!usage->usage->connected)
        return;
    usage->usage->connected = false;
    usage->changed = true;
    worker->worker->silent_ms = since_ms;
    worker->changed = true;
    apply_changed(a, CHANGE_WORKER_LOST, worker->seq);
    state_changes_add_instance(a, worker->worker, false);
}

int worker_lose_all(struct apply *a, struct loaded *worker, const char *reason)
{
    struct loaded *usage;
    int r = load_usage(a, worker->seq, &usage);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    disconnect(a, worker, usage, a->now_ms);
    return err_up(lost_tasks_give_up(a, worker->worker, reason));
}

/* Start the grace time of a worker that was connected until now. One that seems to start in the
 * future was dated by a clock that was ahead, and starts again. */
static void set_grace(struct apply *a, struct loaded *loaded, bool was_connected, uint32_t grace_ms,
                      const char *reason)
{
    State__Worker *worker = loaded->worker;

    if (was_connected && grace_ms != 0) {
        worker->grace_ms = grace_ms;
        text_set(&worker->lost_reason, reason);
        loaded->changed = true;
    } else if (worker->grace_ms != 0 && worker->silent_ms > a->now_ms) {
        worker->silent_ms = a->now_ms;
        loaded->changed = true;
    }
}

/* Declare a worker lost, unless it has registered again since (session 0 skips that check). If it
 * was already lost, it now loses the tasks that have waited long enough. */
static int lose_worker(struct apply *a, const Command__LoseWorkers *body, size_t at,
                       const char *reason)
{
    uint64_t session = body->n_sessions ? body->sessions[at] : 0;
    struct loaded *worker, *usage;
    int r = load_worker(a, body->worker_seqs[at], &worker);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    r = load_usage(a, worker->seq, &usage);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (session != 0 && session != worker->worker->session)
        return 0;
    if (usage->usage->connected && at < body->n_flapping_ms)
        r = worker_count_loss(a, worker, body->flapping_ms[at]);
    if (r < 0)
        return err_up(r);
    set_grace(a, worker, usage->usage->connected, body->grace_ms, reason);
    disconnect(a, worker, usage,
               a->now_ms > body->silent_ms ? a->now_ms - body->silent_ms : a->now_ms);
    return err_up(lost_tasks_update(a, worker->worker, reason));
}

int apply_lose_workers(struct apply *a, const void *message)
{
    const Command__LoseWorkers *body = message;
    char *reason;
    int r = 0;

    if (body->n_sessions > 0 && body->n_sessions != body->n_worker_seqs)
        return invalid(a, "There must be one session for each worker, or none.");
    text_cut(body->reason, TEXT_REASON_BYTES);
    reason = mem_format("Worker lost: %s", *body->reason ? body->reason : "no contact");
    for (size_t i = 0; i < body->n_worker_seqs && r == 0; i++)
        r = lose_worker(a, body, i, reason);
    free(reason);
    return err_up(r);
}

/* ---- ReportHealth: a worker reports that it cannot start tasks, or that it can again */

int apply_report_health(struct apply *a, const void *message)
{
    const Command__ReportHealth *body = message;
    State__Worker *worker;
    struct loaded *loaded;
    bool was_impaired;
    int r = load_worker(a, body->worker_seq, &loaded);

    if (r < 0)
        return err_up(r);
    if (r > 0 || loaded->worker->session != body->session)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "stale session");
    worker = loaded->worker;
    was_impaired = *worker->impairment;
    text_cut(body->impairment, TEXT_REASON_BYTES);
    if (worker->health_ms == 0 || was_impaired != (*body->impairment != '\0'))
        worker->health_ms = a->now_ms;
    text_set(&worker->impairment, body->impairment);
    loaded->changed = true;
    return 0;
}
