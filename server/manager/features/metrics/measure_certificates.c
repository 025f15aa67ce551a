#include "server/api/acm/names.h"
#include "server/api/acm/order.h"
#include "server/api/state/tables.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/metrics/measure.h"

static void measure_certificate(const State__Settings *settings, const State__Certificate *record,
                                uint64_t wall_ms, struct measured *measured)
{
    scope(text_free) char *arn = certificate_arn(settings, record->id);
    const struct measured_name name = {.space = "AWS/CertificateManager",
                                       .metric = "DaysToExpiry",
                                       .unit = "None",
                                       .dimensions = {{"CertificateArn", arn}}};
    double days = (double)certificate_days_to_expiry(record->terms, wall_ms);

    measured_gauge(measured, &name,
                   &(struct metric_set){.count = 1, .sum = days, .min = days, .max = days});
}

int measure_certificates(const struct measurement *measurement, void **memory)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(scan_fini) struct scan scan = {0};
    const State__Certificate *record;
    int r;

    (void)memory;
    if (!measurement->ends_period)
        return 0;
    r = read_stale(measurement->env, &txn);
    if (r == 0)
        r = table_settings(txn, &settings);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    scan = scan_all(txn, &certificate_table);
    while (scan_next(&scan, &record))
        if (record->terms)
            measure_certificate(settings, record, measurement->to_ms, measurement->measured);
    return err_up(scan.error);
}
