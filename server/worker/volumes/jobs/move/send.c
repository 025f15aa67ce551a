/*
 * The source's side of a move. A round sends the files that have changed since the last one
 * (changed_files.h), and then compares the whole tree for everything else: directories, links,
 * deletions. COPY has several rounds, so that the one of FINISH is short.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/clock.h"
#include "server/system/program.h"
#include "server/worker/volumes/jobs/incoming.h"
#include "server/worker/volumes/jobs/move/changed_files.h"
#include "server/worker/volumes/jobs/move/link.h"
#include "server/worker/volumes/jobs/move/move.h"
#include "server/worker/volumes/jobs/steps.h"
#include "storage/files/file.h"

#define UNREACHABLE "cannot connect to the target"

enum {
    RSYNC_VANISHED = 24, /* Its exit status if the only problem was that files were deleted. */
    MAX_ROUNDS = 4,
    SHORT_ROUND_MS = 1000,
    MAX_FAILURES = 4,
    RETRY_MS = 250,
    CONNECT_FOR_MS = 20000, /* The target's agent may be restarting. */
};

/* ---- cais volume-link */

static char *connect_patiently(struct link *link, const Volume__Order *order)
{
    uint64_t deadline_ms = clock_steady_ms() + CONNECT_FOR_MS;

    for (;;) {
        scope(text_free) char *reason = link_connect(link);

        if (!reason)
            return NULL;
        if (clock_steady_ms() >= deadline_ms)
            return mem_format(UNREACHABLE ", port %u of %s: %s; workers must reach each other's "
                                          "TCP ports %d to %d",
                              order->port, order->peer_address, reason, LINK_FIRST_PORT,
                              LINK_LAST_PORT);
        poll(NULL, 0, RETRY_MS);
    }
}

static char *connect_and_relay(const Volume__StepStart *start)
{
    scope(link_free) struct link *link = NULL;
    scope(text_free) char *reason = NULL;
    char *problem = link_new(start, &link);

    if (!problem)
        problem = connect_patiently(link, start->order);
    if (!problem)
        reason = link_relay(link, STDIN_FILENO, STDOUT_FILENO);
    return reason ? mem_format("the connection to the target broke: %s", reason) : problem;
}

int move_link_main(int argc, char **argv)
{
    scope(buffer_fini) struct buffer packed = {0};
    scope(text_free) char *problem = NULL;
    Volume__StepStart *start = NULL;

    (void)signal(SIGPIPE, SIG_IGN);
    if (argc > 1 && file_read(argv[1], STEP_START_BYTES, &packed) == 0)
        start = volume__step_start__unpack(NULL, packed.len, packed.base);
    if (start && start->order)
        problem = connect_and_relay(start);
    else
        problem =
            mem_string("cais " MOVE_LINK_COMMAND ": this command is for a worker's internal use");
    if (problem)
        fprintf(stderr, "%s\n", problem);
    volume__step_start__free_unpacked(start, NULL);
    _exit(problem ? EXIT_FAILURE : EXIT_SUCCESS);
}

/* ---- one run of rsync */

struct sender {
    const struct step *step;
    bool is_in_use;
    /* Other machines write to the source, and set its times. So each round sends all files. */
    bool is_remote;
    const char *transport, *destination, *index_path;
};

/* `files` is the list to send whatever their size and time, or NULL for the whole tree. */
static char *run_rsync(const struct sender *sender, const struct buffer *files, const char *option)
{
    scope(buffer_fini) struct buffer errors = {0};
    scope(text_free) char *problem = NULL;
    int status = -1;
    const char *const argv[] = {"rsync",
                                "--archive",
                                "--hard-links",
                                "--acls",
                                "--xattrs",
                                "--sparse",
                                "--numeric-ids",
                                "--modify-window=-1",
                                "--force",
                                "--quiet",
                                sender->transport,
                                "./",
                                sender->destination,
                                option,
                                files ? "--files-from=-" : NULL,
                                "--from0",
                                "--ignore-times",
                                "--ignore-missing-args",
                                NULL};
    const struct program rsync = {.argv = argv,
                                  .input = {files ? files->base : NULL, files ? files->len : 0},
                                  .timeout_ms = STEP_NO_TIMEOUT_MS,
                                  .held_fd = sender->step->lock_fd,
                                  .errors = &errors,
                                  .exit_status = &status};
    int r = files && files->len == 0 ? 0 : program_run(&rsync, NULL, &problem);

    if (r == 0 || (status == RSYNC_VANISHED && sender->is_in_use))
        return NULL;
    if (r < 0)
        return mem_format("cannot start rsync: %s", strerror(-r));
    if (step_is_local_move(sender->step->order) && move_is_out_of_space(buffer_text(&errors)))
        return mem_string(sender->step->pool_path
                              ? "the pool is full: free some space, and try again"
                              : MOVE_DISK_FULL);
    if (errors.len == 0)
        return steal(problem);
    /* The first message is the cause, and later ones are its consequences. */
    return mem_format("%.*s", (int)strcspn(buffer_text(&errors), "\n"), buffer_text(&errors));
}

/* ---- rounds */

static char *send_round(const struct sender *sender)
{
    scope(changed_files_fini) struct changed_files changes = {0};
    const bool tracks = sender->is_in_use && !sender->is_remote;
    char *problem = changed_files_scan(sender->index_path, tracks, &changes);

    if (!problem)
        problem = run_rsync(sender, &changes.replaced, "--no-inplace");
    if (!problem)
        problem = run_rsync(sender, &changes.modified, "--inplace");
    /* If the source's disk is full, the previous index stays, which only costs time. */
    if (!problem && tracks)
        (void)changed_files_save(sender->index_path, &changes);
    return problem ? problem : run_rsync(sender, NULL, "--delete");
}

/* A round fails if the target's agent restarts, and may if a task changes a file under it. */
static char *send_rounds(const struct sender *sender)
{
    unsigned round_count = 0, failure_count = 0;

    for (;;) {
        uint64_t started_ms = clock_steady_ms();
        char *problem = send_round(sender);

        if (problem && (++failure_count == MAX_FAILURES || text_starts_with(problem, UNREACHABLE)))
            return problem;
        if (!problem && (!sender->is_in_use || sender->is_remote || ++round_count == MAX_ROUNDS ||
                         clock_steady_ms() - started_ms < SHORT_ROUND_MS))
            return NULL;
        if (problem)
            poll(NULL, 0, RETRY_MS);
        free(problem);
    }
}

static char *send_to(const struct step *step, const char *transport, const char *destination)
{
    scope(text_free) char *index_path = mem_format("%s/index", step->job_path);
    const struct sender sender = {.step = step,
                                  .is_in_use = step->order->step == VOLUME__STEP__STEP_COPY,
                                  .is_remote = *step->order->source_pool_id != '\0',
                                  .transport = transport,
                                  .destination = destination,
                                  .index_path = index_path};
    char *problem = steps_require("rsync");

    if (!problem && chdir(step->source_path) < 0)
        return mem_format("cannot read %s: %s", step->source_path, strerror(errno));
    return problem ? problem : send_rounds(&sender);
}

/* The flush after COPY leaves little to write while the tasks are stopped. */
char *move_locally(const struct step *step)
{
    const bool is_first = step->order->step == VOLUME__STEP__STEP_COPY;
    char *problem = is_first ? incoming_start(step) : incoming_check(step);
    scope(text_free) char *destination = incoming_path(step);

    if (!problem)
        problem = send_to(step, "--whole-file", destination);
    return problem || !is_first ? problem : incoming_flush(step);
}

/* Return a memfd with the message, or -1. It has the worker's key, so it is on no disk. */
static int share_start(const Volume__StepStart *start)
{
    scope(buffer_fini) struct buffer packed = {0};
    int fd = memfd_create("start", MFD_CLOEXEC);

    volume__step_start__pack(start,
                             buffer_extend(&packed, volume__step_start__get_packed_size(start)));
    if (fd >= 0 && file_write_all(fd, (struct bytes){packed.base, packed.len}) == 0)
        return fd;
    file_close(fd);
    return -1;
}

char *move_send(const struct step *step)
{
    scope(file_close) int start_fd = share_start(step->start);
    scope(text_free) char *shell =
        mem_format("--rsh=/proc/%d/exe " MOVE_LINK_COMMAND " /proc/%d/fd/%d", (int)getpid(),
                   (int)getpid(), start_fd);
    scope(text_free) char *destination =
        mem_format("target::" MOVE_MODULE "/", step->order->job_id);

    if (start_fd < 0)
        return mem_string("cannot start rsync: the worker is out of memory or descriptors");
    return send_to(step, shell, destination);
}
