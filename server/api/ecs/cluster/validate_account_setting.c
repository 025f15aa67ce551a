/* PutAccountSetting, PutAccountSettingDefault, DeleteAccountSetting, ListAccountSettings. */
#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/account_setting.h"
#include "server/api/validate_check.h"

enum { PAGE_MAX = 10 };

static const struct account_setting *find(struct check *check, const char *name)
{
    const struct account_setting *setting = name ? account_setting_named(name) : NULL;

    if (!name)
        check_parameter(check, "name cannot be blank.");
    else if (!setting)
        check_parameter(check, "Invalid account setting name: '" QUOTED "'.", name);
    return setting;
}

static void check_principal(struct check *check, const char *principal_arn)
{
    if (!account_setting_is_root(principal_arn))
        check_parameter(check,
                        "principalArn: '" QUOTED "' cannot have its own settings: they apply to "
                        "the whole account, so omit principalArn.",
                        principal_arn);
}

static void check_value(struct check *check, const char *name, const char *value)
{
    const struct account_setting *setting = find(check, name);

    if (!value)
        check_parameter(check, "value cannot be blank.");
    else if (setting && !account_setting_accepts(setting, value))
        check_parameter(check, "%s cannot be '" QUOTED "'%s%s.", name, value,
                        setting->restriction ? " here: " : "",
                        setting->restriction ? setting->restriction : "");
}

void validate_put_account_setting(struct check *check, const void *message)
{
    const Ecs__PutAccountSettingRequest *request = message;

    check_value(check, request->name, request->value);
    check_principal(check, request->principal_arn);
}

void validate_put_account_setting_default(struct check *check, const void *message)
{
    const Ecs__PutAccountSettingDefaultRequest *request = message;

    check_value(check, request->name, request->value);
}

void validate_delete_account_setting(struct check *check, const void *message)
{
    const Ecs__DeleteAccountSettingRequest *request = message;

    find(check, request->name);
    check_principal(check, request->principal_arn);
}

void validate_list_account_settings(struct check *check, const void *message)
{
    const Ecs__ListAccountSettingsRequest *request = message;

    if (request->name)
        find(check, request->name);
    if (request->value && !request->name)
        check_parameter(check, "value can only be specified together with name.");
    check_principal(check, request->principal_arn);
    check_range(check, "maxResults", request->has_max_results, request->max_results, 1, PAGE_MAX);
}
