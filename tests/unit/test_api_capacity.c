/* Tests where services and tasks run: strategies, launch types, and Fargate's hidden machines. */
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

#define ITEM(name, more) "{\"capacityProvider\":\"" name "\"" more "}"
#define STRATEGY(items)  "\"capacityProviderStrategy\":[" items "]"

/* Worker 1 is in the pool "machines", 2 in Fargate and 3 in Fargate Spot. */
static void set_up(void)
{
    world_open();
    register_worker_of(1, "machines");
    register_worker_of(2, "FARGATE");
    register_worker_of(3, "FARGATE_SPOT");
    register_web();
    do_ok("RegisterTaskDefinition",
          "{\"family\":\"small\",\"cpu\":\"256\",\"memory\":\"512\",\"requiresCompatibilities\":["
          "\"FARGATE\"],\"containerDefinitions\":[{\"name\":\"app\",\"image\":\"busybox\"}]}");
    do_ok("CreateCapacityProvider", "{\"name\":\"blue\",\"autoScalingGroupProvider\":{"
                                    "\"autoScalingGroupArn\":\"machines\"}}");
    do_ok("PutClusterCapacityProviders",
          "{\"cluster\":\"default\",\"capacityProviders\":[\"blue\",\"FARGATE\",\"FARGATE_SPOT\"],"
          "\"defaultCapacityProviderStrategy\":[" ITEM("blue", ",\"weight\":1") "]}");
}

TEST(fargate_s_machines_are_no_container_instances)
{
    json_t *json = ecs_ok("ListContainerInstances", "{}");

    ck_assert_uint_eq(count_at(json, "containerInstanceArns"), 1);
    json_decref(json);
    json = ecs_ok("DescribeContainerInstances",
                  "{\"containerInstances\":[\"" WORKERS "1\",\"" WORKERS "2\"]}");
    ck_assert_uint_eq(count_at(json, "containerInstances"), 1);
    ck_assert_str_eq(text_at(json, "containerInstances.0.capacityProviderName"), "blue");
    ck_assert_str_eq(text_at(json, "failures.0.reason"), "MISSING");
    json_decref(json);
    json = ecs_ok("DescribeClusters", "{}");
    ck_assert_int_eq(number_at(json, "clusters.0.registeredContainerInstancesCount"), 1);
    json_decref(json);
    json = ecs_ok("StartTask",
                  "{\"taskDefinition\":\"small\",\"containerInstances\":[\"" WORKERS "2\"]}");
    ck_assert_str_eq(text_at(json, "failures.0.reason"), "MISSING");
    json_decref(json);
}

static size_t count_run_in(const char *cluster)
{
    json_t *json = ecs_ok("RunTask",
                          "{\"cluster\":\"%s\",\"taskDefinition\":\"small\",\"count\":3,"
                          "\"launchType\":\"FARGATE\"}",
                          cluster);
    size_t count = count_at(json, "tasks");

    ck_assert_uint_eq(count + count_at(json, "failures"), 3);
    json_decref(json);
    return count;
}

/* The workers belong to the cluster "default"; only the Fargate ones serve other clusters. */
TEST(fargate_serves_every_cluster_from_level_2_on)
{
    world_reopen_at(1, set_up);
    do_ok("CreateCluster", "{\"clusterName\":\"mine\"}");
    ck_assert_uint_eq(count_run_in("mine"), 0);
    world_upgrade();
    ck_assert_uint_eq(count_run_in("mine"), 2);
}

TEST(an_event_warns_of_a_volume_that_fargate_does_not_track)
{
    char ids[WORLD_WORKERS][33];
    json_auto_t *json = NULL;
    scope(text_free) char *events = NULL;

    world_reopen_at(4, set_up); /* Later, such a service must accept that with a tag. */
    do_ok("CreateCluster", "{\"clusterName\":\"mine\"}");
    do_ok("RegisterTaskDefinition",
          "{\"family\":\"db\",\"cpu\":\"256\",\"memory\":\"512\",\"requiresCompatibilities\":["
          "\"FARGATE\"],\"volumes\":[{\"name\":\"data\",\"dockerVolumeConfiguration\":{\"scope\":"
          "\"shared\"}}],\"containerDefinitions\":[{\"name\":\"app\",\"image\":\"busybox\","
          "\"mountPoints\":[{\"sourceVolume\":\"data\",\"containerPath\":\"/data\"}]}]}");
    do_ok("CreateService", "{\"cluster\":\"mine\",\"serviceName\":\"db\",\"taskDefinition\":\"db\","
                           "\"desiredCount\":3,\"launchType\":\"FARGATE\"}");
    place_service(1, 1, ids);
    json = ecs_ok("DescribeServices", "{\"cluster\":\"mine\",\"services\":[\"db\"]}");
    events = json_dumps(json, 0);
    ck_assert_ptr_nonnull(strstr(events, "may start on an empty volume data"));
}

TEST(a_fargate_provider_is_in_use_until_its_task_is_stopped)
{
    static const char removal[] =
        "{\"cluster\":\"default\",\"capacityProviders\":[\"blue\",\"FARGATE\"],"
        "\"defaultCapacityProviderStrategy\":[]}";
    json_auto_t *json = NULL;

    json = ecs_ok("RunTask", "{\"taskDefinition\":\"small\",\"count\":3," STRATEGY(
                                 ITEM("FARGATE_SPOT", ",\"weight\":1")) "}");
    ck_assert_ecs_refused("PutClusterCapacityProviders", removal, "ResourceInUseException",
                          "is in use");
    json_decref(ecs_ok("StopTask", "{\"task\":\"%s\"}", text_at(json, "tasks.2.taskArn")));
    do_ok("PutClusterCapacityProviders", removal);
}

/* The fake leader places tasks on the workers round-robin. */
TEST(tasks_show_their_capacity_provider)
{
    json_t *json =
        ecs_ok("RunTask",
               "{\"taskDefinition\":\"small\",\"count\":3," STRATEGY(
                   ITEM("FARGATE", ",\"weight\":1") "," ITEM("FARGATE_SPOT", ",\"weight\":1")) "}");

    ck_assert_str_eq(text_at(json, "tasks.1.capacityProviderName"), "FARGATE");
    ck_assert_str_eq(text_at(json, "tasks.1.launchType"), "FARGATE");
    ck_assert_str_eq(text_at(json, "tasks.1.platformVersion"), "1.4.0");
    ck_assert_str_eq(text_at(json, "tasks.1.containerInstanceArn"), "(absent)");
    ck_assert_str_eq(text_at(json, "tasks.2.capacityProviderName"), "FARGATE_SPOT");
    json_decref(json);
    json = ecs_ok("ListTasks", "{\"launchType\":\"FARGATE\"}");
    ck_assert_uint_eq(count_at(json, "taskArns"), 2);
    json_decref(json);
    json = ecs_ok("DescribeClusters", "{\"include\":[\"STATISTICS\"]}");
    ck_assert_str_eq(text_at(json, "clusters.0.statistics.2.value"), "1"); /* Pending on EC2. */
    ck_assert_str_eq(text_at(json, "clusters.0.statistics.3.value"), "2"); /* Pending on Fargate. */
    json_decref(json);
    /* Uses the cluster's default strategy. */
    json = ecs_ok("RunTask", "{\"taskDefinition\":\"web\"}");
    ck_assert_str_eq(text_at(json, "tasks.0.capacityProviderName"), "blue");
    ck_assert_str_eq(text_at(json, "tasks.0.launchType"), "EC2");
    json_decref(json);
    json = ecs_ok("RunTask", "{\"taskDefinition\":\"web\",\"launchType\":\"EC2\"}");
    ck_assert_str_eq(text_at(json, "tasks.0.capacityProviderName"), "(absent)");
    json_decref(json);
    ck_assert_ecs_refused("PutClusterCapacityProviders",
                          "{\"cluster\":\"default\",\"capacityProviders\":[\"blue\",\"FARGATE\"],"
                          "\"defaultCapacityProviderStrategy\":[]}",
                          "ResourceInUseException", "is in use");
}

TEST(the_external_launch_type_is_placed_normally_and_shown_as_external)
{
    char ids[WORLD_WORKERS][33];
    json_t *json = ecs_ok("RunTask", "{\"taskDefinition\":\"web\",\"launchType\":\"EXTERNAL\"}");

    ck_assert_str_eq(text_at(json, "tasks.0.launchType"), "EXTERNAL");
    json_decref(json);
    json = ecs_ok("CreateService", "{\"serviceName\":\"a\",\"taskDefinition\":\"web\","
                                   "\"desiredCount\":1,\"launchType\":\"EXTERNAL\"}");
    ck_assert_str_eq(text_at(json, "service.launchType"), "EXTERNAL");
    json_decref(json);
    place_service(1, 1, ids);
    json = ecs_ok("ListTasks", "{\"serviceName\":\"a\",\"launchType\":\"EXTERNAL\"}");
    ck_assert_uint_gt(count_at(json, "taskArns"), 0);
    json_decref(json);
    json = ecs_ok("ListTasks", "{\"launchType\":\"EC2\"}");
    ck_assert_uint_eq(count_at(json, "taskArns"), 0);
    json_decref(json);
    json = ecs_ok("ListServices", "{\"launchType\":\"EXTERNAL\"}");
    ck_assert_uint_eq(count_at(json, "serviceArns"), 1);
    json_decref(json);
}

TEST(services_show_their_strategy_or_their_launch_type)
{
    json_t *json = ecs_ok("CreateService", "{\"serviceName\":\"a\",\"taskDefinition\":\"web\","
                                           "\"desiredCount\":1}");

    ck_assert_str_eq(text_at(json, "service.capacityProviderStrategy.0.capacityProvider"), "blue");
    ck_assert_str_eq(text_at(json, "service.deployments.0.capacityProviderStrategy.0"
                                   ".capacityProvider"),
                     "blue");
    ck_assert_str_eq(text_at(json, "service.launchType"), "(absent)");
    json_decref(json);
    json = ecs_ok("CreateService", "{\"serviceName\":\"b\",\"taskDefinition\":\"small\","
                                   "\"desiredCount\":1,\"launchType\":\"FARGATE\"}");
    ck_assert_str_eq(text_at(json, "service.launchType"), "FARGATE");
    ck_assert_str_eq(text_at(json, "service.platformVersion"), "LATEST");
    json_decref(json);
    json = ecs_ok("ListServices", "{\"launchType\":\"FARGATE\"}");
    ck_assert_uint_eq(count_at(json, "serviceArns"), 1);
    json_decref(json);
    json = ecs_ok("UpdateService",
                  "{\"service\":\"b\"," STRATEGY(ITEM("FARGATE_SPOT", ",\"weight\":1")) "}");
    ck_assert_str_eq(text_at(json, "service.capacityProviderStrategy.0.capacityProvider"),
                     "FARGATE_SPOT");
    json_decref(json);
    /* Reverts to the launch type. */
    json = ecs_ok("UpdateService", "{\"service\":\"b\"," STRATEGY("") "}");
    ck_assert_uint_eq(count_at(json, "service.capacityProviderStrategy"), 0);
    ck_assert_str_eq(text_at(json, "service.launchType"), "FARGATE");
    json_decref(json);
    ck_assert_ecs_refused("PutClusterCapacityProviders",
                          "{\"cluster\":\"default\",\"capacityProviders\":[\"FARGATE\","
                          "\"FARGATE_SPOT\"],\"defaultCapacityProviderStrategy\":[]}",
                          "ResourceInUseException", "is in use");
    json = ecs_ok("CreateService", "{\"serviceName\":\"c\",\"taskDefinition\":\"web\","
                                   "\"schedulingStrategy\":\"DAEMON\"}");
    ck_assert_uint_eq(count_at(json, "service.capacityProviderStrategy"), 0);
    json_decref(json);
}

#define SERVICE(definition, more)                                                                  \
    "{\"serviceName\":\"x\",\"taskDefinition\":\"" definition "\"," more "}"

static const struct {
    const char *action;
    const char *body;
    const char *piece;
} refused[] = {
    {"RunTask", "{\"taskDefinition\":\"web\",\"launchType\":\"FARGATE\"}",
     "Task definition does not support launch_type FARGATE."},
    {"RunTask", "{\"taskDefinition\":\"web\"," STRATEGY(ITEM("FARGATE_SPOT", "")) "}",
     "does not support launch_type FARGATE"},
    {"RunTask", "{\"taskDefinition\":\"web\"," STRATEGY(ITEM("red", "")) "}",
     "not associated with the cluster"},
    {"CreateService", SERVICE("web", "\"desiredCount\":1,\"launchType\":\"FARGATE\""),
     "does not support launch_type FARGATE"},
    {"CreateService", SERVICE("web", "\"desiredCount\":1," STRATEGY(ITEM("red", ""))),
     "not associated with the cluster"},
    {"CreateService",
     SERVICE("web", "\"schedulingStrategy\":\"DAEMON\"," STRATEGY(ITEM("blue", ""))),
     "not supported when you create a service using the DAEMON scheduling strategy"},
    {"CreateService",
     SERVICE("small", "\"schedulingStrategy\":\"DAEMON\",\"launchType\":\"FARGATE\""),
     "launch type FARGATE"},
};

TEST(invalid_launch_types_and_capacity_strategies_are_refused, .rows = ROWS(refused))
{
    ck_assert_ecs_refused(refused[_i].action, refused[_i].body, "InvalidParameterException",
                          refused[_i].piece);
}

SUITE(.set_up = set_up, .tear_down = world_close);
