/*
 * The layout of a lab: its managers and workers, and their zones and addresses. No I/O.
 *
 * Equal options give the same layout, so a lab that was taken down can be started again. Zones are
 * numbered from 1 and use the networks 127.<zone>.0.0/16:
 *
 *     127.<zone>.1.<n>    a manager's own address     127.<zone>.2.<n>    a worker's own address
 *     127.<zone>.101.<n>  its proxy address           127.<zone>.102.<n>  its proxy address
 *     127.<zone>.<b>.<n>  load balancer <n>; b is from 110 to 209, depending on the lab's port
 *
 * A node listens on its own address and connects from it. Other nodes know only its proxy address,
 * where the fabric listens on behalf of a manager, and from which it connects on behalf of a node.
 * So all connections pass through the fabric. Managers and workers are assigned to zones
 * round-robin. A manager's ports are P (API), P + 1 (worker RPC) and P + 2 (peers), where P is the
 * port of the lab's endpoint, so labs with different ports can run side by side.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/limits/names.h"
#include "server/base/scope.h"

enum {
    LAYOUT_ZONES_MAX = 9,          /* Letters a to i. */
    LAYOUT_ZONE_WORKERS_MAX = 250, /* Limited by the last octet of an address. */
    LAYOUT_WORKER_BATCH = 100,     /* More workers than this can starve the managers of CPU. */
    LAYOUT_PORTS = 3,              /* API, worker RPC, peers. */
    LAYOUT_PANEL_PORT_OFFSET =
        1, /* The panel (console_backend/panel.h) uses the port after the endpoint's. */
    LAYOUT_PROBE_PORT_OFFSET = 2, /* At workers' addresses (probe_ports.h). */
    LAYOUT_NAME_SIZE = 16,
    LAYOUT_ZONE_SIZE = 48,
};

enum layout_outcome {
    LAYOUT_UNKNOWN = 1, /* There is no such node or zone. */
};

/* The user's options. layout_options_default() sets the defaults. */
struct layout_options {
    unsigned managers;
    unsigned zones;
    unsigned workers;
    /* The last workers counted in `workers`: half FARGATE, half FARGATE_SPOT. */
    unsigned fargate_workers;
    unsigned spare_workers; /* In addition to `workers`. Managed scaling starts them (spares.h). */
    char runtime[16];
    char capacity_providers[256]; /* "A,B": assigned round-robin to the workers of a zone. */
    char insecure_registry[256];  /* HOST:PORT, or "" for none. */
    char api_host[16];            /* An IPv4 address. */
    unsigned api_port;
    char region[32];
    char account[16];
    bool relay; /* Traffic of process tasks passes through the lab (relay_process.h). */
    /* Workers join one after the other. The scheduler breaks ties by that order, so every run of a
     * scenario gets the same placement. */
    bool joins_in_order;
    char latencies[512]; /* In the format of latencies.h, or "" for none. */
    bool preload_tasks; /* Preload the library for disk and clock faults into tasks (hardware.h). */
    bool disks;         /* Shared volumes are on disks of their own (disks_clocks/disks.h). */
    bool moto;          /* Services that Cais lacks are forwarded to moto (moto/moto.h). */
    unsigned aws_speed; /* The lab imitates AWS, this many times as fast (world.h); or 0. */
    /* Load balancers are served. Not a user option: it depends on what is installed. */
    bool balancers;
};

/* The workers of a capacity provider in one cluster. */
struct layout_pool {
    char cluster[LIMIT_NAME_CHARS + 1];
    char name[LIMIT_NAME_CHARS + 1]; /* "" for none. */
};

struct layout_node {
    bool manager;  /* False for a worker. */
    bool spare;    /* The worker is a spare. */
    unsigned zone; /* Index into layout.zones. */
    char name[LAYOUT_NAME_SIZE];
    struct in_addr real;
    struct in_addr proxy;
};

struct layout {
    struct layout_options options;
    char zones[LAYOUT_ZONES_MAX][LAYOUT_ZONE_SIZE];
    /* Managers come first (manager i is nodes[i - 1]), spare workers last. */
    struct layout_node *nodes;
    size_t node_count;
    size_t manager_count;
};

void layout_options_default(struct layout_options *out);

/* Return how many workers start together with the managers. */
static inline unsigned layout_first_workers(const struct layout_options *options)
{
    return options->joins_in_order ? 0 : LAYOUT_WORKER_BATCH;
}

/* Add two Fargate workers to each zone, one of each kind. */
void layout_add_fargate(struct layout_options *options);

/* Add four spare workers to each zone, as far as there are free addresses. */
void layout_add_spares(struct layout_options *options);

/* Parse HOST:PORT, where HOST is an IPv4 address or `localhost`. Return -EINVAL if it is
 * invalid. */
int layout_parse_api(const char *text, struct layout_options *out);

/* Check the options. Return NULL, or an error message that names the bad option and that the caller
 * frees. */
char *layout_problem(const struct layout_options *options);

/* Return whether tasks can be containers. */
bool layout_has_containers(const struct layout_options *options);

/* Return whether a relay was requested and tasks run programs. */
bool layout_has_relay(const struct layout_options *options);

/* Create the layout. The options must have passed layout_problem(). The caller frees the result. */
struct layout *layout_new(const struct layout_options *options);
void layout_free(struct layout *layout);

/* Return a manager's own address or its proxy address. `port` is an offset from the API port. */
struct sockaddr_in layout_real(const struct layout *layout, size_t node, unsigned port);
struct sockaddr_in layout_proxy(const struct layout *layout, size_t node, unsigned port);

/* Return the addresses at which a worker serves load balancers
 * (server/model/balancing/node_addresses.h), or NULL if it serves none. The first ordinary worker
 * of each zone serves them. They all share one more address, which is 127.0.0.1 for a lab on the
 * default port. The caller frees the result. */
char *layout_balancer(const struct layout *layout, size_t node);

/* Find a node by name or by its own address. May return LAYOUT_UNKNOWN. */
int layout_find(const struct layout *layout, const char *name, size_t *out);
int layout_find_address(const struct layout *layout, struct in_addr address, size_t *out);

/* Find a zone by its full name (us-east-1a) or last letter. May return LAYOUT_UNKNOWN. */
int layout_find_zone(const struct layout *layout, const char *name, unsigned *out);

/* Mark the nodes that `word` selects (a node's name, zone:ZONE or `*`) in an array of node_count
 * entries. On LAYOUT_UNKNOWN nothing is marked. */
int layout_select(const struct layout *layout, const char *word, bool *out_members);

static inline const char *layout_zone_of(const struct layout *layout, size_t node)
{
    return layout->zones[layout->nodes[node].zone];
}

SCOPED(struct layout *, layout_free);
