/* What the migrations to this program's level change, for `cais doctor` (doctor/upgrade.h). */
#include "server/api/acm/names.h"
#include "server/api/acm/tables.h"
#include "server/api/acm/uses.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/operator/backups.h"
#include "server/api/operator/doctor/api.h"
#include "server/api/operator/doctor/upgrade.h"
#include "server/migrations/state/default_group.h"
#include "server/migrations/state/lacking_rights.h"
#include "server/migrations/state/unchecked_services.h"
#include "server/migrations/state/unverified_mail.h"
#include "server/migrations/state/volume_writers.h"
#include "server/model/task/database_tags.h"
#include "server/model/task/service_tags.h"
#include "server/services/rds/api/tables.h"

static int find_exposed_balancers(struct upgrade_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->render->txn, &load_balancer_table);
    const State__LoadBalancer *balancer;

    while (scan_next(&scan, &balancer))
        if (balancer_is_internal(balancer) && !balancer->avoids_floating_addresses &&
            !balancer_floating_tag(balancer))
            upgrade_report(search, mem_format("load balancer %s", balancer->spec->name));
    return err_up(scan.error);
}

static int find_unused_certificates(struct upgrade_search *search)
{
    const struct render *render = search->render;
    scope(scan_fini) struct scan scan = scan_all(render->txn, &certificate_order_table);
    scope(certificate_uses_fini) struct certificate_uses uses = {0};
    const State__CertificateOrder *order;

    scan.error = certificate_uses_read(render->txn, render->settings, &uses);
    while (scan_next(&scan, &order))
        if (order->issuer == STATE__CERTIFICATE_ISSUER__ISSUER_ACME && order->issued_count > 0 &&
            !order->renews_only_if_used && !certificate_user(&uses, order->id, 0))
            upgrade_report(search, certificate_arn(render->settings, order->id));
    return err_up(scan.error);
}

static int find_classless_instances(struct upgrade_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->render->txn, &db_instances.table);
    const Database__Instance *instance;

    while (scan_next(&scan, &instance))
        if (!instance->follows_class)
            upgrade_report(search, mem_format("DB instance %s", instance->name));
    return err_up(scan.error);
}

static int check_service(const struct upgrade_search *search, const State__Service *service)
{
    const struct render *render = search->render;
    scope(unchecked_use_fini) struct unchecked_use use = {0};
    char *subject = NULL;
    int r = unchecked_use_find(render->txn, render->settings, render->now_ms, service, &use);

    if (r == 0 && use.n_definitions > 0)
        r = service_subject(render->txn, service->seq, &subject);
    if (subject)
        upgrade_report(search, subject);
    return err_up(r);
}

static int find_unchecked_services(struct upgrade_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->render->txn, &ecs_service_table);
    const State__Service *service;

    while (scan_next(&scan, &service))
        if (service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE)
            scan.error = check_service(search, service);
    return err_up(scan.error);
}

static int find_plain_copies(struct upgrade_search *search)
{
    const struct backup_plan *plan = search->render->backups;
    scope(backups_record_free) State__Backups *backups = NULL;
    int r = table_backups(search->render->txn, &backups);

    if (r == 0 && plan && plan->copy &&
        (backups->n_backups == 0 || !backups->backups[backups->n_backups - 1]->enciphered))
        upgrade_report(search, mem_string("backup-copy"));
    return err_up(r);
}

const struct upgrade_change upgrade_changes[] = {
    {LEVEL_TASK_RIGHTS, find_callers_without_task_rights,
     "whoever deploys it or runs commands in it needs the rights to what its tasks get",
     "If that use is intended, run"},
    {LEVEL_TASK_RIGHTS, find_task_roles_without_rights,
     "the setting unchecked-roles exempts its role, because its tasks would not start otherwise",
     "If that use is intended, run"},
    {LEVEL_TASK_RIGHTS, find_callers_without_exec_rights,
     "whoever turns on ECS Exec for it needs the right to pass its roles",
     "If that use is intended, run"},
    {LEVEL_SERVICE_ROLES, find_service_roles_without_rights, "its deployments are refused", "Run"},
    {LEVEL_DEFAULT_GROUP, find_unfiltered_workers,
     "it needs the setting require-filter=off to serve listeners and start containers, because it "
     "cannot filter packets. Its upgrade writes that, so no security group applies there",
     "Fix what `cais worker --check` reports on its machine (docs/reference/security-groups.md)."},
    {LEVEL_DEFAULT_GROUP, find_ports_at_all_addresses,
     "rules that name groups admit other machines at its further addresses only with the worker's "
     "setting network-exceptions=further-addresses. The worker's upgrade writes that",
     "Let those machines call the worker's own address, or admit them by a CIDR block "
     "(docs/guides/upgrades.md)."},
    {LEVEL_DEFAULT_GROUP, find_unfiltered_balancers,
     "the default security group filters its listeners, and a new group keeps them open to all",
     "To choose its clients yourself, give it a group of yours now, with `aws elbv2 "
     "set-security-groups` (docs/reference/security-groups.md)."},
    {LEVEL_DEFAULT_GROUP, find_unfiltered_ports,
     "the default security group filters it, and a new group keeps it open to all",
     "To choose its clients yourself, give the workers groups of yours now "
     "(docs/reference/vpc.md)."},
    {LEVEL_DEFAULT_GROUP, find_unfiltered_mounts,
     "its security groups apply to bridge and host tasks, and a new rule admits their workers",
     "To choose those yourself, admit their groups on TCP port 2049 now (docs/reference/efs.md)."},
    {LEVEL_ENCRYPTION, find_plain_copies,
     "backups are encrypted, and none is copied until you have their key",
     "Export the recovery key as soon as the level has risen (docs/guides/recovery.md)."},
    {LEVEL_UNMARKED_RECORDS, find_exposed_balancers,
     "it does not answer at floating addresses, because it is internal",
     "If clients use those, give it the tag " FLOATING_TAG "=on now."},
    {LEVEL_UNMARKED_RECORDS, find_unused_certificates,
     "it is not renewed while no listener uses it", "Delete it if you no longer need it."},
    {LEVEL_UNMARKED_RECORDS, find_classless_instances,
     "it keeps its image when it restarts, and has the tag " DB_CLASS_DEFAULTS_TAG "=off",
     "If Terraform manages it, add that tag to its configuration after the upgrade "
     "(docs/reference/rds.md)."},
    {LEVEL_UNMARKED_RECORDS, find_unchecked_services,
     "it starts no new tasks, because they would get a DB instance's secret or data, and no "
     "execution role allows that",
     "If that use is intended, give it an execution role with rds:ModifyDBInstance. Otherwise "
     "delete it, and change the master password (docs/reference/rds.md)."},
    {LEVEL_ONE_WRITER, find_new_sole_writers,
     "its task waits for the worker that has its volumes, and stops before its successor starts",
     "If it may start empty, give it the tag " VOLUMES_TAG "=prefer now."},
    {LEVEL_ONE_WRITER, find_held_readers,
     "its new tasks run only on the worker that has the volumes that they read",
     "If they may start empty, give it the tag " VOLUMES_TAG "=prefer now."},
    {LEVEL_ONE_WRITER, find_sharing_daemons,
     "it has the tag " VOLUMES_TAG "=any, so that it can still write to another service's volume",
     "If Terraform manages it, add that tag to its configuration now (docs/reference/volumes.md)."},
    {LEVEL_ONE_WRITER, find_preferring_writers,
     "it has the tag " VOLUMES_TAG "=prefer, and may still start on an empty volume",
     "If Terraform manages it, add that tag to its configuration now (docs/reference/volumes.md)."},
    {LEVEL_ONE_WRITER, find_sharing_writers,
     "it has the tag " VOLUMES_TAG "=share, so that several tasks can still write to its volumes",
     "If Terraform manages it, set that tag in its configuration after the upgrade "
     "(docs/reference/volumes.md)."},
    {LEVEL_ONE_WRITER, find_fargate_writers,
     "it cannot be deployed or scaled out, because on Fargate it may start on an empty volume",
     "If that is intended, give it the tag " VOLUMES_TAG "=any."},
    {LEVEL_VERIFIED_TLS, find_unverified_mail,
     "it gets the setting smtp-insecure=on, so that email continues without verifying the server",
     "To verify the server instead, set smtp-authority now, or unset smtp-insecure after the "
     "upgrade (docs/reference/notifications.md)."},
    {0},
};
