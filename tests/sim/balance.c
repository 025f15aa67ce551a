#include "tests/sim/balance.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/json.h"
#include "server/api/elbv2/targets.h"
#include "server/api/operation.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/features/balancing/verdicts.h"
#include "tests/sim/idmap.h"
#include "tests/sim/serve.h"
#include "tests/sim/world.h"

enum {
    NODES = 2,
    TICK_US = 500 * SIM_MS,
    CONNECT_US = 2 * SIM_S,
    RESPONSE_TIMEOUT_US = 6 * SIM_S,
    FIRST_CHECK_US = 2 * SIM_S,      /* Time until the first health check has finished. */
    UNHEALTHY_AFTER_US = 60 * SIM_S, /* Time from a task's start until it may turn unhealthy. */
    REQUESTS_US = 10 * SIM_S,        /* Maximum duration of a request. */
    VERSION = 1,
};

/* A task, as the nodes know it. */
struct task_state {
    bool runs;
    bool is_unhealthy; /* Set by a script. */
    bool has_requests; /* Has requests in flight. */
    uint64_t started_us;
    uint64_t drains_us; /* When draining started; 0 if it has not. */
};

struct balance {
    struct world *world;
    struct event tick;
    size_t host;
    struct idmap tasks; /* struct task_state */
    struct verdicts *verdicts;
    struct sim_manager *leader; /* The manager that `verdicts` belongs to. */
    uint64_t term;              /* The term that `verdicts` belongs to. */
    struct pipe *pipe;          /* Non-NULL while a call is in progress. */
    uint64_t sent_us;
    bool is_silent, all_unhealthy;
};

static uint64_t now_us(const struct balance *balance)
{
    return balance->world->sim.now_us;
}

/* ---- tasks */

static void emit(struct balance *balance, enum fact_kind kind, struct fact_id id)
{
    world_report_fact(balance->world, &(struct fact){.kind = kind, .run = {.id = id}});
}

static void set_has_requests(struct balance *balance, struct task_state *task, struct fact_id id,
                             bool value)
{
    if (task->has_requests != value)
        emit(balance, value ? FACT_CALLED : FACT_ANSWERED, id);
    task->has_requests = value;
}

void balance_on_fact(struct balance *balance, const struct fact *fact)
{
    struct task_state *task;

    if (fact->kind != FACT_START && fact->kind != FACT_END)
        return;
    task = idmap_find_or_add(&balance->tasks, fact->run.id);
    task->runs = fact->kind == FACT_START;
    task->started_us = now_us(balance);
    if (!task->runs)
        set_has_requests(balance, task, fact->run.id, false);
}

void balance_set_unhealthy(struct balance *balance, const struct fact_id *id)
{
    if (id)
        ((struct task_state *)idmap_find_or_add(&balance->tasks, *id))->is_unhealthy = true;
    else
        balance->all_unhealthy = true;
}

void balance_set_healthy(struct balance *balance)
{
    balance->all_unhealthy = false;
    for (size_t i = 0; i < balance->tasks.count; i++)
        ((struct task_state *)idmap_at(&balance->tasks, i, &(struct fact_id){0}))->is_unhealthy =
            false;
}

void balance_set_silent(struct balance *balance, bool is_silent)
{
    balance->is_silent = is_silent;
}

/* Some tasks, chosen by id, turn unhealthy after a while, but none in the quiet phase. */
static bool is_unhealthy(const struct balance *balance, const struct task_state *task,
                         struct fact_id id)
{
    return balance->all_unhealthy || task->is_unhealthy ||
           (!balance->world->is_quiet && now_us(balance) > task->started_us + UNHEALTHY_AFTER_US &&
            id.low % 1000000 < balance->world->plan.targets_sick_ppm);
}

/* ---- node reports */

struct report_context {
    struct balance *balance;
    struct txn *txn;
    Balancer__BalanceRequest *request;
    uint64_t group_seq;
};

static State__HealthState health_of(const struct balance *balance, const struct task_state *task,
                                    struct fact_id id)
{
    if (task->runs && now_us(balance) < task->started_us + FIRST_CHECK_US)
        return STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    return task->runs && !is_unhealthy(balance, task, id) ? STATE__HEALTH_STATE__HEALTH_HEALTHY
                                                          : STATE__HEALTH_STATE__HEALTH_UNHEALTHY;
}

static void report_target(struct balance *balance, const struct target *target, struct fact_id id,
                          Balancer__TargetReport *report)
{
    struct task_state *task = idmap_find_or_add(&balance->tasks, id);

    report->health = health_of(balance, task, id);
    if (target->drain_until_ms != 0 && task->drains_us == 0)
        task->drains_us = now_us(balance);
    report->idle =
        task->drains_us != 0 && now_us(balance) >= task->drains_us + id.low % REQUESTS_US;
    if (report->idle)
        set_has_requests(balance, task, id, false);
    else if (task->drains_us == 0 && report->health == STATE__HEALTH_STATE__HEALTH_HEALTHY)
        set_has_requests(balance, task, id, true);
}

static int each_target(void *context, const struct target *target)
{
    struct report_context *report_context = context;
    Balancer__TargetReport *report = mem_new(Balancer__TargetReport);
    scope(task_record_free) State__Task *task = NULL;
    struct fact_id id;

    balancer__target_report__init(report);
    report->group_seq = report_context->group_seq;
    report->number = target_number(target);
    report->reason = mem_string("Target.Timeout");
    report->description = mem_string("");
    report->idle = true;
    if (target->task_seq != 0 && table_task(report_context->txn, target->task_seq, &task) == 0 &&
        fact_id_parse(task->id, &id))
        report_target(report_context->balance, target, id, report);
    ADD(report_context->request, targets, report);
    return WALK_CONTINUE;
}

static void receive_reports(struct balance *balance, struct txn *txn)
{
    for (uint64_t node = 1; node <= NODES; node++) {
        Balancer__BalanceRequest *request = mem_new(Balancer__BalanceRequest);
        struct report_context report_context = {.balance = balance, .txn = txn, .request = request};
        struct scan scan = scan_all(txn, &target_group_table);
        const State__TargetGroup *group;

        balancer__balance_request__init(request);
        request->version = VERSION;
        while (scan_next(&scan, &group)) {
            report_context.group_seq = group->seq;
            must_succeed(targets_read(txn, group, each_target, &report_context));
        }
        must_succeed(scan.error);
        verdicts_expect(balance->verdicts, node, VERSION, now_us(balance) / SIM_MS);
        verdicts_record(balance->verdicts, node, request, now_us(balance) / SIM_MS);
        balancer__balance_request__free_unpacked(request, NULL);
    }
}

/* ---- calls */

static void on_response(void *context, struct packet *packet)
{
    struct balance *balance = context;
    const struct sim_response *answer = packet->message;
    const Command__CommandResult *result = answer->result;

    sim_trace(&balance->world->sim, "balance -> outcome=%d problem=\"%s\"", (int)answer->outcome,
              result && result->problem ? result->problem->text : "");
    pipe_close(steal(balance->pipe));
}

static void on_closed(void *context, enum net_reason reason)
{
    (void)reason;
    ((struct balance *)context)->pipe = NULL;
}

/* Send a request to the leader. Takes ownership of `request`. */
static void ask(struct balance *balance, const struct operation *operation,
                ProtobufCMessage *request)
{
    struct pipe_owner owner = {.received = on_response, .ended = on_closed, .context = balance};
    struct sim_request *ask = mem_new(struct sim_request);

    *ask = (struct sim_request){
        .action = operation->name, .operation = operation, .write = true, .request = request};
    sim_trace(&balance->world->sim, "balance asks %s", operation->name);
    balance->sent_us = now_us(balance);
    balance->pipe = net_dial(balance->world->net, balance->host, sim_manager_host(balance->leader),
                             NET_API, CONNECT_US, &owner);
    pipe_send(balance->pipe, &(struct parcel){.message = ask, .message_free = sim_request_free});
}

/* Request the creation of one missing load balancing resource, and return false. Takes ownership of
 * `body`. */
static bool request_resource(struct balance *balance, const char *name, char *body)
{
    const struct operation *operation = operation_named(name);
    Command__Problem *problem = NULL;
    ProtobufCMessage *request = NULL;

    must(operation);
    must_succeed(
        json_parse(operation->request, (struct bytes){body, strlen(body)}, &request, &problem));
    must_succeed(validate_request(request, &problem));
    free(body);
    ask(balance, operation, request);
    return false;
}

static bool make_group(struct balance *balance)
{
    return request_resource(balance, "elasticloadbalancing.CreateTargetGroup",
                            mem_string("{\"Name\":\"" BALANCE_GROUP
                                       "\",\"Protocol\":\"HTTP\",\"Port\":80,"
                                       "\"VpcId\":\"vpc-1\"}"));
}

/* Make the deregistration delay longer than any clock jump. */
static bool lengthen_delay(struct balance *balance, const char *group)
{
    return request_resource(
        balance, "elasticloadbalancing.ModifyTargetGroupAttributes",
        mem_format("{\"TargetGroupArn\":\"%s\",\"Attributes\":[{\"Key\":"
                   "\"deregistration_delay.timeout_seconds\",\"Value\":\"3600\"}]}",
                   group));
}

static bool make_listener(struct balance *balance, const char *balancer, const char *group)
{
    return request_resource(
        balance, "elasticloadbalancing.CreateListener",
        mem_format("{\"LoadBalancerArn\":\"%s\",\"Protocol\":\"HTTP\",\"Port\":80,"
                   "\"DefaultActions\":[{\"Type\":\"forward\",\"TargetGroupArn\":\"%s\"}]}",
                   balancer, group));
}

static bool ensure_resources(struct balance *balance, struct txn *txn)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(text_free) char *group_arn = NULL;
    scope(text_free) char *arn = NULL;

    if (table_settings(txn, &settings) != 0)
        return false;
    if (table_load_balancer_by_name(txn, BALANCE_GROUP, &balancer) != 0)
        return request_resource(balance, "elasticloadbalancing.CreateLoadBalancer",
                                mem_string("{\"Name\":\"" BALANCE_GROUP "\"}"));
    if (table_target_group_by_name(txn, BALANCE_GROUP, &group) != 0)
        return make_group(balance);
    group_arn = target_group_arn(settings, group);
    arn = balancer_arn(settings, balancer);
    if (group->n_attributes == 0)
        return lengthen_delay(balance, group_arn);
    if (group->load_balancer_seq == 0)
        return make_listener(balance, arn, group_arn);
    snprintf(balance->world->group, sizeof balance->world->group, "%s", group_arn);
    return true;
}

/* ---- verdicts */

static const struct operation report_targets = {.name = "ReportTargets",
                                                .request = &command__report_targets__descriptor,
                                                .kind = OPERATION_CHANGES,
                                                .build = build_report_targets};

static void decide(struct balance *balance, struct txn *txn)
{
    const struct verdict_time time = {now_us(balance) / SIM_MS,
                                      sim_manager_wall_ms(balance->leader)};
    Command__ReportTargets *command = NULL;
    bool drains;

    if (!balance->is_silent)
        receive_reports(balance, txn);
    must_succeed(verdicts_decide(balance->verdicts, txn, NULL, time, &command, &drains));
    if (command)
        ask(balance, &report_targets, &command->base);
}

/* Reset the verdicts when the leader changes: a new leader knows nothing of earlier reports. */
static void follow_leader(struct balance *balance)
{
    struct sim_manager *leader = world_leader(balance->world);
    struct core_status status = {0};

    if (leader && !sim_manager_status(leader, &status))
        leader = NULL;
    if (leader == balance->leader && status.term == balance->term)
        return;
    verdicts_free(steal(balance->verdicts));
    balance->leader = leader;
    balance->term = status.term;
    if (leader)
        balance->verdicts = verdicts_new(now_us(balance) / SIM_MS);
}

static void tick_due(struct event *event)
{
    struct balance *balance = list_entry(event, struct balance, tick);
    scope(txn_abort) struct txn *txn = NULL;

    sim_set(&balance->world->sim, event, now_us(balance) + TICK_US);
    follow_leader(balance);
    if (balance->pipe && now_us(balance) > balance->sent_us + RESPONSE_TIMEOUT_US)
        pipe_close(steal(balance->pipe));
    if (balance->pipe || !balance->leader || sim_manager_read(balance->leader, &txn) < 0)
        return;
    if (balance->world->plan.is_driven || ensure_resources(balance, txn))
        decide(balance, txn);
}

/* ---- lifecycle */

struct balance *balance_new(struct world *world)
{
    struct balance *balance = mem_new(struct balance);

    balance->world = world;
    balance->tasks.size = sizeof(struct task_state);
    balance->host = net_add_host(world->net, "balance", world_zone(world, 0));
    balance->tick.due = tick_due;
    net_listen(world->net, balance->host, NULL, NULL);
    sim_set(&world->sim, &balance->tick, TICK_US);
    return balance;
}

void balance_free(struct balance *balance)
{
    if (!balance)
        return;
    sim_unset(&balance->world->sim, &balance->tick);
    verdicts_free(balance->verdicts);
    idmap_fini(&balance->tasks);
    free(balance);
}
