/*
 * Runs thousands of workers in one process. Each uses the product's own agent, session, manager
 * connection, side channels and no-op (hollow) runtime. They have no disk.
 *
 *     bench_hollow ZONE FIRST COUNT MANAGER[,MANAGER...] TOKEN [measure|network]
 *
 * Each joins with the token and has its own certificate. They are named wFIRST and so on, and each
 * has a capacity of WORKER_CPU and WORKER_MEMORY. When a task arrives for a service whose name
 * starts with PROBE, a line with the service and the time is printed, in microseconds of
 * CLOCK_MONOTONIC. A `registered-ZONE` line is printed each time the last worker has found a
 * leader. With `measure` they report their tasks' usage (hollow_usage.h), and with `network` they
 * run awsvpc tasks (hollow_network.h). Counters are printed regularly, as `NAME-ZONE = VALUE`.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/rng.h"
#include "server/net/address.h"
#include "server/system/clock.h"
#include "server/worker/meter.h"
#include "server/worker/remote/remote.h"
#include "server/worker/runtime/runtime.h"
#include "server/worker/session/enrolment.h"
#include "server/worker/session/manager_link.h"
#include "server/worker/session/report.h"
#include "server/worker/session/session.h"
#include "server/worker/session/task_table.h"
#include "tests/bench/hollow_network.h"
#include "tests/bench/hollow_usage.h"

enum {
    USAGE = 2,
    COUNTERS_MS = 100,
    MANAGERS_MAX = 7,
    WORKERS_MAX = 100000,
    WORKER_CPU = 64 * 1024,
    WORKER_MEMORY = 64 * 1024,
    /* Limit on started workers without a leader yet: all their certificates are issued on the same
     * CPUs. */
    STARTING_MAX = 20,
};

static const char PROBE[] = "probe-";
/* Nothing is measured there, so empty usage is reported. */
static const char NO_DIR[] = "/nonexistent";

struct fleet {
    uv_loop_t loop;
    const char *zone, *token;
    char *managers[MANAGERS_MAX];
    struct sockaddr_storage addresses[MANAGERS_MAX];
    size_t manager_count;
    uv_prepare_t turn; /* Runs just before the loop blocks. */
    struct list due;   /* Workers with pending events. */
    unsigned first, count, started, registered;
    bool measures, has_network;
    struct hollow_networks networks;
    uint64_t stopped; /* Tasks that were ordered to stop. */
    uv_timer_t counters;
};

struct worker {
    struct fleet *fleet;
    struct list due;
    Worker__RegisterRequest identity;
    char id[33], name[16], address[16];
    struct enrolment *enrolment;
    struct agent *agent;
    struct runtime *runtime;
    struct manager_link *link;
    struct session *session;
    struct remote_listener *listener;
    struct meter *meter;
    struct hollow_usage *usage;     /* NULL: nothing is measured. */
    struct hollow_network *network; /* May be NULL. */
    uv_timer_t deadline;
    bool is_registered;
};

/* ---- turns: like worker_core.c, without its store */

static void mark_due(void *context)
{
    struct worker *worker = context;

    if (list_is_empty(&worker->due))
        list_append(&worker->fleet->due, &worker->due);
}

static void on_deadline(uv_timer_t *timer)
{
    mark_due(timer->data);
}

static void set_deadline(struct worker *worker, uint64_t now_ms)
{
    uint64_t at_ms = session_deadline_ms(worker->session);

    uv_timer_stop(&worker->deadline);
    if (at_ms != UINT64_MAX)
        uv_timer_start(&worker->deadline, on_deadline, at_ms > now_ms ? at_ms - now_ms : 0, 0);
}

static void start_worker(struct fleet *fleet, unsigned number);

/* Start more workers, up to the limit. Workers that lose their leader later reconnect without
 * throttling. */
static void start_more_workers(struct fleet *fleet)
{
    while (fleet->started < fleet->count && fleet->started < fleet->registered + STARTING_MAX)
        start_worker(fleet, fleet->first + fleet->started++);
}

static void count_registered(struct worker *worker)
{
    struct fleet *fleet = worker->fleet;

    if (worker->is_registered == session_is_registered(worker->session))
        return;
    worker->is_registered = !worker->is_registered;
    if (worker->is_registered)
        fleet->registered++;
    else
        fleet->registered--;
    start_more_workers(fleet);
    if (fleet->registered == fleet->count)
        printf("registered-%s %llu\n", fleet->zone, (unsigned long long)uv_hrtime() / 1000);
}

static void run_turn(struct worker *worker)
{
    uint64_t now_ms = clock_steady_ms();
    bool may_run = !worker->network || hollow_network_is_ready(worker->network);
    Command__TaskReport *report;

    session_due(worker->session, now_ms);
    while (may_run && (report = worker->runtime->ops->next(worker->runtime))) {
        if (worker->network)
            hollow_network_attach(worker->network, report);
        agent_observe(worker->agent, report);
        report_free(report);
    }
    session_report(worker->session);
    remote_listener_turn(worker->listener, session_is_registered(worker->session));
    meter_turn(worker->meter, session_is_registered(worker->session));
    if (worker->network)
        hollow_network_turn(worker->network, session_is_registered(worker->session));
    count_registered(worker);
    set_deadline(worker, now_ms);
}

static void run_turns(uv_prepare_t *turn)
{
    struct fleet *fleet = turn->data;

    list_each (link, &fleet->due) {
        list_remove(link);
        run_turn(list_entry(link, struct worker, due));
    }
}

static void print_counters(uv_timer_t *timer)
{
    const struct fleet *fleet = timer->data;
    const struct {
        const char *name;
        unsigned long long value;
    } counters[] = {
        {"stopped", fleet->stopped},
        {"map_bytes", fleet->networks.bytes},
        {"map_responses", fleet->networks.responses},
        {"map_tasks", fleet->networks.tasks},
        {"map_changed_us", fleet->networks.changed_us},
        {"healthy_targets", fleet->networks.healthy_targets},
        {"now_us", uv_hrtime() / 1000},
    };

    for (size_t i = 0; i < sizeof counters / sizeof *counters; i++)
        printf("%s-%s = %llu\n", counters[i].name, fleet->zone, counters[i].value);
}

/* ---- session and link callbacks */

static void on_term(void *context, uint64_t term)
{
    (void)context, (void)term;
}

static void on_managers(void *context, char *const *managers, size_t count)
{
    (void)context, (void)managers, (void)count;
}

static void print_probe(const Worker__Assignment *assignment)
{
    if (strncmp(assignment->service, PROBE, sizeof PROBE - 1) == 0)
        printf("%s %llu\n", assignment->service, (unsigned long long)uv_hrtime() / 1000);
}

static void note_usage(struct hollow_usage *usage, const struct agent_action *action)
{
    if (action->kind == AGENT_START)
        hollow_usage_start(usage, action->assignment->task_id, action->assignment->service,
                           action->definition->spec->container_definitions[0]->name);
    else if (action->kind == AGENT_STOP)
        hollow_usage_stop(usage, action->task_id);
}

static int on_pull(void *context, uint64_t pull, const Worker__PullResponse *response)
{
    struct worker *worker = context;
    struct agent_plan plan = {0};

    agent_decide(worker->agent, pull, response, &plan);
    for (size_t i = 0; i < plan.count; i++) {
        const struct agent_action *action = &plan.actions[i];

        if (worker->usage)
            note_usage(worker->usage, action);
        if (action->kind == AGENT_START) {
            print_probe(action->assignment);
            if (worker->network)
                hollow_network_start(worker->network, action->assignment);
            worker->runtime->ops->start(worker->runtime, action->assignment,
                                        action->definition->spec, &(struct given_secrets){0});
        } else if (action->kind == AGENT_STOP) {
            worker->fleet->stopped++;
            worker->runtime->ops->stop(worker->runtime, action->task_id);
        }
    }
    agent_apply_plan(worker->agent, &plan, clock_wall_ms());
    agent_plan_fini(&plan);
    return 0;
}

static void on_response(void *context, const struct manager_reply *answer)
{
    struct worker *worker = context;

    session_on_reply(worker->session, clock_steady_ms(), answer);
    mark_due(worker);
}

static void on_lost(void *context, const char *reason, bool silent)
{
    struct worker *worker = context;

    session_on_lost(worker->session, clock_steady_ms(), reason, silent);
    mark_due(worker);
}

/* ---- startup */

static void fill_identity(struct worker *worker, unsigned number, struct rng *rng)
{
    Worker__RegisterRequest *identity = &worker->identity;

    worker__register_request__init(identity);
    rng_id(rng, worker->id);
    snprintf(worker->name, sizeof worker->name, "w%u", number);
    identity->worker_id = worker->id;
    identity->session = rng_next(rng) | 1;
    identity->cluster = "default";
    identity->name = worker->name;
    identity->zone = (char *)worker->fleet->zone;
    snprintf(worker->address, sizeof worker->address, "127.%u.%u.%u", number >> 16 & 0xff,
             number >> 8 & 0xff, number & 0xff);
    identity->address = worker->address;
    identity->cpu = WORKER_CPU;
    identity->memory = WORKER_MEMORY;
}

static int save_credentials(void *context, const Supervise__Credentials *credentials)
{
    (void)context, (void)credentials;
    return 0;
}

static void open_link(struct worker *worker, uint64_t seed)
{
    const struct fleet *fleet = worker->fleet;
    struct manager_link_config link = {
        .owner = {.on_reply = on_response, .on_lost = on_lost, .context = worker},
        .managers = (const char *const *)fleet->managers,
        .addresses = fleet->addresses,
        .manager_count = fleet->manager_count,
        .connect_timeout_ms = CONNECT_TIMEOUT_MS,
    };
    const struct enrolment_config enrolment = {
        .worker_id = worker->id, .token = fleet->token, .seed = seed, .save = save_credentials};

    must_succeed(enrolment_new(&enrolment, &worker->enrolment));
    link.enrolment = worker->enrolment;
    must_succeed(address_parse("127.0.0.1:0", &link.source, NULL));
    worker->link = manager_link_grpc_new(&worker->fleet->loop, &link);
}

static void start_worker(struct fleet *fleet, unsigned number)
{
    struct worker *worker = mem_new(struct worker);
    struct session_config session = {
        .managers = (const char *const *)fleet->managers,
        .manager_count = fleet->manager_count,
        .identity = &worker->identity,
        .on_term = on_term,
        .on_managers = on_managers,
        .on_pull_response = on_pull,
        .context = worker,
    };
    struct runtime_config runtime = {0};
    struct rng rng;

    rng_seed(&rng, uv_hrtime() ^ (uint64_t)number << 32);
    worker->fleet = fleet;
    list_init(&worker->due);
    fill_identity(worker, number, &rng);
    open_link(worker, rng_next(&rng));
    if (fleet->has_network)
        worker->network = hollow_network_new(
            &fleet->loop,
            &(struct hollow_network_config){&fleet->networks, worker->link, &worker->identity,
                                            number, mark_due, worker});
    must_succeed(runtime_hollow_open(&fleet->loop, &runtime, &worker->runtime));
    session.agent = worker->agent = agent_new(0);
    session.link = worker->link;
    session.seed = rng_next(&rng);
    worker->session = session_new(&session);
    worker->listener = remote_listener_new(
        &fleet->loop, &(struct remote_listener_config){
                          .link = worker->link, .dir = NO_DIR, .identity = &worker->identity});
    worker->usage = fleet->measures ? hollow_usage_new() : NULL;
    worker->meter = meter_new(
        &fleet->loop,
        &(struct meter_config){.link = worker->link,
                               .dir = worker->usage ? hollow_usage_dir(worker->usage) : NO_DIR,
                               .identity = &worker->identity});
    must_succeed(uv_timer_init(&fleet->loop, &worker->deadline));
    worker->deadline.data = worker;
    mark_due(worker);
}

/* ---- arguments */

static _Noreturn void usage(const char *problem)
{
    fprintf(
        stderr,
        "hollow: %s\nusage: hollow ZONE FIRST COUNT MANAGER[,MANAGER...] TOKEN [measure|network]\n",
        problem);
    exit(USAGE);
}

static unsigned parse_number(const char *text)
{
    char *end;
    unsigned long value = strtoul(text, &end, 10);

    if (*text < '0' || *text > '9' || *end || value > WORKERS_MAX)
        usage("FIRST and COUNT are at most 100000");
    return (unsigned)value;
}

static void parse_managers(struct fleet *fleet, char *rest)
{
    for (char *one = strsep(&rest, ","); one; one = strsep(&rest, ",")) {
        char problem[ADDRESS_PROBLEM];

        if (fleet->manager_count == MANAGERS_MAX)
            usage("too many managers");
        if (address_parse(one, &fleet->addresses[fleet->manager_count], problem) < 0)
            usage(problem);
        fleet->managers[fleet->manager_count++] = one;
    }
}

int main(int argc, char **argv)
{
    struct fleet fleet = {0};

    fleet.measures = argc == 7 && strcmp(argv[6], "measure") == 0;
    fleet.has_network = argc == 7 && strcmp(argv[6], "network") == 0;
    if (argc != 6 && !fleet.measures && !fleet.has_network)
        usage("five arguments, and perhaps \"measure\" or \"network\"");
    fleet.zone = argv[1];
    fleet.first = parse_number(argv[2]);
    fleet.count = parse_number(argv[3]);
    parse_managers(&fleet, argv[4]);
    fleet.token = argv[5];
    setvbuf(stdout, NULL, _IOLBF, 0);
    list_init(&fleet.due);
    must_succeed(uv_loop_init(&fleet.loop));
    must_succeed(uv_prepare_init(&fleet.loop, &fleet.turn));
    fleet.turn.data = &fleet;
    uv_prepare_start(&fleet.turn, run_turns);
    must_succeed(uv_timer_init(&fleet.loop, &fleet.counters));
    fleet.counters.data = &fleet;
    uv_timer_start(&fleet.counters, print_counters, 0, COUNTERS_MS);
    start_more_workers(&fleet);
    return uv_run(&fleet.loop, UV_RUN_DEFAULT); /* Until it is killed. */
}
