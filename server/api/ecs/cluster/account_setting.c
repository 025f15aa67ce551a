#include "server/api/ecs/cluster/account_setting.h"

#include <string.h>

#define LONG_ARNS "all ARNs have the long format"

const struct account_setting account_settings[ACCOUNT_SETTINGS] = {
    {"awsvpcTrunking", "disabled", {"enabled", "disabled"}, NULL},
    {"containerInsights", "disabled", {"enabled", "disabled", "enhanced"}, NULL},
    {"containerInstanceLongArnFormat", "enabled", {"enabled"}, LONG_ARNS},
    {"defaultLogDriverMode",
     "non-blocking",
     {"non-blocking"},
     "set the log option mode in each task definition"},
    {"fargateFIPSMode", "disabled", {"disabled"}, "no FIPS module is in use"},
    {"fargateTaskRetirementWaitPeriod", "7", {"0", "7", "14"}, NULL},
    {"guardDutyActivate", "off", {"off"}, "there is no GuardDuty"},
    {"serviceLongArnFormat", "enabled", {"enabled"}, LONG_ARNS},
    {"tagResourceAuthorization", "on", {"on", "off"}, NULL}, /* Always enforced, as in ECS. */
    {"taskLongArnFormat", "enabled", {"enabled"}, LONG_ARNS},
};

const struct account_setting *account_setting_named(const char *name)
{
    for (size_t i = 0; i < ACCOUNT_SETTINGS; i++)
        if (strcmp(account_settings[i].name, name) == 0)
            return &account_settings[i];
    return NULL;
}

bool account_setting_accepts(const struct account_setting *setting, const char *value)
{
    for (const char *const *known = setting->values; *known; known++)
        if (strcmp(*known, value) == 0)
            return true;
    return false;
}

bool account_setting_is_root(const char *principal_arn)
{
    size_t len = principal_arn ? strlen(principal_arn) : 0;

    return len == 0 || (strncmp(principal_arn, "arn:aws:iam::", 13) == 0 && len > 18 &&
                        strcmp(principal_arn + len - 5, ":root") == 0);
}

const char *account_setting_of(const State__Settings *settings, const char *name)
{
    for (size_t i = 0; i < settings->n_account_settings; i++) {
        const Ecs__KeyValuePair *set = settings->account_settings[i];

        if (set->name && strcmp(set->name, name) == 0)
            return set->value;
    }
    return NULL;
}
