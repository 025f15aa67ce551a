#include "server/api/ecs/service/channel.h"

#include "proto/codec/message.h"
#include "server/api/ec2/map/map_virtual.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/tied.h"
#include "server/api/kit/table.h"
#include "server/api/state/record_cache.h"
#include "server/base/mem.h"
#include "server/base/text.h"

/* ---- changing */

void channel_open(State__Service *service)
{
    service->channel = (State__Channel *)message_new(&state__channel__descriptor);
}

static int routed_number_of(const State__Channel *channel)
{
    return channel->routed ? (int)channel->routed->number : CHANNEL_NO_ROUTE;
}

static void set_routed_number(State__Channel *channel, int number)
{
    message_free((ProtobufCMessage *)steal(channel->routed));
    if (number == CHANNEL_NO_ROUTE)
        return;
    channel->routed = (State__Member *)message_new(&state__member__descriptor);
    channel->routed->number = (uint32_t)number;
}

/* Send a new order to the members' workers, and point the virtual address at the routed member. */
static int update_members(struct apply *a, const State__Service *service, bool has_new_order)
{
    const State__TaskStatus *routed = NULL;
    scope(scan_fini) struct scan scan =
        scan_prefix(a->txn, &member_slot_table, key_number(service->seq));
    const Member__Slot *slot;

    while (scan_next(&scan, &slot)) {
        struct task_pair pair;
        State__TaskStatus after;
        int r = task_load(a, slot->task_seq, &pair);

        if (r < 0)
            return err_up(r);
        if (r == TABLE_ABSENT || pair.status->state == STATE__TASK_STATE__TASK_STOPPED)
            continue;
        if (channel_routes_to(service->channel, pair.task))
            routed = pair.status;
        after = *pair.status;
        r = has_new_order ? task_change(a, &pair, &after, true) : 0;
        if (r < 0)
            return err_up(r);
    }
    return err_up(scan.error < 0 ? scan.error : map_route_virtual(a, service->seq, routed));
}

int channel_set(struct apply *a, uint64_t service_seq, const char *order, int routed_number)
{
    struct loaded *loaded;
    State__Channel *channel;
    bool has_new_order;
    int r = load_service(a, service_seq, &loaded);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    channel = loaded->service->channel;
    if (!channel || loaded->service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        return 0;
    has_new_order = !text_equals(channel->order, order);
    if (!has_new_order && routed_number == routed_number_of(channel))
        return 0;
    message_set_text(&channel->order, mem_string(order));
    set_routed_number(channel, routed_number);
    loaded->changed = true;
    return err_up(update_members(a, loaded->service, has_new_order));
}

/* ---- reading */

void channel_member_fini(struct channel_member *member)
{
    task_record_free(member->task);
    task_status_record_free(member->status);
    worker_record_free(member->worker);
    *member = (struct channel_member){0};
}

int channel_member_read(struct txn *txn, uint64_t service_seq, uint32_t number,
                        struct channel_member *out)
{
    struct channel_member member = {0};
    Member__Slot *slot = NULL;
    int r = table_get(txn, &member_slot_table, key_numbers(service_seq, number), &slot);

    if (r == 0)
        r = table_task_status(txn, slot->task_seq, &member.status);
    if (r == 0 && member.status->state == STATE__TASK_STATE__TASK_STOPPED)
        r = TABLE_ABSENT;
    if (r == 0)
        r = table_task(txn, slot->task_seq, &member.task);
    if (r == 0)
        r = table_worker(txn, member.task->worker_seq, &member.worker);
    message_free((ProtobufCMessage *)slot);
    if (r != 0)
        channel_member_fini(&member);
    if (r < 0)
        return err_up(r);
    *out = member;
    return 0;
}
