/* This manager's part of `cais doctor`. It runs on the thread pool. */
#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "server/api/elbv2/group/local_targets.h"
#include "server/api/operator/addresses/api.h"
#include "server/api/operator/backups.h"
#include "server/api/operator/doctor/nat_gateways.h"
#include "server/api/operator/doctor/upgrade.h"
#include "server/api/operator/settings/api.h"
#include "server/api/operator/settings/catalog.h"
#include "server/api/state/tables.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/consensus/members/inquiries.h"
#include "server/encryption/own_key.h"
#include "server/machine_checks/inspect.h"
#include "server/manager/components/component.h"
#include "server/manager/features/audit/audit_trail.h"
#include "server/manager/features/backups/backups.h"
#include "server/manager/features/backups/vault_store.h"
#include "server/manager/features/doctor/port_plan.h"
#include "server/manager/features/doctor/survival.h"
#include "server/manager/features/logs/log_service.h"
#include "server/manager/http/https.h"
#include "server/manager/manager_internal.h"
#include "server/manager/outsiders.h"
#include "server/manager/settings/sync.h"
#include "server/net/address.h"
#include "server/system/clock.h"

enum {
    SIMULATION_MS = INQUIRY_MS / 2,
    DELEGATED_DNS_PORT = 53,
    SCRAPE_MINUTES_MAX = 5,
    DAY_S = 86400,
    CERTIFICATE_LEFT_S_MIN = 7 * DAY_S,
};

static bool serves_only_loopback(const struct manager *manager)
{
    return address_is_loopback((const struct sockaddr *)&manager->listeners.at[LISTENER_API]);
}

/* Managers that serve DNS at its standard port can be reached by a delegated name instead. */
static int inspect_api_address(const struct manager *manager, struct txn *txn,
                               Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {
        SEVERITY_RISK, "address",
        "Run `cais addresses add ADDRESS --api`, or delegate " MANAGERS_NAME
        " (docs/reference/floating-addresses.md)."};
    static const struct finding_kind alone = {
        SEVERITY_RISK, "address",
        "Set up managers on three machines (docs/guides/first-cluster.md)."};
    scope(scan_fini) struct scan scan = scan_all(txn, &floating_address_table);
    const Operator__FloatingAddress *address;
    struct member members[LIMIT_MANAGERS];

    if (live_managers_members(manager->transport.live, members) < 2 ||
        serves_only_loopback(manager)) {
        inspection_add_production(inspection, &alone, NULL, "only one machine serves the API");
        return 0;
    }
    if (manager->options.dns_port == DELEGATED_DNS_PORT)
        return 0;
    while (scan_next(&scan, &address))
        if (address->api)
            return 0;
    inspection_add(inspection, &kind, NULL,
                   "the API has no floating address: AWS's clients wait a minute for a manager "
                   "that is off");
    return err_up(scan.error);
}

/* Only the leader responds. */
static int inspect_state(const struct manager *manager, struct buffer *out)
{
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("cluster");
    const struct manager_options *options = settings_sync_options(manager->settings);
    scope(txn_abort) struct txn *txn = NULL;
    struct core_status status;
    int r;

    core_status(manager->core, &status);
    if (!status.ready)
        return -ENOENT;
    inspection_production(inspection);
    r = read_stale(manager->store.env, &txn);
    if (r == 0)
        r = inspect_api_address(manager, txn, inspection);
    for (size_t i = 0; i < component_count && r == 0; i++)
        if (component_catalog[i]->inspect)
            r = component_catalog[i]->inspect(options, txn, inspection);
    if (r == 0)
        r = options->lab_panel ? inspect_nat_gateways(txn, inspection)
                               : inspect_local_targets(txn, inspection);
    if (r == 0)
        r = survival_inspect(txn, clock_steady_ms() + SIMULATION_MS, inspection);
    if (r == 0)
        peer_query_pack(&inspection->base, out);
    return err_up(r);
}

static void inspect_access(const struct manager *manager, Operator__Inspection *inspection)
{
    static const struct finding_kind lab = {
        SEVERITY_RISK, "access", "Set up a real cluster (docs/guides/first-cluster.md)."};
    const struct manager_options *options = settings_sync_options(manager->settings);

    if (options->lab_panel)
        inspection_add_production(inspection, &lab, NULL, "it belongs to a lab");
    else if (options->any_key)
        inspect_report_flag(inspection, "manager", "access", "any-key",
                            "it accepts any access key");
}

static void inspect_plain_http(const struct manager *manager, Operator__Inspection *inspection)
{
    static const char fix[] =
        "Move its clients to HTTPS, and then run `cais settings set https-only=on`.";
    static const struct finding_kind chosen = {SEVERITY_PROBLEM, "https", fix};
    static const struct finding_kind plain = {SEVERITY_RISK, "https", fix};
    static const struct finding_kind listed = {
        SEVERITY_RISK, "https", "Move them to HTTPS, and remove them from that setting."};
    const struct manager_options *options = settings_sync_options(manager->settings);

    if (!options->https_only && !options->any_key && !options->awaits_level)
        inspection_add(inspection, &chosen, NULL,
                       "it accepts API calls over plain HTTP, because https-only is off");
    else if (!options->https_only)
        inspection_add_production(inspection, &plain, NULL, "it accepts API calls over plain HTTP");
    else if (options->http_clients)
        inspection_add_production(inspection, &listed, NULL,
                                  "it accepts API calls over plain HTTP from the http-clients %s",
                                  options->http_clients);
}

/* A short-lived certificate is reported only in the last quarter of its life. */
static void inspect_api_certificate(const struct manager_options *options,
                                    Operator__Inspection *inspection)
{
    static const char fix[] = "Replace the files of --api-certificate and --api-key.";
    static const struct finding_kind invalid = {SEVERITY_PROBLEM, "certificate", fix};
    static const struct finding_kind at_risk = {SEVERITY_RISK, "certificate", fix};
    const struct https_config config = {.certificate = options->certificate,
                                        .key = options->certificate_key};
    int64_t life_s, left_s;

    if (!options->certificate)
        return;
    if (https_read_validity(&config, &life_s, &left_s) < 0)
        inspection_add(inspection, &at_risk, NULL, "it cannot read its API certificate and key");
    else if (left_s <= 0)
        inspection_add(inspection, &invalid, NULL, "its API certificate has expired");
    else if (left_s < CERTIFICATE_LEFT_S_MIN && left_s < life_s / 4)
        inspection_add(inspection, &at_risk, NULL, "its API certificate has %.1f days left",
                       (double)left_s / DAY_S);
}

/* The cluster's record does not show what has happened to this machine's files since. */
static int inspect_backup_files(const struct manager *manager, Operator__Inspection *inspection)
{
    static const struct finding_kind unable = {
        SEVERITY_RISK, "backup", "Restore that on its machine, or change the setting."};
    static const struct finding_kind gone = {
        SEVERITY_RISK, "backup", "Find out what removes it. The next backup ends this finding."};
    static const struct finding_kind single = {
        SEVERITY_RISK, "backup",
        "Search its log for backup.twin_failed, and check its backup-schedule."};
    const struct manager_options *options = settings_sync_options(manager->settings);
    const char *self = manager->startup.self.member.name;
    const struct backups_config config = {.options = &options->backup,
                                          .manager_dir = options->dir,
                                          .manager = self,
                                          .cluster = manager->startup.self.cluster};
    scope(text_free) char *path = NULL, *problem = backups_check(&config);
    scope(txn_abort) struct txn *txn = NULL;
    scope(backups_record_free) State__Backups *backups = NULL;
    const State__Backup *newest;
    int r = read_stale(manager->store.env, &txn);

    if (problem)
        inspection_add_production(inspection, &unable, "cluster",
                                  "manager %s cannot take backups: %s", self, problem);
    if (r == 0)
        r = table_backups(txn, &backups);
    if (r != 0 || backups->n_backups == 0)
        return err_up(r);
    newest = backups->backups[backups->n_backups - 1];
    path = mem_format("%s/%s", newest->directory, newest->name);
    if (text_equals(newest->manager, self) && *newest->directory && access(path, R_OK) < 0)
        inspection_add_production(inspection, &gone, "cluster",
                                  "manager %s cannot read the newest backup, %s", self, path);
    if (backups_lack_twin(&config, backups))
        inspection_add_production(inspection, &single, "cluster",
                                  "manager %s has no backup as new as %s", self, newest->name);
    return 0;
}

static void inspect_vault(const struct manager *manager, Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {
        SEVERITY_PROBLEM, "backup",
        "Make space on its disk, or store the backups elsewhere (docs/reference/rds.md)."};

    if (vault_is_full(manager->options.dir))
        inspection_add(inspection, &kind, NULL,
                       "its disk is too full for the backups of DB instances");
}

static void inspect_audit_trail(const struct manager *manager, Operator__Inspection *inspection)
{
    static const struct finding_kind broken = {
        SEVERITY_RISK, "audit", "Search its log for audit.unavailable, fix that, and restart it."};
    static const struct finding_kind lossy = {
        SEVERITY_RISK, "audit", "Search its log for audit.dropped, fix that, and restart it."};
    struct audit_counts counts = {0};

    if (manager->audit)
        audit_trail_counts(manager->audit, &counts);
    if (manager->options.audit_mb == 0)
        inspect_report_flag(inspection, "manager", "audit", "audit-mb", "its audit trail is off");
    else if (!manager->audit)
        inspection_add_production(inspection, &broken, NULL, "it could not open its audit trail");
    else if (counts.dropped > 0)
        inspection_add_production(inspection, &lossy, NULL,
                                  "it has dropped %" PRIu64 " of its audit records",
                                  counts.dropped);
}

static void inspect_scraping(const struct manager *manager, Operator__Inspection *inspection)
{
    static const struct finding_kind unwatched = {
        SEVERITY_RISK, "monitoring",
        "Have Prometheus scrape every manager, with Cais's alert rules "
        "(docs/guides/monitoring.md)."};
    const uint64_t scraped_ms = manager->scraped_ms;

    if (scraped_ms == 0)
        inspection_add_production(inspection, &unwatched, NULL,
                                  "nothing has fetched its /metrics since it started");
    else if (clock_steady_ms() - scraped_ms > SCRAPE_MINUTES_MAX * 60000ULL)
        inspection_add_production(inspection, &unwatched, NULL,
                                  "nothing has fetched its /metrics for %d minutes",
                                  SCRAPE_MINUTES_MAX);
}

static void inspect_safety(const struct manager *manager, Operator__Inspection *inspection)
{
    const char *dir = manager->options.dir;
    const bool is_encrypted = encryption_is_on(&manager->encryption);
    scope(text_free) char *key_problem =
        is_encrypted ? encryption_check_files(dir, !encryption_is_operators(&manager->encryption))
                     : NULL;

    inspect_production(inspection, "manager",
                       (struct node_safety){.is_encrypted = is_encrypted,
                                            .has_key_inside = own_key_is_inside(dir),
                                            .key_problem = key_problem,
                                            .allows_faults = manager->options.fault_injection});
}

static int inspect_own_machine(const struct manager *manager, struct buffer *out)
{
    scope(inspection_free) Operator__Inspection *inspection = NULL;
    struct core_status status;
    int r = port_plan_for_manager(manager->store.env, manager->transport.live,
                                  &manager->startup.self.member, manager_probe_port(manager),
                                  &inspection);

    if (r == 0)
        r = inspect_backup_files(manager, inspection);
    if (r == 0)
        r = log_service_inspect(manager->logs, inspection);
    if (r < 0)
        return err_up(r);
    inspect_machine(inspection, manager->options.dir);
    inspect_safety(manager, inspection);
    inspect_access(manager, inspection);
    if (!serves_only_loopback(manager)) {
        inspect_plain_http(manager, inspection);
        outsiders_inspect(manager->outsiders, inspection);
    }
    inspect_api_certificate(&manager->options, inspection);
    inspect_audit_trail(manager, inspection);
    inspect_vault(manager, inspection);
    inspect_scraping(manager, inspection);
    core_status(manager->core, &status);
    SET(inspection, knows_leader, status.leader != 0);
    peer_query_pack(&inspection->base, out);
    return 0;
}

int manager_inspect(void *context, const struct peer_query *query, struct buffer *out)
{
    if (text_equals(query->action, "InspectManagers"))
        return inspect_own_machine(context, out);
    return text_equals(query->action, "InspectState") ? inspect_state(context, out) : -ENOSYS;
}
