#include "server/worker/volumes/standby/exchange.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "proto/limits/consensus.h"
#include "server/base/endian.h"
#include "server/base/mem.h"
#include "server/system/spawn.h"
#include "server/worker/volumes/standby/framed.h"
#include "storage/files/file.h"

enum { PIPE_BYTES = 1 << 20, ERRORS_BYTES = 4096, ERROR_CHARS = 300 };

/* ---- frames */

char *exchange_send(struct link *link, const ProtobufCMessage *message)
{
    scope(buffer_fini) struct buffer frame = {0};

    framed_append(&frame, message);
    return link_write(link, buffer_bytes(&frame), EXCHANGE_ANSWER_MS);
}

char *exchange_receive_frame(struct link *link, uint64_t timeout_ms, struct buffer *out)
{
    char *problem = link_read(link, FRAME_HEAD, timeout_ms, out);

    if (problem)
        return problem;
    if (be32_get(out->base) > LIMIT_FRAME_BYTES)
        return mem_string("a message is too large");
    return link_read(link, be32_get(out->base), timeout_ms, out);
}

char *exchange_receive(struct link *link, uint64_t timeout_ms,
                       const ProtobufCMessageDescriptor *type, void *out)
{
    scope(buffer_fini) struct buffer frame = {0};
    char *problem = exchange_receive_frame(link, timeout_ms, &frame);
    void *message = problem ? NULL : protobuf_c_message_unpack(type, NULL, frame.len, frame.base);

    if (!message)
        return problem ? problem : mem_string("a message is malformed");
    memcpy(out, &message, sizeof message);
    return NULL;
}

/* ---- processes */

char *btrfs_process_start(const char *const *argv, int piped_fd, struct btrfs_process *out)
{
    int errors_fd = memfd_create("errors", MFD_CLOEXEC), ends[2] = {-1, -1};
    int r = errors_fd < 0 || pipe2(ends, O_CLOEXEC) < 0 ? -errno : 0;
    int theirs = ends[piped_fd == STDOUT_FILENO], ours = ends[piped_fd != STDOUT_FILENO];
    const struct spawn_fd fds[] = {{SPAWN_DEV_NULL, STDIN_FILENO},
                                   {errors_fd, STDOUT_FILENO},
                                   {errors_fd, STDERR_FILENO},
                                   {theirs, piped_fd}};
    const struct spawn spawn = {.argv = argv, .fds = fds, .fd_count = 4, .is_isolated = true};

    if (r == 0)
        r = spawn_start(&spawn, &out->pid);
    file_close(theirs);
    if (r < 0) {
        file_close(ours);
        file_close(errors_fd);
        return mem_format("cannot start %s: %s", argv[0], strerror(-r));
    }
    (void)fcntl(ours, F_SETPIPE_SZ, PIPE_BYTES);
    (void)fcntl(ours, F_SETFL, O_NONBLOCK);
    out->fd = ours;
    out->errors_fd = errors_fd;
    return NULL;
}

char *btrfs_process_await(const struct btrfs_process *process, short events)
{
    if (poll(&(struct pollfd){process->fd, events, 0}, 1, EXCHANGE_STALL_MS) != 0)
        return NULL;
    return mem_format("btrfs made no progress for %d minutes", EXCHANGE_STALL_MS / 60000);
}

/* File names are arbitrary bytes, so only ASCII is passed on. The end has the reason. */
static char *first_error(int errors_fd)
{
    scope(buffer_fini) struct buffer output = {0};
    const char *line;
    size_t len, skipped;

    (void)file_read_at(errors_fd, 0, ERRORS_BYTES, &output);
    for (size_t i = 0; i < output.len; i++)
        if (output.base[i] != '\n' && (output.base[i] < ' ' || output.base[i] > '~'))
            output.base[i] = '?';
    line = strstr(buffer_text(&output), "ERROR: ");
    line = line ? line + strlen("ERROR: ") : buffer_text(&output);
    len = strcspn(line, "\n");
    skipped = len > ERROR_CHARS ? len - ERROR_CHARS : 0;
    return mem_format("btrfs failed: %.*s", (int)(len - skipped), line + skipped);
}

char *btrfs_process_finish(struct btrfs_process *process, char *problem, bool *out_has_refused)
{
    scope(file_close) int errors_fd = process->errors_fd;
    int status;

    if (problem)
        kill(process->pid, SIGKILL);
    close(process->fd);
    status = spawn_wait(process->pid);
    *out_has_refused = !problem && status != 0 && WIFEXITED(status);
    if (problem || status == 0)
        return problem;
    return *out_has_refused ? first_error(errors_fd) : mem_string("btrfs was killed");
}
