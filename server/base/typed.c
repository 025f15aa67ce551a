#include "server/base/typed.h"

#include <string.h>

#include "server/base/bom.h"
#include "server/base/text.h"

size_t typed_space(const char *text)
{
    if (text_starts_with(text, "\u00a0"))
        return strlen("\u00a0");
    if (text_starts_with(text, "\u202f"))
        return strlen("\u202f");
    return *text && strchr(" \t\n\v\f\r", *text) ? 1 : 0;
}

char *typed_trim(char *text)
{
    char *end;

    while (typed_space(text) > 0)
        text += typed_space(text);
    for (char *at = end = text; *at;)
        if (typed_space(at) > 0)
            at += typed_space(at);
        else
            end = ++at;
    *end = '\0';
    return text;
}

static bool is_quote(char c)
{
    return c == '"' || c == '\'';
}

char *typed_value(char *text, const char *marks)
{
    char *value = typed_trim(text);
    char *end = is_quote(*value) ? strchr(value + 1, *value) : NULL;

    if (end && strchr(marks, *typed_trim(end + 1))) { /* Also matches the end of the text. */
        *end = '\0';
        return value + 1;
    }
    for (char *word = end = value; *end && (end != word || !strchr(marks, *end)); end++)
        if (typed_space(end) > 0)
            word = end + typed_space(end);
    *end = '\0';
    return typed_trim(value);
}

/* Return whether `mark` is next to whitespace, as it is not in a URL or a path. */
static bool has_mark(const char *value, const char *mark)
{
    for (const char *at = value; *at; at++)
        if ((typed_space(at) > 0 && text_starts_with(at + typed_space(at), mark)) ||
            (text_starts_with(at, mark) && typed_space(at + strlen(mark)) > 0))
            return true;
    return false;
}

const char *typed_check_comment(const char *value, bool is_command)
{
    if (has_mark(value, "//") ||
        (!is_command && (has_mark(value, ";") || text_ends_with(value, "*/"))))
        return "start a comment after a value with #, or put the whole value in quotes";
    if (has_mark(value, "#"))
        return "put a space before the # of a comment, or put the whole value in quotes";
    if (!is_command && text_ends_with(value, ";"))
        return "remove the ; at the end of the line, or put the whole value in quotes";
    return NULL;
}

bool typed_starts_with_curly_quote(const char *text)
{
    static const char *const quotes[] = {"\u2018", "\u2019", "\u201a",
                                         "\u201c", "\u201d", "\u201e"};

    for (size_t i = 0; i < sizeof quotes / sizeof *quotes; i++)
        if (text_starts_with(text, quotes[i]))
            return true;
    return false;
}

const char *typed_check_quotes(const char *value)
{
    while (typed_space(value) > 0)
        value += typed_space(value);
    if (typed_starts_with_curly_quote(value))
        return "the line contains curly quotes; use straight ones (\" or ')";
    if (is_quote(*value) && !strchr(value + 1, *value))
        return "the value lacks its closing quote";
    return NULL;
}

const char *typed_check_visible(const char *line)
{
    if (strstr(line, "\u200b"))
        return "the line contains a zero-width space (U+200B); retype the line";
    if (strstr(line, BOM_UTF8))
        return "the line contains an invisible byte order mark (U+FEFF); retype the line";
    if (strchr(line, '\033'))
        return "the line contains a terminal escape sequence; retype the line";
    return NULL;
}
