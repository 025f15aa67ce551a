/*
 * Creates a task's network, according to its networkMode:
 *
 *   host     the machine's own network; nothing is created
 *   bridge   a network namespace and an address for each container, on the worker's bridge; ports
 *            are published only on the worker's address
 *   awsvpc   one namespace and address for the task, which tasks of all workers on this machine
 *            can reach; nothing is published
 *   none     a namespace for each container, with only a loopback interface
 *
 * So a task's containers share ports and a loopback interface only in host and awsvpc mode. Each
 * worker has a bridge, cais<n>, with a subnet that no other worker on the machine has; the bridge
 * exists while a task uses it. A task's resources are recorded (network_subnet.h) from before they
 * are created until they are removed, so network_down() works from any partial state.
 *
 * Calls may block on programs and locks. Do not make them in the agent's loop, unless their comment
 * says that they never block.
 */
#pragma once

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

#include "proto/limits/ecs.h"
#include "proto/supervise.pb-c.h"

enum network_outcome {
    NETWORK_REFUSED = 1, /* *out_problem is the reason, such as a port that is in use. */
    NETWORK_ABSENT = 2,  /* The task has no network of its own, or it is not complete yet. */
    NETWORK_SAME = 3,    /* Nothing changed. */
};

struct network_request {
    const char *dir;     /* The worker's directory, absolute. */
    const char *address; /* The worker's numeric address, on which ports are published. */
    const char *zone;
    const char *task_id;
    const char *cluster, *member_name; /* As in its assignment. Either may be NULL. */
    bool is_of_service;
    bool may_lack_filter;     /* It may run even if the worker cannot enforce the default group. */
    uint32_t virtual_address; /* Its service's, or 0. */
    Ecs__NetworkMode__Value mode;
    /* For awsvpc. NULL means the default subnet and security group. */
    const Network__Attachment *attachment;
    /* The user namespace that owns the new namespaces (user_namespace.h); 0 for the host's. */
    int user_space;
    size_t container_count;
    Ecs__ContainerDefinition *const *containers;
};

/* Create the task's network, and choose host ports for mappings without one. Free *out with
 * supervise__network__free_unpacked(). On NETWORK_REFUSED the caller frees *out_problem. A failure
 * leaves nothing behind. */
int network_up(const struct network_request *request, Supervise__Network **out, char **out_problem);

/* Remove the task's network, whatever state it is in. Succeeds if there is none. */
int network_down(const char *dir, const char *task_id);

/* Return how the task is currently reached from outside, or NULL if it has not requested a public
 * address or that cannot be read. The caller frees the result. When it changes, the task's
 * supervisor gets NETWORK_PUBLIC_SIGNAL. Never blocks. */
Supervise__Public *network_public(const char *dir, const char *task_id);

#define NETWORK_PUBLIC_SIGNAL SIGUSR1

/* Remove the networks of tasks without a directory DIR/tasks/ID, and the bridges of this machine's
 * workers whose DIR is gone. Also restores rules that have been flushed. */
int network_sweep(const char *dir);

/* Remove all of a worker's network resources on this machine: its tasks' networks, its bridge and
 * its routes. Neither the worker nor any of its tasks may be running. DIR may be gone. */
int network_leave(const char *dir);

/* Reserve a subnet for a running worker until *out_fd is closed. The machine rejects packets to
 * addresses in the subnet that no task has. Return -EADDRNOTAVAIL if no subnet is free. */
int network_hold(const char *dir, const char *zone, const char *address, int *out_fd);

/* Release the reservation of a worker that has stopped, though its tasks may still be running.
 * Frees the subnet unless a task has an address in it. Takes ownership of `fd`. */
int network_release(const char *dir, int fd);

/* Deny tasks access to these "host:port" addresses, replacing the earlier list. Only numeric hosts
 * count. Takes effect when the next network is created or removed, or on network_refresh(). Never
 * blocks. Return NETWORK_SAME if the list is unchanged. */
int network_block_addresses(const char *dir, char *const *addresses, size_t count);

/* Rewrite the rules of all the worker's networks. */
int network_refresh(const char *dir);

/* Return whether this process can give tasks networks of this mode. If not, sets *out_reason, such
 * as "awsvpc networks need root", which the caller frees. Never blocks. */
bool network_offers(Ecs__NetworkMode__Value mode, char **out_reason);

/* Like network_offers(), for routes to other machines' tasks, which have fewer requirements. */
bool network_offers_routes(char **out_reason);

/* Find a table in the machine's packet filter that drops forwarded packets by default and has no
 * exception for Cais's bridges, and so cuts tasks off. Return its name, such as "ip filter", or
 * NULL. The caller frees the result. */
char *network_firewall(void);

/* The services that the agent offers to a task's containers at 169.254.170.2. */
enum network_service {
    NETWORK_METADATA, /* http://169.254.170.2 */
    NETWORK_API,      /* NETWORK_API_URL */
};

#define NETWORK_API_URL "http://169.254.170.2:4510"

/* Open listening TCP sockets for a service inside the task's namespaces, where nothing else can
 * connect to them. The caller owns the *out_count sockets, which are close-on-exec and
 * non-blocking. Once they are closed, another agent can reopen them. Never blocks. May return
 * NETWORK_ABSENT. */
int network_listen(const char *dir, const char *task_id, enum network_service service,
                   int out_fds[LIMIT_CONTAINERS], size_t *out_count);

/* Return the part of `network` that belongs to the container with this name, or NULL. The result
 * points into `network`. */
const Supervise__ContainerNetwork *network_of(const Supervise__Network *network, const char *name);

/* Return a container's hostname, /etc/hosts or /etc/resolv.conf, including what its definition
 * adds. The caller frees each result. */
char *network_hostname(const Supervise__Network *network,
                       const Ecs__ContainerDefinition *container);
char *network_hosts(const Supervise__Network *network, const Ecs__ContainerDefinition *container);
char *network_resolv_conf(const Supervise__Network *network,
                          const Ecs__ContainerDefinition *container);

/* Return the first DNS server in /etc/resolv.conf that has a loopback address, which tasks cannot
 * reach, or NULL. Port 53 of the bridge's address is redirected to it. The caller frees the
 * result. */
char *network_local_dns_server(void);
