#include "server/manager/features/balancing/request_errors.h"

#include <errno.h>
#include <pthread.h>

#include "proto/codec/unpacking.h"
#include "server/base/must.h"
#include "server/system/clock.h"

enum { FRESH_MS = 25000 }; /* Outlasts one lost broadcast. */

struct request_errors {
    pthread_mutex_t lock;
    ProtobufCMessage *last;
    uint64_t until_ms;
};

struct error_reading error_window_add(struct error_window *window, struct error_reading reading)
{
    struct error_reading sum = {0};

    memmove(window->readings + 1, window->readings, sizeof window->readings - sizeof reading);
    window->readings[0] = reading;
    for (size_t i = 0; i < ERROR_WINDOW_READINGS && sum.requests < ERROR_WINDOW_REQUESTS; i++) {
        sum.requests += window->readings[i].requests;
        sum.failed += window->readings[i].failed;
    }
    if (sum.requests < sum.failed) /* They started before the window. */
        sum.requests = sum.failed;
    return sum;
}

struct request_errors *request_errors_new(void)
{
    struct request_errors *errors = mem_new(struct request_errors);

    must_succeed(pthread_mutex_init(&errors->lock, NULL));
    return errors;
}

void request_errors_free(struct request_errors *errors)
{
    if (!errors)
        return;
    message_free(errors->last);
    pthread_mutex_destroy(&errors->lock);
    free(errors);
}

int request_errors_receive(void *context, const struct peer_query *query, struct buffer *out)
{
    struct request_errors *errors = context;
    ProtobufCMessage *received;

    (void)out;
    if (strcmp(query->action, REQUEST_ERRORS_ACTION) != 0)
        return -ENOSYS;
    received = protobuf_c_message_unpack(&operator__request_errors__descriptor, &unpacking,
                                         query->request.len, query->request.base);
    if (!received)
        return err_new(-EPROTO);
    pthread_mutex_lock(&errors->lock);
    message_free(errors->last);
    errors->last = received;
    errors->until_ms = clock_steady_ms() + FRESH_MS;
    pthread_mutex_unlock(&errors->lock);
    return 0;
}

Operator__RequestErrors *request_errors_copy(struct request_errors *errors)
{
    ProtobufCMessage *copy = NULL;

    if (!errors)
        return NULL;
    pthread_mutex_lock(&errors->lock);
    if (clock_steady_ms() < errors->until_ms)
        copy = message_copy(errors->last);
    pthread_mutex_unlock(&errors->lock);
    return (Operator__RequestErrors *)copy;
}
