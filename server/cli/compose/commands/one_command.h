/*
 * Parses the arguments that `cais compose run` and `exec` share.
 */
#pragma once

#include "server/cli/compose/commands/command.h"

enum { ONE_COMMAND_WORDS_MAX = 1000, ONE_COMMAND_VARIABLES_MAX = 200 };

/* It starts zeroed. The strings point into the command line. */
struct one_command {
    const char *service;
    const char **argv;
    size_t argc;
    const char *user, *directory; /* NULL: the service's. */
    json_t *environment;          /* Name -> value. */
    bool is_detached, has_terminal;
    const char *words[ONE_COMMAND_WORDS_MAX];
};

/* Like compose_parse(), for SERVICE [COMMAND...]. `own` has the command's other flags, its usage
 * and its help, and in `min` whether COMMAND is required (2) or not (1). */
void one_command_parse(struct compose_run *run, int argc, char **argv, struct arguments own,
                       struct one_command *out);
