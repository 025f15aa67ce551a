#include "tests/sim/workload_experiments.h"

#include <inttypes.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/fis_state.pb-c.h"
#include "proto/logs.pb-c.h"
#include "server/api/kit/table.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/members/peer_query.h"
#include "server/services/fis/manager/experiments.h"
#include "tests/sim/api_client.h"
#include "tests/sim/idmap.h"
#include "tests/sim/sim_controllers.h"
#include "tests/sim/world.h"

enum {
    TICK_US = SIM_S,
    START_US = 100 * SIM_S, /* Average time between two experiments. */
    FAILS_PPM = 100000,     /* For a request, and again for its response. */
    LIMIT_PERCENT = 100,
};

struct experimenter {
    struct workload workload;
    struct api_client client;
    char *template_id; /* NULL until the template exists. */
    uint64_t started, start_us;
    size_t active;
};

#define WAIT "'actionId':'aws:fis:wait','parameters':{'duration':'PT3S'}"

static const struct api_step setup[] = {
    {.action = "iam.CreateRole",
     "'RoleName':'fis','AssumeRolePolicyDocument':" ALLOW(
         "`Action`:`sts:AssumeRole`,`Principal`:{`Service`:`fis.amazonaws.com`}")},
    {.action = "iam.PutRolePolicy",
     "'RoleName':'fis','PolicyName':'fis','PolicyDocument':" ALLOW("`Action`:`*`,`Resource`:`*`")},
    {.action = "Logs_20140328.CreateLogGroup", "'logGroupName':'fis'"},
    {.action = "fis.CreateExperimentTemplate",
     "'clientToken':'sim','description':'sim','roleArn':'arn:aws:iam::000000000000:role/fis',"
     "'stopConditions':[{'source':'none'}],"
     "'actions':{'a':{" WAIT "},'b':{" WAIT ",'startAfter':['a']}},"
     "'logConfiguration':{'logSchemaVersion':2,'cloudWatchLogsConfiguration':"
     "{'logGroupArn':'arn:aws:logs:us-east-1:000000000000:log-group:fis:*'}}"},
};

static const struct record_table templates = {TABLE_EXPERIMENT_TEMPLATE,
                                              .type = &experiment__template__descriptor};

/* ---- the log store */

static bool store(struct workload *workload, const struct peer_query *query)
{
    scope(message_free) ProtobufCMessage *message =
        protobuf_c_message_unpack(&logs__put_log_events_request__descriptor, &unpacking,
                                  query->request.len, query->request.base);
    const Logs__PutLogEventsRequest *request = (Logs__PutLogEventsRequest *)message;
    struct fact fact = {.kind = FACT_LOG_STORED};

    must(request);
    if (workload_injects(workload, FAILS_PPM))
        return false;
    fact.log.id = id_of_text(strrchr(request->log_stream_name, '/') + 1);
    fact.log.first = (uint32_t)request->put_id;
    fact.log.count = request->n_log_events;
    fact.log.time_ms = query->at_ms;
    world_report_fact(workload->world, &fact);
    return !workload_injects(workload, FAILS_PPM);
}

/* ---- facts from applied commands */

static void report_trimmed(struct workload *workload, const Command__AdvanceExperiment *advance)
{
    struct fact fact = {.kind = FACT_LOG_TRIMMED};

    if (advance->delivered == 0)
        return;
    fact.log.id = id_of_text(advance->id);
    fact.log.count = advance->delivered;
    world_report_fact(workload->world, &fact);
}

static void find_template(struct experimenter *experimenter, struct txn *txn)
{
    struct scan scan = scan_all(txn, &templates);
    const Experiment__Template *template;

    while (scan_next(&scan, &template))
        if (!experimenter->template_id)
            experimenter->template_id = mem_string(template->shown->id);
    must_succeed(scan.error);
}

static void applied(struct workload *workload, const Command__Command *command, struct txn *txn)
{
    struct experimenter *experimenter = (struct experimenter *)workload;
    size_t active;

    if (command->body_case != COMMAND__COMMAND__BODY_CHANGE_EXPERIMENTS)
        return;
    if (command->change_experiments->request_case ==
        COMMAND__CHANGE_EXPERIMENTS__REQUEST_ADVANCE_EXPERIMENT)
        report_trimmed(workload, command->change_experiments->advance_experiment);
    if (!experimenter->template_id)
        find_template(experimenter, txn);
    must_succeed(txn_count(txn, TABLE_EXPERIMENT_RUN, &active));
    if (active != experimenter->active)
        world_report_fact(workload->world,
                          &(struct fact){.kind = FACT_EXPERIMENTS, .log.count = active});
    experimenter->active = active;
}

/* ---- the workload */

static void start_experiment(struct experimenter *experimenter)
{
    static const struct api_step start = {.action = "fis.StartExperiment", "$"};
    struct workload *workload = &experimenter->workload;
    scope(text_free) char *members =
        mem_format("'experimentTemplateId':'%s','clientToken':'%" PRIu64 "'",
                   experimenter->template_id, ++experimenter->started);

    experimenter->start_us = workload->world->sim.now_us + sim_around(&workload->rng, START_US);
    api_client_send(&experimenter->client, &start, members);
}

static uint64_t tick(struct workload *workload)
{
    struct experimenter *experimenter = (struct experimenter *)workload;

    if (!workload->world->is_calm && api_client_poll(&experimenter->client) &&
        workload->world->sim.now_us >= experimenter->start_us)
        start_experiment(experimenter);
    return TICK_US;
}

static void add_controllers(struct workload *workload, struct sim_manager *manager)
{
    sim_controllers_add(manager, workload, experiments_new(LIMIT_PERCENT));
}

static void experimenter_free(struct workload *workload)
{
    free(((struct experimenter *)workload)->template_id);
    free(workload);
}

struct workload *workload_experiments_new(struct world *world)
{
    static const struct workload_type type = {.tick = tick,
                                              .applied = applied,
                                              .add_controllers = add_controllers,
                                              .store = store,
                                              .free = experimenter_free};
    struct experimenter *experimenter = mem_new(struct experimenter);

    experimenter->workload.type = &type;
    api_client_init(&experimenter->client, world, "experiments", setup,
                    sizeof setup / sizeof *setup);
    return &experimenter->workload;
}
