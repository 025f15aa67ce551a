/* What apply does for replicated PostgreSQL instances. */
#include <ctype.h>
#include <netinet/in.h>

#include "server/api/state/record_cache.h"
#include "server/base/text.h"
#include "server/model/task/attributes.h"
#include "server/model/task/service_tags.h"
#include "server/model/task/task_network.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/certificate.h"
#include "server/services/rds/api/engines.h"
#include "server/services/rds/api/member_lines.h"
#include "server/services/rds/api/parts.h"

#define OLDEST_VERSION "13" /* Of PostgreSQL, for the members' program. */

enum { SERVICE_NAME_CHARS = 58 }; /* For a service with members. */

/* ---- settings */

/* What a member's worker must have, and the first release with that. */
struct worker_need {
    const char *attribute, *release;
};

static struct worker_need need_of(struct apply *a)
{
    return apply_is_before(a, LEVEL_MEMBER_PROGRAM)
               ? (struct worker_need){CHANNEL_ATTRIBUTE, DB_REPLICATION_RELEASE}
               : (struct worker_need){CHANNEL_PROGRAM_ATTRIBUTE, "0.5.0"};
}

/* Return the name of the first parameter that a member cannot run with, or NULL. */
static const char *conflicting_parameter(const Database__Group *group)
{
    for (size_t i = 0; i < group->n_parameters; i++)
        if (db_parameter_breaks_replication(group->parameters[i]->parameter_name,
                                            group->parameters[i]->parameter_value))
            return group->parameters[i]->parameter_name;
    return NULL;
}

int db_check_parameters(struct apply *a, const Database__Instance *instance,
                        const Database__Group *group)
{
    const char *name = db_is_replicated(instance) ? conflicting_parameter(group) : NULL;

    if (!name)
        return 0;
    return db_refuse_combination(
        a,
        "The Multi-AZ instance %s manages its own replication: remove the parameter "
        "'%s' from the group %s.",
        instance->name, name, group->name);
}

int db_can_replicate(struct apply *a, const Database__Instance *instance, bool *out)
{
    const Rds__CreateDBInstanceRequest *spec = instance->spec;
    scope(db_group_free) Database__Group *group = NULL;
    size_t zone_count = 0;
    int r = db_count_member_zones(a->txn, instance, need_of(a).attribute, &zone_count);

    if (r == 0)
        r = db_get(a->txn, &db_parameter_groups, spec->db_parameter_group_name, &group);
    if (r < 0)
        return err_up(r);
    *out = zone_count >= DB_MEMBERS && strverscmp(spec->engine_version, OLDEST_VERSION) >= 0 &&
           !(group && conflicting_parameter(group));
    return 0;
}

/* The name ends with what makes it unique, and with its mark of encryption. */
static void shorten_part_name(Database__Instance *instance)
{
    char *name = instance->part_name;
    char *tail = name + strlen(DB_PART_PREFIX) + strlen(instance->name);

    if (strlen(name) > SERVICE_NAME_CHARS)
        memmove(tail - (strlen(name) - SERVICE_NAME_CHARS), tail, strlen(tail) + 1);
}

static int check_conversion(struct apply *a, const Database__Instance *instance)
{
    scope(db_parts_fini) struct db_parts parts = {0};
    int r = db_parts_read(a->txn, instance, &parts);

    if (r < 0)
        return err_up(r);
    if (strlen(instance->part_name) > SERVICE_NAME_CHARS)
        return db_refuse_combination(a, "The name of this DB instance is too long to turn MultiAZ "
                                        "on: restore a snapshot of it with MultiAZ.");
    if (parts.worker && !attribute_find(parts.worker, need_of(a).attribute))
        return db_refuse_combination(a,
                                     "MultiAZ needs release %s or later on "
                                     "the worker %.64s, which has the data.",
                                     need_of(a).release, parts.worker->name);
    return 0;
}

int db_start_replication(struct apply *a, Database__Instance *instance)
{
    size_t zone_count = 0;
    int r = db_count_member_zones(a->txn, instance, need_of(a).attribute, &zone_count);

    if (r == 0 && zone_count < DB_MEMBERS)
        return db_refuse(a, "DBSubnetGroupDoesNotCoverEnoughAZs",
                         "MultiAZ needs active workers of the cluster %s in three zones of the "
                         "subnet group, with containers and release %s"
                         " or later; there are %zu such zones. Add workers or subnets. Two zones "
                         "are enough with a file system that they share: " DB_NAME_FILE_SYSTEM,
                         instance->cluster, need_of(a).release, zone_count);
    if (instance->generation == 0)
        shorten_part_name(instance);
    else if (r == 0)
        r = check_conversion(a, instance);
    if (r != 0)
        return out_up(r);
    instance->replication = db_replication_new(&(struct db_election){0}, 0);
    free(steal(instance->spec->availability_zone));
    return 0;
}

/* ---- elections */

int db_request_failover(struct apply *a, Database__Instance *instance,
                        const struct db_replicas *replicas)
{
    if (!db_election_has_successor(&replicas->election, replicas->members))
        return db_refuse(a, db_instances.wrong_state,
                         "The DB instance %s has no standby that can take over.", instance->name);
    instance->failover_term = replicas->election.term;
    text_set(&instance->transition, "rebooting");
    return 0;
}

static bool is_valid(const Database__Replication *replication)
{
    int lowest = replication->stage == DB_STAGE_ELECTING ? DB_NO_MEMBER : 0;

    return replication->stage <= DB_STAGE_ELECTING && replication->primary >= lowest &&
           replication->primary < DB_MEMBERS;
}

/* An order names the CA of its primary's certificate, so that standbys know whether they can verify
 * it. During a rolling change, they may have another. The caller frees *out. */
static int format_order(struct apply *a, const Database__Instance *instance,
                        const struct db_election *election, char **out)
{
    scope(db_replicas_fini) struct db_replicas replicas = {0};
    scope(text_free) char *authority_id = NULL;
    int r = 0;

    if (election->stage != DB_STAGE_ELECTING && !apply_is_before(a, LEVEL_VERIFIED_TLS)) {
        r = db_replicas_read(a->txn, instance, &replicas);
        if (r == 0)
            r = db_member_authority(a->txn, &replicas, election->primary, &authority_id);
    }
    if (r == 0)
        *out = db_order_format(election, authority_id);
    return err_up(r);
}

/* The version makes the decisions one sequence, whichever leaders have made them. The order and the
 * route change in the same command, so no member acts on a decision that is not committed. */
int db_advance_replication(struct apply *a, const void *message)
{
    const Database__AdvanceReplication *advance = message;
    scope(db_instance_free) Database__Instance *instance = NULL;
    scope(text_free) char *order = NULL;
    struct db_election election;
    int r = db_load(a, &db_instances, advance->name, &instance);

    if (r != 0)
        return out_up(r);
    if (!text_equals(advance->id, instance->id) || !db_has_members(instance) ||
        !advance->replication || !is_valid(advance->replication) ||
        advance->replication->version != instance->replication->version + 1)
        return db_refuse(a, db_instances.wrong_state, "The DB instance has changed.");
    election = db_election_of(advance->replication);
    r = format_order(a, instance, &election, &order);
    if (r < 0)
        return err_up(r);
    message_free(&instance->replication->base);
    instance->replication = db_replication_new(&election, advance->replication->version);
    r = channel_set(a, advance->service_seq, order, db_election_route(&election));
    return err_up(r < 0 ? r : table_put(a->txn, &db_instances.table, instance));
}

/* ---- hooks */

int db_open_channel(struct apply *a, State__Service *service)
{
    scope(db_instance_free) Database__Instance *instance = NULL;
    int r = service_tags_of(service->spec).members ? db_service_instance(a->txn, service, &instance)
                                                   : 0;

    if (instance && db_has_members(instance))
        channel_open(service);
    return err_up(r);
}

/* Each instance has a security group that exists only in the network map. It has the members, and
 * lets them reach each other. No request can name it, because EC2 has no record of it. */
static char *group_id_of(const Database__Instance *instance)
{
    char *id = mem_format("sg-" VPC_USER_PREFIX "%.12s", instance->id + strlen("db-"));

    for (char *at = id; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    return id;
}

int db_attach_member(struct apply *a, const State__Task *task, Network__Attachment *attachment)
{
    scope(db_instance_free) Database__Instance *instance = NULL;
    struct loaded *loaded;
    int r = load_service(a, task->service_seq, &loaded);

    if (r == 0 && loaded->service->channel)
        r = db_service_instance(a->txn, loaded->service, &instance);
    if (!instance)
        return r < 0 ? err_up(r) : 0;
    ADD(attachment, group_ids, group_id_of(instance));
    qsort(attachment->group_ids, attachment->n_group_ids, sizeof(char *), text_compare_indirect);
    return 0;
}

static Network__Rule *rule_new(const Database__Instance *instance)
{
    Network__Rule *rule = (Network__Rule *)message_new(&network__rule__descriptor);

    rule->protocol = IPPROTO_TCP;
    rule->from_port = rule->to_port = instance->spec->port;
    rule->group_id = group_id_of(instance);
    return rule;
}

static int add_group(struct txn *txn, const Database__Instance *instance, Network__Layout *layout)
{
    scope(vpc_choice_fini) struct vpc_choice vpc = {0};
    Network__Group *group;
    int r = vpc_choice_read(txn, db_vpc_names(instance), &vpc);

    if (r < 0)
        return err_up(r);
    group = (Network__Group *)message_new(&network__group__descriptor);
    group->id = group_id_of(instance);
    group->vpc_id = mem_string(vpc.vpc_id);
    ADD(group, ingress, rule_new(instance));
    ADD(group, egress, rule_new(instance));
    ADD(layout, groups, group);
    return 0;
}

static int compare_groups(const void *one, const void *other)
{
    return strcmp((*(Network__Group *const *)one)->id, (*(Network__Group *const *)other)->id);
}

int db_add_member_groups(struct txn *txn, Network__Layout *layout)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &db_instances.table);
    const Database__Instance *instance;
    size_t count = layout->n_groups;

    while (scan_next(&scan, &instance))
        if (db_is_replicated(instance))
            scan.error = add_group(txn, instance, layout);
    if (layout->n_groups > count)
        qsort(layout->groups, layout->n_groups, sizeof *layout->groups, compare_groups);
    return err_up(scan.error);
}
