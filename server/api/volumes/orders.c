#include "server/api/volumes/orders.h"

#include "server/api/hooks.h"
#include "server/api/operator/off_site.h"
#include "server/api/render.h"
#include "server/api/secretsmanager/value_from.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/standby/standby_orders.h"

struct listing {
    uint64_t worker_seq;
    Volume__SyncResponse *response;
};

static int add_peer(struct txn *txn, const Volume__Volume *volume, Volume__Order *order)
{
    const Volume__Job *job = volume->job;
    scope(worker_record_free) State__Worker *peer = NULL;
    int r = table_worker(txn, order->is_source ? job->target_seq : job->source_seq, &peer);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    order->peer_address = mem_string(peer->address);
    order->peer_key = mem_string(peer->key);
    order->port = job->port;
    return job->from_state && volume->standby
               ? err_up(standby_target_port(txn, volume, &order->port))
               : 0;
}

int volume_order_add_secret(struct txn *txn, const char *secret, Volume__Order *order)
{
    scope(text_free) char *problem = NULL;
    char *value = NULL;
    int r = value_from_read(txn, secret, &value, &problem);

    if (value)
        order->secret_value = value;
    return err_up(r < 0 ? r : off_site_complete_order(txn, order));
}

static int add_repository(struct txn *txn, const Volume__Volume *volume, Volume__Order *order)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    const Volume__Job *job = volume->job;
    int r = table_cluster(txn, volume->cluster_seq, &cluster);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    order->plan = (Operator__VolumeBackupPlan *)message_copy(&job->plan->base);
    order->cluster = mem_string(cluster->name);
    order->snapshot = mem_string(job->snapshot);
    order->creates_repository = job->creates_repository;
    order->wants_snapshot_time = true;
    order->task_id = mem_string(job->task_id);
    if (job->step != VOLUME__STEP__STEP_COPY)
        return 0;
    return err_up(volume_order_add_secret(txn, job->plan->secret, order));
}

static int read_in_place(struct txn *txn, const Volume__Volume *volume, Volume__Order *order)
{
    scope(copy_record_free) Volume__Copy *copy = NULL;
    int r = table_get(txn, &volume_copy_table, key_numbers(volume->seq, volume->job->target_seq),
                      &copy);

    order->aside_name = mem_string(volume->job->aside_name);
    order->in_place =
        r == 0 && copy->state != VOLUME__COPY_STATE__COPY_INCOMING && !*order->aside_name;
    order->is_blank = r == 0 && copy_is_blank(copy);
    return r < 0 ? err_up(r) : 0;
}

static int add_order(void *context, struct txn *txn, uint64_t volume_seq)
{
    const struct listing *listing = context;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    Volume__Order *order;
    int r = table_get(txn, &volume_table, key_number(volume_seq), &volume);

    if (r == 0)
        r = HOOKS_CALL(order_volume, txn, volume, listing->worker_seq, listing->response);
    if (r != 0 || !job_involves(volume->job, listing->worker_seq))
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    order = (Volume__Order *)message_new(&volume__order__descriptor);
    ADD(listing->response, orders, order);
    order->job_id = volume->job->id;
    order->kind = volume->job->kind;
    order->step = volume->job->step;
    order->volume = mem_string(volume->name);
    order->is_source = volume->job->source_seq == listing->worker_seq;
    if (volume_is_pooled(volume) && (order->is_source || volume->job->if_missing))
        order->source_pool_id = mem_string(volume->pool_id);
    order->target_pool_id = mem_string(volume->job->pool_id);
    r = order->is_source ? 0 : read_in_place(txn, volume, order);
    if (r < 0)
        return err_up(r);
    order->from_state = volume->job->from_state;
    order->state_ms = volume->job->state_ms;
    if (order->kind == VOLUME__JOB_KIND__JOB_MOVE)
        return err_up(add_peer(txn, volume, order));
    return order->from_state ? 0 : err_up(add_repository(txn, volume, order));
}

int volume_orders_of_worker(struct txn *txn, uint64_t worker_seq, Volume__SyncResponse *response)
{
    struct listing listing = {worker_seq, response};
    int r = table_volumes_of_worker(txn, worker_seq, add_order, &listing);

    return err_up(r < 0 ? r : standby_orders_of_worker(txn, worker_seq, response));
}
