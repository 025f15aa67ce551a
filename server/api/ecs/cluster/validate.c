/* Validates requests for clusters, tags and account settings. */
#include <stdlib.h>
#include <string.h>

#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"
#include "server/api/ecs/cluster/account_setting.h"
#include "server/api/kit/fields.h"
#include "server/model/arn/arn.h"
#include "server/model/arn/arn_resource.h"

enum { SETTINGS_PAGE_MAX = 10 };

/* ---- clusters */

/* A cluster's containerInsights accepts the same values as the account setting of that name. */
static bool is_insights_value(const char *value)
{
    return account_setting_accepts(account_setting_named("containerInsights"), value);
}

static const struct field_rule setting_rules[] = {
    {"name", .missing = "Invalid setting 'name'"},
    {"value", .required = true, .valid = is_insights_value, .error = "Invalid setting 'value'"},
    {0},
};

static void check_execute(struct check *check, const void *message)
{
    const Ecs__ExecuteCommandConfiguration *config = message;
    bool overrides =
        config->has_logging && config->logging == ECS__EXECUTE_COMMAND_LOGGING__VALUE__OVERRIDE;

    if (overrides && !config->log_configuration)
        check_parameter(check,
                        "You must supply a log configuration when you set logging to 'OVERRIDE'.");
    if (!overrides && config->log_configuration)
        check_parameter(check,
                        "You must set logging to 'OVERRIDE' when you supply a log configuration.");
}

static const struct field_rule configuration_rules[] = {
    {"execute_command_configuration", .check = check_execute},
    {"managed_storage_configuration", .unsupported = true,
     .name = "configuration.managedStorageConfiguration"},
    {0},
};

static const struct field_rule connect_defaults_rules[] = {
    {"namespace", .present = true, .error = "serviceConnectDefaults.namespace can not be null."},
    {"namespace", .name = "serviceConnectDefaults.namespace", .max = LIMIT_NAMESPACE_CHARS},
    {0},
};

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

const struct field_rule ecs_cluster_rules[] = {
    /* Here, omitting the cluster does not mean "default". */
    {"cluster", .except = "PutClusterCapacityProviders", .required = true, .name = "Cluster"},
    {"cluster", .text = check_cluster},
    {"clusters", .max = LIMIT_DESCRIBE_CLUSTERS, .text = check_described_cluster},
    {"cluster_name", .is_name = true},
    {"tags", .tags = true},
    {"settings", .only = "UpdateClusterSettings", .missing = "Settings cannot be empty."},
    {"settings", .rules = setting_rules},
    /* There is only one setting, so a second one contradicts the first. */
    {"settings", .max = 1, .error = "Duplicate setting 'containerInsights'"},
    {"configuration", .rules = configuration_rules},
    {"service_connect_defaults", .rules = connect_defaults_rules},
    {.only = "CreateCluster PutClusterCapacityProviders", .rules = ecs_default_capacity_rules},
    {"max_results", .min = 1, .max = LIMIT_PAGE},
    {0},
};

/* ---- tags */

static void check_resource(struct check *check, const char *arn)
{
    scope(arn_resource_fini) struct arn_resource resource = {0};

    if (arn_parse_resource(arn, &resource) == ARN_MALFORMED)
        check_parameter(check, "Invalid arn syntax");
    else if (resource.kind >= ARN_SERVICE && !resource.cluster)
        check_parameter(check, "Long arn format must be used for tagging operations");
}

const struct field_rule ecs_tag_rules[] = {
    {"resource_arn", .missing = "Resource ARN cannot be empty.", .text = check_resource},
    {"tags", .missing = "Tags can not be empty.", .tags = true},
    {"tag_keys", .missing = "Tag keys can not be empty.", .max = LIMIT_TAGS, .text = check_tag_key},
    {0},
};

/* ---- account settings */

static bool is_account_setting(const char *name)
{
    return account_setting_named(name) != NULL;
}

static void check_setting_value(struct check *check, const char *value)
{
    const char *name = field_text(check->request, "name");
    const struct account_setting *setting = account_setting_named(name);

    if (!account_setting_accepts(setting, value))
        check_parameter(check, "%s cannot be '" QUOTED "'%s%s.", name, value,
                        setting->restriction ? " here: " : "",
                        setting->restriction ? setting->restriction : "");
}

static void check_value_has_name(struct check *check, const void *message)
{
    const Ecs__ListAccountSettingsRequest *request = message;

    if (request->value && !request->name)
        check_parameter(check, "value can only be specified together with name.");
}

const struct field_rule ecs_account_setting_rules[] = {
    {"name", .except = "ListAccountSettings", .present = true, .error = "name cannot be blank."},
    {"name", .valid = is_account_setting, .error = "Invalid account setting name: '{value}'."},
    {"value", .except = "ListAccountSettings", .present = true, .error = "value cannot be blank.",
     .text = check_setting_value},
    {.only = "ListAccountSettings", .check = check_value_has_name},
    {"principal_arn", .valid = account_setting_is_root,
     .error = "principalArn: '{value}' cannot have its own settings: they apply to the whole "
              "account, so omit principalArn."},
    {"max_results", .min = 1, .max = SETTINGS_PAGE_MAX},
    {0},
};
