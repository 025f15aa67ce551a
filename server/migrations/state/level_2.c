/* Level 2 added the map of the network. */
#include <errno.h>

#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/ecs/tables.h"
#include "server/migrations/state/steps.h"

static int add_running_task(void *context, struct txn *txn, uint64_t seq)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    uint32_t address;
    int r = table_task_status(txn, seq, &status);

    if (r == 0 && !map_task_address(status, &address))
        return 0;
    if (r == 0)
        r = table_task(txn, seq, &task);
    if (r != 0)
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    return err_up(map_add_member(context, task, address));
}

static int add_tasks_of_worker(void *context, struct txn *txn, uint64_t seq)
{
    return err_up(table_tasks_of_worker(txn, seq, 0, add_running_task, context));
}

int start_network_map(struct apply *a)
{
    int r = map_append_layout_change(a);

    return err_up(r < 0 ? r : table_all_workers(a->txn, 0, add_tasks_of_worker, a));
}
