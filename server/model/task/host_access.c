#include "server/model/task/host_access.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/task/attributes.h"
#include "server/model/task/capability.h"
#include "server/model/task/volume.h"

struct host_item *host_items_add(struct host_items *items, enum host_kind kind, const char *name)
{
    scope(text_free) char *path = *name == '/' ? efs_path_normalize(name) : mem_string(name);

    items->items = mem_resize(items->items, items->count + 1, sizeof *items->items);
    items->items[items->count] = (struct host_item){
        .kind = kind,
        .name = mem_string(!path   ? name
                           : *path ? path
                                   : "/"),
        .is_malformed = !path || !*name,
    };
    return &items->items[items->count++];
}

void host_items_fini(struct host_items *items)
{
    for (size_t i = 0; i < items->count; i++)
        free(items->items[i].name);
    free(items->items);
    *items = (struct host_items){0};
}

/* ---- requests */

static void add_paths(const Ecs__RegisterTaskDefinitionRequest *definition, struct host_items *out)
{
    for (size_t i = 0; i < definition->n_volumes; i++) {
        const Ecs__Volume *volume = definition->volumes[i];
        enum volume_use use = volume_use(definition, volume);
        struct host_item *request;

        if (!volume_directory(volume) || use == VOLUME_UNUSED)
            continue;
        request = host_items_add(out, HOST_PATH, volume_directory(volume));
        request->read_only = use == VOLUME_READ;
        request->volume = volume->name;
    }
}

bool host_gateway_is_used(Ecs__ContainerDefinition *const *containers, size_t count)
{
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; j < containers[i]->n_extra_hosts; j++)
            if (text_equals(containers[i]->extra_hosts[j]->ip_address, HOST_GATEWAY))
                return true;
    return false;
}

static void add_namespaces(const Ecs__RegisterTaskDefinitionRequest *definition,
                           struct host_items *out)
{
    if ((definition->has_network_mode &&
         definition->network_mode == ECS__NETWORK_MODE__VALUE__host) ||
        host_gateway_is_used(definition->container_definitions,
                             definition->n_container_definitions))
        host_items_add(out, HOST_NAMESPACE, "network");
    if (definition->has_pid_mode && definition->pid_mode == ECS__PID_MODE__VALUE__host)
        host_items_add(out, HOST_NAMESPACE, "pid");
    if (definition->has_ipc_mode && definition->ipc_mode == ECS__IPC_MODE__VALUE__host)
        host_items_add(out, HOST_NAMESPACE, "ipc");
}

static void add_container(const Ecs__ContainerDefinition *container, struct host_items *out)
{
    const Ecs__LinuxParameters *parameters = container->linux_parameters;

    if (!parameters)
        return;
    for (size_t i = 0; i < parameters->n_devices; i++)
        if (parameters->devices[i]->host_path)
            host_items_add(out, HOST_DEVICE, parameters->devices[i]->host_path);
    for (const char *const *at = capability_all(); *at; at++)
        if (capability_is_added(container, *at))
            host_items_add(out, HOST_CAPABILITY, capability_short_name(*at));
}

void host_access_requests(const Ecs__RegisterTaskDefinitionRequest *definition,
                          struct host_items *out)
{
    add_namespaces(definition, out);
    add_paths(definition, out);
    for (size_t i = 0; i < definition->n_container_definitions; i++)
        add_container(definition->container_definitions[i], out);
}

/* ---- attributes */

const char *host_access_setting(enum host_kind kind)
{
    static const char *const settings[HOST_KINDS] = {
        [HOST_PATH] = "allow-host-paths",
        [HOST_NAMESPACE] = "allow-host-namespaces",
        [HOST_DEVICE] = "allow-devices",
        [HOST_CAPABILITY] = "allow-capabilities",
    };

    return settings[kind];
}

char *host_access_attribute(enum host_kind kind, const char *name)
{
    return mem_format("cais.%s%s%s", host_access_setting(kind), name ? "." : "", name ? name : "");
}

/* Skip names that are invalid as attribute names, since no worker can allow them. */
static void add_alternative(const struct host_item *request, size_t len, struct buffer *out)
{
    scope(text_free) char *name = mem_format("%.*s", (int)len, request->name);
    scope(text_free) char *attribute = host_access_attribute(request->kind, name);
    bool writes = request->kind == HOST_PATH && !request->read_only;

    if (attribute_name_is_valid(attribute))
        buffer_append_format(out, " || attribute:%s %s", attribute, writes ? "== rw" : "exists");
}

/* A path is allowed if it, or any directory above it, is allowed. */
void host_access_query(const struct host_item *request, struct buffer *out)
{
    scope(text_free) char *restricted = host_access_attribute(request->kind, NULL);
    const char *name = request->name;
    size_t len = request->is_malformed ? 0 : strlen(name);

    buffer_append_format(out, "(attribute:%s !exists", restricted);
    for (size_t i = 1; i <= len; i++)
        if (i == len || name[i] == '/' || (i == 1 && request->kind == HOST_PATH))
            add_alternative(request, i, out);
    buffer_append_text(out, ")");
}
