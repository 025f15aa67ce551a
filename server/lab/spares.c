#include "server/lab/spares.h"

#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/lab/daemon.h"
#include "server/lab/lab_dir.h"
#include "server/lab/launch.h"
#include "server/lab/machine.h"
#include "server/system/log.h"
#include "server/worker/volumes/disk_image.h"
#include "server/worker/volumes/encrypted_disk.h"

bool spare_is_unused(const struct daemon *daemon, size_t node)
{
    return daemon->layout->nodes[node].spare && !*record_spare(daemon->record, node)->name;
}

static bool is_in_pool(const struct daemon *daemon, size_t node, const struct layout_pool *pool)
{
    struct layout_pool node_pool = daemon->layout->nodes[node].spare
                                       ? *record_spare(daemon->record, node)
                                       : launch_pool(daemon->layout, node);

    return strcmp(node_pool.name, pool->name) == 0 && strcmp(node_pool.cluster, pool->cluster) == 0;
}

/* A killed spare worker stays in its pool until it is removed, like a broken machine. */
static bool counts_for(const struct daemon *daemon, size_t node, const struct layout_pool *pool)
{
    return is_in_pool(daemon, node, pool) &&
           (daemon->layout->nodes[node].spare || supervisor_pid(daemon->supervisor, node) > 0);
}

static bool is_listed(const char *zone, const char *zones)
{
    scope(text_free) char *list = mem_format(",%s,", zones), *item = mem_format(",%s,", zone);

    return strstr(list, item) != NULL;
}

/* Return false if no spare worker is left in a zone with power. */
static bool choose(const struct daemon *daemon, const unsigned *in_zone, const char *zones,
                   size_t *out)
{
    const struct layout *layout = daemon->layout;
    bool found = false;

    for (size_t i = layout->manager_count; i < layout->node_count; i++) {
        unsigned zone = layout->nodes[i].zone;

        if (!spare_is_unused(daemon, i) || power_is_cut(daemon->power, i) ||
            supervisor_pid(daemon->supervisor, i) > 0 /* Its exit has not been noticed yet. */)
            continue;
        if (zones && !is_listed(layout->zones[zone], zones))
            continue;
        if (!found || in_zone[zone] < in_zone[layout->nodes[*out].zone])
            *out = i;
        found = true;
    }
    return found;
}

/* Give a spare worker an empty directory. The caller frees the error message. */
static char *renew(const struct daemon *daemon, size_t node, bool encrypts)
{
    scope(text_free) char *dir = daemon_node_dir(daemon, node);
    scope(text_free) char *image = mem_format("%s" DISK_IMAGE_SUFFIX, dir), *problem = NULL;
    int r = disk_image_unmount(dir);

    if (r == 0)
        r = lab_dir_purge(dir);
    if (r < 0)
        return mem_format("%s cannot be removed: %s", dir, strerror(-r));
    unlink(image);
    problem = encrypts ? encrypted_disk_provide(daemon->dir, dir) : NULL;
    if (problem)
        return mem_format("Ebs.Encrypted: %s", problem);
    chmod(dir, 0700);
    return NULL;
}

static int start(struct daemon *daemon, size_t node, const struct layout_pool *pool)
{
    struct layout_pool *node_pool = record_spare(daemon->record, node);
    int r;

    *node_pool = *pool;
    r = supervisor_start(daemon->supervisor, node);
    if (r < 0)
        *node_pool->name = '\0';
    return err_up(r);
}

char *spares_grow(struct daemon *daemon, const struct layout_pool *pool, unsigned total,
                  const char *zones, bool encrypts)
{
    const struct layout *layout = daemon->layout;
    unsigned in_zone[LAYOUT_ZONES_MAX] = {0}, count = 0;

    for (size_t i = layout->manager_count; i < layout->node_count; i++) {
        if (counts_for(daemon, i, pool)) {
            in_zone[layout->nodes[i].zone]++;
            count++;
        }
    }
    for (; count < total; count++) {
        size_t node = 0;
        char *problem = NULL;
        int r;

        if (!choose(daemon, in_zone, zones, &node))
            return mem_format("%s has %u of %u workers, and none of the lab's %u spare workers is "
                              "left in %s with power; a new lab can have more: --spare-workers",
                              pool->name, count, total, layout->options.spare_workers,
                              zones ? zones : "a zone");
        /* A group's instance is a new machine, and a worker cannot join another cluster. */
        if (zones || strcmp(record_spare(daemon->record, node)->cluster, pool->cluster) != 0)
            problem = renew(daemon, node, encrypts);
        if (problem)
            return problem;
        r = start(daemon, node, pool);
        if (r < 0)
            return mem_format("%s cannot be started: %s", layout->nodes[node].name, strerror(-r));
        in_zone[layout->nodes[node].zone]++;
    }
    return NULL;
}

void spares_remove(struct daemon *daemon, const struct layout_pool *pool, const char *name)
{
    scope(text_free) char *dir = NULL;
    size_t node;
    int r;

    if (layout_find(daemon->layout, name, &node) == LAYOUT_UNKNOWN ||
        daemon->layout->nodes[node].manager || !is_in_pool(daemon, node, pool))
        return;
    fabric_set_halted(daemon->fabric, node, true);
    if (supervisor_pid(daemon->supervisor, node) > 0)
        supervisor_signal(daemon->supervisor, node, SIGKILL);
    dir = daemon_node_dir(daemon, node);
    machine_destroy_tasks(dir);
    power_on(daemon->power, node); /* Its directory may be reused, so nothing must be left. */
    if (!daemon->layout->nodes[node].spare)
        return;
    disks_remove(daemon->disks, node);
    *record_spare(daemon->record, node)->name = '\0';
    r = record_save(daemon->dir, daemon->record);
    if (r < 0)
        log_error("lab.unsaved error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
}
