#include "server/services/rds/manager/replica_metrics.h"

#include "server/api/text.h"
#include "server/manager/features/prometheus/exposition.h"
#include "server/services/rds/api/health.h"
#include "server/services/rds/api/replicas.h"

enum family { SERVING, SURVIVES, TERM, STATE, LAG, DISK, FAMILIES };

static const struct {
    const char *name, *help;
} families[FAMILIES] = {
    [SERVING] = {"cais_db_serving",
                 "1 if the instance acknowledges commits. Absent until it has its initial data."},
    [SURVIVES] = {"cais_db_survives_failure",
                  "1 if it would still do so after the loss of any one zone."},
    [TERM] = {"cais_db_term", "Grows with each election of a primary."},
    [STATE] = {"cais_db_member_state", "Always 1; the labels say what the member does, and where."},
    [LAG] = {"cais_db_member_lag_bytes", "How much of the primary's log a standby lacks."},
    [DISK] = {"cais_db_member_disk_used_percent", "How full the disk with the member's data is."},
};

static void add(struct buffer *lines, enum family family, struct buffer *labels, uint64_t value)
{
    exposition_sample(&lines[family], families[family].name, buffer_text(labels), value);
}

static void add_member(struct buffer *lines, const char *instance_labels,
                       const Operator__Replica *replica)
{
    scope(buffer_fini) struct buffer labels = {0};
    scope(text_free) char *number = mem_format("%d", replica->member);

    buffer_append_text(&labels, instance_labels);
    exposition_label(&labels, "member", number);
    if (replica->has_lag_bytes)
        add(lines, LAG, &labels, (uint64_t)replica->lag_bytes);
    if (replica->has_disk_percent)
        add(lines, DISK, &labels, (uint64_t)replica->disk_percent);
    exposition_label(&labels, "state", replica->state);
    exposition_label(&labels, "worker", text_or(replica->worker, ""));
    exposition_label(&labels, "zone", text_or(replica->zone, ""));
    add(lines, STATE, &labels, 1);
}

static int add_instance(struct txn *txn, const Database__Instance *instance, struct buffer *lines)
{
    scope(db_replicas_fini) struct db_replicas replicas = {0};
    scope(buffer_fini) struct buffer labels = {0};
    Operator__Replication *replication;
    int r = db_replicas_read(txn, instance, &replicas);

    if (r < 0)
        return err_up(r);
    replication = db_replication_status(&replicas);
    exposition_label(&labels, "db", instance->name);
    exposition_label(&labels, "cluster", instance->cluster);
    exposition_label(&labels, "service", instance->part_name);
    if (!db_replicas_are_new(&replicas))
        add(lines, SERVING, &labels, !replication->outage);
    add(lines, SURVIVES, &labels, replication->survives_failure != 0);
    add(lines, TERM, &labels, replicas.election.term);
    for (size_t i = 0; i < replication->n_replicas; i++)
        add_member(lines, buffer_text(&labels), replication->replicas[i]);
    message_free(&replication->base);
    return 0;
}

int db_replica_metrics_print(struct txn *txn, struct buffer *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &db_instances.table);
    struct buffer lines[FAMILIES] = {0};
    const Database__Instance *instance;

    while (scan_next(&scan, &instance))
        if (db_is_serving_members(instance))
            scan.error = add_instance(txn, instance, lines);
    for (size_t i = 0; i < FAMILIES; i++) {
        if (lines[i].len > 0) {
            exposition_family(out, "gauge", families[i].name, families[i].help);
            buffer_append(out, lines[i].base, lines[i].len);
        }
        buffer_fini(&lines[i]);
    }
    return err_up(scan.error);
}
