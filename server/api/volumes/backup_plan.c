#include "server/api/volumes/backup_plan.h"

#include "server/api/operator/off_site.h"
#include "server/api/render.h"
#include "server/api/secretsmanager/value_from.h"
#include "server/base/text.h"

/* A stored time that is further ahead than this came from a wrong clock. */
enum { CLOCK_ERROR_MS = 5 * 60 * 1000 };

static char *merge_text(const char *stored, const char *change)
{
    const char *text = change ? change : stored;

    return text && *text ? mem_string(text) : NULL;
}

Operator__VolumeBackupPlan *backup_plan_merge(const Operator__VolumeBackupPlan *stored,
                                              const Operator__VolumeBackupPlan *changes)
{
    static const Operator__VolumeBackupPlan none = OPERATOR__VOLUME_BACKUP_PLAN__INIT;
    Operator__VolumeBackupPlan *plan = (void *)message_new(none.base.descriptor);

    stored = stored ? stored : &none;
    changes = changes ? changes : &none;
    plan->repository = merge_text(stored->repository, changes->repository);
    plan->secret = merge_text(stored->secret, changes->secret);
    plan->before = merge_text(stored->before, changes->before);
    plan->after = merge_text(stored->after, changes->after);
    plan->container = merge_text(stored->container, changes->container);
    plan->every_seconds = (changes->has_every_seconds ? changes : stored)->every_seconds;
    plan->has_every_seconds = plan->every_seconds > 0;
    plan->keep = (changes->has_keep ? changes : stored)->keep;
    plan->has_keep = plan->keep > 0;
    for (size_t i = 0; i < changes->n_forget; i++)
        ADD(plan, forget, mem_string(changes->forget[i]));
    plan->archive = merge_text(NULL, changes->archive);
    plan->label = merge_text(NULL, changes->label);
    plan->restore_time = changes->restore_time;
    plan->has_restore_time = changes->has_restore_time;
    plan->has_use_latest = plan->use_latest = changes->use_latest;
    return plan;
}

static int check_off_site(struct txn *txn, const char *repository, char **out_obstacle)
{
    scope(off_site_fini) struct off_site site = {0};
    int r = off_site_read(txn, &site);

    if (r == 0 && !off_site_has(&site, "volumes", repository))
        *out_obstacle = mem_string("the secret " OFF_SITE_SECRET " is only for the repositories of "
                                   "volumes in the place of backup-copy: pass --secret");
    return err_up(r);
}

int backup_plan_check(struct txn *txn, const Operator__VolumeBackupPlan *plan, char **out_obstacle)
{
    scope(text_free) char *value = NULL;
    scope(text_free) char *problem = NULL;
    int r;

    if (!plan->repository || !plan->secret) {
        *out_obstacle = mem_string("it needs a restic repository, and a secret with the password: "
                                   "pass --repository and --secret");
        return 0;
    }
    if (text_equals(plan->secret, OFF_SITE_SECRET))
        return err_up(check_off_site(txn, plan->repository, out_obstacle));
    r = value_from_read(txn, plan->secret, &value, &problem);
    if (problem)
        *out_obstacle = mem_format("cannot read the secret \"%.128s\": %s", plan->secret, problem);
    return err_up(r);
}

static uint64_t retry_delay_ms(uint32_t failure_count)
{
    uint64_t delay_ms = BACKUP_RETRY_MIN_MS;

    for (uint32_t i = 1; i < failure_count && delay_ms < BACKUP_RETRY_MAX_MS; i++)
        delay_ms *= 2;
    return delay_ms < BACKUP_RETRY_MAX_MS ? delay_ms : BACKUP_RETRY_MAX_MS;
}

bool backup_is_due(const Volume__Volume *volume, uint64_t now_ms)
{
    const Operator__VolumeBackupPlan *plan = volume->backup_plan;
    uint64_t tried_ms = volume->backup_tried_ms;

    if (!plan || !plan->has_every_seconds || volume->job)
        return false;
    if (tried_ms == 0 || tried_ms > now_ms + CLOCK_ERROR_MS)
        return true;
    if (now_ms >= tried_ms + (uint64_t)plan->every_seconds * 1000)
        return true;
    return volume->backup_failures > 0 &&
           now_ms >= volume->backup_failed_ms + retry_delay_ms(volume->backup_failures);
}
