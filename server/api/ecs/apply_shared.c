#include "server/api/ecs/apply_shared.h"

#include "server/model/arn/arn.h"

int find_cluster(struct apply *a, const char *text, State__Cluster **out)
{
    scope(text_free) char *name = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = arn_parse_cluster(text, &name);

    if (r == 0)
        r = table_cluster_by_name(a->txn, name, &cluster);
    if (r < 0)
        return err_up(r);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND, "Cluster not found.");
    if (cluster->status != STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND,
                            "The referenced cluster was inactive.");
    *out = steal(cluster);
    return 0;
}

int find_service(struct apply *a, uint64_t cluster_seq, const char *text, struct loaded **out)
{
    scope(text_free) char *name = NULL;
    State__Service *service;
    uint64_t seq;
    int r = text ? arn_parse_member(text, "service", &name) : ARN_MALFORMED;

    if (r == 0)
        r = table_service_by_name(a->txn, cluster_seq, name, &service);
    if (r < 0)
        return err_up(r);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND, "Service not found.");
    seq = service->seq;
    state__service__free_unpacked(service, NULL);
    return err_up(load_service(a, seq, out));
}

int find_instance(struct apply *a, uint64_t cluster_seq, const char *text, struct loaded **out)
{
    scope(text_free) char *id = NULL;
    uint64_t seq;
    int r = text ? arn_parse_member(text, "container-instance", &id) : ARN_MALFORMED;

    if (r == 0)
        r = table_worker_seq(a->txn, id, &seq);
    if (r == 0)
        r = load_worker(a, seq, out);
    if (r < 0)
        return err_up(r);
    return r == 0 && (*out)->worker->cluster_seq == cluster_seq ? 0 : TABLE_ABSENT;
}

/* Revision 0 means the newest ACTIVE one. */
int find_revision(struct apply *a, const char *family, uint32_t revision,
                  State__TaskDefinition **out)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = revision ? table_task_definition(a->txn, family, revision, &definition)
                     : table_task_definition_newest(a->txn, family, &definition);

    if (r < 0)
        return err_up(r);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLIENT, "TaskDefinition not found.");
    if (!definition->active)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLIENT, "TaskDefinition is inactive");
    *out = steal(definition);
    return 0;
}

int find_definition(struct apply *a, const char *text, State__TaskDefinition **out)
{
    scope(text_free) char *family = NULL;
    uint32_t revision = 0;
    int r = text ? arn_parse_task_definition(text, &family, &revision) : ARN_MALFORMED;

    if (r == ARN_MALFORMED)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLIENT, "TaskDefinition not found.");
    if (r < 0)
        return err_up(r);
    return out_up(find_revision(a, family, revision, out));
}

void apply_result_task(struct apply *a, const char *task_id)
{
    Command__CommandResult *result = a->result;

    result->task_ids = mem_resize(result->task_ids, result->n_task_ids + 1, sizeof(char *));
    result->task_ids[result->n_task_ids++] = mem_string(task_id);
}

void apply_result_failure(struct apply *a, const char *arn, const char *reason, const char *detail)
{
    Command__CommandResult *result = a->result;
    Ecs__Failure *failure = mem_new(Ecs__Failure);

    ecs__failure__init(failure);
    failure->arn = mem_string(arn);
    failure->reason = mem_string(reason);
    failure->detail = mem_string(detail);
    result->failures =
        mem_resize(result->failures, result->n_failures + 1, sizeof *result->failures);
    result->failures[result->n_failures++] = failure;
}
