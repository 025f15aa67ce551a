#include "server/model/task/health_command.h"

#include <stdio.h>
#include <string.h>

#include "server/base/bytes.h"
#include "tests/unit/cases.h"

/* "|" separates the elements. */
static const struct {
    const char *command, *runs;
} cases[] = {
    {"CMD|curl|-f|http://localhost", "[curl][-f][http://localhost]"},
    {"CMD-SHELL|curl -f http://localhost || exit 1", "sh [curl -f http://localhost ][][ exit 1]"},
    {"CMD-SHELL|exit 1", "sh [exit 1]"},
    {"/healthcheck", "[/healthcheck]"},
    {"/healthcheck|--quick", "[/healthcheck][--quick]"},
    {"curl -f http://localhost", "sh [curl -f http://localhost]"},
    {"CMD-SHELL, curl -f http://localhost", "sh [curl -f http://localhost]"},
    {"CMD /healthcheck", "[/healthcheck]"},
    {"CMDER|x", "[CMDER][x]"},
    {"NONE", "none"},
    {"CMD", "malformed"},
    {"CMD-SHELL", "malformed"},
    {"CMD|", "malformed"},
    {"", "malformed"},
};

TEST(commands_are_read_in_all_their_spellings, .rows = ROWS(cases))
{
    scope(buffer_fini) struct buffer output = {0};
    Ecs__HealthCheck check = ECS__HEALTH_CHECK__INIT;
    char text[128], *args[8], *rest = text;
    const char **argv = NULL;
    size_t argc = 0;
    bool shell;
    int r;

    snprintf(text, sizeof text, "%s", cases[_i].command);
    while (rest)
        args[check.n_command++] = strsep(&rest, "|");
    check.command = args;
    r = health_command_read(&check, &shell, &argv, &argc);
    if (r != 0)
        buffer_append_text(&output, r == HEALTH_COMMAND_NONE ? "none" : "malformed");
    else if (shell)
        buffer_append_text(&output, "sh ");
    for (size_t i = 0; i < argc; i++)
        buffer_append_format(&output, "[%s]", argv[i]);
    ck_assert_str_eq(buffer_text(&output), cases[_i].runs);
    free(argv);
}
