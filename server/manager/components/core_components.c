#include "server/manager/components/core_components.h"

#include <inttypes.h>

#include "server/manager/features/acm/issuer.h"
#include "server/manager/features/alarms/alarms.h"
#include "server/manager/features/audit/audit_trail.h"
#include "server/manager/features/backups/backups.h"
#include "server/manager/features/capacity/capacity_scaler.h"
#include "server/manager/features/definition_cleanup/unused_definitions.h"
#include "server/manager/features/dns/listener_probes.h"
#include "server/manager/features/logs/log_copies.h"
#include "server/manager/features/metrics/measure.h"
#include "server/manager/features/metrics/measurer.h"
#include "server/manager/features/metrics/metrics.h"
#include "server/manager/features/oidc/issuers.h"
#include "server/manager/features/scaling/scaler.h"
#include "server/manager/features/volumes/volume_jobs.h"
#include "server/manager/manager_internal.h"
#include "server/manager/settings/sync.h"

/* ---- OpenID Connect issuers */

static char *open_oidc(const struct manager_options *options, struct oidc_issuers **out)
{
    return options->oidc_issuers
               ? oidc_issuers_new(options->oidc_issuers, options->oidc_authority, out)
               : NULL;
}

static char *probe_oidc(const struct manager_options *options)
{
    struct oidc_issuers *issuers = NULL;
    char *error = open_oidc(options, &issuers);

    oidc_issuers_free(issuers);
    return error;
}

static char *start_oidc(struct component_start *start)
{
    struct oidc_issuers *issuers = NULL;
    char *error = open_oidc(start->options, &issuers);

    if (error)
        return error;
    runner_remove(start->runner, OIDC_CONTROLLER);
    if (issuers)
        oidc_issuers_start(issuers, start->runner);
    start->state = start->api->issuers = issuers;
    return NULL;
}

static void free_oidc(void *issuers)
{
    oidc_issuers_free(issuers);
}

const struct component oidc_component = {
    .start = start_oidc, .settings = {"oidc-"}, .probe = probe_oidc, .free = free_oidc};

/* ---- backups */

static char *probe_backups(const struct manager_options *options)
{
    return backups_check(
        &(struct backups_config){.options = &options->backup, .manager_dir = options->dir});
}

static char *start_backups(struct component_start *start)
{
    const struct manager *manager = start->manager;
    const struct backups_config config = {
        .options = &start->options->backup,
        .manager_dir = start->options->dir,
        .manager = start->self->name,
        .cluster = manager->startup.self.cluster,
        .runner = start->runner,
        .env = manager->store.env,
        .disk_key = manager->disk_key,
        .manager_id = start->self->id,
        .is_set_up = manager->options.disk.is_set_up,
    };
    char *error = backups_check(&config);

    if (error)
        return error;
    runner_remove(start->runner, "backups");
    start->api->backups = start->state = backups_open(&config);
    return NULL;
}

static void free_backups(void *backups)
{
    backups_close(backups);
}

const struct component backups_component = {
    .start = start_backups, .settings = {"backup-"}, .probe = probe_backups, .free = free_backups};

/* ---- remote write */

static struct remote_write_config remote_write_config(const struct manager_options *options)
{
    return (struct remote_write_config){.receiver = {options->prometheus, options->prometheus_token,
                                                     options->prometheus_login,
                                                     options->prometheus_authority},
                                        .job = options->prometheus_job};
}

static char *probe_remote_write(const struct manager_options *options)
{
    const struct remote_write_config config = remote_write_config(options);
    struct controller *controller = NULL;
    char *error = options->prometheus ? remote_write_new(&config, &controller) : NULL;

    if (controller)
        controller->type->free(controller);
    return error;
}

static char *start_remote_write(struct component_start *start)
{
    const struct manager_options *options = start->options;
    struct manager *manager = start->manager;
    struct remote_write_config config = remote_write_config(options);
    struct controller *controller = NULL;
    char *error;

    config.metrics = manager->metrics;
    config.counts = &manager->remote_write_counts;
    error = options->prometheus && manager->metrics ? remote_write_new(&config, &controller) : NULL;
    if (error)
        return error;
    runner_remove(start->runner, "remote-write");
    runner_add(start->runner, controller);
    start->api->remote_write = options->prometheus ? config.counts : NULL;
    return NULL;
}

const struct component remote_write_component = {
    .start = start_remote_write, .settings = {"prometheus"}, .probe = probe_remote_write};

/* ---- other controllers that settings replace */

static char *start_scaler(struct component_start *start)
{
    const struct manager_options *options = start->options;
    const struct manager *manager = start->manager;
    const struct track_rules rules = {options->scale_out_after_ms, options->scale_in_after_ms,
                                      options->healthy_after_ms};
    const struct scale_sources sources = {manager->usages, manager->traffic, manager->metrics};

    runner_replace(start->runner, scaler_new(&rules, &sources));
    return NULL;
}

const struct component scaler_component = {.start = start_scaler,
                                           .settings = {"scale-", "healthy-after-ms"}};

static char *start_issuer(struct component_start *start)
{
    runner_replace(start->runner, issuer_new(&start->options->acme, start->options->dir));
    return NULL;
}

const struct component acm_component = {
    .start = start_issuer, .settings = {"acme-"}, .measure = measure_certificates};

/* ---- controllers that start once */

static char *start_cluster(struct component_start *start)
{
    struct manager *manager = start->manager;

    manager->capacity = capacity_scaler_new(start->options);
    runner_add(start->runner, manager->capacity);
    runner_add(start->runner, settings_sync_controller(manager->settings));
    runner_add(start->runner, listener_probes_new(manager->unreachable));
    return NULL;
}

const struct component cluster_component = {.start = start_cluster};
const struct component volumes_component = {.controller = volume_jobs_new};
const struct component definitions_component = {.controller = unused_definitions_new};

static char *start_cloudwatch(struct component_start *start)
{
    const struct manager *manager = start->manager;
    const struct measurer_config measurer = {
        .sources = {manager->store.env, manager->usages, manager->traffic},
        .metrics = manager->metrics,
        .every_ms = start->options->metrics_every_ms,
    };

    if (manager->metrics)
        runner_add(start->runner, alarms_new(manager->metrics));
    if (start->options->metrics_mb > 0)
        runner_add(start->runner, measurer_new(&measurer));
    return NULL;
}

const struct component cloudwatch_component = {.start = start_cloudwatch};

/* ---- the records that each manager stores locally (manager_records.c) */

static void print_audit(struct audit_trail *audit, struct buffer *out)
{
    struct audit_counts counts;

    if (!audit)
        return;
    audit_trail_counts(audit, &counts);
    buffer_append_format(out,
                         "# HELP cais_audit_records_total Audit trail records, by outcome.\n"
                         "# TYPE cais_audit_records_total counter\n"
                         "cais_audit_records_total{outcome=\"written\"} %" PRIu64 "\n"
                         "cais_audit_records_total{outcome=\"dropped\"} %" PRIu64 "\n",
                         counts.written, counts.dropped);
}

static int print_records(const struct api_config *config, const void *state, struct buffer *out)
{
    (void)state;
    print_audit(config->audit, out);
    metrics_print(config->metrics, out);
    return 0;
}

static char *start_records(struct component_start *start)
{
    if (start->manager->logs)
        runner_add(start->runner, log_copier_new(start->manager->logs));
    return NULL;
}

const struct component records_component = {.start = start_records, .print_metrics = print_records};
