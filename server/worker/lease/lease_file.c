#include "server/worker/lease/lease_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/task/lease.h"
#include "server/system/clock.h"
#include "server/system/procfs.h"
#include "storage/files/file.h"

enum {
    /* With a watchdog a task is killed this much earlier, so that a slow kill causes no reset. */
    WATCHDOG_MARGIN_MS = 1000,
};

/* The file's format, in the machine's byte order. Supervisors outlive upgrades, so fields may only
 * be appended. Fields are written with pwrite(), because a full disk would fail a store to the
 * mapping with SIGBUS. */
struct contents {
    uint64_t end[2]; /* The time and its complement, so that a reader notices a partial write. */
    uint64_t inode;
    char boot_id[PROCFS_BOOT_ID_SIZE];
    uint32_t length_ms;
    uint8_t watchdog; /* enum lease_watchdog */
    uint8_t is_released;
    uint8_t unused[2];
};

struct lease_file {
    int fd;
    const volatile struct contents *contents;
    uint64_t end_ms; /* The last value that was read whole. */
};

uint64_t lease_clock_ms(void)
{
    return clock_read_ms(CLOCK_BOOTTIME);
}

static int open_in(const char *path, int flags)
{
    scope(text_free) char *name = mem_format("%s/lease", path);

    return open(name, O_RDWR | O_CLOEXEC | flags, 0600);
}

int lease_file_create(const char *path, uint32_t length_ms, bool uses_watchdog)
{
    scope(file_close) int fd = open_in(path, O_CREAT | O_EXCL);
    struct contents contents = {
        .end = {0, UINT64_MAX},
        .length_ms = length_ms,
        .watchdog = uses_watchdog ? LEASE_WATCHDOG_WANTED : LEASE_WATCHDOG_UNUSED,
    };
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return err_new(-errno);
    contents.inode = st.st_ino;
    procfs_read_boot_id(contents.boot_id);
    return err_up(file_write_all(fd, (struct bytes){&contents, sizeof contents}));
}

static bool is_valid(int fd)
{
    char boot_id[PROCFS_BOOT_ID_SIZE];
    struct contents contents;
    struct stat st;

    procfs_read_boot_id(boot_id);
    return fstat(fd, &st) == 0 && pread(fd, &contents, sizeof contents, 0) == sizeof contents &&
           contents.inode == st.st_ino && strncmp(contents.boot_id, boot_id, sizeof boot_id) == 0;
}

int lease_file_open(const char *path, struct lease_file **out)
{
    scope(file_close) int fd = open_in(path, 0);
    void *mapping;

    if (fd < 0)
        return errno == ENOENT ? LEASE_FILE_ABSENT : err_new(-errno);
    if (!is_valid(fd))
        return LEASE_FILE_ABSENT;
    mapping = mmap(NULL, sizeof(struct contents), PROT_READ, MAP_SHARED, fd, 0);
    if (mapping == MAP_FAILED)
        return err_new(-errno);
    *out = mem_new(struct lease_file);
    **out = (struct lease_file){.fd = fd, .contents = mapping};
    fd = -1;
    return 0;
}

void lease_file_close(struct lease_file *file)
{
    if (!file)
        return;
    munmap((void *)(uintptr_t)file->contents, sizeof *file->contents);
    close(file->fd);
    free(file);
}

static int write_field(const struct lease_file *file, size_t offset, const void *value, size_t size)
{
    ssize_t n = pwrite(file->fd, value, size, (off_t)offset);

    return n == (ssize_t)size ? 0 : err_new(n < 0 ? -errno : -EIO);
}

uint32_t lease_file_length_ms(const struct lease_file *file)
{
    return file->contents->length_ms;
}

uint64_t lease_file_end_ms(struct lease_file *file)
{
    uint64_t end_ms = file->contents->end[0];

    if (end_ms == ~file->contents->end[1])
        file->end_ms = end_ms;
    return file->end_ms;
}

static uint64_t margin_ms(const struct lease_file *file)
{
    bool uses_watchdog = lease_file_watchdog(file) != LEASE_WATCHDOG_UNUSED;

    return uses_watchdog ? LEASE_KILL_MS + WATCHDOG_MARGIN_MS : LEASE_KILL_MS;
}

uint64_t lease_file_kill_ms(struct lease_file *file)
{
    uint64_t end_ms = lease_file_end_ms(file);

    return end_ms ? end_ms - margin_ms(file) : 0;
}

bool lease_file_has_run_out(struct lease_file *file)
{
    uint64_t kill_ms = lease_file_kill_ms(file);

    return kill_ms != 0 && lease_clock_ms() >= kill_ms;
}

int lease_file_extend(struct lease_file *file, uint64_t end_ms)
{
    const uint64_t end[2] = {end_ms, ~end_ms};

    if (lease_file_has_run_out(file) || lease_clock_ms() + margin_ms(file) >= end_ms)
        return 0;
    return err_up(write_field(file, offsetof(struct contents, end), end, sizeof end));
}

enum lease_watchdog lease_file_watchdog(const struct lease_file *file)
{
    return (enum lease_watchdog)file->contents->watchdog;
}

int lease_file_set_watchdog(struct lease_file *file, enum lease_watchdog state)
{
    const uint8_t value = (uint8_t)state;

    return err_up(write_field(file, offsetof(struct contents, watchdog), &value, sizeof value));
}

bool lease_file_is_released(const struct lease_file *file)
{
    return file->contents->is_released;
}

int lease_file_release(struct lease_file *file)
{
    const uint8_t value = 1;

    return err_up(write_field(file, offsetof(struct contents, is_released), &value, sizeof value));
}
