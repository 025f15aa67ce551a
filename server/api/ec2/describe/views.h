/*
 * Converts resources to views: the messages in EC2's responses. A view is allocated in the
 * inventory's arena and shares strings with it.
 */
#pragma once

#include "proto/ec2.pb-c.h"
#include "server/api/ec2/inventory/inventory.h"

/* Return the message for the resource's kind, such as Ec2__Vpc, Ec2__Subnet or
 * Ec2__SecurityGroupRule. */
void *view_of(struct inventory *inventory, const Vpc__Resource *resource);

/* Return the view of a VPC's or subnet's IPv6 block, with this state. */
Ec2__Ipv6Association *ipv6_view(struct inventory *inventory, const Vpc__Resource *resource,
                                const char *state);

Ec2__State *state_view(struct inventory *inventory, const char *state);

/* ---- shared by views.c and rule_views.c */

#define VIEW(inventory, name) inventory_message((inventory), &ec2__##name##__descriptor)
#define SHOW_TAGS(view, resource)                                                                  \
    ((view)->n_tag_set = (resource)->n_tags, (view)->tag_set = (resource)->tags)

typedef void *viewer(struct inventory *inventory, const Vpc__Resource *resource);
viewer group_view, rule_view, acl_view; /* In rule_views.c. */
viewer endpoint_view;                   /* In endpoints.c. */
