#include "server/worker/impair/effects.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/system/log.h"
#include "server/worker/impair/fault_process.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/file.h"

enum {
    START_TIMEOUT_MS = 10000, /* Timeout for a fault process's response. */
    /* Delay before replacing a fault process, which is killed when its container restarts. */
    RESTART_MS = 1000,
};

enum phase { WAITING, STARTING, ACTIVE, ENDED };

struct effect {
    struct list link;
    Impair__Order *order;
    enum phase phase;
    bool has_started;
    char *problem;   /* NULL if there is none. */
    int socket;      /* Connected to its fault process, or -1. */
    uint64_t due_ms; /* In WAITING, when to start. In STARTING, the deadline for starting. */
    uint64_t until_ms;
};

struct effects {
    uv_loop_t *loop;
    const char *dir;
    struct list all;
};

static bool is_of_kind(const struct effect *effect, Impair__Fault__KindCase kind)
{
    return effect->order->fault && effect->order->fault->kind_case == kind;
}

/* ---- one effect */

static void close_socket(struct effect *effect)
{
    file_close(effect->socket);
    effect->socket = -1;
}

/* `problem` is NULL if the effect did what was requested. */
static void end_effect(struct effect *effect, const char *problem)
{
    const Impair__Order *order = effect->order;

    if (effect->phase == ENDED)
        return;
    close_socket(effect);
    effect->phase = ENDED;
    effect->problem = mem_string(problem);
    if (problem)
        log_warning("fault.failed experiment=%s task=%s error=\"%s\"", order->experiment_id,
                    order->task_id, problem);
    else
        log_info("fault.ended experiment=%s task=%s", order->experiment_id, order->task_id);
}

static void mark_started(struct effect *effect)
{
    const Impair__Order *order = effect->order;

    effect->phase = ACTIVE;
    effect->has_started = true;
    log_warning("fault.begun experiment=%s task=%s for_ms=%" PRIu64, order->experiment_id,
                order->task_id, order->remaining_ms);
    if (is_of_kind(effect, IMPAIR__FAULT__KIND_KILL_PROCESS))
        end_effect(effect, NULL);
}

static void on_child_closed(uv_handle_t *child)
{
    free(child);
}

static void on_child_exit(uv_process_t *child, int64_t status, int signal)
{
    (void)status, (void)signal;
    uv_close((uv_handle_t *)child, on_child_closed);
}

static int spawn(const struct effects *effects, const char *task_id, int socket)
{
    scope(text_free) char *dir = task_dir_path(effects->dir, task_id);
    char *arguments[] = {"cais", "sabotage", dir, NULL}, *environment[] = {NULL};
    uv_stdio_container_t input = {.flags = UV_INHERIT_FD, .data.fd = socket};
    const uv_process_options_t options = {
        .exit_cb = on_child_exit,
        .file = "/proc/self/exe",
        .args = arguments,
        .env = environment,
        .cwd = "/",
        .stdio_count = 1,
        .stdio = &input,
    };
    uv_process_t *child = mem_new(uv_process_t);
    int r = uv_spawn(effects->loop, child, &options);

    if (r < 0)
        uv_close((uv_handle_t *)child, on_child_closed);
    return r < 0 ? err_new(r) : 0;
}

static int start_fault_process(const struct effects *effects, struct effect *effect)
{
    uint8_t message[FAULT_PROCESS_MESSAGE_BYTES];
    scope(file_close) int child_socket = -1;
    int pair[2];

    if (!id_is_valid(effect->order->task_id) ||
        impair__order__get_packed_size(effect->order) > sizeof message)
        return err_new(-EINVAL);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return err_new(-errno);
    effect->socket = pair[0];
    child_socket = pair[1];
    if (send(effect->socket, message, impair__order__pack(effect->order, message), MSG_DONTWAIT) <
        0)
        return err_new(-errno);
    return err_up(spawn(effects, effect->order->task_id, child_socket));
}

static void start_effect(const struct effects *effects, struct effect *effect, uint64_t now_ms)
{
    scope(text_free) char *problem = NULL;
    int r;

    effect->order->remaining_ms = effect->until_ms > now_ms ? effect->until_ms - now_ms : 0;
    if (is_of_kind(effect, IMPAIR__FAULT__KIND_POWER_LOSS)) {
        mark_started(effect);
        return;
    }
    effect->phase = STARTING;
    effect->due_ms = now_ms + START_TIMEOUT_MS;
    r = start_fault_process(effects, effect);
    if (r == 0)
        return;
    problem = mem_format("cannot start its fault process: %s", strerror(-r));
    end_effect(effect, problem);
}

/* Receive the fault process's response. A fault may well kill its task, so it is not a failure if
 * the task is gone later. */
static void receive_response(struct effect *effect, uint64_t now_ms)
{
    char message[FAULT_PROCESS_MESSAGE_BYTES + 1] = "";
    ssize_t len = recv(effect->socket, message, FAULT_PROCESS_MESSAGE_BYTES, MSG_DONTWAIT);

    if (len < 0 && errno == EAGAIN) {
        if (effect->phase == STARTING && now_ms >= effect->due_ms)
            end_effect(effect, "its fault process did not respond in time");
    } else if (*message == FAULT_PROCESS_STARTED) {
        mark_started(effect);
    } else if (effect->has_started && *message != FAULT_PROCESS_FAILED) {
        close_socket(effect);
        effect->phase = WAITING;
        effect->due_ms = now_ms + RESTART_MS;
    } else {
        end_effect(effect, len > 0 ? message + 1 : "its fault process exited without a response");
    }
}

static bool has_lost_task(const struct effects *effects, const struct effect *effect)
{
    scope(text_free) char *dir = task_dir_path(effects->dir, effect->order->task_id);

    return *effect->order->task_id && task_dir_lock_holder(dir) == 0;
}

static void poll_effect(const struct effects *effects, struct effect *effect, uint64_t now_ms)
{
    bool lasts = !is_of_kind(effect, IMPAIR__FAULT__KIND_KILL_PROCESS);

    if (effect->socket >= 0)
        receive_response(effect, now_ms);
    if (lasts && now_ms >= effect->until_ms)
        end_effect(effect,
                   effect->has_started ? NULL : "its duration elapsed before it could start");
    if (effect->phase != WAITING || now_ms < effect->due_ms)
        return;
    if (effect->has_started && has_lost_task(effects, effect))
        end_effect(effect, NULL);
    else
        start_effect(effects, effect, now_ms);
}

static void effect_free(struct effect *effect)
{
    end_effect(effect, NULL);
    list_remove(&effect->link);
    message_free(&effect->order->base);
    free(effect->problem);
    free(effect);
}

/* ---- orders */

static bool is_same(const Impair__Order *a, const Impair__Order *b)
{
    return a->injection_seq == b->injection_seq && a->part == b->part;
}

static struct effect *find(const struct effects *effects, const Impair__Order *order)
{
    list_each (link, &effects->all)
        if (is_same(list_entry(link, struct effect, link)->order, order))
            return list_entry(link, struct effect, link);
    return NULL;
}

/* A previous agent may have started the fault: lasting faults are resumed, and nothing is killed
 * twice. */
static void add(struct effects *effects, const Impair__Order *order, uint64_t now_ms)
{
    struct effect *effect = mem_new(struct effect);

    effect->order = (Impair__Order *)message_copy(&order->base);
    effect->socket = -1;
    effect->until_ms = now_ms + order->remaining_ms;
    effect->has_started = order->progress == IMPAIR__PROGRESS__BEGUN;
    if (order->progress == IMPAIR__PROGRESS__FAILED ||
        (effect->has_started && is_of_kind(effect, IMPAIR__FAULT__KIND_KILL_PROCESS)))
        effect->phase = ENDED;
    list_append(&effects->all, &effect->link);
}

void effects_apply_orders(struct effects *effects, Impair__Order *const *orders, size_t count,
                          uint64_t now_ms)
{
    list_each (link, &effects->all) {
        struct effect *effect = list_entry(link, struct effect, link);
        size_t i = 0;

        while (i < count && !is_same(orders[i], effect->order))
            i++;
        if (i < count)
            effect->order->progress = orders[i]->progress;
        else
            effect_free(effect);
    }
    for (size_t i = 0; i < count; i++)
        if (!find(effects, orders[i]))
            add(effects, orders[i], now_ms);
    effects_poll(effects, now_ms);
}

void effects_poll(struct effects *effects, uint64_t now_ms)
{
    list_each (link, &effects->all)
        poll_effect(effects, list_entry(link, struct effect, link), now_ms);
}

void effects_fail_all(struct effects *effects, const char *reason)
{
    list_each (link, &effects->all)
        end_effect(list_entry(link, struct effect, link), reason);
}

/* ---- queries */

static bool has_any(const struct effects *effects, bool (*predicate)(const struct effect *effect))
{
    list_each (link, &effects->all)
        if (predicate(list_entry(link, struct effect, link)))
            return true;
    return false;
}

static bool is_running(const struct effect *effect)
{
    return effect->phase != ENDED;
}

static bool is_starting(const struct effect *effect)
{
    return effect->phase == STARTING && !effect->has_started;
}

static bool cuts_power(const struct effect *effect)
{
    return effect->phase == ACTIVE && is_of_kind(effect, IMPAIR__FAULT__KIND_POWER_LOSS);
}

bool effects_have_orders(const struct effects *effects)
{
    return !list_is_empty(&effects->all);
}

bool effects_are_running(const struct effects *effects)
{
    return has_any(effects, is_running);
}

bool effects_are_starting(const struct effects *effects)
{
    return has_any(effects, is_starting);
}

bool effects_cut_power(const struct effects *effects)
{
    return has_any(effects, cuts_power);
}

void effects_report(const struct effects *effects, Impair__ImpairRequest *request)
{
    list_each (link, &effects->all) {
        const struct effect *effect = list_entry(link, struct effect, link);
        Impair__Progress shown = effect->order->progress;
        Impair__Outcome *outcome;

        if (effect->problem ? shown == IMPAIR__PROGRESS__FAILED
                            : !effect->has_started || shown != IMPAIR__PROGRESS__ORDERED)
            continue;
        outcome = (Impair__Outcome *)message_new(&impair__outcome__descriptor);
        outcome->injection_seq = effect->order->injection_seq;
        outcome->part = effect->order->part;
        if (effect->problem)
            outcome->problem = mem_string(effect->problem);
        request->outcomes =
            mem_grow(request->outcomes, request->n_outcomes, sizeof(Impair__Outcome *));
        request->outcomes[request->n_outcomes++] = outcome;
    }
}

/* ---- lifecycle */

struct effects *effects_new(uv_loop_t *loop, const char *dir)
{
    struct effects *effects = mem_new(struct effects);

    effects->loop = loop;
    effects->dir = dir;
    list_init(&effects->all);
    return effects;
}

void effects_free(struct effects *effects)
{
    list_each (link, &effects->all)
        effect_free(list_entry(link, struct effect, link));
    free(effects);
}
