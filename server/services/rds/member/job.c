#include "server/services/rds/member/job.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <unistd.h>

#include "server/base/must.h"
#include "server/services/rds/member/processes.h"
#include "server/services/rds/member/volume.h"

_Static_assert(sizeof(struct member_event) <= PIPE_BUF, "an event is written whole");

enum { QUICK_ROUNDS = 60, QUICK_PAUSE_MS = 50, PAUSE_MS = 500 };

static enum member_outcome (*const jobs[])(const struct job *job) = {
    [MEMBER_CREATING] = job_create,    [MEMBER_PROMOTING] = job_promote,
    [MEMBER_LEADING] = job_lead,       [MEMBER_UNLOCKING] = job_unlock,
    [MEMBER_INSPECTING] = job_inspect, [MEMBER_COPYING] = job_copy,
    [MEMBER_REWINDING] = job_rewind,   [MEMBER_JOINING] = job_watch_standby,
};

void job_send(const struct job *job, struct member_event event)
{
    if (write(job->fd, &event, sizeof event) != sizeof event)
        _exit(1);
}

void job_pause(unsigned round)
{
    process_sleep(round < QUICK_ROUNDS ? QUICK_PAUSE_MS : PAUSE_MS);
}

static _Noreturn void run(struct job *job)
{
    const enum member_outcome outcome = jobs[job->member->phase](job);

    job_send(job, (struct member_event){.kind = MEMBER_JOB_ENDED, .outcome = outcome});
    _exit(0);
}

/* Both processes set the group, so that it exists whichever runs first. */
void job_start(struct job *job)
{
    int fds[2];

    must(job->pid == 0);
    require(pipe2(fds, O_CLOEXEC), "create", "a pipe");
    job->pid = fork();
    require(job->pid, "start", "a job");
    (void)setpgid(job->pid, job->pid);
    job->fd = fds[job->pid == 0];
    close(fds[job->pid != 0]);
    if (job->pid == 0)
        run(job);
    require(fcntl(job->fd, F_SETFL, O_NONBLOCK), "configure", "a pipe");
}

void job_stop(struct job *job)
{
    if (job->pid == 0)
        return;
    while (kill(-job->pid, SIGKILL) == 0 && process_remains(-job->pid))
        process_sleep(1);
    close(job->fd);
    job->pid = 0;
}

bool job_receive(struct job *job, struct member_event *out)
{
    ssize_t len;

    if (job->pid == 0)
        return false;
    len = read(job->fd, out, sizeof *out);
    if (len < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    if (len != sizeof *out)
        *out = (struct member_event){.kind = MEMBER_JOB_ENDED, .outcome = MEMBER_JOB_FAILED};
    return true;
}

void job_empty_trash(const struct setup *setup)
{
    if (fork() != 0)
        return;
    volume_empty_trash(setup);
    _exit(0);
}
