#include "server/api/ec2/attach/dependents.h"

#include <errno.h>
#include <string.h>

#include "proto/base/text.h"
#include "proto/network/worker_groups.h"
#include "server/api/asg/tables.h"
#include "server/api/ecs/references.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/tables.h"
#include "server/api/efs/tables.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/rds/tables.h"

struct search {
    struct txn *txn;
    const char *id;
    char *found;
};

static bool is_named(const char *id, struct vpc_names names)
{
    return text_in_array(id, names.subnets, names.subnet_count) ||
           text_in_array(id, names.groups, names.group_count);
}

static int found(struct search *search, const char *noun, const char *name)
{
    search->found = mem_format("the %s %s", noun, name);
    return WALK_STOP;
}

static int search_balancers(struct search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &load_balancer_table);
    const State__LoadBalancer *record;

    while (!search->found && scan_next(&scan, &record))
        if (is_named(search->id, balancer_vpc_names(record)))
            (void)found(search, "load balancer", record->spec->name);
    return err_up(scan.error);
}

static int search_databases(struct search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &db_instances.table);
    const Database__Instance *record;

    while (!search->found && scan_next(&scan, &record))
        if (is_named(search->id, db_vpc_names(record)))
            (void)found(search, "DB instance", record->name);
    return err_up(scan.error);
}

static int search_services(struct search *search)
{
    scope(service_record_free) State__Service *service = NULL;
    uint64_t seq;
    int r = references_first(search->txn,
                             (struct reference){SERVICE_USES_NETWORK, .id = search->id}, &seq);

    if (r == 0 && seq)
        r = table_service(search->txn, seq, &service);
    if (service)
        (void)found(search, "service", service->name);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

static int search_tasks(struct search *search)
{
    scope(task_record_free) State__Task *task = NULL;
    uint64_t seq;
    int r = references_first(search->txn, (struct reference){TASK_USES_NETWORK, .id = search->id},
                             &seq);

    if (r == 0 && seq)
        r = table_task(search->txn, seq, &task);
    if (task)
        (void)found(search, "task", task->id);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

static int search_mount_targets(struct search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &mount_target_table);
    const Fs__MountTarget *target;

    while (!search->found && scan_next(&scan, &target))
        if (text_equals(target->subnet_id, search->id) ||
            text_in_array(search->id, target->group_ids, target->n_group_ids))
            (void)found(search, "mount target", target->id);
    return err_up(scan.error);
}

static int search_instances(struct search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &asg_table);
    const Fleet__Group *group;

    while (!search->found && scan_next(&scan, &group)) {
        const Ec2__RequestInterface *used =
            group->standalone ? group->standalone->network_interface[0] : NULL;

        if (used &&
            is_named(search->id, (struct vpc_names){1, &used->subnet_id, used->n_security_group_id,
                                                    used->security_group_id}))
            (void)found(search, "instance", group->name);
    }
    return err_up(scan.error);
}

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct search *search = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    struct worker_groups groups;
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        return WALK_CONTINUE;
    worker_groups_of(worker, &groups);
    for (size_t i = 0; i < groups.count; i++)
        if (strcmp(groups.ids[i], search->id) == 0)
            return found(search, "worker", worker->name);
    return WALK_CONTINUE;
}

int dependent_find(struct txn *txn, const char *id, char **out)
{
    struct search search = {.txn = txn, .id = id};
    int r = search_balancers(&search);

    if (r == 0)
        r = search_databases(&search);
    if (r == 0)
        r = search_instances(&search);
    if (r == 0 && !search.found)
        r = search_services(&search);
    if (r == 0 && !search.found)
        r = search_tasks(&search);
    if (r == 0 && !search.found)
        r = search_mount_targets(&search);
    if (r == 0 && !search.found && security_group_is_aws_id(id))
        r = table_workers_containing(txn, id, each_worker, &search);
    if (r == 0)
        *out = search.found;
    return err_up(r);
}
