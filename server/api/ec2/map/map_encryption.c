#include "server/api/ec2/map/map_encryption.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include "server/api/operator/settings/stored.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/migrations/state/levels.h"
#include "server/model/network/cidr.h"

int map_encryption_setting(struct txn *txn, Network__TaskEncryption *out)
{
    scope(text_free) char *value = NULL;
    int r = stored_setting_read(txn, TASK_ENCRYPTION_SETTING, &value);

    if (r < 0)
        return err_up(r);
    if (text_equals(value, "off"))
        *out = NETWORK__TASK_ENCRYPTION__ENCRYPTION_OFF;
    else if (text_equals(value, "when-ready"))
        *out = NETWORK__TASK_ENCRYPTION__ENCRYPTION_WHEN_READY;
    else
        *out = NETWORK__TASK_ENCRYPTION__ENCRYPTION_ON;
    return 0;
}

int map_encryption(struct txn *txn, Network__TaskEncryption *out)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = table_settings(txn, &settings);

    if (r < 0)
        return err_up(r);
    if (settings && !settings_are_before(settings, LEVEL_TASK_ENCRYPTION))
        return err_up(map_encryption_setting(txn, out));
    *out = NETWORK__TASK_ENCRYPTION__ENCRYPTION_UNAVAILABLE;
    return 0;
}

bool peer_is_remote(const Network__Peer *peer)
{
    uint32_t address;

    if (!peer->host || text_equals(peer->address, "::1"))
        return false;
    return !ipv4_parse(peer->address, &address) || address >> IN_CLASSA_NSHIFT != IN_LOOPBACKNET;
}

bool address_evades_overlay(const char *address)
{
    struct in6_addr ipv6;

    return inet_pton(AF_INET6, address, &ipv6) == 1 && !IN6_IS_ADDR_LOOPBACK(&ipv6);
}

bool peer_delays_encryption(const Network__Peer *peer)
{
    return peer_is_remote(peer) && peer->host->subnet && !peer->host->is_overlay_ready;
}
