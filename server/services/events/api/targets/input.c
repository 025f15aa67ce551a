#include "server/services/events/api/targets/input.h"

#include <string.h>

#include "proto/codec/json.h"
#include "server/base/mem.h"
#include "server/base/timestamp.h"
#include "server/services/events/api/json/document.h"
#include "server/services/events/api/names.h"

enum syntax {
    IN_PLAIN_TEXT, /* The template is not JSON. */
    IN_JSON,
    IN_JSON_STRING,
};

static void put_value(const json_t *value, enum syntax syntax, struct buffer *out)
{
    scope(buffer_fini) struct buffer printed = {0}, quoted = {0};
    const char *text = json_string_value(value);

    if (syntax == IN_JSON) {
        document_print(value, out);
        return;
    }
    if (!text) {
        document_print(value, &printed);
        text = buffer_text(&printed);
    }
    if (syntax == IN_PLAIN_TEXT) {
        buffer_append_text(out, text);
        return;
    }
    json_print_text(text, &quoted);
    buffer_append(out, quoted.base + 1, quoted.len - 2);
}

/* Replace each <name> that names a variable with its value. Other angle brackets are unchanged. */
static void fill(const char *template, enum syntax syntax, const json_t *variables,
                 struct buffer *out)
{
    for (const char *at = template; *at && out->len <= EVENTS_EVENT_BYTES; at++) {
        size_t len = *at == '<' ? strcspn(at + 1, "<>") : 0;
        const json_t *value =
            len > 0 && at[1 + len] == '>' ? json_object_getn(variables, at + 1, len) : NULL;

        if (value) {
            put_value(value, syntax, out);
            at += len + 1;
            continue;
        }
        if (*at == '"' && syntax != IN_PLAIN_TEXT)
            syntax = syntax == IN_JSON ? IN_JSON_STRING : IN_JSON;
        else if (*at == '\\' && at[1] && syntax == IN_JSON_STRING)
            buffer_append(out, at++, 1);
        buffer_append(out, at, 1);
    }
}

/* Takes ownership of `value`. A path that selects nothing gives an empty string. */
static void set_variable(json_t *variables, const char *name, json_t *value)
{
    json_object_set_new(variables, text_or(name, ""), value ? value : json_string(""));
}

static void transform(const State__TargetBacklog *backlog, const State__Invocation *invocation,
                      json_t *event, struct buffer *out)
{
    const Events__InputTransformer *transformer = backlog->target->input_transformer;
    const char *template = text_or(transformer->input_template, "");
    char first = template[strspn(template, " \t\r\n")];
    scope(document_free) json_t *variables = json_object();
    scope(buffer_fini) struct buffer time = {0};
    json_t *envelope = json_copy(event);

    for (size_t i = 0; i < transformer->n_input_paths_map; i++)
        set_variable(variables, transformer->input_paths_map[i]->key,
                     json_path_find(event, transformer->input_paths_map[i]->value));
    json_object_del(envelope, "detail");
    timestamp_print((int64_t)invocation->created_ms, &time);
    set_variable(variables, "aws.events.rule-arn", json_string(backlog->source_arn));
    set_variable(variables, "aws.events.rule-name", json_string(source_name(backlog->source_arn)));
    set_variable(variables, "aws.events.event", envelope);
    set_variable(variables, "aws.events.event.json", json_incref(event));
    set_variable(variables, "aws.events.event.ingestion-time", json_string(buffer_text(&time)));
    fill(template, first && strchr("{[\"", first) ? IN_JSON : IN_PLAIN_TEXT, variables, out);
}

/* A schedule's Input may use variables that describe the run. */
static void fill_context(const State__TargetBacklog *backlog, const State__Invocation *invocation,
                         const json_t *event, struct buffer *out)
{
    scope(document_free) json_t *variables = json_object();

    set_variable(variables, "aws.scheduler.schedule-arn", json_string(backlog->source_arn));
    set_variable(variables, "aws.scheduler.scheduled-time", json_path_find(event, "$.time"));
    set_variable(variables, "aws.scheduler.execution-id", json_path_find(event, "$.id"));
    set_variable(variables, "aws.scheduler.attempt-number", json_integer(invocation->attempts + 1));
    fill(backlog->target->input, IN_PLAIN_TEXT, variables, out);
}

static void select_part(const json_t *event, const char *path, struct buffer *out)
{
    scope(document_free) json_t *part = json_path_find(event, path);

    if (part)
        document_print(part, out);
    else
        buffer_append_text(out, "{}");
}

int target_input(const State__TargetBacklog *backlog, const State__Invocation *invocation,
                 char **out)
{
    const Events__Target *target = backlog->target;
    const char *input = text_or(target->input, NULL), *path = text_or(target->input_path, NULL);
    scope(document_free) json_t *event = NULL;
    scope(buffer_fini) struct buffer text = {0};

    if (!input && !path && !target->input_transformer)
        return 0;
    if (input && !source_is_schedule(backlog->source_arn)) {
        *out = mem_string(input);
        return 0;
    }
    event = document_parse(invocation->event);
    if (input)
        fill_context(backlog, invocation, event, &text);
    else if (path)
        select_part(event, path, &text);
    else
        transform(backlog, invocation, event, &text);
    if (text.len > EVENTS_EVENT_BYTES)
        return INPUT_TOO_LARGE;
    *out = mem_string(buffer_text(&text));
    return 0;
}
