/* Tests clusters and their workers through the API. */
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

#define INSIGHTS(value) "\"settings\":[{\"name\":\"containerInsights\",\"value\":\"" value "\"}]"

TEST(a_cluster_is_made_shown_listed_and_deleted)
{
    json_t *json = ecs_ok("CreateCluster", "{\"clusterName\":\"blue\",\"tags\":[{\"key\":\"k\","
                                           "\"value\":\"v\"}],\"settings\":[{\"name\":"
                                           "\"containerInsights\",\"value\":\"disabled\"}]}");

    ck_assert_str_eq(text_at(json, "cluster.clusterArn"), ARN "cluster/blue");
    ck_assert_str_eq(text_at(json, "cluster.status"), "ACTIVE");
    ck_assert_str_eq(text_at(json, "cluster.tags.0.value"), "v");
    ck_assert_int_eq(number_at(json, "cluster.runningTasksCount"), 0);
    ck_assert_int_eq(number_at(json, "cluster.registeredContainerInstancesCount"), 0);
    json_decref(json);

    json = ecs_ok("DescribeClusters", "{\"clusters\":[\"" ARN "cluster/blue\"]}");
    ck_assert_uint_eq(count_at(json, "clusters.0.tags"), 0);
    ck_assert_uint_eq(count_at(json, "clusters.0.settings"), 0);
    ck_assert_uint_eq(count_at(json, "clusters.0.statistics"), 0);
    json_decref(json);
    json = ecs_ok("DescribeClusters", "{\"clusters\":[\"blue\"],\"include\":[\"TAGS\",\"SETTINGS\","
                                      "\"STATISTICS\"]}");
    ck_assert_str_eq(text_at(json, "clusters.0.tags.0.key"), "k");
    ck_assert_str_eq(text_at(json, "clusters.0.settings.0.value"), "disabled");
    ck_assert_str_eq(text_at(json, "clusters.0.statistics.0.name"), "runningEC2TasksCount");
    json_decref(json);

    json = ecs_ok("DeleteCluster", "{\"cluster\":\"blue\"}");
    ck_assert_str_eq(text_at(json, "cluster.status"), "INACTIVE");
    json_decref(json);
    json = ecs_ok("ListClusters", "{}");
    ck_assert_uint_eq(count_at(json, "clusterArns"), 0);
    json_decref(json);
    json = ecs_ok("DescribeClusters", "{\"clusters\":[\"blue\"]}");
    ck_assert_str_eq(text_at(json, "clusters.0.status"), "INACTIVE");
    json_decref(json);
}

TEST(an_update_changes_what_it_names_and_nothing_else)
{
    json_t *json;

    do_ok("CreateCluster", "{\"clusterName\":\"blue\",\"tags\":[{\"key\":\"k\",\"value\":\"v\"}],"
                           "\"configuration\":{\"executeCommandConfiguration\":{\"logging\":"
                           "\"NONE\"}}," INSIGHTS("disabled") "}");
    json =
        ecs_ok("UpdateCluster", "{\"cluster\":\"" ARN "cluster/blue\"," INSIGHTS("enhanced") "}");
    ck_assert_str_eq(text_at(json, "cluster.clusterArn"), ARN "cluster/blue");
    ck_assert_uint_eq(count_at(json, "cluster.settings"), 1);
    ck_assert_str_eq(text_at(json, "cluster.settings.0.value"), "enhanced");
    json_decref(json);
    do_ok("UpdateCluster",
          "{\"cluster\":\"blue\",\"serviceConnectDefaults\":{\"namespace\":\"n\"}}");
    do_ok("UpdateCluster",
          "{\"cluster\":\"blue\",\"configuration\":{\"executeCommandConfiguration\":"
          "{\"logging\":\"DEFAULT\"}}}");
    do_ok("UpdateCluster", "{\"cluster\":\"blue\"}");

    json = ecs_ok("DescribeClusters", "{\"clusters\":[\"blue\"],\"include\":[\"TAGS\",\"SETTINGS\","
                                      "\"CONFIGURATIONS\"]}");
    ck_assert_str_eq(text_at(json, "clusters.0.settings.0.value"), "enhanced");
    ck_assert_str_eq(text_at(json, "clusters.0.tags.0.value"), "v");
    ck_assert_ptr_nonnull(
        strstr(text_at(json, "clusters.0.serviceConnectDefaults.namespace"), ":namespace/ns-"));
    ck_assert_str_eq(text_at(json, "clusters.0.configuration.executeCommandConfiguration.logging"),
                     "DEFAULT");
    json_decref(json);
}

TEST(an_empty_namespace_removes_the_service_connect_defaults)
{
    json_t *json;

    do_ok("CreateCluster", "{\"serviceConnectDefaults\":{\"namespace\":\"n\"}}");
    json = ecs_ok("UpdateCluster",
                  "{\"cluster\":\"default\",\"serviceConnectDefaults\":{\"namespace\":\"\"}}");
    ck_assert_ptr_null(at(json, "cluster.serviceConnectDefaults"));
    json_decref(json);
}

TEST(a_deleted_cluster_is_not_updated)
{
    do_ok("CreateCluster", "{}");
    do_ok("DeleteCluster", "{\"cluster\":\"default\"}");
    ck_assert_ecs_refused("UpdateCluster", "{\"cluster\":\"default\"," INSIGHTS("enabled") "}",
                          "ClusterNotFoundException", "The referenced cluster was inactive.");
    ck_assert_ecs_refused("ListServices", "{}", "ClusterNotFoundException", "Cluster not found.");
    ck_assert_ecs_refused("ListTasks", "{}", "ClusterNotFoundException", "Cluster not found.");
}

TEST(a_cluster_that_is_not_there_is_missing)
{
    json_t *json = ecs_ok("DescribeClusters", "{\"clusters\":[\"red\"]}");

    ck_assert_uint_eq(count_at(json, "clusters"), 0);
    ck_assert_str_eq(text_at(json, "failures.0.arn"), ARN "cluster/red");
    ck_assert_str_eq(text_at(json, "failures.0.reason"), "MISSING");
    json_decref(json);
    json = ecs_ok("DescribeClusters", "{}");
    ck_assert_str_eq(text_at(json, "failures.0.arn"), ARN "cluster/default");
    json_decref(json);
}

/* Requests that name a cluster. */
static const struct {
    const char *action;
    const char *body;
} cluster_requests[] = {
    {"DeleteCluster", "{\"cluster\":\"red\"}"},
    {"UpdateCluster", "{\"cluster\":\"red\"}"},
    {"UpdateClusterSettings", "{\"cluster\":\"red\"," INSIGHTS("enabled") "}"},
    {"ListTasks", "{\"cluster\":\"red\"}"},
    {"ListTasks", "{}"},
    {"DescribeTasks", "{\"cluster\":\"red\",\"tasks\":[\"" HEX32 "\"]}"},
    {"ListServices", "{\"cluster\":\"red\"}"},
    {"DescribeServices", "{\"cluster\":\"red\",\"services\":[\"web\"]}"},
    {"ListContainerInstances", "{\"cluster\":\"red\"}"},
    {"DescribeContainerInstances", "{\"cluster\":\"red\",\"containerInstances\":[\"" HEX32 "\"]}"},
    {"StopTask", "{\"cluster\":\"red\",\"task\":\"" HEX32 "\"}"},
    {"StopTask", "{\"cluster\":\"red\",\"task\":\"no id\"}"},
    {"DescribeTasks", "{\"cluster\":\"red\",\"tasks\":[\"no id\"]}"},
    {"DescribeContainerInstances", "{\"cluster\":\"red\",\"containerInstances\":[\"no id\"]}"},
    {"GetTaskProtection", "{\"cluster\":\"red\",\"tasks\":[\"no id\"]}"},
    {"CreateService",
     "{\"cluster\":\"red\",\"serviceName\":\"s\",\"taskDefinition\":\"web\",\"desiredCount\":1}"},
};

TEST(an_unknown_cluster_is_cluster_not_found, .rows = ROWS(cluster_requests))
{
    ck_assert_ecs_refused(cluster_requests[_i].action, cluster_requests[_i].body,
                          "ClusterNotFoundException", "Cluster not found.");
}

TEST(pages_of_clusters_follow_each_other_without_gap_or_repeat)
{
    char token[256] = "";
    size_t seen = 0;
    int pages = 0;

    for (int i = 0; i < 25; i++)
        json_decref(ecs_ok("CreateCluster", "{\"clusterName\":\"c%02d\"}", i));
    do {
        json_t *json = ecs_ok("ListClusters", "{\"maxResults\":10%s}", token);

        for (size_t i = 0; i < count_at(json, "clusterArns"); i++, seen++) {
            char *arn = mem_format(ARN "cluster/c%02zu", seen);

            ck_assert_str_eq(json_string_value(json_array_get(at(json, "clusterArns"), i)), arn);
            free(arn);
        }
        pages++;
        token[0] = '\0';
        if (at(json, "nextToken"))
            snprintf(token, sizeof token, ",\"nextToken\":\"%s\"", text_at(json, "nextToken"));
        json_decref(json);
    } while (token[0]);
    ck_assert_uint_eq(seen, 25);
    ck_assert_int_eq(pages, 3);
}

TEST(a_token_that_was_made_up_is_refused)
{
    ck_assert_ecs_refused("ListClusters", "{\"nextToken\":\"AAAA\"}", "InvalidParameterException",
                          "token");
    ck_assert_ecs_refused("ListTaskDefinitions", "{\"nextToken\":\"AAAA\"}",
                          "InvalidParameterException", "token");
    ck_assert_ecs_refused("ListTaskDefinitionFamilies", "{\"nextToken\":\"AAAA\"}",
                          "InvalidParameterException", "token");
}

TEST(workers_are_listed_and_shown_with_what_they_have_left, .in = "three workers")
{
    json_t *json = ecs_ok("ListContainerInstances", "{}");

    ck_assert_uint_eq(count_at(json, "containerInstanceArns"), 3);
    ck_assert_str_eq(text_at(json, "containerInstanceArns.1"),
                     ARN "container-instance/default/" WORKERS "2");
    json_decref(json);
    json = ecs_ok("ListContainerInstances", "{\"status\":\"DRAINING\"}");
    ck_assert_uint_eq(count_at(json, "containerInstanceArns"), 0);
    json_decref(json);

    free(run_one(""));
    json = ecs_ok("DescribeContainerInstances",
                  "{\"containerInstances\":[\"" WORKERS "1\",\"" HEX32 "\"]}");
    ck_assert_str_eq(text_at(json, "containerInstances.0.ec2InstanceId"), "w1");
    ck_assert_str_eq(text_at(json, "containerInstances.0.status"), "ACTIVE");
    ck_assert(json_is_true(at(json, "containerInstances.0.agentConnected")));
    ck_assert_str_eq(text_at(json, "containerInstances.0.versionInfo.agentVersion"), version_text);
    ck_assert_int_eq(number_at(json, "containerInstances.0.pendingTasksCount"), 1);
    ck_assert_str_eq(text_at(json, "containerInstances.0.registeredResources.0.name"), "CPU");
    ck_assert_int_eq(number_at(json, "containerInstances.0.registeredResources.0.integerValue"),
                     4096);
    ck_assert_int_eq(number_at(json, "containerInstances.0.remainingResources.0.integerValue"),
                     4096 - 128);
    ck_assert_str_eq(text_at(json, "containerInstances.0.remainingResources.1.name"), "MEMORY");
    ck_assert_int_eq(number_at(json, "containerInstances.0.remainingResources.1.integerValue"),
                     8192 - 64);
    ck_assert_str_eq(text_at(json, "containerInstances.0.attributes.0.name"),
                     "ecs.availability-zone");
    ck_assert_str_eq(text_at(json, "containerInstances.0.attributes.0.value"), "us-east-1a");
    ck_assert_str_eq(text_at(json, "failures.0.arn"), ARN "container-instance/default/" HEX32);
    json_decref(json);
    json = ecs_ok("DescribeClusters", "{}");
    ck_assert_int_eq(number_at(json, "clusters.0.registeredContainerInstancesCount"), 3);
    ck_assert_int_eq(number_at(json, "clusters.0.pendingTasksCount"), 1);
    json_decref(json);
}

TEST(a_cluster_created_by_its_first_worker_accepts_settings_too, .in = "three workers")
{
    json_t *json =
        ecs_ok("UpdateClusterSettings", "{\"cluster\":\"default\"," INSIGHTS("enabled") "}");

    ck_assert_str_eq(text_at(json, "cluster.settings.0.name"), "containerInsights");
    ck_assert_str_eq(text_at(json, "cluster.settings.0.value"), "enabled");
    ck_assert_int_eq(number_at(json, "cluster.registeredContainerInstancesCount"), 3);
    json_decref(json);
}

TEST(an_empty_cluster_is_the_default_one)
{
    json_t *json;

    json_decref(ecs_ok("CreateCluster", "{}"));
    json = ecs_ok("ListServices", "{\"cluster\":\"\"}");
    ck_assert_uint_eq(count_at(json, "serviceArns"), 0);
    json_decref(json);
}

SUITE(.set_up = world_open, .tear_down = world_close);
CASE("three workers", .set_up = open_cluster, .tear_down = world_close);
