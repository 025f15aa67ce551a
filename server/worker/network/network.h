/*
 * Makes the network of a task, by its networkMode:
 *
 *   host     the machine's own network; nothing is made
 *   bridge   a network namespace and an address for each container, at the worker's bridge; ports
 * are published on the worker's address alone awsvpc   one namespace and address for the task,
 * which tasks of all workers on this machine can reach; nothing is published none     a namespace
 * for each container, with a loopback alone
 *
 * So containers of a task share ports and a loopback only in host and awsvpc mode. Each worker has
 * a bridge, cais<n>, with a subnet that no other worker on the machine has; the bridge exists while
 * a task uses it. What a task has is recorded (network_subnet.h) before it is made and until it is
 * removed, so network_down() works from any half-done state.
 *
 * Calls may block for programs and locks: do not call them in the agent's loop, unless the comment
 * says that they never block.
 */
#pragma once

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

#include "proto/limits/ecs.h"
#include "proto/supervise.pb-c.h"

enum network_outcome {
    NETWORK_REFUSED = 1, /* *out_problem says why, such as a port that is taken. */
    NETWORK_ABSENT = 2,  /* The task has no network of its own, or not all of it yet. */
    NETWORK_SAME = 3,    /* Nothing changed. */
};

struct network_request {
    const char *dir;     /* The worker's directory, absolute. */
    const char *address; /* The worker's address, numeric, on which ports are published. */
    const char *zone;
    const char *task_id;
    Ecs__NetworkMode__Value mode;
    const Network__Attachment *attachment; /* With awsvpc. NULL: the default subnet and group. */
    int user_space;         /* Owner of the new namespaces (user_namespace.h); 0: the machine's. */
    size_t container_count; /* Reads their names, portMappings and disableNetworking. */
    Ecs__ContainerDefinition *const *containers;
};

/* Make the task's network, and choose host ports for mappings without one. Gives *out, for
 * supervise__network__free_unpacked(). NETWORK_REFUSED gives *out_problem. On failure nothing is
 * left. */
int network_up(const struct network_request *request, Supervise__Network **out, char **out_problem);

/* Remove the task's network in whatever state it is. Fine if there is none. */
int network_down(const char *dir, const char *task_id);

/* How the task is reached from outside now. Gives; NULL: it has not asked for a public address, or
 * that cannot be read. When it changes, the task's supervisor gets NETWORK_PUBLIC_SIGNAL. Never
 * blocks. */
Supervise__Public *network_public(const char *dir, const char *task_id);

#define NETWORK_PUBLIC_SIGNAL SIGUSR1

/* Remove the networks of tasks without a directory DIR/tasks/ID, and the bridges of this machine's
 * workers whose DIR is gone. Restores rules that somebody has flushed. */
int network_sweep(const char *dir);

/* Remove all that a worker has of this machine's network: its tasks' networks, its bridge and
 * its routes. Neither it nor any of its tasks runs. DIR may be gone. */
int network_leave(const char *dir);

/* Reserve a subnet for a worker that runs, until *out_fd is closed. This machine rejects packets to
 * addresses in it that no task has. -EADDRNOTAVAIL: no subnet is free. */
int network_hold(const char *dir, const char *zone, const char *address, int *out_fd);

/* The worker has ended, though its tasks may run on: frees the subnet unless a task has an address
 * in it. Takes fd. */
int network_let_go(const char *dir, int fd);

/* Deny tasks access to these addresses, "host:port", which replace earlier ones; only numeric
 * hosts count. Takes effect when the next network is made or removed, or with network_refresh().
 * Never blocks. NETWORK_SAME: they were set before. */
int network_keep_from(const char *dir, char *const *addresses, size_t count);

/* Write the rules of all the worker's networks again. */
int network_refresh(const char *dir);

/* Whether this process can give tasks networks of this mode. If not, gives *out_why_not, such as
 * "awsvpc networks need root". Never blocks. */
bool network_offers(Ecs__NetworkMode__Value mode, char **out_why_not);

/* The same of routes to other machines' tasks, for which less is needed. */
bool network_offers_routes(char **out_why_not);

/* Find a table of the machine's packet filter that drops forwarded packets by default and has no
 * exception for our bridges: it cuts tasks off. Gives its name, as in "ip filter", or NULL. */
char *network_firewall(void);

/* What the agent has for a task's containers at 169.254.170.2. */
enum network_service {
    NETWORK_METADATA, /* http://169.254.170.2 */
    NETWORK_API,      /* NETWORK_API_URL */
};

#define NETWORK_API_URL "http://169.254.170.2:4510"

/* Open listening TCP sockets for a service inside the task's namespaces. Nobody else can connect to
 * them. Gives *out_count of them, close-on-exec and non-blocking. Once they are closed, another
 * agent can open them again. Never blocks. NETWORK_ABSENT. */
int network_listen(const char *dir, const char *task_id, enum network_service service,
                   int out_fds[LIMIT_CONTAINERS], size_t *out_count);

/* The part of the network that belongs to the container of this name, or NULL. Within network. */
const Supervise__ContainerNetwork *network_of(const Supervise__Network *network, const char *name);

/* A container's hostname, and the text of its /etc/hosts and /etc/resolv.conf, including what its
 * definition adds. Each gives. */
char *network_hostname(const Supervise__Network *network,
                       const Ecs__ContainerDefinition *container);
char *network_hosts(const Supervise__Network *network, const Ecs__ContainerDefinition *container);
char *network_resolv_conf(const Supervise__Network *network,
                          const Ecs__ContainerDefinition *container);
