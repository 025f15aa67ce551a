/*
 * `cais compose cp`: copies files to or from a service's containers.
 *
 * The files travel as a tar archive in an exec session (server/model/task/copy_command.h). A thread
 * writes or reads that archive, through a pipe that replaces one of this process's standard
 * streams.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/cli/compose/commands/command.h"
#include "server/cli/compose/deploy/stand_in.h"
#include "server/cli/compose/deploy/tasks.h"
#include "server/cli/exec_session.h"
#include "server/model/task/copy_command.h"
#include "server/model/task/short_id.h"
#include "server/system/tar.h"
#include "storage/files/file.h"

struct transfer {
    const char *service, *remote_path;
    const char *local_path; /* "-": a tar archive on a standard stream. */
    bool is_upload, keeps_owners, follows_link;
    /* Of the thread. */
    int fd;
    bool is_cut; /* The session has ended before the archive. */
    char *problem;
};

/* ---- the local files */

static int send_block(void *context, struct bytes block)
{
    struct transfer *transfer = context;
    int r = file_write_all(transfer->fd, block);

    transfer->is_cut = r < 0;
    return r;
}

static char *send_files(struct transfer *transfer)
{
    scope(text_free) char *name = tar_top_name(transfer->local_path);

    return tar_pack(&(struct tar_source){.path = transfer->local_path,
                                         .name = name,
                                         .follows_link = transfer->follows_link,
                                         .write = send_block,
                                         .context = transfer});
}

/* The thread gets a working directory of its own, for tar_unpack(). */
static char *receive_files(const struct transfer *transfer)
{
    scope(text_free) char *name = tar_top_name(transfer->remote_path);
    char *problem;

    if (unshare(CLONE_FS) < 0)
        return mem_format("unshare: %s", strerror(errno));
    problem = tar_unpack(&(struct tar_target){.fd = transfer->fd,
                                              .destination = transfer->local_path,
                                              .top_name = name,
                                              .keeps_owners = transfer->keeps_owners});
    for (char rest[512]; !problem && read(transfer->fd, rest, sizeof rest) > 0;)
        continue;
    return problem;
}

static void *transfer_main(void *context)
{
    struct transfer *transfer = context;

    transfer->problem = transfer->is_upload ? send_files(transfer) : receive_files(transfer);
    close(transfer->fd);
    return NULL;
}

/* ---- sessions */

static int run_copy_command(struct compose_run *run, const struct transfer *transfer,
                            const json_t *task)
{
    const char *argv[6] = {COPY_COMMAND, transfer->is_upload ? "in" : "out", transfer->remote_path};
    Ask__Process process = ASK__PROCESS__INIT;

    process.argv = (char **)(uintptr_t)argv;
    process.n_argv = 3;
    if (transfer->is_upload ? transfer->keeps_owners : transfer->follows_link)
        argv[process.n_argv++] = transfer->is_upload ? "archive" : "follow";
    if (transfer->is_upload && text_equals(transfer->local_path, "-"))
        argv[process.n_argv++] = "directory";
    return exec_session_run(
        &(struct exec_request){run->program, run->contact, text_at(task, "taskArn"),
                               .container = deploy_container_name(&run->deploy, transfer->service),
                               .process = &process, .ignores_input = !transfer->is_upload});
}

/* The session handles the signals, so the thread blocks them. */
static pthread_t start_transfer(struct transfer *transfer)
{
    sigset_t all, before;
    pthread_t thread;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    must(pthread_create(&thread, NULL, transfer_main, transfer) == 0);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return thread;
}

static int run_with_pipe(struct compose_run *run, struct transfer *transfer, const json_t *task)
{
    const int stream = transfer->is_upload ? STDIN_FILENO : STDOUT_FILENO;
    scope(file_close) int original = fcntl(stream, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    pthread_t thread;
    int ends[2], code;

    if (original < 0 || pipe2(ends, O_CLOEXEC) < 0)
        return cli_failed(run->program, "cannot create a pipe: %s", strerror(errno));
    dup2(ends[stream], stream);
    close(ends[stream]);
    transfer->fd = ends[!stream];
    signal(SIGPIPE, SIG_IGN);
    thread = start_transfer(transfer);
    code = run_copy_command(run, transfer, task);
    dup2(original, stream); /* This closes the pipe, and so ends the thread. */
    pthread_join(thread, NULL);
    if (transfer->problem && !transfer->is_cut)
        code = cli_failed(run->program, "%s", transfer->problem);
    free(steal(transfer->problem));
    return code;
}

/* Return whether it has succeeded. */
static bool copy_with(struct compose_run *run, struct transfer *transfer, const json_t *task)
{
    const int code = text_equals(transfer->local_path, "-") ? run_copy_command(run, transfer, task)
                                                            : run_with_pipe(run, transfer, task);

    if (code != EXIT_DONE)
        project_error(&run->project, transfer->service, "the copy %s the task %s has failed",
                      transfer->is_upload ? "to" : "from", short_id(text_at(task, "taskArn")));
    return code == EXIT_DONE;
}

/* As in Docker, files are copied to all replicas, but from one. */
static json_t *choose_tasks(struct compose_run *run, const struct transfer *transfer,
                            unsigned index)
{
    struct deploy *deploy = &run->deploy;
    json_t *tasks = pool_pack(&run->project, "[]");

    if (transfer->is_upload && index == 0)
        foreach_item (task, deploy_tasks(deploy, transfer->service))
            if (task_is_running(task))
                json_array_append(tasks, task);
    if (json_array_size(tasks) == 0)
        json_array_append(tasks, (json_t *)deploy_task_find(deploy, transfer->service, index));
    if (json_array_size(tasks) > 1 && text_equals(transfer->local_path, "-"))
        return project_error(&run->project, transfer->service,
                             "has several tasks, and standard input can go to one: add --index");
    return tasks;
}

/* Return false if the service has a task of its own, or cannot have a stand-in. */
static bool copy_with_stand_in(struct compose_run *run, struct transfer *transfer)
{
    const json_t *definition = stand_in_find_definition(&run->deploy, transfer->service), *task;

    if (!definition)
        return false;
    task = stand_in_start(&run->deploy, transfer->service, definition, transfer->remote_path);
    if (task) {
        copy_with(run, transfer, task);
        stand_in_stop(&run->deploy, task);
    }
    return true;
}

/* ---- the command line */

/* Return the colon of SERVICE:PATH, or NULL for a local path. */
static const char *service_colon(const char *argument)
{
    return *argument == '/' || *argument == '.' ? NULL : strchr(argument, ':');
}

int compose_cp_main(int argc, char **argv)
{
    scope(compose_run_fini) struct compose_run run = {0};
    struct transfer transfer = {0};
    const char *paths[2], *remote, *colon;
    unsigned index = 0;
    bool is_default;
    const struct flag flags[] = {
        {"archive", NULL, "Keep owners and groups; otherwise root owns what is copied in",
         FLAG_AT(&transfer.keeps_owners), .letter = 'a'},
        {"follow-link", NULL, "If SOURCE is a symbolic link, copy what it points to",
         FLAG_AT(&transfer.follows_link), .letter = 'L'},
        {"index", "N", "Only this one of the service's tasks, from 1 for the oldest",
         FLAG_AT(&index)},
        {"all", NULL, "Copy to all of the service's tasks (the default)", FLAG_AT(&is_default)},
    };
    struct stat status;

    compose_parse(&run, argc, argv,
                  (struct arguments){
                      flags, sizeof flags / sizeof *flags, .usage = "SOURCE DESTINATION",
                      .doc = "Copy a file or directory to or from a service. One argument is "
                             "SERVICE:PATH. The other is a local path, or - for a tar archive. "
                             "DIR/. stands for the contents of DIR.",
                      .positional = paths, .min = 2, .max = 2,
                      .missing_errors = (const char *[]){"missing SOURCE argument",
                                                         "missing DESTINATION argument"}},
                  true);
    transfer.is_upload = !service_colon(paths[0]);
    transfer.local_path = paths[!transfer.is_upload];
    remote = paths[transfer.is_upload];
    colon = service_colon(remote);
    if (!colon || colon == remote || !colon[1] || !*transfer.local_path ||
        service_colon(transfer.local_path))
        return cli_misused(run.program, "one argument must be SERVICE:PATH, and one a local path");
    if (transfer.is_upload && !text_equals(paths[0], "-") && lstat(paths[0], &status) < 0)
        return cli_failed(run.program, "cannot read %s: %s", paths[0], strerror(errno));
    transfer.service = pool_format(&run.project, "%.*s", (int)(colon - remote), remote);
    transfer.remote_path = colon + 1;
    transfer.keeps_owners &= transfer.is_upload || geteuid() == 0;
    project_read_name(&run.project, &run.read);
    if (!compose_find_cluster(&run))
        return compose_finish(&run);
    deploy_init(&run.deploy, &run.plan, run.contact, &run.options);
    if (!copy_with_stand_in(&run, &transfer))
        foreach_item (task, choose_tasks(&run, &transfer, index))
            if (!copy_with(&run, &transfer, task))
                break;
    return compose_finish(&run);
}
