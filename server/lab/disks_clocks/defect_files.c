#include "server/lab/disks_clocks/defect_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/files/file.h"

static char *path_of(const struct defect_files *files, const char *name)
{
    return mem_format("%s/hardware/%s", files->dir, name);
}

/* Map a new zero-filled file. A file from an earlier run is unlinked rather than overwritten,
 * because it may still be mapped. Containers running as other users read these files; the lab's
 * directory keeps everyone else out. */
static void *map_new(struct defect_files *files, const char *name, size_t size)
{
    scope(text_free) char *path = path_of(files, name);
    scope(file_close) int fd = -1;
    void *base = MAP_FAILED;

    unlink(path);
    fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0 && fchmod(fd, 0644) == 0 && (errno = posix_fallocate(fd, 0, (off_t)size)) == 0)
        base = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (base != MAP_FAILED)
        return base;
    files->problem = mem_format("%s: %s", path, strerror(errno));
    return NULL;
}

/* A directory that does not exist yet will be on the file system of its nearest existing
 * ancestor. */
static bool is_noexec(const char *dir)
{
    scope(text_free) char *path = mem_string(dir);
    struct statvfs system;

    while (statvfs(*path ? path : "/", &system) < 0) {
        char *slash = strrchr(path, '/');

        if (!slash)
            return false;
        *slash = '\0';
    }
    return system.f_flag & ST_NOEXEC;
}

char *defect_files_check_dir(const char *dir)
{
    if (strpbrk(dir, " :$"))
        return mem_string("LD_PRELOAD does not accept a path with a space, a colon or a dollar "
                          "sign; start the lab in another directory");
    if (is_noexec(dir))
        return mem_string("no library can be loaded from the lab's directory, which is mounted "
                          "with noexec; start the lab in another one");
    return NULL;
}

static void create_hits(struct defect_files *files)
{
    scope(text_free) char *path = path_of(files, DEFECT_HITS_FILE);
    void *hits = map_new(files, DEFECT_HITS_FILE, sizeof(struct defect_hits));

    if (!hits)
        return;
    munmap(hits, sizeof(struct defect_hits));
    chmod(path, 0666);
}

/* The daemon does not map the file, because a task could truncate it. */
static int open_hits(const struct defect_files *files)
{
    scope(text_free) char *path = path_of(files, DEFECT_HITS_FILE);

    return open(path, O_RDWR | O_CLOEXEC);
}

static uint64_t read_hits_at(const struct defect_files *files, size_t offset)
{
    scope(file_close) int fd = open_hits(files);
    uint64_t word;

    return pread(fd, &word, sizeof word, (off_t)offset) == sizeof word ? word : 0;
}

uint64_t defect_files_hits(const struct defect_files *files, unsigned slot, enum defect_hit kind)
{
    return read_hits_at(files, offsetof(struct defect_hits, counts[slot][kind]));
}

uint64_t defect_files_failed_sync(const struct defect_files *files, unsigned slot, size_t index)
{
    return index < DEFECT_FAILED_SYNCS_MAX
               ? read_hits_at(files, offsetof(struct defect_hits, failed_syncs[slot][index]))
               : 0;
}

void defect_files_clear_failed_syncs(const struct defect_files *files, unsigned slot)
{
    static const uint64_t none[DEFECT_FAILED_SYNCS_MAX];
    scope(file_close) int fd = open_hits(files);

    if (lseek(fd, (off_t)offsetof(struct defect_hits, failed_syncs[slot]), SEEK_SET) >= 0)
        (void)file_write_all(fd, (struct bytes){none, sizeof none});
}

void defect_files_init(struct defect_files *files, const struct layout *layout, const char *dir,
                       const char *binary)
{
    scope(text_free) char *hardware_dir = mem_format("%s/hardware", dir);
    void *library;

    *files = (struct defect_files){layout, dir, binary, defect_files_check_dir(dir),
                                   mem_new_array(struct defect_table *, layout->node_count)};
    if (files->problem)
        return;
    mkdir(hardware_dir, 0700); /* The next step reports any failure. */
    chmod(hardware_dir, 0755);
    library = map_new(files, PRELOAD_LIBRARY, defect_library.len);
    if (!library)
        return;
    memcpy(library, defect_library.base, defect_library.len);
    munmap(library, defect_library.len);
    if (layout->options.preload_tasks)
        create_hits(files);
}

void defect_files_fini(struct defect_files *files)
{
    for (size_t i = 0; i < files->layout->node_count; i++)
        if (files->mapped[i])
            munmap(files->mapped[i], sizeof(struct defect_table));
    free(files->mapped);
    free(files->problem);
}

struct defect_table *defect_files_table(struct defect_files *files, size_t node)
{
    scope(text_free) char *library = NULL;
    struct defect_table *table;

    if (files->mapped[node] || files->problem)
        return files->mapped[node];
    table = map_new(files, files->layout->nodes[node].name, sizeof *table);
    library = path_of(files, PRELOAD_LIBRARY);
    if (table && files->layout->options.preload_tasks) {
        snprintf(table->library, sizeof table->library, "%s", library);
        snprintf(table->program, sizeof table->program, "%s", files->binary);
    }
    return files->mapped[node] = table;
}

static bool is_ours(const char *variable)
{
    return text_starts_with(variable, "LD_PRELOAD=") ||
           text_starts_with(variable, DEFECT_TABLE_VARIABLE);
}

char **defect_files_environment(struct defect_files *files, size_t node)
{
    scope(text_free) char *library = path_of(files, PRELOAD_LIBRARY);
    scope(text_free) char *table = path_of(files, files->layout->nodes[node].name);
    const char *others = getenv("LD_PRELOAD");
    bool preloads = defect_files_table(files, node) != NULL;
    size_t count = 0, at = 0;
    char **environment;

    while (environ[count])
        count++;
    environment = mem_new_array(char *, count + 3);
    for (size_t i = 0; i < count; i++)
        if (!preloads || !is_ours(environ[i]))
            environment[at++] = mem_string(environ[i]);
    if (!preloads)
        return environment;
    environment[at++] =
        mem_format("LD_PRELOAD=%s%s%s", library, others ? " " : "", others ? others : "");
    environment[at] = mem_format(DEFECT_TABLE_VARIABLE "=%s", table);
    return environment;
}
