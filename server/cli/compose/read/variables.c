#include "server/cli/compose/read/variables.h"

#include <ctype.h>

#include "server/base/bom.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/typed.h"
#include "server/base/utf8.h"
#include "storage/files/file.h"

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

enum { NESTING_MAX = 16, FILE_BYTES_MAX = 1 << 20, VARIABLE_BYTES = 64 };

const char *variable_get(struct project *project, const json_t *more, const char *name)
{
    const json_t *value = json_object_get(project->variables, name);
    const char *text = json_string_value(value ? value : json_object_get(more, name));

    if (!text || !project_expand(project, NULL, strlen(text)))
        return NULL;
    if (text[utf8_length(text)])
        return project_error(project, NULL, "the variable %s must be UTF-8", name);
    return text;
}

/* ---- interpolation */

struct interpolation {
    struct project *project;
    const char *origin;
    const json_t *more;
    struct buffer out;
};

static void interpolate(struct interpolation *in, const char *text, int depth);

static int name_length(const char *text)
{
    return isdigit((unsigned char)*text) ? 0 : (int)strspn(text, NAME_CHARS);
}

static const char *closing_brace(const char *text)
{
    for (int depth = 0; *text; text++) {
        depth += (*text == '{') - (*text == '}');
        if (depth == 0)
            return text;
    }
    return NULL;
}

/* `expression` is NAME, optionally followed by an operator and its operand. */
static void substitute(struct interpolation *in, const char *expression, int depth)
{
    const char *name = pool_format(in->project, "%.*s", name_length(expression), expression);
    const char *value = variable_get(in->project, in->more, name);
    const bool has_colon = expression[strlen(name)] == ':';
    const char *sign = expression + strlen(name) + has_colon;
    const bool is_set = value && (*value || !has_colon);

    if (!*name || (*sign ? !strchr("-+?", *sign) : has_colon))
        project_error(in->project, in->origin, "${%.80s} is invalid: write $$ for a literal $",
                      expression);
    else if (*sign == (is_set ? '+' : '-'))
        interpolate(in, sign + 1, depth + 1);
    else if (is_set)
        buffer_append_text(&in->out, value);
    else if (*sign == '?')
        project_error(in->project, in->origin, "the variable %s must be set: %s", name, sign + 1);
    else if (!*sign)
        project_warn(in->project, in->origin, "the variable %s is not set, and counts as empty",
                     name);
}

static void interpolate(struct interpolation *in, const char *text, int depth)
{
    for (const char *dollar; (dollar = strchr(text, '$'));) {
        const bool is_braced = dollar[1] == '{';
        const char *start = dollar + 1 + is_braced;
        const char *end = is_braced ? closing_brace(dollar + 1) : start + name_length(start);

        if (!end || depth > NESTING_MAX) {
            project_error(in->project, in->origin,
                          end ? "variables are nested too deeply"
                              : "${ is not closed: write $$ for a literal $");
            return;
        }
        buffer_append(&in->out, text, (size_t)(dollar - text));
        if (is_braced || end > start) {
            substitute(in, pool_format(in->project, "%.*s", (int)(end - start), start), depth);
            text = end + is_braced;
        } else {
            buffer_append_text(&in->out, "$");
            text = start + (*start == '$');
        }
    }
    buffer_append_text(&in->out, text);
}

const char *variables_interpolate(struct project *project, const char *origin, const json_t *more,
                                  const char *text)
{
    struct interpolation in = {project, origin, more, {0}};

    interpolate(&in, text, 0);
    text = pool_format(project, "%s", buffer_text(&in.out));
    buffer_fini(&in.out);
    return text;
}

/* ---- environment files */

/* Skip whitespace within the line. */
static const char *skip_blanks(const char *at)
{
    while (*at != '\n' && typed_space(at) > 0)
        at += typed_space(at);
    return at;
}

static const char *skip_spaces(const char *at)
{
    while (typed_space(at) > 0)
        at += typed_space(at);
    return at;
}

/* As in Docker, a name may have the letters of any script. UTF-8 has spaces, punctuation and
 * invisible characters in the sequences that start with the excluded bytes. */
static const char *skip_name(const char *at)
{
    while (*at && !strchr("\xc2\xe2\xef", *at) &&
           ((unsigned char)*at >= 0x80 || strchr(NAME_CHARS ".-[]", *at)))
        at++;
    return at;
}

/* Append the value that starts with the quote at `at`. Return what follows it, or NULL. */
static const char *read_quoted(const char *at, struct buffer *out)
{
    static const char letters[] = "abfnrtv\\", codes[] = "\a\b\f\n\r\t\v\\";
    const char quote = *at++;

    for (; *at && *at != quote; at++) {
        if (*at != '\\' || !at[1] || *++at == quote)
            buffer_append(out, at, 1);
        else if (quote == '"' && *at == '$')
            buffer_append_text(out, "$$");
        else if (quote == '"' && strchr(letters, *at))
            buffer_append(out, &codes[strchr(letters, *at) - letters], 1);
        else
            buffer_append(out, at - 1, 2);
    }
    return *at ? at + 1 : NULL;
}

static const char *read_unquoted(const char *at, struct buffer *out)
{
    size_t line_len = strcspn(at, "\n");
    const char *comment = memmem(at, line_len, " #", 2);
    scope(text_free) char *value =
        mem_format("%.*s", (int)(comment ? (size_t)(comment - at) : line_len), at);

    buffer_append_text(out, typed_trim(value));
    return at + line_len;
}

/* Read one NAME=VALUE. Return what follows it, or NULL after an error. */
static const char *read_assignment(struct project *project, const char *origin, const char *at,
                                   bool is_raw, json_t *out)
{
    scope(buffer_fini) struct buffer value = {0};
    const char *name, *end;

    if (text_starts_with(at, "export") &&
        skip_blanks(at + strlen("export")) > at + strlen("export"))
        at = skip_blanks(at + strlen("export"));
    name = pool_format(project, "%.*s", (int)(skip_name(at) - at), at);
    at = skip_blanks(at + strlen(name));
    if (!*at || *at == '\n') {
        set_text(out, name, variable_get(project, NULL, name));
        return at;
    }
    if (!*name || !strchr("=:", *at++))
        return project_error(project, origin,
                             "expected NAME=VALUE, with a name of letters, digits and _");
    if (is_raw) {
        json_object_set_new(out, name, json_stringn(at, strcspn(at, "\n")));
        return strchrnul(at, '\n');
    }
    at = skip_blanks(at);
    end = *at == '"' || *at == '\'' ? read_quoted(at, &value) : read_unquoted(at, &value);
    if (!end)
        return project_error(project, origin, "the value of %s lacks its closing quote", name);
    set_text(out, name,
             *at == '\'' ? buffer_text(&value)
                         : variables_interpolate(project, origin, out, buffer_text(&value)));
    return end;
}

void variables_parse(struct project *project, const char *path, const char *text, bool is_raw,
                     json_t *out)
{
    scope(buffer_fini) struct buffer lines = {0};
    const char *at, *counted;
    size_t line = 1;

    for (at = text + bom_length(text); *at; at++)
        if (!text_starts_with(at, "\r\n"))
            buffer_append(&lines, *at == '\r' ? "\n" : at, 1);
    at = counted = buffer_text(&lines);
    while (at && *(at = skip_spaces(at)) && project_expand(project, path, VARIABLE_BYTES)) {
        while (counted < at)
            line += *counted++ == '\n';
        at = *at == '#' ? strchr(at, '\n')
                        : read_assignment(project, pool_format(project, "%s:%zu", path, line), at,
                                          is_raw, out);
    }
}

static size_t line_at(const char *text, size_t offset)
{
    size_t line = 1;

    for (size_t i = 0; i < offset; i++)
        line += text[i] == '\n';
    return line;
}

void variables_read(struct project *project, const char *origin, const char *path, bool is_raw,
                    json_t *out)
{
    scope(buffer_fini) struct buffer text = {0};
    int r = project_expand(project, origin, 0) ? file_read(path, FILE_BYTES_MAX, &text) : 0;
    const char *error = r < 0 ? strerror(-r) : bom_check(buffer_bytes(&text));

    if (error)
        project_error(project, origin, "cannot read %s: %s", path, error);
    else if (utf8_length(buffer_text(&text)) != text.len)
        project_error(project, origin, "%s must be saved as UTF-8: see line %zu", path,
                      line_at(buffer_text(&text), utf8_length(buffer_text(&text))));
    else if (project_expand(project, origin, text.len))
        variables_parse(project, path, buffer_text(&text), is_raw, out);
}
