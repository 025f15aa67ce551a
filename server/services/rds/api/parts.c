#include "server/services/rds/api/parts.h"

#include <inttypes.h>

#include "server/api/ec2/interfaces/vpc_choice.h"
#include "server/api/ecs/tables.h"
#include "server/base/text.h"
#include "server/migrations/state/agent_version.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/task/attributes.h"
#include "server/model/task/provider.h"
#include "server/model/task/task_phase.h"

enum {
    /* After so many failures in a row the status is "failed". The attempts continue. */
    FAILED_STARTS = 3,
    FAILED_STEPS = 5,
    CRASH_MS = 60000, /* A task that exits sooner has failed to start. */
    NEWEST_TASKS = 8, /* Only these are read, because a failing engine leaves thousands. */
};

const char *db_definition_variable(const State__TaskDefinition *definition, const char *name)
{
    const Ecs__ContainerDefinition *container;

    if (!definition || !definition->spec)
        return NULL;
    container = definition->spec->container_definitions[0];
    for (size_t i = 0; i < container->n_environment; i++)
        if (text_equals(container->environment[i]->name, name))
            return container->environment[i]->value;
    return NULL;
}

bool db_definition_is_current(const Database__Instance *instance,
                              const State__TaskDefinition *definition)
{
    scope(text_free) char *generation = mem_format("%" PRIu64, instance->generation);

    return definition && text_equals(definition->family, instance->part_name) &&
           text_equals(db_definition_variable(definition, DB_GENERATION), generation);
}

static bool has_crashed(const State__TaskStatus *status)
{
    return status->stop_code == STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED &&
           status->stopped_ms < status->started_ms + CRASH_MS;
}

static int visit_task(struct txn *txn, uint64_t seq, struct db_parts *parts)
{
    scope(task_record_free) State__Task *task = NULL;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    int r = table_task(txn, seq, &task);

    if (r == 0)
        r = table_task_status(txn, seq, &status);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    parts->has_run |= status->started_ms != 0;
    if (!parts->deployment || task->deployment_seq != parts->deployment->seq)
        return 0;
    if (!task_is_wanted(status)) {
        parts->crash_count = has_crashed(status) ? parts->crash_count + 1 : 0;
        free(parts->stop_reason);
        parts->stop_reason = mem_string(status->stopped_reason);
    } else if (!parts->task) {
        parts->task = steal(task);
        parts->status = steal(status);
    }
    return 0;
}

static int push_seq(void *context, struct txn *txn, uint64_t seq)
{
    uint64_t *newest = context;

    (void)txn;
    memmove(newest, newest + 1, (NEWEST_TASKS - 1) * sizeof *newest);
    newest[NEWEST_TASKS - 1] = seq;
    return WALK_CONTINUE;
}

static int read_tasks(struct txn *txn, struct db_parts *parts)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    uint64_t newest[NEWEST_TASKS] = {0};
    int r = table_tasks_of_service(txn, parts->service->seq, 0, push_seq, newest);

    for (size_t i = 0; i < NEWEST_TASKS && r == 0; i++)
        r = newest[i] ? visit_task(txn, newest[i], parts) : 0;
    if (r < 0 || !parts->task)
        return err_up(r);
    r = table_worker(txn, parts->task->worker_seq, &parts->worker);
    if (r == 0)
        r = table_worker_usage(txn, parts->task->worker_seq, &usage);
    parts->is_healthy = r == 0 && usage->connected &&
                        task_phase(parts->status) == TASK_PHASE_RUNNING &&
                        parts->status->health == STATE__HEALTH_STATE__HEALTH_HEALTHY;
    return r < 0 ? err_up(r) : 0;
}

/* Replace the task with the primary's. */
static void select_primary(struct db_parts *parts)
{
    int number = db_replicas_primary(&parts->replicas);
    const struct channel_member *primary =
        number == DB_NO_MEMBER ? NULL : &parts->replicas.tasks[number];

    task_record_free(steal(parts->task));
    task_status_record_free(steal(parts->status));
    worker_record_free(steal(parts->worker));
    if (!primary || !primary->task)
        return;
    parts->task = (State__Task *)message_copy(&primary->task->base);
    parts->status = (State__TaskStatus *)message_copy(&primary->status->base);
    parts->worker = (State__Worker *)message_copy(&primary->worker->base);
}

/* A transition does not wait for a lost member that it has nothing to change on. */
static int read_members(struct txn *txn, const Database__Instance *instance, struct db_parts *parts)
{
    const struct db_replicas *replicas = &parts->replicas;
    bool is_settled = parts->deployment && !db_awaits_failover(instance);
    int r = db_replicas_read(txn, instance, &parts->replicas);

    if (r < 0)
        return err_up(r);
    select_primary(parts);
    parts->is_healthy = db_election_outage(&replicas->election, replicas->members) == DB_SERVES;
    parts->has_all_members = parts->is_healthy && parts->deployment;
    db_each_member (number) {
        const State__TaskStatus *status = replicas->tasks[number].status;
        bool works = db_election_relies_on(&replicas->election, replicas->members, number);
        bool is_current = status && !replicas->members[number].is_outdated;

        parts->has_all_members &= is_current && works;
        is_settled &= is_current && (works || task_is_silent(status));
    }
    parts->is_changing = *instance->transition && !is_settled;
    return 0;
}

int db_parts_read(struct txn *txn, const Database__Instance *instance, struct db_parts *out)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = table_cluster_by_name(txn, instance->cluster, &out->cluster);

    if (r == 0)
        r = table_service_by_name(txn, out->cluster->seq, instance->part_name, &out->service);
    if (r == 0 && out->service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        service_record_free(steal(out->service));
    if (out->service)
        r = table_service_definition(txn, out->service, &definition);
    if (out->service && db_definition_is_current(instance, definition))
        r = table_deployment(txn, out->service->seq, out->service->primary_deployment_seq,
                             &out->deployment);
    if (out->service && r >= 0)
        r = read_tasks(txn, out);
    if (db_has_members(instance) && r >= 0)
        r = read_members(txn, instance, out);
    return r < 0 ? err_up(r) : 0;
}

void db_parts_fini(struct db_parts *parts)
{
    cluster_record_free(parts->cluster);
    service_record_free(parts->service);
    deployment_record_free(parts->deployment);
    task_record_free(parts->task);
    task_status_record_free(parts->status);
    worker_record_free(parts->worker);
    free(parts->stop_reason);
    db_replicas_fini(&parts->replicas);
}

int db_service_instance(struct txn *txn, const State__Service *service, Database__Instance **out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &db_instances.table);
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    const Database__Instance *instance;
    int r = table_cluster(txn, service->cluster_seq, &cluster);

    while (r == 0 && !*out && scan_next(&scan, &instance))
        if (text_equals(instance->part_name, service->name) &&
            text_equals(instance->cluster, cluster->name))
            *out = scan_take(&scan);
    return err_up(r < 0 ? r : scan.error);
}

const char *db_status(const Database__Instance *instance, const struct db_parts *parts)
{
    if (instance->phase > DB_PHASE(SERVE))
        return instance->restored ? "creating" : "deleting";
    if (db_is_available(instance, parts))
        return "available";
    if (!parts->is_healthy &&
        (instance->problem_count >= FAILED_STEPS || parts->crash_count >= FAILED_STARTS ||
         (parts->deployment && parts->deployment->consecutive_failures >= FAILED_STARTS)))
        return "failed";
    return *instance->transition ? instance->transition : "starting";
}

/* ---- zones */

bool db_worker_can_take_over(const State__Worker *worker, const char *file_system)
{
    char attribute[EFS_ATTRIBUTE_BYTES];

    efs_attribute(efs_id_is_pooled(file_system) ? EFS_POOL : file_system, NULL, attribute);
    return agent_is_stateful(worker->version) &&
           (attribute_find(worker, attribute) || attribute_find(worker, EFS_ANY_ATTRIBUTE));
}

struct zone_search {
    const char *file_system; /* NULL: the worker is for a member. */
    char *zones[DB_MEMBERS]; /* Those that were found, or that are excluded. */
    size_t count, wanted;
    const struct vpc_choice *vpc;
    const char *attribute; /* Of a worker for a member. */
};

static bool is_suitable(const struct zone_search *search, const State__Worker *worker)
{
    if (worker->status != STATE__WORKER_STATUS__WORKER_ACTIVE ||
        provider_is_fargate(worker->capacity_provider) ||
        text_in_array(worker->zone, search->zones, search->count) ||
        !vpc_choice_subnet(search->vpc, worker->zone))
        return false;
    return search->file_system ? db_worker_can_take_over(worker, search->file_system)
                               : attribute_find(worker, search->attribute) != NULL;
}

static int visit_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct zone_search *search = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    if (usage->connected && is_suitable(search, worker))
        search->zones[search->count++] = mem_string(worker->zone);
    return search->count < search->wanted ? WALK_CONTINUE : WALK_STOP;
}

/* The caller frees the zones that are added, also after a failure. */
static int search_zones(struct txn *txn, const Database__Instance *instance,
                        struct zone_search *search)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(vpc_choice_fini) struct vpc_choice vpc = {0};
    int r = vpc_choice_read(txn, db_vpc_names(instance), &vpc);

    search->vpc = &vpc;
    if (r == 0)
        r = table_cluster_by_name(txn, instance->cluster, &cluster);
    if (r == 0)
        r = table_workers(txn, cluster->seq, 0, visit_worker, search);
    search->vpc = NULL;
    return r < 0 ? err_up(r) : 0;
}

int db_find_zone(struct txn *txn, const Database__Instance *instance, const char *except,
                 char **out_zone)
{
    size_t first = except ? 1 : 0;
    struct zone_search search = {
        instance->file_system, {(char *)except}, first, .wanted = first + 1};
    int r = search_zones(txn, instance, &search);

    *out_zone = search.zones[first];
    return err_up(r);
}

int db_count_member_zones(struct txn *txn, const Database__Instance *instance,
                          const char *attribute, size_t *out)
{
    struct zone_search search = {.wanted = DB_MEMBERS, .attribute = attribute};
    int r = search_zones(txn, instance, &search);

    for (size_t i = 0; i < search.count; i++)
        free(search.zones[i]);
    *out = search.count;
    return err_up(r);
}
