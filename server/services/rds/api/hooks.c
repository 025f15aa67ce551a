/* RDS's part in the work of the core. */
#include "server/api/ec2/interfaces/dependents.h"
#include "server/api/ecs/tables.h"
#include "server/api/hooks.h"
#include "server/api/iam/service_role.h"
#include "server/api/operator/doctor/api.h"
#include "server/api/operator/doctor/upgrade.h"
#include "server/base/text.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/archives.h"
#include "server/services/rds/api/health.h"
#include "server/services/rds/api/parts.h"

/* ---- networks */

static struct vpc_names instance_vpc_names(const void *record)
{
    return db_vpc_names(record);
}

static const struct network_users network_users = {"DB instance", &db_instances.table, "name",
                                                   .names_of = instance_vpc_names};

/* ---- services that use parts of DB instances */

static int is_denied_volumes(const struct render *render, const struct principal *role,
                             const Ecs__RegisterTaskDefinitionRequest *spec, bool *out)
{
    struct access access = {.settings = render->settings, .txn = render->txn};
    scope(text_free) char *refusal = NULL;
    int r;

    access_put_time(&access, render->now_ms);
    r = access_db_volumes(&access, spec);
    if (r == 0 && access.needs)
        refusal = service_role_refusal(role, &access);
    *out = refusal != NULL;
    access_fini(&access);
    return err_up(r);
}

/* Earlier releases let anybody create such a service, and its tasks start without a caller. An
 * execution role with the right shows that the use is intended. One without it gets no secrets. */
static int has_unchecked_parts(const struct render *render,
                               const Ecs__RegisterTaskDefinitionRequest *spec, bool *out)
{
    struct access access = {.settings = render->settings, .txn = render->txn};
    scope(principal_free) struct principal *role = NULL;
    int r = access_db_definition(&access, spec);

    *out = access.needs != NULL;
    access_fini(&access);
    if (r == 0 && *out)
        r = service_role_find(render->txn, render->settings, spec->execution_role_arn, &role);
    if (role)
        r = is_denied_volumes(render, role, spec, out);
    return r < 0 ? err_up(r) : 0;
}

struct deployment_search {
    const struct render *render;
    char *found; /* FAMILY:REVISION, or NULL. */
};

static int visit_deployment(void *context, const State__Deployment *deployment)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    struct deployment_search *search = context;
    bool is_found = false;
    int r = table_task_definition(search->render->txn, deployment->family, deployment->revision,
                                  &definition);

    if (r == 0 && definition->spec)
        r = has_unchecked_parts(search->render, definition->spec, &is_found);
    if (r < 0 || !is_found)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    search->found = mem_format("%s:%u", deployment->family, deployment->revision);
    return WALK_STOP;
}

static int inspect_service(const struct render *render, const State__Service *service,
                           Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {
        SEVERITY_RISK, "exposure",
        "Delete it, and then change the master password. If the use is intended, give it an "
        "execution role with rds:ModifyDBInstance (docs/reference/rds.md)."};
    struct deployment_search search = {.render = render};
    int r = table_deployments(render->txn, service->seq, visit_deployment, &search);
    scope(text_free) char *definition = search.found, *subject = NULL;
    scope(db_instance_free) Database__Instance *owner = NULL;

    if (r >= 0 && definition)
        r = db_service_instance(render->txn, service, &owner);
    if (r >= 0 && definition && !owner)
        r = service_subject(render->txn, service->seq, &subject);
    if (subject)
        inspection_add(inspection, &kind, subject,
                       "its tasks of %s get a DB instance's secret or data, and no execution role "
                       "allows that",
                       definition);
    return r < 0 ? err_up(r) : 0;
}

static int inspect_parts_in_use(const struct render *render, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &ecs_service_table);
    const State__Service *service;

    while (scan_next(&scan, &service))
        if (service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE)
            scan.error = inspect_service(render, service, inspection);
    return err_up(scan.error);
}

/* ---- the instances themselves */

static int inspect_instances(const struct render *render, Operator__Inspection *inspection)
{
    int r = db_inspect_health(render, inspection);

    return err_up(r < 0 ? r : db_inspect_archives(render, inspection));
}

static int name_database(struct txn *txn, uint64_t service_seq, char **out)
{
    scope(service_record_free) State__Service *service = NULL;
    scope(db_instance_free) Database__Instance *instance = NULL;
    int r = table_service(txn, service_seq, &service);

    if (r == 0)
        r = db_service_instance(txn, service, &instance);
    if (instance)
        *out = mem_format("DB instance %s", instance->name);
    return r < 0 ? err_up(r) : 0;
}

/* ---- upgrades */

/* The definitions that RDS registers itself need no permission. */
static int uses_database_parts(const struct upgrade_search *search,
                               const Ecs__RegisterTaskDefinitionRequest *spec, bool *out)
{
    struct access access = {.settings = search->settings, .txn = search->txn};
    int r =
        text_starts_with(spec->family, DB_PART_PREFIX) ? 0 : access_db_definition(&access, spec);

    *out = access.needs != NULL;
    access_fini(&access);
    return err_up(r);
}

static int find_database_parts(struct upgrade_search *search)
{
    return err_up(upgrade_find_families(search, uses_database_parts));
}

static const struct upgrade_change upgrade_changes[] = {
    {4, find_database_parts, "its use of a DB instance's secret or data needs rds:ModifyDBInstance",
     "Grant that to its execution role and to whoever starts it (docs/reference/rds.md)."},
    {0},
};

const struct hooks rds_hooks = {
    .service_creating = db_open_channel,
    .member_attaching = db_attach_member,
    .revision_creating = db_pin_image,
    .volumes_reported = db_record_uploads,
    .order_volume = db_order_archive,
    .access_implied = access_db_parts,
    .network_users = &network_users,
    .extend_layout = db_add_member_groups,
    .describe_replication = db_describe_replication,
    .inspect_exposure = inspect_parts_in_use,
    .inspect = inspect_instances,
    .name_database = name_database,
    .upgrade_changes = upgrade_changes,
};
