#include "tests/sim/workload_stateful.h"

#include <inttypes.h>

#include "server/base/mem.h"
#include "tests/sim/api_client.h"
#include "tests/sim/world.h"

enum {
    TICK_US = 2 * SIM_S,
    CHANGE_PPM = 250000, /* Per tick. */
    MEMBERS_MAX = 5,
};

struct stateful_workload {
    struct workload workload;
    struct api_client client;
};

#define CONTAINER(more)                                                                            \
    "'containerDefinitions':[{'name':'c','image':'c','cpu':16,'memory':16" more "}]"
#define VOLUME(name)                                                                               \
    "'volumes':[{'name':'" name "','dockerVolumeConfiguration':{'scope':'shared'}}],"
#define MOUNT(name) ",'mountPoints':[{'sourceVolume':'" name "','containerPath':'/data'}]"
#define HEALTH      ",'healthCheck':{'command':['CMD','true']}"

#define CREATE(name, family, more)                                                                 \
    {                                                                                              \
        .action = "CreateService", "'serviceName':'" name "','taskDefinition':'" family "'," more  \
    }
#define TAG(key, value) "'tags':[{'key':'cais:" key "','value':'" value "'}]"

static const struct api_step setup[] = {
    {.action = "RegisterTaskDefinition", "'family':'pg'," VOLUME("pg") CONTAINER(MOUNT("pg"))},
    {.action = "RegisterTaskDefinition",
     "'family':'cache'," VOLUME(FACT_LOOSE_VOLUME) CONTAINER(MOUNT(FACT_LOOSE_VOLUME))},
    {.action = "RegisterTaskDefinition",
     "'family':'etcd'," VOLUME("data") CONTAINER(MOUNT("data") HEALTH)},
    {.action = "RegisterTaskDefinition", "'family':'peer'," CONTAINER(HEALTH)},
};

static const char *const services[] = {"pg", "report", "cache", "etcd", "peer"};
static const struct api_step creations[] = {
    CREATE("pg", "pg",
           "'desiredCount':1,"
           "'deploymentConfiguration':{'minimumHealthyPercent':0,'maximumPercent':100}"),
    CREATE("report", "pg", "'desiredCount':1," TAG("volumes", "share")),
    CREATE("cache", "cache", "'desiredCount':1," TAG("volumes", "prefer")),
    CREATE("etcd", "etcd", "'desiredCount':3," TAG("members", "on")),
    CREATE("peer", "peer", "'desiredCount':3," TAG("members", "on")),
};

enum { SERVICES = sizeof services / sizeof *services };

/* What '$' stands for in a change. */
enum argument { SERVICE, MEMBER_COUNT, MEMBER_NUMBER, WORKER_NUMBER };

/* Each is refused at times, such as a move to the worker that has the volume. */
static const struct {
    unsigned weight;
    enum argument argument;
    struct api_step step;
} changes[] = {
    {8, SERVICE, {.action = "UpdateService", "'service':'$','forceNewDeployment':true"}},
    {1, SERVICE, {.action = "DeleteService", "'service':'$','force':true"}},
    {2, MEMBER_COUNT, {.action = "UpdateService", "'service':'etcd','desiredCount':$"}},
    {2, MEMBER_COUNT, {.action = "UpdateService", "'service':'peer','desiredCount':$"}},
    {2, WORKER_NUMBER, {.action = "MoveVolume", "'name':'pg','worker':'w$'"}},
    {2, MEMBER_NUMBER, {.action = "MoveVolume", "'name':'data.etcd-$'"}},
    {1, WORKER_NUMBER, {.action = "CancelVolumeJob", "'name':'pg'"}},
    {2, WORKER_NUMBER, {.action = "RemoveVolume", "'name':'" FACT_LOOSE_VOLUME "','worker':'w$'"}},
};

/* The caller frees the result. */
static char *draw_argument(struct workload *workload, enum argument argument)
{
    uint64_t max = argument == WORKER_NUMBER ? workload->world->plan.workers : MEMBERS_MAX;

    if (argument == SERVICE)
        return mem_string(services[rng_below(&workload->rng, SERVICES)]);
    return mem_format("%" PRIu64, rng_below(&workload->rng, max) + (argument != MEMBER_NUMBER));
}

static void change(struct stateful_workload *stateful)
{
    struct workload *workload = &stateful->workload;
    scope(text_free) char *argument = NULL;
    size_t chosen = 0;
    uint64_t total = 0;

    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        total += changes[i].weight;
        if (rng_below(&workload->rng, total) < changes[i].weight)
            chosen = i;
    }
    argument = draw_argument(workload, changes[chosen].argument);
    api_client_send(&stateful->client, &changes[chosen].step, argument);
}

/* A creation is refused while the service exists. */
static uint64_t tick(struct workload *workload)
{
    struct stateful_workload *stateful = (struct stateful_workload *)workload;

    if (!api_client_poll(&stateful->client))
        return TICK_US;
    if (workload_injects(workload, CHANGE_PPM))
        change(stateful);
    else if (workload_injects(workload, CHANGE_PPM))
        api_client_send(&stateful->client, &creations[rng_below(&workload->rng, SERVICES)], "");
    return TICK_US;
}

struct workload *workload_stateful_new(struct world *world)
{
    static const struct workload_type type = {.tick = tick};
    struct stateful_workload *stateful = mem_new(struct stateful_workload);

    stateful->workload.type = &type;
    api_client_init(&stateful->client, world, "stateful", setup, sizeof setup / sizeof *setup);
    return &stateful->workload;
}
