#include "server/migrations/worker/kept_access.h"

#include <string.h>

#include "proto/limits/ecs.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/directory_lock.h"
#include "server/system/settings.h"
#include "server/worker/images/image_files.h"
#include "server/worker/images/image_reference.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/spec/host_policy.h"
#include "storage/files/file.h"

#define UPGRADED_MARK "confined"

enum { KEPT_ITEMS_MAX = 6 }; /* For each kind. Each item needs one of the worker's attributes. */

struct host_use {
    const char *dir;
    struct host_items items;
    struct host_items images; /* The paths of local images that are not public. */
};

static void add_use_of_image(struct host_use *use, const char *image)
{
    scope(image_reference_fini) struct image_reference reference = {0};

    if (image && image_reference_parse(image, &reference) && reference.path &&
        !image_file_is_public(reference.path))
        host_items_add(&use->images, HOST_PATH, reference.path);
}

static void add_use_of_task(void *context, const char *task_id)
{
    struct host_use *use = context;
    scope(text_free) char *path = task_dir_path(use->dir, task_id);
    Ecs__ContainerDefinition *containers[LIMIT_CONTAINERS];
    Ecs__RegisterTaskDefinitionRequest whole = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Supervise__Spec *spec;

    if (task_dir_read_spec(path, &spec) != 0)
        return;
    if (spec->definition)
        whole = *spec->definition;
    whole.container_definitions = containers;
    whole.n_container_definitions = 0;
    for (size_t i = 0; i < spec->n_containers && i < LIMIT_CONTAINERS; i++)
        if (spec->containers[i]->definition)
            containers[whole.n_container_definitions++] = spec->containers[i]->definition;
    host_access_requests(&whole, &use->items);
    for (size_t i = 0; i < whole.n_container_definitions; i++)
        add_use_of_image(use, containers[i]->image);
    supervise__spec__free_unpacked(spec, NULL);
}

/* Return whether the setting can name the item. */
static bool is_listable(const struct host_item *item)
{
    struct host_policy policy = {0};
    scope(text_free) char *problem = host_policy_set(&policy, item->kind, item->name);

    host_policy_fini(&policy);
    return !problem && !item->is_malformed && !strpbrk(item->name, ",:");
}

static char *list_of_kind(const struct host_items *items, enum host_kind kind)
{
    scope(buffer_fini) struct buffer list = {0};
    size_t count = 0;

    buffer_append_text(&list, ",");
    for (const struct host_item *item = items->items; item < items->items + items->count; item++) {
        scope(text_free) char *entry =
            mem_format(",%s%s,", item->name, item->read_only ? ":ro" : "");

        if (item->kind != kind || strstr(buffer_text(&list), entry))
            continue;
        if (!is_listable(item) || ++count > KEPT_ITEMS_MAX)
            return mem_string("all");
        buffer_append_text(&list, entry + 1);
    }
    return count ? mem_format("%.*s", (int)list.len - 2, buffer_text(&list) + 1) : NULL;
}

static char *value_in_use(const char *dir, const char *setting)
{
    struct host_use use = {.dir = dir};
    char *value = NULL;

    if (strcmp(setting, "runtime") == 0)
        return mem_string("process");
    /* Placement ignores the user, so another worker's service may move here and need root. */
    if (strcmp(setting, "process-user") == 0)
        return mem_string("root");
    if (strcmp(setting, "require-filter") == 0)
        return mem_string("off");
    /* With only plain processes it had no overlay, which a firewall may therefore block. */
    if (strcmp(setting, "overlay") == 0)
        return mem_string("never");
    (void)task_dir_each(dir, add_use_of_task, &use); /* The worker then fails to open. */
    for (enum host_kind kind = 0; kind < HOST_KINDS && use.items.count > 0; kind++)
        if (strcmp(setting, host_access_setting(kind)) == 0)
            value = list_of_kind(&use.items, kind);
    if (strcmp(setting, IMAGE_PATHS_SETTING) == 0 && use.images.count > 0)
        value = list_of_kind(&use.images, HOST_PATH);
    host_items_fini(&use.items);
    host_items_fini(&use.images);
    return value;
}

bool kept_access_is_due(const char *dir)
{
    return !directory_has(dir, UPGRADED_MARK) && directory_has(dir, "db/data.mdb");
}

char *kept_access_value(const char *dir, const char *setting)
{
    scope(text_free) char *file = mem_format("%s/" KEPT_ACCESS_FILE, dir);

    if (directory_has(dir, UPGRADED_MARK))
        return settings_value(file, setting);
    return kept_access_is_due(dir) ? value_in_use(dir, setting) : NULL;
}

int kept_access_save(const char *dir, const char *lines)
{
    scope(text_free) char *file = mem_format("%s/" KEPT_ACCESS_FILE, dir);
    scope(text_free) char *mark = mem_format("%s/" UPGRADED_MARK, dir);
    int r;

    if (directory_has(dir, UPGRADED_MARK))
        return 0;
    r = *lines ? file_replace(file, text_bytes(lines), 0600, FILE_FSYNC) : 0;
    return err_up(r < 0 ? r : file_replace(mark, text_bytes(""), 0600, FILE_FSYNC));
}
