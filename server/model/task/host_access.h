/*
 * The host access that a task definition requests beyond an ordinary container: host paths, host
 * namespaces, devices and added capabilities. Pure.
 *
 * A worker has a setting for each kind. If the setting restricts that kind, the worker has the
 * attribute cais.SETTING, and cais.SETTING.NAME for each allowed item. The scheduler uses these
 * attributes, but the worker makes the final decision (server/worker/spec/host_policy.h).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/ecs.pb-c.h"
#include "server/base/bytes.h"

/* As in Docker, this ipAddress of extraHosts stands for the task's machine. Since it opens the
 * machine's ports to the task, it requests the host namespace "network". */
#define HOST_GATEWAY "host-gateway"

enum host_kind { HOST_PATH, HOST_NAMESPACE, HOST_DEVICE, HOST_CAPABILITY, HOST_KINDS };

struct host_item {
    enum host_kind kind;
    /* "/srv/data", "network", "/dev/fuse", "SYS_ADMIN". Paths are normalised unless malformed. */
    char *name;
    bool is_malformed;  /* A path with ".." or one that is too long. No setting can allow it. */
    bool read_only;     /* For a path. */
    const char *volume; /* For a requested path: the volume's name, borrowed from the definition. */
};

/* All zeroes is empty. */
struct host_items {
    struct host_item *items;
    size_t count;
};

/* Append an item. Copies `name`. The result is valid until the next call. */
struct host_item *host_items_add(struct host_items *items, enum host_kind kind, const char *name);
void host_items_fini(struct host_items *items);

static inline void host_items_fini_scoped(struct host_items *items)
{
    host_items_fini(items);
}

bool host_gateway_is_used(Ecs__ContainerDefinition *const *containers, size_t count);

/* Append everything that the definition requests. Volumes that no container mounts are ignored. */
void host_access_requests(const Ecs__RegisterTaskDefinitionRequest *definition,
                          struct host_items *out);

/* Return the name of the worker's setting: "allow-host-paths". */
const char *host_access_setting(enum host_kind kind);

/* Return the attribute name for an allowed item or, if `name` is NULL, for a restricted kind. The
 * caller frees the result. The value of an item's attribute is "ro" or "rw". */
char *host_access_attribute(enum host_kind kind, const char *name);

/* Append a cluster query that selects the workers which allow this request. */
void host_access_query(const struct host_item *request, struct buffer *out);
