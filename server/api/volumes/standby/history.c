#include "server/api/volumes/standby/history.h"

#include <string.h>

#include "proto/limits/volumes.h"
#include "proto/operator_volumes.pb-c.h"
#include "server/api/volumes/standby/lines.h"
#include "server/model/task/volume_name.h"
#include "storage/record.h"

enum { STATES_LISTED = 2000, STORE_PROBLEM_BYTES = 1024 };

/* ---- reports */

static bool is_ascending(const Volume__History *history)
{
    for (size_t i = 0; i < history->n_states_ms; i++)
        if (history->states_ms[i] <= (i > 0 ? history->states_ms[i - 1] : 0) ||
            history->states_ms[i] > INT64_MAX)
            return false;
    return true;
}

const char *history_problem(const Volume__Inventory *inventory)
{
    const Volume__Store *store = inventory->store;

    if (store && (store->port > UINT16_MAX || strlen(store->problem) > STORE_PROBLEM_BYTES))
        return "the inventory's store is invalid";
    if (inventory->n_histories > LIMIT_WORKER_VOLUMES)
        return "the inventory has too many histories";
    for (size_t i = 0; i < inventory->n_histories; i++) {
        const Volume__History *history = inventory->histories[i];

        if (!volume_name_is_valid(history->volume) || history->n_states_ms > LIMIT_HISTORY_STATES ||
            !is_ascending(history) ||
            (i > 0 && strcmp(inventory->histories[i - 1]->volume, history->volume) >= 0))
            return "the inventory has an invalid history";
    }
    return NULL;
}

int history_compare(struct txn *txn, uint64_t worker_seq, const Volume__Inventory *inventory,
                    bool *out_differs)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &volume_history_table, key_number(worker_seq));
    scope(store_record_free) Volume__Store *store = NULL;
    const Volume__History *history;
    size_t count = 0;

    *out_differs = false;
    if (!inventory || !inventory->store)
        return 0;
    scan.error = table_get(txn, &volume_store_table, key_number(worker_seq), &store);
    if (scan.error != 0) {
        *out_differs = true;
        return scan.error < 0 ? err_up(scan.error) : 0;
    }
    *out_differs = !message_equals(&store->base, &inventory->store->base);
    while (!*out_differs && scan_next(&scan, &history))
        *out_differs = count == inventory->n_histories ||
                       !message_equals(&history->base, &inventory->histories[count++]->base);
    *out_differs |= count != inventory->n_histories;
    return err_up(scan.error);
}

/* ---- finding a state */

/* *out stays NULL unless the worker is a member of the cluster, or of any with a seq of 0. */
static int read_holder(struct txn *txn, uint64_t worker_seq, uint64_t cluster_seq,
                       State__Worker **out)
{
    int r = table_worker(txn, worker_seq, out);

    if (r == 0 && ((*out)->status == STATE__WORKER_STATUS__WORKER_INACTIVE ||
                   (cluster_seq && (*out)->cluster_seq != cluster_seq)))
        worker_record_free(steal(*out));
    return r < 0 ? err_up(r) : 0;
}

struct search {
    const Volume__Volume *volume;
    uint64_t time_ms;
    struct found_state found;
};

static int search_worker(void *context, struct txn *txn, uint64_t worker_seq)
{
    struct search *search = context;
    struct found_state *found = &search->found;
    const Volume__Standby *standby = search->volume->standby;
    scope(message_free) ProtobufCMessage *record = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    const Volume__History *history;
    int r = table_get(txn, &volume_history_table, history_key(worker_seq, search->volume->name),
                      &record);

    if (r == 0)
        r = read_holder(txn, worker_seq, search->volume->cluster_seq, &worker);
    if (!worker || worker->silent_ms != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    history = (const Volume__History *)record;
    for (size_t i = 0; i < history->n_states_ms; i++) {
        const uint64_t state_ms = history->states_ms[i];

        if (found->oldest_ms == 0 || state_ms < found->oldest_ms)
            found->oldest_ms = state_ms;
        if (state_ms > search->time_ms || state_ms < found->state_ms)
            continue;
        if (state_ms > found->state_ms || (standby && standby->source_seq == worker_seq))
            *found = (struct found_state){worker_seq, state_ms, found->oldest_ms};
    }
    return WALK_CONTINUE;
}

int history_find(struct txn *txn, const Volume__Volume *volume, uint64_t worker_seq,
                 uint64_t time_ms, struct found_state *out)
{
    struct search search = {volume, time_ms, {0}};
    int r = worker_seq ? search_worker(&search, txn, worker_seq)
                       : record_walk_seqs(txn, TABLE_VOLUME_STORE, &(struct key){0}, 0,
                                          search_worker, &search);

    *out = search.found;
    return err_up(r);
}

static uint64_t taker_of(const Volume__History *history, size_t index, uint64_t worker_seq)
{
    return history->own_states >> index & 1 ? worker_seq : 0;
}

int history_find_line(struct txn *txn, const Volume__Volume *volume, uint64_t worker_seq,
                      uint64_t state_ms, uint64_t *out_line_ms)
{
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = table_get(txn, &volume_history_table, history_key(worker_seq, volume->name), &record);
    const Volume__History *history = (const Volume__History *)record;
    uint64_t taker_seq = 0;

    for (size_t i = 0; history && i < history->n_states_ms; i++)
        if (history->states_ms[i] == state_ms)
            taker_seq = taker_of(history, i, worker_seq);
    *out_line_ms = lines_find(volume, state_ms, taker_seq);
    return r < 0 ? err_up(r) : 0;
}

/* ---- ListVolumeStates */

const struct field_rule volume_states_rules[] = {
    {"name", .valid = volume_name_is_valid, .error = "Volume name is invalid."},
    {"cluster", .is_name = true},
    {0},
};

struct listing {
    struct render *render;
    uint64_t cluster_seq; /* 0: any. */
};

static int add_history(struct render *render, const State__Worker *worker,
                       const Volume__History *history)
{
    Operator__ListVolumeStatesResponse *response = render->response;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    Operator__VolumeStates *out;
    int r = table_volume_by_name(render->txn, worker->cluster_seq, history->volume, &volume);

    if (r >= 0)
        r = table_cluster(render->txn, worker->cluster_seq, &cluster);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    out = (Operator__VolumeStates *)message_new(&operator__volume_states__descriptor);
    ADD(response, states, out);
    out->name = mem_string(history->volume);
    out->cluster = mem_string(cluster->name);
    out->worker = mem_string(worker->name);
    SET(out, is_deleted, !volume);
    for (size_t i = 0; i < history->n_states_ms; i++) {
        const uint64_t state_ms = history->states_ms[i];

        ADD(out, times, (int64_t)state_ms);
        if (volume && lines_is_abandoned(volume, state_ms, taker_of(history, i, worker->seq)))
            ADD(out, abandoned_times, (int64_t)state_ms);
    }
    return 0;
}

static int add_worker(void *context, struct txn *txn, uint64_t worker_seq)
{
    const struct listing *listing = context;
    const Operator__ListVolumeStatesRequest *request = listing->render->request;
    Operator__ListVolumeStatesResponse *response = listing->render->response;
    scope(scan_fini) struct scan scan = scan_prefix(
        txn, &volume_history_table,
        request->name ? history_key(worker_seq, request->name) : key_number(worker_seq));
    scope(worker_record_free) State__Worker *worker = NULL;
    const Volume__History *history;

    scan.error = read_holder(txn, worker_seq, listing->cluster_seq, &worker);
    while (worker && scan_next(&scan, &history)) {
        if (response->n_states == STATES_LISTED) {
            SET(response, truncated, true);
            return WALK_STOP;
        }
        if (history->n_states_ms > 0 &&
            (!request->name || strcmp(request->name, history->volume) == 0))
            scan.error = add_history(listing->render, worker, history);
    }
    return err_up(scan.error);
}

int render_list_volume_states(struct render *render)
{
    const Operator__ListVolumeStatesRequest *request = render->request;
    struct listing listing = {.render = render};
    int r = render_cluster_filter(render, request->cluster, &listing.cluster_seq);

    if (r != 0)
        return render_up(r);
    return err_up(record_walk_seqs(render->txn, TABLE_VOLUME_STORE, &(struct key){0}, 0, add_worker,
                                   &listing));
}
