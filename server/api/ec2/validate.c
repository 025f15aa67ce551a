/* Validates EC2 requests (ec2.proto). */
#include "proto/base/text.h"
#include "server/api/ec2/api.h"

enum { IDS_MAX = 1000 };

void validate_describe_availability_zones(struct check *check, const void *message)
{
    const Ec2__DescribeAvailabilityZonesRequest *request = message;

    check_count(check, "ZoneNames", request->n_zone_name, IDS_MAX);
    check_count(check, "ZoneIds", request->n_zone_id, IDS_MAX);
    check_filters(check, &zone_filters, request->n_filter, request->filter);
}

void validate_describe_regions(struct check *check, const void *message)
{
    const Ec2__DescribeRegionsRequest *request = message;

    check_count(check, "RegionNames", request->n_region_name, IDS_MAX);
    check_filters(check, &region_filters, request->n_filter, request->filter);
}

void validate_describe_vpc_attribute(struct check *check, const void *message)
{
    const Ec2__DescribeVpcAttributeRequest *request = message;
    static const char *const known[] = {"enableDnsSupport", "enableDnsHostnames",
                                        "enableNetworkAddressUsageMetrics", NULL};
    const char *attribute = request->attribute ? request->attribute : "";

    if (!text_in_list(attribute, known))
        check_parameter(check, "Value (" QUOTED ") for parameter attribute is invalid.", attribute);
}
