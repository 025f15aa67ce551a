#include "server/model/task/health_command.h"

#include <string.h>

#include "server/base/mem.h"

static const char blanks[] = " \t,";

/* Return what follows `word` and the spaces or commas after it, or NULL if `text` does not start
 * with the word or has nothing after it. */
static const char *skip_keyword(const char *text, const char *word)
{
    size_t len = strlen(word);
    const char *rest = text + len;

    if (strncmp(text, word, len) != 0 || *rest == '\0' || !strchr(blanks, *rest))
        return NULL;
    rest += strspn(rest, blanks);
    return *rest ? rest : NULL;
}

static int copy_argv(const char *const *argv, size_t argc, const char ***out_argv, size_t *out_argc)
{
    if (argc == 0 || *argv[0] == '\0')
        return HEALTH_COMMAND_MALFORMED;
    *out_argv = mem_copy(argv, argc * sizeof *argv);
    *out_argc = argc;
    return 0;
}

/* Read a command that is a single string, with or without CMD or CMD-SHELL. */
static int read_line(const char *text, bool *out_shell, const char ***out_argv, size_t *out_argc)
{
    const char *line = skip_keyword(text, "CMD-SHELL");

    if (!line)
        line = skip_keyword(text, "CMD");
    if (!line)
        line = text;
    *out_shell = strpbrk(line, " \t") != NULL;
    return copy_argv(&line, 1, out_argv, out_argc);
}

int health_command_read(const Ecs__HealthCheck *check, bool *out_shell, const char ***out_argv,
                        size_t *out_argc)
{
    const char *const *words = (const char *const *)check->command;
    size_t count = check->n_command;
    bool shell = count > 0 && strcmp(words[0], "CMD-SHELL") == 0;

    *out_shell = shell;
    if (count == 1 && strcmp(words[0], "NONE") == 0)
        return HEALTH_COMMAND_NONE;
    if (shell || (count > 0 && strcmp(words[0], "CMD") == 0))
        return copy_argv(words + 1, count - 1, out_argv, out_argc);
    if (count == 1)
        return read_line(words[0], out_shell, out_argv, out_argc);
    return copy_argv(words, count, out_argv, out_argc);
}
