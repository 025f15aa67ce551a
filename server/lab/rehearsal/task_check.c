#include "server/lab/rehearsal/task_check.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/rehearsal/tool.h"

static struct tool *start_command(const struct scenario_watch *watch, const char *dir,
                                  const char *address)
{
    const char *colon = strrchr(address, ':');
    json_t *variables =
        json_pack("{s:s%, s:s}", "HOST", address, (size_t)(colon - address), "PORT", colon + 1);
    struct tool *tool =
        tool_open(&(struct tool_options){watch->command, dir, variables, watch->timeout_ms, 0});

    json_decref(variables);
    return tool;
}

static void run_commands(const struct scenario_watch *watch, const char *dir,
                         struct http_check_target *targets, size_t count)
{
    struct tool *tools[HTTP_CHECK_MAX];

    must(count <= HTTP_CHECK_MAX);
    for (size_t i = 0; i < count; i++)
        tools[i] = start_command(watch, dir, targets[i].address);
    for (size_t i = 0; i < count; i++) {
        scope(buffer_fini) struct buffer output = {0};
        scope(text_free) char *problem = tool_close(tools[i], &output);

        targets[i].is_answered = !problem;
    }
}

void task_check(const struct scenario_watch *watch, const char *dir,
                struct http_check_target *targets, size_t count, unsigned timeout_ms)
{
    if (watch->kind == WATCH_COMMAND) {
        run_commands(watch, dir, targets, count);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        targets[i].path = watch->path;
        targets[i].only_connects = watch->kind == WATCH_TCP;
    }
    http_check(targets, count, timeout_ms);
}
