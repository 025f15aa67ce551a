/*
 * The tasks' network, exposed through the EC2 API (docs/reference/vpc.md): VPCs, subnets, gateways,
 * route tables, security groups and network ACLs.
 *
 * inventory/ holds all of them in memory for the duration of a request, change/ modifies that copy
 * and writes the difference, describe/ renders it, and map/ derives from it the configuration that
 * workers apply.
 */
#pragma once

#include "proto/ec2.pb-c.h"
#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition ec2_api;

#define BAD_ATTRIBUTE "Value ({value}) for parameter attribute is invalid."

extern const struct field_rule ec2_rules[], ec2_listing_rules[], interface_rules[],
    endpoint_service_rules[], prefix_list_rules[];

/* Renderers: fill the response from the tables (render.h). */
int render_listing(struct render *render);
int render_describe_vpc_attribute(struct render *render);
int render_describe_availability_zones(struct render *render);
int render_describe_regions(struct render *render);
int render_describe_network_interfaces(struct render *render);
int render_describe_vpc_endpoint_services(struct render *render);
int render_describe_prefix_lists(struct render *render);

/* Refuse with the check's problem if there is one, or with the dry run error if DryRun is set. */
int ec2_finish_read(struct render *render, struct check *check);

command_builder build_change_network;
command_applier apply_change_network, apply_report_host;
access_collector access_network_change;
int check_resources(struct tables_check *check);

/* ---- filters (filter.c) */

/* The filter names for one kind of resource. Each resource supplies its values in the same
 * order. */
struct filter_names {
    const char *const *names;
    size_t count;
};

extern const struct filter_names zone_filters, region_filters;

/* Refuse filter names that are not in `known`. Tag filters are always accepted. */
void check_filters(struct check *check, const struct filter_names *known, size_t count,
                   Ec2__Filter *const *filters);

/* The same, with a callback that decides whether a name is known. */
typedef bool filter_name_predicate(const void *context, const char *name);
void check_filters_by(struct check *check, filter_name_predicate *is_known, const void *context,
                      size_t count, Ec2__Filter *const *filters);

/* Return whether any of the filter's values matches `value`. */
bool filter_passes(const Ec2__Filter *filter, const char *value);

/* Return whether a resource with these values and no tags passes all filters, which must have been
 * validated. */
bool filters_pass(const struct filter_names *known, const char *const *values, size_t count,
                  Ec2__Filter *const *filters);
