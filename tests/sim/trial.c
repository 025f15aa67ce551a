#include "tests/sim/trial.h"

#include <errno.h>
#include <ftw.h>
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/must.h"
#include "server/system/log.h"
#include "tests/sim/world.h"

enum { OUTPUT_MAX = 400, TRIM_BYTES = 256 << 20 };

static volatile sig_atomic_t stopped;

static void stop(int number)
{
    (void)number;
    stopped = 1;
}

static void on_signals(void (*handler)(int))
{
    struct sigaction action = {.sa_handler = handler};

    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

void trial_catch_signals(void)
{
    on_signals(stop);
}

bool trial_is_stopped(void)
{
    return stopped;
}

static void dir_of(const struct trial_config *config, int pid, char out[64])
{
    snprintf(out, 64, "%.40s/%d", config->dir, pid);
}

/* ---- the child */

static FILE *open_output(const char *path)
{
    if (!path)
        return NULL;
    return strcmp(path, "-") == 0 ? stdout : fopen(path, "we");
}

static void record_finding(const struct world *world, struct trial *out)
{
    const struct check_finding *found = world_found(world);

    if (!found)
        return;
    snprintf(out->finding, sizeof out->finding, "%s", found->name);
    snprintf(out->checker, sizeof out->checker, "%s", found->checker);
    snprintf(out->text, sizeof out->text, "%s", found->text);
    out->at_us = found->at_us;
}

static void count(const struct world *world, struct trial *out)
{
    for (size_t i = 0; i < world->manager_count; i++)
        out->turn_count += sim_manager_turns(world->managers[i]);
    for (size_t i = 0; i < world->plan.clients; i++) {
        uint64_t answered, done;

        sim_client_count(world->clients[i], &answered, &done);
        out->calls += answered;
        out->done += done;
    }
    out->sim_us = world->sim.now_us;
    out->events = world->sim.events;
    out->facts = world->facts;
    out->undecided = check_undecided(world->check);
}

/* Run the noise, calm and quiet phases. The cluster must have recovered by the end. */
static void run_phases(struct world *world)
{
    uint64_t calm_us = world->plan.noise_us + CLIENTS_CALM_US;

    world_run(world, world->plan.noise_us);
    world_calm(world);
    world_run(world, calm_us);
    if (!world_found(world))
        world_quiet(world);
    world_run(world, calm_us + world->plan.quiet_us);
}

static void try(const struct trial_config *config, struct trial *out)
{
    static struct sim_plan plan;
    char dir[64];
    struct world_config world_config = {.plan = &plan, .dir = dir};
    struct world *world;

    dir_of(config, getpid(), dir);
    world_config.trace = open_output(config->trace);
    world_config.facts = open_output(config->facts);
    swarm_draw(config->seed, &config->overrides, &plan);
    swarm_reduce(&plan, &config->reduction);
    if (world_config.trace)
        swarm_print(&plan, world_config.trace);
    world = world_new(&world_config);
    run_phases(world);
    out->hash = world_finish(world);
    record_finding(world, out);
    count(world, out);
    world_free(world);
}

static _Noreturn void child_main(const struct trial_config *config, int fd)
{
    struct rlimit limit = {config->cpu_s, config->cpu_s + 1};
    struct trial trial = {0};

    on_signals(SIG_DFL);
    setrlimit(RLIMIT_CPU, &limit);
    limit = (struct rlimit){0, 0};
    setrlimit(RLIMIT_CORE, &limit);
    /* Keep freed memory: the process is short-lived and reuses it at once. */
    mallopt(M_TRIM_THRESHOLD, TRIM_BYTES);
    dup2(fd, STDERR_FILENO); /* Capture its output in case it crashes. */
    log_setup("sim", config->trace ? LOG_INFO : LOG_ERROR);
    try(config, &trial);
    fflush(NULL);
    if (pwrite(fd, &trial, sizeof trial, (off_t)1 << 20) != sizeof trial)
        _exit(EXIT_FAILURE);
    _exit(EXIT_SUCCESS);
}

/* ---- the parent */

int trial_begin(const struct trial_config *config, int *out_pid, int *out_fd)
{
    int fd = memfd_create("trial", MFD_CLOEXEC);
    int pid;

    if (fd < 0)
        return err_new(-errno);
    fflush(NULL);
    pid = fork();
    if (pid == 0)
        child_main(config, fd);
    if (pid < 0) {
        close(fd);
        return err_new(-errno);
    }
    *out_pid = pid;
    *out_fd = fd;
    return 0;
}

static int remove_entry(const char *path, const struct stat *stat, int type, struct FTW *ftw)
{
    (void)stat;
    (void)type;
    (void)ftw;
    return remove(path);
}

/* Record a crashed trial with the tail of its output, and remove the state that it left behind. */
static void record_crash(const struct trial_config *config, int pid, int fd, int status,
                         struct trial *out)
{
    char dir[64], output[OUTPUT_MAX + 1] = "";
    struct stat stat;
    off_t from = fstat(fd, &stat) == 0 && stat.st_size > OUTPUT_MAX ? stat.st_size - OUTPUT_MAX : 0;
    ssize_t len = pread(fd, output, OUTPUT_MAX, from);

    output[len > 0 ? len : 0] = '\0';
    output[strcspn(output, "\n")] = ' ';
    *out = (struct trial){0};
    snprintf(out->finding, sizeof out->finding, "died");
    snprintf(out->text, sizeof out->text, "%s %d: %s", WIFSIGNALED(status) ? "signal" : "status",
             WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status), output);
    dir_of(config, pid, dir);
    nftw(dir, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
}

void trial_end(const struct trial_config *config, int pid, int fd, int status, struct trial *out)
{
    bool ok = WIFEXITED(status) && WEXITSTATUS(status) == 0 &&
              pread(fd, out, sizeof *out, (off_t)1 << 20) == sizeof *out;

    if (!ok)
        record_crash(config, pid, fd, status, out);
    close(fd);
}

void trial_run(const struct trial_config *config, struct trial *out)
{
    int pid, fd, status = 0;

    must_succeed(trial_begin(config, &pid, &fd));
    while (waitpid(pid, &status, 0) < 0)
        must(errno == EINTR);
    trial_end(config, pid, fd, status, out);
}
