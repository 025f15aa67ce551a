/*
 * Decides who gets private names at a manager's DNS port: this machine, the cluster's machines and
 * tasks, and the clients that a setting lists (outsiders.h). Not thread-safe.
 *
 * A task of any VPC may arrive with the address of its machine. So other machines get only the
 * names that every task may have. Tasks get those of their own VPC from their worker.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "storage/env/env.h"

struct dns_access;
struct live_managers;
struct outsiders;

/* Borrows its arguments, which may be NULL. */
struct dns_access *dns_access_new(struct live_managers *managers, struct outsiders *outsiders);
void dns_access_free(struct dns_access *access);

/* Return whether the client gets a private name, which with `is_of_vpc` belongs to one VPC. The
 * cluster's addresses are cached briefly. */
bool dns_access_admits(struct dns_access *access, struct txn *txn, uint64_t now_ms,
                       const struct sockaddr *client, bool is_of_vpc);

/* Find out whether the name belongs to an internal load balancer or to Service Connect. The names
 * in Cloud Map's namespaces are private too. */
int dns_name_is_internal(struct txn *txn, const char *name, bool *out);
