/* UpdateSettings, and the reports of managers. */
#include "proto/limits/consensus.h"
#include "proto/limits/settings.h"
#include "server/api/ec2/map/map_encryption.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/backups.h"
#include "server/api/operator/settings/api.h"
#include "server/api/state/apply_internal.h"
#include "server/base/text.h"

const struct operation report_settings_operation = {
    .name = "ReportSettings",
    .request = &operator__manager_settings__descriptor,
    .kind = OPERATION_CHANGES,
};

static bool are_valid(Operator__Setting *const *list, size_t count)
{
    if (count > LIMIT_SETTINGS)
        return false;
    for (size_t i = 0; i < count; i++)
        if (!list[i]->name || !list[i]->value)
            return false;
    return true;
}

static bool is_valid_update(const Operator__UpdateSettingsRequest *request)
{
    return are_valid(request->set, request->n_set) && request->n_unset <= LIMIT_SETTINGS;
}

static bool is_valid_report(const Operator__ManagerSettings *report)
{
    return report->id && report->n_members <= LIMIT_MANAGERS &&
           text_in_array(report->id, report->members, report->n_members) &&
           are_valid(report->flags, report->n_flags) && are_valid(report->active, report->n_active);
}

static bool sets_backup_copy(const Command__ChangeSettings *body)
{
    return body->request_case == COMMAND__CHANGE_SETTINGS__REQUEST_UPDATE_SETTINGS &&
           setting_value_in(body->update_settings->set, body->update_settings->n_set,
                            "backup-copy");
}

int apply_change_settings(struct apply *a, const void *message)
{
    const Command__ChangeSettings *body = message;
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    Network__TaskEncryption encryption;
    int r = map_encryption(a->txn, &encryption) ?: stored_settings_get(a->txn, &stored);

    if (r < 0)
        return err_up(r);
    if (body->request_case == COMMAND__CHANGE_SETTINGS__REQUEST_UPDATE_SETTINGS &&
        is_valid_update(body->update_settings))
        stored_settings_update(stored, body->update_settings);
    else if (body->request_case == COMMAND__CHANGE_SETTINGS__REQUEST_REPORT_SETTINGS &&
             is_valid_report(body->report_settings))
        stored_settings_report(stored, body->report_settings);
    else
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The command is malformed.");
    r = sets_backup_copy(body) ? recovery_key_check_copies(a, stored) : 0;
    if (r != 0)
        return out_up(r);
    r = table_put_at(a->txn, &stored_settings_table, key_text(STORED_SETTINGS_KEY), stored);
    return err_up(r < 0 ? r : map_update_encryption(a, encryption));
}
