#include "server/worker/supervisor/image_report.h"

#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/image_volumes.h"
#include "server/worker/volumes/volumes.h"

enum { KEPT_BYTES_MAX = 900 }; /* Managers cut a reason at 1,024 bytes. */

char *image_report_volumes(const Supervise__Container *container)
{
    const bool is_requested = docker_label(container->definition, IMAGE_VOLUMES_LABEL);
    scope(buffer_fini) struct buffer text = {0};

    for (size_t i = 0; is_requested && i < container->image->n_volumes; i++)
        buffer_append_format(&text, "%s%s", i ? "," : IMAGE_VOLUMES_PREFIX,
                             container->image->volumes[i]);
    return mem_string(buffer_text(&text));
}

static bool is_listed(const char *list, const char *path)
{
    scope(text_free) char *all = mem_format(",%s,", list), *one = mem_format(",%s,", path);

    return strstr(all, one);
}

char *image_report_unkept(const Supervise__Spec *task, const Supervise__Container *container)
{
    const char *kept = docker_label(container->definition, KEPT_VOLUMES_LABEL);
    scope(buffer_fini) struct buffer needed = {0};

    if (!kept || !container->image || !task->assignment || !task->assignment->is_sole ||
        task->assignment->n_images > 0)
        return NULL;
    for (size_t i = 0; i < container->image->n_volumes; i++) {
        const char *path = container->image->volumes[i];

        if (*path == '/' && !strchr(path, ',') && needed.len + strlen(path) < KEPT_BYTES_MAX &&
            (is_listed(kept, path) || !volumes_are_declared_at(container, path)))
            buffer_append_format(&needed, "%s%s", needed.len ? "," : "", path);
    }
    return text_equals(kept, buffer_text(&needed))
               ? NULL
               : mem_format(KEPT_VOLUMES_PREFIX "%s", buffer_text(&needed));
}
