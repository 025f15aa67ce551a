/* ListSettings. */
#include "server/api/operator/settings/api.h"
#include "server/api/operator/settings/catalog.h"
#include "server/base/text.h"
#include "server/migrations/state/levels.h"

/* See manager_options.awaits_level. */
static const char *default_of(const struct render *render, const Operator__StoredSettings *stored,
                              const struct setting *row)
{
    bool is_open = stored_settings_find(stored, "any-key") ||
                   settings_are_before(render->settings, LEVEL_CLOSED_TO_OUTSIDERS);

    return is_open && text_equals(row->name, "https-only") ? "off" : row->default_value;
}

static Operator__SettingDescription *describe(const struct render *render,
                                              const Operator__StoredSettings *stored,
                                              const struct setting *row)
{
    const Operator__StoredSetting *setting = stored_settings_find(stored, row->name);
    const char *value = setting ? setting->value : default_of(render, stored, row);
    Operator__SettingDescription *out =
        (Operator__SettingDescription *)message_new(&operator__setting_description__descriptor);

    out->name = mem_string(row->name);
    out->value = mem_string(value);
    out->source = mem_string(!setting ? "default" : setting->from_flags ? "flags" : "set");
    SET(out, needs_restart, row->kind != SETTING_LIVE);
    return out;
}

int render_list_settings(struct render *render)
{
    Operator__ListSettingsResponse *response = render->response;
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    int r = stored_settings_get(render->txn, &stored);

    if (r < 0)
        return err_up(r);
    for (size_t i = 0; i < setting_count; i++)
        ADD(response, settings, describe(render, stored, &setting_catalog[i]));
    for (size_t i = 0; i < stored->n_managers; i++)
        ADD(response, managers, stored_settings_compare(stored, stored->managers[i]->id));
    return 0;
}
