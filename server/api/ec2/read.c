/* Handles the EC2 read operations that do not list inventory resources. */
#include <stdlib.h>
#include <string.h>

#include "server/api/ec2/api.h"
#include "server/api/ec2/inventory/inventory.h"
#include "server/api/state/zones.h"

/* Return whether `id` is among the requested ids. An empty list matches all. */
static bool is_requested(const char *id, size_t count, char *const *ids)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(ids[i], id) == 0)
            return true;
    return count == 0;
}

int ec2_finish_read(struct render *render, struct check *check)
{
    check_dry_run(check, render->request);
    render->problem = check->problem;
    return render->problem ? RENDER_PROBLEM : 0;
}

/* ---- DescribeVpcAttribute */

static Ec2__Switch *switch_new(bool value)
{
    Ec2__Switch *out = mem_new(Ec2__Switch);

    ec2__switch__init(out);
    SET(out, value, value);
    return out;
}

int render_describe_vpc_attribute(struct render *render)
{
    const Ec2__DescribeVpcAttributeRequest *request = render->request;
    Ec2__DescribeVpcAttributeResponse *response = render->response;
    const char *id = request->vpc_id ? request->vpc_id : "";
    scope(inventory_fini) struct inventory inventory = {0};
    struct check check = {0};
    const Vpc__Resource *vpc;
    int r = inventory_read(&inventory, render->txn, render->settings);

    if (r < 0)
        return err_up(r);
    vpc = kind_of(id) == KIND_VPC ? inventory_find(&inventory, id) : NULL;
    if (!vpc) {
        check_not_found(&check, KIND_VPC, id);
        return ec2_finish_read(render, &check);
    }
    response->vpc_id = mem_string(id);
    if (strcmp(request->attribute, "enableDnsSupport") == 0)
        response->enable_dns_support = switch_new(true);
    else if (strcmp(request->attribute, "enableDnsHostnames") == 0)
        response->enable_dns_hostnames = switch_new(vpc->dns_hostnames);
    else
        response->enable_network_address_usage_metrics = switch_new(false);
    return ec2_finish_read(render, &check);
}

/* ---- DescribeRegions */

int render_describe_regions(struct render *render)
{
    const Ec2__DescribeRegionsRequest *request = render->request;
    Ec2__DescribeRegionsResponse *response = render->response;
    const char *name = render->settings->region, *status = "opt-in-not-required";

    if (is_requested(name, request->n_region_name, request->region_name) &&
        filters_pass(&region_filters, (const char *[]){name, status}, request->n_filter,
                     request->filter)) {
        Ec2__Region *region = mem_new(Ec2__Region);

        ec2__region__init(region);
        region->region_name = mem_string(name);
        region->opt_in_status = mem_string(status);
        ADD(response, region_info, region);
    }
    return ec2_finish_read(render, &(struct check){0});
}

/* ---- DescribeAvailabilityZones */

static Ec2__AvailabilityZone *zone_new(const State__Settings *settings, const char *name)
{
    Ec2__AvailabilityZone *zone = mem_new(Ec2__AvailabilityZone);

    ec2__availability_zone__init(zone);
    zone->zone_name = mem_string(name);
    zone->zone_id = mem_string(name);
    zone->zone_state = mem_string("available");
    zone->zone_type = mem_string("availability-zone");
    zone->region_name = mem_string(settings->region);
    zone->group_name = mem_string(settings->region);
    zone->network_border_group = mem_string(settings->region);
    zone->opt_in_status = mem_string("opt-in-not-required");
    return zone;
}

int render_describe_availability_zones(struct render *render)
{
    const Ec2__DescribeAvailabilityZonesRequest *request = render->request;
    Ec2__DescribeAvailabilityZonesResponse *response = render->response;
    scope(zones_fini) struct zones zones = {0};
    int r = zones_read(render->txn, &zones, NULL);

    for (size_t i = 0; i < zones.count && r == 0; i++) {
        const char *name = zones.names[i], *region = render->settings->region;
        const char *const values[] = {name,   name,   "available",          "availability-zone",
                                      region, region, "opt-in-not-required"};

        if (is_requested(name, request->n_zone_name, request->zone_name) &&
            is_requested(name, request->n_zone_id, request->zone_id) &&
            filters_pass(&zone_filters, values, request->n_filter, request->filter))
            ADD(response, availability_zone_info, zone_new(render->settings, name));
    }
    return r < 0 ? err_up(r) : ec2_finish_read(render, &(struct check){0});
}
