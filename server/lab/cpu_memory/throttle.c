#include "server/lab/cpu_memory/throttle.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/daemon.h"
#include "server/system/procfs.h"
#include "server/worker/impair/process_table.h"
#include "storage/files/file.h"

enum {
    PERIOD_MS = 100, /* So one percent is one millisecond. */
    PERIODS_PER_SCAN = 5,
};

struct claim {
    const struct fault *fault;
    unsigned percent;
};

struct victim {
    struct procfs_stat process;
    unsigned percent;
    bool is_held; /* The throttle has stopped it. */
};

struct throttle {
    struct daemon *daemon;
    uv_timer_t timer;
    struct claim claims[ACTIVE_FAULTS_MAX];
    size_t claim_count;
    struct victim *victims;
    size_t victim_count;
    unsigned periods;
    unsigned phase_ms; /* Offset in the period at which the timer fires next. */
};

/* ---- one process */

struct stop_state {
    bool is_stopped;
    bool is_stop_pending;
};

static struct stop_state stop_state_of(pid_t pid)
{
    scope(file_fclose) FILE *file = procfs_open(pid, "status");
    unsigned long long pending = 0;
    char line[256], state = 0;

    while (file && fgets(line, sizeof line, file))
        if (sscanf(line, "State: %c", &state) != 1 && sscanf(line, "ShdPnd: %llx", &pending) == 1)
            break;
    return (struct stop_state){state == 'T', pending >> (SIGSTOP - 1) & 1};
}

static void suspend(struct throttle *throttle, struct victim *victim)
{
    struct stop_state state = stop_state_of(victim->process.pid);

    victim->is_held = !state.is_stopped && !state.is_stop_pending &&
                      process_row_signal(&victim->process, SIGSTOP);
    supervisor_note_held(throttle->daemon->supervisor, victim->process.pid, victim->is_held);
}

/* Resume the process, unless someone else wants it stopped. That shows as a pending SIGSTOP,
 * because the signal stays pending on an already stopped process. */
static void resume(struct throttle *throttle, struct victim *victim)
{
    struct stop_state state;

    if (!victim->is_held)
        return;
    state = stop_state_of(victim->process.pid);
    if (!state.is_stopped || !state.is_stop_pending)
        process_row_signal(&victim->process, SIGCONT);
    victim->is_held = false;
    supervisor_note_held(throttle->daemon->supervisor, victim->process.pid, false);
}

static void resume_all(struct throttle *throttle)
{
    for (size_t i = 0; i < throttle->victim_count; i++)
        resume(throttle, &throttle->victims[i]);
}

/* ---- selecting processes */

static bool is_targeted(const struct target *target, const struct daemon *daemon,
                        const struct process_table *table, const struct procfs_stat *row)
{
    const struct lab_inventory *inventory = &daemon->inventory;

    for (size_t i = 0; i < daemon->layout->node_count && !target_is_of_tasks(target); i++) {
        pid_t node = target->nodes[i] ? supervisor_pid(daemon->supervisor, i) : 0;

        if (row->pid == node || process_table_is_descendant(table, row, node))
            return true;
    }
    for (size_t i = 0; i < inventory->count; i++)
        if (process_table_is_descendant(table, row, inventory->tasks[i].supervisor.pid) &&
            target_has_task(target, &inventory->tasks[i]))
            return true;
    return false;
}

/* Returns the number of processes that match the latest claim. */
static size_t scan_processes(struct throttle *throttle)
{
    struct process_table table;
    size_t latest_count = 0;

    process_table_init(&table);
    throttle->victims = mem_resize(throttle->victims, table.count + 1, sizeof *throttle->victims);
    throttle->victim_count = 0;
    for (size_t i = 0; i < table.count; i++) {
        struct victim victim = {.process = table.rows[i]};

        for (size_t j = 0; j < throttle->claim_count; j++) {
            const struct claim *claim = &throttle->claims[j];

            if (!is_targeted(&claim->fault->targets[0], throttle->daemon, &table, &table.rows[i]))
                continue;
            latest_count += j + 1 == throttle->claim_count;
            if (claim->percent > victim.percent)
                victim.percent = claim->percent;
        }
        if (victim.percent > 0)
            throttle->victims[throttle->victim_count++] = victim;
    }
    process_table_fini(&table);
    return latest_count;
}

/* ---- periods */

static void on_timer(uv_timer_t *timer)
{
    struct throttle *throttle = timer->data;
    unsigned now_ms = throttle->phase_ms, next_ms = PERIOD_MS;

    if (now_ms == 0 && ++throttle->periods % PERIODS_PER_SCAN == 0)
        scan_processes(throttle);
    for (size_t i = 0; i < throttle->victim_count; i++) {
        struct victim *victim = &throttle->victims[i];

        if (now_ms == 0)
            suspend(throttle, victim);
        if (victim->percent <= now_ms)
            resume(throttle, victim);
        else if (victim->percent < next_ms)
            next_ms = victim->percent;
    }
    throttle->phase_ms = next_ms % PERIOD_MS;
    uv_update_time(timer->loop);
    uv_timer_start(timer, on_timer, next_ms - now_ms, 0);
}

/* Start a new period with the current claims. Returns the same as scan_processes(). */
static size_t restart(struct throttle *throttle)
{
    resume_all(throttle);
    throttle->phase_ms = 0;
    throttle->periods = 0;
    uv_timer_start(&throttle->timer, on_timer, 0, 0);
    return scan_processes(throttle);
}

/* ---- claims */

size_t throttle_begin(struct daemon *daemon, const struct fault *fault, unsigned percent)
{
    struct throttle *throttle = daemon->throttle;
    size_t count;

    must(percent <= THROTTLE_PERCENT_MAX);
    if (!throttle) {
        throttle = daemon->throttle = mem_new(struct throttle);
        throttle->daemon = daemon;
        uv_timer_init(&daemon->loop, &throttle->timer);
        throttle->timer.data = throttle;
    }
    must(throttle->claim_count < ACTIVE_FAULTS_MAX);
    throttle->claims[throttle->claim_count++] = (struct claim){fault, percent};
    count = restart(throttle);
    if (count == 0)
        throttle_end(daemon, fault);
    return count;
}

static void on_closed(uv_handle_t *timer)
{
    struct throttle *throttle = timer->data;

    free(throttle->victims);
    free(throttle);
}

void throttle_end(struct daemon *daemon, const struct fault *fault)
{
    struct throttle *throttle = daemon->throttle;
    size_t kept = 0;

    for (size_t i = 0; i < throttle->claim_count; i++)
        if (throttle->claims[i].fault != fault)
            throttle->claims[kept++] = throttle->claims[i];
    throttle->claim_count = kept;
    if (kept > 0) {
        restart(throttle);
        return;
    }
    resume_all(throttle);
    uv_close((uv_handle_t *)&throttle->timer, on_closed);
    daemon->throttle = NULL;
}
