#include <stdlib.h>
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/account_setting.h"
#include "server/api/validate_check.h"

/* A cluster's containerInsights takes the values of the account setting of this name. */
static bool is_value(const char *value)
{
    return value && account_setting_takes(account_setting_named("containerInsights"), value);
}

/* There is only one setting, so a second one contradicts the first. */
static void check_settings(struct check *check, size_t count, Ecs__ClusterSetting *const *settings)
{
    for (size_t i = 0; i < count; i++) {
        if (!settings[i]->has_name)
            check_parameter(check, "Invalid setting 'name'");
        if (!is_value(settings[i]->value))
            check_parameter(check, "Invalid setting 'value'");
    }
    if (count > 1)
        check_parameter(check, "Duplicate setting 'containerInsights'");
}

static void check_execute(struct check *check, const Ecs__ExecuteCommandConfiguration *asked)
{
    bool overrides =
        asked->has_logging && asked->logging == ECS__EXECUTE_COMMAND_LOGGING__VALUE__OVERRIDE;

    if (overrides && !asked->log_configuration)
        check_parameter(check,
                        "You must supply a log configuration when you set logging to 'OVERRIDE'.");
    if (!overrides && asked->log_configuration)
        check_parameter(check,
                        "You must set logging to 'OVERRIDE' when you supply a log configuration.");
}

static void check_configuration(struct check *check, const Ecs__ClusterConfiguration *asked)
{
    static const char *const unsupported[] = {"managed_storage_configuration"};

    if (asked && asked->execute_command_configuration)
        check_execute(check, asked->execute_command_configuration);
    if (asked)
        check_unsupported_fields(check, &asked->base, "configuration.", unsupported, 1);
}

static void check_connect_defaults(struct check *check,
                                   const Ecs__ClusterServiceConnectDefaultsRequest *asked)
{
    if (asked && !asked->namespace_)
        check_parameter(check, "serviceConnectDefaults.namespace can not be null.");
    if (asked)
        check_length(check, "serviceConnectDefaults.namespace", asked->namespace_,
                     LIMIT_NAMESPACE_CHARS);
}

void validate_create_cluster(struct check *check, const void *message)
{
    const Ecs__CreateClusterRequest *request = message;

    check_name(check, "clusterName", request->cluster_name);
    check_tags(check, request->n_tags, request->tags);
    check_settings(check, request->n_settings, request->settings);
    check_configuration(check, request->configuration);
    check_connect_defaults(check, request->service_connect_defaults);
    check_providers(check, request->n_capacity_providers, request->capacity_providers);
    check_provider_strategy(check, request->n_default_capacity_provider_strategy,
                            request->default_capacity_provider_strategy);
}

/* ECS answers a malformed ARN here with its ARN library's own exception. */
static void check_asked(struct check *check, const char *cluster)
{
    char *name = NULL;

    if (arn_parse_cluster(cluster, &name) == ARN_MALFORMED && strncmp(cluster, "arn:", 4) == 0)
        check_client(check, "com.amazon.arn.ARNSyntaxException: " QUOTED, cluster);
    else
        check_cluster(check, cluster);
    free(name);
}

void validate_describe_clusters(struct check *check, const void *message)
{
    const Ecs__DescribeClustersRequest *request = message;

    check_count(check, "clusters", request->n_clusters, LIMIT_DESCRIBE_CLUSTERS);
    for (size_t i = 0; i < request->n_clusters && !check->problem; i++)
        check_asked(check, request->clusters[i]);
}

void validate_list_clusters(struct check *check, const void *message)
{
    const Ecs__ListClustersRequest *request = message;

    check_page(check, request->has_max_results, request->max_results);
}

/* A cluster that has to be named: leaving it out does not mean "default" here. */
static void check_named(struct check *check, const char *cluster)
{
    if (!cluster || !*cluster)
        check_parameter(check, "Cluster can not be blank.");
    check_cluster(check, cluster);
}

void validate_delete_cluster(struct check *check, const void *message)
{
    const Ecs__DeleteClusterRequest *request = message;

    check_named(check, request->cluster);
}

void validate_update_cluster(struct check *check, const void *message)
{
    const Ecs__UpdateClusterRequest *request = message;

    check_named(check, request->cluster);
    check_settings(check, request->n_settings, request->settings);
    check_configuration(check, request->configuration);
    check_connect_defaults(check, request->service_connect_defaults);
}

void validate_update_cluster_settings(struct check *check, const void *message)
{
    const Ecs__UpdateClusterSettingsRequest *request = message;

    check_named(check, request->cluster);
    if (request->n_settings == 0)
        check_parameter(check, "Settings cannot be empty.");
    check_settings(check, request->n_settings, request->settings);
}
