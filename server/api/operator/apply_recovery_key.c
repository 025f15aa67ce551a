/* The recovery key, which encrypts backups, and the record of whether an operator has a copy. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/api.h"
#include "server/api/operator/backups.h"
#include "server/api/operator/settings/stored.h"
#include "server/api/state/apply_internal.h"
#include "server/base/text.h"
#include "server/migrations/state/levels.h"
#include "storage/env/disk_key.h"

int prepare_export_recovery_key(ProtobufCMessage *request, random_source *random_fill, char *secret)
{
    char key[GENERATED_SECRET_CHARS + 1];
    int r = generated_secret_create(random_fill, key);

    (void)secret; /* Only used for tokens. */
    if (r == 0)
        message_set_text(&((Operator__ExportRecoveryKeyRequest *)request)->secret, mem_string(key));
    explicit_bzero(key, sizeof key);
    return err_up(r);
}

int recovery_key_offer(struct apply *a, State__Backups *backups, const char *key)
{
    if (!key || strlen(key) != GENERATED_SECRET_CHARS || !generated_secret_find(text_bytes(key)))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The recovery key is malformed.");
    if (!*backups->recovery_key)
        message_set_text(&backups->recovery_key, mem_string(key));
    return 0;
}

int apply_export_recovery_key(struct apply *a, const void *message)
{
    const Operator__ExportRecoveryKeyRequest *request =
        ((const Command__ExportRecoveryKey *)message)->request;
    scope(backups_record_free) State__Backups *backups = NULL;
    int r = table_backups(a->txn, &backups);

    if (r < 0)
        return err_up(r);
    if (request && request->is_saved && !*backups->recovery_key)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The cluster has no recovery key that could have been saved.");
    r = recovery_key_offer(a, backups, request ? request->secret : NULL);
    if (r != 0)
        return out_up(r);
    backups->is_key_exported |= request->is_saved;
    return err_up(table_put(a->txn, &backups_table, backups));
}

int recovery_key_delete(struct apply *a)
{
    scope(backups_record_free) State__Backups *backups = NULL;
    int r = table_backups(a->txn, &backups);

    if (r < 0 || !*backups->recovery_key)
        return err_up(r);
    message_set_text(&backups->recovery_key, mem_string(""));
    backups->is_key_exported = false;
    return err_up(table_put(a->txn, &backups_table, backups));
}

int recovery_key_check_copies(struct apply *a, const Operator__StoredSettings *stored)
{
    scope(backups_record_free) State__Backups *backups = NULL;
    int r;

    if (apply_is_before(a, LEVEL_ENCRYPTION) || stored_settings_find(stored, "backup-key"))
        return 0;
    r = table_backups(a->txn, &backups);
    if (r < 0 || backups->is_key_exported)
        return err_up(r);
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                        "backup-copy: nobody could open the copies, because the recovery key has "
                        "not been exported. Run `cais recovery-key FILE` first.");
}
