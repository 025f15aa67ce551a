/*
 * `cais exec`: runs a command in the environment of a task's container, on this terminal or in a
 * pipe.
 */
#include <stdint.h>

#include "server/cli/arguments.h"
#include "server/cli/cmd.h"
#include "server/cli/exec_session.h"
#include "server/cli/screen.h"

enum { ARGS_MAX = 1000 };

struct options {
    const char *args[ARGS_MAX]; /* The task, then the command. */
    size_t arg_count;
    struct contact_options contact;
    const char *cluster;
    const char *container;
    bool no_terminal; /* Do not use the terminal. */
};

static int run(const char *program, const struct options *options)
{
    scope(contact_free) struct contact *contact = contact_find(program, &options->contact);
    Ask__Process process = ASK__PROCESS__INIT;

    process.argv = (char **)(uintptr_t)(options->args + 1);
    process.n_argv = options->arg_count - 1;
    return exec_session_run(&(struct exec_request){
        program, contact, options->args[0], options->cluster, options->container, &process,
        .has_terminal = !options->no_terminal && screen_is_terminal()});
}

int exec_main(int argc, char **argv)
{
    struct options options = {.cluster = "", .container = ""};
    static const char *const missing_errors[] = {"missing TASK argument",
                                                 "missing COMMAND argument"};
    const struct flag flags[] = {
        CONTACT_FLAGS(&options.contact),
        {"container", "NAME", "The container to run in; required if the task has several",
         FLAG_AT(&options.container), .letter = 'c'},
        {"cluster", "NAME", "The service's cluster [default]", FLAG_AT(&options.cluster),
         .letter = 'C'},
        {"no-terminal", NULL, "Do not allocate a terminal, even when run from one",
         FLAG_AT(&options.no_terminal), .letter = 'T'},
    };
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .usage = "TASK COMMAND [ARGUMENT...]",
        .doc =
            "Run a command in a task's container, with its files, environment, user and limits. "
            "TASK is a task ID, an ID prefix, an ARN, or a service name, which selects the "
            "service's newest running task on a connected worker. Exits with the command's status.",
        .positional = options.args,
        .min = 2,
        .max = ARGS_MAX,
        .missing_errors = missing_errors,
        .in_order = true};

    options.arg_count = arguments_parse(argc, argv, &arguments);
    return run(argv[0], &options);
}
