#include "server/api/ec2/map/map_names.h"

#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/record_cache.h"
#include "server/base/mem.h"
#include "server/model/task/member.h"

/* *out is "" if the task has no address. It is valid until the command has been applied. */
static int find_address(struct apply *a, const State__Task *task, const State__TaskStatus *status,
                        const char **out)
{
    const State__Worker *worker;
    int r;

    *out = "";
    if (status->state == STATE__TASK_STATE__TASK_STOPPED)
        return 0;
    if (task->attachment) {
        *out = status->interface ? status->interface->address : "";
        return 0;
    }
    r = read_worker(a, task->worker_seq, &worker);
    if (r == 0)
        *out = worker->address;
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

/* The caller frees *out, which has no address. */
static int name_new(struct txn *txn, const State__Task *task, Network__MemberName **out)
{
    State__Cluster *cluster;
    int r = table_cluster(txn, task->cluster_seq, &cluster);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out = (Network__MemberName *)message_new(&network__member_name__descriptor);
    (*out)->cluster = mem_string(cluster->name);
    (*out)->name = task_member_name(task);
    message_free(&cluster->base);
    return 0;
}

int map_update_name(struct apply *a, const State__Task *task, const State__TaskStatus *before,
                    const State__TaskStatus *after)
{
    scope(message_free) ProtobufCMessage *record = NULL;
    Network__MemberName *name;
    const char *address;
    struct key key;
    int r;

    /* The name of a stopped task may belong to its successor. */
    if (!task->member || (before && before->state == STATE__TASK_STATE__TASK_STOPPED))
        return 0;
    key = key_numbers(task->service_seq, task->member->number);
    r = find_address(a, task, after, &address);
    if (r == 0)
        r = before ? table_get(a->txn, &map_name_table, key, &name) : name_new(a->txn, task, &name);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    record = &name->base;
    if (before && strcmp(name->address, address) == 0)
        return 0;
    message_set_text(&name->address, mem_string(address));
    r = table_put_at(a->txn, &map_name_table, key, record);
    return err_up(r < 0 ? r : map_record_layout_change(a));
}

int map_remove_names(struct apply *a, uint64_t service_seq)
{
    size_t count;
    int r = table_count(a->txn, &map_name_table, key_number(service_seq), &count);

    if (r < 0 || count == 0)
        return err_up(r);
    r = table_del_prefix(a->txn, &map_name_table, key_number(service_seq));
    return err_up(r < 0 ? r : map_record_layout_change(a));
}
