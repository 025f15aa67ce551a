/*
 * DescribeNetworkInterfaces. An awsvpc task has an interface from the time it gets an address until
 * it is STOPPED. Load balancers have none, because Terraform waits for their interfaces to
 * disappear when it deletes one.
 *
 * This scans tasks instead of the network map's members, since plain processes are not members.
 */
#include <errno.h>

#include "proto/codec/message.h"
#include "server/api/ec2/api.h"
#include "server/api/ec2/describe/describe.h"
#include "server/api/ec2/describe/views.h"
#include "server/api/kit/paging.h"
#include "server/migrations/model/first_attachment.h"
#include "server/model/task/task_network.h"

enum {
    PAGE_MIN = 5,
    PAGE_MAX = 1000,
    IDS_MAX = 1000,
    SCANNED_MAX = 10000, /* Maximum tasks scanned per page; the page may be short as a result. */
    ID_DIGITS = 17,      /* An interface id uses this many leading digits of the task's id. */
};

static const struct page_format by_task = {
    .listing = "ec2.DescribeNetworkInterfaces", PAGE_POSITION_LEN(8), .visits_max = SCANNED_MAX};
static const char id_prefix[] = "eni-";

static const struct filter_path filters[] = {
    {"network-interface-id", "network_interface_id"},
    {"subnet-id", "subnet_id"},
    {"vpc-id", "vpc_id"},
    {"availability-zone", "availability_zone"},
    {"description", "description"},
    {"owner-id", "owner_id"},
    {"requester-managed", "requester_managed"},
    {"status", "status"},
    {"interface-type", "interface_type"},
    {"mac-address", "mac_address"},
    {"private-ip-address", "private_ip_address"},
    {"addresses.private-ip-address", "private_ip_addresses_set.private_ip_address"},
    {"addresses.primary", "private_ip_addresses_set.primary"},
    {"addresses.association.public-ip", "association.public_ip"},
    {"association.public-ip", "association.public_ip"},
    {"association.ip-owner-id", "association.ip_owner_id"},
    {"ipv6-addresses.ipv6-address", "ipv6_addresses_set.ipv6_address"},
    {"group-id", "group_set.group_id"},
    {"group-name", "group_set.group_name"},
    {"attachment.attachment-id", "attachment.attachment_id"},
    {"attachment.device-index", "attachment.device_index"},
    {"attachment.instance-owner-id", "attachment.instance_owner_id"},
    {"attachment.status", "attachment.status"},
    {NULL, NULL},
};

static const struct listing_row row = {.filters = filters};

static void check_selection(struct check *check, const void *message)
{
    const Ec2__DescribeNetworkInterfacesRequest *request = message;

    check_listing_filters(check, &row, request->n_filter, request->filter);
    if (request->n_network_interface_id > 0 && (request->has_max_results || request->next_token))
        check_named(
            check, "InvalidParameterCombination",
            "The parameter NetworkInterfaceIds cannot be used with MaxResults or NextToken");
}

const struct field_rule interface_rules[] = {
    {"max_results", .min = PAGE_MIN, .max = PAGE_MAX},
    {"network_interface_id", .name = "NetworkInterfaceIds", .max = IDS_MAX},
    {.check = check_selection},
    {0},
};

/* ---- views */

static void show_addresses(struct inventory *inventory, const State__NetworkInterface *interface,
                           Ec2__NetworkInterface *view)
{
    Ec2__InterfaceAddress *address = VIEW(inventory, interface_address);

    view->mac_address = *interface->mac ? interface->mac : NULL;
    view->private_ip_address = address->private_ip_address = interface->address;
    SET(address, primary, true);
    APPEND(inventory, view, private_ip_addresses_set, address);
    if (*interface->public_address) {
        view->association = address->association = VIEW(inventory, interface_association);
        view->association->public_ip = interface->public_address;
        view->association->ip_owner_id = UNCONST("amazon");
    }
    if (*interface->ipv6_address) {
        Ec2__InterfaceIpv6Address *ipv6 = VIEW(inventory, interface_ipv6_address);

        ipv6->ipv6_address = interface->ipv6_address;
        APPEND(inventory, view, ipv6_addresses_set, ipv6);
    }
}

static void show_group(struct inventory *inventory, char *id, Ec2__NetworkInterface *view)
{
    const Vpc__Resource *record = inventory_find(inventory, id);
    Ec2__InterfaceGroup *group = VIEW(inventory, interface_group);

    group->group_id = id;
    group->group_name = record ? record->name : NULL;
    APPEND(inventory, view, group_set, group);
}

static void show_location(struct inventory *inventory, const Network__Attachment *attachment,
                          char *zone, Ec2__NetworkInterface *view)
{
    view->availability_zone = zone;
    view->vpc_id = attachment->vpc_id;
    view->subnet_id = attachment->subnet_id;
    for (size_t i = 0; i < attachment->n_group_ids; i++)
        show_group(inventory, attachment->group_ids[i], view);
}

/* The view borrows strings from the records. */
static Ec2__NetworkInterface *interface_view(struct inventory *inventory, const State__Task *task,
                                             const State__TaskStatus *status,
                                             const State__Worker *worker)
{
    const State__Settings *settings = inventory->settings;
    scope(text_free) char *attachment_id = task_attachment_id(task->id);
    Ec2__NetworkInterface *view = VIEW(inventory, network_interface);

    view->network_interface_id =
        inventory_text(inventory, "%s%.*s", id_prefix, ID_DIGITS, task->id);
    view->description = inventory_text(inventory, "arn:aws:ecs:%s:%s:attachment/%s",
                                       settings->region, settings->account, attachment_id);
    view->owner_id = settings->account;
    SET(view, requester_managed, true);
    view->status = UNCONST("in-use");
    view->interface_type = UNCONST("interface");
    view->attachment = VIEW(inventory, interface_attachment);
    view->attachment->attachment_id =
        inventory_text(inventory, "eni-attach-%.*s", ID_DIGITS, task->id);
    view->attachment->status = UNCONST("attached");
    view->attachment->instance_owner_id = settings->account;
    SET(view->attachment, device_index, 1);
    show_location(inventory, task->attachment, worker->zone, view);
    show_addresses(inventory, status->interface, view);
    return view;
}

/* ---- pages */

struct interfaces {
    struct render *render;
    struct inventory inventory;
    struct page page;
};

/* Add the task's interface if it passes the filters. Return TABLE_ABSENT if the task has none. */
static int add_interface(struct interfaces *list, uint64_t seq)
{
    const Ec2__DescribeNetworkInterfacesRequest *request = list->render->request;
    Ec2__DescribeNetworkInterfacesResponse *response = list->render->response;
    struct txn *txn = list->render->txn;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    const Ec2__NetworkInterface *view;
    int r = table_task_status(txn, seq, &status);

    if (r == 0 && (!status->interface || status->state == STATE__TASK_STATE__TASK_STOPPED))
        return TABLE_ABSENT;
    if (r == 0)
        r = table_task(txn, seq, &task);
    if (r == 0)
        r = table_worker(txn, task->worker_seq, &worker);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (!task->attachment)
        task->attachment = first_attachment_new(worker->zone);
    view = interface_view(&list->inventory, task, status, worker);
    if (listing_passes(&row, request->n_filter, request->filter, &view->base))
        ADD(response, network_interface_set, (Ec2__NetworkInterface *)message_copy(&view->base));
    return 0;
}

static int add_named(struct interfaces *list, const char *id, struct check *check)
{
    bool is_well_formed = strncmp(id, id_prefix, strlen(id_prefix)) == 0 &&
                          strlen(id) == strlen(id_prefix) + ID_DIGITS;
    uint64_t seq;
    int r = is_well_formed
                ? table_task_seq_by_prefix(list->render->txn, id + strlen(id_prefix), &seq)
                : TABLE_ABSENT;

    if (r == 0)
        r = add_interface(list, seq);
    if (r > 0)
        check_named(check, "InvalidNetworkInterfaceID.NotFound",
                    "The networkInterface ID '" QUOTED "' does not exist", id);
    return r < 0 ? err_up(r) : 0;
}

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    struct interfaces *list = context;
    Ec2__DescribeNetworkInterfacesResponse *response = list->render->response;
    int r;

    (void)txn;
    if (!page_visit(&list->page, key_number(seq), response->n_network_interface_set))
        return WALK_STOP;
    r = add_interface(list, seq);
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

int render_describe_network_interfaces(struct render *render)
{
    const Ec2__DescribeNetworkInterfacesRequest *request = render->request;
    Ec2__DescribeNetworkInterfacesResponse *response = render->response;
    struct interfaces list = {.render = render};
    struct check check = {0};
    int r = page_open(&list.page, render, &by_task, request->next_token,
                      PAGE_SIZE_OR(request, PAGE_MAX));

    if (r != 0)
        return r;
    r = inventory_read(&list.inventory, render->txn, render->settings);
    for (size_t i = 0; i < request->n_network_interface_id && r == 0 && !check.problem; i++)
        r = add_named(&list, request->network_interface_id[i], &check);
    check_dry_run(&check, &request->base);
    if (r == 0 && !check.problem && request->n_network_interface_id == 0)
        r = table_all_tasks(render->txn, page_after_number(&list.page), each_task, &list);
    inventory_fini(&list.inventory);
    render->problem = check.problem;
    return r < 0 ? err_up(r) : page_end(&list.page, &response->next_token);
}
