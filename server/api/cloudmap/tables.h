/*
 * Typed reads of Cloud Map's namespaces and services. Cloud Map services are called registries
 * here, to tell them from ECS services. See state/tables.h for the conventions.
 */
#pragma once

#include "server/api/render.h"
#include "server/api/state/tables.h"

RECORD(Namespace, namespace);
RECORD(Registry, registry);

/* Names are case-insensitive. */
int table_namespace(struct txn *txn, uint64_t seq, State__Namespace **out);
int table_namespace_by_name(struct txn *txn, const char *name, State__Namespace **out);
/* Look up by name or ARN, as ECS requests allow. */
int table_namespace_by_name_or_arn(struct txn *txn, const char *name_or_arn,
                                   State__Namespace **out);
int table_registry(struct txn *txn, uint64_t seq, State__Registry **out);
int table_registry_by_name(struct txn *txn, uint64_t namespace_seq, const char *name,
                           State__Registry **out);
/* Check whether another name in this namespace (or, for 0, another namespace's name) ends in "."
 * followed by `name`. */
int table_name_has_subdomains(struct txn *txn, uint64_t namespace_seq, const char *name, bool *out);
/* Iterate in order of sequence number. */
int table_namespaces(struct txn *txn, uint64_t after_seq,
                     int (*each)(void *context, const State__Namespace *record), void *context);
int table_registries(struct txn *txn, uint64_t after_seq,
                     int (*each)(void *context, const State__Registry *record), void *context);
/* Iterate over one namespace's registries, in order of name. */
int table_registries_in(struct txn *txn, uint64_t namespace_seq,
                        int (*each)(void *context, const State__Registry *record), void *context);
