/* Checks that services and target groups refer to each other, and that load balancer nodes can find
 * each target, which they look up through its service. */
#include "server/api/ecs/api.h"
#include "server/api/elbv2/tables.h"
#include "server/api/state/tables_check_internal.h"
#include "server/base/err.h"

struct groups_check {
    struct tables_check *c;
    /* References from groups to services, minus references the other way. Must end as 0. */
    uint64_t balance;
    const State__Service *service;
};

static bool has_group(const State__Service *service, uint64_t group_seq)
{
    for (size_t i = 0; i < service->n_target_group_seqs; i++)
        if (service->target_group_seqs[i] == group_seq)
            return true;
    return false;
}

static int check_group(struct groups_check *g, const State__TargetGroup *group)
{
    int r = 0;

    for (size_t i = 0; i < group->n_service_seqs && r == 0; i++) {
        scope(service_record_free) State__Service *service = NULL;

        r = table_service(g->c->txn, group->service_seqs[i], &service);
        if (r >= 0 && (r > 0 || !has_group(service, group->seq)))
            r = check_differs(g->c, "target group %llu: service %llu does not refer back to it",
                              (unsigned long long)group->seq,
                              (unsigned long long)group->service_seqs[i]);
        g->balance++;
    }
    return r < 0 ? err_up(r) : r;
}

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    struct groups_check *g = context;
    int r = table_task_status(txn, seq, &status);

    for (size_t i = 0; r == 0 && i < status->n_targets; i++)
        if (!has_group(g->service, status->targets[i]->group_seq))
            r = check_differs(g->c, "task %llu: its service is not in its target group",
                              (unsigned long long)seq);
    return r < 0 ? err_up(r) : r;
}

static int each_service(void *context, const State__Service *service)
{
    struct groups_check *g = context;

    if (service->n_target_group_seqs == 0)
        return 0;
    g->balance -= service->n_target_group_seqs;
    g->service = service;
    return err_up(table_tasks_of_service(g->c->txn, service->seq, 0, each_task, g));
}

int check_target_groups(struct tables_check *c)
{
    struct groups_check g = {.c = c};
    scope(scan_fini) struct scan scan = scan_all(c->txn, &target_group_table);
    const State__TargetGroup *group;
    int r = 0;

    while (r == 0 && scan_next(&scan, &group))
        r = check_group(&g, group);
    if (r >= 0)
        r = scan.error;
    if (r == 0 && !c->text)
        r = table_services(c->txn, 0, 0, each_service, &g);
    if (r == 0 && !c->text && g.balance != 0)
        (void)check_differs(c, "references between services and target groups do not match");
    return err_up(r);
}
