/*
 * Up to level 4, every repository reported an encryptionConfiguration, and no record shows whether
 * its request had one. Terraform would replace a repository that lost the one in its configuration.
 * So if the operator has a registry, they keep it by a setting that `cais doctor` reports.
 */
#include "server/api/kit/tables_write.h"
#include "server/api/operator/settings/stored.h"
#include "server/base/text.h"
#include "server/migrations/state/steps.h"
#include "server/services/ecr/api/encryption.h"
#include "server/services/ecr/api/stored.h"
#include "server/services/ecr/api/tables.h"

static int set_unverified(struct apply *a)
{
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    int r = stored_settings_get(a->txn, &stored);

    if (r < 0 || stored_settings_mention(stored, REGISTRY_ENCRYPTION_SETTING) ||
        !stored_settings_mention(stored, "registry"))
        return err_up(r);
    stored_settings_set(stored, REGISTRY_ENCRYPTION_SETTING, "unverified");
    return err_up(
        table_put_at(a->txn, &stored_settings_table, key_text(STORED_SETTINGS_KEY), stored));
}

int keep_repositories_encryption(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &repository_table);
    const State__Repository *repository;

    while (scan_next(&scan, &repository))
        if (!text_starts_with(repository->name, STORED_PREFIX)) /* Those are not Terraform's. */
            return err_up(set_unverified(a));
    return err_up(scan.error);
}
