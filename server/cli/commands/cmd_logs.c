/*
 * `cais logs`: prints the logs of a task, or of all tasks of services, from whichever workers run
 * them.
 */
#include <errno.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/logs/log_watch.h"
#include "server/cli/query_client.h"

struct options {
    const char **names;
    size_t name_count;
    struct contact_options contact;
    const char *cluster;
    const char *worker;
    const char *container;
    const char *tail;
    bool follow;
    bool errors;
    bool both;
    bool json;
    bool times;
};

static bool read_tail(const char *text, int64_t *out)
{
    char *end;

    if (!text)
        return *out = -1, true;
    errno = 0;
    *out = strtoll(text, &end, 10);
    return errno == 0 && end != text && *end == '\0' && *out >= 0;
}

static int show_logs(const char *program, const struct options *options)
{
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Logs logs = ASK__LOGS__INIT;
    scope(contact_free) struct contact *contact = contact_find(program, &options->contact);
    const struct log_watch_request request = {
        program,       contact,       &question, options->names, options->name_count,
        options->json, options->times};

    if (!read_tail(options->tail, &logs.tail)) {
        cli_failed(program, "--tail %s: expected a number of lines", options->tail);
        return EXIT_USAGE;
    }
    if (options->errors && options->both)
        return cli_misused(program, "--stderr and --both exclude each other");
    if (*options->worker && options->name_count > 1)
        return cli_misused(program, "--worker is for one task, not for several services");
    logs.follow = options->follow;
    logs.errors = options->errors;
    logs.both = options->both;
    question.what_case = ASK__QUESTION__WHAT_LOGS;
    question.logs = &logs;
    question.cluster = (char *)options->cluster;
    question.worker = (char *)options->worker;
    question.container = (char *)options->container;
    return log_watch(&request);
}

int logs_main(int argc, char **argv)
{
    struct options options = {.names = mem_new_array(const char *, (size_t)argc),
                              .cluster = "",
                              .worker = "",
                              .container = ""};
    static const char *const missing_errors[] = {"missing TASK argument"};
    const struct flag flags[] = {
        CONTACT_FLAGS(&options.contact),
        {"json", NULL, "Print one JSON object per line", FLAG_AT(&options.json), .letter = 'j'},
        {"follow", NULL, "Keep printing until the task stops; for a service, include its new tasks",
         FLAG_AT(&options.follow), .letter = 'f'},
        {"timestamps", NULL, "Start each line with the time at which it was written",
         FLAG_AT(&options.times), .letter = 't'},
        {"container", "NAME", "Show only this container", FLAG_AT(&options.container),
         .letter = 'c'},
        {"tail", "LINES", "Start with the last LINES lines of each container [all]",
         FLAG_AT(&options.tail), .letter = 'n'},
        {"stderr", NULL, "Print only standard error, on standard output", FLAG_AT(&options.errors),
         .letter = 'e'},
        {"both", NULL, "Print both streams on standard output (the default for a service)",
         FLAG_AT(&options.both), .letter = 'b'},
        {"cluster", "NAME", "The service's cluster [default]", FLAG_AT(&options.cluster),
         .letter = 'C'},
        {"worker", "NAME",
         "The worker that ran the task; needed if it stopped more than an hour ago",
         FLAG_AT(&options.worker), .letter = 'w'},
    };
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .usage = "TASK\nSERVICE...",
        .doc = "Print the output of tasks, in order of time. TASK is a task ID, its prefix, its "
               "last 8 characters, or an ARN. Its standard error goes to standard error. For "
               "services, both streams of all their tasks are shown, "
               "and each line is prefixed with its task.",
        .positional = options.names,
        .min = 1,
        .max = (size_t)argc,
        .missing_errors = missing_errors};
    int code;

    options.name_count = arguments_parse(argc, argv, &arguments);
    code = show_logs(argv[0], &options);
    free(options.names);
    return code;
}
