/*
 * Cloud Map's namespaces and services, keyed by sequence number and indexed by name. Cloud Map
 * services are called registries here, to tell them from ECS services.
 */
#pragma once

#include "server/api/kit/resource.h"

RECORD(Namespace, namespace);
RECORD(Registry, registry);

extern const struct record_table namespace_table, registry_table;
extern const struct api_resource namespace_kind, registry_kind; /* Requests name them by id. */

/* Like resource_find(), for the ARN of a namespace or of a registry. */
int discovery_find_tagged(struct txn *txn, const char *arn, ProtobufCMessage **out,
                          Command__Problem **out_problem);

/* These return the same as table_get(). Names are case-insensitive. */
int table_namespace_by_name(struct txn *txn, const char *name, State__Namespace **out);
int table_namespace_by_name_or_arn(struct txn *txn, const char *name_or_arn,
                                   State__Namespace **out);
int table_registry_by_name(struct txn *txn, uint64_t namespace_seq, const char *name,
                           State__Registry **out);

/* Check whether another name in this namespace (or, for 0, another namespace's name) ends in "."
 * followed by `name`. */
int table_name_has_subdomains(struct txn *txn, uint64_t namespace_seq, const char *name, bool *out);
/* Iterate over one namespace's registries, in order of name. */
int table_registries_in(struct txn *txn, uint64_t namespace_seq,
                        int (*each)(void *context, const State__Registry *record), void *context);
