#include "server/worker/volumes/jobs/move/changed_files.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <openssl/sha.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "storage/files/file.h"

/* Above the coarsest timestamps of Linux's own file systems. */
#define SETTLE_NS INT64_C(1100000000)
#define UNSETTLED INT64_MIN

enum { IDENTITY_BYTES = 16 };

struct entry {
    uint8_t identity[IDENTITY_BYTES]; /* A digest of the path, inode and number of links. */
    int64_t ctime_ns;                 /* Or UNSETTLED. */
};

struct scan {
    struct changed_files *changes;
    struct buffer previous; /* Sorted entries. */
    int64_t settled_before_ns;
};

static int compare_entries(const void *a, const void *b)
{
    return memcmp(a, b, IDENTITY_BYTES);
}

static struct entry entry_of(const char *path, const struct stat *st)
{
    scope(text_free) char *text = mem_format("%llu %llu %s", (unsigned long long)st->st_ino,
                                             (unsigned long long)st->st_nlink, path);
    struct entry entry = {.ctime_ns = (int64_t)((uint64_t)st->st_ctim.tv_sec * 1000000000 +
                                                (uint64_t)st->st_ctim.tv_nsec)};
    uint8_t digest[SHA256_DIGEST_LENGTH];

    mem_must_have(SHA256((const uint8_t *)text, strlen(text), digest));
    memcpy(entry.identity, digest, IDENTITY_BYTES);
    return entry;
}

static void add_file(struct scan *scan, const char *path, const struct stat *st)
{
    struct changed_files *changes = scan->changes;
    struct entry entry = entry_of(path, st);
    size_t count = scan->previous.len / sizeof entry;
    const struct entry *old =
        count ? bsearch(&entry, scan->previous.base, count, sizeof entry, compare_entries) : NULL;

    if (!old || old->ctime_ns != entry.ctime_ns)
        buffer_append(old && st->st_nlink == 1 ? &changes->modified : &changes->replaced, path,
                      strlen(path) + 1);
    if (entry.ctime_ns >= scan->settled_before_ns)
        entry.ctime_ns = UNSETTLED;
    buffer_append(&changes->index, &entry, sizeof entry);
}

/* A file that vanishes meanwhile is not in the index, so the next scan lists it if it is back. */
static char *add_files(struct scan *scan, FTS *walk)
{
    for (const FTSENT *file; (file = fts_read(walk));) {
        bool has_failed =
            file->fts_info == FTS_DNR || file->fts_info == FTS_NS || file->fts_info == FTS_ERR;

        if (has_failed && file->fts_errno != ENOENT && file->fts_errno != ENOTDIR)
            return mem_format("cannot read \"%.512s\" in the volume: %s", file->fts_path,
                              strerror(file->fts_errno));
        if (file->fts_info == FTS_F)
            add_file(scan, file->fts_path, file->fts_statp);
    }
    return errno ? mem_format("cannot read the volume: %s", strerror(errno)) : NULL;
}

/* A write through a mapping sets the file's times only if the page is clean. */
static char *clean_pages(void)
{
    scope(file_close) int fd = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd >= 0 && syncfs(fd) == 0)
        return NULL;
    return mem_format("cannot write the volume to disk: %s", strerror(errno));
}

char *changed_files_scan(const char *index_path, bool is_in_use, struct changed_files *changes)
{
    struct scan scan = {changes, {0}, (int64_t)clock_read_ns(CLOCK_REALTIME) - SETTLE_NS};
    char *problem = is_in_use ? clean_pages() : NULL;
    FTS *walk;

    if (problem)
        return problem;
    walk = fts_open((char *const[]){".", NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (!walk)
        return mem_format("cannot read the volume: %s", strerror(errno));
    (void)file_read(index_path, SIZE_MAX, &scan.previous); /* What is not in it is sent again. */
    problem = add_files(&scan, walk);
    fts_close(walk);
    buffer_fini(&scan.previous);
    return problem;
}

int changed_files_save(const char *index_path, struct changed_files *changes)
{
    struct buffer *index = &changes->index;

    if (index->len > 0)
        qsort(index->base, index->len / sizeof(struct entry), sizeof(struct entry),
              compare_entries);
    return err_up(
        file_replace(index_path, (struct bytes){index->base, index->len}, 0600, FILE_NO_SYNC));
}

void changed_files_fini(struct changed_files *changes)
{
    buffer_fini(&changes->modified);
    buffer_fini(&changes->replaced);
    buffer_fini(&changes->index);
}
