#include "server/api/ec2/map/layout_domains.h"

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/codec/message.h"
#include "proto/task/service_connect.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/elbv2/names.h"
#include "server/api/render.h"

static Network__VpcDomain *vpc_domain_new(const State__Namespace *record)
{
    Network__VpcDomain *domain =
        (Network__VpcDomain *)message_new(&network__vpc_domain__descriptor);

    domain->name = mem_string(record->name);
    domain->vpc_id = mem_string(record->vpc_id);
    return domain;
}

int layout_add_domains(struct txn *txn, Network__Layout *layout)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(scan_fini) struct scan scan = scan_all(txn, &namespace_table);
    const State__Namespace *record;
    int r = table_settings(txn, &settings);

    /* Below level 2, workers would not be notified of changes. */
    if (r != 0 || settings->level < 2)
        return r < 0 ? err_up(r) : 0;
    ADD(layout, domains, mem_string(BALANCER_DOMAIN));
    ADD(layout, domains, mem_string(CONNECT_DOMAIN));
    /* An HTTP namespace has no DNS zone, so it does not shadow any outside name. */
    while (scan_next(&scan, &record))
        if (record->dns && *record->vpc_id)
            ADD(layout, vpc_domains, vpc_domain_new(record));
        else if (record->dns)
            ADD(layout, domains, mem_string(record->name));
    return err_up(scan.error);
}
