/*
 * From level 5 on, tasks' traffic between machines uses the overlay. No table shows whether a
 * firewall lets it pass, so a cluster of several machines waits until its workers have tried it.
 */
#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_encryption.h"
#include "server/api/ec2/map/map_write.h"
#include "server/migrations/state/steps.h"

int encrypt_tasks_when_ready(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &map_peer_table);
    Network__TaskEncryption setting;
    const Network__Peer *peer;
    size_t count = 0;
    int r = map_encryption_setting(a->txn, &setting);

    while (r == 0 && count < 2 && scan_next(&scan, &peer))
        count += peer_delays_encryption(peer);
    if (r < 0 || scan.error < 0)
        return err_up(r < 0 ? r : scan.error);
    return err_up(count == 2 && setting != NETWORK__TASK_ENCRYPTION__ENCRYPTION_OFF
                      ? map_set_encryption(a, "when-ready")
                      : map_append_layout_change(a));
}
