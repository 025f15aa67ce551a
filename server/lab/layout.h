/*
 * The layout of a lab: its managers and workers, their zones and addresses. Pure.
 *
 * Equal options give the same layout, so a lab that was taken down can be started again. Zones,
 * counted from 1, have the networks 127.<zone>.0.0/16:
 *
 *     127.<zone>.1.<n>    the manager itself          127.<zone>.2.<n>    the worker itself
 *     127.<zone>.101.<n>  the manager's face          127.<zone>.102.<n>  the worker's face
 *     127.<zone>.<b>.<n>  load balancer <n>, with b from 110 to 209 by the lab's port
 *
 * A node listens on its own address, and connects from it. Other nodes only know its face: there
 * the fabric listens for a manager, and from there it connects on behalf of a node. So all
 * connections pass through the fabric. Managers and workers are assigned to zones in turn. A
 * manager's ports are P (API), P + 1 (worker RPC) and P + 2 (peers), with P the port of the lab's
 * endpoint: labs with different ports can run side by side.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/scope.h"
#include "proto/limits/names.h"

enum {
    LAYOUT_ZONES_MAX = 9,          /* Letters a to i. */
    LAYOUT_ZONE_WORKERS_MAX = 250, /* The last octet of an address. */
    LAYOUT_CROWD = 100,      /* More workers than this can take all processors from the managers. */
    LAYOUT_PORTS = 3,        /* API, worker RPC, peers. */
    LAYOUT_PANEL_BEHIND = 1, /* The panel (panel/panel.h) is at the port after the endpoint's. */
    LAYOUT_NAME_SIZE = 16,
    LAYOUT_ZONE_SIZE = 48,
};

enum layout_outcome {
    LAYOUT_UNKNOWN = 1, /* There is no such node or zone. */
};

/* The user's choices; layout_options_default() sets the defaults. */
struct layout_options {
    unsigned managers;
    unsigned zones;
    unsigned workers;
    unsigned fargate_workers; /* The last of `workers`: half FARGATE, half FARGATE_SPOT. */
    unsigned spare_workers;   /* Beyond `workers`: managed scaling starts them (spares.h). */
    char runtime[16];
    char capacity_providers[256]; /* "A,B": assigned in turn to the workers of a zone. */
    char insecure_registry[256];  /* HOST:PORT; "": none. */
    char api_host[16];            /* An IPv4 address. */
    unsigned api_port;
    char region[32];
    char account[16];
    bool relay;          /* What processes say passes the lab (relay/relay_process.h). */
    char latencies[512]; /* As traffic/latencies.h reads them; "": none. */
    bool preload_tasks;  /* Tasks get the library that breaks disks and clocks (hardware/). */
    bool balancers; /* Load balancers are served. Not the user's choice: it follows from what the
                       machine has. */
};

/* The workers of a capacity provider in one cluster. */
struct layout_pool {
    char cluster[LIMIT_NAME_CHARS + 1];
    char name[LIMIT_NAME_CHARS + 1]; /* "": none. */
};

struct layout_node {
    bool manager;  /* Else a worker, */
    bool spare;    /* maybe one of the spare ones. */
    unsigned zone; /* Index into layout.zones. */
    char name[LAYOUT_NAME_SIZE];
    struct in_addr real;
    struct in_addr face;
};

struct layout {
    struct layout_options options;
    char zones[LAYOUT_ZONES_MAX][LAYOUT_ZONE_SIZE];
    struct layout_node *nodes; /* Managers first: number i is nodes[i - 1]. Spare workers last. */
    size_t node_count;
    size_t manager_count;
};

void layout_options_default(struct layout_options *out);

/* Add two Fargate workers to each zone, one of each kind. */
void layout_add_fargate(struct layout_options *options);

/* Add four spare workers to each zone, as far as it has addresses. */
void layout_add_spares(struct layout_options *options);

/* Parse HOST:PORT; HOST is an IPv4 address or `localhost`. -EINVAL: invalid. */
int layout_parse_api(const char *text, struct layout_options *out);

/* Check the options. Returns NULL, or gives a sentence that names the wrong option. */
char *layout_problem(const struct layout_options *options);

/* Whether tasks can be containers. */
bool layout_has_containers(const struct layout_options *options);

/* Whether a relay is asked for, and there can be tasks that are processes. */
bool layout_has_relay(const struct layout_options *options);

/* Make the layout. The options must have passed layout_problem(). Gives. */
struct layout *layout_new(const struct layout_options *options);
void layout_free(struct layout *layout);

/* A manager's own address, and its face's. port: index from 0. */
struct sockaddr_in layout_real(const struct layout *layout, size_t node, unsigned port);
struct sockaddr_in layout_face(const struct layout *layout, size_t node, unsigned port);

/* Where a worker serves load balancers (proto/balancing/node_addresses.h): the first ordinary one
 * of each zone does. All of them share one more address, which is 127.0.0.1 for a lab at the usual
 * port. Gives; NULL: it serves none. */
char *layout_balancer(const struct layout *layout, size_t node);

/* Find a node by its name, or by its own address. LAYOUT_UNKNOWN. */
int layout_find(const struct layout *layout, const char *name, size_t *out);
int layout_find_address(const struct layout *layout, struct in_addr address, size_t *out);

/* Find a zone by its full name (us-east-1a) or last letter. LAYOUT_UNKNOWN. */
int layout_find_zone(const struct layout *layout, const char *name, unsigned *out);

/* Mark the nodes that a word means in an array of node_count: a node's name, zone:ZONE or `*`.
 * LAYOUT_UNKNOWN: nothing is marked. */
int layout_select(const struct layout *layout, const char *word, bool *out_members);

static inline const char *layout_zone_of(const struct layout *layout, size_t node)
{
    return layout->zones[layout->nodes[node].zone];
}

SCOPED(struct layout *, layout_free);
