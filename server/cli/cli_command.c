#include "server/cli/cli_command.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"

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

static bool asks_for_help(const char *arg)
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

    return at >= argc || (argv[at][0] == '-' && !asks_for_help(argv[at]));
}

bool cli_command_is(const char *name, int argc, char **argv)
{
    int at = command_index(argc, argv);

    return at < argc && strcmp(argv[at], name) == 0 && move_command_first(argc, argv);
}

int cli_dispatch(const char *program, const char *summary, const struct cli_command *commands,
                 size_t count, int argc, char **argv)
{
    const struct cli_command *command;

    if (!move_command_first(argc, argv)) {
        print_help(stderr, program, summary, commands, count);
        return EXIT_USAGE;
    }
    if (asks_for_help(argv[1])) {
        print_help(stdout, program, summary, commands, count);
        return EXIT_DONE;
    }
    command = find(commands, count, argv[1]);
    if (!command) {
        fprintf(stderr, "%s: unknown %s: %s\nTry `%s --help`.\n", program,
                argv[1][0] == '-' ? "option" : "command", argv[1], program);
        return EXIT_USAGE;
    }
    return run(command, program, argc, argv);
}

int cli_failed(const char *program, const char *format, ...)
{
    va_list args;

    fflush(stdout);
    fprintf(stderr, "%s: ", program);
    va_start(args, format);
    vfprintf(stderr, format, args);
    va_end(args);
    fputc('\n', stderr);
    return EXIT_FAILED;
}
