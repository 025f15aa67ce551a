/* The records of a rollout: the service revision that it deploys, and the service deployment that
 * tracks its progress. */
#include <stdlib.h>

#include "proto/limits/ecs.h"
#include "server/api/ecs/connect/apply.h"
#include "server/api/ecs/connect/connect.h"
#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/tables.h"
#include "server/api/hooks.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/base/mem.h"

/* ---- service deployments */

/* Load the primary's service deployment or, during a rollback, that of the failed deployment.
 * Return TABLE_ABSENT if the service predates these records. */
static int load_record(struct apply *a, const State__Deployment *primary, struct loaded **out)
{
    uint64_t seq = primary->rolls_back_seq ? primary->rolls_back_seq : primary->seq;
    int r = load_service_deployment(a, primary->service_seq, seq, out);

    return r > 0 ? TABLE_ABSENT : err_up(r);
}

/* Like load_record(), but also return TABLE_ABSENT if the service deployment has ended. */
static int load_unfinished(struct apply *a, const State__Deployment *primary, struct loaded **out)
{
    int r = load_record(a, primary, out);

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    return (*out)->service_deployment->finished_ms != 0 ||
                   (*out)->service_deployment->stopped_ms != 0
               ? TABLE_ABSENT
               : 0;
}

/* A NULL `reason` keeps the existing one. */
static void set_course(struct apply *a, struct loaded *loaded, State__Course course,
                       const char *reason)
{
    State__ServiceDeployment *record = loaded->service_deployment;

    record->course = course;
    record->updated_ms = a->now_ms;
    if (reason)
        text_set(&record->reason, reason);
    loaded->changed = true;
}

int record_stop(struct apply *a, const State__Deployment *primary, const char *reason)
{
    struct loaded *loaded;
    int r = load_unfinished(a, primary, &loaded);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    set_course(a, loaded,
               primary->rolls_back_seq ? STATE__COURSE__COURSE_ROLLBACK_FAILED
                                       : STATE__COURSE__COURSE_STOPPED,
               reason);
    loaded->service_deployment->stopped_ms = a->now_ms;
    return 0;
}

int record_complete(struct apply *a, const State__Deployment *primary)
{
    struct loaded *loaded;
    int r = load_unfinished(a, primary, &loaded);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    set_course(a, loaded,
               primary->rolls_back_seq ? STATE__COURSE__COURSE_ROLLBACK_SUCCESSFUL
                                       : STATE__COURSE__COURSE_SUCCESSFUL,
               NULL);
    loaded->service_deployment->finished_ms = a->now_ms;
    return 0;
}

int record_rollback(struct apply *a, const State__Deployment *failed, const State__Deployment *back)
{
    State__ServiceDeployment *record;
    struct loaded *loaded;
    int r = load_record(a, failed, &loaded);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    record = loaded->service_deployment;
    set_course(a, loaded, STATE__COURSE__COURSE_ROLLBACK_IN_PROGRESS, failed->rollout_reason);
    state__revision_rollback__free_unpacked(record->rollback, NULL);
    record->rollback = mem_new(State__RevisionRollback);
    state__revision_rollback__init(record->rollback);
    record->rollback->reason = mem_string(failed->rollout_reason);
    record->rollback->started_ms = a->now_ms;
    record->rollback->deployment_seq = back->seq;
    record->rollback->deployment_id = mem_string(back->id);
    return err_up(code_deployment_roll_back(a, record));
}

int record_breaker(struct apply *a, const State__Deployment *primary, uint32_t threshold,
                   bool triggered)
{
    State__ServiceDeployment *record;
    struct loaded *loaded;
    int r = load_record(a, primary, &loaded);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    record = loaded->service_deployment;
    if (!record->breaker) {
        record->breaker = mem_new(State__Breaker);
        state__breaker__init(record->breaker);
    }
    record->breaker->failures = primary->breaker_failures;
    record->breaker->threshold = threshold;
    record->breaker->triggered = triggered;
    loaded->changed = true;
    return 0;
}

struct sources {
    uint64_t target_seq;
    State__SourceRevision **items;
    size_t count;
};

static int each_source(void *context, const State__Deployment *deployment)
{
    struct sources *sources = context;
    State__SourceRevision *source;

    if (deployment->seq == sources->target_seq ||
        deployment->running_count + deployment->pending_count == 0)
        return 0;
    source = mem_new(State__SourceRevision);
    state__source_revision__init(source);
    source->deployment_seq = deployment->seq;
    source->deployment_id = mem_string(deployment->id);
    sources->items = mem_resize(sources->items, sources->count + 1, sizeof *sources->items);
    sources->items[sources->count++] = source;
    return 0;
}

static void sources_fini(struct sources *sources)
{
    for (size_t i = 0; i < sources->count; i++)
        state__source_revision__free_unpacked(sources->items[i], NULL);
    free(sources->items);
}

int record_begin(struct apply *a, const State__Service *service,
                 const State__Deployment *deployment)
{
    struct sources sources = {.target_seq = deployment->seq};
    State__ServiceDeployment record = STATE__SERVICE_DEPLOYMENT__INIT;
    int r = table_deployments(a->txn, service->seq, each_source, &sources);

    record.service_seq = service->seq;
    record.deployment_seq = deployment->seq;
    record.deployment_id = deployment->id;
    record.course = STATE__COURSE__COURSE_IN_PROGRESS;
    record.created_ms = record.updated_ms = a->now_ms;
    record.sources = sources.items;
    record.n_sources = sources.count;
    record.configuration = service->spec ? service->spec->deployment_configuration : NULL;
    if (r == 0)
        r = table_put(a->txn, &service_deployment_table, &record);
    sources_fini(&sources);
    return err_up(r);
}

/* ---- service revisions, and the removal of old records */

int record_revision(struct apply *a, const State__Service *service,
                    const State__Deployment *deployment, Ecs__CreateTaskSetRequest *task_set)
{
    State__ServiceRevision revision = STATE__SERVICE_REVISION__INIT;
    scope(connect_free) State__Connect *connect = NULL;
    int r;

    revision.service_seq = service->seq;
    revision.deployment_seq = deployment->seq;
    revision.deployment_id = deployment->id;
    revision.family = deployment->family;
    revision.revision = deployment->revision;
    revision.created_ms = deployment->created_ms;
    revision.spec = service->spec;
    revision.task_set = task_set;
    r = connect_of_revision(a, &revision, &connect);
    revision.connect = connect;
    if (r >= 0)
        r = HOOKS_CALL(revision_creating, a, service, &revision);
    if (r >= 0)
        r = images_inherit(a, &revision);
    if (r >= 0)
        r = table_put(a->txn, &service_revision_table, &revision);
    for (size_t i = 0; i < revision.n_images; i++)
        message_free(&revision.images[i]->base);
    free(revision.images);
    return err_up(r);
}

static int prune_revisions(struct apply *a, const State__Service *service)
{
    scope(scan_fini) struct scan scan =
        scan_rollouts(a->txn, &service_revision_table, service->seq);
    State__ServiceRevision *revision;

    for (size_t seen = 1; scan_next(&scan, &revision); seen++) {
        struct loaded *deployment;
        int r;

        if (seen <= LIMIT_SERVICE_REVISIONS ||
            revision->deployment_seq == service->completed_deployment_seq)
            continue;
        r = load_deployment(a, service->seq, revision->deployment_seq, &deployment);
        scan.error = r > 0 ? table_del(a->txn, &service_revision_table, revision) : r;
    }
    return err_up(scan.error);
}

static int prune_records(struct apply *a, const State__Service *service)
{
    scope(scan_fini) struct scan scan =
        scan_rollouts(a->txn, &service_deployment_table, service->seq);
    State__ServiceDeployment *record;

    for (size_t seen = 1; scan_next(&scan, &record); seen++) {
        if (seen <= LIMIT_SERVICE_REVISIONS)
            continue;
        scan.error = code_deployment_delete(a, record);
        if (scan.error == 0)
            scan.error = table_del(a->txn, &service_deployment_table, record);
    }
    return err_up(scan.error);
}

int record_prune_old(struct apply *a, const State__Service *service)
{
    int r = prune_revisions(a, service);

    return err_up(r < 0 ? r : prune_records(a, service));
}
