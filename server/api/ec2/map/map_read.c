#include <errno.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/api/ec2/map/map.h"
#include "server/api/render.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/network/cidr.h"
#include "server/model/network/map_merge.h"
#include "server/model/network/map_scope.h"
#include "server/model/task/task_network.h"
#include "storage/record.h"

const struct record_table map_member_table = {.id = TABLE_NETWORK_MEMBER,
                                              .type = &network__member__descriptor};
const struct record_table map_peer_table = {.id = TABLE_NETWORK_PEER,
                                            .type = &network__peer__descriptor};
const struct record_table map_change_table = {.id = TABLE_NETWORK_CHANGE,
                                              .type = &network__change__descriptor};
const struct record_table map_name_table = {.id = TABLE_NETWORK_NAME,
                                            .type = &network__member_name__descriptor};
const struct record_table map_virtual_table = {.id = TABLE_VIRTUAL_SERVICE,
                                               .type = &network__virtual_service__descriptor};

#define APPEND(message, member, item)                                                              \
    do {                                                                                           \
        (message)->member =                                                                        \
            mem_grow((message)->member, (message)->n_##member, sizeof *(message)->member);         \
        (message)->member[(message)->n_##member++] = (item);                                       \
    } while (0)

bool map_task_address(const State__TaskStatus *status, uint32_t *out)
{
    return status->interface && status->state != STATE__TASK_STATE__TASK_STOPPED &&
           ipv4_parse(status->interface->address, out) && vpc_has_address(*out);
}

int map_change_unpack(struct bytes key, struct bytes value, Network__Change **out)
{
    if (key.len != sizeof(uint64_t))
        return err_new(-EUCLEAN);
    return err_up(record_unpack(value, &network__change__descriptor, out));
}

static int read_version(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    Network__Version *version = context;
    Network__Change *change;
    int r = map_change_unpack(key, value, &change);

    (void)txn;
    if (r < 0)
        return err_up(r);
    version->number = be64_get(key.base);
    version->time_ms = change->time_ms;
    message_free(&change->base);
    return 1;
}

int map_version(struct txn *txn, Network__Version *out)
{
    const struct key end = key_number(UINT64_MAX);

    network__version__init(out);
    return err_up(record_walk_down(txn, TABLE_NETWORK_CHANGE, &end, read_version, out));
}

/* ---- members and peers */

uint64_t map_member_digest(const Network__Member *member)
{
    return member->attachment ? attachment_digest(member->attachment) : member->digest;
}

int map_member_cohort(struct txn *txn, struct cohorts *cohorts, uint64_t task_seq,
                      const Network__Member *member, struct cohort **out)
{
    scope(task_record_free) State__Task *task = NULL;
    struct cohort *cohort = cohorts_get(cohorts, map_member_digest(member));

    if (!cohort->attachment && !member->attachment) {
        int r = table_task(txn, task_seq, &task);

        if (r != 0 || !task->attachment)
            return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    }
    if (!cohort->attachment)
        cohorts_describe(cohorts, cohort, task ? task->attachment : member->attachment);
    *out = cohort;
    return 0;
}

struct reading {
    Network__Map *map;
    struct cohorts known; /* Only their attachments. */
};

static int add_member(void *context, struct txn *txn, uint64_t seq)
{
    struct reading *reading = context;
    Network__Member *member;
    struct cohort *known;
    int r = table_get(txn, &map_member_table, key_number(seq), &member);

    if (r == TABLE_ABSENT)
        APPEND(reading->map, tasks_gone, seq);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    r = map_member_cohort(txn, &reading->known, seq, member, &known);
    if (r == 0) {
        Network__Cohort *cohort = map_cohort(reading->map, known->attachment);

        APPEND(cohort, task_seqs, seq);
        APPEND(cohort, addresses, member->address);
    }
    message_free(&member->base);
    return err_up(r);
}

static int add_all_members(struct txn *txn, Network__Map *map)
{
    const struct key all = {0};
    struct reading reading = {.map = map};
    int r = record_walk_seqs(txn, TABLE_NETWORK_MEMBER, &all, 0, add_member, &reading);

    cohorts_fini(&reading.known);
    return err_up(r);
}

int map_add_peer(void *context, struct txn *txn, uint64_t seq)
{
    Network__Map *map = context;
    Network__Peer *peer;
    int r = table_get(txn, &map_peer_table, key_number(seq), &peer);

    if (r == 0)
        APPEND(map, peers, peer);
    else if (r == TABLE_ABSENT)
        APPEND(map, peers_gone, seq);
    return r < 0 ? err_up(r) : 0;
}

static int add_names(struct txn *txn, Network__Layout *layout)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &map_name_table);
    const Network__MemberName *name;

    while (scan_next(&scan, &name))
        APPEND(layout, member_names, scan_take(&scan));
    return err_up(scan.error);
}

static int add_virtual_services(struct txn *txn, Network__Layout *layout)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &map_virtual_table);
    const Network__VirtualService *service;

    while (scan_next(&scan, &service))
        APPEND(layout, virtual_services, scan_take(&scan));
    return err_up(scan.error);
}

int map_add_layout(struct txn *txn, bool is_for_packing, Network__Map *map)
{
    int r = (is_for_packing ? layout_read_for_packing : layout_read)(txn, &map->layout);

    if (r == 0)
        r = add_names(txn, map->layout);
    if (r == 0)
        r = add_virtual_services(txn, map->layout);
    return err_up(r < 0 ? r : map_add_nodes(txn, map->layout));
}

static int read_all(struct txn *txn, Network__Map *map)
{
    const struct key all = {0};
    int r = map_add_layout(txn, false, map);

    map->complete = true;
    if (r == 0)
        r = add_all_members(txn, map);
    if (r == 0)
        r = record_walk_seqs(txn, TABLE_NETWORK_PEER, &all, 0, map_add_peer, map);
    return err_up(r);
}

int map_read_members(struct txn *txn, Network__Map **out)
{
    scope(map_free) Network__Map *map = (Network__Map *)message_new(&network__map__descriptor);
    int r = add_all_members(txn, map);

    if (r == 0)
        *out = steal(map);
    return err_up(r);
}

/* ---- the journal */

struct journal_entry {
    Network__ChangeKind kind;
    uint64_t seq;
};

struct journal {
    const Network__Version *since;
    bool has_since;
    struct journal_entry *changes; /* The changes after `since`. */
    size_t n_changes;
};

static void add_entries(struct journal *journal, const Network__Change *change)
{
    const Network__ChangeKind member = NETWORK__CHANGE_KIND__CHANGE_MEMBER;

    if (change->kind != NETWORK__CHANGE_KIND__CHANGE_MEMBERS)
        APPEND(journal, changes, ((struct journal_entry){change->kind, change->seq}));
    for (size_t i = 0; i < change->n_joined; i++)
        APPEND(journal, changes, ((struct journal_entry){member, change->joined[i]}));
    for (size_t i = 0; i < change->n_gone; i++)
        APPEND(journal, changes, ((struct journal_entry){member, change->gone[i]}));
}

static int each_change(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct journal *journal = context;
    Network__Change *change;
    int r = map_change_unpack(key, value, &change);

    (void)txn;
    if (r < 0)
        return err_up(r);
    if (journal->has_since)
        add_entries(journal, change);
    else
        journal->has_since = be64_get(key.base) == journal->since->number &&
                             change->time_ms == journal->since->time_ms;
    message_free(&change->base);
    return journal->has_since ? 0 : 1;
}

static int compare_entries(const void *a, const void *b)
{
    const struct journal_entry *one = a, *other = b;

    if (one->kind != other->kind)
        return one->kind < other->kind ? -1 : 1;
    return (one->seq > other->seq) - (one->seq < other->seq);
}

static int read_changed(struct txn *txn, struct journal *journal, Network__Map *map)
{
    struct reading reading = {.map = map};
    int r = 0;

    if (journal->n_changes > 1)
        qsort(journal->changes, journal->n_changes, sizeof *journal->changes, compare_entries);
    for (size_t i = 0; i < journal->n_changes && r == 0; i++) {
        const struct journal_entry *change = &journal->changes[i];

        if (i > 0 && compare_entries(change - 1, change) == 0)
            continue;
        if (change->kind == NETWORK__CHANGE_KIND__CHANGE_MEMBER)
            r = add_member(&reading, txn, change->seq);
        else if (change->kind == NETWORK__CHANGE_KIND__CHANGE_PEER)
            r = map_add_peer(map, txn, change->seq);
        else if (!map->layout)
            r = map_add_layout(txn, false, map);
    }
    cohorts_fini(&reading.known);
    return err_up(r);
}

int map_read(struct txn *txn, const Network__Version *since, Network__Map **out)
{
    scope(map_free) Network__Map *map = (Network__Map *)message_new(&network__map__descriptor);
    struct journal journal = {.since = since};
    struct key from;
    int r;

    map->version = mem_new(Network__Version);
    r = map_version(txn, map->version);
    if (r == 0 && since) {
        key_seq(&from, since->number);
        r = record_walk(txn, TABLE_NETWORK_CHANGE, &from, 0, each_change, &journal);
    }
    if (r == 0)
        r = journal.has_since ? read_changed(txn, &journal, map) : read_all(txn, map);
    free(journal.changes);
    if (r == 0)
        *out = steal(map);
    return err_up(r);
}
