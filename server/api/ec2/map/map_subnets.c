#include "server/api/ec2/map/map_subnets.h"

#include "server/base/err.h"
#include "server/model/network/subnet_set.h"
#include "storage/record.h"

static struct key key_of(uint32_t subnet)
{
    struct key key = {0};

    key_add_u32(&key, subnet);
    return key;
}

int map_host_granted(struct txn *txn, uint64_t worker_seq, const Network__Host *reported,
                     Network__Host *out)
{
    const struct key key = key_of(reported->subnet);
    uint64_t owner_seq = worker_seq;
    int r = record_get_seq(txn, TABLE_NETWORK_SUBNET, &key, &owner_seq);

    if (r < 0)
        return err_up(r);
    *out = *reported;
    if (owner_seq != worker_seq || !worker_subnet_is_valid(reported->subnet))
        out->subnet = 0;
    return 0;
}

int map_update_subnet(struct txn *txn, uint64_t worker_seq, uint32_t before, uint32_t after)
{
    const struct key old = key_of(before), new = key_of(after);
    int r = 0;

    if (before == after)
        return 0;
    if (before)
        r = record_drop(txn, TABLE_NETWORK_SUBNET, &old);
    if (r == 0 && after)
        r = record_put_seq(txn, TABLE_NETWORK_SUBNET, &new, worker_seq);
    return err_up(r);
}
