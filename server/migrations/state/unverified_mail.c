#include "server/migrations/state/unverified_mail.h"

#include "server/api/kit/tables_write.h"
#include "server/api/operator/settings/stored.h"
#include "server/api/state/apply_internal.h"
#include "server/base/text.h"

static bool is_unverified(const Operator__StoredSettings *stored)
{
    const Operator__StoredSetting *server = stored_settings_find(stored, "smtp");

    return server && text_starts_with(server->value, "smtp://") && !strchr(server->value, '@') &&
           !stored_settings_find(stored, "smtp-login") &&
           !stored_settings_find(stored, "smtp-authority") &&
           !stored_settings_find(stored, "smtp-insecure");
}

int keep_unverified_mail(struct apply *a)
{
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    Operator__UpdateSettingsRequest update = OPERATOR__UPDATE_SETTINGS_REQUEST__INIT;
    Operator__Setting setting = OPERATOR__SETTING__INIT;
    int r = stored_settings_get(a->txn, &stored);

    if (r < 0 || !is_unverified(stored))
        return err_up(r);
    setting.name = "smtp-insecure";
    setting.value = "on";
    update.set = &(Operator__Setting *){&setting};
    update.n_set = 1;
    stored_settings_update(stored, &update);
    return err_up(
        table_put_at(a->txn, &stored_settings_table, key_text(STORED_SETTINGS_KEY), stored));
}

int find_unverified_mail(struct upgrade_search *search)
{
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    int r = stored_settings_get(search->render->txn, &stored);

    if (r == 0 && is_unverified(stored))
        upgrade_report(search, mem_string("setting smtp"));
    return err_up(r);
}
