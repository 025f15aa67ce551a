#include "server/manager/features/backups/backup_options.h"

#include <string.h>

#include "server/api/operator/backups.h"
#include "server/base/text.h"
#include "server/manager/features/backups/backup_target.h"
#include "server/system/duration.h"
#include "server/system/program.h"

enum { RESOLVE_TIMEOUT_MS = 5000 };

static char *read_schedule(const char *text, struct backup_plan *plan)
{
    const char *error = NULL;

    if (strcmp(text, "off") == 0)
        return NULL;
    plan->text = text;
    plan->schedule = (struct schedule){.kind = SCHEDULE_RATE, .rate_s = duration_seconds(text)};
    if (plan->schedule.rate_s > 0)
        return NULL;
    if (!text_starts_with(text, "cron(") && !text_starts_with(text, "rate("))
        return mem_format("--backup-schedule: \"%s\" is not a time such as 12h, rate(1 day), "
                          "cron(30 2 * * ? *) or off",
                          text);
    if (!schedule_parse(text, &plan->schedule, &error))
        return mem_format("--backup-schedule: \"%s\": %s", text, error);
    return NULL;
}

static char *check_locations(const struct backup_options *options)
{
    const char *error;

    if (options->dir && !*options->dir)
        return mem_string("--backup-dir is empty");
    if (options->copy && (!*options->copy || strlen(options->copy) > BACKUP_TEXT_CHARS))
        return mem_string("--backup-copy is empty or too long");
    error = options->copy ? backup_target_validate(options->copy) : NULL;
    if (error)
        return mem_format("--backup-copy: %s", error);
    if (options->rclone_config && !(options->copy && backup_target_is_remote(options->copy)))
        return mem_string("--backup-rclone-config requires --backup-copy NAME:PATH");
    return NULL;
}

char *backup_options_plan(const struct backup_options *options, struct backup_plan *out)
{
    struct backup_plan plan = {.keep = options->keep, .copy = options->copy};
    char *problem = read_schedule(options->schedule, &plan);

    if (!problem)
        problem = check_locations(options);
    if (!problem && out)
        *out = plan;
    return problem;
}

/* Return the path without links and dots, and with a final slash. It need not exist. A share may
 * hang, so a child process resolves it; if that fails, it is used as it is. */
static char *resolve(const char *path)
{
    const char *const argv[] = {"realpath", "--canonicalize-missing", "--zero", "--", path, NULL};
    const struct program program = {
        .argv = argv, .timeout_ms = RESOLVE_TIMEOUT_MS, .is_foreign = true};
    scope(buffer_fini) struct buffer output = {0};
    scope(text_free) char *problem = NULL;

    return mem_format("%s/",
                      program_run(&program, &output, &problem) == 0 ? buffer_text(&output) : path);
}

char *backup_options_check_copy(const struct backup_options *options, const char *manager_dir)
{
    const char *const own[] = {manager_dir, options->dir};
    scope(text_free) char *place = NULL;

    if (!options->copy || backup_target_is_remote(options->copy))
        return NULL;
    place = resolve(options->copy);
    for (size_t i = 0; i < sizeof own / sizeof *own; i++) {
        scope(text_free) char *dir = own[i] ? resolve(own[i]) : NULL;

        if (dir && text_starts_with(place, dir))
            return mem_format(
                "--backup-copy: %s is in the manager's own directory %s, and would be "
                "lost with it: name a share or an rclone remote",
                options->copy, own[i]);
    }
    return NULL;
}
