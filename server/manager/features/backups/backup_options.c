#include "server/manager/features/backups/backup_options.h"

#include <string.h>

#include "server/api/operator/backups.h"
#include "server/base/text.h"
#include "server/manager/features/backups/backup_target.h"
#include "server/system/duration.h"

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
