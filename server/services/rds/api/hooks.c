/* RDS's part in the work of the core. */
#include "server/api/hooks.h"
#include "server/api/ec2/interfaces/dependents.h"
#include "server/api/ecs/tables.h"
#include "server/api/operator/doctor/api.h"
#include "server/base/text.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/archives.h"
#include "server/services/rds/api/certificate.h"
#include "server/services/rds/api/health.h"
#include "server/services/rds/api/parts.h"

/* ---- networks */

static struct vpc_names instance_vpc_names(const void *record)
{
    return db_vpc_names(record);
}

static const struct network_users network_users = {"DB instance", &db_instances.table, "name",
                                                   .names_of = instance_vpc_names};

/* ---- services that may not use the parts of DB instances */

static int inspect_service(struct txn *txn, const State__Service *service,
                           Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {
        SEVERITY_PROBLEM, "exposure",
        "If that use is intended, deploy a new revision as a caller with rds:ModifyDBInstance. "
        "Otherwise delete it, and change the master password (docs/reference/rds.md)."};
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &ecs_deployment_table, key_number(service->seq));
    scope(text_free) char *subject = NULL;
    const State__Deployment *deployment;

    while (!subject && scan_next(&scan, &deployment))
        if (deployment_is_withheld(service, deployment))
            scan.error = service_subject(txn, service->seq, &subject);
    if (subject)
        inspection_add(inspection, &kind, subject,
                       "it starts no tasks of %s:%u, because they would get a DB instance's secret "
                       "or data, and nobody's right to that was checked",
                       deployment->family, deployment->revision);
    return err_up(scan.error);
}

static int inspect_withheld(const struct render *render, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &ecs_service_table);
    const State__Service *service;

    while (scan_next(&scan, &service))
        if (service->n_withheld_definitions > 0 &&
            service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE)
            scan.error = inspect_service(render->txn, service, inspection);
    return err_up(scan.error);
}

/* ---- the instances themselves */

static int inspect_instances(const struct render *render, Operator__Inspection *inspection)
{
    int r = db_inspect_health(render, inspection);

    if (r == 0)
        r = db_inspect_certificates(render, inspection);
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

const struct hooks rds_hooks = {
    .service_creating = db_open_channel,
    .member_attaching = db_attach_member,
    .revision_creating = db_pin_image,
    .volumes_reported = db_record_uploads,
    .order_volume = db_order_archive,
    .access_task = access_db_task_rights,
    .access_implied = access_db_parts,
    .network_users = &network_users,
    .extend_layout = db_add_member_groups,
    .describe_replication = db_describe_replication,
    .inspect_exposure = inspect_withheld,
    .inspect = inspect_instances,
    .name_database = name_database,
};
