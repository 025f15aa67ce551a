#include "server/cli/compose/commands/one_command.h"

#include "server/base/text.h"
#include "server/cli/screen.h"

/* As in Docker, a name without a value has this process's, or is omitted. */
static json_t *parse_variables(struct project *project, const char *const *texts, size_t count)
{
    json_t *variables = pool_pack(project, "{}");

    for (size_t i = 0; i < count; i++) {
        const size_t len = strcspn(texts[i], "=");
        const char *value = texts[i][len] ? texts[i] + len + 1 : getenv(texts[i]);

        if (len == 0 ||
            (value && json_object_setn_new(variables, texts[i], len, json_string(value)) < 0))
            project_error(project, "--env", "must be NAME=VALUE or NAME, in UTF-8");
    }
    return variables;
}

void one_command_parse(struct compose_run *run, int argc, char **argv, struct arguments own,
                       struct one_command *out)
{
    static const char *const missing_errors[] = {"missing SERVICE argument",
                                                 "missing COMMAND argument"};
    const char *variables[ONE_COMMAND_VARIABLES_MAX];
    size_t variable_count = 0, count, first;
    bool has_no_terminal = false, is_default;
    const struct flag shared[] = {
        {"detach", NULL, "Return once the command has started", FLAG_AT(&out->is_detached),
         .letter = 'd'},
        {"env", "NAME[=VALUE]", "Set a variable",
         FLAG_LIST(variables, &variable_count, ONE_COMMAND_VARIABLES_MAX), .letter = 'e'},
        {"user", "USER[:GROUP]", "Run as this user", FLAG_AT(&out->user), .letter = 'u'},
        {"workdir", "DIR", "Run in this directory", FLAG_AT(&out->directory), .letter = 'w'},
        {"no-tty", NULL, "Do not allocate a terminal", FLAG_AT(&has_no_terminal), .letter = 'T'},
        {"no-TTY", NULL, "", FLAG_AT(&has_no_terminal), .is_hidden = true},
        {"tty", NULL, "Allocate a terminal when run from one (the default)", FLAG_AT(&is_default),
         .letter = 't'},
        {"interactive", NULL, "Pass standard input on (the default)", FLAG_AT(&is_default),
         .letter = 'i'},
    };
    struct flag flags[ARGUMENTS_FLAGS];

    memcpy(flags, own.flags, own.flag_count * sizeof *flags);
    memcpy(flags + own.flag_count, shared, sizeof shared);
    own.flags = flags;
    own.flag_count += sizeof shared / sizeof *shared;
    own.positional = out->words;
    own.max = ONE_COMMAND_WORDS_MAX;
    own.missing_errors = missing_errors;
    own.in_order = own.stops_at_first = true;
    count = compose_parse(run, argc, argv, own, true);
    first = count > own.min && strcmp(out->words[1], "--") == 0 ? 2 : 1;
    out->service = out->words[0];
    out->argv = out->words + first;
    out->argc = count - first;
    out->environment = parse_variables(&run->project, variables, variable_count);
    out->has_terminal = !has_no_terminal && !out->is_detached && screen_is_terminal();
    if (out->directory && *out->directory != '/')
        project_error(&run->project, "--workdir", "must be an absolute path");
    if (run->json)
        project_error(&run->project, "--json", "does not apply to a command's output");
}
