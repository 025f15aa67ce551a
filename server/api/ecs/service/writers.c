#include "server/api/ecs/service/writers.h"

#include <errno.h>
#include <string.h>

#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/apply.h"
#include "server/api/volumes/tables.h"
#include "server/api/volumes/users.h"
#include "server/model/task/provider.h"
#include "server/model/task/volume_name.h"

#define SHARE_TAG VOLUMES_TAG "=share"

/* ---- finding the other writer */

struct search {
    struct apply *a;
    const State__Settings *settings;
    uint64_t cluster_seq;
    uint64_t service_seq; /* Of the new writer, or 0. */
    uint64_t worker_seq;  /* Where its task is placed. 0: this checks a request. */
    const struct mounted *mounted;
    bool is_daemon; /* The new writer is a DAEMON service, and may meet others of that kind. */
    /* What was found. `rival` is valid until the command ends. */
    const char *volume, *rival;
    bool is_own; /* It is a task of the same service. */
};

/* A request ignores the tasks of services, which follow their desired counts. A worker lets a new
 * task wait for its own stopping ones, and a lease does that for a service's other machines. */
static bool is_in_the_way(const struct search *search, const struct volume_user *user,
                          uint64_t worker_seq)
{
    if (search->worker_seq == 0)
        return user->is_wanted && user->service_seq == 0;
    return user->is_wanted ||
           (worker_seq != search->worker_seq &&
            (user->service_seq == 0 || user->service_seq != search->service_seq));
}

static int check_user(struct search *search, const struct volume_user *user)
{
    struct task_pair pair = {0};
    struct loaded *service = NULL;
    int r = user->service_seq ? load_service(search->a, user->service_seq, &service)
                              : task_load(search->a, user->task_seq, &pair);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (pair.task ? policy_is_sole_standalone(
                        search->settings, service_tags_of_task(pair.task->n_tags, pair.task->tags))
                  : service && policy_is_sole_writer(search->settings, service->service)) {
        search->rival = apply_text(search->a, "the task %s", user->task_id);
        search->is_own = service && service->seq == search->service_seq;
    }
    return 0;
}

static int search_worker(struct search *search, uint64_t worker_seq)
{
    scope(volume_users_fini) struct volume_users users = {0};
    int r = volume_users_of_worker(search->a->txn, worker_seq, &users);

    for (const struct volume_user *user = volume_users_find(&users, search->volume);
         user && r == 0 && !search->rival; user = volume_users_next(&users, user))
        if (user->is_written && is_in_the_way(search, user, worker_seq))
            r = check_user(search, user);
    return err_up(r);
}

/* Outside the pool, each worker's copy has other files. */
static int search_copies(struct search *search, const Volume__Volume *volume)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(search->a->txn, &volume_copy_table, key_number(volume->seq));
    const Volume__Copy *copy;

    while (!search->rival && scan_next(&scan, &copy))
        if (!search->worker_seq || search->worker_seq == copy->worker_seq ||
            volume_is_pooled(volume))
            scan.error = search_worker(search, copy->worker_seq);
    return err_up(scan.error);
}

static int search_tasks(struct search *search)
{
    int r = 0;

    for (size_t i = 0; i < search->mounted->written_count && r >= 0 && !search->rival; i++) {
        scope(volume_record_free) Volume__Volume *volume = NULL;

        search->volume = search->mounted->names[i];
        r = table_volume_by_name(search->a->txn, search->cluster_seq, search->volume, &volume);
        if (r == 0)
            r = search_copies(search, volume);
    }
    return r < 0 ? err_up(r) : 0;
}

static const char *written_by_both(const struct mounted *own, const struct mounted *other)
{
    for (size_t i = 0; i < own->written_count; i++)
        for (size_t j = 0; j < other->written_count; j++)
            if (strcmp(own->names[i], other->names[j]) == 0)
                return own->names[i];
    return NULL;
}

static bool is_rival(const struct search *search, const State__Service *service)
{
    if (policy_is_untagged_daemon(service))
        return !search->is_daemon && service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE;
    return service->desired_count > 0 && policy_is_sole_writer(search->settings, service);
}

static int search_service(void *context, const State__Service *service)
{
    struct search *search = context;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    struct mounted mounted;
    int r;

    if (service->seq == search->service_seq || !is_rival(search, service))
        return WALK_CONTINUE;
    r = table_service_definition(search->a->txn, service, &definition);
    if (r < 0)
        return err_up(r);
    mounted_of(definition, &mounted);
    search->volume = written_by_both(search->mounted, &mounted);
    if (!search->volume)
        return WALK_CONTINUE;
    search->rival = apply_text(search->a, "the service %.64s", service->name);
    return WALK_STOP;
}

/* ---- requests */

static int refuse_rival(struct search *search, const char *kind)
{
    int r = table_services(search->a->txn, search->cluster_seq, 0, search_service, search);

    if (r == 0 && !search->rival)
        r = search_tasks(search);
    if (r < 0 || !search->rival)
        return err_up(r);
    return apply_refuse(search->a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                        "The volume %.128s can have one writer, and that is %s. Stop it first, or "
                        "mount the volume with readOnly. If both can write at once, give this %s "
                        "the tag " VOLUMES_TAG "=%s.",
                        search->volume, search->rival, kind, search->is_daemon ? "any" : "share");
}

bool writers_overlap(const Ecs__CreateServiceRequest *spec)
{
    const Ecs__DeploymentConfiguration *configuration =
        spec ? spec->deployment_configuration : NULL;

    return service_is_external(spec) || service_is_code_deploy(spec) ||
           (configuration && configuration->has_strategy &&
            configuration->strategy != ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING);
}

/* One service, with the number of tasks that it may get. */
struct claim {
    struct apply *a;
    const State__Settings *settings;
    const State__Service *service;
    uint32_t count;
    bool is_scaling;
    int outcome;
};

/* A compose file may share a service's named volumes, but never its anonymous ones. */
static int check_count(const struct claim *claim, const struct mounted *mounted)
{
    const struct service_tags tags = service_tags_of(claim->service->spec);
    const Command__ErrorCode code = claim->is_scaling
                                        ? COMMAND__ERROR_CODE__ERROR_VALIDATION
                                        : COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER;

    if (claim->count <= 1 || tags.members ||
        policy_of_service(claim->settings, claim->service) != VOLUMES_HOLD)
        return 0;
    for (size_t i = 0; i < mounted->written_count; i++)
        if (volume_name_is_anonymous(mounted->names[i]))
            return apply_refuse(claim->a, code,
                                "The service cannot have %u tasks, because the anonymous volume "
                                "%.128s belongs to one. In its compose file, mount a named volume "
                                "there, or set x-cais-stateless.",
                                claim->count, mounted->names[i]);
    if (!policy_is_sole_writer(claim->settings, claim->service))
        return 0;
    return apply_refuse(claim->a, code,
                        "The service cannot have %u tasks, because the volume %.128s can have one "
                        "writer. Set the tag " SHARE_TAG " if they can all write to it on one "
                        "worker, cais:members=on to give each its own, or " VOLUMES_TAG
                        "=prefer if they may start empty.",
                        claim->count, mounted->names[0]);
}

static int check_definition(const struct claim *claim, const State__TaskDefinition *definition)
{
    const State__Service *service = claim->service;
    struct apply *a = claim->a;
    struct mounted mounted;
    struct search search = {a,
                            claim->settings,
                            service->cluster_seq,
                            service->seq,
                            .mounted = &mounted,
                            .is_daemon = policy_is_untagged_daemon(service)};
    int r;

    mounted_of(definition, &mounted);
    r = mounted.written_count > 0 ? check_count(claim, &mounted) : 0;
    if (r != 0 || mounted.written_count == 0 || claim->is_scaling)
        return out_up(r);
    if (service_is_fargate(service->spec) && service_tags_of(service->spec).volumes != VOLUMES_ANY)
        return apply_refuse(
            a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
            "On Fargate a task may find the volume %.128s empty. Run the service on the cluster's "
            "own workers, or accept that with the tag " VOLUMES_TAG "=any.",
            mounted.names[0]);
    if (search.is_daemon)
        return out_up(refuse_rival(&search, "service"));
    if (!policy_is_sole_writer(claim->settings, service))
        return 0;
    if (writers_overlap(service->spec))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The volume %.128s can have one writer, so the service needs the ECS "
                            "deployment controller and the ROLLING strategy. If two revisions can "
                            "write at once, set the tag " SHARE_TAG ".",
                            mounted.names[0]);
    return claim->count == 0 ? 0 : out_up(refuse_rival(&search, "service"));
}

/* Deployments that are being replaced start no tasks, unless revisions overlap. */
static int check_deployment(void *context, const State__Deployment *deployment)
{
    struct claim *claim = context;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r;

    if (deployment->seq != claim->service->primary_deployment_seq &&
        !writers_overlap(claim->service->spec))
        return WALK_CONTINUE;
    r = table_task_definition(claim->a->txn, deployment->family, deployment->revision, &definition);
    if (r == 0)
        r = claim->outcome = check_definition(claim, definition);
    if (r < 0)
        return err_up(r);
    return claim->outcome ? WALK_STOP : WALK_CONTINUE;
}

static int check_claim(struct claim *claim, const State__TaskDefinition *definition)
{
    int r = apply_settings(claim->a, &claim->settings);

    if (r < 0 || settings_are_before(claim->settings, LEVEL_ONE_WRITER))
        return err_up(r);
    if (definition)
        return out_up(check_definition(claim, definition));
    r = table_deployments(claim->a->txn, claim->service->seq, check_deployment, claim);
    return r < 0 ? err_up(r) : claim->outcome;
}

int writers_check_service(struct apply *a, const State__Service *service,
                          const State__TaskDefinition *definition)
{
    struct claim claim = {a, .service = service, .count = service->desired_count};

    return out_up(check_claim(&claim, definition));
}

int writers_check_scaling(struct apply *a, const State__Service *service, uint32_t max_count)
{
    struct claim claim = {a, .service = service, .count = max_count, .is_scaling = true};

    return out_up(check_claim(&claim, NULL));
}

int writers_check_standalone(struct apply *a, const struct placing *placing, size_t count)
{
    const struct service_tags tags = service_tags_of_task(placing->tag_count, placing->tags);
    struct mounted mounted;
    struct search search = {a, .cluster_seq = placing->cluster_seq, .mounted = &mounted};
    int r = apply_settings(a, &search.settings);

    mounted_of(placing->definition, &mounted);
    if (r < 0 || mounted.written_count == 0 || !policy_is_sole_standalone(search.settings, tags))
        return err_up(r);
    if (count > 1)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The volume %.128s can have one writer. If %zu tasks can write at "
                            "once, give them the tag " SHARE_TAG ".",
                            mounted.names[0], count);
    return out_up(refuse_rival(&search, "task"));
}

/* ---- placements */

struct last_event {
    const char *message;
    bool is_same;
};

static int compare_last(void *context, const State__ServiceEvent *event)
{
    struct last_event *last = context;

    last->is_same = strcmp(event->message, last->message) == 0;
    return WALK_STOP;
}

/* The scheduler repeats the placement until it is accepted. */
static int report_wait(const struct search *search, struct loaded *service)
{
    struct last_event last = {
        .message = apply_text(
            search->a,
            "(service %.64s) waits for %s, which writes to the volume %.128s. If both can "
            "write at once, set the tag " SHARE_TAG ".",
            service->service->name, search->rival, search->volume)};
    int r = table_service_events(search->a->txn, service->seq, compare_last, &last);

    if (r == 0 && !last.is_same)
        r = service_add_event(search->a, service, "", last.message);
    return err_up(r);
}

int writers_check_placement(struct apply *a, struct loaded *service, const State__Task *task,
                            const struct mounted *mounted, const char **out_refusal)
{
    struct search search = {
        a, NULL, task->cluster_seq, task->service_seq, task->worker_seq, .mounted = mounted};
    int r = apply_settings(a, &search.settings);

    if (r == 0)
        r = search_tasks(&search);
    if (r < 0 || !search.rival)
        return err_up(r);
    *out_refusal = "VOLUME";
    return service && !search.is_own ? err_up(report_wait(&search, service)) : 0;
}
