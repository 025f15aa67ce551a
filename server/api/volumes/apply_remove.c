/* RemoveVolume: deletes one copy of a volume. */
#include <errno.h>
#include <string.h>

#include "server/api/state/record_cache.h"
#include "server/api/volumes/apply.h"
#include "server/api/volumes/apply_pool.h"
#include "server/api/volumes/find.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/pool.h"
#include "server/api/volumes/tables_write.h"
#include "server/api/volumes/users.h"
#include "server/migrations/state/agent_version.h"

#define REMOVING VOLUME__COPY_STATE__COPY_REMOVING
#define POOLED   VOLUME__COPY_STATE__COPY_POOLED
#define IN_USE   COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE

/* The copy that the request means. */
struct choice {
    Volume__Copy *copy;
    State__Worker *worker;
    size_t count; /* Matches; counting stops at two. */
};

static void choice_fini(struct choice *choice)
{
    copy_record_free(choice->copy);
    worker_record_free(choice->worker);
}

/* Removed workers match too, so the name is looked for among the copies. "" matches all. */
static int match_copies(struct apply *a, const Volume__Volume *volume, const char *name,
                        struct choice *out)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(a->txn, &volume_copy_table, key_number(volume->seq));
    const Volume__Copy *copy;

    while (out->count < 2 && scan_next(&scan, &copy)) {
        scope(worker_record_free) State__Worker *worker = NULL;
        int r = table_worker(a->txn, copy->worker_seq, &worker);

        if (r != 0)
            return r > 0 ? err_new(-EUCLEAN) : err_up(r);
        if (copy->state == POOLED ||
            (*name && strcmp(worker->name, name) != 0 && strcmp(worker->id, name) != 0))
            continue;
        if (out->count++ == 0) {
            out->copy = scan_take(&scan);
            out->worker = steal(worker);
        }
    }
    return err_up(scan.error);
}

static int check_choice(struct apply *a, const Volume__Volume *volume, const char *name,
                        const struct choice *choice)
{
    if (choice->count == 0 && *name)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "worker \"%.64s\" has no copy of volume \"%.128s\": see `cais volumes "
                            "list`",
                            name, volume->name);
    if (choice->count > 1 && *name)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "several workers named \"%.64s\" have a copy of volume \"%.128s\": "
                            "specify one by its id, such as %s for the oldest",
                            name, volume->name, choice->worker->id);
    if (choice->count > 1)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "several workers have a copy of volume \"%.128s\": specify the worker",
                            volume->name);
    return 0;
}

static int check_unused(struct apply *a, const Volume__Volume *volume, const State__Worker *worker)
{
    scope(volume_users_fini) struct volume_users users = {0};
    const struct volume_user *user;
    int r = volume_users_of_worker(a->txn, worker->seq, &users);

    if (r < 0)
        return err_up(r);
    user = volume_users_find(&users, volume->name);
    if (!user)
        return 0;
    if (worker->silent_ms != 0)
        return apply_refuse(a, IN_USE,
                            "task %s may still use volume \"%.128s\" on the lost worker \"%.64s\": "
                            "if that machine is gone for good, run `cais workers remove %s` first",
                            user->task_id, volume->name, worker->name, worker->id);
    return apply_refuse(a, IN_USE, "task %s uses volume \"%.128s\" on worker \"%.64s\": %s",
                        user->task_id, volume->name, worker->name,
                        *user->service
                            ? apply_text(a, "scale service \"%.64s\" to 0 first", user->service)
                            : "stop it first");
}

/* Check whether there is no directory, or no agent that could be ordered to delete it. */
static int is_out_of_reach(struct apply *a, const struct choice *choice, bool *out)
{
    struct loaded *usage;
    int r = load_usage(a, choice->worker->seq, &usage);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out = choice->copy->state == VOLUME__COPY_STATE__COPY_MISSING ||
           (choice->worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE &&
            !usage->usage->connected);
    return 0;
}

static int remove_copy(struct apply *a, const Volume__Volume *volume, const struct choice *choice,
                       Operator__RemoveVolumeResponse *response)
{
    bool record_only = false;
    int r = volume_is_pooled(volume) ? 0 : check_unused(a, volume, choice->worker);

    if (r == 0)
        r = is_out_of_reach(a, choice, &record_only);
    if (r != 0)
        return out_up(r);
    if (!record_only && !agent_is_stateful(choice->worker->version))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "the agent of worker \"%.64s\" cannot delete volumes: upgrade it to "
                            "Cais " AGENT_STATEFUL_RELEASE " or newer",
                            choice->worker->name);
    response->worker = choice->worker->name;
    response->record_only = record_only;
    if (record_only)
        return err_up(volume_copy_delete(a, choice->copy));
    choice->copy->state = REMOVING;
    choice->copy->started_empty = false;
    return err_up(volume_copy_put(a, choice->copy));
}

/* Without the plan, a new and empty volume of this name cannot displace the old one's snapshots. */
static int forget_history_if_last(struct apply *a, const Volume__Volume *volume)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(a->txn, &volume_copy_table, key_number(volume->seq));
    Volume__Volume bare = VOLUME__VOLUME__INIT;
    const Volume__Copy *copy;

    if (volume_is_pooled(volume))
        return 0;
    while (scan_next(&scan, &copy))
        if (copy->state != REMOVING)
            return 0;
    bare.seq = volume->seq;
    bare.cluster_seq = volume->cluster_seq;
    bare.name = volume->name;
    bare.created_ms = volume->created_ms;
    return err_up(scan.error < 0 ? scan.error : volume_put(a, &bare));
}

/* Without `is_named`, the request must be unable to mean another copy. */
static int check_pool_removal(struct apply *a, const struct sites *sites, bool is_named)
{
    int r = 0;

    for (size_t i = 0; i < sites->count && r == 0; i++) {
        const struct site *site = &sites->items[i];

        if (!is_named && site->copy->state == VOLUME__COPY_STATE__COPY_SUPERSEDED)
            return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                "the pool and worker \"%.64s\" both have a copy of volume "
                                "\"%.128s\": specify that worker, or " VOLUME_POOL_WORKER,
                                site_name(site), sites->volume->name);
        if (site->worker)
            r = check_unused(a, sites->volume, site->worker);
    }
    return out_up(r);
}

static int remove_pool_copy(struct apply *a, Volume__Volume *volume, bool is_named,
                            Operator__RemoveVolumeResponse *response)
{
    scope(sites_fini) struct sites sites = {0};
    int r = sites_read(a->txn, volume, &sites);

    if (r == 0)
        r = check_pool_removal(a, &sites, is_named);
    for (size_t i = 0; i < sites.count && r == 0; i++)
        if (sites.items[i].copy->state == POOLED)
            r = volume_copy_delete(a, sites.items[i].copy);
    if (r == 0)
        r = pool_replace(a, volume, "", false);
    response->worker = VOLUME_POOL_WORKER;
    response->record_only = false;
    return out_up(r != 0 ? r : volume_put(a, volume));
}

static int remove_worker_copy(struct apply *a, const Volume__Volume *volume, const char *worker,
                              struct choice *choice, Operator__RemoveVolumeResponse *response)
{
    int r = match_copies(a, volume, worker, choice);

    if (r == 0)
        r = check_choice(a, volume, worker, choice);
    if (r == 0 && choice->copy)
        r = remove_copy(a, volume, choice, response);
    return out_up(r);
}

static int remove_from(struct apply *a, Volume__Volume *volume, const char *worker)
{
    Operator__RemoveVolumeResponse response = OPERATOR__REMOVE_VOLUME_RESPONSE__INIT;
    struct choice choice = {0};
    int r;

    response.has_record_only = response.record_only = true;
    if (volume_is_pooled(volume) && (!*worker || strcmp(worker, VOLUME_POOL_WORKER) == 0))
        r = remove_pool_copy(a, volume, *worker, &response);
    else
        r = remove_worker_copy(a, volume, worker, &choice, &response);
    if (r == 0)
        r = forget_history_if_last(a, volume);
    if (r == 0)
        r = volume_tidy(a, volume->seq);
    if (r == 0)
        apply_answer(a, &response.base);
    choice_fini(&choice);
    return out_up(r);
}

int apply_remove_volume(struct apply *a, const void *message)
{
    const Operator__RemoveVolumeRequest *request = message;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = volume_find(a->txn, request->name, request->cluster, &volume, &a->result->problem);

    if (r != 0)
        return r > 0 ? APPLY_REFUSED : err_up(r);
    if (volume->job)
        return apply_refuse(a, IN_USE,
                            "a %s of volume \"%.128s\" is in progress: wait for it, or cancel it",
                            job_kind_name(volume->job->kind), volume->name);
    return out_up(remove_from(a, volume, request->worker ? request->worker : ""));
}
