/* Consistency checks: every network resource that another refers to exists and is in the same VPC,
 * and the network map (map/map.h) agrees with the tables that it is derived from. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ec2/api.h"
#include "server/api/ec2/inventory/records.h"
#include "server/api/ec2/map/map.h"
#include "server/api/state/tables_check_internal.h"
#include "server/base/endian.h"
#include "server/migrations/state/levels.h"
#include "server/model/network/map_scope.h"
#include "server/model/network/worker_groups.h"

/* ---- members */

static int each_member(void *context, struct txn *txn, uint64_t seq)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    scope(message_free) ProtobufCMessage *record = NULL;
    const Network__Member *member;
    int r = table_get(txn, &map_member_table, key_number(seq), &record);

    if (r == 0)
        r = table_task(txn, seq, &task);
    if (r == 0)
        r = table_task_status(txn, seq, &status);
    if (r < 0)
        return err_up(r);
    if (r > 0 || !status->interface || status->state == STATE__TASK_STATE__TASK_STOPPED)
        return check_differs(context, "network_member %llu: no such task has an address",
                             (unsigned long long)seq);
    member = (const Network__Member *)record;
    if (!vpc_has_address(member->address) ||
        (task->attachment ? attachment_digest(task->attachment) != map_member_digest(member)
                          : !member->attachment))
        return check_differs(context, "task %s: its entry in the network map does not match",
                             task->id);
    return WALK_CONTINUE;
}

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(message_free) ProtobufCMessage *member = NULL;
    uint32_t address;
    int r = table_task_status(txn, seq, &status);

    if (r == 0 && !map_task_address(status, &address))
        return WALK_CONTINUE;
    if (r == 0)
        r = table_get(txn, &map_member_table, key_number(seq), &member);
    return r > 0 ? check_differs(context, "task %llu: it is not in the network map",
                                 (unsigned long long)seq)
                 : err_up(r);
}

/* ---- names and virtual addresses */

static int check_services_exist(struct tables_check *c, const struct record_table *table)
{
    scope(scan_fini) struct scan scan = scan_all(c->txn, table);
    const ProtobufCMessage *record;

    while (scan_next(&scan, &record)) {
        scope(service_record_free) State__Service *service = NULL;
        int r = table_service(c->txn, be64_get(scan.key.at), &service);

        if (r < 0)
            return err_up(r);
        if (r > 0 || service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE)
            check_differs(c, "%s %llu: its service is gone", table_names[table->id],
                          (unsigned long long)be64_get(scan.key.at));
    }
    return err_up(scan.error);
}

/* ---- peers */

static bool peer_is_of(const Network__Peer *peer, const State__Worker *worker)
{
    struct worker_groups groups;

    worker_groups_of(worker, &groups);
    if (peer->n_group_ids != groups.count)
        return false;
    for (size_t i = 0; i < groups.count; i++)
        if (strcmp(peer->group_ids[i], groups.ids[i]) != 0)
            return false;
    return peer->seq == worker->seq && peer->host && strcmp(peer->worker_id, worker->id) == 0 &&
           strcmp(peer->address, worker->address) == 0 && strcmp(peer->zone, worker->zone) == 0;
}

static int each_peer(void *context, struct txn *txn, uint64_t seq)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(message_free) ProtobufCMessage *peer = NULL;
    int r = table_get(txn, &map_peer_table, key_number(seq), &peer);

    if (r == 0)
        r = table_worker(txn, seq, &worker);
    if (r < 0)
        return err_up(r);
    if (r > 0 || worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE ||
        !peer_is_of((const Network__Peer *)peer, worker))
        return check_differs(context, "network_peer %llu: no worker matches it",
                             (unsigned long long)seq);
    return WALK_CONTINUE;
}

/* ---- the journal */

struct journal {
    struct tables_check *check;
    uint64_t next; /* The next expected number. */
};

static int each_change(void *context, struct txn *txn, uint64_t number)
{
    struct journal *journal = context;

    (void)txn;
    if (number == journal->next++)
        return WALK_CONTINUE;
    return check_differs(journal->check, "network_change: found %llu, expected %llu",
                         (unsigned long long)number, (unsigned long long)journal->next - 1);
}

static int check_journal(struct tables_check *c)
{
    const struct key all = {0};
    struct journal journal = {.check = c};
    Network__Version last;
    int r = map_version(c->txn, &last);

    if (r < 0)
        return err_up(r);
    journal.next = last.number > MAP_CHANGES_KEPT ? last.number - MAP_CHANGES_KEPT + 1 : 1;
    return err_up(record_walk_seqs(c->txn, TABLE_NETWORK_CHANGE, &all, 0, each_change, &journal));
}

static int check_map(struct tables_check *c)
{
    const struct key all = {0};
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = table_settings(c->txn, &settings);

    if (r >= 0)
        r = record_walk_seqs(c->txn, TABLE_NETWORK_MEMBER, &all, 0, each_member, c);
    if (r == 0 && !c->text && settings && !settings_are_before(settings, LEVEL_NETWORK_MAP))
        r = table_all_tasks(c->txn, 0, each_task, c);
    if (r == 0 && !c->text)
        r = record_walk_seqs(c->txn, TABLE_NETWORK_PEER, &all, 0, each_peer, c);
    if (r == 0 && !c->text)
        r = check_services_exist(c, &map_name_table);
    if (r == 0 && !c->text)
        r = check_services_exist(c, &map_virtual_table);
    if (r == 0 && !c->text)
        r = check_journal(c);
    return err_up(r);
}

/* ---- resources */

static void check_references(struct tables_check *check, const struct inventory *inventory,
                             const Vpc__Resource *resource)
{
    const char *const ids[] = {
        resource->vpc_id,
        resource->table_id,
        resource->acl_id,
        resource->group_id,
        resource->subnet_id,
        resource->allocation_id,
        resource->rule ? resource->rule->group_id : "",
    };

    for (size_t i = 0; i < sizeof ids / sizeof *ids; i++) {
        const Vpc__Resource *named = inventory_find(inventory, ids[i]);

        if (*ids[i] && (!named || (*named->vpc_id && !same(named->vpc_id, resource->vpc_id))))
            check_differs(check, "%s: there is no %s in its VPC", resource->id, ids[i]);
    }
}

int check_resources(struct tables_check *check)
{
    scope(inventory_fini) struct inventory inventory = {0};
    int r = inventory_read_records(&inventory, check->txn, NULL);

    inventory_unpack_all(&inventory);
    if (r == 0)
        r = inventory_check(&inventory);
    for (size_t i = 0; i < inventory.count && r == 0; i++)
        check_references(check, &inventory, inventory.items[i]);
    return err_up(r < 0 ? r : check_map(check));
}
