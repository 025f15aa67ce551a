#include "server/worker/files/secret_mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/files/file_image.h"
#include "server/worker/files/unpack.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/volumes/host_volumes.h"
#include "storage/files/file.h"

#define STORED_PATH   "private/%s.%zu.file"
#define UNPACKED_PATH SECRET_MOUNTS_DIR "/%s.%zu"

/* Takes ownership of `problem`, which may be NULL. */
static char *name_file(const struct secret_file *file, char *problem)
{
    scope(text_free) char *text = problem;

    return text ? mem_format("file %s: %s", file->path, text) : NULL;
}

/* ---- storing */

static char *store_file(const struct secret_file *file, const struct secret_sources *sources,
                        const char *api, const char *path)
{
    if (file->format == SECRET_FILE_IMAGE)
        return file_image_store_login(file->parts[0], sources, api, path);
    for (size_t i = 0; i < file->part_count; i++) {
        scope(buffer_fini) struct buffer part = {0};
        char *problem = secret_read_bytes(sources, file->parts[i], &part);
        int r;

        if (problem)
            return problem;
        r = file_write(path, O_CREAT | (i ? O_APPEND : O_TRUNC), 0600,
                       (struct bytes){part.base, part.len});
        if (r < 0)
            return mem_format("write %s: %s", path, strerror(-r));
    }
    return NULL;
}

char *secret_mounts_store(const char *task_path, const Supervise__Spec *spec,
                          const struct secret_sources *sources, const char *api)
{
    char *problem = NULL;

    for (size_t i = 0; i < spec->n_containers && !problem; i++) {
        const Supervise__Container *container = spec->containers[i];
        scope(secret_files_fini) struct secret_files files = {0};

        problem = secret_files_parse(container->definition, &files);
        for (size_t j = 0; j < files.count && !problem; j++) {
            scope(text_free) char *path =
                mem_format("%s/" STORED_PATH, task_path, container->name, j);

            problem = name_file(&files.items[j], store_file(&files.items[j], sources, api, path));
        }
    }
    return problem;
}

/* ---- unpacking */

char *secret_mounts_prepare(void)
{
    scope(text_free) char *options =
        mem_format("mode=700,size=%dm,nr_inodes=%d", SECRET_FILES_MAX_MIB, SECRET_FILES_MAX_INODES);
    struct stat parent, own;

    mkdir("volumes", 0700);
    mkdir(SECRET_MOUNTS_DIR, 0700);
    if (stat("volumes", &parent) < 0 || stat(SECRET_MOUNTS_DIR, &own) < 0 ||
        (own.st_dev == parent.st_dev && mount("cais", SECRET_MOUNTS_DIR, "tmpfs", 0, options) < 0))
        return mem_format("mount a tmpfs for files: %s", strerror(errno));
    return NULL;
}

static char *unpack_stored(const struct secret_file *file, const char *path, uint32_t first_id,
                           const char *target)
{
    scope(buffer_fini) struct buffer stored = {0};
    int r = file_read(path, SIZE_MAX, &stored);

    if (r < 0)
        return mem_format("read %s: %s", path, strerror(-r));
    unlink(path);
    return unpack_file(file, (struct bytes){stored.base, stored.len}, first_id, target);
}

/* A link would lead the worker to the host's files. */
static char *check_top_entry(const char *path, bool must_be_directory)
{
    struct stat st;

    if (lstat(path, &st) == 0 &&
        (S_ISDIR(st.st_mode) || (S_ISREG(st.st_mode) && !must_be_directory)))
        return NULL;
    return mem_format("it must have a %s named " SECRET_FILE_ENTRY,
                      must_be_directory ? "directory" : "file or directory");
}

/* A container's file, and where it is found once it is unpacked. */
struct unpacked {
    char *path;
    int image_root; /* Keeps `path` valid if it is in an image. */
};

static void unpacked_fini_scoped(struct unpacked *unpacked)
{
    free(unpacked->path);
    file_close(unpacked->image_root);
}

static char *provide_file(const char *container, const struct secret_files *files, size_t index,
                          uint32_t first_id, struct unpacked *out)
{
    const struct secret_file *file = &files->items[index];
    scope(text_free) char *stored = mem_format(STORED_PATH, container, index);
    scope(text_free) char *top = mem_format(UNPACKED_PATH, container, index);
    char *problem;

    if (file->format == SECRET_FILE_IMAGE) {
        problem = file_image_open(file->parts[0], stored, &out->image_root);
        out->path = mem_format("/proc/%d/fd/%d/" SECRET_FILE_ENTRY, (int)getpid(), out->image_root);
    } else {
        problem = secret_mounts_prepare();
        if (!problem)
            problem = unpack_stored(file, stored, first_id, top);
        out->path =
            mem_format(file->format == SECRET_FILE_ARCHIVE ? "%s/" SECRET_FILE_ENTRY : "%s", top);
    }
    return problem ? problem : check_top_entry(out->path, file->seeds);
}

/* An image's files are shared by all tasks, so each container gets a copy on the disk. */
static char *add_file_mount(const char *container, const struct secret_files *files, size_t index,
                            uint32_t first_id, struct volumes *volumes)
{
    const struct secret_file *file = &files->items[index];
    scope(unpacked_fini) struct unpacked unpacked = {.image_root = -1};
    scope(text_free) char *copy = mem_format("volumes/%s@file.%zu", container, index);
    char *problem = provide_file(container, files, index, first_id, &unpacked);

    if (!problem && file->format == SECRET_FILE_IMAGE) {
        mkdir("volumes", 0700);
        problem = volumes_copy(unpacked.path, copy);
    }
    if (!problem)
        volumes_replace(volumes, file->format == SECRET_FILE_IMAGE ? copy : unpacked.path,
                        file->path, !file->writable);
    return problem;
}

char *secret_mounts_add(const Supervise__Container *container, const struct secret_files *files,
                        uint32_t first_id, struct volumes *volumes)
{
    char *problem = NULL;

    for (size_t i = 0; i < files->count && !problem; i++)
        if (!files->items[i].seeds)
            problem = name_file(&files->items[i],
                                add_file_mount(container->name, files, i, first_id, volumes));
    return problem;
}

/* Files in volumes have the container's ids, not the host's. */
static char *copy_seed(const char *container, const struct secret_files *files, size_t index,
                       const char *volume)
{
    scope(unpacked_fini) struct unpacked unpacked = {.image_root = -1};
    scope(text_free) char *top = mem_format(UNPACKED_PATH, container, index);
    char *problem = provide_file(container, files, index, 0, &unpacked);

    if (!problem)
        problem = volumes_copy(unpacked.path, volume);
    (void)tree_remove(top);
    return problem;
}

bool secret_mounts_seed(const Supervise__Container *container, const char *path, const char *volume,
                        char **out_problem)
{
    scope(secret_files_fini) struct secret_files files = {0};

    free(secret_files_parse(container->definition, &files));
    for (size_t i = 0; i < files.count; i++)
        if (files.items[i].seeds && text_equals(files.items[i].path, path)) {
            *out_problem =
                name_file(&files.items[i], copy_seed(container->name, &files, i, volume));
            return true;
        }
    return false;
}

bool secret_mounts_contain(const char *task_path, const char *source)
{
    scope(text_free) char *task = realpath(task_path, NULL);

    return task && text_starts_with(source, task) &&
           text_starts_with(source + strlen(task), "/" SECRET_MOUNTS_DIR "/");
}

int secret_mounts_remove(void)
{
    if (access(SECRET_MOUNTS_DIR, F_OK) < 0 ||
        umount2(SECRET_MOUNTS_DIR, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
        return 0;
    return errno == EINVAL ? 0 : err_new(-errno);
}

/* ---- nested mounts */

/* Another task may replace the new name with a link at any time, so only a descriptor is changed.
 * Return false if nothing was created, or if it could not be given to `owner`. */
static bool create_entry(int dir, const char *name, bool is_directory, const struct stat *owner)
{
    scope(file_close) int fd = -1;

    if (!is_directory)
        fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    else if (mkdirat(dir, name, 0700) == 0)
        fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd >= 0 && fchown(fd, owner->st_uid, owner->st_gid) == 0 && fchmod(fd, 0755) == 0;
}

/* Create `path` below `top`, with the owner of `top`. Gives up at a link or any other obstacle,
 * which the OCI runtime then resolves or reports. */
static void create_below(const char *top, const char *path, bool is_directory)
{
    static const int flags = O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    scope(text_free) char *names = mem_string(path);
    scope(file_close) int dir = open(top, flags);
    char *rest = NULL, *name = strtok_r(names, "/", &rest);
    struct stat st;

    while (name && !text_equals(name, "..") && dir >= 0 && fstat(dir, &st) == 0) {
        char *next = strtok_r(NULL, "/", &rest);
        int parent = dir;

        (void)create_entry(dir, name, next || is_directory, &st); /* It may exist already. */
        dir = openat(parent, name, flags);
        close(parent);
        name = next;
    }
}

/* Sources that do not exist yet are file systems or restricted host volumes (volumes.h). */
static bool is_directory_source(const Supervise__Spec *spec, const char *source)
{
    scope(file_close) int fd = open(source, O_PATH | O_CLOEXEC);
    struct stat st;

    for (size_t i = 0; i < spec->n_host_volumes && fd < 0; i++)
        if (text_equals(basename(source), spec->host_volumes[i]->volume))
            fd = host_volume_open(spec->host_volumes[i]);
    return fd < 0 || fstat(fd, &st) < 0 || S_ISDIR(st.st_mode);
}

/* Return whether the worker made this directory, so that it is no path of the host. */
static bool is_workers_own(const char *source)
{
    scope(text_free) char *dir = realpath("../..", NULL);

    return dir && text_starts_with(source, dir) && source[strlen(dir)] == '/';
}

/* `source` is NULL for a tmpfs. */
static void create_mount_point(const Supervise__Spec *spec, const struct volumes *volumes,
                               const char *source, const char *destination)
{
    const struct oci_mount *parent =
        oci_mount_above(volumes->mounts, volumes->mount_count, destination);

    if (parent && (secret_mounts_contain(".", parent->source) ||
                   (parent->read_only && is_workers_own(parent->source))))
        create_below(parent->source, destination + strlen(parent->destination),
                     !source || is_directory_source(spec, source));
}

void secret_mounts_nest(const Supervise__Spec *spec, const Supervise__Container *container,
                        const struct volumes *volumes)
{
    const Ecs__LinuxParameters *parameters = container->definition->linux_parameters;

    for (size_t i = 0; i < volumes->mount_count; i++)
        create_mount_point(spec, volumes, volumes->mounts[i].source,
                           volumes->mounts[i].destination);
    for (size_t i = 0; parameters && i < parameters->n_tmpfs; i++)
        if (parameters->tmpfs[i]->container_path)
            create_mount_point(spec, volumes, NULL, parameters->tmpfs[i]->container_path);
}
