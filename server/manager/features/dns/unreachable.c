#include "server/manager/features/dns/unreachable.h"

#include <errno.h>
#include <pthread.h>

#include "proto/codec/unpacking.h"
#include "proto/limits/consensus.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/system/clock.h"

/* A manager repeats its report every few seconds, as long as it is not empty. */
enum { REPORT_LIFE_MS = 10000, REPORTS_KEPT = 4 * LIMIT_MANAGERS };

struct report {
    Operator__UnreachableListeners *list;
    uint64_t until_ms;
};

struct unreachable {
    pthread_mutex_t lock;
    Operator__UnreachableListeners *list;
    struct report reports[REPORTS_KEPT]; /* A ring. */
    size_t received_count;
};

struct unreachable *unreachable_new(void)
{
    struct unreachable *unreachable = mem_new(struct unreachable);

    must_succeed(pthread_mutex_init(&unreachable->lock, NULL));
    return unreachable;
}

void unreachable_free(struct unreachable *unreachable)
{
    if (!unreachable)
        return;
    for (size_t i = 0; i < REPORTS_KEPT; i++)
        message_free((ProtobufCMessage *)unreachable->reports[i].list);
    message_free((ProtobufCMessage *)unreachable->list);
    pthread_mutex_destroy(&unreachable->lock);
    free(unreachable);
}

void unreachable_set(struct unreachable *unreachable, Operator__UnreachableListeners *list)
{
    pthread_mutex_lock(&unreachable->lock);
    message_free((ProtobufCMessage *)unreachable->list);
    unreachable->list = list;
    pthread_mutex_unlock(&unreachable->lock);
}

Operator__UnreachableListeners *unreachable_get(struct unreachable *unreachable)
{
    ProtobufCMessage *copy = NULL;

    if (!unreachable)
        return NULL;
    pthread_mutex_lock(&unreachable->lock);
    if (unreachable->list && unreachable->list->n_listeners > 0)
        copy = message_copy(&unreachable->list->base);
    pthread_mutex_unlock(&unreachable->lock);
    return (Operator__UnreachableListeners *)copy;
}

int unreachable_receive(void *context, const struct peer_query *query, struct buffer *out)
{
    struct unreachable *unreachable = context;
    Operator__UnreachableListeners *list;
    struct report *oldest;

    (void)out;
    if (!text_equals(query->action, operator__unreachable_listeners__descriptor.short_name))
        return -ENOSYS;
    list = operator__unreachable_listeners__unpack(&unpacking, query->request.len,
                                                   query->request.base);
    if (!list)
        return err_new(-EPROTO);
    pthread_mutex_lock(&unreachable->lock);
    oldest = &unreachable->reports[unreachable->received_count++ % REPORTS_KEPT];
    message_free((ProtobufCMessage *)oldest->list);
    *oldest = (struct report){list, clock_steady_ms() + REPORT_LIFE_MS};
    pthread_mutex_unlock(&unreachable->lock);
    return 0;
}

bool unreachable_is_reported(struct unreachable *unreachable, const char *address, uint32_t port)
{
    uint64_t now_ms = clock_steady_ms();
    bool is_reported = false;

    pthread_mutex_lock(&unreachable->lock);
    for (size_t i = 0; i < REPORTS_KEPT && !is_reported; i++)
        is_reported = now_ms < unreachable->reports[i].until_ms &&
                      unreachable_list_has(unreachable->reports[i].list, address, port);
    pthread_mutex_unlock(&unreachable->lock);
    return is_reported;
}

bool unreachable_list_has(const Operator__UnreachableListeners *list, const char *address,
                          uint32_t port)
{
    for (size_t i = 0; list && i < list->n_listeners; i++)
        if (list->listeners[i]->port == port && text_equals(list->listeners[i]->address, address))
            return true;
    return false;
}
