#include "server/worker/oci/gpus.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "proto/codec/yaml_json.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/oci/oci_config.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

const char *const gpus_cdi_dirs[] = {"/etc/cdi", "/var/run/cdi", NULL};

/* ---- CDI files */

static bool describes_gpus(const json_t *description)
{
    const char *kind = json_string_value(json_object_get(description, "kind"));

    return kind && text_ends_with(kind, "/gpu");
}

static json_t *load_yaml(const char *path)
{
    scope(buffer_fini) struct buffer text = {0};

    (void)file_read(path, SIZE_MAX, &text);
    return yaml_read((struct bytes){text.base, text.len}, NULL);
}

static void load_cdi_dir(const char *dir_path, json_t *list)
{
    scope(directory_close) DIR *dir = opendir(dir_path);

    for (const char *entry; (entry = directory_read(dir, NULL));) {
        scope(text_free) char *path = mem_format("%s/%s", dir_path, entry);
        scope(json_free) json_t *found =
            text_ends_with(path, ".json") ? json_load_file(path, 0, NULL)
            : text_ends_with(path, ".yaml") || text_ends_with(path, ".yml") ? load_yaml(path)
                                                                            : NULL;

        if (describes_gpus(found))
            json_array_insert(list, 0, found);
    }
}

/* Return whether the device has this name. Most names are like "0", which YAML may parse as a
 * number. */
static bool has_name(const json_t *device, const char *name)
{
    const json_t *device_name = json_object_get(device, "name");
    scope(text_free) char *number = mem_format("%lld", (long long)json_integer_value(device_name));

    return !strcmp(json_is_integer(device_name) ? number : json_string_value(device_name) ?: "", name);
}

/* Find a device by its name, or else by its position. */
static const json_t *find_device(const json_t *description, uint32_t gpu)
{
    const json_t *devices = json_object_get(description, "devices"), *in_order = NULL;
    scope(text_free) char *name = mem_format("%u", gpu);
    uint32_t position = 0;

    for (size_t i = 0; i < json_array_size(devices); i++) {
        const json_t *device = json_array_get(devices, i);

        if (has_name(device, name))
            return device;
        if (!has_name(device, "all") && position++ == gpu)
            in_order = device;
    }
    return in_order;
}

/* ---- edits */

static void merge(json_t *edits, const json_t *more)
{
    static const char *const lists[] = {"env", "deviceNodes", "mounts", "hooks", "additionalGids"};

    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        json_t *list = json_object_get(edits, lists[i]);

        if (!list)
            json_object_set_new(edits, lists[i], list = json_array());
        json_array_extend(list, json_object_get(more, lists[i]));
    }
}

static char *add_described(const json_t *descriptions, uint32_t gpu, const json_t **used,
                           json_t *edits)
{
    for (size_t i = 0; i < json_array_size(descriptions); i++) {
        const json_t *description = json_array_get(descriptions, i);
        const json_t *device = find_device(description, gpu);

        if (!device)
            continue;
        if (*used != description) /* Apply the file's common edits once. */
            merge(edits, json_object_get(description, "containerEdits"));
        *used = description;
        merge(edits, json_object_get(device, "containerEdits"));
        return NULL;
    }
    return mem_format("GPU %u is not among the GPUs described in /etc/cdi and /var/run/cdi", gpu);
}

static void add_node(json_t *edits, const char *path)
{
    json_t *node = json_pack("{s:[{s:s}]}", "deviceNodes", "path", path);

    merge(edits, node);
    json_decref(node);
}

static char *add_nvidia_devices(uint32_t gpu, json_t *edits)
{
    static const char *const common[] = {"/dev/nvidiactl", "/dev/nvidia-uvm",
                                         "/dev/nvidia-uvm-tools", "/dev/nvidia-modeset"};
    scope(text_free) char *path = mem_format("/dev/nvidia%u", gpu);

    if (access(path, F_OK) < 0)
        return mem_format("GPU %u: %s does not exist, and neither /etc/cdi nor /var/run/cdi "
                          "describes a GPU (nvidia-ctk cdi generate)",
                          gpu, path);
    for (size_t i = 0; json_array_size(json_object_get(edits, "deviceNodes")) == 0 &&
                       i < sizeof common / sizeof *common;
         i++)
        if (access(common[i], F_OK) == 0)
            add_node(edits, common[i]);
    add_node(edits, path);
    return NULL;
}

/* Fill in type, major and minor if the description omits them. */
static char *complete_device_node(json_t *node)
{
    const char *path = json_string_value(json_object_get(node, "path"));
    const char *host_path = json_string_value(json_object_get(node, "hostPath"));
    struct stat st;

    if (json_object_get(node, "major") && json_object_get(node, "type"))
        return NULL;
    host_path = host_path ? host_path : path ? path : "";
    if (stat(host_path, &st) < 0)
        return mem_format("device %s: %s", host_path, strerror(errno));
    if (!S_ISCHR(st.st_mode) && !S_ISBLK(st.st_mode))
        return mem_format("%s is not a character or block device", host_path);
    json_object_set_new(node, "type", json_string(S_ISCHR(st.st_mode) ? "c" : "b"));
    json_object_set_new(node, "major", json_integer(major(st.st_rdev)));
    json_object_set_new(node, "minor", json_integer(minor(st.st_rdev)));
    return NULL;
}

/* ---- entry point */

char *gpus_find(const Supervise__Container *container, const char *const *cdi_dirs, json_t **out)
{
    scope(json_free) json_t *descriptions = json_array();
    scope(json_free) json_t *edits = json_object();
    const json_t *used = NULL;
    char *problem = NULL;
    json_t *nodes;

    *out = NULL;
    if (!container->n_gpus)
        return NULL;
    for (; *cdi_dirs; cdi_dirs++)
        load_cdi_dir(*cdi_dirs, descriptions);
    for (size_t i = 0; i < container->n_gpus && !problem; i++)
        problem = json_array_size(descriptions)
                      ? add_described(descriptions, container->gpus[i], &used, edits)
                      : add_nvidia_devices(container->gpus[i], edits);
    nodes = json_object_get(edits, "deviceNodes");
    for (size_t i = 0; i < json_array_size(nodes) && !problem; i++)
        problem = complete_device_node(json_array_get(nodes, i));
    if (!problem)
        *out = steal(edits);
    return problem;
}
