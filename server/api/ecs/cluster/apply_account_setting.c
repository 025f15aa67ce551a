/* PutAccountSetting, PutAccountSettingDefault and DeleteAccountSetting, which all apply to the
 * single account. */
#include <string.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/account_setting.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/tables_write.h"
#include "server/api/text.h"

/* Collect all stored settings except `name`. Bootstrap does not validate settings, so invalid ones
 * are skipped. `out` borrows from `current`. */
static size_t collect_other_settings(const State__Settings *current, const char *name,
                                     Ecs__KeyValuePair **out)
{
    size_t count = 0;

    for (size_t i = 0; i < current->n_account_settings && count < ACCOUNT_SETTINGS; i++)
        if (current->account_settings[i]->name &&
            strcmp(current->account_settings[i]->name, name) != 0)
            out[count++] = current->account_settings[i];
    return count;
}

static bool is_supported(struct apply *a, const char *name, const char *value)
{
    return !apply_is_before(a, LEVEL_STRICT_POLICIES) ||
           strcmp(name, "tagResourceAuthorization") != 0 || !text_same(value, "on");
}

/* A NULL `value` removes the setting, so that its default applies. */
static int store_setting(struct apply *a, const char *name, const char *value)
{
    const struct account_setting *setting = name ? account_setting_named(name) : NULL;
    Ecs__KeyValuePair entry = ECS__KEY_VALUE_PAIR__INIT;
    Ecs__KeyValuePair *all[ACCOUNT_SETTINGS + 1];
    const State__Settings *current;
    State__Settings settings;
    int r = apply_settings(a, &current);

    if (r < 0)
        return err_up(r);
    if (!a->settings || !setting || (value && !account_setting_accepts(setting, value)))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The account setting's name or value is invalid.");
    if (!is_supported(a, name, value))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "%s can be set to %s only after all managers have been upgraded.", name,
                            value);
    settings = *current;
    settings.n_account_settings = collect_other_settings(current, name, all);
    settings.account_settings = all;
    entry.name = (char *)name;
    entry.value = (char *)value;
    if (value)
        all[settings.n_account_settings++] = &entry;
    return err_up(table_put_settings(a->txn, &settings));
}

int apply_put_account_setting(struct apply *a, const void *message)
{
    const Command__PutAccountSetting *body = message;

    return out_up(store_setting(a, body->request ? body->request->name : NULL,
                                body->request && body->request->value ? body->request->value : ""));
}

int apply_put_account_setting_default(struct apply *a, const void *message)
{
    const Command__PutAccountSettingDefault *body = message;

    return out_up(store_setting(a, body->request ? body->request->name : NULL,
                                body->request && body->request->value ? body->request->value : ""));
}

int apply_delete_account_setting(struct apply *a, const void *message)
{
    const Command__DeleteAccountSetting *body = message;

    return out_up(store_setting(a, body->request ? body->request->name : NULL, NULL));
}
