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
    scope(text_free) char *named = NULL;
    scope(off_site_fini) struct off_site site = {0};
    int r = stored_setting_read(txn, "rds-backups", &named);

    if (r == 0)
        r = table_settings(txn, &settings);
    if (r >= 0)
        r = off_site_read(txn, &site);
    if (r < 0)
        return err_up(r);
    if (named)
        *out = steal(named);
    else if (site.place)
        *out = off_site_repository(&site, "databases");
    else if (settings && !settings_are_before(settings, LEVEL_DEFAULT_BACKUPS))
        *out = mem_string(VAULT_LOCATION);
    return 0;
}
