#include "proto/codec/reader.h"

#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/codec/json_name.h"
#include "proto/codec/problem.h"
#include "proto/codec/unsupported.h"
#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/timestamp.h"

/* Truncates user input that is quoted in an error. */
#define QUOTED "%.64s"

/* The latest timestamp: the end of the year 9999. */
#define TIME_MAX_S INT64_C(253402300799)

enum { DECIMAL = 10, TEXT_CHARS = 1024 }; /* Maximum length of a problem's message. */

static void append_place(const struct place *place, struct buffer *out)
{
    if (!place->parent)
        return;
    append_place(place->parent, out);
    if (!place->member) {
        buffer_append_format(out, "[%zu]", place->index);
        return;
    }
    if (out->len > 0)
        buffer_append(out, ".", 1);
    buffer_append_format(out, QUOTED, place->member);
}

void reader_set_type_problem(struct reader *reader, const char *expected, const struct place *place)
{
    scope(buffer_fini) struct buffer path = {0};

    append_place(place, &path);
    reader_set_problem(reader, "Expected %s at %s", expected,
                       path.len ? buffer_text(&path) : "the start");
}

void reader_set_problem(struct reader *reader, const char *format, ...)
{
    char text[TEXT_CHARS];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    reader->problem = problem_new(COMMAND__ERROR_CODE__ERROR_SERIALIZATION, "%s", text);
}

static bool refuse_range(struct reader *reader, const char *what, const struct place *place)
{
    scope(buffer_fini) struct buffer path = {0};

    append_place(place, &path);
    return reader_refuse_text(reader, "%s out of range at %s", what, buffer_text(&path));
}

static bool refuse_enum(struct reader *reader, const ProtobufCEnumDescriptor *type,
                        const char *text, const struct place *place)
{
    scope(buffer_fini) struct buffer path = {0};
    scope(buffer_fini) struct buffer known = {0};

    append_place(place, &path);
    for (unsigned i = 0; i < type->n_values; i++)
        buffer_append_format(&known, "%s%s", i > 0 ? ", " : "",
                             json_name_of_value(&type->values[i]));
    reader->problem = problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                  "Value '" QUOTED "' at '%s' failed to satisfy constraint: "
                                  "Member must satisfy enum value set: [%s]",
                                  text, buffer_text(&path), buffer_text(&known));
    return false;
}

bool reader_skip_unknown(struct reader *reader, const ProtobufCMessageDescriptor *type,
                         const json_t *value, const struct place *place,
                         const ProtobufCMessageDescriptor **out_extension)
{
    scope(buffer_fini) struct buffer path = {0};

    *out_extension = NULL;
    if (!reader->request)
        return true;
    *out_extension = unsupported_extension(type, place->member);
    if (!unsupported_is_requested(type, place->member, value))
        return true;
    append_place(place, &path);
    reader->problem = problem_new(unsupported_code(reader->request), "%s is not supported by Cais.",
                                  buffer_text(&path));
    return false;
}

static int compare_keys(const void *one, const void *other)
{
    return strcmp((*(Ecs__MapEntry *const *)one)->key, (*(Ecs__MapEntry *const *)other)->key);
}

bool reader_check_keys(struct reader *reader, Ecs__MapEntry *const *entries, size_t count,
                       const struct place *place)
{
    Ecs__MapEntry **sorted;
    bool are_unique = true;

    if (count < 2)
        return true;
    sorted = mem_copy(entries, count * sizeof *sorted);
    qsort(sorted, count, sizeof *sorted, compare_keys);
    for (size_t i = 1; i < count && are_unique; i++)
        are_unique = strcmp(sorted[i - 1]->key, sorted[i]->key) != 0;
    free(sorted);
    return are_unique || reader_refuse_type(reader, "unique keys", place);
}

/* ---- values, by field type */

static bool put_integer(struct reader *reader, const struct value *value, const struct place *place,
                        int64_t min, int64_t max, int64_t *out)
{
    if (value->kind != VALUE_INTEGER)
        return reader_refuse_type(reader, "integer", place);
    if (value->integer < min || value->integer > max)
        return refuse_range(reader, "Integer", place);
    *out = value->integer;
    return true;
}

/* Round down to milliseconds, like Cais's own records, so that anything recorded after this moment
 * never has an earlier time. Add a little first, because for many whole milliseconds the nearest
 * double is slightly too small. */
static int64_t milliseconds(double seconds)
{
    double ms = seconds * 1000;

    return (int64_t)(ms + ms * 0x1p-51);
}

static bool put_time(struct reader *reader, const struct value *value, const struct place *place,
                     int64_t *out)
{
    double seconds = value->kind == VALUE_INTEGER ? (double)value->integer : value->real;

    if (value->kind != VALUE_INTEGER && value->kind != VALUE_REAL)
        return reader_refuse_type(reader, "timestamp in seconds", place);
    if (!(seconds >= 0 && seconds <= (double)TIME_MAX_S)) /* NaN is refused here, too. */
        return refuse_range(reader, "Timestamp", place);
    *out = value->kind == VALUE_INTEGER ? value->integer * 1000 : milliseconds(seconds);
    return true;
}

/* In JSON, SDKs send NaN and the infinities as strings. */
static bool is_not_finite(const struct value *value)
{
    if (value->kind != VALUE_TEXT)
        return value->kind == VALUE_REAL && !isfinite(value->real);
    return strcmp(value->text, "NaN") == 0 ||
           strcmp(value->text + (*value->text == '-'), "Infinity") == 0;
}

/* CloudWatch parses NaN and the infinities, but refuses them as values. */
static bool refuse_metric_value(struct reader *reader, const struct place *place)
{
    scope(buffer_fini) struct buffer path = {0};

    append_place(place, &path);
    reader->problem =
        problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                    "The value for parameter %s is invalid: it is not finite.", buffer_text(&path));
    return false;
}

static bool put_real(struct reader *reader, const struct value *value, const struct place *place,
                     double *out)
{
    if (is_not_finite(value) && reader->request &&
        strcmp(reader->request->package_name, "cloudwatch") == 0)
        return refuse_metric_value(reader, place);
    if (value->kind != VALUE_INTEGER && value->kind != VALUE_REAL)
        return reader_refuse_type(reader, "number", place);
    if (value->kind == VALUE_REAL && !isfinite(value->real))
        return refuse_range(reader, "Number", place);
    *out = value->kind == VALUE_INTEGER ? (double)value->integer : value->real;
    return true;
}

/* ECS reads a port mapping's protocol loosely, and published task definitions rely on that. */
static const char *transport_protocol(const char *text)
{
    if (strcasecmp(text, "tcp") == 0 || strcasecmp(text, "http") == 0 ||
        strcasecmp(text, "https") == 0)
        return "tcp";
    return strcasecmp(text, "udp") == 0 ? "udp" : text;
}

static bool put_enum(struct reader *reader, const ProtobufCEnumDescriptor *type,
                     const struct value *value, const struct place *place, int *out)
{
    const ProtobufCEnumValue *known;

    if (value->kind != VALUE_TEXT)
        return reader_refuse_type(reader, "string", place);
    if (type == &ecs__transport_protocol__value__descriptor)
        known = json_name_value(type, transport_protocol(value->text));
    else
        known = json_name_value(type, value->text);
    if (!known)
        return refuse_enum(reader, type, value->text, place);
    *out = known->value;
    return true;
}

static bool put_bytes(struct reader *reader, const struct value *value, const struct place *place,
                      ProtobufCBinaryData *out)
{
    scope(buffer_fini) struct buffer bytes = {0};

    if (value->kind == VALUE_BYTES)
        buffer_append(&bytes, value->bytes.base, value->bytes.len);
    else if (value->kind != VALUE_TEXT || !base64_read(value->text, &bytes))
        return reader_refuse_type(reader, "base64", place);
    *out = (ProtobufCBinaryData){bytes.len, steal(bytes.base)};
    return true;
}

bool reader_put(struct reader *reader, const ProtobufCFieldDescriptor *field,
                const struct value *value, const struct place *place, void *at)
{
    int64_t integer;
    double real;

    switch (field->type) {
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
        if (!put_integer(reader, value, place, INT32_MIN, INT32_MAX, &integer))
            return false;
        *(int32_t *)at = (int32_t)integer;
        return true;
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
        if (!put_integer(reader, value, place, 0, UINT32_MAX, &integer))
            return false;
        *(uint32_t *)at = (uint32_t)integer;
        return true;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
        return put_integer(reader, value, place, INT64_MIN, INT64_MAX, at);
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        return put_integer(reader, value, place, 0, INT64_MAX, at);
    case PROTOBUF_C_TYPE_SFIXED64:
        return put_time(reader, value, place, at);
    case PROTOBUF_C_TYPE_FLOAT:
        if (!put_real(reader, value, place, &real))
            return false;
        *(float *)at = (float)real;
        return true;
    case PROTOBUF_C_TYPE_DOUBLE:
        return put_real(reader, value, place, at);
    case PROTOBUF_C_TYPE_BOOL:
        if (value->kind != VALUE_BOOLEAN)
            return reader_refuse_type(reader, "boolean", place);
        *(protobuf_c_boolean *)at = value->boolean;
        return true;
    case PROTOBUF_C_TYPE_ENUM:
        return put_enum(reader, field->descriptor, value, place, at);
    case PROTOBUF_C_TYPE_STRING:
        if (value->kind != VALUE_TEXT)
            return reader_refuse_type(reader, "string", place);
        *(char **)at = mem_string(value->text);
        return true;
    case PROTOBUF_C_TYPE_BYTES:
        return put_bytes(reader, value, place, at);
    case PROTOBUF_C_TYPE_MESSAGE:
        break;
    }
    return reader_refuse_type(reader, "object", place);
}

/* ---- converting strings to values of any type */

static struct value integer_of(const char *text)
{
    char *end;
    long long integer;

    errno = 0;
    integer = strtoll(text, &end, DECIMAL);
    if (!*text || *end || errno)
        return (struct value){VALUE_TEXT, .text = text};
    return (struct value){VALUE_INTEGER, .integer = integer};
}

static struct value real_of(const char *text)
{
    char *end;
    double real = strtod(text, &end);

    if (!*text || *end)
        return (struct value){VALUE_TEXT, .text = text};
    return (struct value){VALUE_REAL, .real = real};
}

static struct value time_of(const char *text)
{
    int64_t ms;

    if (!timestamp_read(text, &ms))
        return (struct value){VALUE_TEXT, .text = text};
    return (struct value){VALUE_REAL, .real = (double)ms / 1000};
}

/* A string that does not parse as the type stays a string, which reader_put() refuses. */
static struct value value_of(ProtobufCType type, const char *text)
{
    bool is_true = strcmp(text, "true") == 0;

    switch (type) {
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_BYTES:
    case PROTOBUF_C_TYPE_ENUM:
    case PROTOBUF_C_TYPE_MESSAGE:
        break;
    case PROTOBUF_C_TYPE_BOOL:
        if (is_true || strcmp(text, "false") == 0)
            return (struct value){VALUE_BOOLEAN, .boolean = is_true};
        break;
    case PROTOBUF_C_TYPE_SFIXED64:
        return time_of(text);
    case PROTOBUF_C_TYPE_FLOAT:
    case PROTOBUF_C_TYPE_DOUBLE:
        return real_of(text);
    default:
        return integer_of(text);
    }
    return (struct value){VALUE_TEXT, .text = text};
}

bool reader_put_text(struct reader *reader, const ProtobufCFieldDescriptor *field, const char *text,
                     const struct place *place, void *at)
{
    struct value value = value_of(field->type, text);

    return reader_put(reader, field, &value, place, at);
}
