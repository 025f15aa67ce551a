#include "server/worker/shutdown.h"

#include <stdlib.h>

#include "proto/shutdown.pb-c.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/session/watch_client.h"

enum {
    POLL_MS = 250,
    LOCAL_POLL_MS = 25,
    CALL_MS = 5000,
    RETRY_MAX_MS = 2000,
    SERVE_MS = 15000, /* How long a resume waits for the load balancer node. */
    LEADERLESS_MS = 15000,
    STOP_MS = 30000,
    STOP_LOCALLY_MS = 125000, /* Just over the longest stopTimeout that Fargate allows. */
    /* For the last reports and log lines, and for cached DNS answers that name this node. */
    LINGER_MS = 3000,
};

enum phase { RESUME, RUNNING, MOVE, STOP, STOP_LOCALLY, LINGER };

struct shutdown {
    struct worker_core *core;
    struct watch_client *client;
    enum phase phase;
    enum phase called_phase; /* That of the last call. */
    uint64_t deadline_ms;    /* Of the phase. */
    uint64_t responded_ms;   /* The leader's last response, or the start of the shutdown. */
    bool awaits_pool;        /* By the last response. */
    void (*done)(void *context);
    void *context;
};

static const struct {
    const char *name;
    bool needs_leader;
    Shutdown__Step step;
    uint64_t limit_ms;
} phases[] = {
    [RESUME] = {"resume", true, .step = SHUTDOWN__STEP__RESUME},
    [MOVE] = {"move", true, .step = SHUTDOWN__STEP__MOVE},
    [STOP] = {"stop", true, .step = SHUTDOWN__STEP__STOP, .limit_ms = STOP_MS},
    [STOP_LOCALLY] = {"stop_locally", .limit_ms = STOP_LOCALLY_MS},
    [LINGER] = {"linger", .limit_ms = LINGER_MS},
};

static void next_phase(struct shutdown *shutdown)
{
    shutdown->phase++;
    shutdown->awaits_pool = false;
    shutdown->deadline_ms = clock_steady_ms() + phases[shutdown->phase].limit_ms;
}

static void give_up_phase(struct shutdown *shutdown, const char *reason)
{
    log_warning("shutdown.incomplete phase=%s reason=\"%s\"", phases[shutdown->phase].name, reason);
    next_phase(shutdown);
}

/* A removed worker has nobody to report to, and must erase its secrets now. */
static void end_stopping(struct shutdown *shutdown)
{
    if (worker_core_is_removed(shutdown->core))
        shutdown->done(shutdown->context);
    else
        next_phase(shutdown);
}

static void on_wake(void *context)
{
    struct shutdown *shutdown = context;
    const uint64_t now_ms = clock_steady_ms();

    if (!shutdown_has_started(shutdown))
        return;
    watch_client_wake(shutdown->client, shutdown->phase == STOP_LOCALLY ? LOCAL_POLL_MS : POLL_MS);
    if (shutdown->phase == LINGER && now_ms >= shutdown->deadline_ms)
        shutdown->done(shutdown->context);
    else if (now_ms >= shutdown->deadline_ms)
        give_up_phase(shutdown, shutdown->awaits_pool ? "the pool was not healed at its time limit"
                                                      : "tasks were left at its time limit");
    else if (phases[shutdown->phase].needs_leader &&
             now_ms >= shutdown->responded_ms + LEADERLESS_MS)
        give_up_phase(shutdown, "no leader responds, or it is too old");
    else if (shutdown->phase == STOP_LOCALLY && worker_core_stop_tasks(shutdown->core) == 0)
        end_stopping(shutdown);
}

static bool on_result(void *context, struct watch_result *result)
{
    struct shutdown *shutdown = context;
    const Shutdown__ShutdownResponse *response = (const void *)result->response;

    if (!response)
        return false;
    shutdown->responded_ms = clock_steady_ms();
    if (*response->pool_problem && !shutdown->awaits_pool)
        log_info("shutdown.awaits_pool reason=\"%s\"", response->pool_problem);
    shutdown->awaits_pool = *response->pool_problem;
    if (response->is_done && shutdown->called_phase == shutdown->phase)
        next_phase(shutdown);
    else
        watch_client_pause(shutdown->client, POLL_MS);
    return true;
}

void shutdown_turn(struct shutdown *shutdown, bool is_registered, bool serves)
{
    const Worker__RegisterRequest *identity = worker_core_identity(shutdown->core);
    Shutdown__ShutdownRequest request = SHUTDOWN__SHUTDOWN_REQUEST__INIT;

    watch_client_set_registered(shutdown->client, is_registered);
    if (!phases[shutdown->phase].needs_leader || watch_client_state(shutdown->client) != WATCH_DUE)
        return;
    if (shutdown->phase == RESUME && !serves && clock_steady_ms() < shutdown->deadline_ms)
        return;
    request.worker_id = identity->worker_id;
    request.session = identity->session;
    request.step = phases[shutdown->phase].step;
    shutdown->called_phase = shutdown->phase;
    watch_client_call(shutdown->client, &request.base, CALL_MS);
}

void shutdown_start(struct shutdown *shutdown, uint64_t timeout_ms, void (*done)(void *context),
                    void *context)
{
    log_info("shutdown.started timeout_s=%u", (unsigned)(timeout_ms / 1000));
    shutdown->phase = MOVE;
    shutdown->responded_ms = clock_steady_ms();
    shutdown->deadline_ms = shutdown->responded_ms + timeout_ms;
    shutdown->done = done;
    shutdown->context = context;
    watch_client_wake(shutdown->client, POLL_MS);
}

void shutdown_leave(struct shutdown *shutdown, void (*done)(void *context), void *context)
{
    shutdown->phase = STOP_LOCALLY;
    shutdown->deadline_ms = UINT64_MAX;
    shutdown->done = done;
    shutdown->context = context;
    watch_client_wake(shutdown->client, 0);
}

bool shutdown_has_started(const struct shutdown *shutdown)
{
    return shutdown->phase > RUNNING;
}

struct shutdown *shutdown_open(uv_loop_t *loop, struct manager_link *link, struct worker_core *core)
{
    struct shutdown *shutdown = mem_new(struct shutdown);
    const struct watch_client_config client = {
        .link = link,
        .path = "/worker.Dispatcher/Shutdown",
        .response = &shutdown__shutdown_response__descriptor,
        .first_retry_ms = POLL_MS,
        .max_retry_ms = RETRY_MAX_MS,
        .on_result = on_result,
        .on_wake = on_wake,
        .context = shutdown,
    };

    shutdown->core = core;
    shutdown->deadline_ms = clock_steady_ms() + SERVE_MS;
    shutdown->client = watch_client_open(loop, &client);
    return shutdown;
}

void shutdown_close(struct shutdown *shutdown)
{
    if (shutdown)
        watch_client_close(shutdown->client);
    free(shutdown);
}
