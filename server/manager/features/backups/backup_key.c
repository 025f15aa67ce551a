#include "server/manager/features/backups/backup_key.h"

#include "server/api/operator/backups.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/migrations/state/levels.h"
#include "server/system/disk_secret.h"

void backup_key_set(struct backup_key *key, struct bytes secret)
{
    key->kek = key->owned = disk_kek_new(secret, NULL);
}

int backup_key_choose(struct env *env, const struct disk_key *disk_key, struct backup_key *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(backups_record_free) State__Backups *backups = NULL;
    State__Settings *settings = NULL;
    bool has_level;
    int r = read_stale(env, &txn);

    if (r >= 0)
        r = table_backups(txn, &backups);
    if (r >= 0)
        r = table_settings(txn, &settings);
    if (r < 0)
        return err_up(r);
    has_level = settings && !settings_are_before(settings, LEVEL_ENCRYPTION);
    state__settings__free_unpacked(settings, NULL);
    *out =
        (struct backup_key){.is_recovery_key = backups->is_key_exported || (has_level && !disk_key),
                            .is_exported = backups->is_key_exported};
    if (!out->is_recovery_key)
        out->kek = disk_key ? disk_key->kek : NULL;
    else if (*backups->recovery_key)
        backup_key_set(out, text_bytes(backups->recovery_key));
    return 0;
}

char *backup_key_scheduled(const char *file, struct env *env, const struct disk_key *disk_key,
                           struct backup_key *out)
{
    scope(disk_secret_fini) struct buffer secret = {0};
    scope(text_free) char *problem = NULL;
    int r = file ? 0 : backup_key_choose(env, disk_key, out);

    if (!file)
        return r < 0 ? mem_format("cannot read the state: %s", strerror(-r)) : NULL;
    problem = disk_secret_read(file, NULL, &secret);
    if (problem)
        return mem_format("--backup-key: %s", problem);
    backup_key_set(out, buffer_bytes(&secret));
    return NULL;
}

void backup_key_fini(struct backup_key *key)
{
    disk_kek_free(key->owned);
}
