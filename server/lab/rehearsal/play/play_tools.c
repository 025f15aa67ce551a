/*
 * Runs the user's own commands: checkers, `exec` and `compose`.
 */
#include <regex.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "server/base/utf8.h"
#include "server/cli/reply.h"
#include "server/lab/ready.h"
#include "server/lab/rehearsal/play/play.h"
#include "server/lab/rehearsal/tool.h"

enum { TAIL_BYTES = 16 << 10, TAIL_LINES = 100, QUOTED_BYTES = 200, RETRY_MS = 250 };

/* This program, as the parent of a tool's shell. It need not be in PATH. */
#define CAIS    "/proc/$PPID/exe"
#define PRINTED "printed "

/* Control characters that even coloured output lacks. */
#define NOT_FOR_TERMINALS "\1\2\3\4\5\6\20\21\22\23\24\25\26\27\30\31\32\34\35\36\37\177"

/* ---- output */

static size_t tail_offset(const struct buffer *output)
{
    size_t at = output->len, lines = 0;

    for (; at > 0 && output->len - at < TAIL_BYTES; at--)
        if (output->base[at - 1] == '\n' && at < output->len && ++lines == TAIL_LINES)
            break;
    return at;
}

/* Append one line with its unsafe characters escaped, and return where the next one starts. */
static const char *escape_line(const char *at, const char *end, struct buffer *out)
{
    while (at < end && *at != '\n') {
        char escape[SAFE_TEXT_ESCAPE_BYTES] = "\\u0000";
        size_t len = *at ? safe_text_next(at, escape) : 1;

        if (!*escape || *at == '\t')
            buffer_append(out, at, len);
        else if (*at != '\r' || at[1] != '\n')
            buffer_append_text(out, escape);
        at += len;
    }
    return at + 1;
}

/* A command of the user's that ran to its end has judged the application, however slow the machine
 * was. */
static bool is_verdict(const struct rehearsal *rehearsal, size_t step, const char *problem)
{
    return rehearsal->scenario->steps[step].kind != SCENARIO_COMPOSE &&
           (tool_has_finished(problem) || text_starts_with(problem, PRINTED));
}

void play_log_tool(struct rehearsal *rehearsal, size_t step, struct buffer *output,
                   const char *problem)
{
    const char *text = buffer_text(output), *end = text + output->len;
    size_t omitted = tail_offset(output);
    scope(text_free) char *quote = mem_string("");

    if (omitted > 0)
        timeline_log(rehearsal->timeline, TIMELINE_INFO, step,
                     "the first %zu bytes of output are omitted", omitted);
    for (const char *at = text + omitted; at < end;) {
        scope(buffer_fini) struct buffer line = {0};

        at = escape_line(at, end, &line);
        timeline_log(rehearsal->timeline, TIMELINE_INFO, step, "| %s", buffer_text(&line));
        if (line.len > QUOTED_BYTES)
            line.len = utf8_cut(line.base, QUOTED_BYTES);
        if (line.len > 0) {
            free(quote);
            quote = mem_format(": %s", buffer_text(&line));
        }
    }
    if (!problem)
        return;
    timeline_log(rehearsal->timeline, TIMELINE_FAILED, step, "%s%s", problem, quote);
    timeline_attach(rehearsal->timeline,
                    (struct timeline_evidence){.is_certain = is_verdict(rehearsal, step, problem)});
}

static bool has_html_tag(const char *text)
{
    regex_t tag;
    bool is_found;

    must_succeed(regcomp(&tag,
                         "<(!doctype html|html|body|script|img |svg|iframe|[bh]r ?/?>|"
                         "/(h[1-6]|div|span|title|table|pre|li|[abip])>)",
                         REG_EXTENDED | REG_ICASE | REG_NOSUB));
    is_found = regexec(&tag, text, 0, NULL, 0) == 0;
    regfree(&tag);
    return is_found;
}

/* A checker that prints a page or raw data has usually fetched it without checking it, as curl does
 * with an error page. Returns NULL, or a message that the caller frees. */
static char *check_is_text(struct buffer *output)
{
    const char *text = buffer_text(output), *kind = NULL;

    if (utf8_length(text) < output->len || strpbrk(text, NOT_FOR_TERMINALS))
        kind = "binary data";
    else if (has_html_tag(text))
        kind = "HTML";
    return kind ? mem_format(PRINTED "%s (if that is intended, add >/dev/null)", kind) : NULL;
}

/* ---- running */

struct tool *play_start_tool(struct rehearsal *rehearsal, const struct scenario_step *step,
                             const char *prefix, int live_fd)
{
    scope(text_free) char *command = mem_format("%s%s", prefix, step->tool.command);
    const struct tool_options options = {command, rehearsal->scenario->dir,
                                         play_variables(rehearsal), step->tool.timeout_ms, live_fd};
    struct tool *tool = options.variables ? tool_open(&options) : NULL;

    json_decref(options.variables);
    return tool;
}

/* Returns like tool_close(). */
static char *run(struct rehearsal *rehearsal, const struct scenario_step *step, const char *prefix,
                 struct buffer *output)
{
    struct tool *tool = play_start_tool(rehearsal, step, prefix, 0);

    if (!tool)
        return mem_string(PLAY_NO_ADDRESSES);
    while (tool_is_running(tool) && play_sleep(rehearsal, 1))
        continue;
    rehearsal->interrupted = ready_is_interrupted();
    if (!rehearsal->interrupted)
        return tool_close(tool, output);
    tool_stop(tool);
    free(tool_close(tool, output));
    return mem_string("interrupted");
}

static void run_and_log(struct rehearsal *rehearsal, const struct scenario_step *step,
                        const char *prefix)
{
    scope(buffer_fini) struct buffer output = {0};
    scope(text_free) char *problem = run(rehearsal, step, prefix, &output);

    play_log_tool(rehearsal, rehearsal->step_index, &output, problem);
}

/* ---- services */

/* A stale read needs no leader, but may miss a new service of the cluster `default`. */
char *play_full_name(struct rehearsal *rehearsal, const char *name)
{
    const struct service_api stale = {rehearsal->api.endpoint, rehearsal->api.timeout_ms, true};
    struct service_refusal refusal;
    json_auto_t *service = NULL;
    scope(text_free) char *problem = NULL;
    const char *cluster;

    if (strchr(name, '/'))
        return mem_string(name);
    service = service_lookup(&stale, name, &refusal);
    cluster = reply_text(service, "clusterArn");
    if (!refusal.is_transient && !(cluster && text_ends_with(cluster, "/default"))) {
        json_t *current = service_describe(&rehearsal->api, name);

        if (current) {
            json_decref(service);
            service = current;
            cluster = reply_text(service, "clusterArn");
        }
    }
    problem = refusal.text;
    if (!cluster && problem && !refusal.is_transient) {
        play_fail(rehearsal, "%s", problem);
        return NULL;
    }
    if (!cluster && problem)
        play_log(rehearsal, "no manager reports the cluster of %s; assuming default", name);
    return mem_format("%s/%s", cluster ? service_bare_name(cluster) : "default", name);
}

/* ---- statements */

void play_check_command(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    int64_t until_ms = timeline_now_ms() + step->ms;
    scope(buffer_fini) struct buffer output = {0};
    scope(text_free) char *problem = NULL;

    do {
        free(problem);
        buffer_clear(&output);
        problem = run(rehearsal, step, "", &output);
        if (!problem)
            problem = check_is_text(&output);
    } while (problem && timeline_now_ms() < until_ms && play_sleep(rehearsal, RETRY_MS));
    play_log_tool(rehearsal, rehearsal->step_index, &output, problem);
    if (!problem)
        timeline_log(rehearsal->timeline, TIMELINE_PASSED, rehearsal->step_index,
                     "exited with status 0");
}

/* The inventory, unlike the API, never lists a task that a fault has just killed. */
void play_exec(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    const char *name = rehearsal->scenario->services[step->service];
    scope(text_free) char *prefix = NULL;
    scope(text_free) char *full_name = play_full_name(rehearsal, name);
    struct lab_inventory inventory;

    if (!full_name)
        return;
    lab_inventory_init(&inventory, rehearsal->scenario->layout, rehearsal->options.dir);
    lab_inventory_refresh(&inventory);
    for (size_t i = 0; i < inventory.count && !prefix; i++) {
        const struct lab_task *task = &inventory.tasks[i];

        if (task->is_running && task->program_count > 0 && lab_task_is_of(task, full_name) &&
            (step->member < 0 || step->member == lab_task_member(task)))
            prefix = mem_format(CAIS " exec --dir \"$CAIS_LAB_DIR\" -c '%s' %s -- ",
                                task->container, task->id);
    }
    lab_inventory_fini(&inventory);
    if (prefix)
        run_and_log(rehearsal, step, prefix);
    else
        play_fail(rehearsal, "no %s of %s is running", step->member < 0 ? "task" : "such member",
                  name);
}

void play_compose(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    scope(text_free) char *apply = mem_format("%sapply ", terraform_sh);

    if (scenario_is_terraform(step) && rehearsal->options.has_applied)
        play_log(rehearsal, "an earlier run has applied it");
    else if (scenario_is_terraform(step))
        run_and_log(rehearsal, step, apply);
    else
        run_and_log(rehearsal, step, CAIS " compose up --dir \"$CAIS_LAB_DIR\" -f ");
}
