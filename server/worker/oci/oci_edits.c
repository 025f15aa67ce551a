#include "server/worker/oci/oci_edits.h"

#include <stdbool.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/worker/oci/oci_environment.h"

static json_t *text_or(const json_t *from, const char *name, const char *otherwise)
{
    const char *text = json_string_value(json_object_get(from, name));

    return json_string(text && *text ? text : otherwise);
}

/* Return the object's array `name`, creating it if it is missing. The result is borrowed. */
static json_t *ensure_array(json_t *object, const char *name)
{
    json_t *list = json_object_get(object, name);

    if (!list)
        json_object_set_new(object, name, list = json_array());
    return list;
}

static bool is_set_by_container(const Supervise__Container *container, const char *variable)
{
    size_t name_len = strcspn(variable, "=") + 1;

    for (size_t i = 0; i < container->n_environment; i++)
        if (!strncmp(container->environment[i], variable, name_len))
            return true;
    return false;
}

static void add_device(json_t *linux_part, const json_t *node)
{
    static const char *const optional[] = {"fileMode", "uid", "gid"};
    json_t *device =
        json_pack("{s:O, s:O, s:O, s:O}", "path", json_object_get(node, "path"), "type",
                  json_object_get(node, "type"), "major", json_object_get(node, "major"), "minor",
                  json_object_get(node, "minor"));
    json_t *resources = json_object_get(linux_part, "resources");

    if (!device) /* A member is missing. */
        return;
    for (size_t i = 0; i < sizeof optional / sizeof *optional; i++)
        if (json_object_get(node, optional[i]))
            json_object_set(device, optional[i], json_object_get(node, optional[i]));
    json_array_append_new(
        ensure_array(resources, "devices"),
        json_pack("{s:b, s:O, s:O, s:O, s:o}", "allow", 1, "type", json_object_get(node, "type"),
                  "major", json_object_get(node, "major"), "minor", json_object_get(node, "minor"),
                  "access", text_or(node, "permissions", "rwm")));
    json_array_append_new(ensure_array(linux_part, "devices"), device);
}

static void add_mount(json_t *config, const json_t *mount)
{
    json_t *options = json_object_get(mount, "options");

    json_array_append_new(
        ensure_array(config, "mounts"),
        json_pack(
            "{s:o, s:o, s:o, s:o}", "destination", text_or(mount, "containerPath", "/"), "source",
            text_or(mount, "hostPath", "/"), "type", text_or(mount, "type", "bind"), "options",
            json_array_size(options) ? json_incref(options) : json_pack("[ss]", "rbind", "ro")));
}

static void add_hook(json_t *config, const json_t *hook)
{
    const char *when = json_string_value(json_object_get(hook, "hookName"));
    json_t *copy = json_copy((json_t *)hook);

    json_object_del(copy, "hookName");
    if (!json_object_get(config, "hooks"))
        json_object_set_new(config, "hooks", json_object());
    json_array_append_new(
        ensure_array(json_object_get(config, "hooks"), when ? when : "createRuntime"), copy);
}

void oci_edits_apply(const json_t *edits, const Supervise__Container *container, json_t *config)
{
    json_t *process = json_object_get(config, "process");
    json_t *item;
    size_t i;

    json_array_foreach(json_object_get(edits, "env"), i, item)
    {
        const char *variable = json_string_value(item);

        if (variable && !is_set_by_container(container, variable))
            oci_environment_set(json_object_get(process, "env"), variable);
    }
    json_array_foreach(json_object_get(edits, "deviceNodes"), i, item)
        add_device(json_object_get(config, "linux"), item);
    json_array_foreach(json_object_get(edits, "mounts"), i, item) add_mount(config, item);
    json_array_foreach(json_object_get(edits, "hooks"), i, item) add_hook(config, item);
    json_array_extend(ensure_array(json_object_get(process, "user"), "additionalGids"),
                      json_object_get(edits, "additionalGids"));
}
