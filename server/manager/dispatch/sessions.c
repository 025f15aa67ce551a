#include "server/manager/dispatch/sessions.h"

#include <stdlib.h>

#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"

void sessions_clear(struct sessions *sessions)
{
    for (size_t i = 0; i < sessions->count; i++) {
        if (!sessions->items[i])
            continue;
        pending_orders_fini(&sessions->items[i]->pending);
        free(sessions->items[i]->impairment);
        free(sessions->items[i]->address);
        free(sessions->items[i]->name);
        free(sessions->items[i]->probe_address);
        free(sessions->items[i]->zone);
        free(sessions->items[i]);
    }
    free(sessions->items);
    textmap_fini(&sessions->by_address);
    *sessions = (struct sessions){0};
}

static void grow(struct sessions *sessions, uint64_t worker_seq)
{
    size_t count = worker_seq + 1 > 2 * sessions->count ? worker_seq + 1 : 2 * sessions->count;

    sessions->items = mem_resize(sessions->items, count, sizeof *sessions->items);
    for (size_t i = sessions->count; i < count; i++)
        sessions->items[i] = NULL;
    sessions->count = count;
}

struct session *sessions_get(struct sessions *sessions, uint64_t worker_seq)
{
    struct session *session;

    if (worker_seq >= sessions->count)
        grow(sessions, worker_seq);
    session = sessions->items[worker_seq];
    if (!session) {
        session = sessions->items[worker_seq] = mem_new(struct session);
        session->worker_seq = worker_seq;
        list_init(&session->queued);
    }
    return session;
}

struct session *sessions_find(const struct sessions *sessions, uint64_t worker_seq)
{
    return worker_seq < sessions->count ? sessions->items[worker_seq] : NULL;
}

/* ---- the index by address */

struct session *sessions_at_address(const struct sessions *sessions, const char *address)
{
    return textmap_get(&sessions->by_address, address);
}

/* The map borrows its key from the first session, which may be NULL. */
static void set_first(struct sessions *sessions, const char *address, struct session *first)
{
    textmap_remove(&sessions->by_address, address);
    if (first)
        textmap_add(&sessions->by_address, first->address, first);
}

static void leave_address(struct sessions *sessions, const struct session *session)
{
    struct session *first = sessions_at_address(sessions, session->address), **link = &first;

    while (*link != session)
        link = &(*link)->next_at_address;
    *link = session->next_at_address;
    set_first(sessions, session->address, first);
}

void sessions_set_address(struct sessions *sessions, struct session *session, const char *address)
{
    if (session->address)
        leave_address(sessions, session);
    free(session->address);
    session->address = mem_string(address);
    session->next_at_address = sessions_at_address(sessions, address);
    set_first(sessions, address, session);
}

/* ---- loading from the tables */

struct load_context {
    struct sessions *sessions;
    uint64_t now_ms;
};

static int load_connected(void *context, struct txn *txn, uint64_t seq)
{
    const struct load_context *load_context = context;
    State__WorkerUsage *usage = NULL;
    int r = table_worker_usage(txn, seq, &usage);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (usage->connected) {
        struct session *session = sessions_get(load_context->sessions, seq);

        session->last_seen_ms = load_context->now_ms; /* It has a full interval to reconnect. */
        session->connected = session->is_inherited = true;
    }
    state__worker_usage__free_unpacked(usage, NULL);
    return 0;
}

int sessions_begin(struct sessions *sessions, struct txn *txn, uint64_t now_ms)
{
    struct load_context load_context = {sessions, now_ms};

    return err_up(table_all_workers(txn, 0, load_connected, &load_context));
}

size_t sessions_connected(const struct sessions *sessions)
{
    size_t count = 0;

    for (size_t seq = 0; seq < sessions->count; seq++)
        count += sessions->items[seq] && sessions->items[seq]->connected;
    return count;
}

size_t sessions_awaited(const struct sessions *sessions)
{
    size_t count = 0;

    for (size_t seq = 0; seq < sessions->count; seq++) {
        const struct session *session = sessions->items[seq];

        count += session && session->connected && (!session->is_back || session->is_rejoining);
    }
    return count;
}

/* Copy what the leader tracks itself from then on. */
static void load_once(struct session *session, const State__Worker *worker,
                      const State__WorkerUsage *usage)
{
    free(session->impairment);
    session->impairment = worker->health_ms ? mem_string(worker->impairment) : NULL;
    pending_orders_reset(&session->pending, usage->changed_index);
    session->is_known = true;
}

static int read_tables(struct session *session, struct txn *txn)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    State__WorkerUsage *usage;
    int r = table_worker(txn, session->worker_seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, session->worker_seq, &usage);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    session->number = worker->session;
    session->connected = usage->connected;
    free(session->probe_address);
    session->probe_address = mem_string(worker->address);
    free(session->zone);
    session->zone = mem_string(worker->zone);
    if (!session->is_known)
        load_once(session, worker, usage);
    state__worker_usage__free_unpacked(usage, NULL);
    return 0;
}

int session_load(struct session *session, struct txn *txn)
{
    return session->is_known ? 0 : err_up(read_tables(session, txn));
}

int session_refresh(struct session *session, struct txn *txn, uint64_t now_ms)
{
    bool was_known = session->is_known, was_connected = session->connected;
    uint64_t number = session->number;
    int r = read_tables(session, txn);

    if (r < 0 || !session->connected)
        return err_up(r);
    if (!was_connected || (was_known && session->number != number)) {
        session->liveness = (struct liveness){0};
        session->last_seen_ms = now_ms;
    }
    return 0;
}

int sessions_identify(struct sessions *sessions, struct txn *txn, const char *worker_id,
                      uint64_t number, struct session **out)
{
    struct session *session;
    uint64_t seq;
    int r = table_worker_seq(txn, worker_id, &seq);

    *out = NULL;
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    session = sessions_get(sessions, seq);
    r = session_load(session, txn);
    if (r < 0)
        return err_up(r);
    if (session->number == number && session->connected)
        *out = session;
    return 0;
}
