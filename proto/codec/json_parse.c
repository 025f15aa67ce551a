/*
 * Parses JSON directly into a message.
 *
 * The fast parser accepts what clients normally send: no duplicate members, and only ASCII escapes.
 * Input that it refuses is parsed by jansson, which gives good syntax errors, and jansson's
 * normalised output then goes through the fast parser again. If that also fails, its error is
 * returned.
 */
#include <ctype.h>
#include <errno.h>
#include <jansson.h>
#include <math.h>
#include <stdbool.h>
#include <string.h>

#include "proto/codec/body_limits.h"
#include "proto/codec/json.h"
#include "proto/codec/json_name.h"
#include "proto/codec/json_plain.h"
#include "proto/codec/message.h"
#include "proto/codec/printed.h"
#include "proto/codec/problem.h"
#include "proto/codec/reader.h"
#include "proto/ecs.pb-c.h"
#include "proto/limits/api.h"
#include "server/base/mem.h"
#include "server/base/utf8.h"

enum { DECIMAL = 10, HEX = 16, SEEN_BITS = 64 };

/* json_decref() accepts NULL. */
SCOPED(json_t *, json_decref);

struct json {
    struct reader reader;
    char *at, *end; /* *end is a NUL. Strings are decoded in place. */
    unsigned depth;
    bool is_rewritten; /* Normalised by jansson, so no object has duplicate members. */
};

static bool refuse(struct json *json)
{
    return reader_refuse_text(&json->reader, "Malformed JSON");
}

/* Skip whitespace and return the next byte without consuming it. */
static char peek_byte(struct json *json)
{
    while (*json->at == ' ' || *json->at == '\n' || *json->at == '\r' || *json->at == '\t')
        json->at++;
    return *json->at;
}

static bool accept_word(struct json *json, const char *word)
{
    size_t len = strlen(word);

    if (strncmp(json->at, word, len) != 0)
        return false;
    json->at += len;
    return true;
}

/* ---- strings: each function advances *from past its input and *to past its output */

static bool decode_escape(char **from, char **to)
{
    static const char letters[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
    const char *text = *from + 1;
    const char *letter = *text ? strchr(letters, *text) : NULL;
    unsigned long code;

    if (letter) {
        *from += 2;
        *(*to)++ = meanings[letter - letters];
        return true;
    }
    if (strncmp(text, "u00", 3) != 0 || !isxdigit((unsigned char)text[3]) ||
        !isxdigit((unsigned char)text[4]))
        return false;
    code = strtoul((char[3]){text[3], text[4]}, NULL, HEX);
    *from += 6;
    *(*to)++ = (char)code;
    return code > 0 && code < 0x80;
}

static bool copy_utf8_sequence(char **from, char **to)
{
    size_t len = (unsigned char)**from < 0x20 ? 0 : utf8_sequence((const unsigned char *)*from);

    memmove(*to, *from, len);
    *from += len;
    *to += len;
    return len > 0;
}

/* *out points into the input. */
static bool parse_string(struct json *json, const char **out)
{
    char *from = json->at + 1, *to = from;

    *out = to;
    for (;;) {
        size_t plain = json_plain_len(from, (size_t)(json->end - from));

        if (to != from) /* An earlier escape shortened the string. */
            memmove(to, from, plain);
        from += plain;
        to += plain;
        if (*from == '"')
            break;
        if (*from == '\\' ? !decode_escape(&from, &to) : !copy_utf8_sequence(&from, &to))
            return refuse(json);
    }
    *to = '\0';
    json->at = from + 1;
    return true;
}

/* ---- numbers */

/* Skip digits and return their number. */
static size_t skip_digits(const char **at)
{
    size_t count = 0;

    while (isdigit((unsigned char)**at)) {
        *at += 1;
        count++;
    }
    return count;
}

/* Return whether `at` is a valid fraction and exponent after a number's integer part. */
static bool is_fraction(const char *at)
{
    if (*at == '.') {
        at++;
        if (skip_digits(&at) == 0)
            return false;
    }
    if (*at != 'e' && *at != 'E')
        return true;
    at += at[1] == '+' || at[1] == '-' ? 2 : 1;
    return skip_digits(&at) > 0;
}

static bool parse_number(struct json *json, struct value *out)
{
    const char *first = json->at + (*json->at == '-'), *at = first;
    size_t digits = skip_digits(&at);

    if (digits == 0 || (digits > 1 && *first == '0'))
        return refuse(json);
    errno = 0;
    if (*at != '.' && *at != 'e' && *at != 'E') {
        *out = (struct value){VALUE_INTEGER, .integer = strtoll(json->at, &json->at, DECIMAL)};
        return errno == 0 || refuse(json);
    }
    if (!is_fraction(at))
        return refuse(json);
    *out = (struct value){VALUE_REAL, .real = strtod(json->at, &json->at)};
    return isfinite(out->real) || refuse(json);
}

/* ---- lists and objects */

struct container {
    char end;
    bool has_items;
};

static bool enter(struct json *json, char end, struct container *out)
{
    *out = (struct container){.end = end};
    json->at++;
    return ++json->depth <= LIMIT_JSON_DEPTH || refuse(json);
}

/* Return whether another item follows; if not, consume the closing bracket. If a comma is missing,
 * jump to the end of the input so that the next read fails. */
static bool has_next(struct json *json, struct container *container)
{
    char next = peek_byte(json);

    if (next == container->end) {
        json->at++;
        json->depth--;
        return false;
    }
    if (container->has_items)
        json->at = next == ',' ? json->at + 1 : json->end;
    container->has_items = true;
    peek_byte(json);
    return true;
}

/* Parse a member's name and the colon after it. */
static bool parse_name(struct json *json, const char **out)
{
    if (*json->at != '"')
        return refuse(json);
    if (!parse_string(json, out))
        return false;
    if (peek_byte(json) != ':')
        return refuse(json);
    json->at++;
    peek_byte(json);
    return true;
}

/* ---- messages: each returns false if it refuses the request */

static bool read_message(struct json *json, const ProtobufCMessageDescriptor *type,
                         const struct place *place, ProtobufCMessage **out);

/* Parse a scalar value. Lists, objects and null become VALUE_OTHER, which no field accepts. */
static bool parse_scalar(struct json *json, struct value *out)
{
    if (*json->at == '"') {
        out->kind = VALUE_TEXT;
        return parse_string(json, &out->text);
    }
    if (*json->at == '-' || isdigit((unsigned char)*json->at))
        return parse_number(json, out);
    *out = (struct value){VALUE_BOOLEAN, .boolean = *json->at == 't'};
    if (!accept_word(json, "true") && !accept_word(json, "false"))
        out->kind = VALUE_OTHER;
    return true;
}

/* Parse one value into the field at `at`. Writes nothing on failure. */
static bool read_value(struct json *json, const ProtobufCFieldDescriptor *field,
                       const struct place *place, void *at)
{
    struct value value;

    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        return read_message(json, field->descriptor, place, at);
    return parse_scalar(json, &value) && reader_put(&json->reader, field, &value, place, at);
}

/* *count is always the number of complete elements, so that the message can be freed after an
 * error. An empty list has a non-NULL array, unlike an absent one. */
static bool read_list(struct json *json, const ProtobufCFieldDescriptor *field,
                      const struct place *place, ProtobufCMessage *message)
{
    size_t *count = &message_member(message, size_t, field->quantifier_offset);
    char **items = &message_member(message, char *, field->offset);
    size_t size = message_value_size(field->type);
    struct container container;

    if (*json->at != '[')
        return reader_refuse_type(&json->reader, "list", place);
    *items = mem_zeroed(1, size);
    if (!enter(json, ']', &container))
        return false;
    while (has_next(json, &container)) {
        struct place element = {.parent = place, .index = *count};

        *items = mem_grow(*items, *count, size);
        if (!read_value(json, field, &element, *items + *count * size))
            return false;
        *count += 1;
    }
    return true;
}

static bool read_entry(struct json *json, const struct place *place, Ecs__MapEntry *out)
{
    struct place entry = {.parent = place};
    const char *value;

    if (!parse_name(json, &entry.member))
        return false;
    if (accept_word(json, "null"))
        return json->is_rewritten || refuse(json);
    if (*json->at != '"')
        return reader_refuse_type(&json->reader, "string", &entry);
    if (!parse_string(json, &value))
        return false;
    out->key = mem_string(entry.member);
    out->value = mem_string(value);
    return true;
}

static bool read_map(struct json *json, const ProtobufCFieldDescriptor *field,
                     const struct place *place, ProtobufCMessage *message)
{
    size_t *count = &message_member(message, size_t, field->quantifier_offset);
    Ecs__MapEntry ***entries = &message_member(message, Ecs__MapEntry **, field->offset);
    struct container container;

    if (*json->at != '{')
        return reader_refuse_type(&json->reader, "object", place);
    *entries = mem_zeroed(1, sizeof **entries); /* Non-NULL even if empty, as for lists. */
    if (!enter(json, '}', &container))
        return false;
    while (has_next(json, &container)) {
        scope(message_free) ProtobufCMessage *entry = message_new(&ecs__map_entry__descriptor);

        *entries = mem_grow(*entries, *count, sizeof **entries);
        if (!read_entry(json, place, (Ecs__MapEntry *)entry))
            return false;
        if (((Ecs__MapEntry *)entry)->value)
            (*entries)[(*count)++] = (Ecs__MapEntry *)steal(entry);
    }
    return reader_check_keys(&json->reader, *entries, *count, place);
}

/* Parse an object of structures. Duplicate names are left to the validator. As for lists, an empty
 * object has a non-NULL array. */
static bool read_keyed(struct json *json, const ProtobufCFieldDescriptor *field,
                       const struct place *place, ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = field->descriptor;
    const ProtobufCFieldDescriptor *name = &type->fields[0], *value = &type->fields[1];
    size_t *count = &message_member(message, size_t, field->quantifier_offset);
    ProtobufCMessage ***entries = &message_member(message, ProtobufCMessage **, field->offset);
    struct container container;

    if (*json->at != '{')
        return reader_refuse_type(&json->reader, "object", place);
    *entries = mem_zeroed(1, sizeof(ProtobufCMessage *));
    if (!enter(json, '}', &container))
        return false;
    while (has_next(json, &container)) {
        struct place at = {.parent = place};
        ProtobufCMessage *entry;

        if (!parse_name(json, &at.member))
            return false;
        entry = message_new(type);
        message_member(entry, char *, name->offset) = mem_string(at.member);
        *entries = mem_grow(*entries, *count, sizeof(ProtobufCMessage *));
        (*entries)[(*count)++] = entry;
        if (!read_message(json, value->descriptor, &at,
                          &message_member(entry, ProtobufCMessage *, value->offset)))
            return false;
    }
    return true;
}

static bool read_field(struct json *json, const ProtobufCFieldDescriptor *field,
                       const struct place *place, ProtobufCMessage *message)
{
    if (field_is_keyed(field))
        return read_keyed(json, field, place, message);
    if (field->descriptor == &ecs__map_entry__descriptor)
        return read_map(json, field, place, message);
    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return read_list(json, field, place, message);
    if (!read_value(json, field, place, &message_member(message, char, field->offset)))
        return false;
    if (field->quantifier_offset)
        message_member(message, protobuf_c_boolean, field->quantifier_offset) = true;
    return true;
}

/* Return the end of the value at json->at, or NULL if it is nested too deeply. */
static char *end_of_value(const struct json *json)
{
    unsigned depth = json->depth;
    bool is_quoted = false;
    char *at = json->at;

    for (; *at; at++) {
        if (is_quoted && *at == '\\' && at[1])
            at++;
        else if (*at == '"')
            is_quoted = !is_quoted;
        else if (is_quoted)
            continue;
        else if (depth == json->depth && strchr(",]}", *at))
            break;
        else if (*at == '[' || *at == '{')
            depth++;
        else if (*at == ']' || *at == '}')
            depth--;
        if (depth > LIMIT_JSON_DEPTH)
            return NULL;
    }
    return at;
}

/* Handle a member that is not in the schema. */
static bool skip_unknown_member(struct json *json, const ProtobufCMessageDescriptor *type,
                                const struct place *place)
{
    char *end = end_of_value(json);
    scope(json_decref) json_t *value =
        end ? json_loadb(json->at, (size_t)(end - json->at), JSON_DECODE_ANY, NULL) : NULL;
    scope(message_free) ProtobufCMessage *message = NULL;
    const ProtobufCMessageDescriptor *extension;

    if (!value)
        return refuse(json);
    if (!reader_skip_unknown(&json->reader, type, value, place, &extension))
        return false;
    if (!extension) {
        json->at = end;
        return true;
    }
    message = message_new(extension);
    return read_field(json, json_name_field(extension, place->member), place, message);
}

/* `seen` has a bit for each field that was already parsed. */
static bool read_member(struct json *json, const struct place *up, ProtobufCMessage *message,
                        uint64_t *seen)
{
    const ProtobufCFieldDescriptor *field;
    struct place place = {.parent = up};
    uint64_t bit;

    if (!parse_name(json, &place.member))
        return false;
    field = json_name_field(message->descriptor, place.member);
    bit = field ? UINT64_C(1) << (field - message->descriptor->fields) % SEEN_BITS : 0;
    if (*seen & bit && !json->is_rewritten)
        return refuse(json);
    *seen |= bit;
    if (accept_word(json, "null"))
        return true;
    return field ? read_field(json, field, &place, message)
                 : skip_unknown_member(json, message->descriptor, &place);
}

static bool read_message(struct json *json, const ProtobufCMessageDescriptor *type,
                         const struct place *place, ProtobufCMessage **out)
{
    scope(message_free) ProtobufCMessage *message = NULL;
    struct container container;
    uint64_t seen = 0;

    if (*json->at != '{')
        return reader_refuse_type(&json->reader, "object", place);
    if (!enter(json, '}', &container))
        return false;
    message = message_new(type);
    while (has_next(json, &container))
        if (!read_member(json, place, message, &seen))
            return false;
    *out = steal(message);
    return true;
}

/* Parse `text`, modifying it in place. Returns NULL and sets *out, or returns a problem. The caller
 * frees either. */
static Command__Problem *read_text(const ProtobufCMessageDescriptor *type, struct reader reader,
                                   char *text, size_t len, bool is_rewritten,
                                   ProtobufCMessage **out)
{
    static const struct place root;
    struct json json = {reader, text, text + len, .is_rewritten = is_rewritten};
    scope(message_free) ProtobufCMessage *message = NULL;

    peek_byte(&json);
    if (!read_message(&json, type, &root, &message))
        return json.reader.problem;
    peek_byte(&json);
    if (json.at == json.end)
        *out = steal(message);
    else
        refuse(&json);
    return json.reader.problem;
}

/* ---- fallback for refused input */

/* Return whether the depth and number of values are within proto/limits. Only counts brackets and
 * commas outside strings; jansson reports invalid JSON. */
static bool is_bounded(const char *text, size_t len, unsigned max_values)
{
    size_t depth = 0, values = 1;
    bool quoted = false;

    for (size_t i = 0; i < len; i++) {
        char c = text[i];

        if (quoted) {
            i += c == '\\';
            quoted = c != '"';
        } else if (c == '"') {
            quoted = true;
        } else if (c == '{' || c == '[') {
            depth++;
            values++;
        } else if (c == '}' || c == ']') {
            depth -= depth > 0;
        } else if (c == ',') {
            values++;
        }
        if (depth > LIMIT_JSON_DEPTH || values > max_values)
            return false;
    }
    return true;
}

static int length_before(const char *text, const char *end)
{
    const char *found = strstr(text, end);

    return (int)(found ? (size_t)(found - text) : strlen(text));
}

/* Omit jansson's quote of the input near the error, which may be a secret. */
static Command__Problem *syntax_problem(const json_error_t *error)
{
    if (json_error_code(error) == json_error_null_character)
        return problem_new(COMMAND__ERROR_CODE__ERROR_SERIALIZATION,
                           "Malformed JSON at byte %d: strings must not contain \\u0000",
                           error->position);
    return problem_new(COMMAND__ERROR_CODE__ERROR_SERIALIZATION, "Malformed JSON at byte %d: %.*s",
                       error->position, length_before(error->text, " near "), error->text);
}

/* Like read_text(), but normalises the input with jansson first, so it handles any input within the
 * limits. */
static Command__Problem *read_normalized(const ProtobufCMessageDescriptor *type,
                                         struct reader reader, struct bytes text,
                                         ProtobufCMessage **out)
{
    scope(json_decref) json_t *json = NULL;
    scope(text_free) char *rewritten = NULL;
    unsigned max_values = body_limits_of(type).values;
    json_error_t error;

    if (!is_bounded(text.base, text.len, max_values))
        return problem_new(COMMAND__ERROR_CODE__ERROR_SERIALIZATION,
                           "Request body has more than %u values or %u levels of nesting",
                           max_values, LIMIT_JSON_DEPTH);
    json = json_loadb(text.base, text.len, 0, &error);
    if (!json)
        return syntax_problem(&error);
    rewritten = json_dumps(json, JSON_COMPACT);
    mem_must_have(rewritten);
    return read_text(type, reader, rewritten, strlen(rewritten), true, out);
}

/* ---- entry points */

static int parse(const ProtobufCMessageDescriptor *type, struct reader reader, struct bytes text,
                 ProtobufCMessage **out, Command__Problem **out_problem)
{
    scope(problem_free) Command__Problem *first = NULL;
    scope(buffer_fini) struct buffer copy = {0};
    const struct body_limits limits = body_limits_of(type);

    if (text.len == 0)
        text = (struct bytes){"{}", 2};
    if (text.len > limits.bytes) {
        *out_problem = problem_new(COMMAND__ERROR_CODE__ERROR_SERIALIZATION,
                                   "Request body exceeds %u bytes", limits.bytes);
        return JSON_REFUSED;
    }
    /* The number of values cannot exceed the number of bytes. */
    if (text.len < limits.values || is_bounded(text.base, text.len, limits.values)) {
        buffer_append(&copy, text.base, text.len);
        buffer_append(&copy, "", 1);
        first = read_text(type, reader, (char *)copy.base, text.len, false, out);
        if (!first)
            return 0;
    }
    *out_problem = read_normalized(type, reader, text, out);
    return *out_problem ? JSON_REFUSED : 0;
}

int json_parse(const ProtobufCMessageDescriptor *type, struct bytes text, ProtobufCMessage **out,
               Command__Problem **out_problem)
{
    return parse(type, (struct reader){.request = type}, text, out, out_problem);
}

int json_parse_known(const ProtobufCMessageDescriptor *type, struct bytes text,
                     ProtobufCMessage **out, Command__Problem **out_problem)
{
    return parse(type, (struct reader){0}, text, out, out_problem);
}
