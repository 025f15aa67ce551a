/*
 * Parses the command after `runs`, `command` or `--`. It is a shell command line, so it is not
 * split into words, and `;` or `#` ends it only where the shell would end the command.
 */
#include <ctype.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/utf8.h"
#include "server/lab/rehearsal/read/reading.h"

enum { COMPOSE_MS = 15 * 60 * 1000, TERRAFORM_MS = 30 * 60 * 1000 };

#define BLANKS " \t\r"

struct shell_line {
    size_t len; /* Excludes trailing blanks. */
    bool is_compound;
    const char *problem; /* Error message, or NULL. */
};

/* U+2018 to U+201F. */
static bool is_curly_quote(const char *at)
{
    return strncmp(at, "\xe2\x80", 2) == 0 && ((unsigned char)at[2] & 0xf8) == 0x98;
}

static bool is_line_end(char c)
{
    return !c || c == '\r' || c == '\n';
}

static bool is_assignment(const char *word)
{
    const char *at = word;

    while (isalnum((unsigned char)*at) || *at == '_')
        at++;
    return at > word && *at == '=';
}

/* Return whether only the shell can run the command of this name. */
static bool is_builtin(const char *word)
{
    static const char *const names[] = {"exec", "eval", "command", "exit", ".", ":", "!", NULL};
    scope(text_free) char *name = mem_format("%.*s", (int)strcspn(word, BLANKS ";\n"), word);

    return text_in_list(name, names);
}

static struct shell_line scan(const char *text)
{
    struct shell_line line = {0};
    bool has_name = false;
    char quote = '\0';

    for (const char *at = text; !is_line_end(*at); at++) {
        char before = at > text ? at[-1] : ' ';

        if (!has_name && !quote && strchr(BLANKS, before) && !strchr(BLANKS, *at) &&
            !is_assignment(at)) {
            has_name = true;
            line.is_compound |= is_builtin(at);
        }
        if (*at == '\\' && quote != '\'') {
            if (is_line_end(at[1]))
                line.problem = "the command must be on one line";
            else
                at++;
        } else if (quote) {
            quote = *at == quote ? '\0' : quote;
        } else if (*at == ';' || (*at == '#' && strchr(BLANKS, before))) {
            break;
        } else if (*at == '\'' || *at == '"') {
            quote = *at;
        } else if (is_curly_quote(at)) {
            line.problem = "the shell does not accept curly quotes; use ' or \"";
        } else if (strchr(BLANKS, *at)) {
            continue;
        } else if (strchr("&|(", *at) && !strchr("<>", before)) {
            line.is_compound = true;
        }
        line.len = (size_t)(at + 1 - text);
    }
    if (quote)
        line.problem = "a quote is not closed";
    return line;
}

static bool is_word(const char *at, const char *word)
{
    return strcspn(at, BLANKS "#;\n") == strlen(word) && text_starts_with(at, word);
}

static bool is_statement_end(const char *at)
{
    return !*at || strchr("#;\n", *at);
}

/* Never moves beyond the end of the statement. */
static const char *next_word(const char *at)
{
    at += strcspn(at, BLANKS "#;\n");
    return at + strspn(at, BLANKS);
}

static const char *after_runs(const char *name)
{
    for (const char *at = next_word(name); !is_statement_end(at); at = next_word(at)) {
        if (is_word(at, "runs"))
            return next_word(at);
        if (is_word(at, "calls") || is_word(at, "from"))
            at = next_word(at); /* A name, which could itself be `runs`. */
    }
    return NULL;
}

static const char *after_dashes(const char *at)
{
    while (!is_statement_end(at) && !is_word(at, "--"))
        at = next_word(at);
    return next_word(at);
}

/* A service may be named `command`. */
static bool is_service_condition(const char *at)
{
    static const char *const words[] = {"running", "stable", "rolled",  "kept",
                                        "answers", "lost",   "longest", "gap"};

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (is_word(at, words[i]))
            return true;
    return *at == 'p' && isdigit((unsigned char)at[1]) &&
           (is_word(next_word(at), "under") || is_word(next_word(at), "over"));
}

static const char *after_command(const char *at)
{
    if (!is_word(at, "command") || is_service_condition(next_word(at)))
        return NULL;
    at = next_word(at);
    return is_word(at, "timeout") ? next_word(next_word(at)) : at;
}

static bool is_check(const char *at)
{
    return is_word(at, "expect") || is_word(at, "wait") || is_word(at, "run");
}

const char *reading_find_command(const char *statement, size_t *out_len)
{
    const char *first = statement + strspn(statement, BLANKS), *second = next_word(first);
    const char *at = NULL;

    if (is_word(first, "service") || is_word(first, "deploy"))
        at = after_runs(second);
    else if (is_word(first, "exec"))
        at = after_dashes(second);
    else if (is_word(first, "compose") || is_word(first, "terraform"))
        at = second;
    else if (is_word(first, "expect"))
        at = after_command(second);
    else if (is_check(first) || is_word(first, "load") || is_word(first, "watch"))
        at = after_command(next_word(second));
    if (!at || is_statement_end(at))
        return NULL;
    *out_len = scan(at).len;
    return at;
}

char *reading_cut_within(const char *statement, char *command)
{
    if (!is_check(statement + strspn(statement, BLANKS)))
        return NULL;
    for (char *at = command; (at = strpbrk(at, BLANKS)); at++) {
        const char *word = next_word(at), *time = next_word(word);

        if (is_word(word, "within") && isdigit((unsigned char)*time) &&
            !strpbrk(time, BLANKS "'\"")) {
            *at = '\0';
            return at + (time - at);
        }
    }
    return NULL;
}

/* `keyword` starts error messages. The caller frees the result. */
static char *read_shell_line(struct words *words, const char *keyword)
{
    const char *command = words_next(words, "a command");
    const struct shell_line line = scan(command);

    if (line.problem)
        words_refuse(words, "%s: %s", keyword, line.problem);
    if (command[utf8_length(command)])
        words_refuse(words, "%s: the command is not UTF-8", keyword);
    return mem_string(command);
}

void reading_command(struct words *words, struct scenario_program *out)
{
    out->source = SCENARIO_COMMAND;
    out->text = read_shell_line(words, "runs");
    out->is_compound = scan(out->text).is_compound;
}

void reading_tool(struct reading *reading, unsigned default_timeout_ms)
{
    struct scenario_step *step = last_step(reading);
    struct words *words = &reading->words;

    step->tool.timeout_ms = words_accept(words, "timeout") ? words_time(words, READING_TIME_MAX_MS)
                                                           : default_timeout_ms;
    if (step->tool.timeout_ms == 0)
        words_refuse(words, "timeout: expected a time above 0");
    if (step->kind == SCENARIO_EXEC)
        words_expect(words, "--");
    step->tool.command = read_shell_line(words, step->command);
    if (text_ends_with(step->tool.command, "&"))
        words_refuse(words, "&: background processes are killed when their command exits; use "
                            "`load NAME command`, without &");
}

void reading_member_of(struct reading *reading)
{
    struct scenario_step *step = last_step(reading);
    struct words *words = &reading->words;

    if (words->next + 3 < words->count && strcmp(words->all[words->next + 2], "of") == 0 &&
        words_accept(words, "member")) {
        step->member = (int)words_number(words, SCENARIO_TASKS_MAX);
        words_expect(words, "of");
    }
    step->service = reading_service_name(reading);
}

void reading_exec(struct reading *reading)
{
    last_step(reading)->kind = SCENARIO_EXEC;
    reading_member_of(reading);
    reading_tool(reading, READING_TOOL_MS);
}

void reading_compose(struct reading *reading)
{
    const char *runtime = reading->options.runtime;

    last_step(reading)->kind = SCENARIO_COMPOSE;
    reading->has_compose = true;
    if (!reading->has_command)
        words_refuse(&reading->words, "compose: expected a compose file");
    if (strcmp(runtime, "process") == 0 || strcmp(runtime, "hollow") == 0)
        words_refuse(&reading->words, "compose: needs `runtime runc` or `runtime mixed`, not %s",
                     runtime);
    reading_tool(reading, COMPOSE_MS);
}

void reading_terraform(struct reading *reading)
{
    last_step(reading)->kind = SCENARIO_COMPOSE;
    reading->has_compose = true;
    if (!reading->has_command)
        words_refuse(&reading->words, "terraform: expected the directory of a stack");
    if (!reading->lab_is_running && !scenario_is_terraform(&reading->scenario->steps[0]))
        words_refuse(&reading->words, "terraform: must be the first statement after the layout");
    reading_tool(reading, TERRAFORM_MS);
}
