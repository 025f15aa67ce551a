/*
 * Gives plain-process tasks their own addresses (networkMode awsvpc) on a worker that itself has a
 * loopback address, as in a lab. All of 127.0.0.0/8 belongs to the machine, so no interface needs
 * to be created. Tasks get addresses in 127.128.0.0/9, which workers never use.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>

#include "proto/ecs.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/base/rng.h"

/* In a task definition: the addresses of its members, which are consecutive. */
#define LOOPBACK_MEMBERS_VARIABLE "CAIS_MEMBER_HOSTS"

/* Return whether a worker at this address can give tasks loopback addresses. */
bool loopback_contains(const char *address);

/* Choose an address at which the task's ports are free. If none is found, the last one tried is
 * used, and the task's own error will name the port. */
void loopback_choose(struct rng *rng, const Ecs__RegisterTaskDefinitionRequest *definition,
                     char out[INET_ADDRSTRLEN]);

/* Find a member's lasting address: the first in LOOPBACK_MEMBERS_VARIABLE, plus its number. Return
 * false if the first container has no such variable, or the result is not a task's address. */
bool loopback_of_member(const Ecs__RegisterTaskDefinitionRequest *definition, uint32_t member,
                        char out[INET_ADDRSTRLEN]);

/* Return the task's network interface for this address. The caller frees the result. */
State__NetworkInterface *loopback_interface(const char *address);
