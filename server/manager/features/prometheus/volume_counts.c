#include "server/manager/features/prometheus/volume_counts.h"

#include <errno.h>

#include "server/api/render.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/standby/standby.h"
#include "server/manager/features/prometheus/exposition.h"
#include "server/system/clock.h"

enum family {
    COPIES,
    SIZE,
    MISSING,
    STARTED_EMPTY,
    UNREACHABLE,
    UNUSED,
    STANDBY_AT,
    STANDBY_LACKING,
    BACKED_UP_AT,
    BACKUP_DUE_AT,
    BACKUP_FAILING,
    JOB_STARTED_AT,
    FAMILIES
};

static const struct {
    const char *name, *help;
} families[FAMILIES] = {
    [COPIES] = {"cais_volume_copies", "The volume's copies that tasks may use."},
    [SIZE] = {"cais_volume_size_bytes", "The size of the largest of them, once it is measured."},
    [MISSING] = {"cais_volume_copies_missing", "Copies whose directory has disappeared."},
    [STARTED_EMPTY] = {"cais_volume_copies_started_empty",
                       "Copies that were created empty while another worker had the data."},
    [UNREACHABLE] = {"cais_volume_copies_unreachable",
                     "Usable copies on workers that are lost or removed."},
    [UNUSED] = {"cais_volume_copies_unused",
                "Copies that a move or restore has replaced, or that wait to be deleted."},
    [STANDBY_AT] = {"cais_volume_standby_current_timestamp_seconds",
                    "The volume's standby copy has what was written until then."},
    [STANDBY_LACKING] = {"cais_volume_standby_lacking",
                         "1 if the volume should have a current standby copy, and has none."},
    [BACKED_UP_AT] = {"cais_volume_backup_last_success_timestamp_seconds",
                      "When the volume's newest successful backup started."},
    [BACKUP_DUE_AT] = {"cais_volume_backup_due_timestamp_seconds",
                       "When its schedule requires a newer one."},
    [BACKUP_FAILING] = {"cais_volume_backup_failing", "1 if the volume's last backup failed."},
    [JOB_STARTED_AT] = {"cais_volume_job_started_timestamp_seconds",
                        "When the move, backup or restore that is in progress started."},
};

struct count {
    struct txn *txn;
    uint64_t now_ms;
    struct buffer lines[FAMILIES];
    size_t series[FAMILIES];
    uint64_t omitted;
    State__Cluster *cluster; /* Of the last volume. */
    struct buffer labels;
};

static void add(struct count *count, enum family family, uint64_t value)
{
    if (count->series[family]++ < VOLUME_SERIES_MAX)
        exposition_sample(&count->lines[family], families[family].name, buffer_text(&count->labels),
                          value);
    else
        count->omitted++;
}

static int is_reachable(struct txn *txn, uint64_t worker_seq, bool *out)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, worker_seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, worker_seq, &usage);
    *out = r == 0 && usage->connected && worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE;
    return r < 0 ? err_up(r) : 0;
}

static int add_copies(struct count *count, const Volume__Volume *volume)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(count->txn, &volume_copy_table, key_number(volume->seq));
    uint64_t values[UNUSED + 1] = {[COPIES] = volume_is_pooled(volume)};
    bool is_measured = false, reachable;
    Volume__Copy *copy;

    while (scan_next(&scan, &copy)) {
        values[MISSING] += copy->state == VOLUME__COPY_STATE__COPY_MISSING;
        values[UNUSED] += copy->state == VOLUME__COPY_STATE__COPY_SUPERSEDED ||
                          copy->state == VOLUME__COPY_STATE__COPY_REMOVING;
        if (!copy_is_usable(copy))
            continue;
        scan.error = is_reachable(count->txn, copy->worker_seq, &reachable);
        values[COPIES]++;
        values[STARTED_EMPTY] += copy->started_empty != 0;
        values[UNREACHABLE] += !reachable;
        values[SIZE] = copy->size_bytes > values[SIZE] ? copy->size_bytes : values[SIZE];
        is_measured |= copy->measured_ms != 0;
    }
    for (enum family family = COPIES; family <= UNUSED; family++)
        if (family == SIZE ? is_measured : family == COPIES || values[family] > 0)
            add(count, family, values[family]);
    return err_up(scan.error);
}

static int add_standby(struct count *count, const Volume__Volume *volume)
{
    scope(text_free) char *problem = NULL;
    enum standby_health health;
    int r = standby_check(count->txn, volume, count->now_ms, &health, &problem);

    if (standby_exists(volume))
        add(count, STANDBY_AT, volume->standby->current_ms / 1000);
    if (r == 0 && health != STANDBY_NOT_NEEDED && health != STANDBY_CURRENT)
        add(count, STANDBY_LACKING, 1);
    return err_up(r);
}

static void add_backups(struct count *count, const Volume__Volume *volume)
{
    int64_t every_seconds = volume->backup_plan ? volume->backup_plan->every_seconds : 0;
    uint64_t newest_ms = volume->backup ? volume->backup->time_ms : volume->created_ms;

    if (volume->backup)
        add(count, BACKED_UP_AT, newest_ms / 1000);
    if (every_seconds > 0)
        add(count, BACKUP_DUE_AT, newest_ms / 1000 + (uint64_t)every_seconds);
    if (*volume->backup_problem)
        add(count, BACKUP_FAILING, 1);
}

static int add_volume(struct count *count, const Volume__Volume *volume)
{
    int r = 0;

    if (!count->cluster || count->cluster->seq != volume->cluster_seq) {
        cluster_record_free(steal(count->cluster));
        r = table_cluster(count->txn, volume->cluster_seq, &count->cluster);
    }
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    /* Another cluster may have a deleted one's name, and a series must be unique. */
    if (count->cluster->status != STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
        return 0;
    buffer_clear(&count->labels);
    exposition_label(&count->labels, "cluster", count->cluster->name);
    exposition_label(&count->labels, "volume", volume->name);
    r = add_copies(count, volume);
    if (r == 0)
        r = add_standby(count, volume);
    add_backups(count, volume);
    if (volume->job) {
        exposition_label(&count->labels, "kind", job_kind_name(volume->job->kind));
        add(count, JOB_STARTED_AT, volume->job->started_ms / 1000);
    }
    return err_up(r);
}

int volume_counts_collect(struct txn *txn, struct buffer *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &volume_table);
    struct count count = {.txn = txn, .now_ms = clock_wall_ms()};
    Volume__Volume *volume;

    while (scan_next(&scan, &volume))
        scan.error = add_volume(&count, volume);
    for (size_t i = 0; i < FAMILIES; i++) {
        if (count.lines[i].len > 0) {
            exposition_family(out, "gauge", families[i].name, families[i].help);
            buffer_append(out, count.lines[i].base, count.lines[i].len);
        }
        buffer_fini(&count.lines[i]);
    }
    if (count.omitted > 0)
        exposition_gauge(out, "cais_volume_series_omitted",
                         "Series about volumes that are missing because of the limit.",
                         count.omitted);
    cluster_record_free(count.cluster);
    buffer_fini(&count.labels);
    return err_up(scan.error);
}
