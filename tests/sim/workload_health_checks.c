/* The work is to change the verdict after the endpoint has changed. Its steps are probes. */
#include "tests/sim/workload_health_checks.h"

#include "server/base/mem.h"
#include "server/services/route53/manager/health_checks.h"
#include "tests/sim/api_client.h"
#include "tests/sim/sim_controllers.h"
#include "tests/sim/world.h"

#define VERDICT "verdict %u"

enum {
    TICK_US = 5 * SIM_S,
    CHANGE_PPM = 100000, /* Per tick. */
    THRESHOLD = 3,       /* As in the setup. */
};

struct endpoint_workload {
    struct workload workload;
    struct api_client client;
    unsigned changes; /* The endpoint is healthy while their number is even. */
    bool has_verdict, passes;
};

static const struct api_step setup[] = {
    {.action = "route53.CreateHealthCheck",
     "'CallerReference':'sim','HealthCheckConfig':{'Type':'HTTP','IPAddress':'192.0.2.1',"
     "'RequestInterval':10,'FailureThreshold':3}"},
};

static bool is_healthy(const struct endpoint_workload *endpoint)
{
    return endpoint->changes % 2 == 0;
}

static bool probe(struct workload *workload)
{
    const struct endpoint_workload *endpoint = (struct endpoint_workload *)workload;

    workload_report(workload, FACT_WORK_STEP, 0, VERDICT, endpoint->changes);
    return is_healthy(endpoint);
}

/* The first verdict needs only one probe. */
static void applied(struct workload *workload, const Command__Command *command, struct txn *txn)
{
    struct endpoint_workload *endpoint = (struct endpoint_workload *)workload;
    const Hosted__Change *change = command->change_hosted;

    (void)txn;
    if (command->body_case != COMMAND__COMMAND__BODY_CHANGE_HOSTED)
        return;
    if (change->request_case == HOSTED__CHANGE__REQUEST_CREATE_CHECK)
        workload_report(workload, FACT_WORK_DUE, 0, VERDICT, 0u);
    if (change->request_case != HOSTED__CHANGE__REQUEST_RECORD_VERDICT ||
        (endpoint->has_verdict && endpoint->passes == change->record_verdict->passes))
        return;
    workload_report(workload, FACT_WORK_DONE, endpoint->has_verdict ? THRESHOLD : 1, VERDICT,
                    endpoint->changes);
    endpoint->has_verdict = true;
    endpoint->passes = change->record_verdict->passes;
}

static uint64_t tick(struct workload *workload)
{
    struct endpoint_workload *endpoint = (struct endpoint_workload *)workload;

    api_client_poll(&endpoint->client);
    if (endpoint->has_verdict && endpoint->passes == is_healthy(endpoint) &&
        workload_injects(workload, CHANGE_PPM))
        workload_report(workload, FACT_WORK_DUE, 0, VERDICT, ++endpoint->changes);
    return TICK_US;
}

static void add_controllers(struct workload *workload, struct sim_manager *manager)
{
    sim_controllers_add(manager, workload, health_checks_new(NULL));
}

struct workload *workload_health_checks_new(struct world *world)
{
    static const struct workload_type type = {
        .tick = tick, .applied = applied, .add_controllers = add_controllers, .probe = probe};
    struct endpoint_workload *endpoint = mem_new(struct endpoint_workload);

    endpoint->workload.type = &type;
    api_client_init(&endpoint->client, world, "health", setup, sizeof setup / sizeof *setup);
    return &endpoint->workload;
}
