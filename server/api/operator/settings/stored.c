#include "server/api/operator/settings/stored.h"

#include "server/api/operator/settings/catalog.h"
#include "server/api/render.h"
#include "server/base/text.h"

const struct record_table stored_settings_table = {TABLE_CLUSTER_SETTINGS,
                                                   .type = &operator__stored_settings__descriptor};

int stored_settings_get(struct txn *txn, Operator__StoredSettings **out)
{
    return err_up(
        table_get_or_new(txn, &stored_settings_table, key_text(STORED_SETTINGS_KEY), out));
}

void stored_settings_free(Operator__StoredSettings *stored)
{
    operator__stored_settings__free_unpacked(stored, NULL);
}

Operator__StoredSetting *stored_settings_find(const Operator__StoredSettings *stored,
                                              const char *name)
{
    for (size_t i = 0; i < stored->n_settings; i++)
        if (text_equals(stored->settings[i]->name, name))
            return stored->settings[i];
    return NULL;
}

const char *stored_settings_value(const Operator__StoredSettings *stored, const char *name)
{
    const Operator__StoredSetting *setting = stored_settings_find(stored, name);

    return setting && *setting->value ? setting->value : NULL;
}

int stored_setting_read(struct txn *txn, const char *name, char **out)
{
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    int r = stored_settings_get(txn, &stored);
    const char *value;

    if (r < 0)
        return err_up(r);
    value = stored_settings_value(stored, name);
    *out = value ? mem_string(value) : NULL;
    return 0;
}

const char *setting_value_in(Operator__Setting *const *list, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (text_equals(list[i]->name, name))
            return list[i]->value;
    return NULL;
}

static const char *flag_of(const Operator__ManagerSettings *manager, const char *name)
{
    return setting_value_in(manager->flags, manager->n_flags, name);
}

bool stored_settings_mention(const Operator__StoredSettings *stored, const char *name)
{
    for (size_t i = 0; i < stored->n_managers; i++)
        if (flag_of(stored->managers[i], name))
            return true;
    return stored_settings_find(stored, name) != NULL;
}

static Operator__ManagerSettings **find_manager(const Operator__StoredSettings *stored,
                                                const char *id)
{
    for (size_t i = 0; i < stored->n_managers; i++)
        if (text_equals(stored->managers[i]->id, id))
            return &stored->managers[i];
    return NULL;
}

/* ---- changes */

static void put(Operator__StoredSettings *stored, const char *name, const char *value,
                bool from_flags)
{
    Operator__StoredSetting *setting = stored_settings_find(stored, name);

    if (!setting) {
        setting = (Operator__StoredSetting *)message_new(&operator__stored_setting__descriptor);
        setting->name = mem_string(name);
        ADD(stored, settings, setting);
    }
    message_set_text(&setting->value, mem_string(value));
    SET(setting, from_flags, from_flags);
}

void stored_settings_set(Operator__StoredSettings *stored, const char *name, const char *value)
{
    put(stored, name, value, false);
}

void stored_settings_unset(Operator__StoredSettings *stored, const char *name)
{
    size_t kept = 0;

    for (size_t i = 0; i < stored->n_settings; i++)
        if (text_equals(stored->settings[i]->name, name))
            message_free(&stored->settings[i]->base);
        else
            stored->settings[kept++] = stored->settings[i];
    stored->n_settings = kept;
}

void stored_settings_update(Operator__StoredSettings *stored,
                            const Operator__UpdateSettingsRequest *request)
{
    for (size_t i = 0; i < request->n_unset; i++)
        stored_settings_unset(stored, request->unset[i]);
    for (size_t i = 0; i < request->n_set; i++)
        stored_settings_set(stored, request->set[i]->name, request->set[i]->value);
}

/* Return the manager's previous report, which the caller frees, or NULL. */
static Operator__ManagerSettings *replace_report(Operator__StoredSettings *stored,
                                                 const Operator__ManagerSettings *report)
{
    Operator__ManagerSettings **place = find_manager(stored, report->id);
    Operator__ManagerSettings *previous = place ? *place : NULL, trimmed = *report, *copy;

    trimmed.n_members = 0;
    copy = (Operator__ManagerSettings *)message_copy(&trimmed.base);
    if (place)
        *place = copy;
    else
        ADD(stored, managers, copy);
    return previous;
}

static void remove_former_members(Operator__StoredSettings *stored,
                                  const Operator__ManagerSettings *report)
{
    size_t kept = 0;

    for (size_t i = 0; i < stored->n_managers; i++)
        if (text_in_array(stored->managers[i]->id, report->members, report->n_members))
            stored->managers[kept++] = stored->managers[i];
        else
            message_free(&stored->managers[i]->base);
    stored->n_managers = kept;
}

static size_t count_managers_with(const Operator__StoredSettings *stored,
                                  const Operator__Setting *flag)
{
    size_t count = 0;

    for (size_t i = 0; i < stored->n_managers; i++)
        count += text_equals(flag_of(stored->managers[i], flag->name), flag->value);
    return count;
}

/* A manager had `flag`, and now has `value` for it, or NULL. */
static void follow_flag(Operator__StoredSettings *stored, const Operator__Setting *flag,
                        const char *value)
{
    const Operator__StoredSetting *setting = stored_settings_find(stored, flag->name);

    if (!setting || !setting->from_flags || !text_equals(setting->value, flag->value) ||
        count_managers_with(stored, flag) > 0)
        return;
    if (value)
        put(stored, flag->name, value, true);
    else
        stored_settings_unset(stored, flag->name);
}

static void adopt_flag(Operator__StoredSettings *stored, const Operator__Setting *flag,
                       size_t member_count)
{
    const Operator__StoredSetting *setting = stored_settings_find(stored, flag->name);

    if ((!setting || setting->from_flags) && count_managers_with(stored, flag) == member_count)
        put(stored, flag->name, flag->value, true);
}

void stored_settings_report(Operator__StoredSettings *stored,
                            const Operator__ManagerSettings *report)
{
    Operator__ManagerSettings *previous = replace_report(stored, report);

    if (report->n_members > 0)
        remove_former_members(stored, report);
    for (size_t i = 0; previous && i < previous->n_flags; i++)
        follow_flag(stored, previous->flags[i], flag_of(report, previous->flags[i]->name));
    for (size_t i = 0; report->n_members > 0 && i < report->n_flags; i++)
        adopt_flag(stored, report->flags[i], report->n_members);
    operator__manager_settings__free_unpacked(previous, NULL);
}

/* ---- differences */

static void add_difference(Operator__ManagerDifferences *out, const struct setting *row,
                           const char *value, const char *reason)
{
    Operator__SettingDifference *difference =
        (Operator__SettingDifference *)message_new(&operator__setting_difference__descriptor);

    difference->name = mem_string(row->name);
    difference->value = mem_string(value);
    difference->reason = mem_string(reason);
    ADD(out, differences, difference);
}

static void compare(const Operator__StoredSettings *stored,
                    const Operator__ManagerSettings *manager, const struct setting *row,
                    Operator__ManagerDifferences *out)
{
    static const char *const reasons[] = {
        [SETTING_LIVE] = "pending", [SETTING_RESTART] = "restart", [SETTING_FLAG_ONLY] = "no-flag"};
    const Operator__StoredSetting *setting = stored_settings_find(stored, row->name);
    const char *wanted = setting ? setting->value : row->default_value;
    const char *active = setting_value_in(manager->active, manager->n_active, row->name);
    const char *flag = flag_of(manager, row->name);
    bool is_set = setting && !setting->from_flags;
    bool uses_flag = flag && !is_set && text_equals(active ? active : row->default_value, flag);

    if (!active)
        active = row->default_value;
    if (uses_flag && row->is_path && wanted)
        return;
    if (!setting_values_equal(active, wanted))
        add_difference(out, row, active, uses_flag ? "flag" : reasons[row->kind]);
    else if (flag && !text_equals(wanted, flag))
        add_difference(out, row, flag, is_set ? "ignored-flag" : "flag");
}

Operator__ManagerDifferences *stored_settings_compare(const Operator__StoredSettings *stored,
                                                      const char *id)
{
    Operator__ManagerSettings **manager = find_manager(stored, id);
    Operator__ManagerDifferences *out =
        (Operator__ManagerDifferences *)message_new(&operator__manager_differences__descriptor);

    out->id = mem_string(id);
    if (manager)
        out->problem = mem_string((*manager)->problem);
    for (size_t i = 0; manager && i < setting_count; i++)
        compare(stored, *manager, &setting_catalog[i], out);
    return out;
}
