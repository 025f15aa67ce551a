#include "server/api/ec2/map/map_index.h"

#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/sorted.h"
#include "server/model/network/map_merge.h"
#include "storage/record.h"

enum { HISTORY_MIN = 10 * MAP_CHANGES_KEPT }; /* Up to twice as many changes are remembered. */

void map_index_fini(struct map_index *index)
{
    for (size_t i = 0; i < index->peer_count; i++)
        buffer_fini(&index->peers[i].packed);
    buffer_fini(&index->layout.packed);
    cohorts_fini(&index->cohorts);
    free(index->peers);
    free(index->peer_seqs);
    free(index->times_ms);
    *index = (struct map_index){0};
}

/* ---- the layout and peers */

static int read_layout(struct map_index *index, struct txn *txn)
{
    scope(map_free) Network__Map *map = (Network__Map *)message_new(&network__map__descriptor);
    int r = map_add_layout(txn, true, map);

    if (r == 0)
        map_pack(map, &index->layout.packed);
    return err_up(r);
}

static struct map_piece *peer_of(struct map_index *index, uint64_t seq)
{
    size_t count = index->peer_count, at = numbers_lower_bound(index->peer_seqs, count, seq);

    if (at < count && index->peer_seqs[at] == seq)
        return &index->peers[at];
    index->peer_seqs = mem_grow(index->peer_seqs, count, sizeof seq);
    index->peers = mem_grow(index->peers, count, sizeof *index->peers);
    memmove(index->peer_seqs + at + 1, index->peer_seqs + at, (count - at) * sizeof seq);
    memmove(index->peers + at + 1, index->peers + at, (count - at) * sizeof *index->peers);
    index->peer_seqs[at] = seq;
    index->peers[at] = (struct map_piece){0};
    index->peer_count++;
    return &index->peers[at];
}

static int read_peer(void *index, struct txn *txn, uint64_t seq)
{
    scope(map_free) Network__Map *map = (Network__Map *)message_new(&network__map__descriptor);
    struct map_piece *peer = peer_of(index, seq);
    int r = map_add_peer(map, txn, seq);

    peer->is_gone = map->n_peers == 0;
    peer->packed.len = 0;
    map_pack(map, &peer->packed);
    return err_up(r);
}

/* ---- members */

/* Takes ownership of `member`. */
static int add_member(struct map_index *index, struct txn *txn, uint64_t seq,
                      Network__Member *member)
{
    struct cohort *cohort;
    int r = map_member_cohort(txn, &index->cohorts, seq, member, &cohort);

    if (r == 0)
        cohort_add(cohort, seq, member->address, member->number);
    message_free(&member->base);
    return err_up(r);
}

struct loading {
    struct map_index *index;
    size_t left_count;
};

static int load_member(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct loading *loading = context;
    Network__Member *member;
    int r;

    if (key.len != sizeof(uint64_t))
        return err_new(-EUCLEAN);
    loading->index->loaded_seq = be64_get(key.base);
    r = record_unpack(value, &network__member__descriptor, &member);
    if (r == 0)
        r = add_member(loading->index, txn, loading->index->loaded_seq, member);
    return r < 0 ? err_up(r) : --loading->left_count == 0;
}

static int load_members(struct map_index *index, struct txn *txn, size_t step_count)
{
    const struct key from = key_number(index->loaded_seq + 1);
    struct loading loading = {index, step_count};
    int r = record_walk(txn, TABLE_NETWORK_MEMBER, &from, 0, load_member, &loading);

    if (r < 0 || loading.left_count == 0)
        return err_up(r);
    for (size_t i = 0; i < index->cohorts.by_digest.count; i++)
        cohort_sort(index->cohorts.by_digest.items[i]);
    index->is_loaded = true;
    return 0;
}

/* ---- the journal */

/* Members that loading has yet to reach are left to it. */
static int follow_members(struct map_index *index, struct txn *txn, const Network__Change *change)
{
    if (change->n_gone != change->n_gone_digests)
        return err_new(-EUCLEAN);
    for (size_t i = 0; i < change->n_gone; i++)
        cohort_remove(cohorts_get(&index->cohorts, change->gone_digests[i]), change->gone[i],
                      index->number);
    for (size_t i = 0; i < change->n_joined; i++) {
        Network__Member *member;
        uint64_t seq = change->joined[i];
        int r = index->is_loaded || seq <= index->loaded_seq
                    ? table_get(txn, &map_member_table, key_number(seq), &member)
                    : TABLE_ABSENT;

        if (r == 0)
            r = add_member(index, txn, seq, member);
        if (r < 0)
            return err_up(r);
    }
    return 0;
}

static int follow_change(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct map_index *index = context;
    Network__Change *change;
    int r = map_change_unpack(key, value, &change);

    if (r < 0)
        return err_up(r);
    index->number = be64_get(key.base);
    if (change->kind == NETWORK__CHANGE_KIND__CHANGE_MEMBERS) {
        r = follow_members(index, txn, change);
    } else if (change->kind == NETWORK__CHANGE_KIND__CHANGE_PEER) {
        peer_of(index, change->seq)->number = index->peers_number = index->number;
        r = read_peer(index, txn, change->seq);
    } else if (change->kind == NETWORK__CHANGE_KIND__CHANGE_LAYOUT) {
        index->layout.number = index->number;
        index->layout.packed.len = 0;
    } else {
        index->time_count = 0; /* No part is older than a change of level 2. */
    }
    index->times_ms = mem_grow(index->times_ms, index->time_count, sizeof(uint64_t));
    index->times_ms[index->time_count++] = change->time_ms;
    message_free(&change->base);
    return err_up(r);
}

static void forget_old_changes(struct map_index *index)
{
    size_t kept = 0;

    if (index->time_count / 2 < HISTORY_MIN)
        return;
    memmove(index->times_ms, index->times_ms + index->time_count - HISTORY_MIN,
            HISTORY_MIN * sizeof *index->times_ms);
    index->time_count = HISTORY_MIN;
    cohorts_forget(&index->cohorts, index->number - HISTORY_MIN);
    for (size_t i = 0; i < index->peer_count; i++) {
        if (index->peers[i].is_gone && index->peers[i].number <= index->number - HISTORY_MIN) {
            buffer_fini(&index->peers[i].packed);
            continue;
        }
        index->peer_seqs[kept] = index->peer_seqs[i];
        index->peers[kept++] = index->peers[i];
    }
    index->peer_count = kept;
}

/* Returns TABLE_ABSENT if the journal does not have the index's last change. */
static int find_last_change(const struct map_index *index, struct txn *txn)
{
    Network__Change *change;
    int r = index->time_count
                ? table_get(txn, &map_change_table, key_number(index->number), &change)
                : TABLE_ABSENT;

    if (r != 0)
        return r < 0 ? err_up(r) : r;
    r = change->time_ms == index->times_ms[index->time_count - 1] ? 0 : TABLE_ABSENT;
    message_free(&change->base);
    return r;
}

static int follow_journal(struct map_index *index, struct txn *txn)
{
    const struct key all = {0};
    struct key from;
    int r = find_last_change(index, txn);

    if (r == TABLE_ABSENT) {
        map_index_fini(index);
        r = record_walk_seqs(txn, TABLE_NETWORK_PEER, &all, 0, read_peer, index);
    }
    from = key_number(index->number + 1);
    if (r == 0)
        r = record_walk(txn, TABLE_NETWORK_CHANGE, &from, 0, follow_change, index);
    return r == 0 && index->time_count == 0 ? err_new(-EUCLEAN) : err_up(r);
}

int map_index_update(struct map_index *index, struct txn *txn, size_t step_count)
{
    int r = follow_journal(index, txn);

    if (r == 0 && !index->is_loaded)
        r = load_members(index, txn, step_count);
    if (r == 0 && !index->is_loaded)
        return MAP_INDEX_LOADING;
    if (r == 0 && index->layout.packed.len == 0)
        r = read_layout(index, txn);
    if (r < 0)
        map_index_fini(index);
    forget_old_changes(index);
    return err_up(r);
}
