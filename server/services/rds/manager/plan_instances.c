/* The steps of DB instances. Each planner here returns 0 if it has nothing to do, or DB_PLANNED. */
#include "server/base/text.h"

#include "server/api/cloudmap/names.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/ecs/tables.h"
#include "server/api/secretsmanager/tables.h"
#include "server/api/volumes/sites.h"
#include "server/migrations/state/levels.h"
#include "server/model/task/cluster_policies.h"
#include "server/model/task/service_tags.h"
#include "server/services/rds/api/certificate.h"
#include "server/services/rds/api/engines.h"
#include "server/services/rds/manager/plan.h"
#include <sys/param.h>

#define ZONE "attribute:ecs.availability-zone"

enum {
    FAILOVER_MS = 90000, /* If no other zone has room by then, the old one is allowed again. */
    RETRY_MS = 250,      /* After a problem. It doubles with each one. */
    RETRY_DOUBLINGS = 8,
};

/* An instance and its parts. Missing ones are NULL. */
struct subject {
    struct db_plan *plan;
    const Database__Instance *instance;
    struct db_parts parts;
    State__Namespace *domain;
    State__Registry *registry;
    Volume__Volume *volume;
    struct db_source source;
};

static int subject_read(struct subject *s)
{
    struct txn *txn = s->plan->txn;
    int r = db_parts_read(txn, s->instance, &s->parts);

    if (r == 0)
        r = db_volume_read(txn, s->instance, &s->parts, &s->volume);
    if (r == 0)
        r = db_source_read(txn, s->instance, &s->parts, &s->source);
    if (r == 0)
        r = table_namespace_by_name(txn, DB_DOMAIN, &s->domain);
    if (r == 0)
        r = table_registry_by_name(txn, s->domain->seq, s->instance->name, &s->registry);
    return r < 0 ? err_up(r) : 0;
}

static void subject_fini_scoped(struct subject *s)
{
    db_parts_fini(&s->parts);
    namespace_record_free(s->domain);
    registry_record_free(s->registry);
    volume_record_free(s->volume);
    db_source_fini(&s->source);
}

static ProtobufCMessage *advance_new(const Database__Instance *instance, Database__Event event,
                                     const char *problem)
{
    Database__AdvanceInstance advance = DATABASE__ADVANCE_INSTANCE__INIT;

    advance.name = instance->name;
    advance.id = instance->id;
    advance.generation = instance->generation;
    advance.event = event;
    advance.problem = (char *)problem;
    return message_copy(&advance.base);
}

static int report_ready(struct subject *s)
{
    return db_plan_add(s->plan, advance_new(s->instance, DB_EVENT(READY), ""));
}

static int report_problem(struct subject *s, const char *problem)
{
    return db_plan_add(s->plan, advance_new(s->instance, DB_EVENT(PROBLEM), problem));
}

/* ---- the secrets and the DNS name */

static int generate_password(struct subject *s)
{
    scope(text_free) char *name = db_secret_name(s->instance), *password = NULL, *value = NULL;
    scope(secret_record_free) State__Secret *secret = NULL;
    int r = table_get(s->plan->txn, &secret_table, key_text(name), &secret);

    if (r != 0 || secret_version(secret, s->instance->password_version, ""))
        return r < 0 ? err_up(r) : 0;
    r = db_random_password(&password);
    if (r < 0)
        return err_up(r);
    value = db_secret_value(s->instance, password);
    return DB_REQUEST(s->plan, secrets__put_secret_value, "{ss ss ss}", "SecretId", name,
                      "SecretString", value, "ClientRequestToken", s->instance->password_version);
}

static int create_members_password(struct subject *s)
{
    scope(text_free) char *name = db_members_secret_name(s->instance), *password = NULL;
    int r =
        db_has_members(s->instance) ? table_has(s->plan->txn, &secret_table, key_text(name)) : 0;

    if (r != TABLE_ABSENT)
        return err_up(r);
    r = db_random_password(&password);
    if (r < 0)
        return err_up(r);
    return DB_REQUEST(s->plan, secrets__create_secret, "{ss ss+ ss}", "Name", name, "Description",
                      "Replication within DB instance ", s->instance->name, "SecretString",
                      password);
}

static int delete_secret(struct subject *s, char *name_of(const Database__Instance *instance))
{
    scope(text_free) char *name = name_of(s->instance);
    int r = table_has(s->plan->txn, &secret_table, key_text(name));

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    return DB_REQUEST(s->plan, secrets__delete_secret, "{ss sb}", "SecretId", name,
                      "ForceDeleteWithoutRecovery", true);
}

static int delete_secrets(struct subject *s)
{
    int r = delete_secret(s, db_members_secret_name);

    return r != 0 ? r : delete_secret(s, db_certificate_secret_name);
}

static bool owns_name(const struct subject *s)
{
    return s->registry && text_equals(s->registry->creator_request_id, s->instance->id);
}

/* Negative answers have a TTL of one second too, because a failover causes some. */
static int create_name(struct subject *s)
{
    scope(text_free) char *id = NULL;

    if (!s->domain)
        return DB_REQUEST(s->plan, discovery__create_private_dns_namespace,
                          "{ss ss ss s{s{s{si}}}}", "Name", DB_DOMAIN, "Vpc", "any",
                          "CreatorRequestId", DB_DOMAIN, "Properties", "DnsProperties", "SOA",
                          "TTL", 1);
    if (!text_equals(s->domain->creator_request_id, DB_DOMAIN))
        return report_problem(s, "RDS needs the Cloud Map namespace " DB_DOMAIN " for itself.");
    if (owns_name(s))
        return 0;
    id = discovery_id(DISCOVERY_NAMESPACE, s->domain->seq);
    return DB_REQUEST(s->plan, discovery__create_service, "{ss ss ss s{s[{ss si}]}}", "Name",
                      s->instance->name, "NamespaceId", id, "CreatorRequestId", s->instance->id,
                      "DnsConfig", "DnsRecords", "Type", "A", "TTL", 1);
}

static int delete_name(struct subject *s)
{
    scope(text_free) char *id = NULL;

    if (s->instance->restored) /* It is being rebuilt. */
        return 0;
    if (owns_name(s)) {
        id = discovery_id(DISCOVERY_SERVICE, s->registry->seq);
        return DB_REQUEST(s->plan, discovery__delete_service, "{ss}", "Id", id);
    }
    if (!s->domain || s->domain->service_count > 0 ||
        !text_equals(s->domain->creator_request_id, DB_DOMAIN))
        return 0;
    id = discovery_id(DISCOVERY_NAMESPACE, s->domain->seq);
    return DB_REQUEST(s->plan, discovery__delete_namespace, "{ss}", "Id", id);
}

/* ---- task definitions */

static int add_definition(struct subject *s, const char *program)
{
    int r = db_runs_engine(s->instance) ? db_plan_certificate(s->plan, s->instance) : 0;

    if (r != 0)
        return r;
    return db_plan_add_json(s->plan, &ecs__register_task_definition_request__descriptor,
                            db_definition(s->plan->settings, s->instance, program));
}

static int register_definition(struct subject *s)
{
    scope(task_definition_record_free) State__TaskDefinition *newest = NULL;
    int r = table_task_definition_newest(s->plan->txn, s->instance->part_name, &newest);

    if (r < 0 || db_definition_is_current(s->instance, newest))
        return err_up(r);
    return add_definition(s, NULL);
}

static int delete_old_definitions(struct subject *s)
{
    const char *family = s->instance->part_name;
    scope(scan_fini) struct scan scan =
        scan_prefix(s->plan->txn, &task_definition_table, key_under(family));
    const State__TaskDefinition *old;

    while (scan_next(&scan, &old)) {
        if (old->delete_requested_ms != 0 || db_definition_is_current(s->instance, old))
            continue;
        if (old->active)
            return DB_REQUEST(s->plan, ecs__deregister_task_definition, "{so}", "taskDefinition",
                              json_sprintf("%s:%u", family, old->revision));
        return DB_REQUEST(s->plan, ecs__delete_task_definitions, "{s[o]}", "taskDefinitions",
                          json_sprintf("%s:%u", family, old->revision));
    }
    return err_up(scan.error);
}

/* ---- the service */

static int task_count_of(const Database__Instance *instance)
{
    return db_has_members(instance) ? DB_MEMBERS : 1;
}

/* An instance on a shared file system needs its volume only while it copies data from there. */
static bool is_held(const Database__Instance *instance)
{
    return !*instance->file_system ||
           (instance->phase == DB_PHASE(CREATE) && instance->origin != DB_ORIGIN(NEW));
}

static char *constraint_of(const struct subject *s)
{
    const Database__Instance *instance = s->instance;

    if (s->source.worker)
        return mem_format("ec2InstanceId == %s", s->source.worker);
    if (instance->spec->availability_zone)
        return mem_format(ZONE " == %s", instance->spec->availability_zone);
    if (*instance->avoided_zone && *instance->transition && !s->parts.task &&
        s->plan->now_ms < instance->generation_ms + FAILOVER_MS)
        return mem_format(ZONE " != %s", instance->avoided_zone);
    return mem_string(ZONE " exists");
}

static json_t *list_of(char *const *texts, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, json_string(texts[i]));
    return list;
}

/* Return the members that CreateService and UpdateService share. */
static json_t *service_of(const struct subject *s, const char *name_member, const char *constraint)
{
    const Database__Instance *instance = s->instance;
    const Rds__CreateDBInstanceRequest *spec = instance->spec;
    json_t *network =
        json_pack("{s{so so}}", "awsvpcConfiguration", "subnets",
                  list_of(instance->subnets, instance->n_subnets), "securityGroups",
                  list_of(spec->vpc_security_group_ids, spec->n_vpc_security_group_ids));
    json_t *constraints = json_pack("[{ss ss}]", "type", "memberOf", "expression", constraint);

    if (db_has_members(instance))
        json_array_append_new(constraints, json_pack("{ss}", "type", "distinctInstance"));
    return json_pack("{ss ss ss si so so}", "cluster", instance->cluster, name_member,
                     instance->part_name, "taskDefinition", instance->part_name, "desiredCount",
                     task_count_of(instance), "networkConfiguration", network,
                     "placementConstraints", constraints);
}

static void add_tag(json_t *tags, const char *key, bool is_on)
{
    if (is_on)
        json_array_append_new(tags, json_pack("{ss ss}", "key", key, "value", "on"));
}

/* On a shared file system, a failover waits for the lease. */
static json_t *aws_lease_tag(uint32_t failover_ms)
{
    enum { MIN_S = 5 }; /* A shorter one might not outlast the election of a leader. */

    return json_pack("{ss so}", "key", "cais:lease", "value",
                     json_sprintf("%u", MAX(failover_ms / 1000, MIN_S)));
}

static int create_service(struct subject *s, const char *constraint)
{
    const uint32_t failover_ms = cluster_policies_of(s->plan->settings).failover_ms;
    scope(text_free) char *registry =
        discovery_arn(s->plan->settings, DISCOVERY_SERVICE, s->registry->seq);
    json_t *request = service_of(s, "serviceName", constraint);
    json_t *tags = json_pack("[{ss ss}]", "key", "cais:volumes", "value",
                             is_held(s->instance) ? "hold" : "any");

    add_tag(tags, "cais:exclusive", *s->instance->file_system);
    if (*s->instance->file_system && failover_ms)
        json_array_append_new(tags, aws_lease_tag(failover_ms));
    add_tag(tags, "cais:members", db_is_replicated(s->instance));
    add_tag(tags, "cais:virtual-address", db_has_members(s->instance));
    json_object_set_new(request, "tags", tags);
    json_object_set_new(request, "launchType", json_string("EC2"));
    json_object_set_new(request, "serviceRegistries", json_pack("[{ss}]", "registryArn", registry));
    json_object_set_new(request, "deploymentConfiguration",
                        json_pack("{si si}", "minimumHealthyPercent", 0, "maximumPercent", 100));
    return db_plan_add_json(s->plan, &ecs__create_service_request__descriptor, request);
}

/* A deleted service drains until its task has stopped. */
static int delete_service(struct subject *s)
{
    if (!s->parts.service)
        return 0;
    if (s->parts.service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        return DB_PLANNED;
    return DB_REQUEST(s->plan, ecs__delete_service, "{ss ss sb}", "cluster", s->instance->cluster,
                      "service", s->instance->part_name, "force", true);
}

/* A task that has created its source volumes itself need not be replaced for the constraint. */
static bool meets_constraint(const struct subject *s, const char *constraint)
{
    return text_equals(s->parts.service->spec->placement_constraints[0]->expression, constraint) ||
           (s->source.worker && s->parts.worker &&
            text_equals(s->source.worker, s->parts.worker->name));
}

static int run_service(struct subject *s)
{
    const State__Service *service = s->parts.service;
    scope(text_free) char *constraint = constraint_of(s);
    struct service_tags tags;

    if (s->source.problem)
        return report_problem(s, s->source.problem);
    if (!service)
        return create_service(s, constraint);
    tags = service_tags_of(service->spec);
    if (service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE ||
        tags.exclusive != (*s->instance->file_system != '\0') ||
        tags.members != db_is_replicated(s->instance) ||
        tags.virtual_address != db_has_members(s->instance) ||
        (tags.volumes == VOLUMES_HOLD) != is_held(s->instance))
        return delete_service(s);
    if (s->parts.deployment && (int)service->desired_count == task_count_of(s->instance) &&
        service->spec->n_placement_constraints == (db_has_members(s->instance) ? 2 : 1) &&
        meets_constraint(s, constraint))
        return 0;
    return db_plan_add_json(s->plan, &ecs__update_service_request__descriptor,
                            service_of(s, "service", constraint));
}

/* After an upgrade of all their workers, healthy members restart one by one, with a switchover. The
 * generation stays, so no pending parameter takes effect. Before the level has risen, the operator
 * may still return to a release without the program. */
static int renew_members(struct subject *s)
{
    scope(text_free) char *program = db_replicas_new_programs(&s->parts.replicas);
    scope(task_definition_record_free) State__TaskDefinition *newest = NULL, *running = NULL;
    scope(text_free) char *constraint = NULL;
    int r;

    if (!program || !s->parts.has_all_members || s->instance->phase != DB_PHASE(SERVE) ||
        *s->instance->transition || settings_are_before(s->plan->settings, LEVEL_MEMBER_PROGRAM))
        return 0;
    r = table_task_definition_newest(s->plan->txn, s->instance->part_name, &newest);
    if (r == 0)
        r = table_service_definition(s->plan->txn, s->parts.service, &running);
    if (r != 0 || text_equals(db_definition_variable(running, DB_PROGRAM), program))
        return r < 0 ? err_up(r) : 0;
    if (!text_equals(db_definition_variable(newest, DB_PROGRAM), program))
        return add_definition(s, program);
    constraint = constraint_of(s);
    return db_plan_add_json(s->plan, &ecs__update_service_request__descriptor,
                            service_of(s, "service", constraint));
}

/* ---- the volume */

/* The task is started first, so that the scheduler chooses the worker. */
static int restore_volume(struct subject *s)
{
    const Database__Instance *instance = s->instance;
    const Volume__Job *last = s->volume ? s->volume->last_job : NULL;
    scope(text_free) char *repository = NULL;
    int r;

    if (!instance->restored || (last && !*last->problem))
        return 0;
    if (!s->volume || s->volume->job || !s->parts.task ||
        s->parts.status->state != STATE__TASK_STATE__TASK_RUNNING)
        return DB_PLANNED;
    if (last && last->ended_ms > instance->problem_ms)
        return report_problem(s, last->problem);
    r = db_repository_of(s->plan, instance->restored, &repository);
    if (r < 0)
        return err_up(r);
    r = DB_REQUEST(s->plan, operator__restore_volume, "{ss ss ss ss* sb s{ss ss}}", "cluster",
                   instance->cluster, "name", s->volume->name, "worker", s->parts.worker->id,
                   "snapshot", *instance->restored->id ? instance->restored->id : NULL, "replace",
                   true, "plan", "repository", repository, "secret",
                   db_secret_of(s->plan, repository));
    if (r == DB_PLANNED && instance->recovery)
        db_restore_from_archive(instance->recovery,
                                (void *)s->plan->steps[s->plan->count - 1].request);
    return r < 0 ? err_up(r) : r;
}

static int record_recovery(struct subject *s)
{
    return db_plan_recovered(s->plan, s->instance, s->volume);
}

static int archive_log(struct subject *s)
{
    return db_plan_archive(s->plan, s->instance, &s->parts, s->volume);
}

typedef bool copy_test(const struct sites *sites, const struct site *site);

/* Remove the copies of a member's volume that pass the test. */
static int remove_copies(struct subject *s, int number, copy_test *is_dispensable)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(sites_fini) struct sites sites = {0};
    int r = db_member_volume_read(s->plan->txn, s->instance, &s->parts, number, &volume);

    if (!volume)
        return err_up(r);
    if (volume->job)
        return s->instance->phase == DB_PHASE(REMOVE) ? DB_PLANNED : 0;
    r = sites_read(s->plan->txn, volume, &sites);
    for (size_t i = 0; i < sites.count && r == 0; i++) {
        const struct site *site = &sites.items[i];

        if (site->worker && site->copy->state != VOLUME__COPY_STATE__COPY_REMOVING &&
            (!is_dispensable || is_dispensable(&sites, site)))
            return DB_REQUEST(s->plan, operator__remove_volume, "{ss ss ss}", "cluster",
                              s->instance->cluster, "name", volume->name, "worker",
                              site->worker->id);
    }
    return err_up(r);
}

static int remove_all_copies(struct subject *s)
{
    int r = 0;

    for (int number = DB_NO_MEMBER; number < DB_MEMBERS && r == 0; number++)
        r = remove_copies(s, number, NULL);
    return r;
}

static bool is_unused(const struct sites *sites, const struct site *site)
{
    return !site_user(sites, site, NULL);
}

/* Remove what failovers leave behind, and conversions that were finished or undone. */
static int remove_unused_copies(struct subject *s)
{
    int r = db_is_replicated(s->instance) ? 0 : remove_copies(s, 0, is_unused);

    if (r != 0 || (is_held(s->instance) && !db_has_members(s->instance)))
        return r;
    return remove_copies(s, DB_NO_MEMBER, is_unused);
}

static bool is_gone(const struct sites *sites, const struct site *site)
{
    return is_unused(sites, site) &&
           (site->copy->state == VOLUME__COPY_STATE__COPY_MISSING ||
            (site->worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE && !site->is_connected));
}

/* A member whose volume is gone gets an empty one, but only while there is a primary to copy from:
 * a disk that is missing may still return, with the only commits that are left. */
static int release_lost_members(struct subject *s)
{
    const struct db_replicas *replicas = &s->parts.replicas;
    int r = 0;

    if (!db_has_members(s->instance) || replicas->election.stage == DB_STAGE_ELECTING ||
        replicas->members[replicas->election.primary].presence != DB_PRESENT ||
        replicas->members[replicas->election.primary].report.state != DB_MEMBER_PRIMARY)
        return 0;
    for (int number = 0; number < DB_MEMBERS && r == 0; number++)
        r = replicas->tasks[number].task ? 0 : remove_copies(s, number, is_gone);
    return r;
}

/* ---- progress */

static int await_health(struct subject *s)
{
    if (!s->parts.is_healthy)
        return DB_PLANNED;
    s->plan->is_busy |= s->parts.is_changing;
    return *s->instance->transition && !s->parts.is_changing ? report_ready(s) : 0;
}

static int start_backup(struct subject *s)
{
    const Database__Instance *instance = s->instance;
    uint64_t now_ms = s->plan->now_ms;
    bool is_due = now_ms >= instance->next_backup_ms ||
                  instance->next_backup_ms > now_ms + 2 * DB_DAY_MS; /* Set by a wrong clock. */

    if (instance->phase != DB_PHASE(SERVE) || instance->spec->backup_retention_period == 0 ||
        !is_due)
        return 0;
    return db_plan_add(s->plan, advance_new(instance, DB_EVENT(BACKUP_DUE), ""));
}

static int clear_problem(struct subject *s)
{
    return s->instance->problem_count > 0 && !s->parts.is_changing ? report_ready(s) : 0;
}

static bool is_backing_off(const Database__Instance *instance, uint64_t now_ms)
{
    uint32_t count = instance->problem_count;

    return count > 0 && now_ms - instance->problem_ms <
                            (uint64_t)RETRY_MS
                                << (count < RETRY_DOUBLINGS ? count : RETRY_DOUBLINGS);
}

typedef int planner(struct subject *s);

static int plan_instance(struct db_plan *plan, const Database__Instance *instance)
{
    static planner *const running[] = {generate_password,
                                       create_members_password,
                                       create_name,
                                       register_definition,
                                       run_service,
                                       restore_volume,
                                       record_recovery,
                                       release_lost_members,
                                       await_health,
                                       remove_unused_copies,
                                       delete_old_definitions,
                                       archive_log,
                                       renew_members,
                                       start_backup,
                                       clear_problem,
                                       NULL};
    static planner *const removing[] = {delete_service,
                                        remove_all_copies,
                                        delete_old_definitions,
                                        delete_name,
                                        delete_secrets,
                                        report_ready,
                                        NULL};
    scope(subject_fini) struct subject s = {plan, .instance = instance};
    size_t first = plan->count;
    int r = subject_read(&s);

    for (planner *const *next = instance->phase == DB_PHASE(REMOVE) ? removing : running;
         *next && r == 0; next++)
        r = (*next)(&s);
    if (plan->count > first)
        plan->steps[first].on_refusal = advance_new(instance, DB_EVENT(PROBLEM), "");
    plan->is_busy |= r == DB_PLANNED;
    return r < 0 ? err_up(r) : 0;
}

int db_plan_instances(struct db_plan *plan)
{
    scope(scan_fini) struct scan scan = scan_all(plan->txn, &db_instances.table);
    const Database__Instance *instance;

    while (scan_next(&scan, &instance))
        if (!is_backing_off(instance, plan->now_ms))
            scan.error = plan_instance(plan, instance);
    return err_up(scan.error);
}
