#include "server/worker/impair/impairer.h"

#include <signal.h>
#include <stdlib.h>

#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/task/fault_injection.h"
#include "server/base/clock.h"
#include "server/base/procfs.h"
#include "server/worker/impair/effects.h"
#include "server/worker/impair/process_table.h"
#include "server/worker/runtime/task_dir.h"

enum {
    POLL_MS = 50,
    MARGIN_MS = 1500, /* Added to the time for which a manager holds a call open. */
    RETRY_MS = 250,
    UNIMPLEMENTED_RETRY_MS =
        10000, /* For managers of version 0.1.0, which do not implement the call. */
    POLLS_PER_SWEEP = 10,
};

#define PATH "/worker.Dispatcher/Impair"

struct impairer {
    struct impairer_config config;
    uv_timer_t timer;
    struct effects *effects; /* NULL once closed. */
    unsigned references;     /* Held by the timer, and by a call in progress. */
    bool is_calling;
    bool is_registered;
    bool is_powered_off;
    struct grpc_client *client; /* The separate connection used while the power is off, or NULL. */
    size_t next_manager;
    uint64_t index; /* `index` and `digest` are from the last response. */
    uint32_t digest;
    uint64_t last_response_ms;
    uint64_t retry_ms;
    unsigned poll_count;
};

static void release(struct impairer *impairer)
{
    if (--impairer->references == 0)
        free(impairer);
}

/* ---- power */

struct sweep {
    const char *dir;
    struct process_table table; /* Loaded when the first task is found. */
};

/* Kill the supervisor too, or it would restart the containers. The runtime cleans up what is left,
 * as after any supervisor's death. */
static void kill_task(void *context, const char *task_id)
{
    struct sweep *sweep = context;
    scope(text_free) char *path = task_dir_path(sweep->dir, task_id);
    pid_t pid = task_dir_lock_holder(path);
    const struct procfs_stat *supervisor;

    if (pid > 0 && !sweep->table.rows)
        process_table_init(&sweep->table);
    supervisor = pid > 0 ? process_table_find(&sweep->table, pid) : NULL;
    if (!supervisor || !process_row_signal(supervisor, SIGKILL))
        return;
    for (size_t i = 0; i < sweep->table.count; i++)
        if (process_table_is_descendant(&sweep->table, &sweep->table.rows[i], pid))
            process_row_signal(&sweep->table.rows[i], SIGKILL);
}

static void kill_tasks(const struct impairer *impairer)
{
    struct sweep sweep = {.dir = impairer->config.dir};

    (void)task_dir_each(sweep.dir, kill_task, &sweep); /* The sweep is repeated soon. */
    process_table_fini(&sweep.table);
}

static void close_client(struct impairer *impairer)
{
    if (impairer->client)
        grpc_client_close(steal(impairer->client));
}

/* Tasks that were starting when the power went off are caught by later sweeps. */
static void update_power(struct impairer *impairer)
{
    bool is_powered_off = effects_cut_power(impairer->effects);

    if (is_powered_off != impairer->is_powered_off) {
        impairer->is_powered_off = is_powered_off;
        impairer->poll_count = 0;
        close_client(impairer);
        impairer->config.on_power_changed(impairer->config.context, !is_powered_off);
    }
    if (is_powered_off && impairer->poll_count++ % POLLS_PER_SWEEP == 0)
        kill_tasks(impairer);
}

/* ---- calls */

static void tick(uv_timer_t *timer);

static void apply_response(struct impairer *impairer, const Impair__ImpairResponse *response)
{
    impairer->last_response_ms = clock_steady_ms();
    impairer->digest = response->digest;
    effects_apply_orders(impairer->effects, response->orders, response->n_orders,
                         impairer->last_response_ms);
    impairer->index = response->index;
}

static void on_response(void *context, enum grpc_status status, const char *text,
                        struct bytes reply)
{
    struct impairer *impairer = context;
    scope(message_free) ProtobufCMessage *response = NULL;

    (void)text;
    impairer->is_calling = false;
    if (impairer->effects && status == GRPC_OK)
        response = protobuf_c_message_unpack(&impair__impair_response__descriptor, &unpacking,
                                             reply.len, reply.base);
    if (response) {
        apply_response(impairer, (const Impair__ImpairResponse *)response);
    } else {
        close_client(impairer);
        impairer->retry_ms =
            clock_steady_ms() + (status == GRPC_UNIMPLEMENTED ? UNIMPLEMENTED_RETRY_MS : RETRY_MS);
    }
    if (impairer->effects)
        uv_timer_start(&impairer->timer, tick, 0, 0);
    release(impairer);
}

/* Call a manager over a separate connection. A manager that simulates being dead still accepts
 * connections, so the first call on a new one must be answered at once. */
static bool call_directly(struct impairer *impairer, Impair__ImpairRequest *request)
{
    const struct manager_list *managers = impairer->config.managers;
    scope(buffer_fini) struct buffer packed = {0};

    request->is_urgent = !impairer->client;
    if (!impairer->client &&
        manager_link_grpc_open(impairer->config.link,
                               managers->entries[impairer->next_manager++ % managers->count].text,
                               NULL, NULL, &impairer->client) < 0)
        return false;
    impair__impair_request__pack(
        request, buffer_extend(&packed, impair__impair_request__get_packed_size(request)));
    grpc_client_call(impairer->client, PATH, (struct bytes){packed.base, packed.len},
                     MARGIN_MS + (request->is_urgent ? 0 : IMPAIR_BUSY_WAIT_MS), on_response,
                     impairer);
    return true;
}

/* Without running faults the index protects nothing, so 0 is sent: a restored cluster has a lower
 * index. */
static void call_manager(struct impairer *impairer, uint64_t now_ms)
{
    scope(message_free) ProtobufCMessage *message =
        message_new(&impair__impair_request__descriptor);
    Impair__ImpairRequest *request = (Impair__ImpairRequest *)message;
    bool runs = effects_are_running(impairer->effects);
    uint64_t wait_ms =
        effects_have_orders(impairer->effects) ? IMPAIR_BUSY_WAIT_MS : IMPAIR_WAIT_MS;

    request->worker_id = mem_string(impairer->config.worker_id);
    request->index = runs ? impairer->index : 0;
    request->digest = impairer->digest;
    effects_report(impairer->effects, request);
    impairer->is_calling = impairer->is_powered_off
                               ? call_directly(impairer, request)
                               : manager_link_grpc_call(impairer->config.link, PATH, message,
                                                        wait_ms + MARGIN_MS, on_response, impairer);
    if (impairer->is_calling)
        impairer->references++;
    else
        impairer->retry_ms = now_ms + RETRY_MS;
}

static bool wants_call(const struct impairer *impairer)
{
    return !impairer->is_calling && (impairer->is_registered || impairer->is_powered_off);
}

/* The next call waits for faults that are starting, so that it can report their outcomes. */
static void tick(uv_timer_t *timer)
{
    struct impairer *impairer = timer->data;
    uint64_t now_ms = clock_steady_ms();

    if (now_ms >= impairer->last_response_ms + IMPAIRER_LEASE_MS)
        effects_fail_all(impairer->effects, "its worker ended it because no manager responded");
    effects_poll(impairer->effects, now_ms);
    update_power(impairer);
    if (wants_call(impairer) && now_ms >= impairer->retry_ms &&
        !effects_are_starting(impairer->effects))
        call_manager(impairer, now_ms);
    if (effects_are_running(impairer->effects))
        uv_timer_start(timer, tick, POLL_MS, 0);
    else if (wants_call(impairer))
        uv_timer_start(timer, tick, impairer->retry_ms - now_ms, 0);
}

void impairer_turn(struct impairer *impairer, bool is_registered)
{
    if (is_registered && !impairer->is_registered)
        uv_timer_start(&impairer->timer, tick, 0, 0);
    impairer->is_registered = is_registered;
}

/* ---- lifecycle */

struct impairer *impairer_open(uv_loop_t *loop, const struct impairer_config *config)
{
    struct impairer *impairer = mem_new(struct impairer);

    impairer->config = *config;
    impairer->effects = effects_new(loop, config->dir);
    impairer->references = 1;
    uv_timer_init(loop, &impairer->timer);
    impairer->timer.data = impairer;
    return impairer;
}

static void on_closed(uv_handle_t *timer)
{
    release(timer->data);
}

void impairer_close(struct impairer *impairer)
{
    if (!impairer)
        return;
    effects_free(steal(impairer->effects));
    close_client(impairer);
    uv_close((uv_handle_t *)&impairer->timer, on_closed);
}
