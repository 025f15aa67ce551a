#include "server/services/rds/manager/vault_users.h"

#include <openssl/crypto.h>

#include "server/api/secretsmanager/tables.h"
#include "server/api/secretsmanager/value_from.h"
#include "server/base/base64.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/model/task/repository.h"
#include "server/services/rds/api/repository.h"
#include "server/services/rds/manager/plan.h"

static bool is_archive_ordered(struct txn *txn, uint64_t job_id)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &db_instances.table);
    const Database__Instance *instance;

    while (scan_next(&scan, &instance))
        if (instance->archive && instance->archive->job_id == job_id)
            return repository_is_vault(instance->archive->target->plan->repository);
    return false;
}

static bool is_job_ordered(struct txn *txn, uint64_t job_id)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &volume_table);
    const Volume__Volume *volume;

    while (scan_next(&scan, &volume))
        if (volume->job && volume->job->id == job_id)
            return volume->job->plan && repository_is_vault(volume->job->plan->repository);
    return false;
}

bool vault_admits(struct env *env, const char *authorization)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(buffer_fini) struct buffer given = {0};
    scope(text_free) char *password = NULL, *problem = NULL, *login = NULL;
    uint64_t job_id;

    if (!base64_read(authorization + strlen(VAULT_LOGIN_SCHEME), &given) ||
        !number_scan(buffer_text(&given), 1, UINT64_MAX, &job_id) || read_stale(env, &txn) < 0 ||
        value_from_read(txn, DB_BACKUP_SECRET, &password, &problem) < 0 || !password)
        return false;
    login = repository_vault_login(job_id, password);
    return given.len == strlen(login) && CRYPTO_memcmp(given.base, login, given.len) == 0 &&
           (is_archive_ordered(txn, job_id) || is_job_ordered(txn, job_id));
}

static int find_instance_use(struct txn *txn, bool *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &db_instances.table);
    const Database__Instance *instance;

    while (!*out && scan_next(&scan, &instance))
        *out =
            (instance->restored && repository_is_vault(instance->restored->repository)) ||
            (instance->archive && repository_is_vault(instance->archive->target->plan->repository));
    return err_up(scan.error);
}

static int find_snapshot_use(struct txn *txn, bool *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &db_snapshots.table);
    const Database__Snapshot *snapshot;

    while (!*out && scan_next(&scan, &snapshot))
        *out = !snapshot->is_deleted && !snapshot->has_failed &&
               repository_is_vault(snapshot->backup->repository);
    return err_up(scan.error);
}

int vault_used_prefix(struct env *env, char **out)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(secret_record_free) State__Secret *secret = NULL;
    scope(text_free) char *repository = NULL;
    bool is_used;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = table_get(txn, &secret_table, key_text(DB_BACKUP_SECRET), &secret);
    if (r == 0)
        r = db_repository_find(txn, &repository);
    is_used = repository_is_vault(repository);
    if (r == 0)
        r = find_instance_use(txn, &is_used);
    if (r == 0)
        r = find_snapshot_use(txn, &is_used);
    if (r == 0 && is_used)
        *out = mem_string(secret->suffix);
    return r < 0 ? err_up(r) : 0;
}
