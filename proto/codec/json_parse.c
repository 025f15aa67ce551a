/*
 * Reads a text straight into a message.
 *
 * The reader takes what clients send: members that come once, and no escapes but of ASCII. Whatever
 * it refuses is parsed by jansson, which can say what is wrong with a text, and is read once more
 * as jansson writes it, without such difficulties. What is refused even then is the answer.
 */
#include <ctype.h>
#include <errno.h>
#include <jansson.h>
#include <math.h>
#include <stdbool.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/utf8.h"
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

enum { DECIMAL = 10, HEX = 16, SEEN_BITS = 64 };

/* json_decref() takes NULL. */
SCOPED(json_t *, json_decref);

struct json {
    struct reader reader;
    char *at, *end; /* A NUL is at the end. Strings are decoded where they are. */
    unsigned depth;
    bool is_rewritten; /* By jansson: no object has two members with one name. */
};

static bool refuse(struct json *json)
{
    return reader_refuse_text(&json->reader, "Malformed JSON");
}

/* The next byte that is no space. */
static char look(struct json *json)
{
    while (*json->at == ' ' || *json->at == '\n' || *json->at == '\r' || *json->at == '\t')
        json->at++;
    return *json->at;
}

static bool take_word(struct json *json, const char *word)
{
    size_t len = strlen(word);

    if (strncmp(json->at, word, len) != 0)
        return false;
    json->at += len;
    return true;
}

/* ---- strings: each moves *from behind what it decodes, and *to behind the result */

static bool take_escape(char **from, char **to)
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

static bool take_sequence(char **from, char **to)
{
    size_t len = (unsigned char)**from < 0x20 ? 0 : utf8_sequence((const unsigned char *)*from);

    memmove(*to, *from, len);
    *from += len;
    *to += len;
    return len > 0;
}

/* *out is borrowed from the text. */
static bool take_string(struct json *json, const char **out)
{
    char *from = json->at + 1, *to = from;

    *out = to;
    for (;;) {
        size_t plain = json_plain_len(from, (size_t)(json->end - from));

        if (to != from) /* An escape has become shorter. */
            memmove(to, from, plain);
        from += plain;
        to += plain;
        if (*from == '"')
            break;
        if (*from == '\\' ? !take_escape(&from, &to) : !take_sequence(&from, &to))
            return refuse(json);
    }
    *to = '\0';
    json->at = from + 1;
    return true;
}

/* ---- numbers */

/* Move behind digits. Returns their number. */
static size_t pass_digits(const char **at)
{
    size_t count = 0;

    while (isdigit((unsigned char)**at)) {
        *at += 1;
        count++;
    }
    return count;
}

/* Whether this is the rest of a real number, behind its first digits. */
static bool is_fraction(const char *at)
{
    if (*at == '.') {
        at++;
        if (pass_digits(&at) == 0)
            return false;
    }
    if (*at != 'e' && *at != 'E')
        return true;
    at += at[1] == '+' || at[1] == '-' ? 2 : 1;
    return pass_digits(&at) > 0;
}

static bool take_number(struct json *json, struct value *out)
{
    const char *first = json->at + (*json->at == '-'), *at = first;
    size_t digits = pass_digits(&at);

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

struct within {
    char end;
    bool has_begun;
};

static bool enter(struct json *json, char end, struct within *out)
{
    *out = (struct within){.end = end};
    json->at++;
    return ++json->depth <= LIMIT_JSON_DEPTH || refuse(json);
}

/* Whether another item follows; if not, moves behind the end of the list or object. Where a comma
 * is missing, nothing follows that could be read. */
static bool has_next(struct json *json, struct within *within)
{
    char next = look(json);

    if (next == within->end) {
        json->at++;
        json->depth--;
        return false;
    }
    if (within->has_begun)
        json->at = next == ',' ? json->at + 1 : json->end;
    within->has_begun = true;
    look(json);
    return true;
}

/* Read the name of a member, up to its value. */
static bool take_name(struct json *json, const char **out)
{
    if (*json->at != '"')
        return refuse(json);
    if (!take_string(json, out))
        return false;
    if (look(json) != ':')
        return refuse(json);
    json->at++;
    look(json);
    return true;
}

/* ---- messages: each returns false if it refuses the request */

static bool read_message(struct json *json, const ProtobufCMessageDescriptor *type,
                         const struct place *place, ProtobufCMessage **out);

/* Read a value that is no message. Lists, objects and null fit nowhere. */
static bool take_value(struct json *json, struct value *out)
{
    if (*json->at == '"') {
        out->kind = VALUE_TEXT;
        return take_string(json, &out->text);
    }
    if (*json->at == '-' || isdigit((unsigned char)*json->at))
        return take_number(json, out);
    *out = (struct value){VALUE_BOOLEAN, .boolean = *json->at == 't'};
    if (!take_word(json, "true") && !take_word(json, "false"))
        out->kind = VALUE_OTHER;
    return true;
}

/* Read one value into the member at `at`, which has the field's type. Leaves nothing there if it
 * fails. */
static bool read_value(struct json *json, const ProtobufCFieldDescriptor *field,
                       const struct place *place, void *at)
{
    struct value value;

    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        return read_message(json, field->descriptor, place, at);
    return take_value(json, &value) && reader_put(&json->reader, field, &value, place, at);
}

/* *count always is the number of complete elements, so that a message can be freed after an error.
 * The array of an empty list is not NULL, unlike that of an absent one. */
static bool read_list(struct json *json, const ProtobufCFieldDescriptor *field,
                      const struct place *place, ProtobufCMessage *message)
{
    size_t *count = &message_member(message, size_t, field->quantifier_offset);
    char **items = &message_member(message, char *, field->offset);
    size_t size = message_value_size(field->type);
    struct within within;

    if (*json->at != '[')
        return reader_refuse_type(&json->reader, "list", place);
    *items = mem_zeroed(1, size);
    if (!enter(json, ']', &within))
        return false;
    while (has_next(json, &within)) {
        struct place element = {.up = place, .index = *count};

        *items = message_room(*items, *count, size);
        if (!read_value(json, field, &element, *items + *count * size))
            return false;
        *count += 1;
    }
    return true;
}

static bool read_entry(struct json *json, const struct place *place, Ecs__MapEntry *out)
{
    struct place entry = {.up = place};
    const char *value;

    if (!take_name(json, &entry.member))
        return false;
    if (take_word(json, "null"))
        return json->is_rewritten || refuse(json);
    if (*json->at != '"')
        return reader_refuse_type(&json->reader, "string", &entry);
    if (!take_string(json, &value))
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
    struct within within;

    if (*json->at != '{')
        return reader_refuse_type(&json->reader, "object", place);
    *entries = mem_zeroed(1, sizeof **entries); /* As with lists. */
    if (!enter(json, '}', &within))
        return false;
    while (has_next(json, &within)) {
        scope(message_free) ProtobufCMessage *entry = message_new(&ecs__map_entry__descriptor);

        *entries = message_room(*entries, *count, sizeof **entries);
        if (!read_entry(json, place, (Ecs__MapEntry *)entry))
            return false;
        if (((Ecs__MapEntry *)entry)->value)
            (*entries)[(*count)++] = (Ecs__MapEntry *)steal(entry);
    }
    return reader_check_keys(&json->reader, *entries, *count, place);
}

/* An object of structures. A name that comes twice is left to the validator. As with lists, the
 * array of an empty one is not NULL. */
static bool read_keyed(struct json *json, const ProtobufCFieldDescriptor *field,
                       const struct place *place, ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = field->descriptor;
    const ProtobufCFieldDescriptor *name = &type->fields[0], *value = &type->fields[1];
    size_t *count = &message_member(message, size_t, field->quantifier_offset);
    ProtobufCMessage ***entries = &message_member(message, ProtobufCMessage **, field->offset);
    struct within within;

    if (*json->at != '{')
        return reader_refuse_type(&json->reader, "object", place);
    *entries = mem_zeroed(1, sizeof(ProtobufCMessage *));
    if (!enter(json, '}', &within))
        return false;
    while (has_next(json, &within)) {
        struct place at = {.up = place};
        ProtobufCMessage *entry;

        if (!take_name(json, &at.member))
            return false;
        entry = message_new(type);
        message_member(entry, char *, name->offset) = mem_string(at.member);
        *entries = message_room(*entries, *count, sizeof(ProtobufCMessage *));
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

/* The end of the value that begins here; NULL if it is nested too deeply. */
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

/* Handle a member that the message lacks. */
static bool pass_over(struct json *json, const ProtobufCMessageDescriptor *type,
                      const struct place *place)
{
    char *end = end_of_value(json);
    scope(json_decref) json_t *value =
        end ? json_loadb(json->at, (size_t)(end - json->at), JSON_DECODE_ANY, NULL) : NULL;
    scope(message_free) ProtobufCMessage *message = NULL;
    const ProtobufCMessageDescriptor *rest;

    if (!value)
        return refuse(json);
    if (!reader_pass_over(&json->reader, type, value, place, &rest))
        return false;
    if (!rest) {
        json->at = end;
        return true;
    }
    message = message_new(rest);
    return read_field(json, json_name_field(rest, place->member), place, message);
}

/* seen: a bit for each field that has come. */
static bool read_member(struct json *json, const struct place *up, ProtobufCMessage *message,
                        uint64_t *seen)
{
    const ProtobufCFieldDescriptor *field;
    struct place place = {.up = up};
    uint64_t bit;

    if (!take_name(json, &place.member))
        return false;
    field = json_name_field(message->descriptor, place.member);
    bit = field ? UINT64_C(1) << (field - message->descriptor->fields) % SEEN_BITS : 0;
    if (*seen & bit && !json->is_rewritten)
        return refuse(json);
    *seen |= bit;
    if (take_word(json, "null"))
        return true;
    return field ? read_field(json, field, &place, message)
                 : pass_over(json, message->descriptor, &place);
}

static bool read_message(struct json *json, const ProtobufCMessageDescriptor *type,
                         const struct place *place, ProtobufCMessage **out)
{
    scope(message_free) ProtobufCMessage *message = NULL;
    struct within within;
    uint64_t seen = 0;

    if (*json->at != '{')
        return reader_refuse_type(&json->reader, "object", place);
    if (!enter(json, '}', &within))
        return false;
    message = message_new(type);
    while (has_next(json, &within))
        if (!read_member(json, place, message, &seen))
            return false;
    *out = steal(message);
    return true;
}

/* Reads the text, and changes it. Gives *out, or the problem. */
static Command__Problem *read_text(const ProtobufCMessageDescriptor *type, struct reader reader,
                                   char *text, size_t len, bool is_rewritten,
                                   ProtobufCMessage **out)
{
    static const struct place start;
    struct json json = {reader, text, text + len, .is_rewritten = is_rewritten};
    scope(message_free) ProtobufCMessage *message = NULL;

    look(&json);
    if (!read_message(&json, type, &start, &message))
        return json.reader.problem;
    look(&json);
    if (json.at == json.end)
        *out = steal(message);
    else
        refuse(&json);
    return json.reader.problem;
}

/* ---- what was refused */

/* Whether depth and number of values are within proto/limits. Counts brackets and commas outside
 * strings; jansson reports text that is not JSON. */
static bool is_bounded(const char *text, size_t len, unsigned most_values)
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
        if (depth > LIMIT_JSON_DEPTH || values > most_values)
            return false;
    }
    return true;
}

static int text_before(const char *text, const char *end)
{
    const char *found = strstr(text, end);

    return (int)(found ? (size_t)(found - text) : strlen(text));
}

/* Text near the error may be a secret. */
static Command__Problem *syntax_problem(const json_error_t *error)
{
    if (json_error_code(error) == json_error_null_character)
        return problem_new(COMMAND__ERROR_CODE__ERROR_SERIALIZATION,
                           "Malformed JSON at byte %d: no text may have \\u0000", error->position);
    return problem_new(COMMAND__ERROR_CODE__ERROR_SERIALIZATION, "Malformed JSON at byte %d: %.*s",
                       error->position, text_before(error->text, " near "), error->text);
}

/* As read_text(), for any text that is not too long. */
static Command__Problem *read_again(const ProtobufCMessageDescriptor *type, struct reader reader,
                                    struct bytes text, ProtobufCMessage **out)
{
    scope(json_decref) json_t *json = NULL;
    scope(text_free) char *rewritten = NULL;
    unsigned most_values = body_limits_of(type).values;
    json_error_t error;

    if (!is_bounded(text.base, text.len, most_values))
        return problem_new(COMMAND__ERROR_CODE__ERROR_SERIALIZATION,
                           "Request body holds more than %u values or %u levels", most_values,
                           LIMIT_JSON_DEPTH);
    json = json_loadb(text.base, text.len, 0, &error);
    if (!json)
        return syntax_problem(&error);
    rewritten = json_dumps(json, JSON_COMPACT);
    mem_must_have(rewritten);
    return read_text(type, reader, rewritten, strlen(rewritten), true, out);
}

/* ---- all of it */

static int parse(const ProtobufCMessageDescriptor *type, struct reader reader, struct bytes text,
                 ProtobufCMessage **out, Command__Problem **out_problem)
{
    scope(problem_free) Command__Problem *first = NULL;
    scope(buffer_fini) struct buffer copy = {0};
    const struct body_limits most = body_limits_of(type);

    if (text.len == 0)
        text = (struct bytes){"{}", 2};
    if (text.len > most.bytes) {
        *out_problem = problem_new(COMMAND__ERROR_CODE__ERROR_SERIALIZATION,
                                   "Request body exceeds %u bytes", most.bytes);
        return JSON_REFUSED;
    }
    /* A text with fewer bytes has fewer values. */
    if (text.len < most.values || is_bounded(text.base, text.len, most.values)) {
        buffer_append(&copy, text.base, text.len);
        buffer_append(&copy, "", 1);
        first = read_text(type, reader, (char *)copy.base, text.len, false, out);
        if (!first)
            return 0;
    }
    *out_problem = read_again(type, reader, text, out);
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
