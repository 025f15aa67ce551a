/* Service lifecycle tests with the real scheduler and tables: deleting a service in every state,
 * and deployments failed by alarms. */
#define WORLD_CORES 1

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "server/api/ecs/deployment/alarms.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/names.h"
#include "server/api/elbv2/tables.h"
#include "server/model/arn/arn.h"
#include "tests/unit/cases.h"
#include "tests/unit/core_workers.h"

enum { STEPS_MAX = 10, TURNS = 60, SECOND_MS = 1000, MINUTE_MS = 60000, HEALTHY_MS = 5000 };

static size_t crash_from[WORKERS]; /* For each worker, tasks from this index on exit immediately. */

/* ---- reading the tables */

static struct txn *begin_read(void)
{
    struct txn *txn;

    ck_assert_int_eq(env_read(leader()->env, &txn), 0);
    return txn;
}

static State__Service *web(void)
{
    scope(txn_abort) struct txn *txn = begin_read();
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    State__Service *service;

    ck_assert_int_eq(table_cluster_by_name(txn, "default", &cluster), 0);
    ck_assert_int_eq(table_service_by_name(txn, cluster->seq, "web", &service), 0);
    return service;
}

static int save_deployment(void *context, const State__Deployment *deployment)
{
    State__Deployment **saved = context;

    deployment_record_free(*saved);
    *saved = (State__Deployment *)message_copy(&deployment->base);
    return 0;
}

static State__Deployment *newest_deployment(void)
{
    scope(service_record_free) State__Service *service = web();
    scope(txn_abort) struct txn *txn = begin_read();
    State__Deployment *newest = NULL;

    ck_assert_int_eq(table_deployments(txn, service->seq, save_deployment, &newest), 0);
    return newest;
}

static State__ServiceDeployment *newest_record(void)
{
    scope(service_record_free) State__Service *service = web();
    scope(txn_abort) struct txn *txn = begin_read();
    State__ServiceDeployment *newest = NULL;

    ck_assert_int_ge(
        table_newest_rollout(txn, &service_deployment_table, service->seq, NULL, &newest), 0);
    return newest;
}

/* Expand "$" plus `letter` in a request: the newest Deployment or task Set, the blue or the green
 * target Group (G, g), the load Balancer or its Listener. The caller frees the result. */
static char *expand_placeholder(char letter)
{
    scope(deployment_record_free) State__Deployment *deployment =
        letter == 'D' || letter == 'S' ? newest_deployment() : NULL;
    scope(txn_abort) struct txn *txn = begin_read();
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(scan_fini) struct scan scan = {0};
    const State__Listener *listener;

    ck_assert_int_eq(table_settings(txn, &settings), 0);
    if (deployment)
        return letter == 'S' ? mem_string(deployment->id)
                             : arn_service_deployment(settings, "default", "web", deployment->id);
    ck_assert_int_eq(table_target_group_by_name(txn, letter == 'g' ? "green" : "blue", &group), 0);
    ck_assert_int_eq(table_load_balancer_by_name(txn, "web", &balancer), 0);
    scan = scan_listeners(txn, balancer->seq);
    (void)scan_next(&scan, &listener);
    ck_assert_int_eq(scan.error, 0);
    if (letter == 'L')
        return listener_arn(settings, balancer, listener);
    return letter == 'B' ? balancer_arn(settings, balancer) : target_group_arn(settings, group);
}

/* ---- driving the cluster */

/* Advance the clock, then let managers and workers do whatever is due. */
static void advance_time(uint64_t ms)
{
    wall_ahead_ms += ms;
    for (int turn = 0; turn < TURNS; turn++) {
        for (size_t i = 0; i < WORKERS; i++)
            for (size_t j = crash_from[i]; j < workers[i].task_count; j++)
                workers[i].tasks[j].running = false;
        run_with_workers(1);
    }
}

static void advance_times(int times, uint64_t ms)
{
    for (int i = 0; i < times; i++)
        advance_time(ms);
}

static void set_crashing(bool crash)
{
    for (size_t i = 0; i < WORKERS; i++)
        crash_from[i] = crash ? workers[i].task_count : SIZE_MAX;
}

/* Send a request written as "Operation {...}", in which ' stands for ". */
static void request(const char *step)
{
    scope(text_free) char *name = mem_format("%.*s", (int)strcspn(step, " "), step);
    const struct operation *operation = operation_named(name);
    scope(buffer_fini) struct buffer body = {0};
    scope(message_free) ProtobufCMessage *message = NULL;
    Command__Problem *problem = NULL;

    for (const char *at = step + strlen(name); *at; at++) {
        scope(text_free) char *named = *at == '$' ? expand_placeholder(*++at) : NULL;

        if (named)
            buffer_append_text(&body, named);
        else
            buffer_append(&body, *at == '\'' ? "\"" : at, 1);
    }
    ck_assert_msg(operation != NULL, "%s", name);
    if (json_parse(operation->request, (struct bytes){body.base, body.len}, &message, &problem) ==
        0)
        validate_request(message, &problem);
    ck_assert_msg(!problem, "%s: %s", name, problem ? problem->text : "");
    ask_ok(leader(), name, message);
    advance_time(0);
}

/* Poll alarms as the leader's alarm controller does. Return the number of deployments that fail. */
static size_t poll_alarms(void)
{
    static const struct operation fail = {.name = "FailDeployment",
                                          .request = &command__fail_deployment__descriptor,
                                          .kind = OPERATION_CHANGES};
    struct txn *txn = begin_read();
    Command__FailDeployment **found;
    size_t count;

    ck_assert_int_eq(deployment_alarms_poll(txn, &found, &count), 0);
    txn_abort(txn);
    for (size_t i = 0; i < count; i++) {
        ask_operation(leader(), &fail, found[i]);
        ck_assert_ptr_null(asked.call.result->problem);
        ask_operation(leader(), &fail, found[i]); /* A late duplicate changes nothing. */
        ck_assert_ptr_nonnull(asked.call.result->problem);
        message_free(&found[i]->base);
    }
    free(found);
    advance_time(0);
    return count;
}

#define SETTLE   "settle" /* Run until nothing more happens without user action. */
#define PROGRESS "go on"  /* New tasks become healthy, and replace the old ones. */
#define CRASH    "crash"  /* New tasks exit immediately. */
#define POLL     "poll"

static void play(const char *const steps[STEPS_MAX])
{
    for (size_t i = 0; i < STEPS_MAX && steps[i]; i++) {
        if (strcmp(steps[i], SETTLE) == 0)
            advance_times(8, 2 * MINUTE_MS);
        else if (strcmp(steps[i], PROGRESS) == 0)
            advance_times(3, HEALTHY_MS + SECOND_MS);
        else if (strcmp(steps[i], CRASH) == 0)
            set_crashing(true);
        else if (strcmp(steps[i], POLL) == 0)
            poll_alarms();
        else
            request(steps[i]);
    }
}

#define PLAY(...) play((const char *const[STEPS_MAX]){__VA_ARGS__})

#define CREATE(more)   "CreateService {'serviceName':'web','taskDefinition':'web'" more "}"
#define REPLICAS(how)  CREATE(",'desiredCount':2,'deploymentConfiguration':{" how "}")
#define DAEMON(how)    CREATE(",'schedulingStrategy':'DAEMON','deploymentConfiguration':{" how "}")
#define UPDATE         "UpdateService {'service':'web','forceNewDeployment':true}"
#define STOP(how)      "StopServiceDeployment {'serviceDeploymentArn':'$D','stopType':'" how "'}"
#define BREAKER(back)  "'deploymentCircuitBreaker':{'enable':true,'rollback':" #back "}"
#define STRATEGY(name) "'strategy':'" name "','bakeTimeInMinutes':600"
#define ALARMS(back)   "'alarms':{'alarmNames':['none','errors'],'enable':true,'rollback':" #back "}"
#define ERRORS         "'alarms':{'alarmNames':['errors'],'enable':true,'rollback':true}"
#define SET_ALARM(state)                                                                           \
    "cloudwatch.SetAlarmState {'AlarmName':'errors','StateValue':'" state "','StateReason':'r'}"
#define PAUSE ",'lifecycleHooks':[{'targetType':'PAUSE','lifecycleStages':['POST_SCALE_UP']}]"
#define EXTERNAL                                                                                   \
    "CreateService {'serviceName':'web','desiredCount':2,"                                         \
    "'deploymentController':{'type':'EXTERNAL'}}"
#define TASK_SET                                                                                   \
    "CreateTaskSet {'cluster':'default','service':'web','taskDefinition':'web',"                   \
    "'scale':{'unit':'PERCENT','value':100}}"
#define BALANCED(more)                                                                             \
    CREATE(",'desiredCount':2,'loadBalancers':[{'targetGroupArn':'$G','containerName':'app',"      \
           "'containerPort':80}]" more)
#define CODE_DEPLOY BALANCED(",'deploymentController':{'type':'CODE_DEPLOY'}")
#define CODE_DEPLOY_GROUP                                                                          \
    "CodeDeploy_20141006.CreateDeploymentGroup {'applicationName':'shop',"                         \
    "'deploymentGroupName':'web','serviceRoleArn':'r',"                                            \
    "'ecsServices':[{'clusterName':'default','serviceName':'web'}],"                               \
    "'loadBalancerInfo':{'targetGroupPairInfoList':[{'targetGroups':[{'name':'blue'},"             \
    "{'name':'green'}],'prodTrafficRoute':{'listenerArns':['$L']}}]}}"
#define CODE_DEPLOYMENT                                                                            \
    "CodeDeploy_20141006.CreateDeployment {'applicationName':'shop','deploymentGroupName':'web',"  \
    "'revision':{'revisionType':'AppSpecContent','appSpecContent':{'content':'version: 0.0\\n"     \
    "Resources: [{web: {Type: AWS::ECS::Service, Properties: {TaskDefinition: web, "               \
    "LoadBalancerInfo: {ContainerName: app, ContainerPort: 80}}}}]'}}}"

#define NO_DRAINING(group)                                                                         \
    "elasticloadbalancing.ModifyTargetGroupAttributes {'TargetGroupArn':'" group                   \
    "','Attributes':["                                                                             \
    "{'Key':'deregistration_delay.timeout_seconds','Value':'0'}]}"

static void configure(struct core_config *config)
{
    config->healthy_after_ms = HEALTHY_MS;
}

/* The alarm needs 3 + 1 periods of 10 s, plus 30 s, so deployments bake for 70 s. Target draining
 * is disabled because nothing here would report its completion. */
static void set_up_resources(void)
{
    world_configures = configure;
    set_up();
    add_workers();
    set_crashing(false);
    advance_times(3, 0);
    PLAY(
        "RegisterTaskDefinition {'family':'web','containerDefinitions':[{'name':'app','image':'x',"
        "'memory':64,'portMappings':[{'containerPort':80}]}]}",
        "cloudwatch.PutMetricAlarm {'AlarmName':'errors','Namespace':'n','MetricName':'m',"
        "'Statistic':'Sum','Period':10,'EvaluationPeriods':3,'Threshold':1,"
        "'ComparisonOperator':'GreaterThanThreshold'}",
        "elasticloadbalancing.CreateLoadBalancer {'Name':'web'}",
        "elasticloadbalancing.CreateTargetGroup {'Name':'blue','Protocol':'HTTP','Port':80}",
        "elasticloadbalancing.CreateTargetGroup {'Name':'green','Protocol':'HTTP','Port':80}",
        NO_DRAINING("$G"), NO_DRAINING("$g"),
        "elasticloadbalancing.CreateListener {'LoadBalancerArn':'$B','Protocol':'HTTP','Port':80,"
        "'DefaultActions':[{'Type':'forward','TargetGroupArn':'$G'}]}",
        "CodeDeploy_20141006.CreateApplication {'applicationName':'shop','computePlatform':'ECS'}");
}

static size_t running(void)
{
    size_t count = 0;

    for (size_t i = 0; i < WORKERS; i++)
        count += running_on(i);
    return count;
}

/* ---- deleting */

#define IN_PROGRESS STATE__ROLLOUT_STATE__ROLLOUT_IN_PROGRESS
#define DONE        STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED
#define FAILED      STATE__ROLLOUT_STATE__ROLLOUT_FAILED

static const struct {
    const char *state;
    State__RolloutState newest; /* State of the newest deployment when the service is deleted. */
    const char *steps[STEPS_MAX];
} states[] = {
    {"starting", IN_PROGRESS, {REPLICAS("")}},
    {"steady", DONE, {REPLICAS(""), SETTLE}},
    {"rolling", IN_PROGRESS, {REPLICAS(""), SETTLE, UPDATE}},
    {"first deployment aborted", FAILED, {REPLICAS(""), STOP("ABORT")}},
    {"aborted", FAILED, {REPLICAS(""), SETTLE, UPDATE, STOP("ABORT"), SETTLE}},
    {"rolling back", FAILED, {REPLICAS(ALARMS(true)), SETTLE, UPDATE, PROGRESS, STOP("ROLLBACK")}},
    {"backing off", IN_PROGRESS, {REPLICAS(""), SETTLE, CRASH, UPDATE, SETTLE}},
    {"breaker open", FAILED, {REPLICAS(BREAKER(false)), SETTLE, CRASH, UPDATE, SETTLE}},
    {"breaker rolled back", DONE, {REPLICAS(BREAKER(true)), SETTLE, CRASH, UPDATE, SETTLE}},
    {"baking", IN_PROGRESS, {REPLICAS(ALARMS(true)), PROGRESS}},
    {"failed by an alarm", FAILED, {REPLICAS(ALARMS(true)), PROGRESS, SET_ALARM("ALARM"), POLL}},
    {"blue/green scaling up", IN_PROGRESS, {REPLICAS(STRATEGY("BLUE_GREEN")), SETTLE, UPDATE}},
    {"blue/green baking", IN_PROGRESS, {REPLICAS(STRATEGY("BLUE_GREEN")), SETTLE, UPDATE, SETTLE}},
    {"blue/green paused", IN_PROGRESS, {REPLICAS(STRATEGY("BLUE_GREEN") PAUSE), SETTLE}},
    {"blue/green aborted", FAILED, {REPLICAS(STRATEGY("BLUE_GREEN")), STOP("ABORT"), SETTLE}},
    {"linear", IN_PROGRESS, {REPLICAS(STRATEGY("LINEAR")), SETTLE, UPDATE, SETTLE}},
    {"linear aborted", FAILED, {REPLICAS(STRATEGY("LINEAR")), STOP("ABORT"), SETTLE}},
    {"canary", IN_PROGRESS, {REPLICAS(STRATEGY("CANARY")), SETTLE, UPDATE, PROGRESS}},
    {"canary aborted", FAILED, {REPLICAS(STRATEGY("CANARY")), STOP("ABORT"), SETTLE}},
    {"daemon starting", IN_PROGRESS, {DAEMON("")}},
    {"daemon steady", DONE, {DAEMON(""), SETTLE}},
    {"daemon rolling", IN_PROGRESS, {DAEMON(""), SETTLE, UPDATE}},
    {"daemon aborted", FAILED, {DAEMON(""), SETTLE, UPDATE, STOP("ABORT"), SETTLE}},
    {"task sets", IN_PROGRESS, {EXTERNAL, TASK_SET, SETTLE, TASK_SET}},
    {"a task set deleted",
     IN_PROGRESS,
     {EXTERNAL, TASK_SET, TASK_SET, SETTLE,
      "DeleteTaskSet {'cluster':'default','service':'web','taskSet':'$S','force':true}"}},
    {"behind a load balancer", IN_PROGRESS, {BALANCED(""), SETTLE}},
    {"behind a load balancer, aborted", FAILED, {BALANCED(""), STOP("ABORT")}},
    {"CodeDeploy", IN_PROGRESS, {CODE_DEPLOY, SETTLE}},
    {"CodeDeploy deploying",
     IN_PROGRESS,
     {CODE_DEPLOY, CODE_DEPLOY_GROUP, CODE_DEPLOYMENT, SETTLE}},
};

TEST(a_service_that_is_deleted_ends_and_its_name_is_free, .rows = ROWS(states))
{
    scope(deployment_record_free) State__Deployment *newest = NULL;
    scope(service_record_free) State__Service *deleted = NULL, *again = NULL;
    scope(service_deployment_record_free) State__ServiceDeployment *record = NULL;

    play(states[_i].steps);
    newest = newest_deployment();
    ck_assert_msg(running() > 0, "%s: no task runs", states[_i].state);
    ck_assert_msg(newest->task_set || newest->rollout_state == states[_i].newest, "%s: rollout %d",
                  states[_i].state, newest->rollout_state);
    PLAY("DeleteService {'service':'web','force':true}", SETTLE);
    deleted = web();
    ck_assert_msg(deleted->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE, "%s: it stays",
                  states[_i].state);
    ck_assert_uint_eq(running(), 0);

    set_crashing(false);
    PLAY(CREATE(",'desiredCount':1"), SETTLE);
    again = web();
    record = newest_record();
    ck_assert_uint_ne(again->seq, deleted->seq);
    ck_assert(again->steady);
    ck_assert_uint_eq(again->completed_deployment_seq, 0);
    ck_assert_uint_eq(record->n_sources, 0);
    ck_assert_uint_eq(running(), 1);
}

/* ---- alarms */

#define COURSE(name) STATE__COURSE__COURSE_##name

static const struct {
    const char *what;
    State__Course course;
    bool triggered;
    /* Steps to run after the service has been created and is stable. */
    const char *steps[STEPS_MAX];
    const char *create;
} watched[] = {
    {"while tasks start",
     COURSE(ROLLBACK_SUCCESSFUL),
     true,
     {UPDATE, SET_ALARM("ALARM"), POLL},
     REPLICAS(ALARMS(true))},
    {"while it bakes",
     COURSE(ROLLBACK_SUCCESSFUL),
     true,
     {UPDATE, PROGRESS, SET_ALARM("ALARM"), POLL},
     REPLICAS(ALARMS(true))},
    {"without a rollback",
     COURSE(STOPPED),
     true,
     {UPDATE, PROGRESS, SET_ALARM("ALARM"), POLL},
     REPLICAS(ALARMS(false))},
    {"of a daemon",
     COURSE(ROLLBACK_SUCCESSFUL),
     true,
     {UPDATE, PROGRESS, SET_ALARM("ALARM"), POLL},
     DAEMON(ALARMS(true))},
    {"while traffic shifts",
     COURSE(ROLLBACK_SUCCESSFUL),
     true,
     {UPDATE, SETTLE, SET_ALARM("ALARM"), POLL},
     REPLICAS(STRATEGY("CANARY") "," ALARMS(true))},
    {"that stays OK",
     COURSE(SUCCESSFUL),
     false,
     {UPDATE, SET_ALARM("OK"), POLL},
     REPLICAS(ALARMS(true))},
    {"that was off before",
     COURSE(SUCCESSFUL),
     false,
     {SET_ALARM("ALARM"), UPDATE, POLL},
     REPLICAS(ALARMS(true))},
    {"after the bake time",
     COURSE(SUCCESSFUL),
     false,
     {UPDATE, SETTLE, SET_ALARM("ALARM"), POLL},
     REPLICAS(ALARMS(true))},
    {"that is not enabled",
     COURSE(SUCCESSFUL),
     false,
     {UPDATE, SET_ALARM("ALARM"), POLL},
     REPLICAS("'alarms':{'alarmNames':['errors'],'enable':false,'rollback':true}")},
};

TEST(an_alarm_makes_a_deployment_fail, .rows = ROWS(watched))
{
    scope(service_deployment_record_free) State__ServiceDeployment *record = NULL;

    PLAY(watched[_i].create, SETTLE);
    play(watched[_i].steps);
    ck_assert_uint_eq(poll_alarms(), 0); /* A rollback does not monitor alarms. */
    PLAY(SETTLE);
    record = newest_record();
    ck_assert_msg(record->course == watched[_i].course, "%s: course %d", watched[_i].what,
                  record->course);
    ck_assert_uint_eq(record->n_triggered_alarms, watched[_i].triggered);
    if (!watched[_i].triggered)
        return;
    ck_assert_str_eq(record->triggered_alarms[0], "errors");
    ck_assert_str_eq(record->reason, "ECS deployment: alarm detected.");
}

static State__RolloutState newest_rollout(void)
{
    scope(deployment_record_free) State__Deployment *newest = newest_deployment();

    return newest->rollout_state;
}

TEST(a_deployment_bakes_for_as_long_as_its_alarm_takes)
{
    PLAY(REPLICAS(ALARMS(true)));
    advance_time(HEALTHY_MS + SECOND_MS);
    advance_time(65 * SECOND_MS);
    ck_assert_int_eq(newest_rollout(), IN_PROGRESS);
    advance_time(6 * SECOND_MS);
    ck_assert_int_eq(newest_rollout(), DONE);
}

#define DELETE_ALARM             "cloudwatch.DeleteAlarms {'AlarmNames':['errors']}"
#define COMPLETED_WITHOUT(names) "Completed without alarms that do not exist: " names "."

static const struct {
    const char *steps[STEPS_MAX];
    const char *event; /* Substring of an expected event, or NULL if no event may mention alarms. */
    const char *reason; /* Expected reason of the service deployment. */
} unguarded[] = {
    {{REPLICAS(ERRORS), SETTLE}, NULL, ""},
    {{REPLICAS(ALARMS(true))}, "not guarded by alarms that do not exist: none.", ""},
    {{REPLICAS(ALARMS(true)), SETTLE}, COMPLETED_WITHOUT("none"), COMPLETED_WITHOUT("none")},
    {{REPLICAS(ERRORS), PROGRESS, DELETE_ALARM, SETTLE},
     COMPLETED_WITHOUT("errors"),
     COMPLETED_WITHOUT("errors")},
    {{REPLICAS("'strategy':'CANARY','bakeTimeInMinutes':1," ERRORS), SETTLE, UPDATE, DELETE_ALARM,
      SETTLE, SETTLE},
     COMPLETED_WITHOUT("errors"),
     COMPLETED_WITHOUT("errors")},
    {{REPLICAS("'alarms':{'alarmNames':['a','errors','b'],'enable':true,'rollback':true}"), SETTLE},
     "not guarded by alarms that do not exist: a, b.",
     COMPLETED_WITHOUT("a, b")},
    {{SET_ALARM("ALARM"), REPLICAS(ERRORS), SETTLE}, "errors is already in the state ALARM", ""},
};

static int append_event(void *context, const State__ServiceEvent *event)
{
    buffer_append_format(context, "%s\n", event->message);
    return 0;
}

TEST(an_alarm_that_cannot_fail_a_deployment_is_reported, .rows = ROWS(unguarded))
{
    scope(service_deployment_record_free) State__ServiceDeployment *record = NULL;
    scope(buffer_fini) struct buffer events = {0};
    scope(txn_abort) struct txn *txn = NULL;
    const char *event = unguarded[_i].event;

    play(unguarded[_i].steps);
    record = newest_record();
    txn = begin_read();
    ck_assert_int_eq(table_service_events(txn, record->service_seq, append_event, &events), 0);
    ck_assert_msg(event ? strstr(buffer_text(&events), event) != NULL
                        : strstr(buffer_text(&events), "alarm") == NULL,
                  "%s", buffer_text(&events));
    ck_assert_str_eq(record->reason, unguarded[_i].reason);
}

SUITE(.set_up = set_up_resources, .tear_down = tear_down);
