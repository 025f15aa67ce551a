#include "server/lab/disks_clocks/disks.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/daemon.h"
#include "server/lab/disks_clocks/defect_table.h"
#include "server/lab/disks_clocks/unsynced.h"
#include "server/lab/faults/programs.h"
#include "server/lab/faults/touched.h"
#include "server/model/task/volume.h"
#include "server/system/log.h"
#include "server/worker/volumes/disk_image.h"
#include "server/worker/volumes/encrypted_disk.h"
#include "server/worker/volumes/pool_volume.h"
#include "server/worker/volumes/store/store_image.h"
#include "server/worker/volumes/store/store_space.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

struct disk {
    enum { DISK_NONE, DISK_WORKING, DISK_DEAD, DISK_OFF } state;
    bool is_full, is_dead; /* What faults demand. */
    int filler;            /* From disk_image_fill(), or negative. */
    char *dir;             /* The node's. */
    char *path, *encrypted_path;
    char *problem;           /* Why it could not be created. */
    struct buffer forgotten; /* As for unsynced_cut_power(). */
};

struct disks {
    struct daemon *daemon;
    struct disk *all; /* Indexed by node. */
};

struct disks *disks_new(struct daemon *daemon)
{
    struct disks *disks = mem_new(struct disks);

    *disks = (struct disks){daemon, mem_new_array(struct disk, daemon->layout->node_count)};
    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        char *dir = daemon_node_dir(daemon, i);

        disks->all[i] = (struct disk){.filler = -1,
                                      .dir = dir,
                                      .path = mem_format("%s/volumes", dir),
                                      .encrypted_path = volume_home(dir, true)};
    }
    return disks;
}

void disks_free(struct disks *disks)
{
    for (size_t i = 0; disks && i < disks->daemon->layout->node_count; i++) {
        file_close(disks->all[i].filler);
        free(disks->all[i].dir);
        free(disks->all[i].path);
        free(disks->all[i].encrypted_path);
        free(disks->all[i].problem);
        buffer_fini(&disks->all[i].forgotten);
    }
    free(disks ? disks->all : NULL);
    free(disks);
}

static void log_failure(const struct disk *disk, const char *problem)
{
    log_warning("lab.disk_failed dir=\"%s\" error=\"%s\"", disk->dir, problem);
}

const char *disks_why_none(const struct disks *disks, size_t node)
{
    const struct disk *disk = &disks->all[node];
    const char *why;

    if (disk->state != DISK_NONE)
        return NULL;
    why = disk->problem ? disk->problem : disk_image_lacks();
    return why ? why : "the lab was started without --disks";
}

/* ---- volumes */

static bool is_written(const Supervise__Spec *spec, const Ecs__Volume *volume)
{
    for (size_t i = 0; i < spec->n_containers; i++) {
        const Ecs__ContainerDefinition *container = spec->containers[i]->definition;

        for (size_t j = 0; container && j < container->n_mount_points; j++)
            if (!container->mount_points[j]->read_only &&
                text_equals(container->mount_points[j]->source_volume, volume->name))
                return true;
    }
    return false;
}

static bool is_multi_az_database(const struct lab_task *task)
{
    return task->spec->n_file_systems == 1 &&
           text_equals(task->spec->file_systems[0]->id, LAB_ENCRYPTED_DATABASES);
}

/* Return why a task's lasting volume is on no disk of the lab, or NULL if it has no such volume.
 * The caller frees the result. */
static char *find_spared(const Supervise__Spec *spec)
{
    for (size_t i = 0; spec->definition && i < spec->definition->n_volumes; i++) {
        const Ecs__Volume *volume = spec->definition->volumes[i];

        if ((volume_directory(volume) || volume->efs_volume_configuration ||
             pool_volume_file_system(spec, volume->name)) &&
            is_written(spec, volume))
            return mem_format("volume %s is %s", volume->name,
                              volume_directory(volume) ? "a host path" : "on a shared file system");
    }
    return NULL;
}

bool disks_are_used_by(const struct lab_task *task)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = task->spec->definition;

    for (size_t i = 0; definition && i < definition->n_volumes; i++)
        if (volume_is_shared(definition->volumes[i]) &&
            !volume_is_encrypted(definition->volumes[i]->name) &&
            !pool_volume_file_system(task->spec, definition->volumes[i]->name))
            return true;
    return false;
}

static bool has_volumes(const struct disk *disk)
{
    scope(directory_close) DIR *listing = opendir(disk->path);

    for (const char *name; (name = directory_read(listing, NULL));)
        if (*name != '.')
            return true;
    return false;
}

/* ---- defects */

static void remove_filler(struct disk *disk)
{
    file_close(disk->filler);
    disk->filler = -1;
}

static int apply_defects(struct disk *disk)
{
    if (!disk->is_full)
        remove_filler(disk);
    if (disk->state != DISK_WORKING)
        return 0;
    if (disk->is_dead) {
        disk->state = DISK_DEAD;
        return err_up(disk_image_shut_down(disk->path, false));
    }
    if (disk->is_full && disk->filler < 0 && (disk->filler = disk_image_fill(disk->path)) < 0)
        return err_up(disk->filler);
    return 0;
}

static int mount_disk(struct disk *disk)
{
    int r = store_image_unmount(disk->dir); /* It was on the disk's last mount. */

    if (r == 0)
        r = disk_image_mount(disk->path);
    if (r < 0)
        return err_up(r);
    remove_filler(disk);
    buffer_clear(&disk->forgotten);
    disk->state = DISK_WORKING;
    return err_up(apply_defects(disk));
}

static int kill_users(const struct lab_inventory *inventory, size_t node)
{
    scope(programs_fini) struct programs users = {0};

    for (size_t i = 0; i < inventory->count; i++)
        if (inventory->tasks[i].node == node && disks_are_used_by(&inventory->tasks[i]))
            programs_add(&users, &inventory->tasks[i]);
    programs_signal(users, SIGKILL);
    return (int)users.count;
}

int disks_set_defects(struct disks *disks, size_t node, bool is_full, bool is_dead)
{
    struct disk *disk = &disks->all[node];
    bool revives = disk->state == DISK_DEAD && !is_dead;
    int r;

    if (is_full == disk->is_full && is_dead == disk->is_dead)
        return 0;
    disk->is_full = is_full;
    disk->is_dead = is_dead;
    r = revives ? mount_disk(disk) : apply_defects(disk);
    if (r < 0) {
        log_failure(disk, strerror(-r));
        return err_up(r);
    }
    if (disk->state == DISK_WORKING && store_image_is_mounted(disk->dir))
        (void)store_space_adjust(disk->dir); /* The agent would do it only a moment later. */
    return revives ? kill_users(&disks->daemon->inventory, node) : 0;
}

int disks_forget_file(struct disks *disks, uint64_t key)
{
    for (size_t i = 0; i < disks->daemon->layout->node_count; i++) {
        struct disk *disk = &disks->all[i];
        struct stat root;

        if (disk->state != DISK_WORKING || stat(disk->path, &root) < 0 ||
            defect_file_key(root.st_dev, (uint32_t)key) != key)
            continue;
        buffer_append(&disk->forgotten, &key, sizeof key);
        return err_up(unsynced_forget(disk->path, key));
    }
    return 0;
}

/* ---- power */

void disks_remove(struct disks *disks, size_t node)
{
    struct disk *disk = &disks->all[node];
    int r;

    remove_filler(disk);
    r = store_image_unmount(disk->dir);
    if (r == 0)
        r = disk_image_unmount(disk->path);
    if (r == 0)
        r = disk_image_unmount(disk->encrypted_path);
    if (r < 0)
        log_failure(disk, strerror(-r));
    disk->state = DISK_NONE;
}

/* Mount an encrypted disk that exists, so that its files do not appear to be missing. */
static bool unlock(const struct disks *disks, const struct disk *disk, const char *path)
{
    scope(text_free) char *problem =
        disk_image_exists(path) ? encrypted_disk_provide(disks->daemon->dir, path) : NULL;

    if (problem)
        log_failure(disk, problem);
    return !problem;
}

int disks_power_on(struct disks *disks, size_t node)
{
    const struct layout *layout = disks->daemon->layout;
    struct disk *disk = &disks->all[node];
    int r;

    if (!unlock(disks, disk, disk->dir) || !unlock(disks, disk, disk->encrypted_path))
        return err_new(-ENOKEY);
    if (layout->nodes[node].manager || disk->state == DISK_WORKING || disk->state == DISK_DEAD)
        return 0;
    if (layout->options.disks && !disk->problem && !disk_image_exists(disk->path)) {
        disk->problem = disk_image_create(disk->path);
        if (disk->problem)
            log_failure(disk, disk->problem);
        else
            disk->state = DISK_WORKING;
    }
    if (disk->state == DISK_WORKING || !disk_image_exists(disk->path))
        return 0;
    remove_filler(disk);
    r = disk_image_unmount(disk->path);
    return err_up(r < 0 ? r : mount_disk(disk));
}

/* Return NULL, or why the disk's volumes keep their writes, which the caller frees. */
static char *discard(struct disks *disks, size_t node, uint64_t *out_bytes, struct buffer *out_torn)
{
    struct disk *disk = &disks->all[node];
    bool works = disk->state == DISK_WORKING;
    uint64_t bytes = works ? disk_image_unsynced_bytes(disk->path) : 0;
    int r = works ? unsynced_cut_power(disk->path, &disk->forgotten, out_torn) : 0;

    if (disk->state == DISK_NONE)
        return has_volumes(disk) ? mem_string(disks_why_none(disks, node)) : NULL;
    disk->state = DISK_OFF;
    if (r < 0)
        return mem_format("a disk cannot be shut down: %s", strerror(-r));
    *out_bytes = bytes;
    return NULL;
}

/* Its next user mounts it again. Return whether it has lost what was not synced. */
static bool discard_encrypted(const char *path)
{
    return !disk_image_is_mounted(path) ||
           (disk_image_shut_down(path, false) == 0 && disk_image_unmount(path) == 0);
}

/* A file server's client loses its cache. Here all clients share one, so it can be discarded only
 * if the node was the only client. */
static bool discard_databases(const struct lab_inventory *inventory, size_t node)
{
    scope(text_free) char *path =
        mem_format("%s/file-systems/" LAB_ENCRYPTED_DATABASES, inventory->dir);
    bool is_client = false;

    for (size_t i = 0; i < inventory->count; i++) {
        if (!is_multi_az_database(&inventory->tasks[i]))
            continue;
        if (inventory->tasks[i].node != node)
            return false;
        is_client = true;
    }
    return is_client && discard_encrypted(path);
}

static void report_torn(const char *name, const struct buffer *torn, json_t *output)
{
    for (size_t at = 0; at < torn->len; at += strlen((const char *)torn->base + at) + 1) {
        scope(text_free) char *line =
            mem_format("%s left a write to %s half done", name, (const char *)torn->base + at);

        json_array_append_new(output, reply_string(line));
    }
}

void disks_power_off(struct disks *disks, size_t node, json_t *output, json_t *touched)
{
    const struct lab_inventory *inventory = &disks->daemon->inventory;
    const char *name = inventory->layout->nodes[node].name;
    uint64_t bytes = 0;
    scope(buffer_fini) struct buffer torn = {0};
    scope(text_free) char *why = discard(disks, node, &bytes, &torn);
    scope(text_free) char *doubt = NULL;
    scope(text_free) char *line = NULL;
    bool has_cut_databases = discard_databases(inventory, node);

    if (!discard_encrypted(disks->all[node].encrypted_path) && !why)
        why = mem_string("its encrypted disk cannot be shut down");
    if (bytes > 0)
        json_array_append_new(output, json_sprintf("%s lost at least %llu KiB of unsynced pages",
                                                   name, (unsigned long long)bytes >> 10));
    report_torn(name, &torn, output);
    for (size_t i = 0; i < inventory->count && !why; i++)
        if (inventory->tasks[i].node == node &&
            !(has_cut_databases && is_multi_az_database(&inventory->tasks[i])))
            why = find_spared(inventory->tasks[i].spec);
    if (!why)
        return;
    doubt = mem_format("kept unsynced writes (%s)", why);
    line = mem_format("%s %s", name, doubt);
    json_array_append_new(output, reply_string(line));
    touched_doubt(touched, doubt);
}
