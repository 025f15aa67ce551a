/*
 * Failures are recognized by their text, because restic has exit statuses for them only since 0.17.
 */
#include "server/worker/volumes/jobs/backup/restic.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/model/task/repository.h"
#include "server/system/clock.h"
#include "server/system/procfs.h"
#include "server/system/program.h"
#include "server/system/rclone.h"
#include "server/worker/volumes/jobs/steps.h"

#define RCLONE_PREFIX "rclone:"

enum {
    EXIT_INCOMPLETE = 3,
    LOCK_WAIT_MS = 10 * 60 * 1000,
    LOCK_RETRY_MS = 1000,
    STALL_MS = 5 * 60 * 1000,
    /* More than restic uses to refresh its lock while it waits. */
    PROGRESS_BYTES = 32 << 10,
    PROGRESS_CPU_TICKS = 50,
};

/* The agent's proxy leads to any manager that is up. The caller frees the result. */
static char *vault_url(const struct step *step, const char *repository)
{
    scope(text_free) char *login =
        repository_vault_login(step->order->job_id, step->order->secret_value);

    return mem_format("rest:http://%s@%s" VAULT_PATH "%s/", login,
                      url_after_scheme(step->start->api), repository + strlen(VAULT_LOCATION));
}

char *restic_init_at(struct restic *restic, const struct step *step, const char *repository)
{
    const Volume__Order *order = step->order;
    scope(text_free) char *url = NULL;
    char *problem = steps_require("restic");

    *restic = (struct restic){.step = step, .lock_wait_ms = LOCK_WAIT_MS, .stall_ms = STALL_MS};
    restic->host_option =
        mem_format("--host=" RESTIC_HOST_PREFIX "%s:%s", order->cluster, order->volume);
    restic->cache_option = mem_format("--cache-dir=%s/restic", step->start->dir);
    if (problem)
        return problem;
    if (!repository)
        return mem_string("the job has no repository");
    if (repository_is_vault(repository) && !*step->start->api)
        return mem_string("the worker has no proxy to the managers' API: see its log");
    if (repository_is_vault(repository))
        repository = url = vault_url(step, repository);
    if (*order->off_site_directory && access(order->off_site_directory, F_OK) < 0)
        return mem_format("cannot reach %s, the place of backup-copy (%s): mount it on this worker",
                          order->off_site_directory, strerror(errno));
    problem =
        environment_init(&restic->environment, repository, order->secret_value, step->job_path);
    if (*order->rclone_config)
        environment_add(&restic->environment, "RCLONE_CONFIG", order->rclone_config);
    if (!problem && text_starts_with(repository, RCLONE_PREFIX))
        problem = steps_require("rclone")
                      ?: rclone_check_host_keys(repository + strlen(RCLONE_PREFIX), NULL,
                                                (const char *const *)restic->environment.variables);
    return problem;
}

char *restic_init(struct restic *restic, const struct step *step)
{
    return restic_init_at(restic, step, step->order->plan ? step->order->plan->repository : NULL);
}

void restic_fini(struct restic *restic)
{
    environment_fini(&restic->environment);
    buffer_fini(&restic->output);
    buffer_fini(&restic->errors);
    free(restic->host_option);
    free(restic->cache_option);
    free(restic->problem);
}

/* ---- errors */

/* Return the line that contains `mark`, or NULL. */
static const char *line_with(const char *text, const char *mark)
{
    const char *at = strstr(text, mark);

    while (at && at > text && at[-1] != '\n')
        at--;
    return at;
}

/* Return the most telling line of standard error. The caller frees the result. */
static char *cause_of(struct restic *restic)
{
    const char *errors = buffer_text(&restic->errors);
    const char *line = line_with(errors, "no space left on device");
    scope(text_free) char *text = NULL;

    if (!line && !strstr(errors, "Fatal: There were")) /* That is only the number of errors. */
        line = line_with(errors, "Fatal: ");
    line = line ? line : errors;
    text = mem_format("%.*s", (int)strcspn(line, "\n"), line);
    return environment_hide(&restic->environment, text);
}

static int explain(struct restic *restic, int status)
{
    /* An incomplete backup lists the names of a task's files, which may read like any error. */
    const char *errors = status == EXIT_INCOMPLETE ? "" : buffer_text(&restic->errors);
    scope(text_free) char *cause = cause_of(restic);
    const char *summary = "restic failed";
    int outcome = status == EXIT_INCOMPLETE ? RESTIC_INCOMPLETE : RESTIC_FAILED;

    if (strstr(errors, "Is there a repository at the following location?")) {
        summary = "the repository is missing or cannot be reached: check --repository, or add "
                  "--create-repository to the first backup";
        outcome = RESTIC_NO_REPOSITORY;
    } else if (strstr(errors, "repository is already locked")) {
        summary = "the repository is locked: try again when no other restic uses it";
        outcome = RESTIC_LOCKED;
    } else if (strstr(errors, "wrong password or no key found")) {
        summary = "the secret does not have the repository's password";
    } else if (strstr(errors, "no space left on device")) {
        summary = "a disk is full";
    } else if (strstr(errors, "507 Insufficient Storage")) {
        summary = "the repository is full";
    }
    free(restic->problem);
    restic->problem = mem_format("%s (%s)", summary, cause);
    return outcome;
}

/* ---- running */

/* What a run had used when it last made progress. Before 0.17, restic has no timeout of its own. */
struct progress {
    uint64_t bytes, cpu_ticks, at_ms;
    uint64_t stall_ms;
    bool has_stalled;
};

/* Return the bytes that a process has read and written, or 0 if the kernel does not count them. */
static uint64_t bytes_moved(pid_t pid)
{
    char text[256], *rest = text;
    uint64_t sum = 0, count;

    procfs_read_text(pid, "io", text, sizeof text);
    for (const char *line; (line = strsep(&rest, "\n"));)
        if ((text_starts_with(line, "rchar: ") || text_starts_with(line, "wchar: ")) &&
            number_parse(strchr(line, ' ') + 1, 0, INT64_MAX, &count))
            sum += count;
    return sum;
}

static bool should_continue(void *context, pid_t pid)
{
    struct progress *progress = context;
    const uint64_t bytes = bytes_moved(pid), now_ms = clock_steady_ms();
    struct procfs_stat process = {0};

    if (bytes == 0 || procfs_read_stat(pid, &process) < 0 ||
        bytes >= progress->bytes + PROGRESS_BYTES ||
        process.cpu_ticks >= progress->cpu_ticks + PROGRESS_CPU_TICKS)
        *progress = (struct progress){bytes, process.cpu_ticks, now_ms, progress->stall_ms, false};
    progress->has_stalled = now_ms - progress->at_ms > progress->stall_ms;
    return !progress->has_stalled && !step_is_cancelled();
}

/* The caller frees the result, which borrows its strings. */
static const char **command_of(const struct restic *restic, const char *const *arguments)
{
    const char *const first[] = {"restic", restic->cache_option, "--cleanup-cache"};
    size_t count = 0;
    const char **argv;

    while (arguments[count])
        count++;
    argv = mem_new_array(const char *, 3 + count + 1);
    memcpy(argv, first, sizeof first);
    memcpy(argv + 3, arguments, (count + 1) * sizeof *argv);
    return argv;
}

static int run_once(struct restic *restic, const char *const *arguments)
{
    const char **argv = command_of(restic, arguments);
    struct progress progress = {.at_ms = clock_steady_ms(), .stall_ms = restic->stall_ms};
    int status = -1, r;
    const struct program program = {
        .argv = argv,
        .environment = (const char *const *)restic->environment.variables,
        .timeout_ms = STEP_NO_TIMEOUT_MS,
        .held_fd = restic->step->lock_fd,
        .should_continue = should_continue,
        .context = &progress,
        .errors = &restic->errors,
        .exit_status = &status,
    };

    buffer_clear(&restic->output);
    buffer_clear(&restic->errors);
    free(steal(restic->problem));
    r = program_run(&program, &restic->output, &restic->problem);
    free(argv);
    if (r < 0)
        restic->problem = mem_format("cannot start restic: %s", strerror(-r));
    if (r == 0)
        return 0;
    if (progress.has_stalled) {
        free(restic->problem);
        restic->problem = mem_format(
            "restic has made no progress for %u s: check that the repository's server responds",
            (unsigned)(restic->stall_ms / 1000));
    }
    return restic->errors.len > 0 && !progress.has_stalled ? explain(restic, status)
                                                           : RESTIC_FAILED;
}

/* `restic unlock` removes only the locks of processes that have ended. Pauses differ, so that two
 * workers do not keep meeting. */
int restic_run(struct restic *restic, const char *const *arguments)
{
    uint64_t deadline_ms = clock_steady_ms() + restic->lock_wait_ms;
    int r;

    while ((r = run_once(restic, arguments)) == RESTIC_LOCKED && clock_steady_ms() < deadline_ms) {
        poll(NULL, 0, (int)(clock_read_us(CLOCK_MONOTONIC) % LOCK_RETRY_MS));
        (void)run_once(restic, (const char *const[]){"unlock", NULL});
    }
    return r;
}
