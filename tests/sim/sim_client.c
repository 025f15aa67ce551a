#include "tests/sim/sim_client.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/state/tables.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "tests/sim/client_other.h"
#include "tests/sim/client_request.h"
#include "tests/sim/queue_user.h"
#include "tests/sim/serve.h"

enum {
    CONNECT_US = 2000 * SIM_MS,
    RESPONSE_TIMEOUT_US =
        6000 * SIM_MS,     /* A manager responds sooner than this, whatever the outcome. */
    TASKS_MAX = 16,        /* Number of started tasks that it remembers and may stop. */
    STAY_PPM = 900000,     /* Probability of using the same manager again. */
    REPEAT_PPM = 200000,   /* Probability of repeating a request that succeeded. */
    HURRY = 10,            /* Divisor of the think time while hurried. */
    DEADLINE_PPM = 300000, /* Probability that a drain has a deadline. */
    DEADLINE_MAX_S = 120,  /* Maximum drain deadline. */
};

struct sim_client {
    struct sim_client_config config;
    char name[8];
    size_t host;
    struct rng rng;
    const ProtobufCMessageDescriptor
        *request_type;         /* Type of the last request, for CLIENT_OTHER. */
    struct queue_user *queues; /* NULL unless it is a queue client. */
    struct pipe *pipe;
    size_t manager;
    struct event timer;
    bool calm, idle;
    uint64_t hurry_until_us;
    unsigned deploys;    /* Deployments requested and not yet made. */
    size_t grows;        /* Scale-outs requested and not yet made. */
    uint32_t drained;    /* Number of the worker that it drained; 0 if none. */
    uint32_t registered; /* Families that the first client has registered. */
    uint64_t marks;

    struct sim_client_order order; /* The call in progress, or the last one. */
    uint64_t call;                 /* Its number; 0 if no call is in progress. */
    bool again;                    /* Repeat the call, usually because its outcome is unknown. */
    int outcome;
    uint64_t value;
    char tasks[TASKS_MAX][33];
    size_t task_count;
    uint64_t answered, done;
};

static void report_fact(struct sim_client *client, struct fact fact)
{
    fact.at_us = client->config.sim->now_us;
    fact.node = client->config.number;
    client->config.report(client->config.context, &fact);
}

static void set_timer(struct sim_client *client, uint64_t after_us)
{
    sim_set(client->config.sim, &client->timer, client->config.sim->now_us + after_us);
}

static void think(struct sim_client *client)
{
    uint64_t think_us = client->config.plan->think_us;

    if (client->config.sim->now_us < client->hurry_until_us)
        think_us /= HURRY;
    if (client->idle)
        sim_unset(client->config.sim, &client->timer);
    else if (client->queues)
        set_timer(client, 1 + queue_user_think_us(client->queues));
    else
        set_timer(client, 1 + sim_around(&client->rng, think_us + 1));
}

/* ---- the outcome */

static void end_call(struct sim_client *client, enum fact_outcome outcome, uint64_t value,
                     uint64_t index)
{
    struct fact fact = {.kind = FACT_RETURN, .returned = {client->call, outcome, value, index}};

    client->outcome = (int)outcome;
    client->value = value;
    if (client->order.operation == CLIENT_ACTIVATE && outcome == RETURN_DONE)
        client->drained = 0;
    client->answered++;
    client->done += outcome == RETURN_DONE || outcome == RETURN_STALE;
    client->again =
        *client->order.token && (outcome == RETURN_UNKNOWN || outcome == RETURN_NOTHING ||
                                 (outcome == RETURN_DONE && sim_chance(&client->rng, REPEAT_PPM)));
    if (client_request_object(&client->order))
        report_fact(client, fact);
    sim_trace(client->config.sim, "%s %s -> outcome=%d value=%llu index=%llu", client->name,
              client_request_action(&client->order), (int)outcome, (unsigned long long)value,
              (unsigned long long)index);
    client->call = 0;
    think(client);
}

static void record_created_task(struct sim_client *client, const char *id, uint64_t index)
{
    struct fact fact = {.kind = FACT_MADE, .made = {.call = client->call, .index = index}};

    if (!fact_id_parse(id, &fact.made.id))
        return;
    report_fact(client, fact);
    snprintf(client->tasks[client->task_count % TASKS_MAX], sizeof client->tasks[0], "%s", id);
    client->task_count++;
}

static void handle_result(struct sim_client *client, const struct sim_response *response)
{
    const Command__CommandResult *result = response->result;
    enum fact_outcome outcome = client_request_outcome(&client->order, result);
    uint64_t value = response->seen;

    if (client->queues)
        queue_user_on_response(client->queues, result);
    else if (client->order.operation == CLIENT_OTHER)
        others_learn(client->config.others, client->request_type, result);
    if (client->order.operation == CLIENT_REGISTER && result)
        value = result->revision;
    if (client->order.operation == CLIENT_RUN && outcome == RETURN_DONE)
        for (size_t i = 0; i < result->n_task_ids; i++)
            record_created_task(client, result->task_ids[i], response->index);
    end_call(client, outcome, value, response->index);
}

static void received(void *context, struct packet *packet)
{
    struct sim_client *client = context;
    const struct sim_response *response = packet->message;

    if (client->call == 0 || packet->number != client->call)
        return; /* A late response to a call that timed out. */
    switch (response->outcome) {
    case CALL_DONE:
        handle_result(client, response);
        break;
    case CALL_STALE:
        end_call(client, RETURN_STALE, response->seen, response->index);
        break;
    case CALL_NO_LEADER:
    case CALL_THROTTLED:
        end_call(client, RETURN_NOTHING, 0, 0);
        break;
    case CALL_UNKNOWN:
    default:
        end_call(client, RETURN_UNKNOWN, 0, 0);
    }
}

static void end_call_unknown(struct sim_client *client)
{
    if (client->call != 0)
        end_call(client, RETURN_UNKNOWN, 0, 0);
}

static void ended(void *context, enum net_reason reason)
{
    struct sim_client *client = context;

    (void)reason;
    client->pipe = NULL;
    end_call_unknown(client);
}

/* ---- the call */

static void connect_to(struct sim_client *client, size_t manager)
{
    struct pipe_owner owner = {.received = received, .ended = ended, .context = client};

    if (client->pipe && client->manager == manager)
        return;
    pipe_close(steal(client->pipe));
    client->manager = manager;
    client->pipe = net_dial(client->config.net, client->host, manager, NET_API, CONNECT_US, &owner);
}

/* The caller frees the result. */
static struct sim_request *build_request(struct sim_client *client)
{
    if (client->queues)
        return queue_user_next_request(client->queues, client->calm);
    if (client->order.operation == CLIENT_OTHER)
        return others_next_request(client->config.others, client->config.plan->services);
    return client_request_new(&client->order);
}

static void begin_call(struct sim_client *client)
{
    struct fact fact = {.kind = FACT_CALL};
    struct sim_request *request;

    client->order.balanced = client->config.plan->balanced;
    client->order.group = client->config.group;
    request = build_request(client);
    client->request_type = request->request ? request->request->descriptor : NULL;
    client->call = ++*client->config.calls;
    client->outcome = -1;
    fact.call.call = client->call;
    fact.call.op = client_request_op(&client->order);
    fact.call.object = client_request_object(&client->order);
    fact.call.token = client->order.token;
    fact.call.value = client_request_value(&client->order);
    if (fact.call.object)
        report_fact(client, fact);
    sim_trace(client->config.sim, "%s %s name=%s family=%s amount=%u to=%s", client->name,
              request->action, client->order.name, client->order.family, client->order.amount,
              net_host_name(client->config.net, client->manager));
    pipe_send(client->pipe, &(struct parcel){.number = client->call,
                                             .message = request,
                                             .message_free = sim_request_free});
    set_timer(client, RESPONSE_TIMEOUT_US);
}

bool sim_client_request(struct sim_client *client, const struct sim_client_order *order,
                        size_t manager)
{
    if (client->call != 0)
        return false;
    client->order = *order;
    connect_to(client, manager);
    begin_call(client);
    return true;
}

/* ---- random workload */

static void draw_service(struct sim_client *client, struct sim_client_order *order)
{
    snprintf(order->name, sizeof order->name, "s%u",
             (unsigned)rng_below(&client->rng, client->config.plan->services) + 1);
}

static void draw_family(struct sim_client *client, struct sim_client_order *order)
{
    unsigned number = (unsigned)rng_below(&client->rng, client->config.plan->families) + 1;

    snprintf(order->family, sizeof order->family, "f%u", number);
}

/* The percentage of requests of each kind. */
static const struct {
    enum sim_client_operation operation;
    unsigned share;
} request_mix[] = {
    {CLIENT_READ, 27},   {CLIENT_DRAIN, 3},    {CLIENT_SCALE, 20}, {CLIENT_RUN, 16},
    {CLIENT_CREATE, 12}, {CLIENT_STOP, 6},     {CLIENT_DELETE, 5}, {CLIENT_DEPLOY, 4},
    {CLIENT_SEE, 4},     {CLIENT_REGISTER, 3},
};

static enum sim_client_operation draw_operation(struct sim_client *client)
{
    uint64_t at = rng_below(&client->rng, 100);

    if (client->calm && client->drained)
        return CLIENT_DRAIN;
    if (client->calm)
        return at < 80 ? CLIENT_READ : CLIENT_SEE;
    for (size_t i = 0; i < sizeof request_mix / sizeof *request_mix; i++) {
        if (at < request_mix[i].share)
            return request_mix[i].operation;
        at -= request_mix[i].share;
    }
    return CLIENT_READ;
}

static void draw_amount(struct sim_client *client, struct sim_client_order *order)
{
    if (order->operation == CLIENT_RUN)
        order->amount = (uint32_t)sim_between(&client->rng, 1, 3);
    else if (order->operation == CLIENT_CREATE || order->operation == CLIENT_SCALE)
        order->amount = (uint32_t)rng_below(&client->rng, client->config.plan->workers / 2 + 2);
}

static void draw_names(struct sim_client *client, struct sim_client_order *order)
{
    client->marks++;
    snprintf(order->mark, sizeof order->mark, "%s-%llu", client->name,
             (unsigned long long)client->marks);
    if (order->operation == CLIENT_RUN && sim_chance(&client->rng, 700000))
        snprintf(order->token, sizeof order->token, "%s", order->mark);
}

static void draw_task(struct sim_client *client, struct sim_client_order *order)
{
    size_t known = client->task_count < TASKS_MAX ? client->task_count : TASKS_MAX;

    if (known > 0)
        snprintf(order->task, sizeof order->task, "%s",
                 client->tasks[rng_below(&client->rng, known)]);
    else
        order->operation = CLIENT_READ;
}

/* Drain one worker at a time: activate the drained worker before draining another. */
static void draw_worker(struct sim_client *client, struct sim_client_order *order)
{
    if (client->drained) {
        order->operation = CLIENT_ACTIVATE;
    } else {
        client->drained = (uint32_t)rng_below(&client->rng, client->config.plan->workers) + 1;
        if (sim_chance(&client->rng, DEADLINE_PPM))
            order->amount = (uint32_t)sim_between(&client->rng, 1, DEADLINE_MAX_S);
        if (client->config.plan->balanced) /* A deadline would abort requests, which S13 forbids. */
            order->amount = 0;
    }
    snprintf(order->name, sizeof order->name, "w%u", client->drained);
}

/* Not used with controllers: they would act on the resources these requests create, and change
 * services without the checkers knowing. */
static bool wants_other_service(struct sim_client *client)
{
    return !client->calm && !client->config.plan->has_controllers &&
           !sim_plan_has_other_controllers(client->config.plan) &&
           others_are_due(client->config.others);
}

static void draw(struct sim_client *client, struct sim_client_order *order)
{
    if (client->queues || wants_other_service(client)) {
        *order = (struct sim_client_order){.operation = CLIENT_OTHER};
        return;
    }
    *order = (struct sim_client_order){.operation = draw_operation(client)};
    if (order->operation == CLIENT_DRAIN) {
        draw_worker(client, order);
        return;
    }
    if (client->grows > 0) {
        order->operation = CLIENT_SCALE;
        order->amount = (uint32_t)client->config.plan->workers + 1;
        snprintf(order->name, sizeof order->name, "s%zu", client->grows--);
        return;
    }
    if (client->deploys > 0) {
        order->operation = CLIENT_DEPLOY;
        draw_family(client, order);
        draw_service(client, order);
        draw_names(client, order);
        client->deploys--;
        return;
    }
    if (client->config.number == 1 && client->registered < client->config.plan->families) {
        order->operation = CLIENT_REGISTER;
        snprintf(order->family, sizeof order->family, "f%u", ++client->registered);
    } else {
        draw_family(client, order);
    }
    draw_service(client, order);
    if (order->operation == CLIENT_STOP)
        draw_task(client, order);
    draw_amount(client, order);
    draw_names(client, order);
    order->stale = order->operation == CLIENT_READ && sim_chance(&client->rng, 200000);
}

static void act(struct sim_client *client)
{
    size_t manager = client->manager;

    if (client->again && client->calm)
        client->again = false;
    if (!client->pipe || !sim_chance(&client->rng, STAY_PPM))
        manager = client->config.managers[rng_below(&client->rng, *client->config.manager_count)];
    if (!client->again)
        draw(client, &client->order);
    connect_to(client, manager);
    begin_call(client);
}

static void timer_due(struct event *event)
{
    struct sim_client *client = list_entry(event, struct sim_client, timer);

    if (client->call == 0) {
        act(client);
        return;
    }
    pipe_close(steal(client->pipe));
    end_call_unknown(client);
}

/* ---- lifecycle */

/* Some drained workers stay drained, as in a real cluster. */
void sim_client_calm(struct sim_client *client)
{
    client->calm = true;
    if (client->drained && sim_chance(&client->rng, 500000))
        client->drained = 0;
}

void sim_client_deploy(struct sim_client *client)
{
    client->deploys++;
}

void sim_client_grow(struct sim_client *client)
{
    client->grows = client->config.plan->services;
}

void sim_client_hurry(struct sim_client *client, uint64_t until_us)
{
    if (until_us > client->hurry_until_us)
        client->hurry_until_us = until_us;
    if (client->call == 0)
        think(client);
}

void sim_client_idle(struct sim_client *client)
{
    client->idle = true;
    if (client->call == 0)
        sim_unset(client->config.sim, &client->timer);
}

int sim_client_response(const struct sim_client *client, uint64_t *out_value)
{
    *out_value = client->value;
    return client->call == 0 ? client->outcome : -1;
}

void sim_client_count(const struct sim_client *client, uint64_t *out_answered, uint64_t *out_done)
{
    *out_answered = client->answered;
    *out_done = client->done;
}

struct sim_client *sim_client_new(const struct sim_client_config *config)
{
    struct sim_client *client = mem_new(struct sim_client);

    client->config = *config;
    snprintf(client->name, sizeof client->name, "c%u", config->number);
    client->host = net_add_host(config->net, client->name, config->zone);
    client->timer.due = timer_due;
    client->outcome = -1;
    sim_stream(config->sim, SIM_CLIENT, config->number, &client->rng);
    if (config->uses_queues)
        client->queues = queue_user_new(
            config->sim, &(struct queue_listener){config->report, config->context, config->number});
    net_listen(config->net, client->host, NULL, NULL);
    set_timer(client, SIM_S + rng_below(&client->rng, SIM_S));
    return client;
}

void sim_client_free(struct sim_client *client)
{
    if (!client)
        return;
    sim_unset(client->config.sim, &client->timer);
    queue_user_free(client->queues);
    free(client);
}
