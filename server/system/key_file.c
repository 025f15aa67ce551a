#include "server/system/key_file.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "server/base/bom.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/typed.h"
#include "storage/files/file.h"

enum { FILE_BYTES_MAX = 16384 };

#define COMMENT_MARKS "#;"

/* ---- lines */

struct key_file {
    const char *path;
    char text[FILE_BYTES_MAX + 2];
    char *rest;    /* What follows the current line. */
    unsigned line; /* The current line's number. */
};

static void key_file_fini(struct key_file *file)
{
    explicit_bzero(file->text, sizeof file->text);
}

static inline void key_file_fini_scoped(struct key_file *file)
{
    key_file_fini(file);
}

static char *load(struct key_file *file)
{
    ssize_t len = file_read_text(file->path, file->text, sizeof file->text);

    file->rest = file->text + bom_length(file->text);
    if (len < 0)
        return mem_format("%s: %s", file->path, strerror((int)-len));
    if (len > FILE_BYTES_MAX)
        return mem_format("%s: the file must have at most %d bytes", file->path, FILE_BYTES_MAX);
    if (strlen(file->text) != (size_t)len || bom_check(text_bytes(file->text)))
        return mem_format("%s: the file is UTF-16 or binary: save it as UTF-8", file->path);
    return NULL;
}

/* Return the next line that is neither empty nor a comment, trimmed, or NULL at the end. */
static char *next_line(struct key_file *file)
{
    while (*file->rest) {
        char *line = file->rest, *end = line + strcspn(line, "\r\n");

        file->rest = end + (text_starts_with(end, "\r\n") ? 2 : *end != '\0');
        file->line++;
        *end = '\0';
        line = typed_trim(line);
        if (*line && !strchr(COMMENT_MARKS, *line))
            return line;
    }
    return NULL;
}

static char *refuse(const struct key_file *file, const char *problem)
{
    return mem_format("%s:%u: %s", file->path, file->line, problem);
}

static const char *check_value(const char *value)
{
    return typed_check_visible(value) ?: typed_check_quotes(value);
}

/* ---- files of one line */

/* Append the line's value to `out`. Return NULL, or a static error message. */
typedef const char *line_parser(char *line, struct buffer *out);

static char *read_only_line(const char *path, const char *what, line_parser *parse,
                            struct buffer *out)
{
    scope(key_file_fini) struct key_file file = {.path = path};
    char *error = load(&file), *line;
    const char *problem;

    if (error)
        return error;
    line = next_line(&file);
    if (!line)
        return mem_format("%s: the file is empty: write %s into it", path, what);
    problem = check_value(line) ?: parse(line, out);
    if (problem)
        return refuse(&file, problem);
    if (next_line(&file))
        return mem_format("%s:%u: the file must have only one line, with %s", path, file.line,
                          what);
    return NULL;
}

static const char *parse_token(char *line, struct buffer *out)
{
    const char *token = typed_value(line, "#"), *end = token;

    while (isgraph((unsigned char)*end))
        end++;
    if (*end || end == token)
        return "the line must be only the token, without spaces";
    buffer_append_text(out, token);
    return NULL;
}

static bool has_comment(const char *text)
{
    for (; *text; text++)
        if (typed_space(text) > 0 && text[typed_space(text)] == '#')
            return true;
    return false;
}

/* A password may contain anything, so what could also be a quote or a comment is not guessed at. */
static const char *parse_login(char *line, struct buffer *out)
{
    char *login = strchr("\"'", *line) ? typed_value(line, "#") : line;
    char *user = login, *password = strchr(login, ':');

    if (!password)
        return "the line must be USER:PASSWORD";
    *password++ = '\0';
    if (login == line) { /* It is not in quotes. */
        user = typed_trim(user);
        password = typed_trim(password);
        if (strpbrk(user, " \t\"") || *user == '\'' || *password == '"' || *password == '\'' ||
            typed_starts_with_curly_quote(password) || has_comment(password))
            return "the line must be only USER:PASSWORD; if its quotes, spaces or # are part of "
                   "the login, put the whole line in quotes";
    }
    buffer_append_format(out, "%s:%s", user, password);
    return NULL;
}

char *key_file_read_token(const char *path, struct buffer *out)
{
    return read_only_line(path, "the token", parse_token, out);
}

char *key_file_read_login(const char *path, struct buffer *out)
{
    return read_only_line(path, "USER:PASSWORD", parse_login, out);
}

/* ---- profiles */

/* `line` starts with the opening bracket. */
static bool is_default_heading(char *line)
{
    line[strcspn(line, "]")] = '\0';
    return strcmp(typed_trim(line + 1), "default") == 0;
}

/* Find out whether the file has the profile "default". Without it, it may have only one. */
static char *find_default(const char *path, bool *out_is_found)
{
    scope(key_file_fini) struct key_file file = {.path = path};
    char *error = load(&file), *line;
    unsigned headings = 0, second_line = 0;

    while (!error && (line = next_line(&file))) {
        if (*line != '[')
            continue;
        *out_is_found |= is_default_heading(line);
        if (++headings == 2)
            second_line = file.line;
    }
    if (headings < 2 || *out_is_found)
        return error;
    file.line = second_line;
    return refuse(&file, "a second profile: name the one to use [default], or remove the others");
}

static const struct key_field *find_field(const struct key_field *fields, const char *name)
{
    while (fields->name && strcasecmp(fields->name, name) != 0)
        fields++;
    return fields->name ? fields : NULL;
}

static char *refuse_name(const struct key_file *file, const struct key_field *fields)
{
    scope(buffer_fini) struct buffer problem = {0};

    buffer_append_text(&problem, "the line must be `NAME = VALUE`, with one of the names");
    for (const struct key_field *field = fields; field->name; field++)
        buffer_append_format(&problem, "%s %s", field == fields ? "" : ",", field->name);
    return refuse(file, buffer_text(&problem));
}

static char *set_field(const struct key_file *file, const struct key_field *field, char *text)
{
    const char *problem = check_value(text), *value = typed_value(text, COMMENT_MARKS);

    if (problem)
        return refuse(file, problem);
    if (field->only && strcmp(value, field->only) != 0)
        return mem_format("%s:%u: the option %s must be %s, or be omitted", file->path, file->line,
                          field->name, field->only);
    if (!*value)
        return mem_format("%s:%u: %s has no value; quote one that starts with # or ;", file->path,
                          file->line, field->name);
    if (*field->out && strcmp(*field->out, value) != 0)
        return mem_format("%s:%u: %s is set twice: remove one of the lines", file->path, file->line,
                          field->name);
    if (!*field->out)
        *field->out = mem_string(value);
    return NULL;
}

static char *parse_setting(const struct key_file *file, const struct key_field *fields, char *line,
                           bool is_used)
{
    char *value = line;
    const char *name = typed_trim(strsep(&value, "=:"));
    const struct key_field *field = value ? find_field(fields, name) : NULL;

    if (!is_used && field && field->only)
        return refuse(file, "only the profile [default] is used: move this option there");
    if (!is_used || strcmp(name, "output") == 0) /* `aws configure` writes that for its own use. */
        return NULL;
    return field ? set_field(file, field, value) : refuse_name(file, fields);
}

char *key_file_read_profile(const char *path, const struct key_field *fields)
{
    scope(key_file_fini) struct key_file file = {.path = path};
    bool has_default = false, is_used = true;
    char *error = find_default(path, &has_default) ?: load(&file), *line;

    while (!error && (line = next_line(&file)))
        if (*line == '[')
            is_used = !has_default || is_default_heading(line);
        else
            error = parse_setting(&file, fields, line, is_used);
    for (; !error && fields->name; fields++)
        if (fields->is_required && !*fields->out)
            error = mem_format("%s: %s must have the line `%s = ...`", path,
                               has_default ? "the profile [default]" : "the file", fields->name);
    return error;
}
