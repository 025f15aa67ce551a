/*
 * The relay's state, for relay.c (plans and ports) and flow.c (datagrams).
 */
#pragma once

#include <netinet/in.h>

#include "server/base/list.h"
#include "server/model/balancing/measurements.h"
#include "server/worker/balancer/udp/udp_relay.h"

enum { MAX_DATAGRAM_BYTES = 65536 };

struct udp_relay {
    uv_timer_t timer; /* Expires idle flows. */
    struct udp_relay_limits limits;
    Balancer__UdpPlan *plan; /* Sorted by udp_plan_sort(); NULL until the first plan. */
    struct list ports;
    size_t flow_count;
    uint64_t evicted_flows; /* Since the last status. */
    uint8_t datagram[MAX_DATAGRAM_BYTES];
};

struct port {
    struct list link;
    struct udp_relay *relay;
    const Balancer__UdpPort *plan; /* Points into the relay's plan. */
    int fd;
    uv_poll_t poll;
    struct list flows; /* The least recently used comes first. */
    /* The same flows in a tsearch(3) tree, whose lookups no client can slow down. */
    void *flow_tree;
    size_t flow_count;
    uint64_t new_flows, bytes; /* Since the last status. */
};

struct flow_key {
    struct in_addr client, local; /* A port at 0.0.0.0 has several local addresses. */
    in_port_t client_port;
};

struct flow {
    struct flow_key key; /* Must be first: the tree compares flows as keys. */
    struct list link;
    struct port *port;
    uint64_t group_seq, target_number;
    uint64_t used_ms;
    bool sends_proxy;
    /* Its target is no longer in the plan, so only replies keep it from expiring. */
    bool is_orphan;
    int fd;
    uv_poll_t poll;
};

/* The uv_poll_cb of a port: forward the datagrams that are waiting. */
void udp_port_readable(uv_poll_t *poll, int status, int events);

/* Close `flow`. It is freed in a later iteration of the loop. */
void udp_flow_close(struct flow *flow);
