/*
 * Parses the command after `runs`. It is a shell command line, so it is not split into words, and
 * `;` or `#` ends it only where the shell would end the command.
 */
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/base/utf8.h"
#include "server/lab/rehearsal/read/reading.h"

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

static struct shell_line scan(const char *text)
{
    struct shell_line line = {0};
    char quote = '\0';

    for (const char *at = text; !is_line_end(*at); at++) {
        char before = at > text ? at[-1] : ' ';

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

const char *reading_find_command(const char *statement, size_t *out_len)
{
    const char *at = statement + strspn(statement, BLANKS);
    bool is_name = true; /* The next word is a name, which could itself be `runs`. */

    if (!is_word(at, "service") && !is_word(at, "deploy"))
        return NULL;
    for (bool is_after_runs = false;;) {
        at += strcspn(at, BLANKS "#;\n");
        at += strspn(at, BLANKS);
        if (!*at || strchr("#;\n", *at))
            return NULL;
        if (is_after_runs)
            break;
        is_after_runs = !is_name && is_word(at, "runs");
        is_name = !is_name && (is_word(at, "calls") || is_word(at, "from"));
    }
    *out_len = scan(at).len;
    return at;
}

void reading_command(struct words *words, struct scenario_program *out)
{
    const char *command = words_next(words, "a command");
    const struct shell_line line = scan(command);

    if (line.problem)
        words_refuse(words, "runs: %s", line.problem);
    if (command[utf8_length(command)])
        words_refuse(words, "runs: the command is not UTF-8");
    out->source = SCENARIO_COMMAND;
    out->text = mem_string(command);
    out->is_compound = line.is_compound;
}
