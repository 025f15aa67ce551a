/*
 * Decides where a name is resolved: here for the names of members and virtual addresses, and by the
 * managers for the cluster's domains, all of which are listed in DIR/domains, and by the servers in
 * the host's resolv.conf for all others. Each file is reread as soon as it has changed.
 */
#pragma once

#include <sys/socket.h>

#include "proto/network.pb-c.h"
#include "server/worker/network/names/name_request.h"

enum { MAX_UPSTREAMS = 3 }; /* The C libraries use no more than this. */

struct upstream {
    struct sockaddr_storage address;
    /* The server was silent while another answered, so it is tried last until this time. */
    uint64_t avoid_until_ms;
};

struct upstreams {
    struct upstream list[MAX_UPSTREAMS];
    size_t count;
};

struct name_sources;

/* Copies both strings. */
struct name_sources *name_sources_new(const char *dir, const char *resolv_conf);
void name_sources_free(struct name_sources *sources);

/* Return whether the name is in one of the cluster's domains. `vpc_id` is that of the querying
 * task, or NULL. */
bool name_sources_is_ours(struct name_sources *sources, const struct dns_query *query,
                          const char *vpc_id);

/* The same for hosted zones. Call it after name_sources_is_ours(). */
bool name_sources_is_hosted(const struct name_sources *sources, const struct dns_query *query,
                            const char *vpc_id);

/* Return whether the managers would answer from another VPC's namespace, which is inside a domain
 * that the task sees. Call it after name_sources_is_ours() has returned true. */
bool name_sources_is_foreign(const struct name_sources *sources, const struct dns_query *query,
                             const char *vpc_id);

/* Return the virtual address that an A or AAAA query names, or 0. Call it after
 * name_sources_is_ours() has returned true. */
uint32_t name_sources_find_virtual(const struct name_sources *sources,
                                   const struct dns_query *query);

/* Return the virtual address of a service that has the queried container name, and shares a
 * security group with the task, or 0. One in the task's search domain is preferred, and then the
 * oldest. Call it after name_sources_is_ours(). */
uint32_t name_sources_find_container(const struct name_sources *sources,
                                     const struct name_request *request);

/* Like member_names_find(), for a name that is one label, alone or in one of the host's search
 * domains: containers have these too, and try them first. The next call may free the result. */
const char *name_sources_find_member(struct name_sources *sources, const struct dns_query *query,
                                     const char *cluster);

/* Return at least one server. The result points into `sources`, and the next call may change it. */
struct upstreams *name_sources_upstreams(struct name_sources *sources);

/* Write the layout's domains and names to DIR/domains, unless they are unchanged. */
int name_sources_save(const char *dir, const Network__Layout *layout);
