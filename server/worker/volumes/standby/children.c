#include "server/worker/volumes/standby/children.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/spawn.h"
#include "storage/files/file.h"

/* SIGTERM lets a child that has frozen tasks thaw them first. */
static void detach(struct list *children, pid_t parent, int unneeded_fd)
{
    if (prctl(PR_SET_PDEATHSIG, SIGTERM) < 0 || getppid() != parent)
        _exit(EXIT_FAILURE);
    list_each (link, children)
        close(child_of(link)->fd);
    file_close(unneeded_fd);
    dup2(STDERR_FILENO, STDIN_FILENO); /* The agent must see the parent's end. */
}

struct child *child_fork(struct list *children, enum child_kind kind,
                         const Volume__StandbyOrder *order, int unneeded_fd)
{
    pid_t parent = getpid(), pid;
    struct child *child;
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) < 0)
        return NULL;
    pid = fork();
    close(ends[pid != 0]);
    if (pid < 0) {
        close(ends[0]);
        return NULL;
    }
    (void)setpgid(pid, pid); /* Both do it, so that neither has to wait for the other. */
    if (pid == 0)
        detach(children, parent, unneeded_fd);
    child = mem_new(struct child);
    *child = (struct child){
        .kind = kind, .started_ms = clock_steady_ms(), .pid = pid, .fd = ends[pid == 0]};
    child->order = order ? (Volume__StandbyOrder *)message_copy(&order->base) : NULL;
    list_append(children, &child->link);
    return child;
}

void child_kill(struct child *child)
{
    child->is_killed = true;
    kill(-child->pid, SIGKILL);
}

void child_free(struct child *child)
{
    child_kill(child);
    spawn_wait(child->pid);
    close(child->fd);
    list_remove(&child->link);
    message_free((ProtobufCMessage *)child->order);
    frame_reader_fini(&child->input);
    free(child);
}
