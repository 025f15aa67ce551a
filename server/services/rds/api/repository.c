#include "server/services/rds/api/repository.h"

#include "server/api/operator/off_site.h"
#include "server/api/operator/settings/stored.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/migrations/state/levels.h"
#include "server/model/task/repository.h"

int db_repository_find(struct txn *txn, char **out)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    scope(off_site_fini) struct off_site site = {0};
    const Operator__StoredSetting *named;
    int r = stored_settings_get(txn, &stored);

    if (r == 0)
        r = table_settings(txn, &settings);
    if (r >= 0)
        r = off_site_read(txn, &site);
    if (r < 0)
        return err_up(r);
    named = stored_settings_find(stored, "rds-backups");
    if (named && *named->value)
        *out = mem_string(named->value);
    else if (site.place)
        *out = off_site_repository(&site, "databases");
    else if (settings && !settings_are_before(settings, LEVEL_DEFAULT_BACKUPS))
        *out = mem_string(VAULT_LOCATION);
    return 0;
}
