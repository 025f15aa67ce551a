#include "tests/sim/sim_controllers.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/call_wait.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/alarms/alarms.h"
#include "server/manager/features/capacity/capacity_scaler.h"
#include "server/manager/features/definition_cleanup/unused_definitions.h"
#include "server/manager/features/metrics/metric_reader.h"
#include "server/manager/features/scaling/scaler.h"
#include "server/manager/outgoing/sender.h"
#include "server/services/events/manager/events.h"
#include "server/services/fis/manager/experiments.h"
#include "server/services/rds/manager/databases.h"
#include "server/services/rds/manager/failovers.h"
#include "server/services/sns/manager/notifications.h"
#include "server/services/sns/manager/outbox.h"
#include "server/system/program.h"
#include "tests/sim/fiber.h"
#include "tests/sim/sim_manager_internal.h"

enum {
    CONTROLLERS_MAX = 20,
    STEP_US = 20, /* Minimum time between two steps of one controller. */
    SCALE_AFTER_MS = 30000,
    RESPONSE_US = 300 * SIM_MS, /* On average. */
    FAILS_PPM = 250000,
    FAILURES_MAX = 2, /* Per delivery. */
};

struct hosted {
    struct sim_controllers *all;
    struct controller *controller;
    struct event step;
    uint64_t due_ms;           /* The result of the last step. */
    struct workload *workload; /* This and `fiber` are NULL for the automation's controllers. */
    struct fiber *fiber;
};

struct sim_controllers {
    struct sim_manager *manager;
    struct automation *automation;
    struct hosted hosted[CONTROLLERS_MAX];
    size_t count;
    struct list broadcasts; /* struct pending_broadcast */
    struct usages *usages;
    struct group_traffic *traffic;
    struct event_counts event_counts;
    struct notification_counts notification_counts;
};

static struct hosted *current; /* The controller whose step is running. */
static const struct sim_manager
    *clock_owner; /* The manager whose controllers last ran or started. */

/* ---- steps */

static void step_at(struct hosted *hosted, uint64_t at_us)
{
    struct sim_manager *manager = hosted->all->manager;

    if (manager->up && at_us != UINT64_MAX &&
        (!sim_is_set(&hosted->step) || hosted->step.at_us > at_us))
        sim_set(manager->config.sim, &hosted->step, at_us);
}

/* The core wakes a controller at the end of its turn, which is after the simulated disk time. */
static void wake(void *context)
{
    struct hosted *hosted = context;
    const struct sim_manager *manager = hosted->all->manager;

    step_at(hosted, manager_now_us(manager) + manager->disk.spent_us + STEP_US);
}

static void run_step(void *context)
{
    struct hosted *hosted = context;
    const struct sim_manager *manager = hosted->all->manager;

    hosted->due_ms =
        controller_step(hosted->controller, manager_steady_ms(manager), manager_wall_ms(manager));
}

static bool is_blocked(const struct hosted *hosted)
{
    return hosted->fiber && fiber_is_suspended(hosted->fiber);
}

/* Start a step, or continue one that is blocked. */
static void step(struct hosted *hosted)
{
    current = hosted;
    clock_owner = hosted->all->manager;
    manager_set_current(hosted->all->manager);
    if (hosted->fiber)
        fiber_run(hosted->fiber);
    else
        run_step(hosted);
}

/* A step that was blocked may have consumed a wake-up, so another follows it. */
static void step_due(struct event *event)
{
    struct hosted *hosted = list_entry(event, struct hosted, step);
    const struct sim_manager *manager = hosted->all->manager;
    const bool was_blocked = is_blocked(hosted);

    if (manager->paused)
        return;
    step(hosted);
    if (is_blocked(hosted))
        return;
    step_at(hosted, was_blocked || hosted->due_ms <= manager_steady_ms(manager)
                        ? manager_now_us(manager) + STEP_US
                        : sim_clock_when_us(&manager->clock, hosted->due_ms));
}

void sim_controllers_notify(struct sim_controllers *all)
{
    struct core_status status;

    if (!all || all->count == 0)
        return;
    core_status(all->manager->core, &status);
    for (size_t i = 0; i < all->count; i++)
        controller_notify(all->hosted[i].controller, &status);
}

void sim_controllers_resume(struct sim_controllers *all)
{
    for (size_t i = 0; all && i < all->count; i++)
        step_at(&all->hosted[i], 0);
}

struct sim_manager *sim_controller_manager(void)
{
    return current->all->manager;
}

struct workload *sim_controller_workload(void)
{
    return current->workload;
}

/* ---- blocking */

bool sim_controller_sleep(uint64_t us)
{
    struct hosted *hosted = current;
    const struct sim_manager *manager = hosted->all->manager;
    const uint64_t until_us = manager_now_us(manager) + us;

    while (manager->up && manager_now_us(manager) < until_us) {
        step_at(hosted, until_us);
        fiber_suspend(hosted->fiber);
    }
    return manager->up;
}

bool sim_program_takes(const struct program *program, uint64_t us)
{
    return sim_controller_sleep(us) && program->should_continue(program->context, 0);
}

/* A call that a controller waits for. A dying manager ends its controllers before its core, so the
 * call may outlive the controller's stack. */
struct waiter {
    struct call call;
    ProtobufCMessage *request;
    struct hosted *owner; /* NULL once the controller has stopped waiting. */
    bool is_done;
};

static void waiter_free(struct waiter *waiter)
{
    command__command_result__free_unpacked(waiter->call.result, NULL);
    message_free(waiter->request);
    free(waiter);
}

static void waiter_done(struct call *call)
{
    struct waiter *waiter = list_entry(call, struct waiter, call);

    waiter->is_done = true;
    if (waiter->owner)
        wake(waiter->owner);
    else
        waiter_free(waiter);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names. */
__typeof__(call_wait) __wrap_call_wait;
__typeof__(program_run) __wrap_program_run;
__typeof__(core_loop_now_ms) __wrap_core_loop_now_ms;
__typeof__(core_loop_wall_ms) __wrap_core_loop_wall_ms;

bool __wrap_call_wait(const struct core_handle *handle, struct call call)
{
    struct hosted *hosted = current;
    const struct sim_manager *manager = hosted->all->manager;
    struct waiter *waiter;
    bool succeeded;

    if (!manager->up)
        return false;
    waiter = mem_new(struct waiter);
    *waiter =
        (struct waiter){call, call.request ? message_copy(call.request) : NULL, .owner = hosted};
    waiter->call.request = waiter->request;
    waiter->call.done = waiter_done;
    handle->submit(handle->core, &waiter->call);
    while (manager->up && !waiter->is_done)
        fiber_suspend(hosted->fiber);
    waiter->owner = NULL;
    if (!waiter->is_done)
        return false;
    succeeded = manager->up && waiter->call.outcome == CALL_DONE &&
                !(waiter->call.result && waiter->call.result->problem);
    waiter_free(waiter);
    return succeeded;
}

int __wrap_program_run(const struct program *program, struct buffer *output, char **out_problem)
{
    struct workload *workload = current->workload;

    if (!workload || workload->type->run_program(workload, program, output))
        return 0;
    *out_problem = mem_format("%s: simulated failure", program->argv[0]);
    return PROGRAM_FAILED;
}

uint64_t __wrap_core_loop_now_ms(void)
{
    return manager_steady_ms(clock_owner);
}

uint64_t __wrap_core_loop_wall_ms(void)
{
    return manager_wall_ms(clock_owner);
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* ---- broadcasts */

/* A broadcast is stored at once, and completes a little later. */
struct pending_broadcast {
    struct list link;
    struct event response;
    struct inquiry *inquiry;
};

static void broadcast_due(struct event *event)
{
    struct pending_broadcast *pending = list_entry(event, struct pending_broadcast, response);

    list_remove(&pending->link);
    pending->inquiry->done(pending->inquiry);
    free(pending);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names. */
__typeof__(inquiries_submit) __wrap_inquiries_submit;

bool __wrap_inquiries_submit(struct inquiries *inquiries, struct inquiry *inquiry)
{
    struct workload *workload = current->workload;
    const struct sim_manager *manager = current->all->manager;
    struct pending_broadcast *pending;

    (void)inquiries;
    if (!manager->up)
        return false;
    pending = mem_new(struct pending_broadcast);
    *pending = (struct pending_broadcast){.response.due = broadcast_due, .inquiry = inquiry};
    inquiry->part_count = 1;
    inquiry->parts[0].has_answered = workload->type->store(workload, &inquiry->query);
    list_append(&current->all->broadcasts, &pending->link);
    sim_set(manager->config.sim, &pending->response,
            manager_now_us(manager) + sim_between(&workload->rng, RESPONSE_US, 2 * RESPONSE_US));
    return true;
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* ---- the automation's receivers and metric */

struct sender {
    struct hosted *owner;
    struct list transfers;
    size_t count;
    unsigned failures; /* Consecutive failures of the API destination. */
};

struct transfer {
    struct list link;
    struct sender *sender;
    struct event response; /* Unscheduled once the response has arrived. */
    struct sent sent;
};

static struct sim *sim_of(const struct sender *sender)
{
    return sender->owner->all->manager->config.sim;
}

static void response_due(struct event *event)
{
    struct hosted *owner = list_entry(event, struct transfer, response)->sender->owner;

    owner->controller->due_ms = 0; /* As the runner does after controller_type.wait. */
    step_at(owner, 0);
}

static void respond_later(struct sender *sender, struct sent sent, bool is_accepted,
                          struct rng *rng)
{
    struct transfer *transfer = mem_new(struct transfer);

    sent.end = is_accepted ? SENT_DONE : SENT_FAILED;
    sent.status = is_accepted ? 200 : 503;
    *transfer = (struct transfer){.sender = sender, .response.due = response_due, .sent = sent};
    list_append(&sender->transfers, &transfer->link);
    sender->count++;
    sim_set(sim_of(sender), &transfer->response,
            sim_of(sender)->now_us + sim_around(rng, RESPONSE_US));
}

/* Return whether the receiver accepted the request. */
static bool post(struct sender *sender, struct sent sent, uint64_t receiver, uint64_t id,
                 unsigned failures)
{
    struct sim_controllers *all = sender->owner->all;
    struct rng *rng = all->automation ? automation_rng(all->automation) : &all->manager->rng;
    bool is_accepted = failures >= FAILURES_MAX || !all->automation ||
                       automation_is_quiet(all->automation) || !sim_chance(rng, FAILS_PPM);

    respond_later(sender, sent, is_accepted, rng);
    manager_report_fact(
        all->manager, (struct fact){.kind = FACT_POSTED,
                                    .posted = {receiver, id, sender->owner->controller->status.term,
                                               is_accepted}});
    return is_accepted;
}

static void transfer_free(struct transfer *transfer)
{
    sim_unset(sim_of(transfer->sender), &transfer->response);
    list_remove(&transfer->link);
    transfer->sender->count--;
    free(transfer);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names. */
__typeof__(sender_open) __wrap_sender_open;
__typeof__(sender_free) __wrap_sender_free;
__typeof__(sender_count) __wrap_sender_count;
__typeof__(sender_send) __wrap_sender_send;
__typeof__(sender_request) __wrap_sender_request;
__typeof__(sender_ended) __wrap_sender_ended;
__typeof__(metrics_read) __wrap_metrics_read;
bool __wrap_metrics_are_caught_up(struct metrics *metrics);

int __wrap_sender_open(const struct sender_config *config, struct sender **out)
{
    (void)config;
    *out = mem_new(struct sender);
    (*out)->owner = current;
    list_init(&(*out)->transfers);
    return 0;
}

void __wrap_sender_free(struct sender *sender)
{
    if (!sender)
        return;
    list_each (link, &sender->transfers)
        transfer_free(list_entry(link, struct transfer, link));
    free(sender);
}

size_t __wrap_sender_count(const struct sender *sender)
{
    return sender->count;
}

void __wrap_sender_send(struct sender *sender, const struct sender_message *message)
{
    const struct delivery *delivery = message->context;

    post(sender, (struct sent){.context = message->context}, automation_receiver(message->to),
         delivery->message_seq, delivery->failures);
}

void __wrap_sender_request(struct sender *sender, const struct sender_request *request)
{
    struct workload *workload = sender->owner->workload;
    bool is_accepted;

    if (request->probe) {
        respond_later(sender, (struct sent){.context = request->context, .is_complete = true},
                      workload->type->probe(workload), &workload->rng);
        return;
    }
    is_accepted = post(sender, (struct sent){.context = request->context}, FACT_DESTINATION,
                       strtoull(request->body, NULL, 10), sender->failures);
    sender->failures = is_accepted ? 0 : sender->failures + 1;
}

bool __wrap_sender_ended(struct sender *sender, struct sent *out)
{
    list_each (link, &sender->transfers) {
        struct transfer *transfer = list_entry(link, struct transfer, link);

        if (sim_is_set(&transfer->response))
            continue;
        *out = transfer->sent;
        transfer_free(transfer);
        return true;
    }
    return false;
}

bool __wrap_metrics_are_caught_up(struct metrics *metrics)
{
    (void)metrics;
    return true;
}

int __wrap_metrics_read(struct metrics *metrics, const struct metric_reading *reading,
                        struct metric_points *out)
{
    const uint64_t period_ms = (uint64_t)reading->queries[0]->metric_stat->period * 1000;

    (void)metrics;
    out->count = current->all->automation ? (reading->to_ms - reading->from_ms) / period_ms : 0;
    out->items = mem_new_array(struct metric_point, out->count);
    for (size_t i = 0; i < out->count; i++)
        out->items[i] = (struct metric_point){reading->from_ms + i * period_ms,
                                              automation_metric(current->all->automation), 1};
    return 0;
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* ---- lifecycle */

static struct hosted *host(struct sim_controllers *all, struct controller *controller)
{
    struct hosted *hosted = &all->hosted[all->count++];
    struct inquiries *inquiries = (struct inquiries *)all; /* Any non-NULL pointer will do. */

    must(all->count <= CONTROLLERS_MAX);
    *hosted = (struct hosted){all, controller, .step.due = step_due};
    controller_attach(controller,
                      &(struct controller_host){CORE_HANDLE(all->manager->core), all->manager->env,
                                                inquiries, wake, hosted});
    wake(hosted);
    return hosted;
}

void sim_controllers_add(struct sim_manager *manager, struct workload *workload,
                         struct controller *controller)
{
    struct hosted *hosted = host(manager->controllers, controller);

    hosted->workload = workload;
    hosted->fiber = fiber_new(run_step, hosted);
}

struct measure_sources sim_controllers_sources(const struct sim_manager *manager)
{
    return (struct measure_sources){manager->env, manager->controllers->usages,
                                    manager->controllers->traffic};
}

static void add_automation(struct sim_controllers *all)
{
    struct metrics *metrics = (struct metrics *)all; /* Any non-NULL pointer will do. */
    const struct notifications_config config = {.counts = &all->notification_counts, .url = ""};
    struct controller *notifications = NULL;
    char *problem = notifications_new(&config, &notifications);

    must(!problem);
    host(all, alarms_new(metrics));
    host(all, scaler_new(&(struct track_rules){SCALE_AFTER_MS, SCALE_AFTER_MS, 0},
                         &(struct scale_sources){all->usages, all->traffic, metrics}));
    host(all, events_new(notifications_allowed(notifications), &all->event_counts));
    host(all, notifications);
}

void sim_controllers_start(struct sim_manager *manager)
{
    struct sim_controllers *all = mem_new(struct sim_controllers);

    manager->controllers = all;
    clock_owner = manager;
    all->manager = manager;
    all->automation = manager->config.automation;
    list_init(&all->broadcasts);
    all->usages = usages_new();
    all->traffic = group_traffic_new(SCALE_AFTER_MS);
    if (all->automation || manager->config.plan->is_driven)
        add_automation(all);
    if (manager->config.plan->is_driven) {
        static const struct manager_options no_machines = {.capacity_command = "true",
                                                           .capacity_in_after_ms = 900000};

        sim_controllers_add(manager, NULL, unused_definitions_new());
        sim_controllers_add(manager, NULL, databases_new());
        sim_controllers_add(manager, NULL, failovers_new());
        sim_controllers_add(manager, NULL, experiments_new(100));
        sim_controllers_add(manager, NULL, capacity_scaler_new(&no_machines));
    }
    workloads_add_controllers(manager->config.workloads, manager);
}

void sim_controllers_stop(struct sim_controllers *all)
{
    for (size_t i = 0; all && i < all->count; i++) {
        struct hosted *hosted = &all->hosted[i];

        controller_interrupt(hosted->controller);
        if (is_blocked(hosted))
            step(hosted); /* Nothing blocks on a manager that is down, so this ends the step. */
        step(hosted);
        sim_unset(all->manager->config.sim, &hosted->step);
    }
}

void sim_controllers_free(struct sim_controllers *all)
{
    if (!all)
        return;
    list_each (link, &all->broadcasts) {
        struct event *response = &list_entry(link, struct pending_broadcast, link)->response;

        sim_unset(all->manager->config.sim, response);
        broadcast_due(response);
    }
    for (size_t i = 0; i < all->count; i++) {
        controller_free(all->hosted[i].controller);
        fiber_free(all->hosted[i].fiber);
    }
    usages_free(all->usages);
    group_traffic_free(all->traffic);
    free(all);
}
