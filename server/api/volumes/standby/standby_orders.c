#include "server/api/volumes/standby/standby_orders.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/migrations/state/levels.h"

struct listing {
    uint64_t worker_seq;
    bool is_source;
    Volume__SyncResponse *response;
};

static int read_copy_state(struct txn *txn, const Volume__Volume *volume, uint64_t worker_seq,
                           Volume__CopyState *out)
{
    scope(copy_record_free) Volume__Copy *copy = NULL;
    int r = table_get(txn, &volume_copy_table, key_numbers(volume->seq, worker_seq), &copy);

    *out = copy ? copy->state : VOLUME__COPY_STATE__COPY_MISSING;
    return r < 0 ? err_up(r) : 0;
}

/* A worker takes a last state of a copy that it deletes. That state must be older than every one
 * that it receives afterwards, or a failover would install it. */
int standby_target_port(struct txn *txn, const Volume__Volume *volume, uint32_t *out)
{
    scope(store_record_free) Volume__Store *store = NULL;
    Volume__CopyState state;
    int r = read_copy_state(txn, volume, volume->standby->target_seq, &state);

    if (r == 0 && state != VOLUME__COPY_STATE__COPY_REMOVING)
        r = table_get(txn, &volume_store_table, key_number(volume->standby->target_seq), &store);
    *out = store ? store->port : 0;
    return r < 0 ? err_up(r) : 0;
}

static Volume__StandbyOrder *find_order(const struct listing *listing, uint64_t group)
{
    for (size_t i = 0; i < listing->response->n_standbys; i++) {
        Volume__StandbyOrder *order = listing->response->standbys[i];

        if (order->group == group && order->is_source == listing->is_source)
            return order;
    }
    return NULL;
}

static int start_order(struct txn *txn, const struct listing *listing,
                       const Volume__Standby *standby, Volume__StandbyOrder **out)
{
    scope(worker_record_free) State__Worker *peer = NULL;
    Volume__StandbyOrder *order;
    int r =
        table_worker(txn, listing->is_source ? standby->target_seq : standby->source_seq, &peer);

    if (r < 0)
        return err_up(r);
    order = (Volume__StandbyOrder *)message_new(&volume__standby_order__descriptor);
    ADD(listing->response, standbys, order);
    order->group = standby->group;
    order->is_source = listing->is_source;
    order->target_seq = standby->target_seq;
    if (peer && peer->removed_ms == 0) {
        order->peer_address = mem_string(peer->address);
        order->peer_key = mem_string(peer->key);
    }
    *out = order;
    return 0;
}

/* Once a failover has started, neither side has an order, so the target's newest state is final.
 * Nor may a round find only some volumes of a group returned to an earlier time. A target keeps its
 * order while the source's copy is missing, or its states would expire. */
static int is_ordered(struct txn *txn, const struct listing *listing, const Volume__Volume *volume,
                      bool *out)
{
    const Volume__Job *job = volume->job;
    Volume__CopyState state = VOLUME__COPY_STATE__COPY_PRESENT;
    int r = 0;

    *out = false;
    if (!volume->standby ||
        (listing->is_source && volume->standby->source_seq != listing->worker_seq))
        return 0;
    if (job && job->from_state && job->kind == VOLUME__JOB_KIND__JOB_RESTORE)
        return 0;
    if (listing->is_source)
        r = read_copy_state(txn, volume, listing->worker_seq, &state);
    *out = state == VOLUME__COPY_STATE__COPY_PRESENT;
    return err_up(r);
}

static int add_volume(void *context, struct txn *txn, uint64_t volume_seq)
{
    const struct listing *listing = context;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    Volume__StandbyOrder *order;
    uint32_t port = 0;
    bool has_order = false;
    int r = table_get(txn, &volume_table, key_number(volume_seq), &volume);

    if (r == 0)
        r = is_ordered(txn, listing, volume, &has_order);
    if (r < 0 || !has_order)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    order = find_order(listing, volume->standby->group);
    r = order ? 0 : start_order(txn, listing, volume->standby, &order);
    if (r == 0 && listing->is_source)
        r = standby_target_port(txn, volume, &port);
    if (r < 0)
        return err_up(r);
    if (order->n_volumes == 0 || port == 0)
        order->port = port;
    ADD(order, volumes, mem_string(volume->name));
    return WALK_CONTINUE;
}

static int compare_names(const void *left, const void *right)
{
    return strcmp(*(char *const *)left, *(char *const *)right);
}

int standby_orders_of_worker(struct txn *txn, uint64_t worker_seq, Volume__SyncResponse *response)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    struct listing as_source = {worker_seq, true, response};
    struct listing as_target = {worker_seq, false, response};
    int r = table_settings(txn, &settings);

    if (r != 0 || settings_are_before(settings, LEVEL_STANDBYS))
        return r < 0 ? err_up(r) : 0;
    response->keeps_standbys = true;
    r = table_volumes_of_worker(txn, worker_seq, add_volume, &as_source);
    if (r == 0)
        r = table_standbys_of_worker(txn, worker_seq, add_volume, &as_target);
    for (size_t i = 0; i < response->n_standbys; i++)
        qsort(response->standbys[i]->volumes, response->standbys[i]->n_volumes, sizeof(char *),
              compare_names);
    return err_up(r);
}
