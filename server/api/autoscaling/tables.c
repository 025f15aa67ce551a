/* Scalable targets, keyed by service sequence number. */
#include "server/api/autoscaling/tables.h"
#include "proto/base/err.h"
#include "server/api/autoscaling/tables_write.h"
#include "server/api/state/tables_write.h"
#include "storage/record.h"

int table_scaling(struct txn *txn, uint64_t service_seq, State__Scaling **out)
{
    struct key key;
    int r;

    key_seq(&key, service_seq);
    r = record_get(txn, TABLE_SCALING, &key, &state__scaling__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

struct scaling_walk {
    int (*each)(void *context, const State__Scaling *scaling);
    void *context;
};

static int each_scaling(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct scaling_walk *walk = context;
    State__Scaling *scaling;
    int r = record_unpack(value, &state__scaling__descriptor, &scaling);

    (void)txn;
    (void)key;
    if (r < 0)
        return err_up(r);
    r = walk->each(walk->context, scaling);
    state__scaling__free_unpacked(scaling, NULL);
    return r;
}

int table_scalings(struct txn *txn, uint64_t after_service_seq,
                   int (*each)(void *context, const State__Scaling *scaling), void *context)
{
    struct scaling_walk walk = {each, context};
    struct key from;

    if (after_service_seq == UINT64_MAX)
        return 0;
    key_seq(&from, after_service_seq + 1);
    return err_up(record_walk(txn, TABLE_SCALING, &from, 0, each_scaling, &walk));
}

int table_put_scaling(struct txn *txn, const State__Scaling *scaling)
{
    struct key key;

    key_seq(&key, scaling->service_seq);
    return err_up(record_put(txn, TABLE_SCALING, &key, &scaling->base));
}

int table_del_scaling(struct txn *txn, uint64_t service_seq)
{
    struct key key;

    key_seq(&key, service_seq);
    return err_up(record_drop(txn, TABLE_SCALING, &key));
}
