/*
 * Test fixture for the scheduler. It holds the state, applies plans to it and updates the view, as
 * a leader does with the tables. Tasks change phase only when the test advances them.
 */
#pragma once

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "scheduler/schedule.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"

#define WORLD_CLUSTER   1u
#define WORLD_WORKERS   16u
#define WORLD_SERVICES  4u
#define WORLD_TASKS     20000u
#define WORLD_REVISIONS 64u
#define WORLD_START_MS  1000000u
#define WORLD_BUDGET    4096u

struct world_worker {
    uint64_t seq;
    char zone[8];
    char id[33];
    const char *pool; /* NULL: none. */
    bool lost;
    uint64_t silent_ms;
    bool impaired, flapping;
    bool draining;
    enum view_emptying emptying;
    uint64_t empty_by_ms;
    uint32_t cpu;
    uint32_t memory;
};

struct world_task {
    uint64_t seq; /* Its index + 1. */
    uint64_t worker_seq;
    uint64_t service_seq; /* 0: standalone. */
    uint64_t deployment_seq;
    uint32_t cpu;
    uint32_t memory;
    uint16_t port; /* 0: none. */
    enum view_phase phase;
    bool leaving;
    bool absent;
    uint64_t protected_until_ms;
    uint64_t healthy_ms;
    bool unhealthy; /* According to its load balancers. */
    uint64_t started_ms;
    uint32_t member;
};

struct world_deployment {
    uint64_t seq;
    char id[24];
    bool gone;
    bool completed;
    bool failed;
    uint32_t cpu;
    uint32_t memory;
    uint16_t port;
    const char *member; /* An expression; NULL: none. */
    struct view_strategy strategy;
    size_t strategy_count; /* 0 or 1. */
    uint64_t start_after_ms, back_off_ms;
    struct view_avoided avoided[6];
    size_t avoided_count;
    uint32_t desired; /* Used if the service's deployments scale separately. */
    bool ends;
    struct view_volumes volumes;
    enum service_volumes policy;
};

struct world_service {
    uint64_t seq;
    char name[16];
    enum view_service_status status;
    bool daemon;
    const struct view_share *shares; /* Its capacity provider strategy. */
    size_t share_count;
    uint32_t desired;
    uint32_t minimum;
    uint32_t maximum;
    bool steady;
    bool has_returned;
    bool apart;
    bool shifts; /* Traffic goes from the first to the last deployment. */
    struct view_shift shift;
    enum shift_end shift_end; /* How the last shift ended. */
    bool balances;
    bool balanced; /* Load balancers decide its tasks' health (world_report_health). */
    uint64_t grace_ms;
    struct service_tags tags;
    struct world_deployment deployments[WORLD_REVISIONS];
    size_t deployment_count;
    size_t back_to; /* 1 + the primary's index, after a rollback. 0: the last one is the primary. */
};

struct world {
    struct view *view;
    uint64_t now_ms;
    uint64_t next_wakeup_ms;
    uint64_t healthy_after_ms; /* Time that a task needs to become healthy once RUNNING. */
    struct world_worker workers[WORLD_WORKERS];
    size_t worker_count;
    struct world_service services[WORLD_SERVICES];
    size_t service_count;
    struct world_task *tasks;
    size_t task_count;
    struct buffer events; /* One per line. */
    size_t event_count;
    size_t started;
    size_t stopped;
};

static inline struct world_worker *world_worker(struct world *world, uint64_t seq)
{
    ck_assert_uint_ge(seq, 1);
    ck_assert_uint_le(seq, world->worker_count);
    return &world->workers[seq - 1];
}

static inline struct world_service *world_service(struct world *world, uint64_t seq)
{
    ck_assert_uint_ge(seq, 1);
    ck_assert_uint_le(seq, world->service_count);
    return &world->services[seq - 1];
}

static inline struct world_deployment *world_primary(struct world_service *service)
{
    return &service->deployments[(service->back_to ? service->back_to : service->deployment_count) -
                                 1];
}

/* ---- updating the view */

/* Put the worker and its resource usage into the view. Fail the test if it is overcommitted. */
static inline void world_put_worker(struct world *world, uint64_t seq)
{
    struct world_worker *worker = world_worker(world, seq);
    const struct query_attribute zone = {"ecs.availability-zone", worker->zone};
    struct view_port ports[64];
    struct view_worker record = {.seq = seq,
                                 .cluster_seq = WORLD_CLUSTER,
                                 .id = worker->id,
                                 .zone = worker->zone,
                                 .pool = worker->pool,
                                 .attributes = &zone,
                                 .attribute_count = 1,
                                 .active = !worker->draining,
                                 .leaving = worker->draining,
                                 .impaired = worker->impaired,
                                 .flapping = worker->flapping,
                                 .emptying = worker->emptying,
                                 .empty_by_ms = worker->empty_by_ms,
                                 .connected = !worker->lost,
                                 .silent_ms = worker->silent_ms,
                                 .cpu = worker->cpu,
                                 .memory = worker->memory,
                                 .ports_used = ports};

    for (size_t i = 0; i < world->task_count; i++) {
        const struct world_task *task = &world->tasks[i];

        if (task->worker_seq != seq || task->phase == VIEW_TASK_STOPPED)
            continue;
        record.cpu_used += task->cpu;
        record.memory_used += task->memory;
        if (!task->port)
            continue;
        for (size_t j = 0; j < record.port_count; j++)
            ck_assert_uint_ne(ports[j].number, task->port);
        ck_assert_uint_lt(record.port_count, 64);
        ports[record.port_count++] = (struct view_port){.number = task->port};
    }
    ck_assert_uint_le(record.cpu_used, record.cpu);
    ck_assert_uint_le(record.memory_used, record.memory);
    view_put_worker(world->view, &record);
}

static inline uint32_t world_shift_desired(const struct world_service *service, uint64_t seq)
{
    const struct view_shift *shift = &service->shift;
    bool runs = (seq == shift->blue_seq && shift_blue_runs(&shift->at)) ||
                (seq == shift->green_seq && shift_green_runs(&shift->at));

    return runs ? service->desired : 0;
}

static inline void world_put_service(struct world *world, const struct world_service *service)
{
    size_t primary = (service->back_to ? service->back_to : service->deployment_count) - 1;
    struct view_deployment deployments[WORLD_REVISIONS];
    struct view_port ports[WORLD_REVISIONS];
    struct view_service record = {.seq = service->seq,
                                  .cluster_seq = WORLD_CLUSTER,
                                  .name = service->name,
                                  .status = service->status,
                                  .daemon = service->daemon,
                                  .shares = service->shares,
                                  .share_count = service->share_count,
                                  .desired_count = service->desired,
                                  .minimum_healthy_percent = service->minimum,
                                  .maximum_percent = service->maximum,
                                  .steady = service->steady,
                                  .has_returned = service->has_returned,
                                  .independent = service->apart || service->shifts,
                                  .shift = service->shifts ? &service->shift : NULL,
                                  .balances = service->balances,
                                  .grace_ms = service->grace_ms,
                                  .tags = service->tags,
                                  .deployments = deployments};

    for (size_t i = 0; i < service->deployment_count; i++) {
        const struct world_deployment *deployment = &service->deployments[i];

        if (deployment->gone)
            continue;
        ports[i] = (struct view_port){.number = deployment->port};
        deployments[record.deployment_count++] = (struct view_deployment){
            .seq = deployment->seq,
            .id = deployment->id,
            .primary = deployment->seq == service->deployments[primary].seq,
            .rollout = deployment->failed      ? DEPLOY_FAILED
                       : deployment->completed ? DEPLOY_DONE
                                               : DEPLOY_IN_PROGRESS,
            .cpu = deployment->cpu,
            .memory = deployment->memory,
            .ports = &ports[i],
            .port_count = deployment->port != 0,
            .rules = {.members = &deployment->member,
                      .member_count = deployment->member != NULL,
                      .strategies = &deployment->strategy,
                      .strategy_count = deployment->strategy_count},
            .start_after_ms = deployment->start_after_ms,
            .back_off_ms = deployment->back_off_ms,
            .avoided = deployment->avoided,
            .avoided_count = deployment->avoided_count,
            .desired_count = service->shifts ? world_shift_desired(service, deployment->seq)
                                             : deployment->desired,
            .ends = deployment->ends,
            .volumes = deployment->volumes,
            .policy = deployment->policy,
        };
    }
    view_put_service(world->view, &record);
}

static inline void world_put_task(struct world *world, const struct world_task *task)
{
    struct view_task record = {.seq = task->seq,
                               .worker_seq = task->worker_seq,
                               .service_seq = task->service_seq,
                               .deployment_seq = task->deployment_seq,
                               .phase = task->phase,
                               .healthy_ms = task->healthy_ms,
                               .leaving = task->leaving,
                               .absent = task->absent,
                               .unhealthy = task->unhealthy,
                               .started_ms = task->started_ms,
                               .member = task->member,
                               .protected_until_ms = task->protected_until_ms};

    view_put_task(world->view, &record);
}

/* ---- setup */

static inline void world_init(struct world *world)
{
    *world = (struct world){.now_ms = WORLD_START_MS, .view = view_new()};
    world->tasks = mem_new_array(struct world_task, WORLD_TASKS);
}

static inline void world_fini(struct world *world)
{
    view_free(world->view);
    free(world->tasks);
    buffer_fini(&world->events);
}

static inline uint64_t world_add_worker(struct world *world, const char *zone, uint32_t cpu,
                                        uint32_t memory)
{
    struct world_worker *worker = &world->workers[world->worker_count++];

    ck_assert_uint_le(world->worker_count, WORLD_WORKERS);
    *worker = (struct world_worker){.seq = world->worker_count, .cpu = cpu, .memory = memory};
    snprintf(worker->zone, sizeof worker->zone, "%s", zone);
    snprintf(worker->id, sizeof worker->id, "%032zx", world->worker_count);
    world_put_worker(world, worker->seq);
    return worker->seq;
}

/* Two workers in each of three zones; 1 and 2 are in a, 3 and 4 in b, 5 and 6 in c. */
static inline void world_init_lab(struct world *world)
{
    world_init(world);
    for (int i = 0; i < 6; i++)
        world_add_worker(world, (const char *[]){"a", "b", "c"}[i / 2], 4096, 4096);
}

static inline struct world_deployment *world_add_revision(struct world *world,
                                                          struct world_service *service,
                                                          uint32_t cpu, uint32_t memory)
{
    struct world_deployment *deployment = &service->deployments[service->deployment_count++];

    ck_assert_uint_le(service->deployment_count, WORLD_REVISIONS);
    *deployment =
        (struct world_deployment){.seq = service->deployment_count, .cpu = cpu, .memory = memory};
    snprintf(deployment->id, sizeof deployment->id, "ecs-svc/%zu", service->deployment_count);
    service->steady = false;
    service->back_to = 0;
    world_put_service(world, service);
    return deployment;
}

static inline struct world_service *world_add_service(struct world *world, uint32_t desired,
                                                      uint32_t cpu, uint32_t memory)
{
    struct world_service *service = &world->services[world->service_count++];

    ck_assert_uint_le(world->service_count, WORLD_SERVICES);
    *service = (struct world_service){
        .seq = world->service_count, .desired = desired, .minimum = 100, .maximum = 200};
    snprintf(service->name, sizeof service->name, "s%zu", world->service_count);
    world_add_revision(world, service, cpu, memory);
    return service;
}

static inline void world_scale(struct world *world, struct world_service *service, uint32_t desired)
{
    service->desired = desired;
    service->steady = false;
    world_put_service(world, service);
}

/* ---- counting */

static inline uint32_t world_count(const struct world *world, const struct world_service *service,
                                   uint64_t deployment_seq, enum view_phase phase)
{
    uint32_t count = 0;

    for (size_t i = 0; i < world->task_count; i++) {
        const struct world_task *task = &world->tasks[i];

        count += task->service_seq == service->seq && task->phase == phase &&
                 (!deployment_seq || task->deployment_seq == deployment_seq);
    }
    return count;
}

static inline uint32_t world_running(const struct world *world, const struct world_service *service)
{
    return world_count(world, service, 0, VIEW_TASK_RUNNING);
}

/* Count the tasks whose desired status is RUNNING. */
static inline uint32_t world_desired_running(const struct world *world,
                                             const struct world_service *service)
{
    return world_running(world, service) + world_count(world, service, 0, VIEW_TASK_PENDING);
}

static inline uint32_t world_on_worker(const struct world *world,
                                       const struct world_service *service, uint64_t worker_seq)
{
    uint32_t count = 0;

    for (size_t i = 0; i < world->task_count; i++) {
        const struct world_task *task = &world->tasks[i];

        count += task->service_seq == service->seq && task->worker_seq == worker_seq &&
                 (task->phase == VIEW_TASK_PENDING || task->phase == VIEW_TASK_RUNNING);
    }
    return count;
}

/* "2 2 2": tasks desired RUNNING in zones a, b and c. */
static inline const char *world_zones(struct world *world, const struct world_service *service)
{
    static char text[48];
    uint32_t in[3] = {0};

    for (size_t i = 0; i < world->worker_count; i++)
        in[world->workers[i].zone[0] - 'a'] +=
            world_on_worker(world, service, world->workers[i].seq);
    snprintf(text, sizeof text, "%u %u %u", in[0], in[1], in[2]);
    return text;
}

static inline size_t world_count_events(struct world *world, const char *part)
{
    size_t count = 0;

    for (const char *at = buffer_text(&world->events); (at = strstr(at, part)); at++)
        count++;
    return count;
}

/* Set the load balancers' health verdict for a running task. */
static inline void world_report_health(struct world *world, struct world_task *task, bool healthy)
{
    if (task->phase != VIEW_TASK_RUNNING)
        return;
    task->healthy_ms = healthy ? 0 : VIEW_NEVER;
    task->unhealthy = !healthy;
    world_service(world, task->service_seq)->steady = false;
    world_put_task(world, task);
    world_put_service(world, world_service(world, task->service_seq));
}

/* ---- running turns */

static inline void world_set_phase(struct world *world, struct world_task *task,
                                   enum view_phase phase)
{
    if (task->phase == phase)
        return;
    task->phase = phase;
    if (phase == VIEW_TASK_RUNNING && world->healthy_after_ms)
        task->healthy_ms = world->now_ms + world->healthy_after_ms;
    if (phase == VIEW_TASK_RUNNING && task->service_seq &&
        world_service(world, task->service_seq)->balanced) {
        task->healthy_ms = VIEW_NEVER;
        task->started_ms = world->now_ms;
    }
    if (task->service_seq)
        world_service(world, task->service_seq)->steady = false;
    world_put_task(world, task);
    world_put_worker(world, task->worker_seq);
    if (task->service_seq)
        world_put_service(world, world_service(world, task->service_seq));
}

static inline void world_add_task(struct world *world, const struct plan_item *item,
                                  uint64_t worker_seq)
{
    struct world_service *service = world_service(world, item->service_seq);
    const struct world_deployment *deployment = &service->deployments[item->deployment_seq - 1];
    struct world_task *task = &world->tasks[world->task_count++];

    ck_assert_uint_le(world->task_count, WORLD_TASKS);
    *task = (struct world_task){.seq = world->task_count,
                                .worker_seq = worker_seq,
                                .service_seq = item->service_seq,
                                .deployment_seq = item->deployment_seq,
                                .cpu = deployment->cpu,
                                .memory = deployment->memory,
                                .port = deployment->port,
                                .member = item->member,
                                .phase = VIEW_TASK_STOPPED};
    world->started++;
    world_set_phase(world, task, VIEW_TASK_PENDING);
}

static inline void world_apply_shift(struct world_service *service, const struct plan_item *item)
{
    ck_assert_uint_eq(item->from_step, service->shift.step);
    service->shift.step++;
    if (item->shift.moves)
        service->shift.at = item->shift.at;
    service->shift_end = item->shift.end;
    service->shifts = !item->shift.end;
    if (item->shift.end == SHIFT_ROLLED_BACK)
        service->deployment_count--;
    if (item->shift.end)
        world_primary(service)->completed = true;
}

static inline void world_apply_note(struct world *world, const struct plan_item *item)
{
    struct world_service *service = world_service(world, item->service_seq);

    for (size_t i = 0; i < item->event_count; i++, world->event_count++)
        buffer_append_format(&world->events, "%s\n", item->events[i]);
    service->steady = item->steady;
    if (service->daemon)
        service->desired = item->desired_count;
    for (size_t i = 0; i < item->count; i++)
        service->deployments[item->seqs[i] - 1].gone = true;
    if (item->shifts)
        world_apply_shift(service, item);
    if (item->gone)
        service->status = VIEW_SERVICE_INACTIVE;
    if (item->deployment_seq == world_primary(service)->seq) {
        world_primary(service)->completed = true;
        for (size_t i = 0; i < service->deployment_count; i++)
            service->deployments[i].gone = &service->deployments[i] != world_primary(service);
    }
    world_put_service(world, service);
}

/* Apply the item as its command would be applied, without releasing the token. */
static inline void world_apply(struct world *world, const struct plan_item *item)
{
    switch (item->kind) {
    case PLAN_START:
        for (size_t i = 0; i < item->count; i++)
            if (!world_worker(world, item->seqs[i])->lost) /* Apply refuses that placement. */
                world_add_task(world, item, item->seqs[i]);
        break;
    case PLAN_STOP:
        for (size_t i = 0; i < item->count; i++, world->stopped++) {
            struct world_task *task = &world->tasks[item->seqs[i] - 1];

            if (task->phase != VIEW_TASK_STOPPED)
                world_set_phase(world, task, task->absent ? VIEW_TASK_STOPPED : VIEW_TASK_STOPPING);
        }
        break;
    case PLAN_MOVE:
        for (size_t i = 0; i < item->count; i++) {
            world->tasks[item->seqs[i] - 1].leaving = true;
            world_put_task(world, &world->tasks[item->seqs[i] - 1]);
        }
        if (*item->reason)
            buffer_append_format(&world->events, "%s\n", item->reason);
        break;
    case PLAN_LOSE: /* world_lose() stops all tasks at once. */
        break;
    case PLAN_NOTE:
        world_apply_note(world, item);
        break;
    }
}

/* Schedule and apply everything at once. Returns the number of items. */
static inline size_t world_turn(struct world *world)
{
    scope(plan_fini) struct plan plan = {0};

    schedule(world->view, world->now_ms, WORLD_BUDGET, &plan);
    world->next_wakeup_ms = plan.next_wakeup_ms;
    for (size_t i = 0; i < plan.count; i++) {
        world_apply(world, &plan.items[i]);
        view_release(world->view, plan.items[i].token, 0);
    }
    return plan.count;
}

/* Advance all tasks: PENDING ones run and STOPPING ones stop. Return how many changed. */
static inline size_t world_run_tasks(struct world *world)
{
    size_t moved = 0;

    for (size_t i = 0; i < world->task_count; i++) {
        struct world_task *task = &world->tasks[i];

        if (task->phase == VIEW_TASK_PENDING)
            world_set_phase(world, task, VIEW_TASK_RUNNING);
        else if (task->phase == VIEW_TASK_STOPPING && !task->absent)
            world_set_phase(world, task, VIEW_TASK_STOPPED);
        else
            continue;
        moved++;
    }
    return moved;
}

/* Run turns until nothing changes. */
static inline void world_settle(struct world *world)
{
    for (int turn = 0; turn < 1000; turn++) {
        size_t items = world_turn(world);

        if (world_run_tasks(world) + items == 0)
            return;
        world->now_ms += 10;
    }
    ck_abort_msg("it never came to rest");
}

/* Mark the newest revision as failed and roll back to the previous one. */
static inline void world_roll_back(struct world *world, struct world_service *service)
{
    size_t back = service->deployment_count - 2;

    world_primary(service)->failed = true;
    service->back_to = back + 1;
    service->steady = false;
    service->deployments[back].gone = false;
    service->deployments[back].completed = false;
    world_put_service(world, service);
}

/* Advance time and run until nothing changes. */
static inline void world_pass(struct world *world, uint64_t ms)
{
    world->now_ms += ms;
    world_settle(world);
}

static inline void world_lose(struct world *world, uint64_t worker_seq)
{
    world_worker(world, worker_seq)->lost = true;
    for (size_t i = 0; i < world->task_count; i++)
        if (world->tasks[i].worker_seq == worker_seq)
            world_set_phase(world, &world->tasks[i], VIEW_TASK_STOPPED);
    world_put_worker(world, worker_seq);
}

static inline void world_return(struct world *world, uint64_t worker_seq)
{
    world_worker(world, worker_seq)->lost = false;
    world_put_worker(world, worker_seq);
}

/* Advance the n-th PENDING or STOPPING task. */
static inline void world_run_one(struct world *world, uint64_t n)
{
    for (size_t i = 0; i < world->task_count; i++) {
        struct world_task *task = &world->tasks[i];

        if (task->phase != VIEW_TASK_PENDING && task->phase != VIEW_TASK_STOPPING)
            continue;
        if (n-- > 0)
            continue;
        world_set_phase(world, task,
                        task->phase == VIEW_TASK_PENDING ? VIEW_TASK_RUNNING : VIEW_TASK_STOPPED);
        return;
    }
}

/* Run turns for `ms`. Fail the test if fewer than `min_running` tasks are RUNNING at any moment. */
static inline void world_hold(struct world *world, uint64_t ms, uint64_t turn_ms,
                              const struct world_service *service, uint32_t min_running)
{
    for (uint64_t end_ms = world->now_ms + ms; world->now_ms < end_ms; world->now_ms += turn_ms) {
        world_turn(world);
        ck_assert_uint_ge(world_running(world, service), min_running);
        world_run_tasks(world);
        ck_assert_uint_ge(world_running(world, service), min_running);
    }
}
