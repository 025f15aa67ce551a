/*
 * Generates JSON requests from message descriptors. Any member may be present, absent, empty, very
 * long, repeated, of an unknown value or of the wrong type.
 *
 * A request starts from a valid seed, and then a few members are mutated at any depth. A member's
 * name determines which values are likely to be accepted.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "proto/codec/json_name.h"
#include "proto/codec/printed.h"
#include "proto/ecs.pb-c.h"
#include "server/base/bytes.h"
#include "server/base/must.h"
#include "tests/unit/request_pool.h"

struct generator {
    struct rng rng;
    struct pool pool;
    const char *next_token; /* Token that continues the requested listing; NULL: none. */
};

enum { MAKE_DEPTH = 7 };

/* ---- strings and numbers */

/* Members that accept only a few values, which are separated by '|'. */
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

/* Pick one of the alternatives separated by '|'. */
static inline json_t *one_of(struct generator *generator, const char *texts)
{
    size_t count = 1;

    for (const char *c = texts; *c; c++)
        count += *c == '|';
    for (size_t skipped = rng_below(&generator->rng, count); skipped > 0; skipped--)
        texts = strchr(texts, '|') + 1;
    return json_stringn(texts, strcspn(texts, "|"));
}

/* Generate a long or unusual string. */
static inline json_t *odd_text(struct generator *generator)
{
    static const size_t lengths[] = {0,    1,    32,   36,   63,   64,    65,    128,
                                     129,  255,  256,  257,  512,  513,   1000,  1024,
                                     1025, 2048, 2049, 4096, 4097, 10240, 65536, 70000};
    static const char *const pieces[] = {
        "x", "0", "/", ".", "-", " ", "\xc3\xbc", "\xf0\x9f\x98\x80", "\n", "%s", "a.", "9"};
    size_t length = lengths[rng_below(&generator->rng, sizeof lengths / sizeof *lengths)];
    const char *piece = pieces[rng_below(&generator->rng, sizeof pieces / sizeof *pieces)];
    struct buffer text = {0};
    json_t *json;

    while (text.len < length)
        buffer_append_text(&text, piece);
    json = json_string(buffer_text(&text));
    buffer_fini(&text);
    return json;
}

static inline json_t *make_text(struct generator *generator, const ProtobufCMessageDescriptor *type,
                                const char *field)
{
    struct noun noun = noun_of(type, field);
    const char *known;

    if (rng_below(&generator->rng, 40) == 0)
        return odd_text(generator);
    if (generator->next_token && strcmp(field, "next_token") == 0)
        return json_string(generator->next_token);
    for (size_t i = 0; i < sizeof likely / sizeof *likely; i++)
        if (strcmp(likely[i].member, field) == 0 && rng_below(&generator->rng, 8) > 0)
            return one_of(generator, likely[i].texts);
    if (rng_below(&generator->rng, 16) == 0)
        *noun.text = '\0'; /* Matches any name. */
    known = pool_pick(&generator->pool, &generator->rng, noun);
    if (known && rng_below(&generator->rng, 4) > 0)
        return json_string(known);
    return one_of(generator, "web|api|default|data|blue|a|b");
}

static inline json_t *make_number(struct generator *generator)
{
    static const json_int_t likely_values[] = {0,  1,  1,  1,   2,   2,   3,   5,    10,
                                               50, 60, 64, 100, 128, 200, 256, 1024, 8080};
    static const json_int_t odd_values[] = {-1,        -2,         INT32_MAX, INT32_MIN, INT64_MAX,
                                            INT64_MIN, UINT32_MAX, 65535,     65536,     100000};

    if (rng_below(&generator->rng, 20) == 0)
        return json_integer(
            odd_values[rng_below(&generator->rng, sizeof odd_values / sizeof *odd_values)]);
    return json_integer(
        likely_values[rng_below(&generator->rng, sizeof likely_values / sizeof *likely_values)]);
}

static inline json_t *make_real(struct generator *generator)
{
    static const double values[] = {0,  1,     50,     75.5, 100, 33.333333333333336,
                                    -1, 1e308, 1e-308, 0.1};

    return json_real(values[rng_below(&generator->rng, sizeof values / sizeof *values)]);
}

/* ---- members and messages */

static inline json_t *make_message(struct generator *generator,
                                   const ProtobufCMessageDescriptor *type, int depth);

static inline json_t *make_value(struct generator *generator,
                                 const ProtobufCMessageDescriptor *type,
                                 const ProtobufCFieldDescriptor *field, int depth)
{
    const ProtobufCEnumDescriptor *values = field->descriptor;

    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
        return make_text(generator, type, field->name);
    case PROTOBUF_C_TYPE_MESSAGE:
        return make_message(generator, field->descriptor, depth + 1);
    case PROTOBUF_C_TYPE_BYTES:
        return one_of(generator, "AP8=|AQ==|");
    case PROTOBUF_C_TYPE_BOOL:
        return json_boolean(rng_below(&generator->rng, 2));
    case PROTOBUF_C_TYPE_ENUM:
        return json_string(
            json_name_of_value(&values->values[rng_below(&generator->rng, values->n_values)]));
    case PROTOBUF_C_TYPE_DOUBLE:
    case PROTOBUF_C_TYPE_FLOAT:
        return make_real(generator);
    default:
        return make_number(generator);
    }
}

static inline json_t *make_map(struct generator *generator, const char *field)
{
    static const char *const keys[] = {"AWS_INSTANCE_IPV4", "AWS_INSTANCE_PORT", "a", "b",
                                       "max-size",          "AWSCURRENT",        ""};
    json_t *map = json_object();

    (void)field;
    for (size_t left = rng_below(&generator->rng, 4); left > 0; left--)
        json_object_set_new(map, keys[rng_below(&generator->rng, sizeof keys / sizeof *keys)],
                            one_of(generator, "10.0.0.1|80|1|x||10m"));
    return map;
}

static inline json_t *make_member(struct generator *generator,
                                  const ProtobufCMessageDescriptor *type,
                                  const ProtobufCFieldDescriptor *field, int depth)
{
    static const uint8_t counts[] = {1, 1, 1, 1, 1, 2, 2, 3, 0};
    json_t *list;

    if (field->descriptor == &ecs__map_entry__descriptor)
        return make_map(generator, field->name);
    if (field->descriptor == &sqs__message_attribute__descriptor)
        return json_pack("{s{so so}}", rng_below(&generator->rng, 2) ? "a" : "AWSTraceHeader",
                         "DataType", one_of(generator, "String|Number.int|Binary|"), "StringValue",
                         one_of(generator, "1|x|"));
    if (field_is_keyed(field)) {
        const ProtobufCMessageDescriptor *entry = field->descriptor;

        return json_pack("{so}", rng_below(&generator->rng, 2) ? "a" : "t",
                         make_value(generator, entry, &entry->fields[1], depth));
    }
    if (field->label != PROTOBUF_C_LABEL_REPEATED)
        return make_value(generator, type, field, depth);
    list = json_array();
    for (size_t left = counts[rng_below(&generator->rng, sizeof counts)]; left > 0; left--)
        json_array_append_new(list, make_value(generator, type, field, depth));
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

/* Add each missing member with a probability of 1 in `one_in`. */
static inline void fill_message(struct generator *generator, json_t *message,
                                const ProtobufCMessageDescriptor *type, int depth, uint64_t one_in)
{
    for (unsigned i = 0; i < type->n_fields && depth < MAKE_DEPTH; i++)
        if (!get_member(message, type, &type->fields[i]) && rng_below(&generator->rng, one_in) == 0)
            set_member(message, type, &type->fields[i],
                       make_member(generator, type, &type->fields[i], depth));
}

static inline json_t *make_message(struct generator *generator,
                                   const ProtobufCMessageDescriptor *type, int depth)
{
    json_t *message = json_object();

    fill_message(generator, message, type, depth,
                 type->n_fields > 8 ? 4 : 1 + rng_below(&generator->rng, 3));
    return message;
}

/* ---- mutations */

static inline json_t *odd_value(struct generator *generator, const ProtobufCFieldDescriptor *field,
                                const json_t *now)
{
    json_t *list;

    switch (rng_below(&generator->rng, 6)) {
    case 0:
        return json_null();
    case 1: /* Empty. */
        return field->label == PROTOBUF_C_LABEL_REPEATED ? json_array()
               : field->type == PROTOBUF_C_TYPE_MESSAGE  ? json_object()
                                                         : json_string("");
    case 2:
        return odd_text(generator);
    case 3:
        return make_number(generator);
    case 4:
        return json_string("NONSENSE");
    default: /* The same value many times. */
        list = json_array();
        for (size_t left = (size_t)2 << rng_below(&generator->rng, 9); left > 0 && now; left--)
            json_array_append(list, json_is_array(now) && json_array_size(now)
                                        ? json_array_get(now, 0)
                                        : (json_t *)now);
        return list;
    }
}

enum { TYPES = 4096 }; /* Far more than the number of message types. */

/* Return the number of members of this type at any depth. The result is cached. */
static inline uint64_t count_nested_members(const ProtobufCMessageDescriptor *type)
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
    known[at].type = type; /* A recursive reference counts as 0. */
    for (unsigned i = 0; i < type->n_fields; i++)
        count += 1 + (type->fields[i].type == PROTOBUF_C_TYPE_MESSAGE
                          ? count_nested_members(type->fields[i].descriptor)
                          : 0);
    return known[at].count = count;
}

/* Pick a member, weighted so that members at any depth are equally likely. */
static inline const ProtobufCFieldDescriptor *pick_member(struct generator *generator,
                                                          const ProtobufCMessageDescriptor *type)
{
    const ProtobufCFieldDescriptor *found = NULL;
    uint64_t total = 0;

    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        uint64_t count =
            1 +
            (field->type == PROTOBUF_C_TYPE_MESSAGE ? count_nested_members(field->descriptor) : 0);

        total += count;
        if (rng_below(&generator->rng, total) < count)
            found = field;
    }
    return found;
}

/* Mutate one member of this message or of a nested one. */
static inline void mutate_member(struct generator *generator, json_t *message,
                                 const ProtobufCMessageDescriptor *type, int depth)
{
    const ProtobufCFieldDescriptor *field = NULL;
    json_t *now = NULL;
    uint64_t choice = rng_below(&generator->rng, 16);

    if (type->n_fields == 0)
        return;
    for (int tries = 0; tries == 0 || (tries < 3 && json_is_string(now)); tries++) {
        field = pick_member(generator, type);
        now = get_member(message, type, field); /* Prefer to keep existing names. */
    }
    if (json_is_array(now) && json_array_size(now) > 0 && choice > 3)
        now = json_array_get(now, rng_below(&generator->rng, json_array_size(now)));
    if (json_is_object(now) && field->type == PROTOBUF_C_TYPE_MESSAGE &&
        field->descriptor != &ecs__map_entry__descriptor && choice > 3)
        mutate_member(generator, now, field->descriptor, depth + 1);
    else if (choice == 0)
        fill_message(generator, message, type, depth, 1);
    else if (choice <= 2)
        set_member(message, type, field, odd_value(generator, field, now));
    else if (choice == 3)
        set_member(message, type, field, json_null());
    else
        set_member(message, type, field, make_member(generator, type, field, depth));
}

/* Expand a placeholder in a seed: "@task" to the name of an existing task, "?a|b" to one of the
 * alternatives. Return NULL if the value is not a placeholder. */
static inline json_t *expand_placeholder(struct generator *generator, const json_t *value)
{
    const char *text = json_string_value(value);
    const char *known;
    struct noun noun;

    if (!text || (*text != '@' && *text != '?'))
        return NULL;
    if (*text == '?')
        return one_of(generator, text + 1);
    snprintf(noun.text, sizeof noun.text, "%s", text + 1);
    noun.form = strip_form(noun.text);
    known = pool_pick(&generator->pool, &generator->rng, noun);
    return json_string(known ? known : "web");
}

static inline void expand_placeholders(struct generator *generator, json_t *json)
{
    const char *key;
    json_t *value, *replacement;
    size_t i;

    json_array_foreach(json, i, value)
    {
        replacement = expand_placeholder(generator, value);
        if (replacement)
            json_array_set_new(json, i, replacement);
        else
            expand_placeholders(generator, value);
    }
    json_object_foreach(json, key, value)
    {
        replacement = expand_placeholder(generator, value);
        if (replacement)
            json_object_set_new(json, key, replacement);
        else
            expand_placeholders(generator, value);
    }
}

/* Return the JSON of the seed `start` with `changes` members mutated. The caller frees the
 * result. */
static inline char *make_request(struct generator *generator,
                                 const ProtobufCMessageDescriptor *type, const char *start,
                                 unsigned changes)
{
    json_t *message = json_loads(start, 0, NULL);
    char *text;

    if (!message)
        message = json_object();
    expand_placeholders(generator, message);
    for (; changes > 0; changes--)
        mutate_member(generator, message, type, 1);
    text = json_dumps(message, JSON_COMPACT);
    json_decref(message);
    return text;
}
