#include "server/api/operator/doctor/task_encryption.h"

#include <errno.h>

#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_encryption.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"

#define TURN_OFF "To go without encryption, run `cais settings set task-encryption=off`."

struct search {
    struct txn *txn;
    Network__TaskEncryption wanted, actual;
    Operator__Inspection *inspection;
};

static int has_several_machines(struct txn *txn, bool *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &map_peer_table);
    scope(text_free) char *first = NULL;
    const Network__Peer *peer;

    *out = false;
    while (!*out && scan_next(&scan, &peer))
        if (peer_is_remote(peer) && first)
            *out = !text_equals(first, peer->address);
        else if (peer_is_remote(peer))
            first = mem_string(peer->address);
    return err_up(scan.error);
}

static void report_no_overlay(const struct search *search, const Network__Peer *peer,
                              const char *subject)
{
    const char *fix = peer->host->overlay == NETWORK__OVERLAY__OVERLAY_NEVER
                          ? "Remove the setting `overlay` on its machine, and restart it. " TURN_OFF
                          : "Install wireguard-tools there, and wireguard-go if its kernel has no "
                            "WireGuard. " TURN_OFF;

    if (search->actual == NETWORK__TASK_ENCRYPTION__ENCRYPTION_ON)
        inspection_add(search->inspection, &(struct finding_kind){SEVERITY_PROBLEM, "overlay", fix},
                       subject, "it has no WireGuard, which tasks' traffic between machines needs");
    else
        inspection_add(search->inspection, &(struct finding_kind){SEVERITY_RISK, "overlay", fix},
                       subject, "it has no WireGuard, so tasks' traffic cannot be encrypted");
}

static void inspect_peer(const struct search *search, const Network__Peer *peer,
                         const char *subject)
{
    static const struct finding_kind unrouted = {
        SEVERITY_RISK, "overlay",
        "Run it as root, with nftables and WireGuard, and without the setting overlay=never "
        "(docs/reference/networks.md)."};
    static const struct finding_kind partial = {SEVERITY_RISK, "overlay", "Upgrade it."};
    static const struct finding_kind ipv6 = {
        SEVERITY_PROBLEM, "overlay", "Drain it, and restart it with an IPv4 address. " TURN_OFF};
    static const struct finding_kind untried = {
        SEVERITY_RISK, "overlay", "Upgrade all workers, and fix what is reported about WireGuard."};
    const Network__Host *host = peer->host;

    if (address_evades_overlay(peer->address))
        inspection_add(search->inspection, &ipv6, subject,
                       "its address is IPv6, so calls to its ports are not encrypted");
    if (!host->subnet)
        inspection_add_production(search->inspection, &unrouted, subject,
                                  "it has no routes, so its tasks' traffic is not encrypted");
    else if (!host->overlay_port)
        report_no_overlay(search, peer, subject);
    else if (search->actual == NETWORK__TASK_ENCRYPTION__ENCRYPTION_WHEN_READY &&
             peer_delays_encryption(peer))
        inspection_add(search->inspection, &untried, subject,
                       "it is not ready to encrypt its tasks' traffic");
    else if (search->actual == NETWORK__TASK_ENCRYPTION__ENCRYPTION_ON && host->n_ports == 0)
        inspection_add_production(
            search->inspection, &partial, subject,
            "calls of other machines to its published ports are not encrypted");
}

static int inspect_peers(const struct search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &map_peer_table);
    const Network__Peer *peer;

    while (scan_next(&scan, &peer)) {
        scope(worker_record_free) State__Worker *worker = NULL;
        scope(text_free) char *subject = NULL;
        int r = table_worker(search->txn, peer->seq, &worker);

        if (r != 0)
            return r > 0 ? err_new(-EUCLEAN) : err_up(r);
        subject = mem_format("worker %s", worker->name);
        if (peer_is_remote(peer))
            inspect_peer(search, peer, subject);
    }
    return err_up(scan.error);
}

static void inspect_setting(const struct search *search)
{
    static const struct finding_kind waiting = {
        SEVERITY_PROBLEM, "overlay",
        "Encryption starts by itself once the other findings of this check are fixed. " TURN_OFF};
    static const struct finding_kind off = {SEVERITY_RISK, "overlay",
                                            "Run `cais settings set task-encryption=when-ready`."};
    static const struct finding_kind unavailable = {
        SEVERITY_RISK, "overlay", "Finish the upgrade (docs/guides/upgrades.md)."};
    static const char text[] = "tasks' traffic between the machines of a segment is not encrypted";

    if (search->actual == NETWORK__TASK_ENCRYPTION__ENCRYPTION_WHEN_READY)
        inspection_add(search->inspection, &waiting, NULL, "%s: task-encryption is when-ready",
                       text);
    else if (search->wanted == NETWORK__TASK_ENCRYPTION__ENCRYPTION_OFF)
        inspection_add_production(search->inspection, &off, NULL, "%s", text);
    else if (search->actual == NETWORK__TASK_ENCRYPTION__ENCRYPTION_UNAVAILABLE)
        inspection_add_production(search->inspection, &unavailable, NULL, "%s", text);
}

int inspect_task_encryption(const struct render *render, Operator__Inspection *inspection)
{
    struct search search = {.txn = render->txn, .inspection = inspection};
    bool is_needed;
    int r = has_several_machines(search.txn, &is_needed)
                ?: map_encryption_setting(search.txn, &search.wanted)
                ?: map_encryption(search.txn, &search.actual);

    if (r < 0 || !is_needed)
        return err_up(r);
    inspect_setting(&search);
    return search.wanted == NETWORK__TASK_ENCRYPTION__ENCRYPTION_OFF
               ? 0
               : err_up(inspect_peers(&search));
}
