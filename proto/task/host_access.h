/*
 * What a task definition asks of the machine beyond an ordinary container: host paths, host
 * namespaces, devices and added capabilities. Pure.
 *
 * A worker has a setting for each kind. If that restricts it, the worker has the attribute
 * cais.SETTING, and cais.SETTING.NAME for each item that it allows. The scheduler goes by these;
 * the worker has the last word (server/worker/spec/host_policy.h).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/base/bytes.h"
#include "proto/ecs.pb-c.h"

enum host_kind { HOST_PATH, HOST_NAMESPACE, HOST_DEVICE, HOST_CAPABILITY, HOST_KINDS };

struct host_item {
    enum host_kind kind;
    char *name;        /* "/srv/data", "network", "/dev/fuse", "SYS_ADMIN". Paths are normalized, */
    bool is_malformed; /* unless they have ".." or are too long. No setting can allow these. */
    bool read_only;    /* Of a path. */
    const char *volume; /* Of a path that a definition asks for; borrowed from that. */
};

/* All zeroes is empty. */
struct host_items {
    struct host_item *items;
    size_t count;
};

/* Append an item. Copies name. The result is borrowed until the next call. */
struct host_item *host_items_add(struct host_items *items, enum host_kind kind, const char *name);
void host_items_fini(struct host_items *items);

static inline void host_items_fini_scoped(struct host_items *items)
{
    host_items_fini(items);
}

/* Append all that the definition asks for. A volume that no container mounts asks for nothing. */
void host_access_requests(const Ecs__RegisterTaskDefinitionRequest *definition,
                          struct host_items *out);

/* The name of the worker's setting: "allow-host-paths". */
const char *host_access_setting(enum host_kind kind);

/* The attribute for an allowed item; with the name NULL, for a restricted kind. Gives. The value of
 * an item's attribute is "ro" or "rw". */
char *host_access_attribute(enum host_kind kind, const char *name);

/* Append a cluster query that selects the workers which allow this request. */
void host_access_query(const struct host_item *request, struct buffer *out);
