/*
 * The program that tests/sim/run starts to try seeds. Each seed runs in its own process, so a crash
 * or a hang is reported like any other finding.
 */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "tests/sim/run_options.h"
#include "tests/sim/shrink.h"

enum {
    JOBS_MAX = 64,
    SHRINK_TRIES = 200,
    SHOWN_MAX = 20, /* Further violations are only counted. */
};

struct job {
    int pid; /* 0 if the slot is free. */
    int fd;
    struct trial_config config;
};

struct run {
    struct run_options options;
    char dir[32];
    struct job jobs[JOBS_MAX];
    unsigned running;
    uint64_t next, seeds, violations, undecided, sim_us;
};

/* ---- findings */

static void print_replay(const struct run *run, const struct trial_config *config,
                         const struct swarm_reduction *reduction)
{
    char *text = swarm_reduction_text(reduction);
    const struct swarm_overrides *overrides = &config->overrides;

    printf("  tests/sim/run --seed %llu", (unsigned long long)config->seed);
    if (run->options.hours > 0)
        printf(" --seeds %llu --hours %llu", (unsigned long long)run->options.seeds,
               (unsigned long long)run->options.hours);
    if (overrides->managers)
        printf(" --managers %zu", overrides->managers);
    if (overrides->workers)
        printf(" --workers %zu", overrides->workers);
    if (overrides->clients)
        printf(" --clients %zu", overrides->clients);
    if (overrides->all_controllers)
        printf(" --all-controllers");
    printf("%s --trace -\n", text);
    free(text);
}

static void shrink_and_print(const struct run *run, const struct trial_config *config,
                             const struct trial *trial)
{
    static struct sim_plan plan;
    struct swarm_reduction reduction;
    struct trial last;

    shrink(config, trial, SHRINK_TRIES, &reduction, &last);
    swarm_draw(config->seed, &config->overrides, &plan);
    swarm_reduce(&plan, &reduction);
    printf("the smallest that was found: %s: %s\n", last.finding, last.text);
    swarm_print(&plan, stdout);
    print_replay(run, config, &reduction);
}

static void print_finding(const struct run *run, const struct trial_config *config,
                          const struct trial *trial)
{
    printf("sim: seed %llu commit %s: %s\n", (unsigned long long)config->seed, run->options.commit,
           *trial->checker ? trial->checker : trial->finding);
    printf("  %s at %llu.%06llu s: %s\n", trial->finding,
           (unsigned long long)(trial->at_us / SIM_S), (unsigned long long)(trial->at_us % SIM_S),
           trial->text);
    print_replay(run, config, &config->reduction);
    if (!run->options.no_shrink)
        shrink_and_print(run, config, trial);
    fflush(stdout);
}

/* ---- trials */

static void print_trial(const struct trial_config *config, const struct trial *trial)
{
    printf("seed %llu hash %016llx seconds %llu events %llu turns %llu facts %llu calls %llu of "
           "%llu\n",
           (unsigned long long)config->seed, (unsigned long long)trial->hash,
           (unsigned long long)(trial->sim_us / SIM_S), (unsigned long long)trial->events,
           (unsigned long long)trial->turn_count, (unsigned long long)trial->facts,
           (unsigned long long)trial->done, (unsigned long long)trial->calls);
    fflush(stdout);
}

static void print_undecided(const struct trial_config *config, const struct trial *trial)
{
    printf(
        "sim: seed %llu: of %llu objects nobody can say whether their calls are linearizable: the "
        "search was given up\n",
        (unsigned long long)config->seed, (unsigned long long)trial->undecided);
    fflush(stdout);
}

static void record_trial(struct run *run, const struct trial_config *config,
                         const struct trial *trial)
{
    run->seeds++;
    run->sim_us += trial->sim_us;
    run->undecided += trial->undecided;
    if (run->options.verbose || run->options.single_seed)
        print_trial(config, trial);
    if (trial->undecided > 0 && !run->options.json)
        print_undecided(config, trial);
    if (!*trial->finding)
        return;
    if (++run->violations <= SHOWN_MAX && !run->options.json)
        print_finding(run, config, trial);
}

static void start_trial(struct run *run)
{
    struct job *job = run->jobs;

    while (job->pid != 0)
        job++;
    job->config = run->options.trial;
    job->config.dir = run->dir;
    if (!run->options.single_seed)
        job->config.seed = run->options.first + run->next;
    run->next++;
    must_succeed(trial_begin(&job->config, &job->pid, &job->fd));
    run->running++;
}

static void wait_for_trial(struct run *run)
{
    struct trial trial;
    int status;
    int pid = waitpid(-1, &status, 0);

    must(pid > 0 || errno == EINTR);
    for (struct job *job = run->jobs; job < run->jobs + JOBS_MAX; job++) {
        if (job->pid != pid || pid <= 0)
            continue;
        trial_end(&job->config, pid, job->fd, status, &trial);
        job->pid = 0;
        run->running--;
        record_trial(run, &job->config, &trial);
    }
}

/* Kill all running trials, without printing their findings. */
static void kill_all_trials(struct run *run)
{
    for (struct job *job = run->jobs; job < run->jobs + JOBS_MAX; job++)
        if (job->pid != 0)
            kill(job->pid, SIGKILL);
    run->options.json = run->options.no_shrink = true;
    while (run->running > 0)
        wait_for_trial(run);
}

static bool wants_more(const struct run *run)
{
    if (run->options.until_found && run->violations > 0)
        return false;
    return run->next < (run->options.single_seed ? 1 : run->options.seeds);
}

/* Return false if the run was interrupted. */
static bool try_all(struct run *run)
{
    while (wants_more(run) || run->running > 0) {
        if (trial_is_stopped()) {
            kill_all_trials(run);
            return false;
        }
        if (wants_more(run) && run->running < run->options.jobs)
            start_trial(run);
        else
            wait_for_trial(run);
    }
    return true;
}

/* ---- statistics */

static double seconds(struct timeval time)
{
    return (double)time.tv_sec + (double)time.tv_usec / 1e6;
}

static double cpu_seconds(void)
{
    struct rusage usage;

    getrusage(RUSAGE_CHILDREN, &usage);
    return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

static void print_totals(const struct run *run)
{
    double cpu_s = cpu_seconds();
    double sim_s = (double)run->sim_us / SIM_S;
    const struct {
        const char *name;
        double value;
        int digits;
    } figures[] = {
        {"sim_seeds", (double)run->seeds, 0},
        {"sim_hours", sim_s / 3600, 1},
        {"sim_violations", (double)run->violations, 0},
        {"sim_undecided", (double)run->undecided,
         0}, /* Histories for which the linearizability search gave up. */
        {"sim_speed", cpu_s > 0 ? sim_s / cpu_s : 0, 0}, /* Simulated seconds per CPU second. */
        {"sim_cpu_seconds", cpu_s, 1},
    };

    for (size_t i = 0; i < sizeof figures / sizeof *figures; i++)
        if (run->options.json)
            printf("%s\"%s\": %.*f", i ? ", " : "{", figures[i].name, figures[i].digits,
                   figures[i].value);
        else
            printf("%s: %.*f\n", figures[i].name, figures[i].digits, figures[i].value);
    if (run->options.json)
        printf("}\n");
}

int main(int argc, char **argv)
{
    static struct run run;
    bool finished;

    run_options_parse(argc, argv, &run.options);
    if (run.options.script_count > 0)
        return script_files_run(run.options.scripts, run.options.script_count,
                                &run.options.script_options) > 0;
    strcpy(run.dir, "/dev/shm/cais-sim-XXXXXX");
    must(mkdtemp(run.dir) != NULL);
    trial_catch_signals();
    finished = try_all(&run);
    rmdir(run.dir);
    if (!finished)
        return EXIT_FAILURE;
    print_totals(&run);
    return run.violations == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
