/*
 * The translation of virtual addresses in one task's network namespace. Does no I/O.
 */
#pragma once

#include <stdbool.h>

#include "proto/network.pb-c.h"
#include "server/base/bytes.h"
#include "server/worker/network/silence/silent_machines.h"

#define VIRTUAL_TABLE "cais-virtual"

/* The task whose calls are translated. */
struct virtual_client {
    const Network__Layout *layout; /* Only its virtual services are read. */
    uint32_t service_address;      /* The virtual address of the task's own service, or 0. */
    uint32_t task_address;
    struct silent_machines silent; /* Their tasks get new flows only if there are no others. */
    /* NULL unless it may call the fixed addresses (container_names.h) of services in its groups. */
    const Network__Attachment *attachment;
};

bool virtual_service_shares_group(const Network__VirtualService *service,
                                  const Network__Attachment *attachment);

/* Append the nft commands that create the table or replace its contents. */
void virtual_rules_write(const struct virtual_client *client, struct buffer *out);

/* A conntrack entry. */
struct virtual_flow {
    uint32_t called, reached; /* The destination before and after translation. */
    bool is_tcp, has_reply;
};

/* Return whether the flow leads from a virtual address to where it no longer should. */
bool virtual_flow_is_stale(const struct virtual_client *client, const struct virtual_flow *flow);
