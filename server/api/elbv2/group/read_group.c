/* Renders responses about target groups. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/checks.h"
#include "server/api/elbv2/find.h"
#include "server/api/kit/paging.h"

static char *copy(const char *text)
{
    return text ? mem_string(text) : NULL;
}

static int add_balancer(struct render *render, uint64_t balancer_seq, Elbv2__TargetGroup *item)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    int r = balancer_seq
                ? table_get(render->txn, &load_balancer_table, key_number(balancer_seq), &balancer)
                : TABLE_ABSENT;

    if (r == 0)
        ADD(item, load_balancer_arns, balancer_arn(render->settings, balancer));
    return r < 0 ? err_up(r) : 0;
}

/* The caller frees *out, even on failure. */
static int group_of(struct render *render, const State__TargetGroup *record,
                    Elbv2__TargetGroup **out)
{
    const Elbv2__CreateTargetGroupRequest *spec = record->spec;
    Elbv2__TargetGroup *item = *out = mem_new(Elbv2__TargetGroup);

    elbv2__target_group__init(item);
    item->target_group_arn = target_group_arn(render->settings, record);
    item->target_group_name = mem_string(spec->name);
    item->protocol = mem_string(spec->protocol);
    item->protocol_version = copy(spec->protocol_version);
    SET(item, port, spec->port);
    item->vpc_id = copy(spec->vpc_id);
    item->target_type = copy(spec->target_type);
    item->ip_address_type = copy(spec->ip_address_type);
    item->health_check_protocol = copy(spec->health_check_protocol);
    item->health_check_port = copy(spec->health_check_port);
    item->health_check_path = copy(spec->health_check_path);
    SET(item, health_check_enabled, spec->health_check_enabled);
    SET(item, health_check_interval_seconds, spec->health_check_interval_seconds);
    SET(item, health_check_timeout_seconds, spec->health_check_timeout_seconds);
    SET(item, healthy_threshold_count, spec->healthy_threshold_count);
    SET(item, unhealthy_threshold_count, spec->unhealthy_threshold_count);
    if (spec->matcher)
        item->matcher = (Elbv2__Matcher *)message_copy(&spec->matcher->base);
    return err_up(add_balancer(render, record->load_balancer_seq, item));
}

int render_create_target_group(struct render *render)
{
    const Elbv2__CreateTargetGroupRequest *request = render->request;
    Elbv2__CreateTargetGroupResponse *response = render->response;
    scope(target_group_record_free) State__TargetGroup *record = NULL;
    Elbv2__TargetGroup *item;
    int r = table_target_group_by_name(render->txn, request->name, &record);

    if (r != 0)
        return r > 0 ? render_gone(render) : err_up(r);
    r = group_of(render, record, &item);
    ADD(response, target_groups, item);
    return err_up(r);
}

int render_modify_target_group(struct render *render)
{
    const Elbv2__ModifyTargetGroupRequest *request = render->request;
    Elbv2__ModifyTargetGroupResponse *response = render->response;
    scope(target_group_record_free) State__TargetGroup *record = NULL;
    Elbv2__TargetGroup *item;
    int r = render_find_group(render, request->target_group_arn, &record);

    if (r != 0)
        return render_up(r);
    r = group_of(render, record, &item);
    ADD(response, target_groups, item);
    return err_up(r);
}

/* List all attributes, even in the response to a change. */
int render_target_group_attributes(struct render *render)
{
    const Elbv2__DescribeTargetGroupAttributesRequest *request = render->request;
    Elbv2__DescribeTargetGroupAttributesResponse *response = render->response;
    scope(target_group_record_free) State__TargetGroup *record = NULL;
    int r = render_find_group(render, request->target_group_arn, &record);

    if (r != 0)
        return render_up(r);
    attributes_append(attributes_of_group(record->spec->protocol), record->attributes,
                      record->n_attributes, &response->attributes, &response->n_attributes);
    return 0;
}

/* ---- DescribeTargetGroups */

static int add_group(struct render *render, const State__TargetGroup *record)
{
    Elbv2__DescribeTargetGroupsResponse *response = render->response;
    Elbv2__TargetGroup *item;
    int r = group_of(render, record, &item);

    ADD(response, target_groups, item);
    return err_up(r);
}

/* Add a page of the load balancer's target groups, or of all if `balancer` is NULL. */
static int add_page(struct page *page, const State__LoadBalancer *balancer)
{
    scope(scan_fini) struct scan scan = scan_all(page->render->txn, &target_group_table);
    const State__TargetGroup *record;

    scan.key = page->after;
    while (!page->more && scan_next(&scan, &record))
        if ((!balancer || record->load_balancer_seq == balancer->seq) &&
            page_accept(page, key_number(record->seq)))
            scan.error = add_group(page->render, record);
    return err_up(scan.error);
}

/* Add the target groups named by ARN or by name, whatever the page size. Refuse if any is missing.
 */
static int add_named(struct render *render)
{
    const Elbv2__DescribeTargetGroupsRequest *request = render->request;
    int r = 0;

    for (size_t i = 0; i < request->n_target_group_arns + request->n_names && r == 0; i++) {
        scope(target_group_record_free) State__TargetGroup *record = NULL;

        if (i < request->n_target_group_arns) {
            r = render_find_group(render, request->target_group_arns[i], &record);
        } else {
            const char *name = request->names[i - request->n_target_group_arns];

            r = table_target_group_by_name(render->txn, name, &record);
            if (r > 0)
                r = render_refuse(render, COMMAND__ERROR_CODE__ERROR_TARGET_GROUP_NOT_FOUND,
                                  "One or more target groups not found: %.100s", name);
        }
        if (r == 0)
            r = add_group(render, record);
    }
    return render_up(r);
}

int render_describe_target_groups(struct render *render)
{
    const Elbv2__DescribeTargetGroupsRequest *request = render->request;
    Elbv2__DescribeTargetGroupsResponse *response = render->response;
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    struct page page;
    int r =
        page_open(&page, render, &page_by_number, request->marker, BALANCING_PAGE_SIZE(request));

    if (r == 0 && request->load_balancer_arn)
        r = render_find_balancer(render, request->load_balancer_arn, &balancer);
    if (r != 0)
        return render_up(r);
    r = request->n_target_group_arns + request->n_names > 0 ? add_named(render)
                                                            : add_page(&page, balancer);
    return r != 0 ? render_up(r) : page_end(&page, &response->next_marker);
}
