#include "server/services/events/manager/invoker.h"

#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/consensus.h"
#include "scheduler/view/seqmap.h"
#include "server/base/fnv.h"

enum {
    SECOND_MS = 1000,
    UNKNOWN_RETRY_MS = 500,
    /* Limits on how far a target looks ahead for invocations that need not wait. */
    WINDOW_EVENTS = 1024,
    WINDOW_BYTES = 4 << 20,
    WINDOW_RESOURCES = 64,   /* Resources with waiting invocations. */
    LINES_BYTES = 512 << 10, /* A batch of log lines ends at this size. */
    REPORT_ATTEMPTS = 1024,
    REPORT_BYTES = LIMIT_COMMAND_BYTES / 2,
    /* No attempt starts while this many are finished but not reported. */
    ENDED_ATTEMPTS = 2 * REPORT_ATTEMPTS,
    ENDED_BYTES = 4 << 20,
};

/* A target that has a backlog. */
struct lane {
    uint64_t target_seq;
    uint64_t version; /* The backlog's version at the last scan. */
    uint64_t scan_ms; /* When to scan that version again. */
    uint64_t pass;    /* The last pass in which it had a backlog. */
    unsigned jobs;
};

/* Marks for what is known about an invocation beyond the tables. They are distinguished by their
 * addresses. */
static char mark_blocking; /* It is in progress, or has failed. */
static char mark_done;     /* Later invocations need not wait for it. */

struct invoker {
    struct seqmap lanes; /* By target seq. */
    struct seqmap marks; /* By invocation seq. */
    unsigned jobs[TARGET_DESTINATION + 1];
    Command__Attempt **ended; /* In order of completion. */
    size_t n_ended, ended_bytes;
    uint64_t version, scan_ms; /* As in a lane, but for all targets. */
    uint64_t pass;
    /* The next pass starts after this seq, where the last one ran out of capacity. */
    uint64_t resume_seq;
    struct seqmap calls; /* Call counts, keyed by a hash of the API destination's id. */
    uint64_t calls_s;    /* The second that those counts are for. */
};

struct invoker *invoker_new(void)
{
    return mem_new(struct invoker);
}

static void free_values(struct seqmap *map)
{
    void *value;

    for (size_t at = 0; (value = seqmap_next(map, &at));)
        free(value);
    seqmap_fini(map);
    *map = (struct seqmap){0};
}

void invoker_free(struct invoker *invoker)
{
    if (!invoker)
        return;
    free_values(&invoker->lanes);
    free_values(&invoker->calls);
    seqmap_fini(&invoker->marks);
    for (size_t i = 0; i < invoker->n_ended; i++)
        command__attempt__free_unpacked(invoker->ended[i], NULL);
    free(invoker->ended);
    free(invoker);
}

uint64_t invoker_next_ms(const struct invoker *invoker)
{
    return invoker->scan_ms;
}

static void lower_deadline(uint64_t *scan_ms, uint64_t at_ms)
{
    if (at_ms < *scan_ms)
        *scan_ms = at_ms;
}

static void mark(struct invoker *invoker, uint64_t seq, char *value)
{
    seqmap_remove(&invoker->marks, seq);
    seqmap_add(&invoker->marks, seq, value);
}

/* Takes ownership of `attempt`. An attempt that apply performs blocks nothing here, because apply
 * keeps the order. */
static void add_ended(struct invoker *invoker, Command__Attempt *attempt)
{
    bool has_failed = attempt->outcome == COMMAND__ATTEMPT_OUTCOME__ATTEMPT_FAILED;

    mark(invoker, attempt->seq, has_failed ? &mark_blocking : &mark_done);
    invoker->ended_bytes += command__attempt__get_packed_size(attempt);
    ADD(invoker, ended, attempt);
}

/* ---- one target */

struct pass {
    struct invoker *invoker;
    struct txn *txn;
    const State__Settings *settings;
    uint64_t wall_ms;
    struct list *jobs;
    uint64_t starved_seq; /* The first target that found no capacity; 0 if none. */
};

struct window {
    struct pass *pass;
    struct lane *lane;
    const State__TargetBacklog *backlog;
    enum target_kind kind;
    struct invoking invoking;
    bool is_read; /* `invoking` has been read. */
    struct job *job;
    /* The `order` values of the invocations that block others. */
    uint64_t waiting[WINDOW_RESOURCES];
    size_t waiting_count, events, bytes;
    bool is_starved;
};

static bool is_parallel(enum target_kind kind)
{
    return kind == TARGET_CLUSTER || kind == TARGET_DESTINATION;
}

static bool must_wait(const struct window *window, uint64_t order)
{
    for (size_t i = 0; i < window->waiting_count; i++)
        if (window->waiting[i] == order)
            return true;
    return false;
}

static int block_later(struct window *window, uint64_t order)
{
    if (!is_parallel(window->kind) || window->waiting_count == WINDOW_RESOURCES)
        return WALK_STOP;
    if (order != 0)
        window->waiting[window->waiting_count++] = order;
    return WALK_CONTINUE;
}

static bool has_capacity(const struct window *window, bool is_first_attempt)
{
    const struct invoker *invoker = window->pass->invoker;
    bool is_preferred = is_first_attempt && window->lane->jobs == 0;

    return invoker->n_ended < ENDED_ATTEMPTS && invoker->ended_bytes < ENDED_BYTES &&
           invoker->jobs[window->kind] < (is_preferred ? INVOKER_JOBS : INVOKER_JOBS / 2);
}

/* Count a call of the target's API destination, if its rate allows one more in this second. */
static bool count_call(const struct window *window)
{
    const State__ApiDestination *destination = window->invoking.destination;
    struct invoker *invoker = window->pass->invoker;
    int32_t *calls;

    if (!destination)
        return true;
    if (invoker->calls_s != window->pass->wall_ms / SECOND_MS)
        free_values(&invoker->calls);
    invoker->calls_s = window->pass->wall_ms / SECOND_MS;
    calls = seqmap_get(&invoker->calls, text_hash(destination->id));
    if (!calls)
        seqmap_add(&invoker->calls, text_hash(destination->id), calls = mem_new(int32_t));
    if (*calls >= destination->spec->invocation_rate_limit_per_second)
        return false;
    ++*calls;
    return true;
}

static void emit_job(struct window *window)
{
    if (!window->job)
        return;
    window->lane->jobs++;
    window->pass->invoker->jobs[window->kind]++;
    list_append(window->pass->jobs, &steal(window->job)->link);
}

static int attempt(struct window *window, const State__Invocation *invocation)
{
    struct pass *pass = window->pass;
    Command__Attempt *ended = NULL;
    int r = window->is_read
                ? 0
                : invoking_read(pass->txn, pass->settings, window->backlog, &window->invoking);

    window->is_read = true;
    if (r < 0)
        return err_up(r);
    if (!count_call(window)) {
        lower_deadline(&window->lane->scan_ms, (pass->wall_ms / SECOND_MS + 1) * SECOND_MS);
        return WALK_STOP;
    }
    r = invoking_begin(&window->invoking, invocation, pass->wall_ms, &window->job, &ended);
    if (r < 0)
        return err_up(r);
    if (ended) {
        add_ended(pass->invoker, ended);
        return WALK_CONTINUE;
    }
    mark(pass->invoker, invocation->seq, &mark_blocking);
    if (!is_parallel(window->kind))
        return window->job->bytes < LINES_BYTES ? WALK_CONTINUE : WALK_STOP;
    emit_job(window);
    return window->lane->jobs < INVOKER_TARGET_JOBS ? block_later(window, invocation->order)
                                                    : WALK_STOP;
}

/* Return WALK_STOP at the end of the window. */
static int consider(struct window *window, const State__Invocation *invocation)
{
    const char *known = seqmap_get(&window->pass->invoker->marks, invocation->seq);

    if (window->events++ == WINDOW_EVENTS || window->bytes > WINDOW_BYTES)
        return WALK_STOP;
    window->bytes += strlen(invocation->event);
    if (known == &mark_done || must_wait(window, invocation->order))
        return WALK_CONTINUE;
    if (known)
        return block_later(window, invocation->order);
    if (invocation->retry_ms > window->pass->wall_ms) {
        lower_deadline(&window->lane->scan_ms, invocation->retry_ms);
        return block_later(window, invocation->order);
    }
    if (!has_capacity(window, invocation->attempts == 0)) {
        window->is_starved = true;
        return WALK_STOP;
    }
    return attempt(window, invocation);
}

static int scan_window(struct window *window)
{
    scope(scan_fini) struct scan scan =
        scan_invocations(window->pass->txn, window->backlog->target_seq);
    State__Invocation *invocation;
    int r = WALK_CONTINUE;

    while (r == WALK_CONTINUE && scan_next(&scan, &invocation))
        r = consider(window, invocation);
    return err_up(r < 0 ? r : scan.error);
}

static int scan_backlog(struct pass *pass, struct lane *lane, const State__TargetBacklog *backlog)
{
    struct window window = {pass, lane, backlog, .kind = target_kind_of(backlog->target->arn)};
    int r = 0;

    lane->version = backlog->version;
    lane->scan_ms = UINT64_MAX;
    window.is_starved = !has_capacity(&window, true);
    if (!window.is_starved && lane->jobs < INVOKER_TARGET_JOBS)
        r = scan_window(&window);
    emit_job(&window);
    if (window.is_read)
        invoking_fini(&window.invoking);
    /* Capacity is freed when a job finishes or a report is applied, and another pass follows
     * then. */
    if (window.is_starved || r < 0)
        lane->version = 0;
    if (window.is_starved && pass->starved_seq == 0)
        pass->starved_seq = backlog->target_seq;
    return err_up(r);
}

/* ---- all targets */

/* Visit the targets whose seq is above `after_seq` and at most `until_seq`. */
static int scan_targets(struct pass *pass, uint64_t after_seq, uint64_t until_seq)
{
    scope(scan_fini) struct scan scan = scan_all(pass->txn, &target_backlog_table);
    struct invoker *invoker = pass->invoker;
    State__TargetBacklog *backlog;

    scan.key = key_number(after_seq);
    while (scan_next(&scan, &backlog) && backlog->target_seq <= until_seq) {
        struct lane *lane = seqmap_get(&invoker->lanes, backlog->target_seq);

        if (!lane) {
            lane = mem_new(struct lane);
            lane->target_seq = backlog->target_seq;
            seqmap_add(&invoker->lanes, lane->target_seq, lane);
        }
        lane->pass = invoker->pass;
        if (lane->version != backlog->version || lane->scan_ms <= pass->wall_ms)
            scan.error = scan_backlog(pass, lane, backlog);
        lower_deadline(&invoker->scan_ms, lane->scan_ms);
    }
    return err_up(scan.error);
}

static void drop_idle_lanes(struct invoker *invoker)
{
    struct seqmap kept = {0};
    struct lane *lane;

    for (size_t at = 0; (lane = seqmap_next(&invoker->lanes, &at));)
        if (lane->pass == invoker->pass || lane->jobs > 0)
            seqmap_add(&kept, lane->target_seq, lane);
        else
            free(lane);
    seqmap_fini(&invoker->lanes);
    invoker->lanes = kept;
}

int invoker_scan(struct invoker *invoker, struct txn *txn, const State__Settings *settings,
                 const State__Bus *bus, uint64_t wall_ms, struct list *jobs)
{
    struct pass pass = {invoker, txn, settings, wall_ms, jobs, .starved_seq = 0};
    int r;

    if (invoker->version == bus->backlogs_version && wall_ms < invoker->scan_ms)
        return 0;
    invoker->scan_ms = UINT64_MAX;
    invoker->pass++;
    r = scan_targets(&pass, invoker->resume_seq, UINT64_MAX);
    if (r == 0)
        r = scan_targets(&pass, 0, invoker->resume_seq);
    invoker->resume_seq = pass.starved_seq > 0 ? pass.starved_seq - 1 : 0;
    invoker->version = bus->backlogs_version;
    if (r < 0)
        invoker->scan_ms = wall_ms + UNKNOWN_RETRY_MS;
    else
        drop_idle_lanes(invoker);
    return err_up(r);
}

/* ---- outcomes */

static void schedule_scan(struct invoker *invoker, uint64_t target_seq, uint64_t at_ms)
{
    struct lane *lane = seqmap_get(&invoker->lanes, target_seq);

    if (lane)
        lower_deadline(&lane->scan_ms, at_ms);
    lower_deadline(&invoker->scan_ms, at_ms);
}

void invoker_ended(struct invoker *invoker, struct job *job, const struct job_end *end,
                   uint64_t wall_ms)
{
    struct lane *lane = seqmap_get(&invoker->lanes, job->target_seq);

    lane->jobs--;
    invoker->jobs[job->kind]--;
    for (size_t i = 0; i < job->n_attempts; i++) {
        if (!end) {
            seqmap_remove(&invoker->marks, job->attempts[i]->seq);
            continue;
        }
        attempt_end(job->attempts[i], end);
        add_ended(invoker, steal(job->attempts[i]));
    }
    schedule_scan(invoker, job->target_seq, end ? 0 : wall_ms + UNKNOWN_RETRY_MS);
    job_free(job);
}

Command__EndInvocations *invoker_report(struct invoker *invoker)
{
    Command__EndInvocations *report;
    size_t count = 0, bytes = 0;

    if (invoker->n_ended == 0)
        return NULL;
    while (count < invoker->n_ended && count < REPORT_ATTEMPTS && bytes < REPORT_BYTES)
        bytes += command__attempt__get_packed_size(invoker->ended[count++]);
    report = (Command__EndInvocations *)message_new(&command__end_invocations__descriptor);
    report->attempts = mem_copy(invoker->ended, count * sizeof(Command__Attempt *));
    report->n_attempts = count;
    invoker->n_ended -= count;
    invoker->ended_bytes -= bytes;
    memmove(invoker->ended, invoker->ended + count, invoker->n_ended * sizeof(Command__Attempt *));
    return report;
}

void invoker_report_applied(struct invoker *invoker, const Command__EndInvocations *report)
{
    for (size_t i = 0; i < report->n_attempts; i++) {
        seqmap_remove(&invoker->marks, report->attempts[i]->seq);
        schedule_scan(invoker, report->attempts[i]->target_seq, 0);
    }
}
