#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/api/ec2/map/map.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/record.h"

struct walk {
    struct map_peer_changes changes;
    uint64_t next_number;
    bool has_other;
};

static int add_change(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct walk *walk = context;
    struct map_peer_changes *changes = &walk->changes;
    Network__Change *change;
    int r = map_change_unpack(key, value, &change);

    (void)txn;
    if (r < 0)
        return err_up(r);
    walk->has_other = change->kind != NETWORK__CHANGE_KIND__CHANGE_PEER ||
                      be64_get(key.base) != walk->next_number;
    changes->items = mem_grow(changes->items, changes->count, sizeof *changes->items);
    changes->items[changes->count++] = (struct map_peer_change){change->seq, walk->next_number++};
    message_free(&change->base);
    return walk->has_other;
}

static int compare_changes(const void *a, const void *b)
{
    const struct map_peer_change *one = a, *other = b;

    if (one->worker_seq != other->worker_seq)
        return one->worker_seq < other->worker_seq ? -1 : 1;
    return (one->number > other->number) - (one->number < other->number);
}

int map_read_peer_changes(struct txn *txn, uint64_t after_number, struct map_peer_changes *out)
{
    struct walk walk = {.next_number = after_number + 1};
    struct key from;
    int r;

    key_seq(&from, walk.next_number);
    r = record_walk(txn, TABLE_NETWORK_CHANGE, &from, 0, add_change, &walk);
    if (r < 0 || walk.has_other) {
        map_peer_changes_fini(&walk.changes);
        return r < 0 ? err_up(r) : MAP_NOT_ONLY_PEERS;
    }
    if (walk.changes.count > 1)
        qsort(walk.changes.items, walk.changes.count, sizeof *walk.changes.items, compare_changes);
    *out = walk.changes;
    return 0;
}

uint64_t map_peer_changed_at(const struct map_peer_changes *changes, uint64_t worker_seq)
{
    size_t low = 0, high = changes->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (changes->items[middle].worker_seq <= worker_seq)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == 0 || changes->items[low - 1].worker_seq != worker_seq)
        return 0;
    return changes->items[low - 1].number;
}

void map_peer_changes_fini(struct map_peer_changes *changes)
{
    free(changes->items);
    *changes = (struct map_peer_changes){0};
}
