/* The project's shared volumes. Workers create them, and only `down --volumes` removes them. */
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/reply.h"
#include "server/cli/volumes/volume_print.h"
#include "server/system/clock.h"

json_t *volumes_list(struct deploy *deploy)
{
    return call_list(deploy, CAIS "ListVolumes", "volumes", "{s:s}", "cluster", CLUSTER);
}

bool volume_is_in_pool(const json_t *described)
{
    return text_at(described, "copies.0.poolDirectory") != NULL;
}

/* Return those copies of a volume that may hold its services. */
static json_t *homes_of(struct project *project, const json_t *described)
{
    json_t *homes = pool_pack(project, "[]");

    foreach_item (copy, volume_is_in_pool(described) ? NULL : value_at(described, "copies"))
        if (text_in_list(text_at(copy, "state") ?: "",
                         (const char *const[]){"claimed", "present", "missing", NULL}) &&
            (!json_is_true(value_at(copy, "startedEmpty")) || value_at(copy, "heldServices.0")))
            json_array_append(homes, copy);
    return homes;
}

const json_t *volumes_home(struct project *project, json_t *volumes,
                           const struct plan_service *service)
{
    foreach_member (name, service->is_daemon ? NULL : service->shared_volumes)
        foreach_item (home, homes_of(project, array_find(volumes, "name", name.key)))
            return home;
    return NULL;
}

/* ---- volumes that must be on one worker */

/* Add a volume and all that services link it to, except caches, which a task can leave. */
static void add_linked(const struct compose_plan *plan, const char *name, json_t *linked)
{
    if (json_object_get(linked, name) ||
        value_at(json_object_get(plan->named_volumes, name), "isCache"))
        return;
    set_add(linked, name);
    foreach_service (service, plan)
        foreach_member (other, json_object_get(service->volumes, name) ? service->volumes : NULL)
            add_linked(plan, other.key, linked);
}

static void check_linked(struct deploy *deploy, const struct plan_service *service, json_t *linked,
                         json_t *volumes)
{
    const char *first = NULL, *home = NULL;

    foreach_item (volume, volumes) {
        const json_t *homes = homes_of(deploy->project, volume);
        const char *name = text_at(volume, "name");
        const char *worker = text_at(json_array_get(homes, 0), "worker");

        if (!json_object_get(linked, name) || !worker || json_array_size(homes) > 1)
            continue;
        if (!home) {
            first = name;
            home = worker;
        } else if (strcmp(worker, home) != 0) {
            project_error(deploy->project, project_origin(deploy->project, service->model, NULL),
                          "services that share volumes must run on one worker, but %s is on %s and "
                          "%s is on %s: first run `cais volumes move %s %s`",
                          first, home, name, worker, name, home);
        }
    }
}

void volumes_check_together(struct deploy *deploy, json_t *volumes)
{
    json_t *checked = pool_pack(deploy->project, "{}");

    foreach_service (service, deploy->plan)
        foreach_member (name, service->volumes) {
            json_auto_t *linked = json_object();

            if (json_object_get(checked, name.key))
                continue;
            add_linked(deploy->plan, name.key, linked);
            check_linked(deploy, service, linked, volumes);
            json_object_update(checked, linked);
        }
}

/* ---- the pool */

/* Describe the volume once it has no job, or return NULL. A move takes as long as the volume is
 * large, so this has no timeout. */
static const json_t *await_job(struct deploy *deploy, const char *name)
{
    for (;;) {
        json_auto_t *response =
            call_send(deploy, CAIS "DescribeVolume", "*NotFoundException",
                      json_pack("{s:s, s:s}", "name", name, "cluster", CLUSTER));

        if (!value_at(response, "volume.job"))
            return value_at(pool_keep(deploy->project, steal(response)), "volume");
        if (!deploy_pause(deploy, clock_steady_ms(), "a volume's job"))
            return NULL;
    }
}

static bool is_misplaced(const json_t *described, bool to_pool)
{
    return to_pool != volume_is_in_pool(described);
}

static void place_volume(struct deploy *deploy, const char *name, bool to_pool, const char *origin)
{
    const char *subject = pool_format(deploy->project, "volume %s", name);
    const json_t *described, *response;

    if (!is_misplaced(await_job(deploy, name), to_pool)) /* An earlier run may have started it. */
        return;
    response = call(deploy, CAIS "MoveVolume", "{s:s, s:s, s:b, s:b}", "name", name, "cluster",
                    CLUSTER, "toPool", to_pool, "create", to_pool);
    if (value_at(response, "job"))
        deploy_report(subject, "moving; its services stop while the last changes are copied");
    described = await_job(deploy, name);
    if (!project_failed(deploy->project) && is_misplaced(described, to_pool))
        project_error(deploy->project, origin, "the %s stays where it was: %s", subject,
                      text_at(described, "lastJob.problem") ? text_at(described, "lastJob.problem")
                                                            : "it was changed by someone else");
    deploy_changed(deploy, subject, to_pool ? "in the pool" : "on a worker");
}

void volumes_place(struct deploy *deploy)
{
    json_t *volumes = NULL;

    foreach_member (volume, deploy->plan->named_volumes) {
        const json_t *in_pool = value_at(volume.value, "inPool");

        if (in_pool && !volumes)
            volumes = volumes_list(deploy);
        if (in_pool && is_misplaced(array_find(volumes, "name", volume.key), json_is_true(in_pool)))
            place_volume(deploy, volume.key, json_is_true(in_pool),
                         text_at(volume.value, "origin"));
    }
}

/* ---- removal */

/* Return the worker of a copy that is deleted only when that worker returns, or NULL. */
static const char *absent_remover(const json_t *copy)
{
    return text_equals(text_at(copy, "state"), "removing") &&
                   !text_equals(text_at(copy, "workerState"), "connected")
               ? copy_worker(copy)
               : NULL;
}

/* Order the deletion of the listed copies. Return whether there is something to wait for, which
 * includes copies that the listing omits. */
static bool remove_copies(struct deploy *deploy, const json_t *described)
{
    const char *name = text_at(described, "name");
    json_int_t absent_count = 0;

    foreach_item (copy, value_at(described, "copies")) {
        if (absent_remover(copy))
            absent_count++;
        else if (!text_equals(text_at(copy, "state"), "removing"))
            call(deploy, CAIS "RemoveVolume", "{s:s, s:s, s:s*}", "name", name, "cluster", CLUSTER,
                 "worker", text_at(copy, "workerId"));
    }
    return reply_number(described, "copyCount") > absent_count;
}

static void remove_volume(struct deploy *deploy, const char *name, uint64_t start_ms)
{
    const char *subject = pool_format(deploy->project, "volume %s", name);
    const char *awaited = pool_format(deploy->project, "the deletion of the %s", subject);
    const json_t *described;
    bool existed = false;

    while (remove_copies(deploy, described = array_find(volumes_list(deploy), "name", name)) &&
           deploy_pause(deploy, start_ms, awaited))
        existed = true;
    if (existed)
        deploy_changed(deploy, subject, "removed");
    foreach_item (copy, project_failed(deploy->project) ? NULL : value_at(described, "copies"))
        project_warn(deploy->project, NULL,
                     "the %s is no longer used, but its data is not deleted yet: the worker %s is "
                     "not connected, and deletes it when it returns",
                     subject, absent_remover(copy));
}

void volumes_remove(struct deploy *deploy, json_t *names)
{
    const uint64_t start_ms = clock_steady_ms();

    foreach_member (name, names)
        remove_volume(deploy, name.key, start_ms);
}

/* Return the time of the volume's newest state on any worker, or 0. */
static double newest_state(const json_t *listed, const char *name)
{
    double newest = 0;

    foreach_item (kept, value_at(listed, "states"))
        foreach_item (time,
                      text_equals(text_at(kept, "name"), name) ? value_at(kept, "times") : NULL)
            newest = json_number_value(time) > newest ? json_number_value(time) : newest;
    return newest;
}

/* The advice names the time, because the new volume soon has states of its own. It is optional, so
 * a caller needs no permission for it. */
void volumes_note_deleted(struct deploy *deploy, json_t *volumes)
{
    foreach_member (volume, deploy->plan->named_volumes) {
        const double at =
            array_find(volumes, "name", volume.key)
                ? 0
                : newest_state(call_unless(deploy, "*Exception", CAIS "ListVolumeStates",
                                           "{s:s, s:s}", "name", volume.key, "cluster", CLUSTER),
                               volume.key);
        scope(text_free) char *time = at > 0 ? state_text(at) : NULL;

        if (time)
            project_warn(deploy->project, text_at(volume.value, "origin"),
                         "the volume %s starts empty. To get back the deleted one of that name, "
                         "run `cais volumes restore %s --to %s`",
                         volume.key, volume.key, time);
    }
}
