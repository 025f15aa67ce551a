#include "server/api/elbv2/configuration_group.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/api/acm/order.h"
#include "server/api/ecs/instance/flapping.h"
#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/targets.h"
#include "server/model/task/cluster_policies.h"

/* ---- target groups */

struct reading {
    struct txn *txn;
    struct target_cache *cache;
    const State__Worker *node;
    Balancer__TargetGroup *group;
    bool is_zonal;
    bool ignores_losses;   /* Only health checks take a target out, as on AWS. */
    bool has_ready;        /* A target on a connected worker serves, and is not unready. */
    State__Worker *worker; /* The last worker read, cached because many tasks share a worker. */
};

static Elbv2__ModifyTargetGroupRequest *health_check_of(const Elbv2__CreateTargetGroupRequest *spec)
{
    Elbv2__ModifyTargetGroupRequest *out = mem_new(Elbv2__ModifyTargetGroupRequest);

    elbv2__modify_target_group_request__init(out);
#define COPY_TEXT(member) out->member = spec->member ? mem_string(spec->member) : NULL
#define COPY(member)      (out->has_##member = spec->has_##member, out->member = spec->member)
    COPY_TEXT(health_check_protocol);
    COPY_TEXT(health_check_port);
    COPY_TEXT(health_check_path);
    COPY(health_check_enabled);
    COPY(health_check_interval_seconds);
    COPY(health_check_timeout_seconds);
    COPY(healthy_threshold_count);
    COPY(unhealthy_threshold_count);
#undef COPY
#undef COPY_TEXT
    if (spec->matcher)
        out->matcher = (void *)message_copy(&spec->matcher->base);
    return out;
}

static int find_ready(void *context, const struct target *target)
{
    struct reading *reading = context;
    struct worker_state worker = {0};
    int r = target->worker_seq
                ? target_cache_worker(reading->cache, reading->txn, target->worker_seq, &worker)
                : 0;

    if (r < 0)
        return err_up(r);
    reading->has_ready = !target->is_unready && target->drain_until_ms == 0 && !worker.is_lost;
    return reading->has_ready ? WALK_STOP : WALK_CONTINUE;
}

static int each_target(void *context, const struct target *target)
{
    struct reading *reading = context;
    struct worker_state worker = {0};
    const char *zone = NULL;
    Balancer__Target *out;
    int r;

    if (!*target->address)
        return WALK_CONTINUE;
    r = reading->is_zonal ? target_zone(reading->txn, target, &reading->worker, &zone) : 0;
    if (r >= 0 && target->worker_seq)
        r = target_cache_worker(reading->cache, reading->txn, target->worker_seq, &worker);
    if (r < 0)
        return err_up(r);
    out = mem_new(Balancer__Target);
    balancer__target__init(out);
    out->number = target_number(target);
    out->address = mem_string(target->address);
    out->port = target->port;
    out->is_in_other_zone = zone && strcmp(zone, reading->node->zone) != 0;
    out->is_on_lost_worker = target->task_seq && worker.is_lost && !reading->ignores_losses;
    out->is_on_flapping_worker = worker.is_flapping;
    /* To a node that sends no checks, all targets are healthy. */
    out->draining = target->drain_until_ms != 0 || (target->is_unready && reading->has_ready);
    out->health = target->health ? target->health->state : STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    ADD(reading->group, targets, out);
    return WALK_CONTINUE;
}

static void use_flapping_workers_if_needed(Balancer__TargetGroup *group)
{
    size_t flapping_count = 0, stable_count = 0;

    for (size_t i = 0; i < group->n_targets; i++) {
        const Balancer__Target *target = group->targets[i];
        const bool serves = target->health == STATE__HEALTH_STATE__HEALTH_HEALTHY &&
                            !target->draining && !target->is_on_lost_worker;

        flapping_count += serves && target->is_on_flapping_worker;
        stable_count += serves && !target->is_on_flapping_worker;
    }
    if (flapping_tasks_are_spare(flapping_count, stable_count))
        return;
    for (size_t i = 0; i < group->n_targets; i++)
        group->targets[i]->is_on_flapping_worker = false;
}

static int add_targets(struct reading *reading, const State__TargetGroup *record)
{
    int r = targets_are_zonal(reading->txn, record, &reading->is_zonal);

    if (r == 0 && group_is_checked_by_task(record))
        r = target_cache_read(reading->cache, reading->txn, record, find_ready, reading);
    if (r == 0)
        r = target_cache_read(reading->cache, reading->txn, record, each_target, reading);
    use_flapping_workers_if_needed(reading->group);
    worker_record_free(reading->worker);
    return err_up(r);
}

static int add_group(struct txn *txn, struct target_cache *cache, const State__Worker *node,
                     const State__Settings *settings, const char *arn, Balancer__Configuration *out)
{
    scope(target_group_record_free) State__TargetGroup *record = NULL;
    struct reading reading = {.txn = txn, .cache = cache, .node = node};
    int r = table_target_group_by_arn(txn, arn, &record);

    if (r != 0 || !record->spec)
        return r < 0 ? err_up(r) : 0;
    reading.group = mem_new(Balancer__TargetGroup);
    balancer__target_group__init(reading.group);
    reading.group->seq = record->seq;
    reading.group->aws_speed = settings->aws_speed;
    reading.ignores_losses =
        !cluster_policies_of(settings).drops_lost_targets && !group_is_checked_by_task(record);
    reading.group->arn = mem_string(arn);
    reading.group->protocol = mem_string(record->spec->protocol ? record->spec->protocol : "HTTP");
    reading.group->protocol_version =
        mem_string(record->spec->protocol_version ? record->spec->protocol_version : "");
    reading.group->health_check = health_check_of(record->spec);
    if (group_is_checked_by_task(record))
        reading.group->health_check->health_check_enabled = false;
    attributes_append(attributes_of_group(record->spec->protocol), record->attributes,
                      record->n_attributes, &reading.group->attributes,
                      &reading.group->n_attributes);
    ADD(out, groups, reading.group);
    return err_up(add_targets(&reading, record));
}

int configuration_add_groups(struct txn *txn, struct target_cache *cache, const State__Worker *node,
                             const struct arns *arns, Balancer__Configuration *out)
{
    static const State__Settings none = STATE__SETTINGS__INIT;
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = table_settings(txn, &settings);

    for (size_t i = 0; i < arns->count && r >= 0; i++)
        r = add_group(txn, cache, node, settings ? settings : &none, arns->items[i], out);
    return r < 0 ? err_up(r) : 0;
}

/* ---- certificates */

/* Append a PEM block, making sure that it ends with a newline. */
static void append_pem(struct buffer *out, ProtobufCBinaryData pem)
{
    buffer_append(out, pem.data, pem.len);
    if (pem.len > 0 && pem.data[pem.len - 1] != '\n')
        buffer_append_text(out, "\n");
}

static int add_certificate(struct txn *txn, const char *arn, Balancer__Configuration *out)
{
    scope(certificate_record_free) State__Certificate *record = NULL;
    scope(buffer_fini) struct buffer pem = {0};
    Balancer__Certificate *certificate;
    int r = certificate_find(txn, arn, &record);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    append_pem(&pem, record->certificate);
    append_pem(&pem, record->chain);
    append_pem(&pem, record->private_key);
    certificate = mem_new(Balancer__Certificate);
    balancer__certificate__init(certificate);
    certificate->arn = mem_string(arn);
    certificate->pem.len = pem.len;
    certificate->pem.data = mem_copy(pem.base, pem.len);
    ADD(out, certificates, certificate);
    return 0;
}

int configuration_add_certificates(struct txn *txn, const struct arns *arns,
                                   Balancer__Configuration *out)
{
    int r = 0;

    for (size_t i = 0; i < arns->count && r == 0; i++)
        r = add_certificate(txn, arns->items[i], out);
    return err_up(r);
}

int configuration_add_challenges(struct txn *txn, Balancer__Configuration *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &certificate_order_table);
    scope(issuer_keys_record_free) State__IssuerKeys *keys = NULL;
    const State__CertificateOrder *order;
    int r = table_get(txn, &issuer_keys_table, ISSUER_KEYS_KEY, &keys);

    while (r == 0 && scan_next(&scan, &order)) {
        if (order->issuer != STATE__CERTIFICATE_ISSUER__ISSUER_ACME || order_is_abandoned(order))
            continue;
        if (!out->acme_challenges) {
            out->acme_challenges = (void *)message_new(&balancer__acme_challenges__descriptor);
            out->acme_challenges->account_thumbprint = mem_string(keys->account_thumbprint);
        }
        for (size_t i = 0; i < order->n_names; i++)
            ADD(out->acme_challenges, hosts, mem_string(order->names[i]));
    }
    return err_up(r < 0 ? r : scan.error);
}
