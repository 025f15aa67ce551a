#include "server/manager/experiments/experiments.h"

#include <string.h>

#include "proto/base/must.h"
#include "proto/codec/message.h"
#include "server/base/log.h"
#include "server/manager/core/core.h"
#include "server/manager/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/experiments/experiments_look.h"
#include "server/manager/members/inquiries.h"

enum {
    BUSY_MS = 100,  /* Between two looks while an experiment runs, */
    IDLE_MS = 1000, /* and while none does. */
};

struct experiments {
    struct experiments_config config;
    uv_timer_t timer;
    unsigned holders; /* The timer, the look, the delivery and each change. The last one frees. */
    bool is_closing;

    /* A look. The next one begins when its changes are done. */
    uv_work_t work;
    unsigned under_way;
    Experiment__Manager *managers[LIMIT_MANAGERS];
    size_t manager_count;
    struct experiments_due due;
    int r;

    /* The delivery of log lines; `delivered` is NULL while there is none. */
    struct inquiry inquiry;
    struct buffer question;
    Command__AdvanceExperiment *delivered;
};

/* A command on its way through the core. */
struct change {
    struct call call;
    struct experiments *experiments;
    Command__AdvanceExperiment *command;
};

static void forget_managers(struct experiments *experiments)
{
    while (experiments->manager_count > 0)
        message_free(&experiments->managers[--experiments->manager_count]->base);
}

static void release(struct experiments *experiments)
{
    if (--experiments->holders > 0)
        return;
    forget_managers(experiments);
    free(experiments);
}

/* ---- changes */

static void change_done(struct call *call)
{
    struct change *change = list_entry(call, struct change, call);
    const Command__Problem *problem = call->result ? call->result->problem : NULL;

    if (problem)
        log_error("experiments.failed error=\"%s\"", problem->text);
    message_free((ProtobufCMessage *)call->result);
    message_free(&change->command->base);
    change->experiments->under_way--;
    release(change->experiments);
    free(change);
}

/* Internal: clients cannot ask for it. */
static const struct operation advance_experiment = {.name = "AdvanceExperiment",
                                                    .request =
                                                        &command__advance_experiment__descriptor,
                                                    .way = OPERATION_CHANGES};

static bool leads(const struct experiments *experiments)
{
    struct core_status status;

    if (experiments->is_closing)
        return false;
    core_status(experiments->config.core, &status);
    return status.ready;
}

/* Takes command. If this manager does not lead any more, the next leader looks itself. */
static void submit(struct experiments *experiments, Command__AdvanceExperiment *command)
{
    struct change *change;

    if (!leads(experiments)) {
        message_free(&command->base);
        return;
    }
    change = mem_new(struct change);
    *change = (struct change){{.operation = &advance_experiment,
                               .write = true,
                               .request = &command->base,
                               .done = change_done},
                              experiments,
                              command};
    experiments->holders++;
    experiments->under_way++;
    core_submit(experiments->config.core, &change->call);
}

/* ---- log lines */

static void delivery_done(struct inquiry *inquiry)
{
    struct experiments *experiments = list_entry(inquiry, struct experiments, inquiry);
    bool is_kept = false;

    for (size_t i = 0; i < inquiry->part_count; i++)
        is_kept |= inquiry->parts[i].has_answered;
    if (is_kept)
        submit(experiments, steal(experiments->delivered));
    message_free((ProtobufCMessage *)steal(experiments->delivered));
    inquiry_fini(inquiry);
    buffer_fini(&experiments->question);
    release(experiments);
}

/* A line's id is made of the question's time, so that is the line's own, and not the clock's. */
static void deliver(struct experiments *experiments, struct experiments_due *due)
{
    struct buffer *question = &experiments->question;

    *question = (struct buffer){0};
    question_answer(&due->lines->base, question);
    experiments->inquiry = (struct inquiry){
        .question = {operation_of_request(due->lines->base.descriptor)->name,
                     {question->base, question->len},
                     (uint64_t)due->lines->log_events[0]->timestamp},
        .tells = true,
        .done = delivery_done,
    };
    experiments->delivered = steal(due->delivered);
    experiments->holders++;
    if (!inquiries_ask(experiments->config.inquiries, &experiments->inquiry))
        delivery_done(&experiments->inquiry);
}

/* ---- looks */

static void look(uv_work_t *work)
{
    struct experiments *experiments = work->data;
    const struct plan_world world = {experiments->managers, experiments->manager_count,
                                     experiments->config.limit_percent};
    scope(txn_abort) struct txn *txn = NULL;

    experiments->r = read_stale(experiments->config.env, &txn);
    if (experiments->r == 0)
        experiments->r = experiments_look(txn, &world, core_loop_wall_ms(), &experiments->due);
}

static void tick(uv_timer_t *timer);

static void looked(uv_work_t *work, int status)
{
    struct experiments *experiments = work->data;
    struct experiments_due *due = &experiments->due;

    must(status == 0);
    if (experiments->r < 0)
        log_error("experiments.failed error=\"%s\"", strerror(-experiments->r));
    for (size_t i = 0; i < due->n_commands; i++)
        submit(experiments, steal(due->commands[i]));
    if (due->lines && !experiments->delivered && leads(experiments))
        deliver(experiments, due);
    if (!experiments->is_closing)
        must_succeed(uv_timer_start(&experiments->timer, tick,
                                    due->is_busy && experiments->r == 0 ? BUSY_MS : IDLE_MS,
                                    BUSY_MS));
    experiments_due_fini(due);
    release(experiments);
}

static void add_manager(void *context, const struct member *member, bool answers)
{
    struct experiments *experiments = context;
    Experiment__Manager *manager = (void *)message_new(&experiment__manager__descriptor);

    manager->id = member->id;
    manager->name = mem_string(member->name);
    manager->zone = mem_string(member->zone);
    manager->votes = member->role == MEMBER_VOTER;
    manager->answers = answers;
    experiments->managers[experiments->manager_count++] = manager;
}

static void tick(uv_timer_t *timer)
{
    struct experiments *experiments = timer->data;

    if (experiments->under_way > 0)
        return;
    if (!leads(experiments)) {
        must_succeed(uv_timer_start(timer, tick, IDLE_MS, IDLE_MS));
        return;
    }
    must_succeed(uv_timer_stop(timer));
    forget_managers(experiments);
    core_each_member(experiments->config.core, add_manager, experiments);
    experiments->holders++;
    must_succeed(uv_queue_work(timer->loop, &experiments->work, look, looked));
}

/* ---- life */

struct experiments *experiments_open(uv_loop_t *loop, const struct experiments_config *config)
{
    struct experiments *experiments = mem_new(struct experiments);

    experiments->config = *config;
    experiments->holders = 1;
    experiments->timer.data = experiments->work.data = experiments;
    must_succeed(uv_timer_init(loop, &experiments->timer));
    must_succeed(uv_timer_start(&experiments->timer, tick, IDLE_MS, IDLE_MS));
    return experiments;
}

static void timer_closed(uv_handle_t *handle)
{
    release(handle->data);
}

void experiments_close(struct experiments *experiments)
{
    if (!experiments)
        return;
    experiments->is_closing = true;
    uv_close((uv_handle_t *)&experiments->timer, timer_closed);
}
