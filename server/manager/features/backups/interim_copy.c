#include "server/manager/features/backups/interim_copy.h"

#include <sys/param.h>

#include "proto/codec/message.h"
#include "server/api/operator/off_site.h"
#include "server/base/fnv.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/backups/backup_key.h"
#include "server/manager/features/backups/setup_digest.h"
#include "server/system/log.h"

#define INTERIM_FAILURE "recent changes: "

enum {
    CHECK_PAUSE_MS = 3000,
    COPY_PAUSE_MS = 20000,
    PAUSE_PER_WORK = 10, /* A large state or a slow place lengthens the pauses. */
    PAUSE_MAX_MS = 15 * 60000,
    /* With one, a former leader's late copy would displace its successor's newer one. */
    INTERIMS_KEPT = 2,
};

static int read_has_place(struct env *env, bool *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(off_site_fini) struct off_site site = {0};
    int r = read_stale(env, &txn);

    if (r == 0)
        r = off_site_read(txn, &site);
    *out = site.place != NULL;
    return err_up(r);
}

/* Each table has its own transaction, to keep those short. */
static int read_digest(struct env *env, uint64_t *out)
{
    int r = 0;

    *out = FNV_BASIS;
    for (enum table table = 0; table < TABLE_COUNT && r == 0; table++) {
        scope(txn_abort) struct txn *txn = NULL;

        r = read_stale(env, &txn);
        if (r == 0)
            r = setup_digest_add(txn, table, out);
    }
    return err_up(r);
}

static char *write_interim(const struct backups_config *config,
                           const struct backup_directory *directory, State__Backup **out)
{
    scope(backup_key_fini) struct backup_key key = {0};
    char *problem = backup_key_scheduled(config->options->key, config->env, config->disk_key, &key);

    if (problem)
        return problem;
    if (!key.kek || (key.is_recovery_key && !key.is_exported))
        return mem_string("this manager has no key that an operator has too");
    return backup_directory_write(directory, config->env, key.kek, core_loop_wall_ms(), out);
}

static char *send_interim(const struct interim_copy *interim,
                          const struct backup_directory *directory, const State__Backup *backup)
{
    scope(backup_names_fini) struct backup_names copies = {0}, left = {0};
    struct backup_target target = *interim->target;
    char *problem;

    target.manager = BACKUP_INTERIM;
    problem = backup_target_put(&target, backup);
    if (!problem) {
        log_info("backup.interim_copied name=%s to=\"%s\"", backup->name, target.place);
        problem = backup_target_prune(&target, backup->name, INTERIMS_KEPT, &copies);
    }
    /* This also removes what a crash has left. */
    free(backup_directory_prune(directory, backup->name, NULL, 0, &left));
    return problem;
}

/* The file has an unknown digest if the state has changed while it was written. */
static char *copy_state(struct interim_copy *interim, uint64_t digest)
{
    struct backup_directory directory = *interim->directory;
    State__Backup *backup = NULL;
    uint64_t after;
    char *problem;

    directory.manager = BACKUP_INTERIM;
    directory.is_closing = interim->target->is_closing;
    problem = write_interim(interim->config, &directory, &backup);
    if (!backup)
        return problem;
    if (read_digest(interim->config->env, &after) < 0 || after != digest)
        digest = 0;
    problem = send_interim(interim, &directory, backup);
    interim->digest = problem ? 0 : digest;
    message_free(&backup->base);
    return problem;
}

static void pause_after(struct interim_copy *interim, const struct controller *controller,
                        uint64_t min_ms)
{
    const uint64_t now_ms = core_loop_now_ms(), work_ms = now_ms - controller->now_ms;

    interim->due_ms = now_ms + MAX(min_ms, MIN(PAUSE_PER_WORK * work_ms, PAUSE_MAX_MS));
}

char *interim_copy_step(struct interim_copy *interim, struct backup_job *job,
                        const State__Backups *known)
{
    struct controller *controller = &job->controller;
    scope(text_free) char *problem = NULL;
    uint64_t digest = 0;
    bool has_place;
    int r;

    if (!controller->is_leader)
        interim->digest = 0;
    if (!controller->is_leader || controller->now_ms < interim->due_ms ||
        (interim->digest && interim->checked_index == controller->status.applied_index))
        return NULL;
    r = read_has_place(interim->config->env, &has_place);
    if (r == 0 && (!has_place || !backup_job_catch_up(job)))
        return NULL;
    if (r == 0)
        r = read_digest(interim->config->env, &digest);
    if (r < 0)
        return mem_format(INTERIM_FAILURE "cannot read the state: %s", strerror(-r));
    interim->checked_index = controller->status.applied_index;
    if (digest == interim->digest) {
        pause_after(interim, controller, CHECK_PAUSE_MS);
        return NULL;
    }
    problem = copy_state(interim, digest);
    if (problem) /* The next leader sends its own, and might never clear this failure. */
        return controller_leads(controller) ? mem_format(INTERIM_FAILURE "%s", problem) : NULL;
    pause_after(interim, controller, COPY_PAUSE_MS);
    backup_job_clear_copy_failure(job, known, INTERIM_FAILURE, interim->target->place);
    return NULL;
}
