#include "server/api/volumes/describe.h"

#include <errno.h>
#include <string.h>

#include "server/api/hooks.h"
#include "server/api/volumes/advice.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/policy.h"
#include "server/api/volumes/pool.h"
#include "server/api/volumes/standby/standby.h"
#include "server/api/volumes/users.h"
#include "server/base/text.h"
#include "server/model/task/repository.h"

/* ---- credentials */

/* For a repository, and for restic's errors, which may quote it. `*text` may be NULL. */
static void hide_in_repository(char **text)
{
    if (*text)
        message_set_text(text, repository_hide(*text));
}

static void hide_command(char **command)
{
    if (*command && **command)
        message_set_text(command, mem_string(REPOSITORY_HIDDEN));
}

/* A caller whose access is limited, by policies or otherwise, may be one that can only list. */
static bool has_full_access(const struct caller *caller)
{
    return caller && !caller->read_only &&
           (caller->kind == CALLER_OPERATOR || caller->kind == CALLER_KEY);
}

static void hide_credentials(const struct caller *caller, Operator__Volume *volume)
{
    Operator__VolumeBackupPlan *plan = volume->backup_plan;

    hide_in_repository(&volume->backup_problem);
    if (volume->last_job)
        hide_in_repository(&volume->last_job->problem);
    if (!plan)
        return;
    hide_in_repository(&plan->repository);
    if (has_full_access(caller))
        return;
    hide_command(&plan->before);
    hide_command(&plan->after);
}

/* ---- one copy */

static char *text_or_null(const char *text)
{
    return *text ? mem_string(text) : NULL;
}

static int describe_worker(struct txn *txn, uint64_t worker_seq, Operator__VolumeCopy *out)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, worker_seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, worker_seq, &usage);
    if (r < 0)
        return err_up(r);
    if (r > 0 || worker->removed_ms != 0)
        out->worker_state = mem_string("removed");
    else if (worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        out->worker_state = mem_string("deregistered");
    else
        out->worker_state = mem_string(usage->connected ? "connected" : "lost");
    if (worker) {
        out->worker = mem_string(worker->name);
        out->worker_id = mem_string(worker->id);
        out->zone = mem_string(worker->zone);
    }
    return 0;
}

static Operator__VolumeUser *add_user(const struct volume_user *user, Operator__VolumeCopy *copy)
{
    Operator__VolumeUser *out = (void *)message_new(&operator__volume_user__descriptor);

    out->task = mem_string(user->task_id);
    out->service = text_or_null(user->service);
    SET_TIME(out, since, user->since_ms);
    SET(out, read_only, !user->is_written);
    ADD(copy, users, out);
    return out;
}

/* Add a service that uses the copy to those that it holds, if it does. */
static int add_if_held(struct txn *txn, const struct volume_user *user, Operator__VolumeCopy *out)
{
    scope(service_record_free) State__Service *service = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(text_free) char *database = NULL;
    int r = user->service_seq ? table_service(txn, user->service_seq, &service) : TABLE_ABSENT;

    if (r == 0)
        r = table_settings(txn, &settings);
    if (r != 0 || (user->is_written ? policy_of_service(settings, service)
                                    : policy_of_reader(settings, service)) != VOLUMES_HOLD)
        return r < 0 ? err_up(r) : 0;
    for (size_t i = 0; i < out->n_held_services; i++)
        if (strcmp(out->held_services[i], service->name) == 0)
            return 0;
    ADD(out, held_services, mem_string(service->name));
    r = HOOKS_CALL(name_database, txn, service->seq, &database);
    if (database)
        SET(out, database, true);
    return err_up(r);
}

static int describe_users(struct txn *txn, const char *volume, uint64_t worker_seq,
                          Operator__VolumeCopy *out)
{
    scope(volume_users_fini) struct volume_users users = {0};
    int r = volume_users_of_worker(txn, worker_seq, &users);

    SET(out, user_count, 0);
    if (r < 0)
        return err_up(r);
    for (const struct volume_user *user = volume_users_find(&users, volume); user && r == 0;
         user = volume_users_next(&users, user)) {
        if (out->user_count++ < VOLUME_USERS_SHOWN)
            add_user(user, out);
        r = add_if_held(txn, user, out);
    }
    return err_up(r);
}

static const char *copy_state_name(Volume__CopyState state)
{
    static const char *const names[] = {
        [VOLUME__COPY_STATE__COPY_CLAIMED] = "claimed",
        [VOLUME__COPY_STATE__COPY_PRESENT] = "present",
        [VOLUME__COPY_STATE__COPY_MISSING] = "missing",
        [VOLUME__COPY_STATE__COPY_SUPERSEDED] = "superseded",
        [VOLUME__COPY_STATE__COPY_REMOVING] = "removing",
        [VOLUME__COPY_STATE__COPY_INCOMING] = "incoming",
    };

    return (size_t)state < sizeof names / sizeof *names ? names[state] : "unknown";
}

/* The users of a volume in the pool are listed with the pool's copy. */
static int add_copy(struct txn *txn, const Volume__Copy *copy, bool has_users,
                    Operator__Volume *volume)
{
    Operator__VolumeCopy *out = (void *)message_new(&operator__volume_copy__descriptor);
    int r;

    ADD(volume, copies, out);
    out->state = mem_string(copy_state_name(copy->state));
    out->last_service = text_or_null(copy->service);
    out->problem = text_or_null(copy->problem);
    if (copy->measured_ms)
        SET(out, size_bytes, copy->size_bytes > INT64_MAX ? INT64_MAX : (int64_t)copy->size_bytes);
    SET_TIME(out, measured_at, copy->measured_ms);
    SET_TIME(out, created_at, copy->created_ms);
    SET_TIME(out, last_used_at, copy->used_ms);
    SET(out, started_empty, copy->started_empty);
    r = describe_worker(txn, copy->worker_seq, out);
    return err_up(r < 0 || !has_users ? r
                                      : describe_users(txn, volume->name, copy->worker_seq, out));
}

static int add_pool_copy(struct txn *txn, const Volume__Volume *volume, Operator__Volume *described)
{
    Operator__VolumeCopy *out = (void *)message_new(&operator__volume_copy__descriptor);
    scope(sites_fini) struct sites sites = {0};
    int r = sites_read(txn, volume, &sites);
    bool is_reachable = false;

    if (r == 0)
        r = pool_is_reachable(txn, &is_reachable);
    ADD(described, copies, out);
    described->copy_count++;
    described->usable_count++;
    out->worker = mem_string(VOLUME_POOL_WORKER);
    out->worker_id = mem_string(VOLUME_POOL_WORKER);
    out->worker_state = mem_string(is_reachable ? "pool" : "no-pool");
    out->state = mem_string(volume->pool_is_filled ? "present" : "claimed");
    out->pool_directory = mem_format(VOLUME_POOL_PATH, volume->pool_id, volume->name);
    SET(out, user_count, 0);
    for (size_t i = 0; i < sites.count && r == 0; i++) {
        const struct volume_user *user = NULL;

        while ((user = site_user(&sites, &sites.items[i], user)))
            if (out->user_count++ < VOLUME_USERS_SHOWN)
                add_user(user, out)->worker = mem_string(site_name(&sites.items[i]));
    }
    return err_up(r);
}

/* ---- choosing copies */

/* Lower is shown first. */
static int copy_rank(const Volume__Copy *copy)
{
    if (copy->state == VOLUME__COPY_STATE__COPY_MISSING || copy->started_empty || *copy->problem)
        return 0;
    return copy_is_usable(copy) ? 1 : 2;
}

static bool comes_before(const Volume__Copy *first, const Volume__Copy *second)
{
    int order = copy_rank(first) - copy_rank(second);

    return order ? order < 0 : first->used_ms > second->used_ms;
}

/* Insert a copy into a sorted list that has space for max + 1, and keep the first `max`. Takes
 * ownership of `copy`. */
static void keep_best(Volume__Copy **best, size_t *count, size_t max, Volume__Copy *copy)
{
    size_t at = (*count)++;

    for (; at > 0 && comes_before(copy, best[at - 1]); at--)
        best[at] = best[at - 1];
    best[at] = copy;
    if (*count > max)
        copy_record_free(best[--*count]);
}

static bool is_chosen(const struct copy_choice *choice, uint64_t worker_seq)
{
    for (size_t i = 0; i < choice->worker_count; i++)
        if (choice->worker_seqs[i] == worker_seq)
            return true;
    return choice->worker_count == 0;
}

static int describe_copies(struct txn *txn, const Volume__Volume *volume,
                           const struct copy_choice *choice, Operator__Volume *out)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &volume_copy_table, key_number(volume->seq));
    Volume__Copy **best = mem_zeroed(choice->max + 1, sizeof(Volume__Copy *)), *copy;
    size_t count = 0;
    int r;

    out->has_copy_count = out->has_usable_count = true;
    while (scan_next(&scan, &copy)) {
        if (copy->state == VOLUME__COPY_STATE__COPY_POOLED)
            continue;
        out->copy_count++;
        out->usable_count += copy_is_usable(copy);
        if (is_chosen(choice, copy->worker_seq))
            keep_best(best, &count, choice->max, scan_take(&scan));
    }
    r = scan.error == 0 && volume_is_pooled(volume) ? add_pool_copy(txn, volume, out) : scan.error;
    for (size_t i = 0; i < count; i++) {
        if (r == 0)
            r = add_copy(txn, best[i], !volume_is_pooled(volume), out);
        copy_record_free(best[i]);
    }
    free(best);
    return err_up(r);
}

/* ---- the volume */

static void describe_backups(const Volume__Volume *volume, Operator__Volume *out)
{
    if (volume->backup_plan)
        out->backup_plan = (void *)message_copy(&volume->backup_plan->base);
    if (volume->backup) {
        SET_TIME(out, backed_up_at, volume->backup->time_ms);
        out->backup_snapshot = text_or_null(volume->backup->snapshot);
    }
    out->backup_problem = text_or_null(volume->backup_problem);
}

static int describe_standby(const struct render *render, const Volume__Volume *volume,
                            Operator__Volume *out)
{
    static const char *const names[] = {
        [STANDBY_CURRENT] = "current",
        [STANDBY_STARTING] = "starting",
        [STANDBY_BEHIND] = "behind",
        [STANDBY_NONE] = "none",
    };
    enum standby_health health;
    int r = standby_check(render->txn, volume, render->now_ms, &health, &out->standby_problem);

    if (r < 0 || health == STANDBY_NOT_NEEDED)
        return err_up(r);
    out->standby = mem_string(names[health]);
    if (standby_follows_drain(volume))
        SET(out, follows_drain, true);
    if (volume->standby && volume->standby->is_outside_store)
        SET(out, standby_needs_restart, true);
    if (volume->standby && volume->standby->sent_bytes)
        SET(out, standby_sent_bytes, (int64_t)volume->standby->sent_bytes);
    if (!standby_exists(volume))
        return 0;
    out->standby_copy = (void *)message_new(&operator__volume_copy__descriptor);
    out->standby_copy->state = mem_string("standby");
    out->standby_copy->problem = text_or_null(volume->standby->obstacle);
    SET_TIME(out->standby_copy, created_at, volume->standby->since_ms);
    SET_TIME(out->standby_copy, current_at, volume->standby->current_ms);
    return err_up(describe_worker(render->txn, volume->standby->target_seq, out->standby_copy));
}

static int describe_job(struct txn *txn, const Volume__Volume *volume, Operator__Volume *out)
{
    scope(sites_fini) struct sites sites = {0};
    int r = volume_job_render(txn, volume->job, &out->job);

    if (r == 0 && volume->job->step == VOLUME__STEP__STEP_STOP)
        r = sites_read(txn, volume, &sites);
    for (size_t i = 0; i < sites.count; i++) {
        const struct volume_user *user = NULL;

        while (!sites.items[i].is_connected && (user = site_user(&sites, &sites.items[i], user)))
            if ((int32_t)(user->lease_ms / 1000) > out->job->lease_seconds)
                SET(out->job, lease_seconds, (int32_t)(user->lease_ms / 1000));
    }
    return err_up(r);
}

int volume_describe(struct render *render, const Volume__Volume *volume,
                    const struct copy_choice *choice, Operator__Volume **out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(message_free) ProtobufCMessage *message = message_new(&operator__volume__descriptor);
    Operator__Volume *described = (Operator__Volume *)message;
    int r = table_cluster(render->txn, volume->cluster_seq, &cluster);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    described->name = mem_string(volume->name);
    described->cluster = mem_string(cluster->name);
    describe_backups(volume, described);
    r = describe_copies(render->txn, volume, choice, described);
    if (r == 0)
        r = describe_standby(render, volume, described);
    if (r == 0 && volume->job)
        r = describe_job(render->txn, volume, described);
    if (r == 0 && volume->last_job)
        r = volume_job_render(render->txn, volume->last_job, &described->last_job);
    if (r < 0)
        return err_up(r);
    hide_credentials(render->caller, described);
    volume_add_advice(described, render->now_ms);
    *out = (Operator__Volume *)steal(message);
    return 0;
}
