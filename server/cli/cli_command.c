#include "server/cli/cli_command.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/suggest.h"
#include "server/base/text.h"
#include "server/cli/advice.h"

enum { SUMMARY_COLUMN = 34, GAP = 2 }; /* deploy/manual uses the gap to find the second column. */

static int columns_of(const char *text)
{
    int columns = 0;

    for (; *text; text++)
        columns += (*text & 0xc0) != 0x80;
    return columns;
}

static void print_command(FILE *to, const struct cli_command *command)
{
    scope(text_free) char *form =
        mem_format("  %s %s", command->name, command->args ? command->args : "");
    int left = SUMMARY_COLUMN - columns_of(form);

    fprintf(to, "%s%*s%s\n", form, left > GAP ? left : GAP, "", command->summary);
}

static void print_help(FILE *to, const char *program, const char *summary,
                       const struct cli_command *commands, size_t count)
{
    fprintf(to, "Usage: %s COMMAND [OPTION...]\n%s\n\n", program, summary);
    for (size_t i = 0; i < count; i++) {
        if (commands[i].summary)
            print_command(to, &commands[i]);
    }
    fprintf(to, "\nRun `%s COMMAND --help` for details on a command.\n", program);
}

static const struct cli_command *find(const struct cli_command *commands, size_t count,
                                      const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(commands[i].name, name) == 0)
            return &commands[i];
    }
    return NULL;
}

static int run(const struct cli_command *command, const char *program, int argc, char **argv)
{
    char *name = mem_format("%s %s", program, command->name);
    int code;

    argv[1] = name;
    code = command->main(argc - 1, argv + 1);
    free(name);
    return code;
}

static bool is_help_flag(const char *arg)
{
    return strcmp(arg, "--help") == 0 || strcmp(arg, "-?") == 0 || strcmp(arg, "-h") == 0 ||
           strcmp(arg, "help") == 0;
}

/* Return how many arguments the flag at args[0] uses, or 0 if it is not allowed before a
 * command. */
static int flag_arg_count(char *const *args)
{
    static const char *const valued[] = {"--endpoint", "--profile", "--authority", "--dir",
                                         "--config"};
    size_t len = strcspn(args[0], "=");

    for (size_t i = 0; i < sizeof valued / sizeof *valued; i++)
        if (strlen(valued[i]) == len && strncmp(args[0], valued[i], len) == 0)
            return args[0][len] ? 1 : 2;
    return strcmp(args[0], "--json") == 0;
}

/* Return the index of the command after such flags, or at least argc if there is none. */
static int command_index(int argc, char **argv)
{
    int at = 1, arg_count;

    while (at < argc && (arg_count = flag_arg_count(argv + at)) > 0)
        at += arg_count;
    return at;
}

/* Move the command in front of those flags. Return false if there is no command. */
static bool move_command_first(int argc, char **argv)
{
    int at = command_index(argc, argv);
    char *command = at < argc ? argv[at] : NULL;

    if (!command)
        return false;
    memmove(argv + 2, argv + 1, (size_t)(at - 1) * sizeof *argv);
    argv[1] = command;
    return true;
}

bool cli_command_is_omitted(int argc, char **argv)
{
    int at = command_index(argc, argv);

    return at >= argc || (argv[at][0] == '-' && !is_help_flag(argv[at]));
}

bool cli_command_is(const char *name, int argc, char **argv)
{
    int at = command_index(argc, argv);

    return at < argc && strcmp(argv[at], name) == 0 && move_command_first(argc, argv);
}

/* ---- suggestions */

/* Commands that are typed at the wrong level. */
static const struct {
    const char *program, *meant;
    const char *const *words;
} misplaced[] = {
    {"cais", "cais lab",
     (const char *const[]){"up", "down", "serve", "open", "faults", "inject", "kill", "heal",
                           "fail-zone", "restore-zone", NULL}},
    {"cais", "cais services",
     (const char *const[]){"show", "scale", "restart", "rollback", "remove", NULL}},
    {"cais lab", "cais services",
     (const char *const[]){"show", "scale", "rollback", "remove", NULL}},
    {"cais lab", "cais",
     (const char *const[]){"logs", "exec", "top", "events", "services", "compose", "doctor", NULL}},
};

/* Return our word for one that other tools use, or the word itself. */
static const char *usual_word(const char *word)
{
    if (text_in_list(word, (const char *const[]){"ps", "ls", NULL}))
        return "list";
    return text_in_list(word, (const char *const[]){"rm", "delete", NULL}) ? "remove" : word;
}

/* Return the command line that was probably meant, which the caller frees, or NULL. */
static char *suggest_command(const char *program, const struct cli_command *commands, size_t count,
                             const char *typed)
{
    const char *word = usual_word(typed), *nearest, **names;

    for (size_t i = 0; i < sizeof misplaced / sizeof *misplaced; i++) {
        if (!text_equals(program, misplaced[i].program))
            continue;
        if (text_equals(word, "list"))
            return mem_string("cais services");
        if (text_in_list(word, misplaced[i].words))
            return mem_format("%s %s", misplaced[i].meant, word);
    }
    names = mem_new_array(const char *, count);
    for (size_t i = 0; i < count; i++)
        names[i] = commands[i].summary ? commands[i].name : NULL;
    nearest = suggest_nearest(word, names, count);
    free(names);
    return nearest ? mem_format("%s %s", program, nearest) : NULL;
}

static char *suggest_option(const char *typed)
{
    static const char *const names[] = {"endpoint", "profile", "authority", "dir",
                                        "config",   "json",    "help"};
    const char *start = typed + strspn(typed, "-");
    scope(text_free) char *name = mem_format("%.*s", (int)strcspn(start, "="), start);
    const char *nearest = suggest_nearest(name, names, sizeof names / sizeof *names);

    return nearest ? mem_format("--%s", nearest) : NULL;
}

static int refuse_unknown(const char *program, const struct cli_command *commands, size_t count,
                          const char *typed)
{
    bool is_option = typed[0] == '-';
    scope(text_free) char *meant =
        is_option ? suggest_option(typed) : suggest_command(program, commands, count, typed);

    cli_failed(program, "unknown %s: %s", is_option ? "option" : "command", typed);
    if (meant)
        fprintf(stderr, "Did you mean `%s`?\n", meant);
    fprintf(stderr, "Try `%s --help`.\n", program);
    return EXIT_USAGE;
}

/* ---- dispatching */

int cli_dispatch(const char *program, const char *summary, const struct cli_command *commands,
                 size_t count, int argc, char **argv)
{
    const struct cli_command *command;

    if (!move_command_first(argc, argv)) {
        print_help(stderr, program, summary, commands, count);
        return EXIT_USAGE;
    }
    if (!is_help_flag(argv[1])) {
        command = find(commands, count, argv[1]);
        return command ? run(command, program, argc, argv)
                       : refuse_unknown(program, commands, count, argv[1]);
    }
    command = argc > 2 ? find(commands, count, argv[2]) : NULL;
    if (!command || !command->summary) {
        print_help(stdout, program, summary, commands, count);
        return EXIT_DONE;
    }
    argv[2] = (char *)"--help"; /* `help lab up` is `lab --help up`, and then `lab up --help`. */
    return run(command, program, argc, argv);
}

int cli_failed(const char *program, const char *format, ...)
{
    scope(text_free) char *message = NULL;
    va_list args;

    va_start(args, format);
    message = mem_vformat(format, args);
    va_end(args);
    fflush(stdout);
    advice_print(stderr, "%s: %s\n", program, message);
    return EXIT_FAILED;
}

int cli_misused(const char *program, const char *message)
{
    cli_failed(program, "%s", message);
    return EXIT_USAGE;
}
