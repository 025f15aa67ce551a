#include "server/setup/service.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/setup/files.h"
#include "server/system/program.h"
#include "server/system/settings.h"
#include "server/system/spawn.h"
#include "server/system/systemd.h"
#include "storage/files/file.h"

enum {
    SYSTEMD_MS = 120000, /* Longer than systemd's default timeouts. */
    STOP_MS = 30000,
    POLL_INTERVAL_MS = 20,
    RECENT_BYTES = 256 << 10,
};

/* ---- systemd */

static char *run(const char *const *argv, struct buffer *output)
{
    char *problem = NULL;
    int r =
        program_run(&(struct program){.argv = argv, .timeout_ms = SYSTEMD_MS}, output, &problem);

    return r < 0 ? mem_format("%s: %s", argv[0], strerror(-r)) : problem;
}

static char *systemctl(const struct node_service *service, const char *subcommand)
{
    return run((const char *const[]){"systemctl", subcommand, service->unit, NULL}, NULL);
}

/* Append the unit's properties, each as "\nNAME=VALUE\n", and record whether it is running. */
static char *query_unit(struct node_service *service, struct buffer *out)
{
    static const char main_pid[] = "\nMainPID=";
    const char *properties, *pid;
    char *problem;

    buffer_append_text(out, "\n");
    problem = run((const char *const[]){"systemctl", "show",
                                        "--property=LoadState,ActiveState,MainPID,ExecStart",
                                        service->unit, NULL},
                  out);
    if (problem)
        return problem;
    properties = buffer_text(out);
    pid = strstr(properties, main_pid);
    service->is_active = !strstr(properties, "\nActiveState=inactive\n") &&
                         !strstr(properties, "\nActiveState=failed\n");
    if (!pid || proc_identify((pid_t)strtol(pid + strlen(main_pid), NULL, 10), &service->proc) < 0)
        service->proc = (struct proc){0};
    return NULL;
}

static char *init_unit(struct node_service *service)
{
    const struct setup_request *request = service->request;
    scope(buffer_fini) struct buffer properties = {0};
    char *problem;

    service->unit = request->instance ? mem_format("cais-worker@%s.service", request->instance)
                                      : mem_format("cais-%s.service", request->role_name);
    problem = query_unit(service, &properties);
    if (problem)
        return problem;
    if (strstr(buffer_text(&properties), "\nLoadState=masked\n"))
        return mem_format("%s is masked: run `systemctl unmask %s`", service->unit, service->unit);
    if (!strstr(buffer_text(&properties), "\nLoadState=loaded\n"))
        return mem_format("systemd has no usable unit %s: install the Cais package, which provides "
                          "it, or use --plain to run without systemd",
                          service->unit);
    if (!strstr(buffer_text(&properties), request->file))
        return mem_format("%s is a custom unit that does not read %s: keep managing it with "
                          "systemctl, or remove it (`systemctl cat %s` shows where it is)",
                          service->unit, request->file, service->unit);
    return NULL;
}

static char *start_unit(struct node_service *service)
{
    scope(buffer_fini) struct buffer properties = {0};
    char *problem;

    clock_gettime(CLOCK_REALTIME, &service->since);
    problem = systemctl(service, "start");
    return problem ? problem : query_unit(service, &properties);
}

static char *read_journal(const struct node_service *service, struct buffer *out)
{
    scope(text_free) char *since = mem_format("--since=@%jd.%06ld", (intmax_t)service->since.tv_sec,
                                              service->since.tv_nsec / 1000);

    /* Its last lines may not have reached the journal yet. */
    if (proc_state(&service->proc) == PROC_GONE)
        free(run((const char *const[]){"journalctl", "--sync", NULL}, NULL));
    return run((const char *const[]){"journalctl", "--quiet", "--output=cat", "--identifier=cais",
                                     since, "--unit", service->unit, NULL},
               out);
}

static char *read_recent_journal(const struct node_service *service, struct buffer *out)
{
    return run((const char *const[]){"journalctl", "--quiet", "--output=cat", "--identifier=cais",
                                     "--lines=200", "--unit", service->unit, NULL},
               out);
}

/* ---- a plain process */

static char *read_recent_file(const char *dir, struct buffer *out)
{
    scope(text_free) char *path = mem_format("%s/log", dir);
    struct stat file;
    int r;

    if (stat(path, &file) < 0)
        return errno == ENOENT ? NULL : mem_format("%s: %s", path, strerror(errno));
    r = setup_file_read(path, file.st_size > RECENT_BYTES ? file.st_size - RECENT_BYTES : 0, out);
    return r < 0 ? mem_format("%s: %s", path, strerror(-r)) : NULL;
}

static void find_process(struct node_service *service)
{
    scope(buffer_fini) struct buffer text = {0};
    struct proc proc;
    char *end;

    if (setup_file_read(service->pid_file, 0, &text) < 0)
        return;
    proc.pid = (pid_t)strtol(buffer_text(&text), &end, 10);
    proc.start_time = number_prefix(end);
    service->is_active = proc_state(&proc) != PROC_GONE;
    if (service->is_active)
        service->proc = proc;
}

/* Like a unit, the node inherits none of this process's environment: variables would override its
 * settings file. */
static int spawn_node(const struct setup_request *request, const char *program, int log, pid_t *out)
{
    static const char *const environment[] = {
        "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", SETTINGS_BY_SETUP "=1",
        NULL};
    const struct spawn_fd fds[] = {
        {log, STDOUT_FILENO}, {log, STDERR_FILENO}, {SPAWN_DEV_NULL, STDIN_FILENO}};
    const struct spawn spawn = {
        .path = program,
        .argv = (const char *const[]){program, request->role_name, "--config", request->file, NULL},
        .environment = environment,
        .dir = "/",
        .fds = fds,
        .fd_count = sizeof fds / sizeof *fds,
        .group = SPAWN_NEW_SESSION,
        .is_isolated = true,
    };

    return err_up(spawn_start(&spawn, out));
}

static char *start_process(struct node_service *service, const char *dir)
{
    scope(text_free) char *program = realpath("/proc/self/exe", NULL);
    scope(text_free) char *identity = NULL;
    scope(file_close) int log = -1;
    pid_t pid;
    int r;

    if (!program)
        return mem_format("/proc/self/exe: %s", strerror(errno));
    free(service->log_file);
    service->log_file = mem_format("%s/log", dir);
    log = open(service->log_file, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (log < 0)
        return mem_format("%s: %s", service->log_file, strerror(errno));
    service->log_offset = lseek(log, 0, SEEK_END);
    r = spawn_node(service->request, program, log, &pid);
    if (r == 0)
        r = proc_identify(pid, &service->proc);
    if (r < 0)
        return mem_format("%s: %s", program, strerror(-r));
    service->is_active = true;
    identity = mem_format("%d\n%" PRIu64 "\n", (int)pid, service->proc.start_time);
    r = setup_file_write(service->pid_file, identity);
    return r < 0 ? mem_format("%s: %s", service->pid_file, strerror(-r)) : NULL;
}

static bool signal_and_wait(const struct proc *proc, int signal)
{
    (void)proc_signal(proc, signal);
    for (unsigned ms = 0; ms < STOP_MS && proc_state(proc) != PROC_GONE; ms += POLL_INTERVAL_MS)
        uv_sleep(POLL_INTERVAL_MS);
    return proc_state(proc) == PROC_GONE;
}

static char *stop_process(const struct node_service *service)
{
    if (!signal_and_wait(&service->proc, SIGTERM) && !signal_and_wait(&service->proc, SIGKILL))
        return mem_format("process %d did not exit", (int)service->proc.pid);
    unlink(service->pid_file);
    return NULL;
}

/* ---- unit or plain process */

char *node_service_init(struct node_service *service, const struct setup_request *request)
{
    *service = (struct node_service){.request = request,
                                     .pid_file = mem_format("/run/cais-%s.pid", request->id)};
    find_process(service);
    return systemd_has_booted() && !service->is_active && !request->plain ? init_unit(service)
                                                                          : NULL;
}

void node_service_fini(struct node_service *service)
{
    free(service->unit);
    free(service->pid_file);
    free(service->log_file);
}

char *node_service_start(struct node_service *service, const char *dir)
{
    return service->unit ? start_unit(service) : start_process(service, dir);
}

char *node_service_stop(struct node_service *service)
{
    char *problem = service->unit ? systemctl(service, "stop") : stop_process(service);

    if (!problem) {
        service->is_active = false;
        service->proc = (struct proc){0};
    }
    return problem;
}

char *node_service_enable(const struct node_service *service, bool on)
{
    return service->unit ? systemctl(service, on ? "enable" : "disable") : NULL;
}

char *node_service_log(const struct node_service *service, struct buffer *out)
{
    int r;

    if (service->unit)
        return read_journal(service, out);
    r = setup_file_read(service->log_file, service->log_offset, out);
    return r < 0 ? mem_format("%s: %s", service->log_file, strerror(-r)) : NULL;
}

char *node_service_recent_log(const struct node_service *service, const char *dir,
                              struct buffer *out)
{
    return service->unit ? read_recent_journal(service, out) : read_recent_file(dir, out);
}

char *node_service_describe(const struct node_service *service, const char *dir)
{
    const struct setup_request *request = service->request;

    if (service->unit)
        return mem_format("It runs as %s; `journalctl -u %s` shows its log.", service->unit,
                          service->unit);
    return mem_format("It runs as process %d and logs to %s/log. Without systemd, only this "
                      "command\nrestarts it; `cais setup stop %s%s%s` stops it.",
                      (int)service->proc.pid, dir, request->role_name,
                      request->instance ? " --instance " : "",
                      request->instance ? request->instance : "");
}
