#include "server/api/ec2/describe/describe.h"

#include <stdio.h>

#include "proto/codec/message.h"
#include "server/api/ec2/api.h"
#include "server/api/ec2/describe/views.h"
#include "server/api/ec2/instances/instance.h"
#include "server/api/ec2/inventory/records.h"
#include "server/api/ec2/inventory/tombstones.h"
#include "server/api/ec2/map/map.h"
#include "server/api/kit/paging.h"
#include "server/api/text.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/network/map_merge.h"

enum { PAGE_MIN = 5, PAGE_MAX = 1000, IDS_MAX = 1000, MEMBER_NAME_BYTES = 64 };

/* ---- accessing message members by name */

static const ProtobufCFieldDescriptor *field_named(const ProtobufCMessage *message,
                                                   const char *name)
{
    return protobuf_c_message_descriptor_get_field_by_name(message->descriptor, name);
}

/* The values of a repeated or singular member. Empty if the type has no such member. */
struct values {
    const void *items;
    size_t count;
};

static struct values values_of(const ProtobufCMessage *message, const char *name)
{
    const ProtobufCFieldDescriptor *field = name ? field_named(message, name) : NULL;

    if (!field)
        return (struct values){0};
    if (field->label != PROTOBUF_C_LABEL_REPEATED)
        return (struct values){&message_const_member(message, char, field->offset),
                               message_has(message, field)};
    return (struct values){message_const_member(message, void *, field->offset),
                           message_const_member(message, size_t, field->quantifier_offset)};
}

static const char *text_at(struct values values, size_t index)
{
    return ((const char *const *)values.items)[index];
}

/* Return whether `text` is among the requested values. An empty list matches all. */
static bool is_requested(struct values requested, const char *text)
{
    for (size_t i = 0; i < requested.count; i++)
        if (same(text_at(requested, i), text))
            return true;
    return requested.count == 0;
}

/* ---- requests */

struct list_params {
    const struct listing_row *row;
    struct values ids, names, addresses;
    const int32_t *max_results; /* NULL means no paging. */
    Ec2__Filter *const *filters;
    size_t filter_count;
};

static struct list_params list_params_of(const ProtobufCMessage *request)
{
    const struct listing_row *row = listings;
    struct values filters = values_of(request, "filter"), limit = values_of(request, "max_results");

    while (row->request && row->request != request->descriptor)
        row++;
    must(row->request);
    return (struct list_params){
        .row = row,
        .ids = values_of(request, kinds[row->kind].id_member),
        .names = values_of(request, text_or(kinds[row->kind].name_member, "group_name")),
        .addresses = values_of(request, "public_ip"),
        .max_results = limit.count > 0 ? limit.items : NULL,
        .filters = filters.items,
        .filter_count = filters.count,
    };
}

/* Return NULL if these resources have no filter with this name. */
static const char *path_of(const struct listing_row *row, const char *name)
{
    const struct filter_path *filter = row->filters;

    while (filter->name && !same(filter->name, name))
        filter++;
    return filter->path;
}

static bool has_path(const void *row, const char *name)
{
    return path_of(row, name) != NULL;
}

void check_listing_filters(struct check *check, const struct listing_row *row, size_t count,
                           Ec2__Filter *const *filters)
{
    check_filters_by(check, has_path, row, count, filters);
}

/* The names of these fields depend on the kind of resource. */
static void check_selection(struct check *check, const void *message)
{
    struct list_params list_params = list_params_of(message);

    check_count(check, "The list of ids", list_params.ids.count, IDS_MAX);
    check_count(check, "The list of names", list_params.names.count, IDS_MAX);
    check_count(check, "PublicIps", list_params.addresses.count, IDS_MAX);
    check_listing_filters(check, list_params.row, list_params.filter_count, list_params.filters);
}

const struct field_rule ec2_listing_rules[] = {
    {"max_results", .min = PAGE_MIN, .max = PAGE_MAX},
    {.check = check_selection},
    {"attribute", .choices = CHOICES("domain-name"), .error = BAD_ATTRIBUTE},
    {0},
};

/* ---- filters */

static bool scalar_passes(const Ec2__Filter *filter, ProtobufCType type, const void *value)
{
    char number[sizeof "-2147483648"];

    if (type == PROTOBUF_C_TYPE_STRING)
        return filter_passes(filter, *(char *const *)value);
    if (type == PROTOBUF_C_TYPE_BOOL)
        return filter_passes(filter, *(const protobuf_c_boolean *)value ? "true" : "false");
    (void)snprintf(number, sizeof number, "%d", *(const int32_t *)value);
    return filter_passes(filter, number);
}

/* Return whether any value at the end of the path passes the filter. */
static bool path_passes(const Ec2__Filter *filter, const ProtobufCMessage *view, const char *path)
{
    int len = (int)strcspn(path, ".");
    const ProtobufCFieldDescriptor *field;
    char name[MEMBER_NAME_BYTES];
    struct values values;

    (void)snprintf(name, sizeof name, "%.*s", len, path);
    field = field_named(view, name);
    must(field);
    values = values_of(view, name);
    for (size_t i = 0; i < values.count; i++) {
        const void *value = (const char *)values.items + i * message_value_size(field->type);

        if (path[len] ? path_passes(filter, *(ProtobufCMessage *const *)value, path + len + 1)
                      : scalar_passes(filter, field->type, value))
            return true;
    }
    return false;
}

static bool tags_pass(const Ec2__Filter *filter, size_t count, Ec2__Tag *const *tags)
{
    const char *colon = strchr(filter->name, ':');

    for (size_t i = 0; i < count; i++)
        if (colon ? same(tags[i]->key, colon + 1) && filter_passes(filter, tags[i]->value)
                  : filter_passes(filter, tags[i]->key))
            return true;
    return false;
}

static bool all_pass(const struct list_params *list_params, const ProtobufCMessage *view,
                     size_t tag_count, Ec2__Tag *const *tags)
{
    for (size_t i = 0; i < list_params->filter_count; i++) {
        const Ec2__Filter *filter = list_params->filters[i];
        const char *path = path_of(list_params->row, filter->name);

        if (!(path ? path_passes(filter, view, path) : tags_pass(filter, tag_count, tags)))
            return false;
    }
    return true;
}

bool listing_passes(const struct listing_row *row, size_t count, Ec2__Filter *const *filters,
                    const ProtobufCMessage *view)
{
    return all_pass(&(struct list_params){.row = row, .filters = filters, .filter_count = count},
                    view, 0, NULL);
}

/* ---- pages */

/* The state of one Describe call. An item's position is a string. */
struct items {
    struct txn *txn;
    int error;
    struct inventory inventory;
    struct list_params list_params;
    Network__Map *members;      /* Loaded only when listing subnets. */
    ProtobufCMessage *response; /* Its first member is the list. */
    struct page page;
};

static void items_fini_scoped(struct items *items)
{
    inventory_fini(&items->inventory);
    map_free(items->members);
}

static void items_add(struct items *items, const char *position, const ProtobufCMessage *view)
{
    const ProtobufCFieldDescriptor *list = items->response->descriptor->fields;
    size_t *count = &message_member(items->response, size_t, list->quantifier_offset);
    ProtobufCMessage ***views = &message_member(items->response, ProtobufCMessage **, list->offset);

    if (!page_accept_text(&items->page, position))
        return;
    *views = mem_grow(*views, *count, sizeof(void *));
    (*views)[(*count)++] = message_copy(view);
}

/* Tasks get their addresses from their workers, so a subnet may hold more tasks than its block has
 * addresses. */
static ProtobufCMessage *subnet_in_use(struct items *items, const Vpc__Resource *subnet)
{
    Ec2__Subnet *view = view_of(&items->inventory, subnet);
    int64_t available = view->available_ip_address_count;

    for (size_t i = 0; i < items->members->n_cohorts; i++)
        if (same(items->members->cohorts[i]->attachment->subnet_id, subnet->id))
            available -= (int64_t)items->members->cohorts[i]->n_addresses;
    view->available_ip_address_count = available > 0 ? (int32_t)available : 0;
    return &view->base;
}

static ProtobufCMessage *reservation_of(struct items *items, const Vpc__Resource *instance)
{
    Ec2__RunInstancesResponse *view = VIEW(&items->inventory, run_instances_response);

    if (items->error == 0)
        items->error = reservation_view(&items->inventory, items->txn, instance, NULL, view);
    return &view->base;
}

static ProtobufCMessage *item_view(struct items *items, const Vpc__Resource *resource)
{
    Ec2__AddressAttribute *view;

    if (items->list_params.row->kind == KIND_INSTANCE)
        return reservation_of(items, resource);
    if (items->members)
        return subnet_in_use(items, resource);
    if (items->response->descriptor != &ec2__describe_addresses_attribute_response__descriptor)
        return view_of(&items->inventory, resource);
    view = VIEW(&items->inventory, address_attribute);
    view->allocation_id = resource->id;
    view->public_ip = resource->public_ip;
    return &view->base;
}

static void list_resources(struct items *items)
{
    const struct list_params *list_params = &items->list_params;

    inventory_each (resource, &items->inventory, list_params->row->kind) {
        ProtobufCMessage *view;

        if (items->page.more || strcmp(resource->id, page_after_text(&items->page)) <= 0 ||
            !is_requested(list_params->ids, resource->id) ||
            !is_requested(list_params->names, resource->name) ||
            !is_requested(list_params->addresses, resource->public_ip))
            continue;
        view = item_view(items, resource);
        if (all_pass(list_params, view, resource->n_tags, resource->tags))
            items_add(items, resource->id, view);
    }
}

static void list_tags(struct items *items, const Vpc__Resource *resource)
{
    for (size_t i = 0; i < resource->n_tags && !items->page.more; i++) {
        const char *position = inventory_text(&items->inventory, "%s/%02zu", resource->id, i);
        Ec2__TagDescription view = EC2__TAG_DESCRIPTION__INIT;

        view.resource_id = resource->id;
        view.resource_type = UNCONST(kinds[kind_of(resource->id)].type);
        view.key = resource->tags[i]->key;
        view.value = resource->tags[i]->value;
        if (strcmp(position, page_after_text(&items->page)) > 0 &&
            all_pass(&items->list_params, &view.base, 1, &resource->tags[i]))
            items_add(items, position, &view.base);
    }
}

static void check_requested_exist(struct check *check, const struct items *items)
{
    const struct list_params *list_params = &items->list_params;

    for (size_t i = 0; i < list_params->ids.count; i++) {
        const char *id = text_at(list_params->ids, i);

        if (kind_of(id) != list_params->row->kind || !inventory_find(&items->inventory, id))
            check_not_found(check, list_params->row->kind, id);
    }
    for (size_t i = 0; i < list_params->names.count; i++) {
        const char *name = text_at(list_params->names, i);
        enum kind kind = list_params->row->kind;

        if (kinds[kind].name_member && !INVENTORY_WITH(&items->inventory, kind, name, name))
            check_name_not_found(check, kind, name);
    }
    for (size_t i = 0; i < list_params->addresses.count; i++)
        if (!INVENTORY_WITH(&items->inventory, KIND_ADDRESS, public_ip,
                            text_at(list_params->addresses, i)))
            check_named(check, "InvalidAddress.NotFound", "Address '" QUOTED "' not found.",
                        text_at(list_params->addresses, i));
}

/* Return whether the response may include default subnets, directly or as associations. */
static bool needs_zones(enum kind kind)
{
    return kind == KIND_SUBNET || kind == KIND_ACL;
}

/* Return whether a rule may be in the response, as far as that is known without unpacking it. */
static bool may_pass(const struct list_params *list_params, const struct resource_record *rule)
{
    if (list_params->ids.count >
        0) /* A rule requested by id must be found, regardless of the filters. */
        return is_requested(list_params->ids, rule->id);
    for (size_t i = 0; i < list_params->filter_count; i++) {
        const Ec2__Filter *filter = list_params->filters[i];

        if ((same(filter->name, "group-id") && !filter_passes(filter, rule->group_id)) ||
            (same(filter->name, "resource-id") && !filter_passes(filter, rule->id)))
            return false;
    }
    return true;
}

int render_listing(struct render *render)
{
    const ProtobufCMessage *request = render->request;
    static const struct page_format format = {.by_request_type = true};
    scope(items_fini) struct items items = {
        .txn = render->txn, .list_params = list_params_of(request), .response = render->response};
    enum kind kind = items.list_params.row->kind;
    struct check check = {0};
    const int32_t *size = items.list_params.max_results;
    int r = page_open(&items.page, render, &format, access_text_in(request, "next_token"),
                      size ? (size_t)*size : SIZE_MAX);

    if (r != 0)
        return r;
    r = inventory_read(&items.inventory, render->txn, render->settings);
    if (r == 0 && needs_zones(kind))
        r = inventory_add_zones(&items.inventory, render->txn);
    if (r == 0 && kind == KIND_SUBNET)
        r = map_read_members(render->txn, &items.members);
    if (r < 0)
        return err_up(r);
    packed_rules_each (rule, &items.inventory)
        if ((kind == KIND_RULE || kind == KIND_NONE) && may_pass(&items.list_params, rule))
            inventory_unpack(&items.inventory, rule);
    for (size_t i = 0; i < items.list_params.ids.count; i++)
        tombstone_reveal(&items.inventory, text_at(items.list_params.ids, i), render->now_ms);
    check_requested_exist(&check, &items);
    check_dry_run(&check, request);
    render->problem = check.problem;
    if (render->problem)
        return RENDER_PROBLEM;

    if (kind != KIND_NONE)
        list_resources(&items);
    for (size_t i = 0; kind == KIND_NONE && i < items.inventory.count; i++)
        list_tags(&items, items.inventory.items[i]);
    r = items.error < 0 ? items.error : inventory_check(&items.inventory);
    if (r < 0 || !items.page.more)
        return err_up(r);
    return page_end(
        &items.page,
        &message_member(items.response, char *, field_named(items.response, "next_token")->offset));
}
