/*
 * Network namespaces that persist without a process, because they are bind-mounted on a file.
 */
#pragma once

#include <stdbool.h>

/* The ports on which the agent listens inside a namespace. Containers connect to other ports, which
 * are redirected here (network_rules.h): if the agent listened on port 80 itself, no container
 * could listen on port 80 of all addresses. */
enum {
    NETNS_METADATA_PORT = 51679, /* The metadata endpoint; port 80 for containers. */
    NETNS_API_PORT = 51680,      /* The API proxy; NETNS_API_VISIBLE_PORT for containers. */
    NETNS_API_VISIBLE_PORT = 4510,
    NETNS_DNS_PORT = 51681, /* The DNS server; the gateway's port 53 for containers. */
};

#define NETNS_METADATA_ADDRESS "169.254.170.2"

/* Create a namespace and mount it on a new file. Its loopback interface is up and also has
 * NETNS_METADATA_ADDRESS, and every user in it may ping and listen on any port. `user_space` is the
 * owning user namespace (user_namespace.h), or 0 for the host's. A failure leaves nothing
 * behind. */
int netns_create(const char *path, int user_space);

/* Reduce the loopback network of this thread's namespace to 127.0.0.0/16, so that other addresses
 * in 127.0.0.0/8 are reached through the interface. A lab's workers publish ports on those
 * addresses. */
int netns_shorten_loopback(void);

/* Return whether the address is in 127.0.0.0/8, but outside the reduced loopback network. */
bool netns_is_beyond_loopback(const char *address);

/* Bring the namespace's eth0 down and unmount the namespace, which then ends with its last process.
 * The file stays. Succeeds if there is no namespace. */
int netns_remove(const char *path);

/* Return whether a namespace is mounted at `path`. */
bool netns_exists(const char *path);

/* Call work(context) on this thread inside the namespace. Return its result, or -ENOENT if there is
 * no such namespace. */
int netns_run(const char *path, int (*work)(void *context), void *context);

/* Open a namespace, which then exists at least until *out_fd is closed. A NULL `path` means this
 * thread's namespace. Return -ESRCH if none is mounted there. */
int netns_open(const char *path, int *out_fd);

/* Like netns_run(), for a namespace that is already open. */
int netns_run_in(int netns_fd, int (*work)(void *context), void *context);
