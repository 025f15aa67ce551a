/*
 * Validates a container's log driver and its options.
 */
#include <string.h>

#include "server/api/ecs/checks.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/model/logs/log_events.h"
#include "server/model/logs/log_options.h"

enum { OPTIONS_MAX = 12 };

/* ECS's and Docker's log drivers. Options such as labels and tag are for drivers that annotate each
 * line, and have no effect here. */
static const struct driver {
    Ecs__LogDriver__Value value;
    const char *name;
    const char *required[OPTIONS_MAX];
    const char *allowed[OPTIONS_MAX];
} drivers[] = {
    {ECS__LOG_DRIVER__VALUE__json_file,
     "json-file",
     {NULL},
     {"max-size", "max-file", "compress", "labels", "labels-regex", "env", "env-regex", "tag"}},
    {ECS__LOG_DRIVER__VALUE__journald,
     "journald",
     {NULL},
     {"labels", "labels-regex", "env", "env-regex", "tag"}},
    {ECS__LOG_DRIVER__VALUE__awslogs,
     "awslogs",
     {"awslogs-region", "awslogs-group"},
     {"awslogs-create-group", "awslogs-stream-prefix", "awslogs-datetime-format",
      "awslogs-multiline-pattern"}},
};

static const char *const common_options[OPTIONS_MAX] = {"mode", "max-buffer-size"};

/* The driver must have passed driver_rules. */
static const struct driver *find_driver(const Ecs__LogConfiguration *logging)
{
    size_t i = 0;

    while (i + 1 < sizeof drivers / sizeof *drivers && drivers[i].value != logging->log_driver)
        i++;
    return &drivers[i];
}

static bool list_has_option(const char *const options[OPTIONS_MAX], const char *option)
{
    for (size_t i = 0; i < OPTIONS_MAX && options[i]; i++)
        if (strcmp(options[i], option) == 0)
            return true;
    return false;
}

static bool is_given(const Ecs__LogConfiguration *logging, const char *option)
{
    for (size_t i = 0; i < logging->n_options; i++)
        if (logging->options[i]->key && strcmp(logging->options[i]->key, option) == 0)
            return true;
    return false;
}

static void append(struct buffer *list, const char *option)
{
    buffer_append_format(list, "%s" QUOTED, list->len ? ", " : "", option);
}

static void check_options(struct check *check, const void *message)
{
    const Ecs__LogConfiguration *logging = message;
    const struct driver *driver = find_driver(logging);
    scope(buffer_fini) struct buffer missing = {0}, unknown = {0};

    for (size_t i = 0; i < OPTIONS_MAX && driver->required[i]; i++)
        if (!is_given(logging, driver->required[i]))
            append(&missing, driver->required[i]);
    for (size_t i = 0; i < logging->n_options; i++) {
        const char *key = logging->options[i]->key ? logging->options[i]->key : "";

        if (!list_has_option(driver->required, key) && !list_has_option(driver->allowed, key) &&
            !list_has_option(common_options, key))
            append(&unknown, key);
    }
    if (missing.len)
        check_client(check, "Log driver %s requires options: %s", driver->name,
                     buffer_text(&missing));
    if (unknown.len)
        check_client(check, "Log driver %s disallows options: %s", driver->name,
                     buffer_text(&unknown));
}

/* Check the options that define which lines start a log event. */
static void check_events(struct check *check, const void *message)
{
    const Ecs__LogConfiguration *logging = message;
    scope(text_free) char *start_pattern = log_events_start_pattern(logging), *problem = NULL;
    scope(pattern_free) struct pattern *pattern = NULL;

    if (is_given(logging, "awslogs-multiline-pattern") &&
        is_given(logging, "awslogs-datetime-format"))
        check_client(check, "Log options awslogs-multiline-pattern and awslogs-datetime-format "
                            "cannot be used together.");
    if (start_pattern && log_events_parse(start_pattern, &pattern, &problem) != 0)
        check_client(check, "Invalid log option awslogs-multiline-pattern: %s", problem);
}

static void check_rotation(struct check *check, const void *message)
{
    struct log_bounds bounds;
    int r = log_options_bounds(message, &bounds);

    if (r == LOG_OPTIONS_SIZE)
        check_client(check, "Invalid log option max-size. It must be a size like 10m.");
    if (r == LOG_OPTIONS_COUNT)
        check_client(check, "Invalid log option max-file. It must be a number from 1 to 100.");
}

static const struct field_rule driver_rules[] = {
    {"log_driver", .required = true, CLIENT_ERROR("Log configuration has no logDriver.")},
    {"log_driver", .choices = CHOICES("json-file", "journald", "awslogs"),
     .code = COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
     .error =
         "containerDefinitions.logConfiguration.logDriver {value} is not supported by Cais. Use "
         "json-file, journald, awslogs, or awsfirelens with a router that forwards the logs."},
    {.check = check_options},
    {.check = check_events},
    {.check = check_rotation},
    {"secret_options", .unsupported = true,
     .name = "containerDefinitions.logConfiguration.secretOptions"},
    {0},
};

/* check_firelens() validates that driver together with its router. */
static bool is_not_firelens(const void *message)
{
    const Ecs__LogConfiguration *logging = message;

    return logging->log_driver != ECS__LOG_DRIVER__VALUE__awsfirelens;
}

const struct field_rule ecs_log_rules[] = {{.when = is_not_firelens, .rules = driver_rules}, {0}};
