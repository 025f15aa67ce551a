#include "server/manager/remote/second_look.h"

#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "server/api/operation.h"
#include "server/net/queue.h"

struct second_looks {
    struct core *core;
    struct queue *confirmed;
    void (*closed)(void *context); /* NULL: it is open. */
    void *context;
};

/* A call that waits for a read of the core's. */
struct second_look {
    struct call read;
    struct second_looks *looks;
    task_call *answer;
    void *context;
    struct grpc_call *call;
    struct buffer message;
};

/* Called on the core's thread. */
static void read_done(struct call *read)
{
    struct second_look *look = list_entry(read, struct second_look, read);

    must_do(queue_push(look->looks->confirmed, &read->link));
}

static void took_confirmed(void *context, struct list *items)
{
    const struct second_looks *looks = context;

    list_each (link, items) {
        struct second_look *look = list_entry(link, struct second_look, read.link);

        list_remove(link);
        if (look->read.outcome == CALL_DONE && !looks->closed && !grpc_call_is_gone(look->call))
            look->answer(look->context, look->call,
                         (struct bytes){look->message.base, look->message.len}, true);
        else
            grpc_fail(look->call, GRPC_UNAVAILABLE, "no leader could look for the task in time");
        buffer_fini(&look->message);
        free(look);
    }
}

void second_looks_answer(struct second_looks *looks, task_call *answer, void *context,
                         struct grpc_call *call, struct bytes message)
{
    struct second_look *look;

    if (answer(context, call, message, false))
        return;
    look = mem_new(struct second_look);
    *look = (struct second_look){
        .read = {.operation = operation_named("DescribeTasks"), .done = read_done},
        .looks = looks,
        .answer = answer,
        .context = context,
        .call = call};
    buffer_append(&look->message, message.base, message.len);
    core_submit(looks->core, &look->read);
}

/* ---- life */

struct second_looks *second_looks_new(uv_loop_t *loop, struct core *core)
{
    struct second_looks *looks = mem_new(struct second_looks);
    const struct queue_config confirmed = {
        .max = SIZE_MAX, .took = took_confirmed, .context = looks};

    looks->core = core;
    must_succeed(queue_open(loop, &confirmed, &looks->confirmed));
    return looks;
}

static void queue_gone(void *context)
{
    struct second_looks *looks = context;

    queue_free(looks->confirmed);
    looks->closed(looks->context);
    free(looks);
}

void second_looks_close(struct second_looks *looks, void (*closed)(void *context), void *context)
{
    looks->closed = closed;
    looks->context = context;
    queue_close(looks->confirmed, queue_gone, looks);
}
