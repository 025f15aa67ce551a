/* The thread of events: it reads the tables, starts what is due, and submits the commands that say
 * what came of it. */
#include "server/manager/events/events.h"

#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>

#include "proto/base/must.h"
#include "proto/codec/message.h"
#include "server/api/operation.h"
#include "server/base/log.h"
#include "server/manager/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/events/courier.h"
#include "server/manager/events/router.h"
#include "server/manager/events/timers.h"
#include "server/manager/prometheus/exposition.h"

enum {
    LOOK_MS = 200, /* It looks at least so often: whether it leads, and at a clock that may jump. */
    AGAIN_MS = 200, /* A command that was not carried out is submitted again after this time. */
};

/* Internal: clients cannot ask for them. */
enum step_kind { STEP_TIMERS, STEP_ROUTE, STEP_END, STEP_KINDS };

static const struct operation operations[STEP_KINDS] = {
    [STEP_TIMERS] = {.name = "RunTimers",
                     .request = &command__run_timers__descriptor,
                     .way = OPERATION_CHANGES},
    [STEP_ROUTE] = {.name = "RouteEvents",
                    .request = &command__route_events__descriptor,
                    .way = OPERATION_CHANGES},
    [STEP_END] = {.name = "EndInvocations",
                  .request = &command__end_invocations__descriptor,
                  .way = OPERATION_CHANGES},
};

/* One command of each kind is under way at a time, until the tables show it. */
struct step {
    bool is_busy;
    ProtobufCMessage *command; /* While the core does not have it. */
    uint64_t index;            /* It was applied there; 0: it was not, */
    uint64_t again_ms;         /* and is submitted again then. */
};

struct events {
    struct events_config config;
    struct mailbox *mailbox;
    pthread_t thread;
    atomic_bool is_stopping, wants_news;

    /* The thread's own. */
    uint64_t reign, term; /* term 0: this manager does not lead. */
    uint64_t first_index; /* What earlier leaders have done is visible from there on. */
    struct rng rng;
    State__Settings *settings;
    struct router *router;
    struct invoker *invoker;
    struct courier *courier;
    struct step steps[STEP_KINDS];
    uint64_t dropped_events, dropped_invocations; /* As last logged. */
    bool knows_dropped;
    struct log_quota losses, drops, failures;
};

/* ---- commands */

/* Takes the command, which may be NULL. */
static void submit(struct events *events, enum step_kind kind, void *command)
{
    struct errand *errand;

    if (!command)
        return;
    events->steps[kind] = (struct step){.is_busy = true};
    errand = errand_new(events->mailbox, events->reign);
    errand->command = command;
    errand->call.operation = &operations[kind];
    errand->call.write = true;
    errand->call.request = command;
    core_submit(events->config.core, &errand->call);
}

/* A read makes the core show what it has applied at once, and not some 20 ms later. */
static void hurry(struct events *events)
{
    struct errand *errand = errand_new(events->mailbox, events->reign);

    errand->call.operation = operation_named("AWSEvents.ListRules");
    core_submit(events->config.core, &errand->call);
}

static void log_lost(struct events *events, ProtobufCBinaryData answer)
{
    Command__LostInvocations *all =
        command__lost_invocations__unpack(NULL, answer.len, answer.data);
    uint64_t unsaid;

    for (size_t i = 0; all && i < all->n_lost; i++) {
        const Command__LostInvocation *lost = all->lost[i];

        if (log_quota_admits(&events->losses, core_loop_now_ms(), &unsaid))
            log_warning("target.given_up source=%s target=\"%s\" attempts=%u error=\"%s\" "
                        "dead_letter=\"%s\" unsaid=%" PRIu64,
                        lost->source_arn, lost->target_arn, lost->attempts, lost->error,
                        lost->dead_letter, unsaid);
    }
    command__lost_invocations__free_unpacked(all, NULL);
}

static bool runs_any(const Command__RunTimers *timers)
{
    for (size_t i = 0; i < timers->n_runs; i++)
        if (*timers->runs[i]->event)
            return true;
    return false;
}

static void take_command(struct events *events, struct errand *errand)
{
    const struct call *call = &errand->call;
    enum step_kind kind = (enum step_kind)(call->operation - operations);
    struct step *step = &events->steps[kind];

    step->command = steal(errand->command);
    step->again_ms = core_loop_now_ms() + AGAIN_MS;
    if (call->outcome != CALL_DONE || call->result->problem)
        return;
    step->index = call->index;
    if (kind == STEP_TIMERS && runs_any((const Command__RunTimers *)step->command))
        hurry(events);
    if (kind == STEP_END)
        log_lost(events, call->result->answer);
}

static void take_errands(struct events *events)
{
    struct list errands;

    list_init(&errands);
    mailbox_take(events->mailbox, &errands);
    list_each (link, &errands) {
        struct errand *errand = list_entry(link, struct errand, link);

        if (errand->reign == events->reign && errand->job)
            courier_take(events->courier, errand);
        else if (errand->reign == events->reign && errand->command)
            take_command(events, errand);
        errand_free(errand);
    }
}

/* Only a report is kept to be submitted again: the other two are made anew from the tables. */
static void settle(struct events *events, enum step_kind kind, uint64_t visible_index)
{
    struct step *step = &events->steps[kind];

    if (!step->command ||
        (step->index ? visible_index < step->index : core_loop_now_ms() < step->again_ms))
        return;
    if (kind == STEP_END && step->index == 0) {
        submit(events, kind, step->command);
        return;
    }
    if (kind == STEP_END)
        invoker_settled(events->invoker, (const Command__EndInvocations *)step->command);
    message_free(step->command);
    *step = (struct step){0};
}

/* ---- looking at the tables */

static void show_counts(struct event_counts *counts, const State__Bus *bus)
{
    counts->unmatched = bus->events;
    counts->waiting = bus->invocations;
    counts->delivered = bus->delivered;
    counts->retried = bus->retried;
    counts->given_up = bus->given_up;
    counts->dropped = bus->dropped_events + bus->dropped_invocations;
}

static void log_dropped(struct events *events, const State__Bus *bus)
{
    uint64_t unmatched = bus->dropped_events - events->dropped_events, unsaid;
    uint64_t matched = bus->dropped_invocations - events->dropped_invocations;

    if (events->knows_dropped && unmatched + matched > 0) {
        if (!log_quota_admits(&events->drops, core_loop_now_ms(), &unsaid))
            return;
        log_warning("events.dropped unmatched=%" PRIu64 " matched=%" PRIu64 " source=%s", unmatched,
                    matched, matched > 0 ? bus->dropped_source : "-");
    }
    events->knows_dropped = true;
    events->dropped_events = bus->dropped_events;
    events->dropped_invocations = bus->dropped_invocations;
}

static int run_timers(struct events *events, struct txn *txn, uint64_t *next_ms)
{
    struct timers_due due;
    int r;

    if (events->steps[STEP_TIMERS].is_busy)
        return 0;
    r = timers_look(txn, events->settings, core_loop_wall_ms(), &events->rng, &due);
    if (r < 0)
        return err_up(r);
    submit(events, STEP_TIMERS, due.runs);
    *next_ms = due.next_ms;
    return 0;
}

static int invoke(struct events *events, struct txn *txn, const State__Bus *bus)
{
    struct list jobs;
    int r;

    list_init(&jobs);
    r = invoker_look(events->invoker, txn, events->settings, bus, core_loop_wall_ms(), &jobs);
    list_each (link, &jobs) {
        list_remove(link);
        courier_start(events->courier, list_entry(link, struct job, link), &events->rng);
    }
    if (!events->steps[STEP_END].is_busy)
        submit(events, STEP_END, invoker_report(events->invoker));
    return err_up(r);
}

static int route(struct events *events, struct txn *txn, const State__Bus *bus)
{
    Command__RouteEvents *routed = NULL;
    int r = events->steps[STEP_ROUTE].is_busy
                ? 0
                : router_look(events->router, txn, events->settings, bus, &routed);

    submit(events, STEP_ROUTE, routed);
    return err_up(r);
}

/* Brings *next_ms forward to the time, of the wall clock, at which something is due. */
static int look(struct events *events, uint64_t *next_ms)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(bus_record_free) State__Bus *bus = NULL;
    int r = read_stale(events->config.env, &txn);

    if (r == 0)
        r = table_bus(txn, &bus);
    if (r == 0 && !events->settings)
        r = table_settings(txn, &events->settings);
    events->wants_news = r == 0;
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    show_counts(events->config.counts, bus);
    log_dropped(events, bus);
    r = run_timers(events, txn, next_ms);
    if (r == 0)
        r = invoke(events, txn, bus);
    if (r == 0)
        r = route(events, txn, bus);
    if (invoker_next_ms(events->invoker) < *next_ms)
        *next_ms = invoker_next_ms(events->invoker);
    return err_up(r);
}

/* ---- the thread */

static void end_leading(struct events *events)
{
    events->reign++;
    events->term = 0;
    events->wants_news = events->knows_dropped = false;
    courier_free(steal(events->courier));
    invoker_free(steal(events->invoker));
    router_free(steal(events->router));
    settings_record_free(steal(events->settings));
    for (enum step_kind kind = 0; kind < STEP_KINDS; kind++) {
        message_free(events->steps[kind].command);
        events->steps[kind] = (struct step){0};
    }
    show_counts(events->config.counts, &(State__Bus)STATE__BUS__INIT);
}

static void follow_leadership(struct events *events, const struct core_status *status)
{
    if (events->term != 0 && (!status->ready || status->term != events->term))
        end_leading(events);
    if (events->term != 0 || !status->ready)
        return;
    events->term = status->term;
    events->first_index = status->commit_index;
    events->wants_news = true;
    rng_seed(&events->rng, core_loop_wall_ms() ^ status->term << 48);
    events->router = router_new();
    events->invoker = invoker_new();
    events->courier = courier_new(&events->config, events->mailbox, events->reign, events->invoker);
}

/* Returns how long to wait. The mailbox is emptied before the status is read, so that no news is
 * missed; and the status is read before the tables, so that they show what it says. */
static int turn(struct events *events)
{
    uint64_t next_ms = UINT64_MAX, wall_ms, unsaid;
    struct core_status status;
    int r;

    take_errands(events);
    core_status(events->config.core, &status);
    follow_leadership(events, &status);
    if (events->term == 0 || status.applied_index < events->first_index)
        return LOOK_MS;
    for (enum step_kind kind = 0; kind < STEP_KINDS; kind++)
        settle(events, kind, status.applied_index);
    r = look(events, &next_ms);
    if (r < 0 && log_quota_admits(&events->failures, core_loop_now_ms(), &unsaid))
        log_error("events.failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
    wall_ms = core_loop_wall_ms();
    if (r < 0 || next_ms >= wall_ms + LOOK_MS)
        return LOOK_MS;
    return next_ms > wall_ms ? (int)(next_ms - wall_ms) : 0;
}

static void *run(void *context)
{
    struct events *events = context;
    struct pollfd bell = {.fd = mailbox_fd(events->mailbox), .events = POLLIN};

    while (!events->is_stopping) {
        int wait_ms = turn(events);

        if (!events->is_stopping && !(events->courier && courier_wait(events->courier, wait_ms)))
            (void)poll(&bell, 1, wait_ms);
    }
    end_leading(events);
    return NULL;
}

int events_open(const struct events_config *config, struct events **out)
{
    struct mailbox *mailbox;
    struct events *events;
    int r = mailbox_open(&mailbox);

    if (r < 0)
        return err_up(r);
    events = mem_new(struct events);
    events->config = *config;
    events->mailbox = mailbox;
    must_succeed(pthread_create(&events->thread, NULL, run, events));
    *out = events;
    return 0;
}

void events_close(struct events *events)
{
    if (!events)
        return;
    events->is_stopping = true;
    mailbox_ring(events->mailbox);
    pthread_join(events->thread, NULL);
    mailbox_close(events->mailbox);
    free(events);
}

void events_wake(struct events *events)
{
    if (events && events->wants_news)
        mailbox_ring(events->mailbox);
}

void events_print(const struct event_counts *counts, struct buffer *out)
{
    if (!counts)
        return;
    exposition_gauge(out, "cais_events_unmatched",
                     "Events that wait to be matched against the rules; 0 but on the leader.",
                     counts->unmatched);
    exposition_gauge(out, "cais_events_waiting",
                     "Events that wait for their targets; 0 but on the leader.", counts->waiting);
    exposition_gauge(out, "cais_events_delivered",
                     "Events that targets have ever taken; 0 but on the leader.",
                     counts->delivered);
    exposition_gauge(out, "cais_events_retried",
                     "Attempts that have ever failed and were repeated; 0 but on the leader.",
                     counts->retried);
    exposition_gauge(out, "cais_events_given_up",
                     "Events that were ever given up for a target; 0 but on the leader.",
                     counts->given_up);
    exposition_gauge(out, "cais_events_dropped",
                     "Events for which there ever was no room; 0 but on the leader.",
                     counts->dropped);
}
