/*
 * Walks template and request side by side, segment by segment.
 */
#include "proto/wire/rest.h"

#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/codec/reader.h"
#include "proto/wire/form.h"
#include "proto/wire/xml_parse.h"
#include "server/base/mem.h"

SCOPED(json_t *, json_decref);

struct rest {
    struct reader reader;
    ProtobufCMessage *message;
};

static struct bytes between(const char *from, const char *to)
{
    return (struct bytes){from, (size_t)(to - from)};
}

static const char *end_of(struct bytes text)
{
    return (const char *)text.base + text.len;
}

/* Return the string up to the first of these characters, or to its end. */
static struct bytes until(const char *text, const char *ends)
{
    return (struct bytes){text, strcspn(text, ends)};
}

/* Copy the bytes into a string. The caller frees the result. */
static char *text_of(struct bytes part)
{
    char *text = strndup(part.base, part.len);

    mem_must_have(text);
    return text;
}

static bool is_label(struct bytes part)
{
    return part.len > 2 && *(const char *)part.base == '{' && end_of(part)[-1] == '}';
}

static bool is_greedy(struct bytes part)
{
    return is_label(part) && end_of(part)[-2] == '+';
}

/* ---- paths */

/* Consume one segment of the template and of the path. *out_label is the template's label, or empty
 * if the segment is a literal. Returns false if the segments differ or a path has ended. */
static bool next_segment(const char **template, const char **path, struct bytes *out_label,
                         struct bytes *out_value)
{
    struct bytes part, value;

    if (**template != '/' || **path != '/')
        return false;
    part = until(*template + 1, "/?\n");
    value = until(*path + 1, is_greedy(part) ? "?" : "/?");
    *template = end_of(part);
    *path = end_of(value);
    *out_label = is_label(part) ? part : (struct bytes){0};
    *out_value = value;
    return is_label(part) ? value.len > 0
                          : part.len == value.len && memcmp(part.base, value.base, part.len) == 0;
}

/* Advance the template past its method. Returns false if it has another method. */
static bool accept_method(const char **template, const char *method)
{
    size_t len = strlen(method);

    if (strncmp(*template, method, len) != 0 || (*template)[len] != ' ')
        return false;
    *template += len + 1;
    return true;
}

static bool ends(const char *text, const char *terminators)
{
    return !*text || strchr(terminators, *text);
}

bool rest_matches(const char *template, const char *method, const char *uri)
{
    struct bytes label, value;

    if (!accept_method(&template, method))
        return false;
    while (next_segment(&template, &uri, &label, &value))
        if (ends(template + (*template == '/'), "?\n") && ends(uri, "?"))
            return true;
    return false;
}

/* ---- members */

static bool put_item(struct rest *rest, const ProtobufCFieldDescriptor *field, const char *text,
                     const struct place *place)
{
    size_t *count = &message_member(rest->message, size_t, field->quantifier_offset);
    char **items = &message_member(rest->message, char *, field->offset);
    size_t size = message_value_size(field->type);
    struct place element = {.parent = place, .index = *count};

    *items = mem_resize(*items, *count + 1, size);
    if (!reader_put_text(&rest->reader, field, text, &element, *items + *count * size))
        return false;
    *count += 1;
    return true;
}

static bool put_member(struct rest *rest, const ProtobufCFieldDescriptor *field, const char *text,
                       const struct place *place)
{
    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return put_item(rest, field, text, place);
    if (message_has(rest->message, field))
        return reader_refuse_type(&rest->reader, "one value", place);
    if (!reader_put_text(&rest->reader, field, text, place,
                         &message_member(rest->message, char, field->offset)))
        return false;
    if (field->quantifier_offset)
        message_member(rest->message, protobuf_c_boolean, field->quantifier_offset) = true;
    return true;
}

static const struct place root_place;

/* Handle a parameter or header that maps to no field. */
static bool skip_unknown_member(struct rest *rest, const char *name, const char *text)
{
    const ProtobufCMessageDescriptor *unused;
    scope(json_decref) json_t *value = json_string(text);
    struct place place = {.parent = &root_place, .member = name};

    return reader_skip_unknown(&rest->reader, rest->message->descriptor, value, &place, &unused);
}

/* Store a string in the field named by a label, "{Name}" or "{Name+}". */
static bool put_label(struct rest *rest, struct bytes label, const char *text)
{
    scope(text_free) char *name =
        text_of((struct bytes){(const char *)label.base + 1, label.len - 2 - is_greedy(label)});
    const ProtobufCFieldDescriptor *field = json_name_field(rest->message->descriptor, name);
    struct place place = {.parent = &root_place, .member = name};

    return field ? put_member(rest, field, text, &place) : skip_unknown_member(rest, name, text);
}

/* ---- path, query and headers */

static bool refuse_encoding(struct rest *rest)
{
    return reader_refuse_text(&rest->reader, "The path or query is not valid UTF-8");
}

static bool put_decoded(struct rest *rest, struct bytes label, struct bytes value, bool plus)
{
    scope(text_free) char *text = form_decode(value, plus);

    return text ? put_label(rest, label, text) : refuse_encoding(rest);
}

static bool read_path(struct rest *rest, const char **template, const char **uri)
{
    struct bytes label, value;

    while (next_segment(template, uri, &label, &value))
        if (label.len > 0 && !put_decoded(rest, label, value, false))
            return false;
    return true;
}

/* Return the template's label for a query parameter, or empty bytes if there is none. */
static struct bytes label_of(const char *query, struct bytes name)
{
    for (const char *at = query; *at && *at != '\n'; at++) {
        const char *equals = at + strcspn(at, "=");
        struct bytes label = until(equals + 1, "&\n");

        if ((size_t)(equals - at) == name.len && memcmp(at, name.base, name.len) == 0)
            return label;
        at = end_of(label);
        if (*at != '&')
            break;
    }
    return (struct bytes){0};
}

/* X-Amz-... parameters belong to a presigned URL and are not request members. */
static bool is_signing(struct bytes name)
{
    return name.len > 6 && memcmp(name.base, "X-Amz-", 6) == 0;
}

static bool read_parameter(struct rest *rest, const char *template, struct bytes pair)
{
    const char *equals = memchr(pair.base, '=', pair.len);
    struct bytes name = between(pair.base, equals ? equals : end_of(pair));
    struct bytes value = equals ? between(equals + 1, end_of(pair)) : (struct bytes){"", 0};
    struct bytes label = label_of(template, name);
    scope(text_free) char *unknown = NULL, *text = NULL;

    if (name.len == 0 || is_signing(name))
        return true;
    if (label.len > 0)
        return put_decoded(rest, label, value, true);
    unknown = form_decode(name, true);
    text = form_decode(value, true);
    return unknown && text ? skip_unknown_member(rest, unknown, text) : refuse_encoding(rest);
}

static bool read_query(struct rest *rest, const char *template, const char *query)
{
    while (*query) {
        struct bytes pair = until(query, "&");

        if (!read_parameter(rest, template, pair))
            return false;
        query = end_of(pair) + (*end_of(pair) == '&');
    }
    return true;
}

/* Read the headers that the template lists, one per line after the first. */
static bool read_headers(struct rest *rest, const char *template,
                         const struct http_request *request)
{
    while (*(template += strcspn(template, "\n"))) {
        struct bytes name = until(++template, ":");
        scope(text_free) char *text = text_of(name);
        const char *value = request->header ? request->header(request->context, text, 0) : NULL;

        if (value && !put_label(rest, until(end_of(name) + 2, "\n"), value))
            return false;
    }
    return true;
}

/* Takes ownership of `body`, the message with the members of the request's body. */
static int read_other_members(ProtobufCMessage *body, const char *template,
                              const struct http_request *request, ProtobufCMessage **out,
                              Command__Problem **out_problem)
{
    scope(message_free) ProtobufCMessage *message = body;
    struct rest rest = {.reader = {.request = body->descriptor}, .message = body};
    const char *uri = request->uri, *query;

    template += strcspn(template, "/");
    query = uri + strcspn(uri, "?");
    if (read_path(&rest, &template, &uri) &&
        read_query(&rest, template + strspn(template, "/?"), query + (*query == '?')) &&
        read_headers(&rest, template, request)) {
        *out = steal(message);
        return 0;
    }
    *out_problem = rest.reader.problem;
    return JSON_REFUSED;
}

int rest_parse(const ProtobufCMessageDescriptor *type, const char *template,
               const struct http_request *request, ProtobufCMessage **out,
               Command__Problem **out_problem)
{
    ProtobufCMessage *body;

    if (json_parse(type, request->body, &body, out_problem) != 0)
        return JSON_REFUSED;
    return read_other_members(body, template, request, out, out_problem);
}

int rest_parse_xml(const ProtobufCMessageDescriptor *type, const char *template,
                   const struct http_request *request, ProtobufCMessage **out,
                   Command__Problem **out_problem)
{
    ProtobufCMessage *body;

    if (xml_parse(type, request->body, &body, out_problem) != 0)
        return JSON_REFUSED;
    return read_other_members(body, template, request, out, out_problem);
}
