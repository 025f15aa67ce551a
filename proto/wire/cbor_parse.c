/*
 * A data item is a head, which has the major type and a number, followed by its content. The parser
 * reads head by head and stores the content directly in the message. Only a member that is not in
 * the schema is converted to JSON first, for reader_skip_unknown().
 */
#include "proto/wire/cbor.h"

#include <math.h>
#include <stdbool.h>
#include <string.h>

#include "proto/codec/body_limits.h"
#include "proto/codec/json.h"
#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/codec/printed.h"
#include "proto/codec/problem.h"
#include "proto/codec/reader.h"
#include "proto/ecs.pb-c.h"
#include "proto/limits/api.h"
#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/utf8.h"

SCOPED(json_t *, json_decref);

/* The upper three bits of a head, and values of its lower five. */
enum major { UNSIGNED, NEGATIVE, BYTES, TEXT, LIST, MAP, TAG, SIMPLE };
enum { IS_FALSE = 20, IS_TRUE, IS_NULL, IS_UNDEFINED, ONE_BYTE, HALF, SINGLE, DOUBLE };
enum { INDEFINITE = 31, SIMPLE_MIN = 32, BREAK = 0xff };

struct head {
    enum major major;
    uint8_t info;
    uint64_t number;
};

struct cbor {
    struct reader reader;
    const uint8_t *start, *at, *end;
    struct body_limits limits;
    size_t items;
    unsigned depth;
};

static bool refuse(struct cbor *cbor)
{
    return reader_refuse_text(&cbor->reader, "Malformed CBOR at byte %zu",
                              (size_t)(cbor->at - cbor->start));
}

/* ---- heads */

static size_t left(const struct cbor *cbor)
{
    return (size_t)(cbor->end - cbor->at);
}

static bool read_number(struct cbor *cbor, size_t width, uint64_t *out)
{
    if (left(cbor) < width)
        return refuse(cbor);
    for (*out = 0; width > 0; width--)
        *out = *out << 8 | *cbor->at++;
    return true;
}

static bool may_be_indefinite(enum major major)
{
    return major >= BYTES && major <= MAP;
}

static bool read_head(struct cbor *cbor, struct head *out)
{
    if (left(cbor) == 0)
        return refuse(cbor);
    out->major = (enum major)(*cbor->at >> 5);
    out->info = *cbor->at & 31;
    out->number = out->info;
    if (out->info == INDEFINITE ? !may_be_indefinite(out->major) : out->info > DOUBLE)
        return refuse(cbor);
    cbor->at++;
    if (out->info < ONE_BYTE || out->info == INDEFINITE)
        return true;
    if (!read_number(cbor, (size_t)1 << (out->info - ONE_BYTE), &out->number))
        return false;
    return out->major != SIMPLE || out->info != ONE_BYTE || out->number >= SIMPLE_MIN ||
           refuse(cbor);
}

/* Read the next item's head, skipping its tags. */
static bool read_item(struct cbor *cbor, struct head *out)
{
    do {
        if (!read_head(cbor, out))
            return false;
    } while (out->major == TAG);
    if (++cbor->items > cbor->limits.values)
        return reader_refuse_text(&cbor->reader, "Request body has more than %u values",
                                  cbor->limits.values);
    return true;
}

/* The list or map that is being read. */
struct container {
    uint64_t left;
    bool indefinite;
};

static bool enter(struct cbor *cbor, const struct head *head, struct container *out)
{
    *out = (struct container){head->number, head->info == INDEFINITE};
    if (++cbor->depth > LIMIT_JSON_DEPTH)
        return reader_refuse_text(&cbor->reader, "Request body has more than %u levels of nesting",
                                  LIMIT_JSON_DEPTH);
    return true;
}

/* Return whether another item follows; if not, consume the end of the list or map. */
static bool has_next(struct cbor *cbor, struct container *container)
{
    bool ends = container->indefinite ? left(cbor) > 0 && *cbor->at == BREAK : container->left == 0;

    if (!ends) {
        container->left--;
        return true;
    }
    cbor->at += container->indefinite;
    cbor->depth--;
    return false;
}

/* ---- strings */

/* Read a byte or text string. One of indefinite length is assembled in `pieces`. */
static bool read_bytes(struct cbor *cbor, const struct head *head, struct buffer *pieces,
                       struct bytes *out)
{
    struct head piece;

    if (head->info != INDEFINITE) {
        if (left(cbor) < head->number)
            return refuse(cbor);
        *out = (struct bytes){cbor->at, (size_t)head->number};
        cbor->at += head->number;
        return true;
    }
    while (left(cbor) > 0 && *cbor->at != BREAK) {
        if (!read_head(cbor, &piece))
            return false;
        if (piece.major != head->major || piece.info == INDEFINITE)
            return refuse(cbor);
        if (!read_bytes(cbor, &piece, NULL, out))
            return false;
        buffer_append(pieces, out->base, out->len);
    }
    if (left(cbor) == 0)
        return refuse(cbor);
    cbor->at++;
    *out = (struct bytes){pieces->base, pieces->len};
    return true;
}

/* Read a text string. The caller frees *out. */
static bool read_string(struct cbor *cbor, const struct head *head, char **out)
{
    scope(buffer_fini) struct buffer pieces = {0};
    struct bytes run;
    scope(text_free) char *text = NULL;

    if (!read_bytes(cbor, head, &pieces, &run))
        return false;
    text = mem_zeroed(1, run.len + 1);
    if (run.len > 0)
        memcpy(text, run.base, run.len);
    if (utf8_length(text) != run.len)
        return reader_refuse_text(&cbor->reader,
                                  "The string before byte %zu is not valid UTF-8 or contains a NUL",
                                  (size_t)(cbor->at - cbor->start));
    *out = steal(text);
    return true;
}

static bool read_key(struct cbor *cbor, char **out)
{
    struct head head;

    return read_head(cbor, &head) && (head.major == TEXT || refuse(cbor)) &&
           read_string(cbor, &head, out);
}

/* ---- numbers and simple values */

/* Decode a half-precision number: RFC 8949, appendix D. */
static double half_of(uint64_t bits)
{
    int exponent = (int)(bits >> 10 & 31);
    double fraction = (double)(bits & 1023);
    double size = exponent == 0    ? ldexp(fraction, -24)
                  : exponent != 31 ? ldexp(fraction + 1024, exponent - 25)
                  : fraction == 0  ? (double)INFINITY
                                   : (double)NAN;

    return bits & 0x8000 ? -size : size;
}

static double single_of(uint64_t bits)
{
    uint32_t narrow = (uint32_t)bits;
    float real;

    memcpy(&real, &narrow, sizeof real);
    return (double)real;
}

static double double_of(uint64_t bits)
{
    double real;

    memcpy(&real, &bits, sizeof real);
    return real;
}

/* Return the value of an item that has only a head. */
static struct value value_of(const struct head *head)
{
    bool fits = head->number <= INT64_MAX;

    switch (head->major) {
    case UNSIGNED:
        return fits ? (struct value){VALUE_INTEGER, .integer = (int64_t)head->number}
                    : (struct value){VALUE_REAL, .real = (double)head->number};
    case NEGATIVE:
        return fits ? (struct value){VALUE_INTEGER, .integer = -1 - (int64_t)head->number}
                    : (struct value){VALUE_REAL, .real = -1 - (double)head->number};
    case SIMPLE:
        break;
    default:
        return (struct value){.kind = VALUE_OTHER};
    }
    switch (head->info) {
    case IS_FALSE:
    case IS_TRUE:
        return (struct value){VALUE_BOOLEAN, .boolean = head->info == IS_TRUE};
    case HALF:
        return (struct value){VALUE_REAL, .real = half_of(head->number)};
    case SINGLE:
        return (struct value){VALUE_REAL, .real = single_of(head->number)};
    case DOUBLE:
        return (struct value){VALUE_REAL, .real = double_of(head->number)};
    default:
        return (struct value){.kind = VALUE_OTHER};
    }
}

/* ---- items as JSON: each returns a new value, or refuses the request and returns NULL */

static json_t *read_json(struct cbor *cbor);

static json_t *json_of_real(double real)
{
    if (isfinite(real))
        return json_real(real);
    return json_string(isnan(real) ? "NaN" : real < 0 ? "-Infinity" : "Infinity");
}

static json_t *json_of_value(const struct value *value)
{
    switch (value->kind) {
    case VALUE_INTEGER:
        return json_integer(value->integer);
    case VALUE_REAL:
        return json_of_real(value->real);
    case VALUE_BOOLEAN:
        return json_boolean(value->boolean);
    default:
        return json_null();
    }
}

static json_t *json_of_string(struct cbor *cbor, const struct head *head)
{
    scope(buffer_fini) struct buffer pieces = {0}, base64 = {0};
    scope(text_free) char *text = NULL;
    struct bytes run;

    if (head->major == TEXT)
        return read_string(cbor, head, &text) ? json_string(text) : NULL;
    if (!read_bytes(cbor, head, &pieces, &run))
        return NULL;
    base64_append(run, &base64);
    return json_string(buffer_text(&base64));
}

static json_t *json_of_list(struct cbor *cbor, const struct head *head)
{
    scope(json_decref) json_t *list = json_array();
    struct container container;

    if (!enter(cbor, head, &container))
        return NULL;
    while (has_next(cbor, &container))
        if (json_array_append_new(list, read_json(cbor)) != 0)
            return NULL;
    return steal(list);
}

static json_t *json_of_map(struct cbor *cbor, const struct head *head)
{
    scope(json_decref) json_t *map = json_object();
    struct container container;

    if (!enter(cbor, head, &container))
        return NULL;
    while (has_next(cbor, &container)) {
        scope(text_free) char *key = NULL;

        if (!read_key(cbor, &key) || json_object_set_new(map, key, read_json(cbor)) != 0)
            return NULL;
    }
    return steal(map);
}

static json_t *read_json(struct cbor *cbor)
{
    struct value value;
    struct head head;

    if (!read_item(cbor, &head))
        return NULL;
    if (head.major == BYTES || head.major == TEXT)
        return json_of_string(cbor, &head);
    if (head.major == LIST)
        return json_of_list(cbor, &head);
    if (head.major == MAP)
        return json_of_map(cbor, &head);
    value = value_of(&head);
    return json_of_value(&value);
}

/* ---- messages: each returns false if it refuses the request */

static bool read_message(struct cbor *cbor, const struct head *head,
                         const ProtobufCMessageDescriptor *type, const struct place *place,
                         ProtobufCMessage **out);

static bool read_text(struct cbor *cbor, const struct head *head,
                      const ProtobufCFieldDescriptor *field, const struct place *place, void *at)
{
    scope(text_free) char *text = NULL;
    struct value value = {.kind = VALUE_TEXT};

    if (!read_string(cbor, head, &text))
        return false;
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        *(char **)at = steal(text);
        return true;
    }
    value.text = text;
    return reader_put(&cbor->reader, field, &value, place, at);
}

/* Parse one value into the field at `at`. Writes nothing on failure. */
static bool read_value(struct cbor *cbor, const ProtobufCFieldDescriptor *field,
                       const struct place *place, void *at)
{
    scope(buffer_fini) struct buffer pieces = {0};
    struct value value;
    struct head head;

    if (!read_item(cbor, &head))
        return false;
    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        return read_message(cbor, &head, field->descriptor, place, at);
    if (head.major == TEXT)
        return read_text(cbor, &head, field, place, at);
    value = value_of(&head);
    if (head.major == BYTES) {
        value.kind = VALUE_BYTES;
        if (!read_bytes(cbor, &head, &pieces, &value.bytes))
            return false;
    }
    return reader_put(&cbor->reader, field, &value, place, at);
}

/* *count is always the number of complete elements, so that the message can be freed after an
 * error. An empty list has a non-NULL array, unlike an absent one. */
static bool read_list(struct cbor *cbor, const ProtobufCFieldDescriptor *field,
                      const struct place *place, ProtobufCMessage *message)
{
    size_t *count = &message_member(message, size_t, field->quantifier_offset);
    char **items = &message_member(message, char *, field->offset);
    size_t size = message_value_size(field->type);
    struct container container;
    struct head head;

    if (!read_item(cbor, &head))
        return false;
    if (head.major != LIST)
        return reader_refuse_type(&cbor->reader, "list", place);
    *items = mem_zeroed(1, size);
    if (!enter(cbor, &head, &container))
        return false;
    while (has_next(cbor, &container)) {
        struct place element = {.parent = place, .index = *count};

        *items = mem_grow(*items, *count, size);
        if (!read_value(cbor, field, &element, *items + *count * size))
            return false;
        *count += 1;
    }
    return true;
}

static bool accept_null(struct cbor *cbor)
{
    bool is_null = left(cbor) > 0 && (*cbor->at == (SIMPLE << 5 | IS_NULL) ||
                                      *cbor->at == (SIMPLE << 5 | IS_UNDEFINED));

    cbor->at += is_null;
    return is_null;
}

static bool read_entry(struct cbor *cbor, const struct place *place, Ecs__MapEntry *out)
{
    struct place entry = {.parent = place};
    struct head head;

    if (!read_key(cbor, &out->key))
        return false;
    entry.member = out->key;
    if (accept_null(cbor))
        return true;
    if (!read_item(cbor, &head))
        return false;
    if (head.major != TEXT)
        return reader_refuse_type(&cbor->reader, "string", &entry);
    return read_string(cbor, &head, &out->value);
}

static bool read_map(struct cbor *cbor, const ProtobufCFieldDescriptor *field,
                     const struct place *place, ProtobufCMessage *message)
{
    size_t *count = &message_member(message, size_t, field->quantifier_offset);
    Ecs__MapEntry ***entries = &message_member(message, Ecs__MapEntry **, field->offset);
    struct container container;
    struct head head;

    if (!read_item(cbor, &head))
        return false;
    if (head.major != MAP)
        return reader_refuse_type(&cbor->reader, "object", place);
    *entries = mem_zeroed(1, sizeof **entries); /* Non-NULL even if empty, as for lists. */
    if (!enter(cbor, &head, &container))
        return false;
    while (has_next(cbor, &container)) {
        scope(message_free) ProtobufCMessage *entry = message_new(&ecs__map_entry__descriptor);

        if (!read_entry(cbor, place, (Ecs__MapEntry *)entry))
            return false;
        if (!((Ecs__MapEntry *)entry)->value)
            continue;
        *entries = mem_grow(*entries, *count, sizeof **entries);
        (*entries)[(*count)++] = (Ecs__MapEntry *)steal(entry);
    }
    return reader_check_keys(&cbor->reader, *entries, *count, place);
}

/* Parse a map of structures. Duplicate names are left to the validator. */
static bool read_keyed(struct cbor *cbor, const ProtobufCFieldDescriptor *field,
                       const struct place *place, ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = field->descriptor;
    const ProtobufCFieldDescriptor *value = &type->fields[1];
    size_t *count = &message_member(message, size_t, field->quantifier_offset);
    ProtobufCMessage ***entries = &message_member(message, ProtobufCMessage **, field->offset);
    struct container container;
    struct head head;

    if (!read_item(cbor, &head))
        return false;
    if (head.major != MAP)
        return reader_refuse_type(&cbor->reader, "object", place);
    if (!enter(cbor, &head, &container))
        return false;
    while (has_next(cbor, &container)) {
        ProtobufCMessage *entry = message_new(type);
        char **name = &message_member(entry, char *, type->fields[0].offset);

        *entries = mem_grow(*entries, *count, sizeof(ProtobufCMessage *));
        (*entries)[(*count)++] = entry;
        if (!read_key(cbor, name) || !read_item(cbor, &head) ||
            !read_message(cbor, &head, value->descriptor,
                          &(struct place){.parent = place, .member = *name},
                          &message_member(entry, ProtobufCMessage *, value->offset)))
            return false;
    }
    return true;
}

static bool read_field(struct cbor *cbor, const ProtobufCFieldDescriptor *field,
                       const struct place *place, ProtobufCMessage *message)
{
    if (message_has(message, field))
        return reader_refuse_type(&cbor->reader, "one value", place);
    if (field->descriptor == &ecs__map_entry__descriptor)
        return read_map(cbor, field, place, message);
    if (field_is_keyed(field))
        return read_keyed(cbor, field, place, message);
    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return read_list(cbor, field, place, message);
    if (!read_value(cbor, field, place, &message_member(message, char, field->offset)))
        return false;
    if (field->quantifier_offset)
        message_member(message, protobuf_c_boolean, field->quantifier_offset) = true;
    return true;
}

/* Read a member that is not in the schema, and refuse it if it has a non-default value. "__type",
 * which may name a union's type, is ignored. */
static bool skip_unknown_member(struct cbor *cbor, const ProtobufCMessageDescriptor *type,
                                const struct place *place)
{
    const uint8_t *at = cbor->at;
    scope(json_decref) json_t *json = read_json(cbor);
    scope(message_free) ProtobufCMessage *message = NULL;
    const ProtobufCMessageDescriptor *extension;

    if (!json)
        return false;
    if (strcmp(place->member, "__type") == 0)
        return true;
    if (!reader_skip_unknown(&cbor->reader, type, json, place, &extension))
        return false;
    if (!extension)
        return true;
    cbor->at = at;
    message = message_new(extension);
    return read_field(cbor, json_name_field(extension, place->member), place, message);
}

static bool read_member(struct cbor *cbor, const struct place *up, ProtobufCMessage *message)
{
    scope(text_free) char *key = NULL;
    const ProtobufCFieldDescriptor *field;
    struct place place = {.parent = up};

    if (!read_key(cbor, &key))
        return false;
    if (accept_null(cbor))
        return true;
    place.member = key;
    field = json_name_field(message->descriptor, key);
    return field ? read_field(cbor, field, &place, message)
                 : skip_unknown_member(cbor, message->descriptor, &place);
}

static bool read_message(struct cbor *cbor, const struct head *head,
                         const ProtobufCMessageDescriptor *type, const struct place *place,
                         ProtobufCMessage **out)
{
    scope(message_free) ProtobufCMessage *message = NULL;
    struct container container;

    if (head->major != MAP)
        return reader_refuse_type(&cbor->reader, "object", place);
    if (!enter(cbor, head, &container))
        return false;
    message = message_new(type);
    while (has_next(cbor, &container))
        if (!read_member(cbor, place, message))
            return false;
    *out = steal(message);
    return true;
}

/* ---- entry points */

static struct cbor cbor_of(struct bytes bytes, const ProtobufCMessageDescriptor *type)
{
    const uint8_t *start = bytes.base;

    return (struct cbor){
        .start = start, .at = start, .end = start + bytes.len, .limits = body_limits_of(type)};
}

static bool read_request(struct cbor *cbor, const ProtobufCMessageDescriptor *type,
                         ProtobufCMessage **out)
{
    static const struct place root;
    scope(message_free) ProtobufCMessage *message = NULL;
    struct head head;

    if (left(cbor) > cbor->limits.bytes)
        return reader_refuse_text(&cbor->reader, "Request body exceeds %u bytes",
                                  cbor->limits.bytes);
    if (!read_item(cbor, &head) || !read_message(cbor, &head, type, &root, &message))
        return false;
    if (left(cbor) > 0)
        return refuse(cbor);
    *out = steal(message);
    return true;
}

int cbor_parse(const ProtobufCMessageDescriptor *type, struct bytes request, ProtobufCMessage **out,
               Command__Problem **out_problem)
{
    struct cbor cbor = cbor_of(request, type);

    cbor.reader.request = type;
    if (request.len == 0) {
        *out = message_new(type);
        return 0;
    }
    if (read_request(&cbor, type, out))
        return 0;
    *out_problem = cbor.reader.problem;
    return JSON_REFUSED;
}

json_t *cbor_to_json(struct bytes item)
{
    struct cbor cbor = cbor_of(item, NULL);
    json_t *json = read_json(&cbor);

    if (json && left(&cbor) > 0) {
        json_decref(json);
        json = NULL;
    }
    problem_free(cbor.reader.problem);
    return json;
}
