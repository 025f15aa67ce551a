#include "server/api/ec2/map/map_write.h"

#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ec2/api.h"
#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_encryption.h"
#include "server/api/ec2/map/map_subnets.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/settings/stored.h"
#include "server/api/state/record_cache.h"
#include "server/base/mem.h"
#include "server/migrations/model/first_attachment.h"
#include "server/model/network/map_scope.h"
#include "server/model/network/worker_groups.h"

enum { BATCH_MEMBERS = 128 };

/* The members that a command has added and removed since its last entry in the journal. */
struct map_batch {
    uint64_t number; /* Of the entry that they will be. 0: there are none. */
    size_t joined_count, gone_count;
    uint64_t joined[BATCH_MEMBERS], gone[BATCH_MEMBERS], gone_digests[BATCH_MEMBERS];
};

static int put_change(struct apply *a, uint64_t number, Network__Change *change)
{
    int r;

    change->time_ms = a->now_ms;
    r = table_put_at(a->txn, &map_change_table, key_number(number), change);
    if (r < 0 || number <= MAP_CHANGES_KEPT)
        return err_up(r);
    return err_up(table_del_at(a->txn, &map_change_table, key_number(number - MAP_CHANGES_KEPT)));
}

int map_flush(struct apply *a)
{
    Network__Change change = NETWORK__CHANGE__INIT;
    struct map_batch *batch = a->map_batch;
    int r;

    if (!batch || batch->number == 0)
        return 0;
    change.kind = NETWORK__CHANGE_KIND__CHANGE_MEMBERS;
    change.joined = batch->joined;
    change.n_joined = batch->joined_count;
    change.gone = batch->gone;
    change.gone_digests = batch->gone_digests;
    change.n_gone = change.n_gone_digests = batch->gone_count;
    r = put_change(a, batch->number, &change);
    batch->number = batch->joined_count = batch->gone_count = 0;
    return err_up(r);
}

/* Get the number of the next entry. */
static int next_number(struct apply *a, uint64_t *out)
{
    Network__Version last;
    int r = map_flush(a);

    if (r == 0)
        r = map_version(a->txn, &last);
    if (r == 0)
        *out = last.number + 1;
    return err_up(r);
}

/* Ensure that a->map_batch has a number, and space for a member. */
static int prepare_batch(struct apply *a)
{
    struct map_batch *batch = a->map_batch;

    if (!batch) {
        batch = a->map_batch = a->memory.alloc(a->memory.allocator_data, sizeof *batch);
        batch->number = batch->joined_count = batch->gone_count = 0;
    }
    if (batch->number != 0 && batch->joined_count + batch->gone_count < BATCH_MEMBERS)
        return 0;
    return err_up(next_number(a, &batch->number));
}

static int append_to_journal(struct apply *a, Network__ChangeKind kind, uint64_t seq)
{
    Network__Change change = NETWORK__CHANGE__INIT;
    uint64_t number = 0;
    int r = next_number(a, &number);

    change.kind = kind;
    change.seq = seq;
    return err_up(r < 0 ? r : put_change(a, number, &change));
}

/* Store a member or peer, or remove it if `record` is NULL, and add the change to the journal. */
static int change(struct apply *a, Network__ChangeKind kind, uint64_t seq,
                  const ProtobufCMessage *record)
{
    const struct record_table *table =
        kind == NETWORK__CHANGE_KIND__CHANGE_MEMBER ? &map_member_table : &map_peer_table;
    int r = record ? table_put_at(a->txn, table, key_number(seq), record)
                   : table_del_at(a->txn, table, key_number(seq));

    return err_up(r < 0 ? r : append_to_journal(a, kind, seq));
}

int map_append_layout_change(struct apply *a)
{
    return err_up(append_to_journal(a, NETWORK__CHANGE_KIND__CHANGE_LAYOUT, 0));
}

int map_record_layout_change(struct apply *a)
{
    return apply_is_before(a, LEVEL_NETWORK_MAP) ? 0 : err_up(map_append_layout_change(a));
}

/* ---- members */

static int add_to_batch(struct apply *a, const State__Task *task, Network__Member *member)
{
    int r = prepare_batch(a);

    if (r < 0)
        return err_up(r);
    if (task->attachment)
        member->digest = attachment_digest(steal(member->attachment));
    member->number = a->map_batch->number;
    a->map_batch->joined[a->map_batch->joined_count++] = task->seq;
    return err_up(table_put_at(a->txn, &map_member_table, key_number(task->seq), member));
}

static int remove_member(struct apply *a, uint64_t seq, const Network__Member *member)
{
    int r;

    if (apply_is_before(a, LEVEL_MAP_PARTS))
        return err_up(change(a, NETWORK__CHANGE_KIND__CHANGE_MEMBER, seq, NULL));
    r = prepare_batch(a);
    if (r < 0)
        return err_up(r);
    a->map_batch->gone_digests[a->map_batch->gone_count] = map_member_digest(member);
    a->map_batch->gone[a->map_batch->gone_count++] = seq;
    return err_up(table_del_at(a->txn, &map_member_table, key_number(seq)));
}

int map_add_member(struct apply *a, const State__Task *task, uint32_t address)
{
    Network__Member member = NETWORK__MEMBER__INIT;
    scope(message_free) ProtobufCMessage *owned = NULL;
    const State__Worker *worker;

    member.address = address;
    member.attachment = task->attachment;
    if (!member.attachment) {
        int r = read_worker(a, task->worker_seq, &worker);

        if (r != 0)
            return r < 0 ? err_up(r) : err_new(-EUCLEAN);
        member.attachment = first_attachment_new(worker->zone);
        owned = &member.attachment->base;
    }
    if (!apply_is_before(a, LEVEL_MAP_PARTS))
        return err_up(add_to_batch(a, task, &member));
    return err_up(change(a, NETWORK__CHANGE_KIND__CHANGE_MEMBER, task->seq, &member.base));
}

/* A member keeps the first address that was reported: map_merge() relies on that. */
int map_update_task(struct apply *a, const State__Task *task, const State__TaskStatus *before,
                    const State__TaskStatus *after)
{
    bool ends = after->state == STATE__TASK_STATE__TASK_STOPPED;
    scope(message_free) ProtobufCMessage *member = NULL;
    uint32_t address = 0;
    bool joins = !ends && !map_task_address(before, &address) && map_task_address(after, &address);
    int r = 0;

    if ((!joins && !(ends && after->interface)) || apply_is_before(a, LEVEL_NETWORK_MAP))
        return 0;
    if (before->interface)
        r = table_get(a->txn, &map_member_table, key_number(task->seq), &member);
    if (r < 0)
        return err_up(r);
    if (joins)
        return member ? 0 : err_up(map_add_member(a, task, address));
    return member ? err_up(remove_member(a, task->seq, (Network__Member *)member)) : 0;
}

/* ---- encryption */

int map_set_encryption(struct apply *a, const char *value)
{
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    Operator__UpdateSettingsRequest request = OPERATOR__UPDATE_SETTINGS_REQUEST__INIT;
    Operator__Setting setting = OPERATOR__SETTING__INIT;
    int r = stored_settings_get(a->txn, &stored);

    if (r < 0)
        return err_up(r);
    setting.name = (char *)TASK_ENCRYPTION_SETTING;
    setting.value = (char *)value;
    request.set = (Operator__Setting *[]){&setting};
    request.n_set = 1;
    stored_settings_update(stored, &request);
    r = table_put_at(a->txn, &stored_settings_table, key_text(STORED_SETTINGS_KEY), stored);
    return err_up(r < 0 ? r : map_append_layout_change(a));
}

static int encrypt_if_ready(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &map_peer_table);
    Network__TaskEncryption encryption;
    const Network__Peer *peer;
    int r = map_encryption(a->txn, &encryption);

    if (r < 0 || encryption != NETWORK__TASK_ENCRYPTION__ENCRYPTION_WHEN_READY)
        return err_up(r);
    while (scan_next(&scan, &peer))
        if (peer_delays_encryption(peer))
            return 0;
    return err_up(scan.error ?: map_set_encryption(a, "on"));
}

int map_update_encryption(struct apply *a, Network__TaskEncryption before)
{
    Network__TaskEncryption now;
    int r = map_encryption(a->txn, &now);

    if (r < 0 || now == before)
        return err_up(r);
    return err_up(map_append_layout_change(a) ?: encrypt_if_ready(a));
}

/* ---- peers */

static int change_peer(struct apply *a, uint64_t seq, const ProtobufCMessage *peer)
{
    return err_up(change(a, NETWORK__CHANGE_KIND__CHANGE_PEER, seq, peer) ?: encrypt_if_ready(a));
}

/* `current` is the worker's existing peer, or NULL. */
static int put_peer(struct apply *a, const State__Worker *worker, Network__Host *host,
                    const Network__Peer *current)
{
    bool is_gone = worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE;
    Network__Peer peer = NETWORK__PEER__INIT;
    char *group_ids[LIMIT_SECURITY_GROUPS];
    struct worker_groups groups;
    int r =
        map_update_subnet(a->txn, worker->seq, current && current->host ? current->host->subnet : 0,
                          is_gone || !host ? 0 : host->subnet);

    if (r < 0)
        return err_up(r);
    if (is_gone)
        return current ? err_up(change_peer(a, worker->seq, NULL)) : 0;
    peer.seq = worker->seq;
    peer.worker_id = worker->id;
    peer.address = worker->address;
    peer.zone = worker->zone;
    peer.host = host;
    worker_groups_of(worker, &groups);
    for (size_t i = 0; i < groups.count; i++)
        group_ids[peer.n_group_ids++] = groups.ids[i];
    peer.group_ids = group_ids;
    if (current && message_equals(&current->base, &peer.base))
        return 0;
    return err_up(change_peer(a, worker->seq, &peer.base));
}

static int update_peer(struct apply *a, const State__Worker *worker)
{
    Network__Peer *current;
    int r = table_get(a->txn, &map_peer_table, key_number(worker->seq), &current);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    r = put_peer(a, worker, current->host, current);
    message_free(&current->base);
    return err_up(r);
}

int map_update_worker(struct apply *a, const State__Worker *worker)
{
    const State__Worker *before = NULL;
    int r = read_worker(a, worker->seq, &before);

    if (r >= 0 && map_nodes_differ(before, worker, !apply_is_before(a, LEVEL_DUALSTACK)))
        r = map_record_layout_change(a);
    return err_up(r < 0 ? r : update_peer(a, worker));
}

int apply_report_host(struct apply *a, const void *message)
{
    const Command__ReportHost *body = message;
    Network__Peer *current = NULL;
    const State__Worker *worker;
    Network__Host granted;
    int r = read_worker(a, body->worker_seq, &worker);

    if (r < 0)
        return err_up(r);
    if (r > 0 || worker->session != body->session || !body->host)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The report is empty, or is not from a worker's current session.");
    r = map_host_granted(a->txn, worker->seq, body->host, &granted);
    if (r == 0)
        r = table_get(a->txn, &map_peer_table, key_number(worker->seq), &current);
    if (r >= 0)
        r = put_peer(a, worker, &granted, current);
    if (current)
        message_free(&current->base);
    return err_up(r);
}
