#include "server/worker/volumes/standby/receiver.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/btrfs.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/worker/volumes/standby/exchange.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "server/worker/volumes/store/subvolume.h"
#include "storage/files/file.h"

enum { MIN_STRIDE_BYTES = 1 << 20, MAX_STRIDE_BYTES = 256 << 20 };

/* ---- confinement */

static bool bind_with(const char *from, const char *to, uint64_t attributes)
{
    struct mount_attr change = {.attr_set = attributes};

    return mount(from, to, NULL, MS_BIND, NULL) == 0 &&
           mount_setattr(AT_FDCWD, to, 0, &change, sizeof change) == 0;
}

/* `btrfs receive` finds a parent or a clone's source by its UUID, and opens it by its path within
 * the enclosing subvolume. So the volume's states, and no others, are put at that path in `jail`.
 */
static char *confine(const char *dir, const char *name, const char *jail)
{
    scope(text_free) char *states = mem_format(SNAPSHOT_STORE_STATES "/%s", dir, name);
    scope(file_close) int fd = open(states, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    scope(text_free) char *inner = NULL;
    struct btrfs_ioctl_ino_lookup_args lookup = {0};
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return mem_format("%s: %s", states, strerror(errno));
    lookup.objectid = st.st_ino;
    if (ioctl(fd, BTRFS_IOC_INO_LOOKUP, &lookup) < 0)
        return mem_format("%s: %s", states, strerror(errno));
    inner = mem_format("%s/%s", jail, lookup.name); /* It ends with a slash. */
    for (char *slash = inner + strlen(jail); (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        (void)mkdir(inner, 0700);
    }
    if (!bind_with(jail, jail, MOUNT_ATTR_NODEV) ||
        !bind_with(states, inner, MOUNT_ATTR_NODEV | MOUNT_ATTR_RDONLY))
        return mem_format("cannot mount %s: %s", inner, strerror(errno));
    return NULL;
}

/* ---- space */

static char *check_space(const char *dir, uint64_t headroom_bytes)
{
    return snapshot_store_free_bytes(dir) < headroom_bytes ? mem_string(strerror(ENOSPC)) : NULL;
}

/* Return how much may be written before the space is measured again. Others write too. */
static uint64_t stride_bytes(const char *dir, uint64_t headroom_bytes)
{
    uint64_t free_bytes = snapshot_store_free_bytes(dir);
    uint64_t share = free_bytes > headroom_bytes ? (free_bytes - headroom_bytes) / 4 : 0;

    return MAX(MIN_STRIDE_BYTES, MIN(share, MAX_STRIDE_BYTES));
}

/* ---- the stream */

/* *out_is_closed: the process has stopped reading, and will say why. */
static char *write_frame(const struct btrfs_process *process, struct buffer *frame,
                         bool *out_is_closed)
{
    char *problem = NULL;

    while (frame->len > 0 && !*out_is_closed && !problem) {
        ssize_t len = write(process->fd, frame->base, frame->len);

        if (len > 0)
            buffer_consume(frame, (size_t)len);
        else if (errno == EAGAIN || errno == EINTR)
            problem = btrfs_process_await(process, POLLOUT);
        else
            *out_is_closed = true;
    }
    return problem;
}

/* Only what is flushed shows in the free space. */
static char *feed(struct link *link, const struct btrfs_process *process, const char *dir,
                  uint64_t headroom_bytes)
{
    scope(buffer_fini) struct buffer frame = {0};
    uint64_t unmeasured = 0, stride = stride_bytes(dir, headroom_bytes);
    bool is_closed = false;
    char *problem = NULL;

    while (!problem && !is_closed) {
        problem = exchange_receive_frame(link, EXCHANGE_STALL_MS, &frame);
        if (problem || frame.len == 0)
            break;
        unmeasured += frame.len;
        problem = write_frame(process, &frame, &is_closed);
        if (problem || unmeasured < stride)
            continue;
        problem = states_flush(dir);
        if (!problem)
            problem = check_space(dir, headroom_bytes);
        unmeasured = 0;
        stride = stride_bytes(dir, headroom_bytes);
    }
    return problem;
}

static char *receive_in(struct link *link, const struct receipt *receipt, bool *out_has_refused)
{
    const char *jail = receipt->jail;
    const char *const argv[] = {"btrfs", "-q", "receive", "--chroot", "-m", jail, jail, NULL};
    struct btrfs_process process;
    char *problem = btrfs_process_start(argv, STDIN_FILENO, &process);

    if (problem)
        return problem;
    problem = feed(link, &process, receipt->dir, receipt->headroom_bytes);
    return btrfs_process_finish(&process, problem, out_has_refused);
}

/* A read-only subvolume cannot be moved to another directory, but its snapshot has the same id. */
static char *adopt(const struct receipt *receipt)
{
    scope(text_free) char *received = mem_format("%s/%" PRIu64, receipt->jail, receipt->ms);
    scope(text_free) char *path = state_path(receipt->dir, receipt->name, receipt->ms);
    struct state_info info;
    struct stat st;
    int r;

    if (lstat(received, &st) < 0 || !S_ISDIR(st.st_mode) || !state_read_info(received, &info) ||
        !info.is_received)
        return mem_string("the stream had no whole state");
    r = subvolume_snapshot(received, path, true);
    if (r == 0)
        r = subvolume_delete(received);
    return r < 0 ? mem_format("cannot create %s: %s", path, strerror(-r)) : NULL;
}

/* syncfs() reports the failed writes since its descriptor was opened. */
char *receiver_run(struct link *link, const struct receipt *receipt, bool *out_has_refused)
{
    scope(file_close) int fd = open(receipt->jail, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    char *problem = check_space(receipt->dir, receipt->headroom_bytes);

    if (!problem)
        problem = confine(receipt->dir, receipt->name, receipt->jail);
    if (!problem)
        problem = receive_in(link, receipt, out_has_refused);
    (void)umount2(receipt->jail, MNT_DETACH);
    if (!problem && syncfs(fd) < 0)
        problem = mem_format("cannot write to its disk: %s", strerror(errno));
    return problem ? problem : adopt(receipt);
}
