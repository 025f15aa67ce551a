#include "server/manager/features/capacity/capacity_command.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/manager/core_loop.h"
#include "server/system/log.h"
#include "server/system/program.h"

/* Return this process's environment followed by the variables; the shell uses the last value of a
 * name. The caller frees the array, which borrows the strings. */
static const char **environment_with(const char *const *variables)
{
    size_t own = 0, added = 0;
    const char **all;

    while (environ[own])
        own++;
    while (variables[added])
        added++;
    all = mem_new_array(const char *, own + added + 1);
    memcpy(all, environ, own * sizeof *all);
    memcpy(all + own, variables, added * sizeof *all);
    return all;
}

/* Return NULL, or an error message that the caller frees. */
static char *run(const struct capacity_command *command, const struct capacity_order *order)
{
    scope(text_free) char *script = mem_format("%s \"$@\"", command->line);
    const char *const argv[] = {"/bin/sh",      "-c",        script,          "sh", order->action,
                                order->cluster, order->pool, order->argument, NULL};
    const char **environment = order->variables ? environment_with(order->variables) : NULL;
    const struct program program = {.argv = argv,
                                    .environment = environment,
                                    .timeout_ms = command->timeout_ms,
                                    .is_foreign = true,
                                    .should_continue = command->should_continue,
                                    .context = command->context};
    char *problem = NULL;
    int r = program_run(&program, NULL, &problem);

    free(environment);
    if (problem && command->should_continue && !command->should_continue(command->context, 0)) {
        free(problem);
        return mem_string("it was terminated because this manager no longer leads");
    }
    return r < 0 ? mem_string(strerror(-r)) : problem;
}

/* Make the text safe as one value in a log line. */
static void sanitize(char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text < ' ' || *text == '"')
            *text = *text == '"' ? '\'' : ' ';
}

void capacity_back_off(struct capacity_backoff *backoff)
{
    backoff->pause_ms = backoff->pause_ms ? 2 * backoff->pause_ms : CAPACITY_PAUSE_MIN_MS;
    if (backoff->pause_ms > CAPACITY_PAUSE_MAX_MS)
        backoff->pause_ms = CAPACITY_PAUSE_MAX_MS;
    backoff->until_ms = core_loop_now_ms() + backoff->pause_ms;
}

bool capacity_command_run(struct capacity_command *command, const struct capacity_order *order,
                          struct capacity_backoff *backoff)
{
    scope(text_free) char *problem = NULL, *arguments = NULL;

    if (core_loop_now_ms() < backoff->until_ms)
        return false;
    arguments =
        mem_format("%s %s %s %s", order->action, order->cluster, order->pool, order->argument);
    sanitize(arguments);
    problem = run(command, order);
    if (!problem) {
        command->done_count++;
        *backoff = (struct capacity_backoff){0};
        log_info("capacity.done order=\"%s\"", arguments);
        return true;
    }
    command->failed_count++;
    capacity_back_off(backoff);
    sanitize(problem);
    log_error("capacity.failed order=\"%s\" error=\"%s\" again_in_ms=%u", arguments, problem,
              backoff->pause_ms);
    if (order->out_problem)
        *order->out_problem = steal(problem);
    return false;
}
