/*
 * CreateTaskSet, UpdateTaskSet, DeleteTaskSet, UpdateServicePrimaryTaskSet.
 *
 * A task set is a deployment with its own share of the service's tasks. An external controller
 * creates, scales and deletes task sets; which one is primary has no effect on their tasks. A
 * deleted task set remains, draining, until the scheduler reports that it has no tasks left.
 */
#include <errno.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/api/ec2/interfaces/task_attachment.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/capacity_strategy.h"
#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/ebs.h"
#include "server/api/ecs/service/load_balancers.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/service/writers.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/model/arn/arn.h"

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
}

/* ---- finding the service and its task set */

/* Load an ACTIVE service that uses task sets. */
static int find_owner(struct apply *a, const char *cluster_text, const char *service_text,
                      struct loaded **out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = find_cluster(a, cluster_text, &cluster);

    if (r == 0)
        r = find_service(a, cluster->seq, service_text, out);
    if (r != 0)
        return out_up(r);
    if ((*out)->service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_ACTIVE,
                            "Service was not ACTIVE.");
    if (!service_is_external((*out)->service->spec))
        return invalid(a, "Amazon ECS only supports task set management on services configured to "
                          "use external deployment controllers.");
    return 0;
}

struct search {
    const char *id;
    uint64_t found_seq; /* 0 if not found. */
};

static int each_set(void *context, const State__Deployment *set)
{
    struct search *search = context;

    if (strcmp(set->id, search->id) != 0)
        return 0;
    search->found_seq = set->seq;
    return 1;
}

static int find_set(struct apply *a, const State__Service *service, const char *text,
                    struct loaded **out)
{
    scope(text_free) char *id = NULL;
    struct search search = {0};
    int r;

    if (!text || arn_parse_task_set(text, &id) == ARN_MALFORMED)
        return invalid(a, "Invalid task set identifier.");
    search.id = id;
    r = table_deployments(a->txn, service->seq, each_set, &search);
    if (r == 0)
        r = load_deployment(a, service->seq, search.found_seq, out);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_TASK_SET_NOT_FOUND,
                            "Unable to find task set with id %s on service %s.", id, service->name);
    return err_up(r);
}

/* ---- the result, and a task set's scale */

static int result_set(struct apply *a, const State__Service *service, const char *id)
{
    a->result->seq = service->seq;
    a->result->cluster_seq = service->cluster_seq;
    apply_result_name(a, id);
    return 0;
}

/* Make the scheduler evaluate the service again. */
static void reschedule(struct loaded *service)
{
    service->service->steady = false;
    service->changed = true;
}

static int check_scale(struct apply *a, const Ecs__Scale *scale)
{
    if (scale && scale->has_value && !(scale->value >= 0 && scale->value <= 100))
        return invalid(a, "Scale value must be between 0 and 100.");
    return 0;
}

/* Set a task set's share. A NULL `scale`, or one without a value, means 0. */
static void scale_to(struct apply *a, State__Deployment *set, const Ecs__Scale *scale)
{
    double percent = scale && scale->has_value ? scale->value : 0;
    set->scale_permyriad = (uint32_t)(percent * 100 + 0.5);
    set->scale_percent = apply_is_before(a, LEVEL_EXACT_SCALE) ? 0 : percent;
}

/* ---- CreateTaskSet */

struct sets {
    struct apply *a;
    const Ecs__CreateTaskSetRequest *request;
    size_t count;
    char *same_id; /* Id of a task set that an identical request with this client token created. */
    bool differs;  /* The client token was used with a different request. */
};

static int check_client_token_reuse(struct sets *sets, const State__Deployment *set)
{
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    int r = table_service_revision(sets->a->txn, set->service_seq, set->seq, &revision);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (!revision->task_set || !revision->task_set->client_token ||
        strcmp(revision->task_set->client_token, sets->request->client_token) != 0)
        return 0;
    if (message_equals(&revision->task_set->base, &sets->request->base))
        text_set(&sets->same_id, set->id);
    else
        sets->differs = true;
    return 0;
}

static int count_set(void *context, const State__Deployment *set)
{
    struct sets *sets = context;

    sets->count++;
    return sets->request->client_token ? err_up(check_client_token_reuse(sets, set)) : 0;
}

/* Check that another task set is allowed. If an identical request already created one, respond with
 * that one. */
static int check_others(struct apply *a, const State__Service *service,
                        const Ecs__CreateTaskSetRequest *request)
{
    struct sets sets = {.a = a, .request = request, .same_id = NULL};
    int r = table_deployments(a->txn, service->seq, count_set, &sets);

    if (r == 0 && sets.same_id) {
        result_set(a, service, sets.same_id);
        r = APPLY_ANSWERED;
    } else if (r == 0 && sets.differs) {
        r = invalid(a, "Creation of task set was not idempotent.");
    } else if (r == 0 && sets.count >= LIMIT_TASK_SETS) {
        r = apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                         "%zu deployments exist on the service. Unable to create new TaskSet since "
                         "this exceeds the maximum limit.",
                         sets.count);
    }
    text_free(sets.same_id);
    return out_up(r);
}

static int add_set(struct apply *a, struct loaded *service, const Command__CreateTaskSet *body,
                   const State__TaskDefinition *definition)
{
    State__Deployment set = STATE__DEPLOYMENT__INIT;
    int r = apply_next_seq(a, COUNTER_DEPLOYMENT, &set.seq);

    if (r < 0)
        return err_up(r);
    set.service_seq = service->seq;
    set.id = body->deployment_id;
    set.family = definition->family;
    set.revision = definition->revision;
    set.created_ms = a->now_ms;
    set.updated_ms = a->now_ms;
    set.task_set = true;
    scale_to(a, &set, body->request->scale);
    r = table_put_deployment(a->txn, &set);
    if (r == 0)
        r = record_revision(a, service->service, &set, body->request);
    if (r == 0)
        r = attachment_report_revision(a, service, set.seq);
    if (r < 0)
        return err_up(r);
    reschedule(service);
    return result_set(a, service->service, set.id);
}

int apply_create_task_set(struct apply *a, const void *message)
{
    const Command__CreateTaskSet *body = message;
    const Ecs__CreateTaskSetRequest *request = body->request;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(text_free) char *id = NULL;
    struct loaded *service;
    int r;

    if (!request)
        return invalid(a, "The request is missing.");
    if (arn_parse_task_set(body->deployment_id, &id) == ARN_MALFORMED)
        return invalid(a, "Invalid deployment id.");
    r = check_scale(a, request->scale);
    if (r == 0)
        r = find_owner(a, request->cluster, request->service, &service);
    if (r == 0)
        r = check_others(a, service->service, request);
    if (r == 0)
        r = find_definition(a, request->task_definition, &definition);
    if (r == 0)
        r = network_check_definition(a, request->network_configuration, definition);
    if (r == 0)
        r = ebs_check_definition(a, NULL, definition);
    if (r == 0)
        r = load_balancers_check(
            a, (struct load_balancers){request->n_load_balancers, request->load_balancers},
            definition);
    if (r == 0)
        r = writers_check_service(a, service->service, definition);
    if (r == 0)
        r = add_set(a, service, body, definition);
    return out_up(r);
}

/* ---- UpdateTaskSet */

static void set_scale(struct apply *a, struct loaded *set, const Ecs__Scale *scale)
{
    set->deployment->updated_ms = a->now_ms;
    set->changed = true;
    scale_to(a, set->deployment, scale);
}

int apply_update_task_set(struct apply *a, const void *message)
{
    const Command__UpdateTaskSet *body = message;
    const Ecs__UpdateTaskSetRequest *request = body->request;
    struct loaded *service, *set;
    int r;

    if (!request)
        return invalid(a, "The request is missing.");
    r = check_scale(a, request->scale);
    if (r == 0)
        r = find_owner(a, request->cluster, request->service, &service);
    if (r == 0)
        r = find_set(a, service->service, request->task_set, &set);
    if (r == 0 && set->deployment->draining)
        r = invalid(a, "The task set is DRAINING.");
    if (r != 0)
        return out_up(r);
    set_scale(a, set, request->scale);
    reschedule(service);
    return result_set(a, service->service, set->deployment->id);
}

/* ---- DeleteTaskSet */

static int check_delete(struct apply *a, const State__Service *service,
                        const State__Deployment *set)
{
    if (set->seq == service->primary_deployment_seq)
        return invalid(a, "The primary task set cannot be deleted without force.");
    if (set->scale_permyriad > 0)
        return invalid(a, "The task set cannot be deleted while it is scaled above 0.");
    return 0;
}

/* A DRAINING task set is already being deleted and gets the same response. */
int apply_delete_task_set(struct apply *a, const void *message)
{
    const Command__DeleteTaskSet *body = message;
    const Ecs__DeleteTaskSetRequest *request = body->request;
    struct loaded *service, *set;
    int r;

    if (!request)
        return invalid(a, "The request is missing.");
    r = find_owner(a, request->cluster, request->service, &service);
    if (r == 0)
        r = find_set(a, service->service, request->task_set, &set);
    if (r == 0 && !(request->has_force && request->force))
        r = check_delete(a, service->service, set->deployment);
    if (r != 0)
        return out_up(r);
    if (!set->deployment->draining) {
        set->deployment->draining = true;
        set_scale(a, set, NULL);
        if (r < 0)
            return err_up(r);
        if (service->service->primary_deployment_seq == set->seq)
            service->service->primary_deployment_seq = 0;
        reschedule(service);
    }
    return result_set(a, service->service, set->deployment->id);
}

/* ---- UpdateServicePrimaryTaskSet */

int apply_update_service_primary_task_set(struct apply *a, const void *message)
{
    const Command__UpdateServicePrimaryTaskSet *body = message;
    const Ecs__UpdateServicePrimaryTaskSetRequest *request = body->request;
    struct loaded *service, *set;
    int r;

    if (!request)
        return invalid(a, "The request is missing.");
    r = find_owner(a, request->cluster, request->service, &service);
    if (r == 0)
        r = find_set(a, service->service, request->primary_task_set, &set);
    if (r == 0 && set->deployment->draining)
        r = invalid(a, "The task set is DRAINING.");
    if (r != 0)
        return out_up(r);
    set->deployment->updated_ms = a->now_ms;
    set->changed = true;
    service->service->primary_deployment_seq = set->seq;
    service->changed = true;
    return result_set(a, service->service, set->deployment->id);
}

/* ---- removing a drained task set */

int task_set_remove_if_drained(struct apply *a, const State__Service *service, uint64_t seq)
{
    const State__Deployment *set;
    struct loaded *loaded;
    int r = load_deployment(a, service->seq, seq, &loaded);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    set = loaded->deployment;
    if (!set->draining || set->running_count + set->pending_count + set->stopping_count > 0)
        return 0;
    r = table_del_at(a->txn, &ecs_deployment_table, key_numbers(service->seq, seq));
    if (r == 0)
        r = table_del_at(a->txn, &service_revision_table, key_numbers(service->seq, seq));
    apply_changed(a, CHANGE_SERVICE, service->seq);
    return err_up(r);
}
