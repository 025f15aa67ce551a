#include "server/services/ecr/api/encryption.h"

#include "server/api/operator/settings/stored.h"
#include "server/base/err.h"
#include "server/base/text.h"

int registry_encryption_get(struct txn *txn, enum registry_encryption *out)
{
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    const char *value;
    int r = stored_settings_get(txn, &stored);

    if (r < 0)
        return err_up(r);
    value = stored_settings_value(stored, REGISTRY_ENCRYPTION_SETTING);
    if (text_equals(value, "disks") || !stored_settings_mention(stored, "registry"))
        *out = REGISTRY_ENCRYPTED;
    else
        *out = text_equals(value, "unverified") ? REGISTRY_UNVERIFIED : REGISTRY_PLAIN;
    return 0;
}

bool repository_is_encrypted(const State__Repository *record, enum registry_encryption registry)
{
    if (record->encryption == STATE__REPOSITORY_ENCRYPTION__REPOSITORY_ENCRYPTION_UNKNOWN)
        return registry != REGISTRY_PLAIN;
    return record->encryption == STATE__REPOSITORY_ENCRYPTION__REPOSITORY_ENCRYPTION_REQUESTED;
}
