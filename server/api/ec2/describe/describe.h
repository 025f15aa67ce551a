/*
 * The Describe operations that list resources. Their requests have the same members and their
 * responses are a list and a token, so one validator and one renderer serve them all.
 */
#pragma once

#include "proto/ec2.pb-c.h"
#include "server/api/ec2/inventory/kinds.h"

struct filter_path {
    const char *name; /* For example "attachment.vpc-id". */
    const char *path; /* A path through the members of a view, such as "attachment_set.vpc_id". */
};

struct listing_row {
    const ProtobufCMessageDescriptor *request;
    enum kind kind; /* KIND_NONE lists the tags of all resources. */
    /* In addition to tag filters. Ends with an entry without a name. */
    const struct filter_path *filters;
};

/* Ends with a row without a request (listings.c). */
extern const struct listing_row listings[];

/* For untagged items that are listed separately: refuse filters that the row does not have, and
 * check whether a view passes all filters. */
void check_listing_filters(struct check *check, const struct listing_row *row, size_t count,
                           Ec2__Filter *const *filters);
bool listing_passes(const struct listing_row *row, size_t count, Ec2__Filter *const *filters,
                    const ProtobufCMessage *view);
