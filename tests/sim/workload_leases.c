#include "tests/sim/workload_leases.h"

#include "server/base/mem.h"
#include "tests/sim/api_client.h"
#include "tests/sim/world.h"

enum {
    TICK_US = 5 * SIM_S,
    CHANGE_PPM = 150000, /* Per tick. */
};

struct lease_workload {
    struct workload workload;
    struct api_client client;
};

static const struct api_step setup[] = {
    {.action = "RegisterTaskDefinition",
     "'family':'writer','containerDefinitions':[{'name':'c','image':'c','cpu':16,'memory':16}]"},
};

/* Each is refused at times, such as a creation while the service exists. */
static const struct api_step changes[] = {
    {.action = "CreateService",
     "'serviceName':'" FACT_EXCLUSIVE_SERVICE "','taskDefinition':'writer','desiredCount':1,"
     "'tags':[{'key':'cais:exclusive','value':'on'},{'key':'cais:lease','value':'$'}]"},
    {.action = "UpdateService", "'service':'" FACT_EXCLUSIVE_SERVICE "','forceNewDeployment':true"},
    {.action = "DeleteService", "'service':'" FACT_EXCLUSIVE_SERVICE "','force':true"},
};

static void change_service(struct lease_workload *leases)
{
    static const uint8_t mix[] = {0, 0, 0, 0, 0, 1, 1, 2};
    struct rng *rng = &leases->workload.rng;
    scope(text_free) char *seconds = mem_format("%u", (unsigned)sim_between(rng, 15, 60));

    api_client_send(&leases->client, &changes[mix[rng_below(rng, sizeof mix)]], seconds);
}

static uint64_t tick(struct workload *workload)
{
    struct lease_workload *leases = (struct lease_workload *)workload;

    if (api_client_poll(&leases->client) && workload_injects(workload, CHANGE_PPM))
        change_service(leases);
    return TICK_US;
}

struct workload *workload_leases_new(struct world *world)
{
    static const struct workload_type type = {.tick = tick};
    struct lease_workload *leases = mem_new(struct lease_workload);

    leases->workload.type = &type;
    api_client_init(&leases->client, world, "leases", setup, sizeof setup / sizeof *setup);
    return &leases->workload;
}
