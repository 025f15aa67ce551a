#include "server/api/ec2/interfaces/dependents.h"

#include <errno.h>
#include <string.h>

#include "server/api/ecs/references.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/hooks.h"
#include "server/api/kit/fields.h"
#include "server/base/text.h"
#include "server/model/network/worker_groups.h"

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

static void found(struct search *search, const char *noun, const char *name)
{
    search->found = mem_format("the %s %s", noun, name);
}

static int search_table(struct search *search, const struct network_users *users)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, users->table);
    const ProtobufCMessage *record;

    while (!search->found && scan_next(&scan, &record))
        if (is_named(search->id, users->names_of(record)))
            found(search, users->noun, field_text(record, users->name_field));
    return err_up(scan.error);
}

static int search_balancers(struct search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &load_balancer_table);
    const State__LoadBalancer *record;

    while (!search->found && scan_next(&scan, &record))
        if (is_named(search->id, balancer_vpc_names(record)))
            found(search, "load balancer", record->spec->name);
    return err_up(scan.error);
}

static int search_optional_services(struct search *search, bool after_tasks)
{
    int r = 0;

    for (const struct hooks *const *at = all_hooks; *at && r == 0; at++)
        if ((*at)->network_users && (*at)->network_users->after_tasks == after_tasks)
            r = search_table(search, (*at)->network_users);
    return err_up(r);
}

/* Find a record of `table` that the index lists as a user, and name it by its `field`. */
static int search_index(struct search *search, enum relation relation, const char *noun,
                        const struct record_table *table, const char *field)
{
    scope(message_free) ProtobufCMessage *record = NULL;
    uint64_t seq;
    int r = references_first(search->txn, (struct reference){relation, .id = search->id}, &seq);

    if (r == 0 && seq) /* A task may share its record with others. */
        r = table == &ecs_task_table ? table_task(search->txn, seq, (State__Task **)&record)
                                     : table_get(search->txn, table, key_number(seq), &record);
    if (record)
        found(search, noun, field_text(record, field));
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

int dependent_find(struct txn *txn, const char *id, char **out)
{
    struct search search = {.txn = txn, .id = id};
    int r = search_balancers(&search);

    if (r == 0)
        r = search_optional_services(&search, false);
    if (r == 0 && !search.found)
        r = search_index(&search, SERVICE_USES_NETWORK, "service", &ecs_service_table, "name");
    if (r == 0 && !search.found)
        r = search_index(&search, TASK_USES_NETWORK, "task", &ecs_task_table, "id");
    if (r == 0)
        r = search_optional_services(&search, true);
    if (r == 0 && !search.found && security_group_is_aws_id(id))
        r = search_index(&search, WORKER_USES_NETWORK, "worker", &worker_table, "name");
    if (r == 0)
        *out = search.found;
    return err_up(r);
}
