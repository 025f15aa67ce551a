/* Subnet, parameter and option groups. */
#include <strings.h>

#include "proto/limits/rds.h"
#include "server/api/ec2/interfaces/vpc_choice.h"
#include "server/api/kit/tags.h"
#include "server/base/text.h"
#include "server/model/task/cluster_policies.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/engines.h"

/* Continue a scan of instances to the next one that uses the group. */
static bool next_user(struct scan *scan, const struct db_kind *kind, const Database__Group *group,
                      Database__Instance **out)
{
    while (scan_next(scan, out))
        if (text_equals(field_text(&(*out)->spec->base, kind->field), group->name))
            return true;
    return false;
}

static int new_group(struct apply *a, const struct db_kind *kind, const void *request,
                     const char *description, Database__Group **out)
{
    int r = db_new(a, kind, field_text(request, kind->field), out);

    text_set(&(*out)->description, description);
    return out_up(r != 0 ? r : tags_change(a, NULL, *out, request));
}

int db_delete_group(struct apply *a, const void *message)
{
    const ProtobufCMessage *request = message;
    const struct db_kind *kind = db_kind_of_field(request->descriptor->fields[0].name);
    scope(scan_fini) struct scan scan = scan_all(a->txn, &db_instances.table);
    scope(db_group_free) Database__Group *group = NULL;
    Database__Instance *user;
    int r = db_load(a, kind, field_text(request, kind->field), &group);

    if (r != 0)
        return out_up(r);
    if (next_user(&scan, kind, group, &user))
        return db_refuse(a, kind->wrong_state, "The DB instance %s uses %s %s.", user->name,
                         kind->noun, group->name);
    return err_up(scan.error < 0 ? scan.error : table_del(a->txn, &kind->table, group));
}

/* ---- subnet groups */

/* Default subnets, which have no `zone`, are all in different zones. */
static int check_like_aws(struct apply *a, const struct vpc_choice *vpc)
{
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0 || !cluster_policies_of(settings).refuses_like_aws)
        return err_up(r);
    for (size_t i = 1; i < vpc->subnet_count; i++)
        if (!vpc->subnets[i].zone || !chosen_subnet_is_in(&vpc->subnets[0], vpc->subnets[i].zone))
            return 0;
    return db_refuse(a, "DBSubnetGroupDoesNotCoverEnoughAZs",
                     "The DB subnet group doesn't meet Availability Zone (AZ) coverage "
                     "requirement. Add subnets to cover at least 2 AZs.");
}

static int set_subnets(struct apply *a, Database__Group *group, char *const *subnets, size_t count)
{
    scope(vpc_choice_fini) struct vpc_choice vpc = {0};
    int r = vpc_choice_read(a->txn, (struct vpc_names){count, .subnets = subnets}, &vpc);
    scope(text_free) char *error = r == 0 ? vpc_choice_error_message(&vpc) : NULL;

    if (r < 0)
        return err_up(r);
    if (error)
        return db_refuse(a, "InvalidSubnet", "%s", error);
    if (*group->vpc_id && !text_equals(vpc.vpc_id, group->vpc_id))
        return db_refuse(a, "InvalidSubnet", "The subnets must be in %s.", group->vpc_id);
    r = check_like_aws(a, &vpc);
    if (r != 0)
        return out_up(r);
    text_set(&group->vpc_id, vpc.vpc_id);
    db_set_texts(&group->subnets, &group->n_subnets, subnets, count);
    return 0;
}

int db_create_subnet_group(struct apply *a, const void *message)
{
    const Rds__CreateDBSubnetGroupRequest *request = message;
    scope(db_group_free) Database__Group *group = NULL;
    int r = new_group(a, &db_subnet_groups, request, request->db_subnet_group_description, &group);

    if (r == 0)
        r = set_subnets(a, group, request->subnet_ids, request->n_subnet_ids);
    return out_up(r != 0 ? r : db_save(a, &db_subnet_groups, group));
}

/* An instance's service gets the new subnets with its next generation. */
static int copy_subnets_to_users(struct apply *a, const Database__Group *group)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &db_instances.table);
    Database__Instance *user;

    while (next_user(&scan, &db_subnet_groups, group, &user)) {
        db_set_texts(&user->subnets, &user->n_subnets, group->subnets, group->n_subnets);
        scan.error = table_put(a->txn, &db_instances.table, user);
    }
    return err_up(scan.error);
}

int db_modify_subnet_group(struct apply *a, const void *message)
{
    const Rds__ModifyDBSubnetGroupRequest *request = message;
    scope(scan_fini) struct scan scan = scan_all(a->txn, &db_instances.table);
    scope(db_group_free) Database__Group *group = NULL;
    Database__Instance *user;
    int r = db_load(a, &db_subnet_groups, request->db_subnet_group_name, &group);

    if (r == 0)
        r = set_subnets(a, group, request->subnet_ids, request->n_subnet_ids);
    if (r != 0)
        return out_up(r);
    while (next_user(&scan, &db_subnet_groups, group, &user))
        for (size_t i = 0; i < user->n_subnets; i++)
            if (!text_in_array(user->subnets[i], group->subnets, group->n_subnets))
                return db_refuse(a, "SubnetAlreadyInUse", "The DB instance %s uses %s.", user->name,
                                 user->subnets[i]);
    if (request->db_subnet_group_description)
        text_set(&group->description, request->db_subnet_group_description);
    r = scan.error < 0 ? scan.error : copy_subnets_to_users(a, group);
    return err_up(r < 0 ? r : db_save(a, &db_subnet_groups, group));
}

/* ---- parameter groups */

int db_create_parameter_group(struct apply *a, const void *message)
{
    const Rds__CreateDBParameterGroupRequest *request = message;
    const char *family = request->db_parameter_group_family;
    scope(db_group_free) Database__Group *group = NULL;
    int r = new_group(a, &db_parameter_groups, request, request->description, &group);

    text_set(&group->engine, db_engine_of_family(family)->name);
    text_set(&group->major_version, family + strlen(group->engine));
    return out_up(r != 0 ? r : db_save(a, &db_parameter_groups, group));
}

/* With NULL, all parameters are dropped. */
static void drop_parameter(Database__Group *group, const char *name)
{
    size_t kept = 0;

    for (size_t i = 0; i < group->n_parameters; i++) {
        if (!name || strcasecmp(group->parameters[i]->parameter_name, name) == 0)
            message_free(&group->parameters[i]->base);
        else
            group->parameters[kept++] = group->parameters[i];
    }
    group->n_parameters = kept;
}

static int compare_parameters(const void *one, const void *other)
{
    return strcmp((*(Rds__Parameter *const *)one)->parameter_name,
                  (*(Rds__Parameter *const *)other)->parameter_name);
}

static int check_users(struct apply *a, const Database__Group *group)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &db_instances.table);
    Database__Instance *user;
    int r = 0;

    while (r == 0 && next_user(&scan, &db_parameter_groups, group, &user))
        r = db_check_parameters(a, user, group);
    return out_up(r != 0 ? r : scan.error);
}

/* Write the group, and restart its instances if one of the changes is immediate. */
static int save_parameters(struct apply *a, const Database__Group *group,
                           Rds__Parameter *const *changes, size_t count)
{
    Rds__ModifyDBParameterGroupResponse response = RDS__MODIFY_DBPARAMETER_GROUP_RESPONSE__INIT;
    scope(scan_fini) struct scan scan = scan_all(a->txn, &db_instances.table);
    Database__Instance *user;
    bool is_immediate = false;
    int r = check_users(a, group);

    if (r != 0)
        return out_up(r);
    r = table_put(a->txn, &db_parameter_groups.table, group);
    for (size_t i = 0; i < count; i++)
        is_immediate |= text_equals(changes[i]->apply_method, "immediate");
    while (r == 0 && is_immediate && next_user(&scan, &db_parameter_groups, group, &user)) {
        if (db_has_parameters(user, group))
            continue;
        r = db_restart(a, user, "modifying");
        if (r == 0)
            r = table_put(a->txn, &db_instances.table, user);
    }
    response.db_parameter_group_name = group->name;
    apply_answer(a, &response.base);
    return err_up(r < 0 ? r : scan.error);
}

/* Validation cannot do this, because PostgreSQL's own parameters have dots and prefixes too. */
static int check_mysql_options(struct apply *a, const Rds__ModifyDBParameterGroupRequest *request)
{
    if (apply_is_before(a, LEVEL_MYSQL_OPTIONS))
        return 0;
    for (size_t i = 0; i < request->n_parameters; i++)
        if (db_mysql_option_is_fixed(request->parameters[i]->parameter_name))
            return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                "The parameter '%s' cannot be set in Cais.",
                                request->parameters[i]->parameter_name);
    return 0;
}

int db_modify_parameter_group(struct apply *a, const void *message)
{
    const Rds__ModifyDBParameterGroupRequest *request = message;
    scope(db_group_free) Database__Group *group = NULL;
    int r = db_load(a, &db_parameter_groups, request->db_parameter_group_name, &group);

    if (r == 0 && !db_engine_named(group->engine)->is_postgres)
        r = check_mysql_options(a, request);
    if (r != 0)
        return out_up(r);
    for (size_t i = 0; i < request->n_parameters; i++) {
        drop_parameter(group, request->parameters[i]->parameter_name);
        ADD(group, parameters, (Rds__Parameter *)message_copy(&request->parameters[i]->base));
    }
    if (group->n_parameters > LIMIT_DB_PARAMETERS)
        return db_refuse_combination(a, "A group can set at most %u parameters.",
                                     LIMIT_DB_PARAMETERS);
    if (group->n_parameters > 1)
        qsort(group->parameters, group->n_parameters, sizeof *group->parameters,
              compare_parameters);
    return out_up(save_parameters(a, group, request->parameters, request->n_parameters));
}

int db_reset_parameter_group(struct apply *a, const void *message)
{
    const Rds__ResetDBParameterGroupRequest *request = message;
    scope(db_group_free) Database__Group *group = NULL;
    int r = db_load(a, &db_parameter_groups, request->db_parameter_group_name, &group);

    if (r != 0)
        return out_up(r);
    if (request->reset_all_parameters)
        drop_parameter(group, NULL);
    for (size_t i = 0; i < request->n_parameters; i++)
        drop_parameter(group, request->parameters[i]->parameter_name);
    return out_up(save_parameters(a, group, request->parameters, request->n_parameters));
}

/* ---- option groups */

int db_create_option_group(struct apply *a, const void *message)
{
    const Rds__CreateOptionGroupRequest *request = message;
    scope(db_group_free) Database__Group *group = NULL;
    int r = new_group(a, &db_option_groups, request, request->option_group_description, &group);

    text_set(&group->engine, request->engine_name);
    text_set(&group->major_version, request->major_engine_version);
    return out_up(r != 0 ? r : db_save(a, &db_option_groups, group));
}
