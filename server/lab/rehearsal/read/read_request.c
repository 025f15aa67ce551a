/*
 * Parses what a load sends: the method, headers and body for HTTP, or the bytes for TCP.
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/rehearsal/read/reading.h"

#define BLANKS   " \t\r"
#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* ---- quoted strings */

static bool has_strings(const char *statement)
{
    const char *keyword = statement + strspn(statement, BLANKS);

    return text_starts_with(keyword, "load") || text_starts_with(keyword, "expect") ||
           text_starts_with(keyword, "wait") || text_starts_with(keyword, "run");
}

static size_t word_length(const char *word)
{
    const char *at = word;

    if (*word == '"' || *word == '\'')
        for (at++; *at && *at != '\n' && *at != *word; at++)
            at += *word == '"' && *at == '\\' && (at[1] == '"' || at[1] == '\\');
    return (size_t)(at - word) + strcspn(at, BLANKS "#;\n");
}

size_t reading_statement_length(const char *statement)
{
    size_t len = 0;

    if (!has_strings(statement))
        return strcspn(statement, "#;\n");
    while (statement[len] && !strchr("#;\n", statement[len])) {
        len += word_length(statement + len);
        len += strspn(statement + len, BLANKS);
    }
    return len;
}

void reading_split(struct words *words, char *statement)
{
    char *end = statement + strlen(statement);

    if (!has_strings(statement)) {
        words_split(words, statement);
        return;
    }
    words_split(words, end);
    for (char *at = statement; at < end; at += strlen(at) + 1) {
        at[word_length(at)] = '\0';
        if (*at)
            words_add(words, at);
    }
}

void reading_string(struct words *words, struct buffer *out)
{
    const char *word = words_next(words, "a word or a quoted string");
    json_t *string = json_loads(word, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    size_t len = strlen(word);

    buffer_clear(out);
    if (json_is_string(string))
        buffer_append(out, json_string_value(string), json_string_length(string));
    else if (*word == '\'' && strchr(word + 1, '\'') == word + len - 1)
        buffer_append(out, word + 1, len - 2);
    else if (*word != '\'' && *word != '"')
        buffer_append_text(out, word);
    else
        words_refuse(words, "%s: expected 'text', or \"text\" with the escapes of JSON", word);
    json_decref(string);
}

/* ---- options */

static void read_method(struct words *words, struct load_request *out)
{
    const char *method = words_next(words, "a method, such as POST");

    if (method[strspn(method, CAPITALS)] || strlen(method) >= sizeof out->method)
        words_refuse(words, "%s: expected a method, such as POST", method);
    snprintf(out->method, sizeof out->method, "%s", method);
}

static bool is_header(const char *line, const char *name)
{
    return strncasecmp(line, name, strlen(name)) == 0 && line[strlen(name)] == ':';
}

static void read_host(const char *value, struct load_request *out)
{
    value += strspn(value, BLANKS);
    snprintf(out->host, sizeof out->host, "%.*s", (int)strcspn(value, BLANKS ":"), value);
    out->has_host = true;
}

static void read_header(struct words *words, struct load_request *out)
{
    scope(buffer_fini) struct buffer header = {0};
    const char *line;
    size_t name_len;

    reading_string(words, &header);
    line = buffer_text(&header);
    name_len = strcspn(line, ": \t");
    if (name_len == 0 || line[name_len] != ':' || strcspn(line, "\r\n") != header.len)
        words_refuse(words, "header: expected 'Name: value', on one line");
    if (is_header(line, "Content-Length") || is_header(line, "Transfer-Encoding") ||
        is_header(line, "Connection"))
        words_refuse(words, "header: the load controls %.*s; remove it", (int)name_len, line);
    if (is_header(line, "Host"))
        read_host(line + strlen("Host:"), out);
    buffer_append_format(&out->headers, "%s\r\n", line);
}

static struct load_request *request_of(struct load_plan *plan)
{
    if (!plan->request)
        plan->request = mem_new(struct load_request);
    return plan->request;
}

bool reading_request_option(struct words *words, struct load_plan *plan)
{
    bool is_tcp = load_is_tcp(plan->request);

    if (!plan->request && load_path_count(plan) == 0 && words_accept(words, "tcp"))
        request_of(plan)->is_tcp = true;
    else if (words_accept(words, is_tcp ? "send" : "body"))
        reading_string(words, &request_of(plan)->body);
    else if (is_tcp && words_accept(words, "expect"))
        reading_string(words, &request_of(plan)->expected);
    else if (!is_tcp && words_accept(words, "method"))
        read_method(words, request_of(plan));
    else if (!is_tcp && words_accept(words, "header"))
        read_header(words, request_of(plan));
    else
        return false;
    if (plan->request->headers.len + plan->request->body.len > LOAD_REQUEST_BYTES_MAX)
        words_refuse(words, "load: a request must have at most %d bytes; use `load NAME command`",
                     LOAD_REQUEST_BYTES_MAX);
    return true;
}
