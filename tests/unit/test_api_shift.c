/* Test how DescribeServiceDeployments shows deployments that shift traffic. */
#include "tests/unit/api_world.h"
#include "tests/unit/cases.h"

/* Create the default cluster, web:1, and a service that starts a BLUE_GREEN deployment. */
static void set_up(void)
{
    world_open();
    json_decref(ecs_ok("CreateCluster", "{}"));
    json_decref(ecs_ok("RegisterTaskDefinition",
                       "{\"family\":\"web\",\"containerDefinitions\":[{\"name\":\"app\",\"image\":"
                       "\"busybox\",\"cpu\":128,\"memory\":64}]}"));
    json_decref(
        ecs_ok("CreateService",
               "{\"serviceName\":\"web\",\"taskDefinition\":\"web\",\"desiredCount\":3,"
               "\"deploymentConfiguration\":{\"strategy\":\"BLUE_GREEN\",\"bakeTimeInMinutes"
               "\":1,\"lifecycleHooks\":[{\"targetType\":\"PAUSE\",\"lifecycleStages\":["
               "\"POST_PRODUCTION_TRAFFIC_SHIFT\"]}]}}"));
}

static void step(uint32_t from, State__ShiftStage stage, uint32_t production)
{
    Command__ShiftStep shift = COMMAND__SHIFT_STEP__INIT;
    Command__NoteService body = COMMAND__NOTE_SERVICE__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    shift.from_step = from;
    shift.stage = stage;
    shift.production = production;
    shift.test = 1000;
    body.service_seq = 1;
    body.shift = &shift;
    command.body_case = COMMAND__COMMAND__BODY_NOTE_SERVICE;
    command.note_service = &body;
    world_do(&command);
}

/* Describe the only service deployment. The caller frees the result. */
static json_t *describe(void)
{
    json_t *list = ecs_ok("ListServiceDeployments", "{\"service\":\"web\"}");
    json_t *json = ecs_ok("DescribeServiceDeployments", "{\"serviceDeploymentArns\":[\"%s\"]}",
                          text_at(list, "serviceDeployments.0.serviceDeploymentArn"));

    json_decref(list);
    return json;
}

static const struct {
    State__ShiftStage stage;
    const char *name;
} stages[] = {
    {STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE, "RECONCILE_SERVICE"},
    {STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP, "PRE_SCALE_UP"},
    {STATE__SHIFT_STAGE__SHIFT_SCALE_UP, "SCALE_UP"},
    {STATE__SHIFT_STAGE__SHIFT_POST_SCALE_UP, "POST_SCALE_UP"},
    {STATE__SHIFT_STAGE__SHIFT_TEST_TRAFFIC_SHIFT, "TEST_TRAFFIC_SHIFT"},
    {STATE__SHIFT_STAGE__SHIFT_POST_TEST_TRAFFIC_SHIFT, "POST_TEST_TRAFFIC_SHIFT"},
    {STATE__SHIFT_STAGE__SHIFT_PRE_PRODUCTION_TRAFFIC_SHIFT, "PRE_PRODUCTION_TRAFFIC_SHIFT"},
    {STATE__SHIFT_STAGE__SHIFT_PRODUCTION_TRAFFIC_SHIFT, "PRODUCTION_TRAFFIC_SHIFT"},
    {STATE__SHIFT_STAGE__SHIFT_POST_PRODUCTION_TRAFFIC_SHIFT, "POST_PRODUCTION_TRAFFIC_SHIFT"},
    {STATE__SHIFT_STAGE__SHIFT_BAKE_TIME, "BAKE_TIME"},
    {STATE__SHIFT_STAGE__SHIFT_CLEAN_UP, "CLEAN_UP"},
};

TEST(each_stage_has_ecs_s_name, .rows = ROWS(stages))
{
    json_t *json;

    step(1, stages[_i].stage, 333);
    json = describe();
    ck_assert_str_eq(text_at(json, "serviceDeployments.0.lifecycleStage"), stages[_i].name);
    json_decref(json);
}

TEST(weights_are_percentages_and_pauses_have_an_id)
{
    json_t *json, *weight;
    char *id;

    step(1, STATE__SHIFT_STAGE__SHIFT_POST_PRODUCTION_TRAFFIC_SHIFT, 333);
    json = describe();
    weight =
        at(json, "serviceDeployments.0.targetServiceRevision.requestedProductionTrafficWeight");
    ck_assert_double_eq_tol(json_number_value(weight), 33.3, 1e-9);
    ck_assert_str_eq(text_at(json, "serviceDeployments.0.lifecycleHookDetails.0.status"),
                     "AWAITING_ACTION");
    ck_assert_str_eq(text_at(json, "serviceDeployments.0.lifecycleHookDetails.0.timeoutAction"),
                     "ROLLBACK");
    id = mem_string(text_at(json, "serviceDeployments.0.lifecycleHookDetails.0.hookId"));
    json_decref(ecs_ok("ContinueServiceDeployment",
                       "{\"serviceDeploymentArn\":\"%s\",\"hookId\":\"%s\"}",
                       text_at(json, "serviceDeployments.0.serviceDeploymentArn"), id));
    json_decref(json);
    json = describe();
    ck_assert_str_eq(text_at(json, "serviceDeployments.0.lifecycleHookDetails.0.status"),
                     "SUCCEEDED");
    json_decref(json);
    free(id);
}

SUITE(.set_up = set_up, .tear_down = world_close);
