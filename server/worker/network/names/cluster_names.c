#include "server/worker/network/names/cluster_names.h"

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/worker/network/names/answer_cache.h"
#include "server/worker/network/names/dns_reply.h"

enum { CLASS_IN = 1 };

/* A waiter outlives a request that is cancelled after the query was sent, and still counts towards
 * the client's limit. */
struct waiter {
    struct list link;
    struct name_request *request; /* NULL if cancelled. */
    struct dns_query question;
    uint64_t client_id, since_ms;
    bool is_sent;
};

struct cluster_names {
    bool (*send_query)(void *context, struct bytes query);
    void *context;
    struct answer_cache *cache;
    struct list waiters;
    size_t rotation;
    bool is_silent; /* The managers have failed to respond, so stale answers are served at once. */
    uint64_t last_answer_ms, probe_ms;
};

/* ---- answering */

static void reply(struct cluster_names *names, struct name_request *request, struct bytes answer,
                  bool is_stale)
{
    const struct dns_reply adapted = {&request->query, answer, request->is_tcp, is_stale,
                                      .rotation = names->rotation++};
    scope(buffer_fini) struct buffer out = {0};

    dns_reply_write(&adapted, &out);
    request->read_bytes = answer.len;
    request->answer(request, (struct bytes){out.base, out.len});
}

static void reply_stale(struct cluster_names *names, struct name_request *request, uint64_t now_ms)
{
    struct bytes cached;
    uint64_t age_ms;

    if (answer_cache_get(names->cache, &request->query, now_ms, &cached, &age_ms))
        reply(names, request, cached, true);
    else
        name_request_fail(request, DNS_SERVFAIL);
}

/* ---- waiting */

static bool query_managers(struct cluster_names *names, const struct dns_query *query)
{
    scope(buffer_fini) struct buffer out = {0};

    dns_query_write(query, &out);
    return names->send_query(names->context, (struct bytes){out.base, out.len});
}

static void waiter_free(struct waiter *waiter)
{
    list_remove(&waiter->link);
    free(waiter);
}

static void cancel(void *work)
{
    struct waiter *waiter = work;

    waiter->request = NULL;
    if (!waiter->is_sent)
        waiter_free(waiter);
}

/* A query that cannot be sent is treated like one that gets no answer. */
static void send_next_of(struct cluster_names *names, uint64_t client_id)
{
    list_each (link, &names->waiters) {
        struct waiter *waiter = list_entry(link, struct waiter, link);

        if (waiter->client_id == client_id && !waiter->is_sent) {
            waiter->is_sent = true;
            (void)query_managers(names, &waiter->question);
            return;
        }
    }
}

/* Answer the waiter's request and free `waiter`. `answer` is NULL if the managers gave none. */
static void complete_waiter(struct cluster_names *names, struct waiter *waiter,
                            const struct bytes *answer, uint64_t now_ms)
{
    if (waiter->request && answer)
        reply(names, waiter->request, *answer, false);
    else if (waiter->request)
        reply_stale(names, waiter->request, now_ms);
    if (waiter->is_sent)
        send_next_of(names, waiter->client_id);
    waiter_free(waiter);
}

static size_t count_in_flight(const struct cluster_names *names, uint64_t client_id)
{
    size_t count = 0;

    list_each (link, &names->waiters) {
        const struct waiter *waiter = list_entry(link, struct waiter, link);

        if (waiter->client_id == client_id && waiter->is_sent)
            count++;
    }
    return count;
}

static void wait_for_managers(struct cluster_names *names, struct name_request *request,
                              uint64_t now_ms)
{
    bool may_send = count_in_flight(names, request->client_id) < CLUSTER_QUESTIONS;
    struct waiter *waiter;

    if (may_send && !query_managers(names, &request->query)) {
        reply_stale(names, request, now_ms);
        return;
    }
    waiter = mem_new(struct waiter);
    *waiter = (struct waiter){.request = request,
                              .question = request->query,
                              .client_id = request->client_id,
                              .since_ms = now_ms,
                              .is_sent = may_send};
    list_append(&names->waiters, &waiter->link);
    request->cancel = cancel;
    request->work = waiter;
}

static void probe(struct cluster_names *names, const struct dns_query *query, uint64_t now_ms)
{
    if (now_ms < names->probe_ms)
        return;
    names->probe_ms = now_ms + CLUSTER_PROBE_MS;
    (void)query_managers(names, query);
}

void cluster_names_resolve(struct cluster_names *names, struct name_request *request,
                           uint64_t now_ms)
{
    const struct dns_query *query = &request->query;
    struct bytes cached;
    uint64_t age_ms;
    bool is_cached = answer_cache_get(names->cache, query, now_ms, &cached, &age_ms);

    if (query->edns_version > 0) {
        name_request_fail(request, DNS_BADVERS);
    } else if (query->class != CLASS_IN) {
        name_request_fail(request, DNS_REFUSED);
    } else if (is_cached && age_ms < CLUSTER_FRESH_MS) {
        reply(names, request, cached, false);
    } else if (is_cached && names->is_silent) {
        probe(names, query, now_ms);
        reply(names, request, cached, true);
    } else {
        wait_for_managers(names, request, now_ms);
    }
}

void cluster_names_receive(struct cluster_names *names, struct bytes answer, uint64_t now_ms)
{
    struct dns_query question;

    if (!dns_query_of_answer(answer, &question))
        return;
    names->is_silent = dns_code_of(answer) != DNS_NOERROR && dns_code_of(answer) != DNS_NXDOMAIN;
    names->last_answer_ms = now_ms;
    if (!names->is_silent)
        answer_cache_put(names->cache, &question, answer, now_ms);
    list_each (link, &names->waiters) {
        struct waiter *waiter = list_entry(link, struct waiter, link);

        if (dns_query_compare(&waiter->question, &question) == 0)
            complete_waiter(names, waiter, names->is_silent ? NULL : &answer, now_ms);
    }
}

void cluster_names_reset(struct cluster_names *names, uint64_t now_ms)
{
    names->is_silent = false;
    list_each (link, &names->waiters) {
        struct waiter *waiter = list_entry(link, struct waiter, link);

        waiter->is_sent = false; /* Otherwise the client's next query would be sent in vain. */
        complete_waiter(names, waiter, NULL, now_ms);
    }
}

bool cluster_names_turn(struct cluster_names *names, uint64_t now_ms)
{
    list_each (link, &names->waiters) {
        struct waiter *waiter = list_entry(link, struct waiter, link);
        uint64_t waited_ms = now_ms - waiter->since_ms, age_ms;
        struct bytes cached;

        if (waited_ms < CLUSTER_STALE_MS)
            break;
        names->is_silent |= now_ms - names->last_answer_ms >= CLUSTER_STALE_MS;
        if (waited_ms >= CLUSTER_GIVE_UP_MS ||
            answer_cache_get(names->cache, &waiter->question, now_ms, &cached, &age_ms))
            complete_waiter(names, waiter, NULL, now_ms);
    }
    return !list_is_empty(&names->waiters);
}

/* ---- lifecycle */

struct cluster_names *cluster_names_new(bool (*send_query)(void *context, struct bytes query),
                                        void *context)
{
    struct cluster_names *names = mem_new(struct cluster_names);

    names->send_query = send_query;
    names->context = context;
    names->cache = answer_cache_new();
    list_init(&names->waiters);
    return names;
}

void cluster_names_free(struct cluster_names *names)
{
    if (!names)
        return;
    list_each (link, &names->waiters)
        waiter_free(list_entry(link, struct waiter, link));
    answer_cache_free(names->cache);
    free(names);
}
