/* Applies a network change: runs its operation on the inventory, checks the quotas, and writes the
 * difference. */
#include "server/api/ec2/api.h"
#include "server/api/ec2/apply/change.h"
#include "server/api/ec2/instances/instance.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/ec2/inventory/tombstones.h"
#include "server/api/ec2/launch_templates/launch.h"
#include "server/api/ec2/map/layout.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/ec2/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/model/task/task_network.h"

enum {
    /* Workers receive the layout in one message with the rest of the map. */
    LAYOUT_BYTES_MAX = 1 << 20,
    INVENTORY_BYTES_MAX = 4 << 20, /* Every request reads the whole inventory. */
};

#define ROW(Name, name, rules, makes, grows)                                                       \
    {&ec2__##name##_request__descriptor, change_##name, makes},
static const struct change_row rows[] = {NETWORK_CHANGES(ROW)};

const struct change_row *change_row_of(const ProtobufCMessage *request)
{
    size_t i = 0;

    while (i < sizeof rows / sizeof *rows && rows[i].request != request->descriptor)
        i++;
    must(i < sizeof rows / sizeof *rows);
    return &rows[i];
}

void build_change_network(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    command_wrap_request(out, request, rng);
    out->change_network->first_id = rng_next(rng);
    if (access_text_in(request, "client_token"))
        command_digest(request, &out->change_network->digest);
}

/* ---- differences */

/* Walks the resources that two inventories do not share (inventory_as_stored()), in order of id. */
struct difference {
    const struct inventory *before, *after;
    size_t before_index, after_index;
    const Vpc__Resource *old, *new; /* One is NULL if the resource was created or deleted. */
};

static bool difference_next(struct difference *d)
{
    do {
        d->old = d->before_index < d->before->count ? d->before->items[d->before_index] : NULL;
        d->new = d->after_index < d->after->count ? d->after->items[d->after_index] : NULL;
        if (d->old && d->new && d->old != d->new && !same(d->old->id, d->new->id))
            *(strcmp(d->old->id, d->new->id) < 0 ? &d->new : &d->old) = NULL;
        d->before_index += d->old != NULL;
        d->after_index += d->new != NULL;
    } while (d->old && d->old == d->new);
    return d->old || d->new;
}

static int write_difference(struct txn *txn, const struct inventory *stored,
                            const struct inventory *after)
{
    int r = 0;

    for (struct difference d = {.before = stored, .after = after}; r == 0 && difference_next(&d);)
        r = d.new ? table_put(txn, &network_resource_table, d.new)
                  : table_del(txn, &network_resource_table, d.old);
    return err_up(r);
}

/* ---- quotas. A value that does not grow is accepted, whatever its size. */

static size_t packed_size(const Vpc__Resource *resource)
{
    return resource ? vpc__resource__get_packed_size(resource) : 0;
}

static bool grows_past_limit(size_t before, size_t after, size_t max)
{
    return after > max && after > before;
}

static void check_quotas(struct check *check, const struct inventory *before,
                         const struct inventory *after)
{
    size_t counts[KIND_COUNT] = {0}; /* Packed rules are not among the items of either inventory. */
    size_t old_size = 0, size;

    for (size_t i = 0; i < after->record_count; i++) {
        counts[KIND_RULE] += after->records[i].is_packed;
        old_size += after->records[i].bytes.len;
    }
    size = old_size;
    for (struct difference d = {.before = before, .after = after}; difference_next(&d);)
        size = size + packed_size(d.new) - packed_size(d.old);
    for (enum kind kind = KIND_VPC; kind < KIND_COUNT; kind++)
        if (grows_past_limit(counts[kind] + inventory_count(before, kind),
                             counts[kind] + inventory_count(after, kind), kinds[kind].quota))
            check_named(check, kinds[kind].too_many,
                        "At most %u resources of the type %s are allowed. Delete one first.",
                        kinds[kind].quota, kinds[kind].type);
    if (grows_past_limit(old_size, size, INVENTORY_BYTES_MAX))
        check_named(check, "ResourceLimitExceeded",
                    "Network resources, with their tags and descriptions, can take at most %u MiB. "
                    "Delete some of these first.",
                    INVENTORY_BYTES_MAX >> 20);
}

/* A group's rules are either all packed or all unpacked, so the packed rules add the same size to
 * both layouts. */
static void check_layout(struct check *check, const struct inventory *inventory,
                         const Network__Layout *before, const Network__Layout *after)
{
    size_t size = layout_size_of_packed(inventory, after);

    if (grows_past_limit(size + network__layout__get_packed_size(before),
                         size + network__layout__get_packed_size(after), LAYOUT_BYTES_MAX))
        check_named(check, "ResourceLimitExceeded",
                    "The routes and rules of all subnets and groups can take at most %u MiB. A "
                    "route table or ACL counts once for each of its subnets. Delete some first.",
                    LAYOUT_BYTES_MAX >> 20);
}

/* ---- default subnets */

static bool has_outbound_access(const Network__Subnet *subnet)
{
    bool has_default_route = false;

    for (size_t i = 0; i < subnet->n_routes; i++) {
        if (!subnet->routes[i]->nat)
            return false;
        has_default_route = has_default_route || same(subnet->routes[i]->cidr, ALL_IPV4);
    }
    return has_default_route;
}

/* Workers allow outbound traffic from default subnets regardless of the routes, so the routes must
 * not contradict that. */
static void check_default_subnets(struct check *check, const Network__Layout *layout)
{
    bool all_have_access = has_outbound_access(layout->default_subnet);

    for (size_t i = 0; i < layout->n_subnets && all_have_access; i++)
        all_have_access = vpc_id_is_user_created(layout->subnets[i]->id) ||
                          has_outbound_access(layout->subnets[i]);
    if (!all_have_access)
        check_named(check, "OperationNotPermitted",
                    "This would remove outbound access from a default subnet, which always has it "
                    "in Cais. Create your own subnet for tasks that should have none.");
}

/* ---- the command */

static int commit(struct ec2_change *c)
{
    scope(inventory_fini) struct inventory before = {0};
    const Network__Layout *old_layout, *layout = layout_of(c->inventory);
    const struct inventory none = {0}, *stored;
    int r;

    groups_update_openness(c->inventory);
    r = inventory_as_stored(c->inventory, &before);
    if (r < 0)
        return err_up(r);
    stored = inventory_add_default_vpc(&before) ? &none : &before;
    old_layout = layout_of(&before);
    if (!c->ignores_quotas) {
        check_quotas(&c->check, stored, c->inventory);
        check_layout(&c->check, c->inventory, old_layout, layout);
    }
    if (c->request) {
        check_default_subnets(&c->check, layout);
        check_dry_run(&c->check, c->request);
    }
    if (c->check.problem)
        return APPLY_REFUSED;
    r = write_difference(c->a->txn, stored, c->inventory);
    if (r == 0 && c->new_version)
        r = table_put(c->a->txn, &template_version_table, c->new_version);
    if (r == 0 && c->deleted_template)
        r = table_del_prefix(c->a->txn, &template_version_table, key_under(c->deleted_template));
    if (r == 0)
        r = instances_store(c);
    if (r == 0 && !message_equals(&old_layout->base, &layout->base))
        r = map_record_layout_change(c->a);
    return err_up(r);
}

int change_begin(struct ec2_change *c)
{
    const State__Settings *settings;
    int r = apply_settings(c->a, &settings);

    return err_up(r < 0 ? r : inventory_read(c->inventory, c->a->txn, settings));
}

int change_end(struct ec2_change *c)
{
    int r = inventory_check(c->inventory);

    if (r == 0)
        r = commit(c);
    if (c->check.problem)
        c->a->result->problem = c->check.problem;
    return out_up(r);
}

static int run_change(struct ec2_change *c)
{
    int r;

    /* Validate again: the operations assume a well-formed request, and data from the Raft log must
     * never trigger an assertion. */
    if (validate_request(c->request, &c->check.problem) != 0)
        return APPLY_REFUSED;
    r = change_begin(c);
    if (r == 0)
        r = inventory_add_zones(c->inventory, c->a->txn);
    if (r < 0)
        return err_up(r);
    c->response =
        inventory_message(c->inventory, operation_of_request(c->request->descriptor)->response);
    r = change_row_of(c->request)->change(c, c->request);
    if (c->inventory->is_damaged)
        return err_up(inventory_check(c->inventory));
    return out_up(r == 0 ? commit(c) : r);
}

int apply_change_network(struct apply *a, const void *message)
{
    const Command__ChangeNetwork *body = message;
    scope(inventory_fini) struct inventory inventory = {0};
    struct ec2_change c = {
        .a = a,
        .inventory = &inventory,
        .ids = {VPC_USER_PREFIX, body->first_id},
        .digest = body->digest,
    };
    int r;

    if (body->request_case == COMMAND__CHANGE_NETWORK__REQUEST__NOT_SET)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The command has no request.");
    c.request = (const ProtobufCMessage *)body->create_vpc; /* All request types share one union. */
    r = run_change(&c);
    if (r == 0)
        apply_answer(a, c.response);
    if (c.check.problem)
        a->result->problem = c.check.problem;
    return out_up(r);
}

static int delete_unused_group(struct apply *a, const Vpc__Resource *group)
{
    Ec2__DeleteSecurityGroupRequest request = EC2__DELETE_SECURITY_GROUP_REQUEST__INIT;
    scope(inventory_fini) struct inventory inventory = {0};
    struct ec2_change c = {.a = a, .inventory = &inventory, .request = &request.base};
    int r;

    request.group_id = group->id;
    r = run_change(&c);
    command__problem__free_unpacked(c.check.problem, NULL);
    return r < 0 ? err_up(r) : 0;
}

int groups_delete_unused(struct apply *a, const char *name)
{
    scope(inventory_fini) struct inventory inventory = {0};
    int r = inventory_read_records(&inventory, a->txn, NULL);

    inventory_each (group, &inventory, KIND_GROUP)
        if (r == 0 && same(group->name, name))
            r = delete_unused_group(a, group);
    return err_up(r);
}

int instance_remove(struct apply *a, const char *id, char *reason)
{
    scope(inventory_fini) struct inventory inventory = {0}, before = {0};
    int r = inventory_read_records(&inventory, a->txn, NULL);
    Vpc__Resource *instance = inventory_find(&inventory, id);

    if (r < 0 || !instance)
        return err_up(r);
    instance->description = reason;
    tombstone_add(&inventory, instance, a->now_ms);
    inventory_remove(&inventory, instance);
    r = inventory_as_stored(&inventory, &before);
    return err_up(r < 0 ? r : write_difference(a->txn, &before, &inventory));
}
