/*
 * Re-encodes a JSON request as clients of the other protocols would send it, and checks that it
 * parses to the same message.
 */
#pragma once

#include <check.h>
#include <ctype.h>
#include <endian.h>
#include <jansson.h>
#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/codec/printed.h"
#include "proto/codec/problem.h"
#include "proto/ecs.pb-c.h"
#include "proto/wire/cbor.h"
#include "proto/wire/form.h"
#include "proto/wire/rest.h"

/* ---- CBOR as an SDK sends it, with indefinite lengths */

static inline void cbor_of_json(const json_t *json, struct buffer *out)
{
    double real = json_number_value(json);
    uint64_t bits;
    const char *key;
    json_t *value;
    size_t i;

    switch (json_typeof(json)) {
    case JSON_OBJECT:
        buffer_append(out, "\xbf", 1);
        json_object_foreach((json_t *)(uintptr_t)json, key, value)
        {
            cbor_print_text(key, out);
            cbor_of_json(value, out);
        }
        buffer_append(out, "\xff", 1);
        return;
    case JSON_ARRAY:
        buffer_append(out, "\x9f", 1);
        json_array_foreach(json, i, value) cbor_of_json(value, out);
        buffer_append(out, "\xff", 1);
        return;
    case JSON_STRING:
        cbor_print_text(json_string_value(json), out);
        return;
    case JSON_INTEGER:
        bits = (uint64_t)json_integer_value(json);
        buffer_append(out, json_integer_value(json) < 0 ? "\x3b" : "\x1b", 1);
        bits = htobe64(json_integer_value(json) < 0 ? ~bits : bits);
        buffer_append(out, &bits, sizeof bits);
        return;
    case JSON_REAL:
        memcpy(&bits, &real, sizeof bits);
        bits = htobe64(bits);
        buffer_append(out, "\xfb", 1);
        buffer_append(out, &bits, sizeof bits);
        return;
    case JSON_TRUE:
    case JSON_FALSE:
        buffer_append(out, json_is_true(json) ? "\xf5" : "\xf4", 1);
        return;
    case JSON_NULL:
        buffer_append(out, "\xf6", 1);
        return;
    }
}

/* ---- forms */

static inline void form_encode(const char *text, struct buffer *out)
{
    for (; *text; text++)
        if (isalnum((unsigned char)*text))
            buffer_append(out, text, 1);
        else
            buffer_append_format(out, "%%%02X", (unsigned char)*text);
}

static inline void form_of_value(const char *name, const json_t *json, struct buffer *out)
{
    char *text = json_is_string(json) ? mem_string(json_string_value(json))
                                      : json_dumps(json, JSON_ENCODE_ANY | JSON_REAL_PRECISION(17));

    buffer_append_format(out, "%s=", name);
    form_encode(text, out);
    buffer_append_text(out, "&");
    free(text);
}

static inline bool form_of_map(const char *name, json_t *json, bool is_flat, struct buffer *out)
{
    const char *within = is_flat ? "" : "entry.";
    size_t index = 0;
    const char *key;
    json_t *value;

    json_object_foreach(json, key, value)
    {
        if (json_is_null(value))
            continue;
        buffer_append_format(out, "%s.%s%zu.key=", name, within, ++index);
        form_encode(key, out);
        buffer_append_format(out, "&%s.%s%zu.value=", name, within, index);
        form_encode(json_string_value(value), out);
        buffer_append_text(out, "&");
    }
    return index > 0;
}

static inline bool form_of_message(const ProtobufCMessageDescriptor *type, const char *name,
                                   json_t *json, bool is_flat, struct buffer *out);

static inline bool form_of_attributes(const char *name, json_t *json, bool is_flat,
                                      struct buffer *out)
{
    size_t index = 0;
    const char *key;
    json_t *value;

    json_object_foreach(json, key, value)
    {
        scope(text_free) char *inner = mem_format("%s.%zu.Value", name, ++index);

        buffer_append_format(out, "%s.%zu.Name=", name, index);
        form_encode(key, out);
        buffer_append_text(out, "&");
        if (!form_of_message(&sqs__message_attribute_value__descriptor, inner, value, is_flat, out))
            return false;
    }
    return index > 0;
}

/* Return false if a form cannot express the value, such as an empty structure. */
static inline bool form_of_field(const ProtobufCFieldDescriptor *field, const char *name,
                                 json_t *json, bool is_flat, struct buffer *out)
{
    bool is_encoded = true;
    json_t *value;
    size_t i;

    if (json_is_object(json) && field && field->descriptor == &ecs__map_entry__descriptor)
        return form_of_map(name, json, is_flat, out);
    if (json_is_object(json) && field && field->descriptor == &sqs__message_attribute__descriptor)
        return form_of_attributes(name, json, is_flat, out);
    if (field && field_is_keyed(field)) /* Only used by APIs without forms. */
        return false;
    if (json_is_object(json))
        return form_of_message(field ? field->descriptor : NULL, name, json, is_flat, out);
    if (!json_is_array(json)) {
        form_of_value(name, json, out);
        return true;
    }
    if (json_array_size(json) == 0)
        buffer_append_format(out, "%s=&", name);
    json_array_foreach(json, i, value)
    {
        char *item = mem_format(is_flat ? "%s.%zu" : "%s.member.%zu", name, i + 1);

        is_encoded = is_encoded && form_of_field(field, item, value, is_flat, out);
        free(item);
    }
    return is_encoded;
}

static inline bool form_of_message(const ProtobufCMessageDescriptor *type, const char *name,
                                   json_t *json, bool is_flat, struct buffer *out)
{
    size_t count = 0;
    const char *key;
    json_t *value;

    json_object_foreach(json, key, value)
    {
        char *member = *name ? mem_format("%s.%s", name, key) : mem_string(key);
        const ProtobufCFieldDescriptor *field = type ? json_name_field(type, key) : NULL;
        bool is_encoded = json_is_null(value) || form_of_field(field, member, value, is_flat, out);

        free(member);
        if (!is_encoded)
            return false;
        count += !json_is_null(value);
    }
    return count > 0 || !*name;
}

/* ---- REST-JSON, with all scalar members in the query string */

static inline void rest_of_json(json_t *json, struct buffer *template, struct buffer *uri,
                                struct buffer *body)
{
    json_t *rest = json_object(), *value;
    const char *key;
    char *text;

    buffer_append_text(template, "POST /?");
    buffer_append_text(uri, "/?");
    json_object_foreach(json, key, value)
    {
        if (json_is_object(value) || json_is_array(value) || json_is_null(value)) {
            json_object_set(rest, key, value);
            continue;
        }
        buffer_append_format(template, "%s={%s}&", key, key);
        form_of_value(key, value, uri);
    }
    text = json_dumps(rest, JSON_COMPACT);
    buffer_append_text(body, text);
    free(text);
    json_decref(rest);
}

/* ---- comparing the parsed messages */

/* Append the message as JSON, or the reason why it was refused. */
static inline void format_parse_result(int r, ProtobufCMessage *message, Command__Problem *problem,
                                       struct buffer *out)
{
    if (r == 0)
        json_print(message, out);
    else
        buffer_append_text(out, problem->text);
    message_free(message);
    problem_free(problem);
}

static inline void check_same(const char *codec, struct buffer *found, struct buffer *expected)
{
    ck_assert_msg(strcmp(buffer_text(found), buffer_text(expected)) == 0, "%s: %s\nin JSON: %s",
                  codec, buffer_text(found), buffer_text(expected));
}

static inline struct bytes bytes_in(const struct buffer *buffer)
{
    return (struct bytes){buffer->base, buffer->len};
}

static inline void check_in_cbor(const ProtobufCMessageDescriptor *type, const json_t *json,
                                 struct buffer *expected)
{
    scope(buffer_fini) struct buffer cbor = {0}, found = {0};
    ProtobufCMessage *message = NULL;
    Command__Problem *problem = NULL;
    int r;

    cbor_of_json(json, &cbor);
    r = cbor_parse(type, bytes_in(&cbor), &message, &problem);
    format_parse_result(r, message, problem, &found);
    /* JSON checks the count first; CBOR may hit another error earlier. */
    if (strstr(buffer_text(expected), "Request body has more than"))
        ck_assert_int_ne(r, 0);
    else if (!strstr(buffer_text(expected), "Request body exceeds")) /* CBOR is shorter. */
        check_same("CBOR", &found, expected);
}

static inline void check_in_form(const ProtobufCMessageDescriptor *type, json_t *json, bool is_flat,
                                 struct buffer *expected)
{
    scope(buffer_fini) struct buffer form = {0}, found = {0};
    ProtobufCMessage *message = NULL;
    Command__Problem *problem = NULL;
    int r;

    if (!form_of_message(type, "", json, is_flat, &form))
        return;
    r = form_parse(type, bytes_in(&form), &message, &problem);
    format_parse_result(r, message, problem, &found);
    check_same(is_flat ? "EC2" : "Query", &found, expected);
}

static inline void check_in_rest(const ProtobufCMessageDescriptor *type, json_t *json,
                                 struct buffer *expected)
{
    scope(buffer_fini) struct buffer template = {0}, uri = {0}, body = {0}, found = {0};
    struct http_request request = {.method = "POST"};
    ProtobufCMessage *message = NULL;
    Command__Problem *problem = NULL;
    int r;

    rest_of_json(json, &template, &uri, &body);
    request.uri = buffer_text(&uri);
    request.body = bytes_in(&body);
    ck_assert(rest_matches(buffer_text(&template), "POST", request.uri));
    r = rest_parse(type, buffer_text(&template), &request, &message, &problem);
    format_parse_result(r, message, problem, &found);
    check_same("REST-JSON", &found, expected);
}

/* Forms and paths carry only strings, so they may accept a value that JSON refuses for its type. */
static inline void check_codecs(const ProtobufCMessageDescriptor *type, const char *body)
{
    scope(buffer_fini) struct buffer expected = {0};
    json_t *json = json_loads(body, 0, NULL);
    ProtobufCMessage *message = NULL;
    Command__Problem *problem = NULL;
    int r = json_parse(type, (struct bytes){body, strlen(body)}, &message, &problem);

    format_parse_result(r, message, problem, &expected);
    if (json_is_object(json)) {
        check_in_cbor(type, json, &expected);
        for (int is_flat = 0; r == 0 && is_flat <= 1; is_flat++)
            check_in_form(type, json, is_flat, &expected);
        if (r == 0)
            check_in_rest(type, json, &expected);
    }
    json_decref(json);
}
