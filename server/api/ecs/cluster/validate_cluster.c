#include <stdlib.h>
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"
#include "server/api/ecs/cluster/account_setting.h"

/* A cluster's containerInsights accepts the same values as the account setting of that name. */
static bool is_insights_value(const char *value)
{
    return value && account_setting_accepts(account_setting_named("containerInsights"), value);
}

/* There is only one setting, so a second one contradicts the first. */
static void check_settings(struct check *check, size_t count, Ecs__ClusterSetting *const *settings)
{
    for (size_t i = 0; i < count; i++) {
        if (!settings[i]->has_name)
            check_parameter(check, "Invalid setting 'name'");
        if (!is_insights_value(settings[i]->value))
            check_parameter(check, "Invalid setting 'value'");
    }
    if (count > 1)
        check_parameter(check, "Duplicate setting 'containerInsights'");
}

static void check_execute(struct check *check, const Ecs__ExecuteCommandConfiguration *config)
{
    bool overrides =
        config->has_logging && config->logging == ECS__EXECUTE_COMMAND_LOGGING__VALUE__OVERRIDE;

    if (overrides && !config->log_configuration)
        check_parameter(check,
                        "You must supply a log configuration when you set logging to 'OVERRIDE'.");
    if (!overrides && config->log_configuration)
        check_parameter(check,
                        "You must set logging to 'OVERRIDE' when you supply a log configuration.");
}

static void check_configuration(struct check *check, const Ecs__ClusterConfiguration *config)
{
    static const char *const unsupported[] = {"managed_storage_configuration"};

    if (config && config->execute_command_configuration)
        check_execute(check, config->execute_command_configuration);
    if (config)
        check_unsupported_fields(check, &config->base, "configuration.", unsupported, 1);
}

static void check_connect_defaults(struct check *check,
                                   const Ecs__ClusterServiceConnectDefaultsRequest *config)
{
    if (config && !config->namespace_)
        check_parameter(check, "serviceConnectDefaults.namespace can not be null.");
    if (config)
        check_length(check, "serviceConnectDefaults.namespace", config->namespace_,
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
    check_default_strategy(check, request->n_default_capacity_provider_strategy,
                           request->default_capacity_provider_strategy);
}

/* For a malformed ARN here, ECS returns its ARN library's exception. */
static void check_described_cluster(struct check *check, const char *cluster)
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
        check_described_cluster(check, request->clusters[i]);
}

void validate_list_clusters(struct check *check, const void *message)
{
    const Ecs__ListClustersRequest *request = message;

    check_page(check, request->has_max_results, request->max_results);
}

/* Require a cluster name. Here, omitting it does not mean "default". */
static void check_required_cluster(struct check *check, const char *cluster)
{
    if (!cluster || !*cluster)
        check_parameter(check, "Cluster can not be blank.");
    check_cluster(check, cluster);
}

void validate_delete_cluster(struct check *check, const void *message)
{
    const Ecs__DeleteClusterRequest *request = message;

    check_required_cluster(check, request->cluster);
}

void validate_update_cluster(struct check *check, const void *message)
{
    const Ecs__UpdateClusterRequest *request = message;

    check_required_cluster(check, request->cluster);
    check_settings(check, request->n_settings, request->settings);
    check_configuration(check, request->configuration);
    check_connect_defaults(check, request->service_connect_defaults);
}

void validate_update_cluster_settings(struct check *check, const void *message)
{
    const Ecs__UpdateClusterSettingsRequest *request = message;

    check_required_cluster(check, request->cluster);
    if (request->n_settings == 0)
        check_parameter(check, "Settings cannot be empty.");
    check_settings(check, request->n_settings, request->settings);
}
