/* Renders responses about load balancers. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/balancer/balancer_zones.h"
#include "server/api/elbv2/checks.h"
#include "server/api/elbv2/coverage.h"
#include "server/api/elbv2/find.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/kit/paging.h"

/* The ids of AWS's hosted zones in us-east-1, which some clients compare against. Cais has no Route
 * 53. */
#define HOSTED_ZONE         "Z35SXDOTRQ7X7K"
#define HOSTED_ZONE_NETWORK "Z26RNL4JYFTOTI"

/* State for one response, so that the zones are read only once. */
struct view_state {
    struct render *render;
    struct zones zones;
    struct node_zones balancing;
    struct coverage *coverage;
    struct page page; /* Used by DescribeLoadBalancers. */
};

static int view_state_init(struct view_state *view_state, struct render *render)
{
    int r;

    *view_state = (struct view_state){.render = render};
    r = zones_read(render->txn, &view_state->zones, &view_state->balancing);
    return err_up(r < 0 ? r : coverage_read(render->txn, &view_state->coverage));
}

static void view_state_fini(struct view_state *view_state)
{
    zones_fini(&view_state->zones);
    node_zones_fini(&view_state->balancing);
    coverage_free(view_state->coverage);
}

static void view_state_fini_scoped(struct view_state *view_state)
{
    view_state_fini(view_state);
}

/* The caller frees the result. */
static char *rival_reason(const struct coverage_gap *gap)
{
    scope(text_free) char *text = coverage_gap_text(gap);

    return mem_format("Its %s. " COVERAGE_RIVAL_FIX, text);
}

/*
 * A load balancer is active unless it has a listener that no node serves. So a new one is active
 * even without nodes: Terraform waits for that before it creates listeners or workers.
 *
 * Waiters go on polling one that is `provisioning`, which is right because a node may arrive.
 */
static Elbv2__LoadBalancerState *state_of(const struct view_state *view_state,
                                          const State__LoadBalancer *record)
{
    Elbv2__LoadBalancerState *state = mem_new(Elbv2__LoadBalancerState);
    struct coverage_gap gap = {0};
    const char *code = "active";
    size_t at = 0;

    elbv2__load_balancer_state__init(state);
    if (coverage_next_gap(view_state->coverage, record->seq, &at, &gap))
        code = coverage_serves_any(view_state->coverage, record->seq) ? "active_impaired"
               : gap.rival                                            ? "failed"
                                                                      : "provisioning";
    state->code = mem_string(code);
    state->reason = gap.rival ? rival_reason(&gap)
                              : balancer_advice(record, &view_state->zones, &view_state->balancing);
    return state;
}

static Elbv2__LoadBalancer *balancer_of(const struct view_state *view_state,
                                        const State__LoadBalancer *record)
{
    const Elbv2__CreateLoadBalancerRequest *spec = record->spec;
    Elbv2__LoadBalancer *item = mem_new(Elbv2__LoadBalancer);

    elbv2__load_balancer__init(item);
    item->load_balancer_arn = balancer_arn(view_state->render->settings, record);
    item->dns_name = balancer_dns_name(view_state->render->settings, record);
    item->canonical_hosted_zone_id =
        mem_string(strcmp(spec->type, BALANCER_NETWORK) == 0 ? HOSTED_ZONE_NETWORK : HOSTED_ZONE);
    SET_TIME(item, created_time, record->created_ms);
    item->load_balancer_name = mem_string(spec->name);
    item->scheme = mem_string(spec->scheme);
    item->vpc_id = mem_string(balancer_vpc(record));
    item->state = state_of(view_state, record);
    item->type = mem_string(spec->type);
    balancer_zones_append(record, &view_state->zones, &item->availability_zones,
                          &item->n_availability_zones);
    for (size_t i = 0; i < spec->n_security_groups; i++)
        ADD(item, security_groups, mem_string(spec->security_groups[i]));
    item->ip_address_type = mem_string(spec->ip_address_type);
    return item;
}

int render_create_load_balancer(struct render *render)
{
    const Elbv2__CreateLoadBalancerRequest *request = render->request;
    Elbv2__CreateLoadBalancerResponse *response = render->response;
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;
    scope(view_state_fini) struct view_state view_state = {0};
    int r = table_load_balancer_by_name(render->txn, request->name, &record);

    if (r == 0)
        r = view_state_init(&view_state, render);
    if (r != 0)
        return r > 0 ? render_gone(render) : err_up(r);
    ADD(response, load_balancers, balancer_of(&view_state, record));
    return 0;
}

/* ---- DescribeLoadBalancers */

static int add_all(struct view_state *view_state)
{
    Elbv2__DescribeLoadBalancersResponse *response = view_state->render->response;
    scope(scan_fini) struct scan scan = scan_all(view_state->render->txn, &load_balancer_table);
    const State__LoadBalancer *record;

    scan.key = view_state->page.after;
    while (!view_state->page.more && scan_next(&scan, &record))
        if (page_accept(&view_state->page, key_number(record->seq)))
            ADD(response, load_balancers, balancer_of(view_state, record));
    return err_up(scan.error);
}

/* Add the load balancers named by ARN or by name, whatever the page size. Refuse if any is missing.
 */
static int add_named(struct view_state *view_state)
{
    struct render *render = view_state->render;
    const Elbv2__DescribeLoadBalancersRequest *request = render->request;
    Elbv2__DescribeLoadBalancersResponse *response = render->response;
    int r = 0;

    for (size_t i = 0; i < request->n_load_balancer_arns + request->n_names && r == 0; i++) {
        scope(load_balancer_record_free) State__LoadBalancer *record = NULL;

        if (i < request->n_load_balancer_arns) {
            r = render_find_balancer(render, request->load_balancer_arns[i], &record);
        } else {
            const char *name = request->names[i - request->n_load_balancer_arns];

            r = table_load_balancer_by_name(render->txn, name, &record);
            if (r > 0)
                r = render_refuse(render, COMMAND__ERROR_CODE__ERROR_LOAD_BALANCER_NOT_FOUND,
                                  "Load balancers '[%.100s]' not found", name);
        }
        if (r != 0)
            return render_up(r);
        ADD(response, load_balancers, balancer_of(view_state, record));
    }
    return r < 0 ? err_up(r) : 0;
}

int render_describe_load_balancers(struct render *render)
{
    const Elbv2__DescribeLoadBalancersRequest *request = render->request;
    Elbv2__DescribeLoadBalancersResponse *response = render->response;
    scope(view_state_fini) struct view_state view_state = {0};
    int r = view_state_init(&view_state, render);

    if (r == 0)
        r = page_open(&view_state.page, render, &page_by_number, request->marker,
                      BALANCING_PAGE_SIZE(request));
    if (r == 0)
        r = request->n_load_balancer_arns + request->n_names > 0 ? add_named(&view_state)
                                                                 : add_all(&view_state);
    return r != 0 ? render_up(r) : page_end(&view_state.page, &response->next_marker);
}

/* ---- responses to changes */

/* List all attributes, even in the response to a change. */
int render_load_balancer_attributes(struct render *render)
{
    const Elbv2__DescribeLoadBalancerAttributesRequest *request = render->request;
    Elbv2__DescribeLoadBalancerAttributesResponse *response = render->response;
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;
    int r = render_find_balancer(render, request->load_balancer_arn, &record);

    if (r != 0)
        return render_up(r);
    attributes_append(attributes_of_balancer(record->spec->type), record->attributes,
                      record->n_attributes, &response->attributes, &response->n_attributes);
    return 0;
}

int render_set_subnets(struct render *render)
{
    const Elbv2__SetSubnetsRequest *request = render->request;
    Elbv2__SetSubnetsResponse *response = render->response;
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;
    scope(view_state_fini) struct view_state view_state = {0};
    int r = render_find_balancer(render, request->load_balancer_arn, &record);

    if (r == 0)
        r = view_state_init(&view_state, render);
    if (r != 0)
        return render_up(r);
    balancer_zones_append(record, &view_state.zones, &response->availability_zones,
                          &response->n_availability_zones);
    response->ip_address_type = mem_string(record->spec->ip_address_type);
    return 0;
}

int render_set_security_groups(struct render *render)
{
    const Elbv2__SetSecurityGroupsRequest *request = render->request;
    Elbv2__SetSecurityGroupsResponse *response = render->response;
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;
    int r = render_find_balancer(render, request->load_balancer_arn, &record);

    if (r == 0)
        MOVE_LIST(response, security_group_ids, record->spec, security_groups);
    return render_up(r);
}

int render_set_ip_address_type(struct render *render)
{
    const Elbv2__SetIpAddressTypeRequest *request = render->request;
    Elbv2__SetIpAddressTypeResponse *response = render->response;

    response->ip_address_type = mem_string(request->ip_address_type);
    return 0;
}
