/*
 * Requests made up from the descriptors of their messages: JSON with any member present, absent,
 * empty, longest, repeated, of no known value or of another type.
 *
 * A request begins as one that makes sense, and then a few of its members are changed, at any
 * depth. What a member is called says which values are likely to be taken.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/must.h"
#include "proto/codec/json_name.h"
#include "proto/codec/printed.h"
#include "proto/ecs.pb-c.h"
#include "tests/unit/request_pool.h"

struct maker {
    struct rng rng;
    struct pool pool;
    const char *next_token; /* With which the listing that is asked for goes on; NULL: none. */
};

enum { MAKE_DEPTH = 7 };

/* ---- texts and numbers */

/* Members that take few words only, separated by '|'. */
static const struct {
    const char *member, *texts;
} likely[] = {
    {"cpu", "256|512|1024|.25 vCPU"},
    {"memory", "512|1024|1 GB|2048"},
    {"image", "busybox|example.com/a/b:1.2|a@sha256:"
              "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"},
    {"service_namespace", "ecs"},
    {"scalable_dimension", "ecs:service:DesiredCount"},
    {"policy_type", "TargetTrackingScaling"},
    {"predefined_metric_type",
     "ECSServiceAverageCPUUtilization|ECSServiceAverageMemoryUtilization"},
    {"routing_policy", "MULTIVALUE|WEIGHTED"},
    {"type", "A|SRV|AAAA|String|SecureString|StringList|HTTP"},
    {"resource_type", "Parameter"},
    {"version_stage", "AWSCURRENT|AWSPREVIOUS|mine"},
    {"version_stages", "AWSCURRENT|mine"},
    {"expression", "attribute:ecs.availability-zone == us-east-1a|attribute:a exists|task:group == "
                   "service:web"},
    {"filter", "attribute:ecs.availability-zone == us-east-1a|attribute:a exists"},
    {"field", "attribute:ecs.availability-zone|instanceId|cpu|memory"},
    {"role", "worker|manager"},
    {"status", "OPEN|EVACUATING|FENCED"},
    {"zone", "us-east-1a|us-east-1b"},
    {"path", "/|/a|/a/b"},
    {"container_path", "/data|/var/lib/x"},
    {"source_volume", "web|data"},
    {"source_path", "/tmp/x|/srv"},
    {"command", "CMD-SHELL|CMD|true"},
    {"condition", "START|EQ|HEALTHY"},
    {"resource_id", "service/default/web|service/default/api"},
    {"resource_ids", "service/default/web|service/default/api"},
    {"client_request_token", "01234567-89ab-cdef-0123-456789abcdef"},
    {"key", "Name|Type|name|tag-key|a"},
    {"platform_version", "LATEST|1.4.0"},
};

/* One of several, separated by '|'. */
static inline json_t *one_of(struct maker *maker, const char *texts)
{
    size_t count = 1;

    for (const char *c = texts; *c; c++)
        count += *c == '|';
    for (size_t skipped = rng_below(&maker->rng, count); skipped > 0; skipped--)
        texts = strchr(texts, '|') + 1;
    return json_stringn(texts, strcspn(texts, "|"));
}

/* A text that is long, or strange. */
static inline json_t *odd_text(struct maker *maker)
{
    static const size_t lengths[] = {0,    1,    32,   36,   63,   64,    65,    128,
                                     129,  255,  256,  257,  512,  513,   1000,  1024,
                                     1025, 2048, 2049, 4096, 4097, 10240, 65536, 70000};
    static const char *const pieces[] = {
        "x", "0", "/", ".", "-", " ", "\xc3\xbc", "\xf0\x9f\x98\x80", "\n", "%s", "a.", "9"};
    size_t length = lengths[rng_below(&maker->rng, sizeof lengths / sizeof *lengths)];
    const char *piece = pieces[rng_below(&maker->rng, sizeof pieces / sizeof *pieces)];
    struct buffer text = {0};
    json_t *json;

    while (text.len < length)
        buffer_append_text(&text, piece);
    json = json_string(buffer_text(&text));
    buffer_fini(&text);
    return json;
}

static inline json_t *make_text(struct maker *maker, const ProtobufCMessageDescriptor *type,
                                const char *field)
{
    struct noun noun = noun_of(type, field);
    const char *known;

    if (rng_below(&maker->rng, 40) == 0)
        return odd_text(maker);
    if (maker->next_token && strcmp(field, "next_token") == 0)
        return json_string(maker->next_token);
    for (size_t i = 0; i < sizeof likely / sizeof *likely; i++)
        if (strcmp(likely[i].member, field) == 0 && rng_below(&maker->rng, 8) > 0)
            return one_of(maker, likely[i].texts);
    if (rng_below(&maker->rng, 16) == 0)
        *noun.text = '\0'; /* Anything. */
    known = pool_pick(&maker->pool, &maker->rng, noun);
    if (known && rng_below(&maker->rng, 4) > 0)
        return json_string(known);
    return one_of(maker, "web|api|default|data|blue|a|b");
}

static inline json_t *make_number(struct maker *maker)
{
    static const json_int_t likely_ones[] = {0,  1,  1,  1,   2,   2,   3,   5,    10,
                                             50, 60, 64, 100, 128, 200, 256, 1024, 8080};
    static const json_int_t odd_ones[] = {-1,        -2,         INT32_MAX, INT32_MIN, INT64_MAX,
                                          INT64_MIN, UINT32_MAX, 65535,     65536,     100000};

    if (rng_below(&maker->rng, 20) == 0)
        return json_integer(odd_ones[rng_below(&maker->rng, sizeof odd_ones / sizeof *odd_ones)]);
    return json_integer(
        likely_ones[rng_below(&maker->rng, sizeof likely_ones / sizeof *likely_ones)]);
}

static inline json_t *make_real(struct maker *maker)
{
    static const double ones[] = {0, 1, 50, 75.5, 100, 33.333333333333336, -1, 1e308, 1e-308, 0.1};

    return json_real(ones[rng_below(&maker->rng, sizeof ones / sizeof *ones)]);
}

/* ---- members and messages */

static inline json_t *make_message(struct maker *maker, const ProtobufCMessageDescriptor *type,
                                   int depth);

static inline json_t *make_value(struct maker *maker, const ProtobufCMessageDescriptor *type,
                                 const ProtobufCFieldDescriptor *field, int depth)
{
    const ProtobufCEnumDescriptor *values = field->descriptor;

    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
        return make_text(maker, type, field->name);
    case PROTOBUF_C_TYPE_MESSAGE:
        return make_message(maker, field->descriptor, depth + 1);
    case PROTOBUF_C_TYPE_BYTES:
        return one_of(maker, "AP8=|AQ==|");
    case PROTOBUF_C_TYPE_BOOL:
        return json_boolean(rng_below(&maker->rng, 2));
    case PROTOBUF_C_TYPE_ENUM:
        return json_string(
            json_name_of_value(&values->values[rng_below(&maker->rng, values->n_values)]));
    case PROTOBUF_C_TYPE_DOUBLE:
    case PROTOBUF_C_TYPE_FLOAT:
        return make_real(maker);
    default:
        return make_number(maker);
    }
}

static inline json_t *make_map(struct maker *maker, const char *field)
{
    static const char *const keys[] = {"AWS_INSTANCE_IPV4", "AWS_INSTANCE_PORT", "a", "b",
                                       "max-size",          "AWSCURRENT",        ""};
    json_t *map = json_object();

    (void)field;
    for (size_t left = rng_below(&maker->rng, 4); left > 0; left--)
        json_object_set_new(map, keys[rng_below(&maker->rng, sizeof keys / sizeof *keys)],
                            one_of(maker, "10.0.0.1|80|1|x||10m"));
    return map;
}

static inline json_t *make_member(struct maker *maker, const ProtobufCMessageDescriptor *type,
                                  const ProtobufCFieldDescriptor *field, int depth)
{
    static const uint8_t counts[] = {1, 1, 1, 1, 1, 2, 2, 3, 0};
    json_t *list;

    if (field->descriptor == &ecs__map_entry__descriptor)
        return make_map(maker, field->name);
    if (field->descriptor == &sqs__message_attribute__descriptor)
        return json_pack("{s{so so}}", rng_below(&maker->rng, 2) ? "a" : "AWSTraceHeader",
                         "DataType", one_of(maker, "String|Number.int|Binary|"), "StringValue",
                         one_of(maker, "1|x|"));
    if (field_is_keyed(field)) {
        const ProtobufCMessageDescriptor *entry = field->descriptor;

        return json_pack("{so}", rng_below(&maker->rng, 2) ? "a" : "t",
                         make_value(maker, entry, &entry->fields[1], depth));
    }
    if (field->label != PROTOBUF_C_LABEL_REPEATED)
        return make_value(maker, type, field, depth);
    list = json_array();
    for (size_t left = counts[rng_below(&maker->rng, sizeof counts)]; left > 0; left--)
        json_array_append_new(list, make_value(maker, type, field, depth));
    return list;
}

static inline void set_member(json_t *message, const ProtobufCMessageDescriptor *type,
                              const ProtobufCFieldDescriptor *field, json_t *value)
{
    struct buffer name = {0};

    json_name_append(type, field->name, &name);
    json_object_set_new(message, buffer_text(&name), value);
    buffer_fini(&name);
}

static inline json_t *get_member(json_t *message, const ProtobufCMessageDescriptor *type,
                                 const ProtobufCFieldDescriptor *field)
{
    struct buffer name = {0};
    json_t *value;

    json_name_append(type, field->name, &name);
    value = json_object_get(message, buffer_text(&name));
    buffer_fini(&name);
    return value;
}

/* Each member that is not there yet, with a chance of one in so many. */
static inline void fill_message(struct maker *maker, json_t *message,
                                const ProtobufCMessageDescriptor *type, int depth, uint64_t one_in)
{
    for (unsigned i = 0; i < type->n_fields && depth < MAKE_DEPTH; i++)
        if (!get_member(message, type, &type->fields[i]) && rng_below(&maker->rng, one_in) == 0)
            set_member(message, type, &type->fields[i],
                       make_member(maker, type, &type->fields[i], depth));
}

static inline json_t *make_message(struct maker *maker, const ProtobufCMessageDescriptor *type,
                                   int depth)
{
    json_t *message = json_object();

    fill_message(maker, message, type, depth,
                 type->n_fields > 8 ? 4 : 1 + rng_below(&maker->rng, 3));
    return message;
}

/* ---- changes */

static inline json_t *odd_value(struct maker *maker, const ProtobufCFieldDescriptor *field,
                                const json_t *now)
{
    json_t *list;

    switch (rng_below(&maker->rng, 6)) {
    case 0:
        return json_null();
    case 1: /* Empty. */
        return field->label == PROTOBUF_C_LABEL_REPEATED ? json_array()
               : field->type == PROTOBUF_C_TYPE_MESSAGE  ? json_object()
                                                         : json_string("");
    case 2:
        return odd_text(maker);
    case 3:
        return make_number(maker);
    case 4:
        return json_string("NONSENSE");
    default: /* The same again and again. */
        list = json_array();
        for (size_t left = (size_t)2 << rng_below(&maker->rng, 9); left > 0 && now; left--)
            json_array_append(list, json_is_array(now) && json_array_size(now)
                                        ? json_array_get(now, 0)
                                        : (json_t *)now);
        return list;
    }
}

enum { TYPES = 4096 }; /* More than there are, by far. */

/* How many members a message of this type has, at any depth. Counted once. */
static inline uint64_t members_of(const ProtobufCMessageDescriptor *type)
{
    static struct {
        const ProtobufCMessageDescriptor *type;
        uint64_t count;
    } known[TYPES];
    static size_t known_count;
    size_t at = ((uintptr_t)type >> 3) % TYPES;
    uint64_t count = 0;

    while (known[at].type && known[at].type != type)
        at = (at + 1) % TYPES;
    if (known[at].type)
        return known[at].count;
    must(++known_count < TYPES);
    known[at].type = type; /* Of a type that has itself in it: 0. */
    for (unsigned i = 0; i < type->n_fields; i++)
        count += 1 + (type->fields[i].type == PROTOBUF_C_TYPE_MESSAGE
                          ? members_of(type->fields[i].descriptor)
                          : 0);
    return known[at].count = count;
}

/* Any, so that each member at any depth has the same chance. */
static inline const ProtobufCFieldDescriptor *pick_member(struct maker *maker,
                                                          const ProtobufCMessageDescriptor *type)
{
    const ProtobufCFieldDescriptor *found = NULL;
    uint64_t met = 0;

    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        uint64_t count =
            1 + (field->type == PROTOBUF_C_TYPE_MESSAGE ? members_of(field->descriptor) : 0);

        met += count;
        if (rng_below(&maker->rng, met) < count)
            found = field;
    }
    return found;
}

/* Change one member, of this message or of one in it. */
static inline void change(struct maker *maker, json_t *message,
                          const ProtobufCMessageDescriptor *type, int depth)
{
    const ProtobufCFieldDescriptor *field = NULL;
    json_t *now = NULL;
    uint64_t way = rng_below(&maker->rng, 16);

    if (type->n_fields == 0)
        return;
    for (int tries = 0; tries == 0 || (tries < 3 && json_is_string(now)); tries++) {
        field = pick_member(maker, type);
        now = get_member(message, type, field); /* A name that is there had better stay. */
    }
    if (json_is_array(now) && json_array_size(now) > 0 && way > 3)
        now = json_array_get(now, rng_below(&maker->rng, json_array_size(now)));
    if (json_is_object(now) && field->type == PROTOBUF_C_TYPE_MESSAGE &&
        field->descriptor != &ecs__map_entry__descriptor && way > 3)
        change(maker, now, field->descriptor, depth + 1);
    else if (way == 0)
        fill_message(maker, message, type, depth, 1);
    else if (way <= 2)
        set_member(message, type, field, odd_value(maker, field, now));
    else if (way == 3)
        set_member(message, type, field, json_null());
    else
        set_member(message, type, field, make_member(maker, type, field, depth));
}

/* What a text of a beginning stands for: "@task" for the name of a task that there is, "?a|b" for
 * one of those. NULL: for itself. */
static inline json_t *meaning(struct maker *maker, const json_t *value)
{
    const char *text = json_string_value(value);
    const char *known;
    struct noun noun;

    if (!text || (*text != '@' && *text != '?'))
        return NULL;
    if (*text == '?')
        return one_of(maker, text + 1);
    snprintf(noun.text, sizeof noun.text, "%s", text + 1);
    noun.form = cut_form(noun.text);
    known = pool_pick(&maker->pool, &maker->rng, noun);
    return json_string(known ? known : "web");
}

static inline void name_all(struct maker *maker, json_t *json)
{
    const char *key;
    json_t *value, *meant;
    size_t i;

    json_array_foreach(json, i, value)
    {
        meant = meaning(maker, value);
        if (meant)
            json_array_set_new(json, i, meant);
        else
            name_all(maker, value);
    }
    json_object_foreach(json, key, value)
    {
        meant = meaning(maker, value);
        if (meant)
            json_object_set_new(json, key, meant);
        else
            name_all(maker, value);
    }
}

/* A request that begins as this one, with so many members changed. Gives its text. */
static inline char *make_request(struct maker *maker, const ProtobufCMessageDescriptor *type,
                                 const char *start, unsigned changes)
{
    json_t *message = json_loads(start, 0, NULL);
    char *text;

    if (!message)
        message = json_object();
    name_all(maker, message);
    for (; changes > 0; changes--)
        change(maker, message, type, 1);
    text = json_dumps(message, JSON_COMPACT);
    json_decref(message);
    return text;
}
