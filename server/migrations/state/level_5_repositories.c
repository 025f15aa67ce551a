/*
 * Up to level 4, every repository reported an encryptionConfiguration, whether or not its request
 * had one. Terraform would replace a repository that lost the one in its configuration.
 */
#include "server/api/kit/tables_write.h"
#include "server/migrations/state/steps.h"
#include "server/services/ecr/api/tables.h"

int keep_repositories_encryption(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &repository_table);
    State__Repository *repository;

    while (scan_next(&scan, &repository)) {
        repository->is_encrypted = true;
        scan.error = table_put(a->txn, &repository_table, repository);
    }
    return err_up(scan.error);
}
