#include "server/manager/dispatch/worker_timeouts.h"

#include <sys/param.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "server/api/state/tables.h"
#include "server/manager/dispatch/pulls.h"
#include "storage/log.h"

enum {
    CHECK_INTERVAL_MS = 100,
    STALLED_MS =
        1000,        /* A check this late indicates a stall of this manager, not silent workers. */
    LOSE_BATCH = 10, /* Maximum workers per command; fewer if they have LOSE_TASKS tasks. */
    LOSE_TASKS = 250,
    RETURN_MS = 5 * 60 * 1000,
    STRAGGLE_MS = 60 * 1000, /* How long a mass reconnect to a new leader may take. */
    /* Tasks are replaced once all lost workers are declared, or after this time. */
    LOSE_FIRST_MS = 3000,
};

/* Workers that the command did not declare lost may be proposed again. */
static void lose_applied(struct core *core, struct proposal *proposal,
                         const Command__CommandResult *result)
{
    (void)result;
    for (size_t i = 0; i < proposal->worker_count; i++) {
        struct session *session = sessions_find(&core->dispatch.sessions, proposal->worker_seqs[i]);

        if (session)
            session->losing = false;
    }
}

struct silent {
    struct session *sessions[LOSE_BATCH];
    size_t count;
    size_t tasks; /* Total tasks of these workers. */
};

static void lose(struct core *core, const struct silent *silent)
{
    size_t count = silent->count;
    Command__Command *command = command_new(core);
    Command__LoseWorkers *body = mem_new(Command__LoseWorkers);
    struct proposal *proposal;
    uint64_t *seqs;

    command__lose_workers__init(body);
    body->worker_seqs = mem_new_array(uint64_t, count);
    body->sessions = mem_new_array(uint64_t, count);
    for (size_t i = 0; i < count; i++) {
        struct session *session = silent->sessions[i];

        body->worker_seqs[body->n_worker_seqs++] = session->worker_seq;
        /* A worker that registers again in the meantime is not lost. */
        body->sessions[body->n_sessions++] = session->number;
        session->losing = true;
    }
    body->silent_ms = core->config.worker_lost_ms;
    body->reason = mem_format("not heard of for %u ms", core->config.worker_lost_ms);
    command->body_case = COMMAND__COMMAND__BODY_LOSE_WORKERS;
    command->lose_workers = body;
    seqs = mem_copy(body->worker_seqs, count * sizeof *seqs);
    proposal = propose(core, command, lose_applied);
    proposal->worker_seqs = seqs;
    proposal->worker_count = count;
    propose_set_weight(core, proposal, silent->tasks);
}

static int add_silent(struct core *core, struct session *session, struct silent *silent)
{
    State__WorkerUsage *usage = NULL;
    int r;

    if (propose_should_wait(core)) {
        core->dispatch.timeouts.more = true;
        return 0;
    }
    r = table_worker_usage(core->txn, session->worker_seq, &usage);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    silent->sessions[silent->count++] = session;
    silent->tasks += (size_t)usage->running_tasks + usage->pending_tasks;
    state__worker_usage__free_unpacked(usage, NULL);
    if (silent->count == LOSE_BATCH || silent->tasks >= LOSE_TASKS) {
        lose(core, silent);
        *silent = (struct silent){0};
    }
    return 0;
}

/* With spread reconnects (assignments.c), a worker is back within two thirds of the interval. A
 * later one shows that the mass reconnect is delayed, so silence means nothing yet. */
static void note_stragglers(struct core *core, uint64_t late)
{
    uint64_t led_ms = core->now_ms - core->dispatch.timeouts.started_ms;
    uint64_t interval_ms = core->config.worker_lost_ms;
    bool is_overdue = core->dispatch.connected > SESSIONS_CROWD && 3 * led_ms > 2 * interval_ms &&
                      led_ms < STRAGGLE_MS;
    uint64_t *straggled_ms = &core->dispatch.timeouts.straggled_ms;

    if (late > STALLED_MS && *straggled_ms > 0)
        *straggled_ms = MIN(*straggled_ms + late, core->now_ms);
    for (size_t seq = 0; seq < core->dispatch.sessions.count; seq++) {
        struct session *session = core->dispatch.sessions.items[seq];

        if (!session || !session->is_inherited)
            continue;
        if (session->is_back && is_overdue)
            *straggled_ms = core->now_ms;
        session->is_inherited = session->connected && !session->is_back;
    }
}

static bool is_lost(const struct core *core, const struct session *session)
{
    uint64_t silent_since_ms = MAX(session->last_seen_ms, core->dispatch.timeouts.straggled_ms);

    if (session->losing || core->now_ms < silent_since_ms + core->config.worker_lost_ms)
        return false;
    return session->is_back || core->now_ms >= core->dispatch.timeouts.return_until_ms;
}

/* `late` is the time since the last check of all sessions. */
static int check_session(struct core *core, struct session *session, uint64_t late,
                         struct silent *silent)
{
    int r;

    if (late > STALLED_MS)
        session->last_seen_ms += late;
    if (session->last_seen_ms > core->now_ms)
        session->last_seen_ms = core->now_ms;
    r = pulls_heartbeat(core, session);
    if (r == 0 && is_lost(core, session))
        r = add_silent(core, session, silent);
    return err_up(r);
}

/* ---- the grace period for reconnecting */

static int set_grace_period(struct core *core, struct txn *txn, uint64_t until_ms)
{
    bool is_active = until_ms != 0;

    core->dispatch.timeouts.return_until_ms = until_ms;
    if (is_active == core->dispatch.timeouts.is_stored)
        return 0;
    core->dispatch.timeouts.is_stored = is_active;
    return err_up(log_alone_put(txn, is_active));
}

int worker_timeouts_load(struct core *core, struct txn *txn)
{
    int r = log_alone_get(txn, &core->dispatch.timeouts.is_stored);

    core->dispatch.timeouts.return_until_ms =
        core->dispatch.timeouts.is_stored ? core->now_ms + RETURN_MS : 0;
    return err_up(r);
}

uint32_t worker_timeouts_left_ms(const struct core *core)
{
    uint64_t until_ms = core->dispatch.timeouts.return_until_ms;

    return until_ms > core->now_ms ? (uint32_t)(until_ms - core->now_ms) : 0;
}

int worker_timeouts_adopt(struct core *core, uint32_t left_ms)
{
    return err_up(set_grace_period(core, core->txn, left_ms ? core->now_ms + left_ms : 0));
}

/* ---- the leader's part */

int worker_timeouts_check(struct core *core)
{
    uint64_t late = core->now_ms - core->dispatch.timeouts.checked_ms;
    struct silent silent = {0};
    int r = worker_timeouts_left_ms(core) ? 0 : set_grace_period(core, core->txn, 0);

    core->dispatch.timeouts.checked_ms = core->now_ms;
    core->dispatch.timeouts.more = false;
    core->dispatch.connected = sessions_connected(&core->dispatch.sessions);
    core->dispatch.awaited = sessions_awaited(&core->dispatch.sessions);
    note_stragglers(core, late);
    for (size_t seq = 0; seq < core->dispatch.sessions.count && r == 0; seq++) {
        struct session *session = core->dispatch.sessions.items[seq];

        if (!session || !session->connected)
            continue;
        r = check_session(core, session, late, &silent);
    }
    if (silent.count > 0)
        lose(core, &silent);
    if (!core->dispatch.timeouts.more)
        core->dispatch.timeouts.since_ms = core->now_ms;
    return err_up(r);
}

void worker_timeouts_begin(struct core *core)
{
    core->dispatch.timeouts.started_ms = core->dispatch.timeouts.checked_ms = core->now_ms;
    core->dispatch.timeouts.straggled_ms = 0;
    core->dispatch.timeouts.more = false;
}

bool worker_timeouts_are_due(const struct core *core)
{
    return core->now_ms >= worker_timeouts_deadline(core) ||
           (core->dispatch.timeouts.more && !propose_should_wait(core));
}

uint64_t worker_timeouts_deadline(const struct core *core)
{
    return core->dispatch.timeouts.checked_ms + CHECK_INTERVAL_MS;
}

bool zone_loss_suspected(const struct core *core)
{
    return core->dispatch.timeouts.more &&
           core->now_ms < core->dispatch.timeouts.since_ms + LOSE_FIRST_MS;
}
