/*
 * Runs the user's load commands, records the operations that they print, and evaluates the
 * conditions about those.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/operations/op_checks.h"
#include "server/lab/rehearsal/line_pipe.h"
#include "server/lab/rehearsal/play/play.h"
#include "server/lab/rehearsal/tool.h"
#include "server/system/clock.h"
#include "storage/files/file.h"

enum { ORDINARY_MIB_MAX = 16, RECHECK_MS = 100 };

struct load_command {
    struct tool *tool;
    struct line_pipe *pipe;
    size_t step;
    struct timeline *timeline;
    struct op_history *history;
    struct buffer output; /* The lines that are no operations. */
};

static uint64_t rehearsal_us(const struct timeline *timeline, uint64_t steady_us)
{
    return steady_us - (uint64_t)timeline->start_ms * 1000;
}

/* ---- commands */

static bool has_printed_too_much(const struct load_command *command)
{
    return command->output.len > ORDINARY_MIB_MAX << 20;
}

static void record_line(void *context, struct bytes line, uint64_t at_us)
{
    struct load_command *command = context;

    if (op_history_add_line(command->history, line, rehearsal_us(command->timeline, at_us)) ||
        has_printed_too_much(command))
        return;
    buffer_append(&command->output, line.base, line.len);
    buffer_append_text(&command->output, "\n");
}

static void record_output(struct load_command *command)
{
    line_pipe_drain(command->pipe, record_line, command);
    if (line_pipe_is_full(command->pipe) && !command->history->problem)
        command->history->problem =
            mem_format("a load command must print at most %d MiB", LINE_PIPE_MIB_MAX);
}

static void start_load_command(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    struct load_command command = {.step = rehearsal->step_index,
                                   .timeline = rehearsal->timeline,
                                   .history = &rehearsal->timeline->operations[step->service]};
    scope(file_close) int fd = -1;
    int r = line_pipe_open(&command.pipe, &fd);

    if (r < 0) {
        play_fail(rehearsal, "could not start: %s", strerror(-r));
        return;
    }
    command.tool = play_start_tool(rehearsal, step, "", fd);
    if (!command.tool) {
        line_pipe_close(command.pipe);
        play_fail(rehearsal, PLAY_NO_ADDRESSES);
        return;
    }
    rehearsal->services[step->service].load_command = mem_copy(&command, sizeof command);
}

void play_load_command(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    json_t *service = play_find_service(rehearsal, step);

    if (!service)
        return;
    json_decref(service);
    play_end_load_command(rehearsal, step->service);
    if (!rehearsal->services[step->service].has_seen)
        play_await_stable(rehearsal, step->service);
    start_load_command(rehearsal, step);
}

/* SIGTERM may end a command in the middle of a line. */
static bool is_half_an_operation(struct bytes line)
{
    json_auto_t *json = json_loadb(line.base, line.len, JSON_ALLOW_NUL, NULL);

    return !json && *(const char *)line.base == '{';
}

/* Stop the command and record the rest of its output. Returns like tool_close(). */
static char *stop_load_command(struct load_command *command)
{
    scope(text_free) char *problem = NULL;
    struct bytes rest;

    tool_stop(command->tool);
    problem = tool_close(command->tool, &command->output);
    record_output(command);
    rest = line_pipe_rest(command->pipe);
    if (rest.len > 0 && !is_half_an_operation(rest))
        record_line(command, rest, clock_read_us(CLOCK_MONOTONIC));
    op_history_end_command(command->history,
                           rehearsal_us(command->timeline, clock_read_us(CLOCK_MONOTONIC)));
    if (has_printed_too_much(command))
        return mem_format("wrote more than %d MiB", ORDINARY_MIB_MAX);
    return line_pipe_is_full(command->pipe)
               ? mem_format("wrote more than %d MiB", LINE_PIPE_MIB_MAX)
               : steal(problem);
}

void play_end_load_command(struct rehearsal *rehearsal, size_t service)
{
    struct load_command *command = steal(rehearsal->services[service].load_command);
    scope(text_free) char *problem = NULL;

    if (!command)
        return;
    timeline_log(rehearsal->timeline, TIMELINE_INFO, command->step, "the command of line %u %s",
                 rehearsal->scenario->steps[command->step].line,
                 tool_is_running(command->tool) ? "gets SIGTERM" : "has already exited");
    problem = stop_load_command(command);
    play_log_tool(rehearsal, command->step, &command->output, problem);
    line_pipe_close(command->pipe);
    buffer_fini(&command->output);
    free(command);
}

/* ---- conditions */

/* Record a service's new operations. Returns whether more may follow. */
static bool update_history(struct rehearsal *rehearsal, size_t service)
{
    struct load_command *command = rehearsal->services[service].load_command;

    if (command && tool_is_running(command->tool)) {
        record_output(command);
        return true;
    }
    play_end_load_command(rehearsal, service);
    return false;
}

static bool changes_the_lab(const struct scenario_step *step, bool counts_heals)
{
    static const char *const heals[] = {"heal", "start", "cont", "restore-zone", NULL};

    if (text_in_list(step->command, heals))
        return counts_heals;
    return step->kind == SCENARIO_ORDER || step->kind == SCENARIO_FAULT ||
           step->kind == SCENARIO_CHAOS || step->kind == SCENARIO_DEPLOY;
}

/* Return when the last fault had been injected, or 0. A heal counts for lost writes, because a
 * database may discard them only when its members meet again. */
static uint64_t last_change_us(const struct rehearsal *rehearsal, bool counts_heals)
{
    const struct timeline *timeline = rehearsal->timeline;
    unsigned end_ms = 0;

    for (size_t i = timeline->line_count; i-- > 0;) {
        const struct timeline_line *line = &timeline->lines[i];
        const struct scenario_step *step = &rehearsal->scenario->steps[line->step];

        if (line->mark != TIMELINE_STEP)
            continue;
        if (changes_the_lab(step, counts_heals))
            return UINT64_C(1000) *
                   (step->kind == SCENARIO_CHAOS && !counts_heals ? line->at_ms : end_ms);
        end_ms = line->at_ms;
    }
    return 0;
}

static enum op_verdict check_progress(const struct op_history *history, struct op_scope scope,
                                      unsigned wanted, struct buffer *out)
{
    const char *error = NULL;
    size_t count = 0;

    for (size_t i = history->count; i-- > 0 && history->ops[i].invoked_line > scope.until_line;) {
        count += history->ops[i].outcome == OP_OK;
        error = error ? error : history->ops[i].error;
    }
    buffer_append_format(out, "%zu new operation%s succeeded", count, count == 1 ? "" : "s");
    if (count < wanted && error)
        buffer_append_format(out, "; the last error: %s", error);
    return count >= wanted ? OP_HOLDS : OP_TOO_EARLY;
}

static enum op_verdict check_operations(struct op_history *history,
                                        const struct scenario_step *step, struct op_scope scope,
                                        struct buffer *out)
{
    buffer_clear(out);
    if (history->problem) {
        buffer_append_text(out, history->problem);
        return OP_UNDECIDED;
    }
    if (history->count == 0) {
        buffer_append_text(out, "its load command has printed no operation; flush each line");
        return OP_TOO_EARLY;
    }
    switch (step->condition) {
    case SCENARIO_OPS_KEPT:
        return op_check_kept(history, scope, out);
    case SCENARIO_OPS_ONCE:
        return op_check_once(history, scope, out);
    case SCENARIO_OPS_LINEARIZABLE:
        return op_check_linearizable(history, scope, out);
    default:
        return check_progress(history, scope, step->count, out);
    }
}

void play_check_operations(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    struct op_history *history = &rehearsal->timeline->operations[step->service];
    int64_t until_ms = timeline_now_ms() + step->ms;
    bool may_grow = update_history(rehearsal, step->service);
    const struct op_scope scope = {last_change_us(rehearsal, step->condition == SCENARIO_OPS_KEPT),
                                   history->line_count};
    scope(buffer_fini) struct buffer found = {0};
    enum op_verdict verdict;

    while ((verdict = check_operations(history, step, scope, &found)) == OP_TOO_EARLY && may_grow &&
           timeline_now_ms() < until_ms && play_sleep(rehearsal, RECHECK_MS))
        may_grow = update_history(rehearsal, step->service);
    timeline_log(rehearsal->timeline, verdict == OP_HOLDS ? TIMELINE_PASSED : TIMELINE_FAILED,
                 rehearsal->step_index, "%s%s", buffer_text(&found),
                 verdict == OP_TOO_EARLY && !may_grow ? "; no load command is running" : "");
    timeline_attach(rehearsal->timeline,
                    (struct timeline_evidence){.is_certain = verdict != OP_TOO_EARLY || !may_grow});
}
