/* Merges the managers' inspections, and adds the checks that need only the tables. */
#include <errno.h>
#include <inttypes.h>

#include "server/api/acm/names.h"
#include "server/api/acm/tables.h"
#include "server/api/acm/uses.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/coverage.h"
#include "server/api/elbv2/names.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/elbv2/targets.h"
#include "server/api/hooks.h"
#include "server/api/operator/backups.h"
#include "server/api/operator/doctor/api.h"
#include "server/api/operator/doctor/closed_listeners.h"
#include "server/api/operator/doctor/exposure.h"
#include "server/api/operator/doctor/task_encryption.h"
#include "server/api/operator/doctor/upgrade.h"
#include "server/api/operator/services/condition.h"
#include "server/api/state/zones.h"
#include "server/api/volumes/policy.h"
#include "server/base/text.h"
#include "server/migrations/state/levels.h"

enum { HOUR_MS = 3600000, DAY_MS = 24 * HOUR_MS, EXPIRY_WARNING_DAYS = 21 };

int render_inspect_managers(struct render *render)
{
    Operator__InspectManagersResponse *response = render->response;

    for (size_t i = 0; i < render->part_count; i++) {
        const struct manager_part *part = &render->parts[i];
        scope(text_free) char *subject = mem_format("manager %s", part->manager);

        ADD(response, inspections,
            part->response ? (void *)message_copy(part->response) : inspection_new(subject));
    }
    return 0;
}

/* ---- certificates */

/* A short-lived certificate is reported only in the last quarter of its life, after its renewal
 * was due. */
static void inspect_certificate(const struct render *render, const State__Certificate *record,
                                const char *user, Operator__Inspection *inspection)
{
    scope(text_free) char *arn = certificate_arn(render->settings, record->id);
    scope(text_free) char *renew =
        mem_format("Import a new one under the same ARN. If it was requested, `aws acm "
                   "describe-certificate --certificate-arn %s` shows why it is not issued.",
                   arn);
    const struct finding_kind invalid = {SEVERITY_PROBLEM, "certificate", renew};
    const struct finding_kind expiring = {SEVERITY_RISK, "certificate", renew};
    const State__CertificateTerms *terms = record->terms;
    int64_t left_ms = terms ? terms->not_after_ms - (int64_t)render->now_ms : 0;

    if (!terms)
        inspection_add(inspection, user ? &invalid : &expiring, arn, "it has not been issued");
    else if (user && left_ms < 0)
        inspection_add(inspection, &invalid, arn, "it has expired, and %s serves it", user);
    else if (user && left_ms / DAY_MS < EXPIRY_WARNING_DAYS &&
             left_ms < (terms->not_after_ms - terms->not_before_ms) / 4)
        inspection_add(inspection, &expiring, arn, "it expires in %.1f days, and %s serves it",
                       (double)left_ms / DAY_MS, user);
}

static int inspect_certificates(const struct render *render, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &certificate_table);
    scope(certificate_uses_fini) struct certificate_uses uses = {0};
    const State__Certificate *record;
    int r = certificate_uses_read(render->txn, render->settings, &uses);

    while (r == 0 && scan_next(&scan, &record))
        inspect_certificate(render, record, certificate_user(&uses, record->id, 0), inspection);
    return err_up(r < 0 ? r : scan.error);
}

/* ---- backups */

static void inspect_age(const struct render *render, const char *what, uint64_t newest_ms,
                        const State__BackupFailure *failure, Operator__Inspection *inspection)
{
    static const char details[] = "See `cais backups` and the leader's log. `cais backup FILE` "
                                  "saves the state now.";
    static const struct finding_kind failing = {SEVERITY_PROBLEM, "backup", details};
    static const struct finding_kind old = {SEVERITY_RISK, "backup", details};

    if (failure)
        inspection_add(inspection, &failing, NULL, "the last %s failed: %s", what, failure->reason);
    else if (newest_ms == 0)
        inspection_add(inspection, &old, NULL, "there is no %s yet", what);
    if (newest_ms != 0 && backup_plan_next(render->backups, newest_ms) < render->now_ms - HOUR_MS)
        inspection_add(inspection, &old, NULL,
                       "the newest %s is %" PRIu64 " hours old, and the next is overdue", what,
                       (render->now_ms - newest_ms) / HOUR_MS);
}

static void inspect_backup_keys(const struct render *render, const State__Backups *backups,
                                Operator__Inspection *inspection)
{
    static const struct finding_kind unexported = {
        SEVERITY_RISK, "backup",
        "Run `cais recovery-key FILE`, and keep that file away from the cluster."};
    static const struct finding_kind plain = {
        SEVERITY_RISK, "encryption",
        "A manager with a backup-schedule removes its own after the next backup. Delete the copies "
        "yourself if backup-copy no longer names their place."};
    bool is_key_used = backups->n_backups == 0;
    size_t plain_count = 0;

    if (settings_are_before(render->settings, LEVEL_ENCRYPTION))
        return;
    for (size_t i = 0; i < backups->n_backups; i++) {
        is_key_used = backups->backups[i]->uses_recovery_key || !backups->backups[i]->enciphered;
        plain_count += !backups->backups[i]->enciphered;
    }
    if (is_key_used && !backups->is_key_exported)
        inspection_add(inspection, &unexported, NULL,
                       "only the managers have the key of the backups");
    if (plain_count > 0)
        inspection_add(inspection, &plain, NULL, "%zu of the scheduled backups %s not encrypted",
                       plain_count, plain_count == 1 ? "is" : "are");
}

static int inspect_backups(const struct render *render, Operator__Inspection *inspection)
{
    static const struct finding_kind unscheduled = {SEVERITY_RISK, "backup",
                                                    "Run `cais settings set backup-schedule=12h`."};
    static const struct finding_kind uncopied = {
        SEVERITY_RISK, "backup",
        "Run `cais settings set backup-copy=TARGET`, with a directory or an rclone remote "
        "(docs/guides/recovery.md)."};
    scope(backups_record_free) State__Backups *backups = NULL;
    int r = table_backups(render->txn, &backups);

    if (r < 0)
        return err_up(r);
    inspect_backup_keys(render, backups, inspection);
    if (!render->backups || !render->backups->text ||
        backup_plan_next(render->backups, render->now_ms) == BACKUP_NEVER) {
        inspection_add(inspection, &unscheduled, NULL, "no backups are scheduled");
        return 0;
    }
    inspect_age(render, "scheduled backup", backups->last_made_ms, backups->failure, inspection);
    if (!render->backups->copy)
        inspection_add(inspection, &uncopied, NULL, "backups stay on the managers' machines");
    else if (backups->last_made_ms != 0)
        inspect_age(render, "copy of a backup", backups->last_copied_ms, backups->copy_failure,
                    inspection);
    return 0;
}

/* ---- load balancers */

/* The zones that have nodes. */
struct nodes {
    struct zones connected, lost;
};

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct nodes *nodes = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r == 0 && worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE &&
        node_addresses_of(worker))
        zones_add(usage->connected ? &nodes->connected : &nodes->lost, worker->zone);
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

/* Return how many of these zones the load balancer is in. *out_last is untouched if it is none. */
static size_t count_zones(const State__LoadBalancer *balancer, const struct zones *zones,
                          const char **out_last)
{
    size_t count = 0;

    for (size_t i = 0; i < zones->count; i++)
        if (balancer_has_zone(balancer, zones->names[i])) {
            *out_last = zones->names[i];
            count++;
        }
    return count;
}

static void inspect_nodes(const State__LoadBalancer *balancer, const char *name,
                          const struct nodes *nodes, Operator__Inspection *inspection)
{
    static const char add[] = "Run workers with --balancer in at least two zones of its subnets.";
    static const struct finding_kind unserved = {SEVERITY_PROBLEM, "listener", add};
    static const struct finding_kind single = {SEVERITY_RISK, "zone-loss", add};
    const char *zone = NULL;
    size_t count = count_zones(balancer, &nodes->connected, &zone);

    if (count == 1) {
        scope(text_free) char *subject = mem_format("zone %s", zone);

        inspection_add(inspection, &single, subject, "without it, %s would have no node", name);
        inspection_set_cause(inspection, name, "it has nodes only in %s", zone);
    } else if (count == 0) {
        inspection_add(inspection, &unserved, name, "none of its zones has a connected node");
        if (count_zones(balancer, &nodes->lost, &zone) > 0)
            inspection_blame_loss(inspection);
    }
}

static void inspect_ports(const State__LoadBalancer *balancer, const char *name,
                          const struct coverage *coverage, Operator__Inspection *inspection)
{
    static const struct finding_kind taken = {SEVERITY_PROBLEM, "listener", COVERAGE_RIVAL_FIX};
    struct coverage_gap gap;

    for (size_t at = 0; coverage_next_gap(coverage, balancer->seq, &at, &gap);) {
        scope(text_free) char *text = coverage_gap_text(&gap);

        if (gap.rival)
            inspection_add(inspection, &taken, name, "its %s", text);
    }
}

static int inspect_balancers(struct txn *txn, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &load_balancer_table);
    scope(coverage_free) struct coverage *coverage = NULL;
    const State__LoadBalancer *balancer;
    struct nodes nodes = {0};
    int r = table_all_workers(txn, 0, each_worker, &nodes);

    if (r == 0)
        r = coverage_read(txn, &coverage);
    while (r == 0 && scan_next(&scan, &balancer)) {
        scope(text_free) char *name = mem_format("load balancer %s", balancer->spec->name);

        inspect_nodes(balancer, name, &nodes, inspection);
        inspect_ports(balancer, name, coverage, inspection);
    }
    zones_fini(&nodes.connected);
    zones_fini(&nodes.lost);
    return err_up(r < 0 ? r : scan.error);
}

struct target_counts {
    struct txn *txn;
    size_t all, healthy, lost;
};

static int count_target(void *context, const struct target *target)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    struct target_counts *counts = context;
    int r = 0;

    if (target->drain_until_ms != 0)
        return WALK_CONTINUE;
    counts->all++;
    if (target->health && target->health->state == STATE__HEALTH_STATE__HEALTH_HEALTHY)
        counts->healthy++;
    else if (target->worker_seq != 0)
        r = table_worker_usage(counts->txn, target->worker_seq, &usage);
    counts->lost += usage && !usage->connected;
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

/* Some unhealthy targets may be intended, as for a database's standbys. So may an empty group, as
 * in a blue/green deployment. */
static int inspect_targets(const struct render *render, Operator__Inspection *inspection)
{
    struct txn *txn = render->txn;
    scope(scan_fini) struct scan scan = scan_all(txn, &target_group_table);
    const State__TargetGroup *group;

    while (scan_next(&scan, &group)) {
        scope(text_free) char *subject = mem_format("target group %s", group->spec->name);
        scope(text_free) char *arn = target_group_arn(render->settings, group);
        scope(text_free) char *fix =
            mem_format("See `aws elbv2 describe-target-health --target-group-arn %s`.", arn);
        const struct finding_kind kind = {SEVERITY_PROBLEM, "listener", fix};
        struct target_counts counts = {.txn = txn};

        if (group->load_balancer_seq != 0)
            scan.error = targets_read(txn, group, count_target, &counts);
        if (counts.all > 0 && counts.healthy == 0)
            inspection_add(inspection, &kind, subject, "none of its targets is healthy");
        if (counts.all > 0 && counts.lost == counts.all)
            inspection_blame_loss(inspection);
    }
    return err_up(scan.error);
}

/* ---- services */

/* The caller frees *out. */
static int advise_on_service(struct txn *txn, const State__Service *service, char **out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_cluster(txn, service->cluster_seq, &cluster);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out = mem_format(
        "See `cais services show %1$s --cluster %2$s`, and `cais logs %1$s --cluster %2$s`.",
        service->name, cluster->name);
    return 0;
}

struct service_check {
    const struct render *render;
    const struct alarm_links *alarms;
    const struct coverage *coverage;
    Operator__Inspection *inspection;
};

/* For production, all tasks may be running and the service still be in trouble. */
static int inspect_condition(const struct service_check *check, const State__Service *service,
                             const struct finding_kind *kind, const char *subject)
{
    scope(assessment_fini) struct assessment found = {0};
    int r = service_assess(check->render, check->alarms, check->coverage, service, &found);

    if (r == 0 && found.condition <= CONDITION_DEGRADED && found.report->n_problems > 0)
        inspection_add_production(check->inspection, kind, subject, "%s",
                                  found.report->problems[0]->text);
    return err_up(r);
}

/* The upgrade to level 5 sets this tag, so it may be nobody's decision. */
static int inspect_preference(const struct service_check *check, const State__Service *service,
                              const char *subject)
{
    static const struct finding_kind kind = {SEVERITY_RISK, "volume",
                                             "If the data matters, set " VOLUMES_TAG
                                             " to hold or share, or use cais:members. For a "
                                             "cache, set it to any (docs/reference/volumes.md)."};
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    struct mounted mounted;
    int r = service_tags_of(service->spec).volumes == VOLUMES_PREFER
                ? table_service_definition(check->render->txn, service, &definition)
                : 0;

    mounted_of(definition, &mounted);
    if (mounted.written_count > 0)
        inspection_add_production(check->inspection, &kind, subject,
                                  "with " VOLUMES_TAG "=prefer it may find the volume %s empty",
                                  mounted.names[0]);
    return r < 0 ? err_up(r) : 0;
}

/* The scheduler's simulation counts tasks that are placed, whether or not they work. */
static int inspect_service(const struct service_check *check, const State__Service *service)
{
    struct txn *txn = check->render->txn;
    Operator__Inspection *inspection = check->inspection;
    struct finding_kind kind = {SEVERITY_PROBLEM, "service", NULL};
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &ecs_deployment_table, key_number(service->seq));
    scope(text_free) char *subject = NULL, *fix = NULL;
    const State__Deployment *deployment;
    uint32_t running = 0, failures = 0;
    int r = service_subject(txn, service->seq, &subject);

    if (r == 0)
        r = advise_on_service(txn, service, &fix);
    if (r == 0)
        r = inspect_preference(check, service, subject);
    kind.fix = fix;
    while (r == 0 && scan_next(&scan, &deployment)) {
        running += deployment->running_count;
        if (deployment->seq == service->primary_deployment_seq)
            failures = deployment->consecutive_failures;
    }
    if (r < 0 || scan.error < 0)
        return err_up(r < 0 ? r : scan.error);
    if (failures > 0 && !service->steady)
        inspection_add(inspection, &kind, subject, "its tasks fail to start: %u in a row",
                       failures);
    else if (running < service->desired_count)
        inspection_add(inspection, &kind, subject, "%u of its %u tasks run", running,
                       service->desired_count);
    else
        r = inspect_condition(check, service, &kind, subject);
    return err_up(r);
}

static int inspect_services(const struct render *render, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &ecs_service_table);
    scope(alarm_links_free) struct alarm_links *alarms = NULL;
    scope(coverage_free) struct coverage *coverage = NULL;
    const State__Service *service;
    int32_t count = 0;
    int r = alarm_links_read(render->txn, true, &alarms);

    if (r == 0)
        r = coverage_read(render->txn, &coverage);
    while (r == 0 && scan_next(&scan, &service)) {
        const struct service_check check = {render, alarms, coverage, inspection};

        if (service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE)
            scan.error = inspect_service(&check, service);
        count += service_wants_tasks(service);
    }
    SET(inspection_production(inspection), service_count, count);
    return err_up(r < 0 ? r : scan.error);
}

int service_subject(struct txn *txn, uint64_t seq, char **out)
{
    scope(service_record_free) State__Service *service = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_service(txn, seq, &service);

    if (r == 0)
        r = table_cluster(txn, service->cluster_seq, &cluster);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out = text_equals(cluster->name, "default")
               ? mem_format("service %s", service->name)
               : mem_format("service %s/%s", cluster->name, service->name);
    return 0;
}

/* ---- InspectState */

static void add_simulation(const struct render *render, Operator__Inspection *inspection)
{
    static const struct finding_kind missing = {
        SEVERITY_UNCHECKED, "zone-loss",
        "It needs a leader that responds within 5 seconds: see "
        "`cais managers list`."};
    const Operator__Inspection *found = NULL;

    for (size_t i = 0; i < render->part_count && !found; i++)
        found = (const void *)render->parts[i].response;
    if (!found)
        inspection_add(inspection, &missing, NULL, "the placement of services was not simulated");
    for (size_t i = 0; found && i < found->n_findings; i++)
        ADD(inspection, findings, (void *)message_copy(&found->findings[i]->base));
    if (!found || !found->production) { /* The leader's checks for production are missing. */
        message_free((ProtobufCMessage *)steal(inspection->production));
        return;
    }
    for (size_t i = 0; i < found->production->n_findings; i++)
        ADD(inspection_production(inspection), findings,
            (void *)message_copy(&found->production->findings[i]->base));
}

int render_inspect_state(struct render *render)
{
    Operator__InspectStateResponse *response = render->response;
    Operator__Inspection *inspection = response->inspection = inspection_new("cluster");
    int r = inspect_backups(render, inspection);

    if (r == 0)
        r = inspect_certificates(render, inspection);
    if (r == 0)
        r = inspect_balancers(render->txn, inspection);
    if (r == 0)
        r = inspect_closed_listeners(render, inspection);
    if (r == 0)
        r = inspect_exposure(render, inspection);
    if (r == 0)
        r = inspect_services(render, inspection);
    if (r == 0)
        r = inspect_targets(render, inspection);
    if (r == 0)
        r = inspect_task_encryption(render, inspection);
    if (r == 0)
        r = HOOKS_CALL(inspect, render, inspection);
    if (r == 0)
        r = inspect_upgrade(render, inspection);
    add_simulation(render, inspection);
    return err_up(r);
}
