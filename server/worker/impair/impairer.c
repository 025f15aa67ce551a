#include "server/worker/impair/impairer.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/model/task/fault_injection.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/system/procfs.h"
#include "server/system/program.h"
#include "server/system/spawn.h"
#include "server/worker/impair/effects.h"
#include "server/worker/impair/process_table.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/session/watch_client.h"

enum {
    POLL_MS = 50,
    MARGIN_MS = 1500, /* Added to the time for which a manager holds a call open. */
    RETRY_MS = 250,
    POLLS_PER_SWEEP = 10,
    LAB_TIMEOUT_MS = 10000,
};

struct impairer {
    struct impairer_config config;
    struct watch_client *watch;
    struct effects *effects;
    bool is_registered;
    bool is_powered_off;
    char *lab_dir, *name;
    bool is_silenced;           /* The lab has cut the power, and holds the supervisors stopped. */
    struct grpc_client *client; /* The separate connection used while the power is off, or NULL. */
    size_t next_manager;
    uint64_t index; /* `index` and `digest` are from the last response. */
    uint32_t digest;
    uint64_t last_response_ms;
    unsigned poll_count;
};

/* ---- power */

struct sweep {
    const char *dir;
    bool spares_stopped;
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
    if (!supervisor || (sweep->spares_stopped && supervisor->state == 'T') ||
        !process_row_signal(supervisor, SIGKILL))
        return;
    for (size_t i = 0; i < sweep->table.count; i++)
        if (process_table_is_descendant(&sweep->table, &sweep->table.rows[i], pid))
            process_row_signal(&sweep->table.rows[i], SIGKILL);
}

static void kill_tasks(const struct impairer *impairer)
{
    struct sweep sweep = {.dir = impairer->config.dir, .spares_stopped = impairer->is_silenced};

    (void)task_dir_each(sweep.dir, kill_task, &sweep); /* The sweep is repeated soon. */
    process_table_fini(&sweep.table);
}

static void close_client(struct impairer *impairer)
{
    if (impairer->client)
        grpc_client_close(steal(impairer->client));
}

/* Blocks, but the worker is about to go silent, or still is. */
static bool notify_lab(const struct impairer *impairer, const char *state)
{
    const char *const argv[] = {SPAWN_SELF,        "lab",          "power", "--dir",
                                impairer->lab_dir, impairer->name, state,   NULL};
    scope(text_free) char *problem = NULL;
    int r =
        program_run(&(struct program){.argv = argv, .timeout_ms = LAB_TIMEOUT_MS}, NULL, &problem);

    if (r != 0)
        log_warning("fault.not_silent power=%s error=\"%s\"", state,
                    r < 0 ? strerror(-r) : problem);
    return r == 0;
}

/* Tasks that were starting when the power went off are caught by later sweeps. */
static void update_power(struct impairer *impairer)
{
    bool is_powered_off = effects_cut_power(impairer->effects);

    if (is_powered_off != impairer->is_powered_off) {
        impairer->is_powered_off = is_powered_off;
        impairer->poll_count = 0;
        close_client(impairer);
        if (impairer->lab_dir)
            impairer->is_silenced = notify_lab(impairer, is_powered_off ? "off" : "on");
        impairer->config.on_power_changed(impairer->config.context, !is_powered_off);
    }
    if (is_powered_off && impairer->poll_count++ % POLLS_PER_SWEEP == 0)
        kill_tasks(impairer);
}

/* ---- calls */

static bool on_result(void *context, struct watch_result *result)
{
    struct impairer *impairer = context;
    const Impair__ImpairResponse *response = (const Impair__ImpairResponse *)result->response;

    watch_client_wake(impairer->watch, 0);
    if (!response) {
        close_client(impairer);
        return false;
    }
    impairer->last_response_ms = clock_steady_ms();
    impairer->digest = response->digest;
    effects_apply_orders(impairer->effects, response->orders, response->n_orders,
                         impairer->last_response_ms);
    impairer->index = response->index;
    return true;
}

/* Call a manager over a separate connection. A manager that simulates being dead still accepts
 * connections, so the first call on a new one must be answered at once. */
static void call_directly(struct impairer *impairer, Impair__ImpairRequest *request)
{
    const struct manager_list *managers = impairer->config.managers;

    request->is_urgent = !impairer->client;
    if (!impairer->client &&
        manager_link_grpc_open(impairer->config.link,
                               managers->entries[impairer->next_manager++ % managers->count].text,
                               NULL, NULL, &impairer->client) < 0)
        watch_client_pause(impairer->watch, RETRY_MS);
    else
        watch_client_call_on(impairer->watch, impairer->client, &request->base,
                             MARGIN_MS + (request->is_urgent ? 0 : IMPAIR_BUSY_WAIT_MS));
}

/* Without running faults the index protects nothing, so 0 is sent: a restored cluster has a lower
 * index. */
static void call_manager(struct impairer *impairer)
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
    if (impairer->is_powered_off)
        call_directly(impairer, request);
    else
        watch_client_call(impairer->watch, message, wait_ms + MARGIN_MS);
}

/* The next call waits for faults that are starting, so that it can report their outcomes. */
static void tick(void *context)
{
    struct impairer *impairer = context;
    uint64_t now_ms = clock_steady_ms();

    if (now_ms >= impairer->last_response_ms + IMPAIRER_LEASE_MS)
        effects_fail_all(impairer->effects, "its worker ended it because no manager responded");
    effects_poll(impairer->effects, now_ms);
    update_power(impairer);
    /* During a power cut, the separate connection takes the place of the session. */
    watch_client_set_registered(impairer->watch,
                                impairer->is_registered || impairer->is_powered_off);
    if (watch_client_state(impairer->watch) == WATCH_DUE &&
        !effects_are_starting(impairer->effects))
        call_manager(impairer);
    if (effects_are_running(impairer->effects))
        watch_client_wake(impairer->watch, POLL_MS);
}

void impairer_turn(struct impairer *impairer, bool is_registered)
{
    if (is_registered && !impairer->is_registered)
        watch_client_wake(impairer->watch, 0);
    impairer->is_registered = is_registered;
}

/* ---- lifecycle */

struct impairer *impairer_open(uv_loop_t *loop, const struct impairer_config *config)
{
    struct impairer *impairer = mem_new(struct impairer);
    const struct watch_client_config watch = {.link = config->link,
                                              .path = "/worker.Dispatcher/Impair",
                                              .response = &impair__impair_response__descriptor,
                                              .first_retry_ms = RETRY_MS,
                                              .max_retry_ms = RETRY_MS,
                                              .resume = WATCH_KEEP_BACKOFF,
                                              .on_result = on_result,
                                              .on_wake = tick,
                                              .context = impairer};

    impairer->config = *config;
    impairer->lab_dir = mem_string(config->lab_dir);
    impairer->name = mem_string(config->name);
    impairer->effects = effects_new(loop, config->dir);
    impairer->watch = watch_client_open(loop, &watch);
    return impairer;
}

void impairer_close(struct impairer *impairer)
{
    if (!impairer)
        return;
    watch_client_close(impairer->watch);
    effects_free(impairer->effects);
    close_client(impairer);
    free(impairer->lab_dir);
    free(impairer->name);
    free(impairer);
}
