/*
 * List elements may come in any order, so the parameters are first collected in a tree of JSON
 * objects. Each object is then converted to the matching field of the message.
 */
#include "proto/wire/form.h"

#include <ctype.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/body_limits.h"
#include "proto/codec/json.h"
#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/codec/reader.h"
#include "proto/ecs.pb-c.h"
#include "proto/limits/api.h"
#include "proto/wire/flat.h"
#include "proto/wire/list_item.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/scope.h"
#include "server/base/utf8.h"

enum { HEXADECIMAL = 16, INVALID_UTF8_BYTE = 0xff };

SCOPED(json_t *, json_decref);

/* ---- name=value pairs */

/* Decode percent-encoding. A '%' without two hex digits is literal. A NUL becomes an invalid UTF-8
 * byte, so that the string is refused. The caller frees the result. */
static char *decode(const char *from, size_t len, bool plus)
{
    char *out = mem_zeroed(1, len + 1);
    size_t used = 0;

    for (size_t i = 0; i < len; i++) {
        bool escaped = from[i] == '%' && i + 2 < len && isxdigit((unsigned char)from[i + 1]) &&
                       isxdigit((unsigned char)from[i + 2]);

        if (escaped) {
            char digits[] = {from[i + 1], from[i + 2], '\0'};

            out[used] = (char)strtoul(digits, NULL, HEXADECIMAL);
            if (out[used++] == '\0')
                out[used - 1] = (char)INVALID_UTF8_BYTE;
            i += 2;
        } else {
            out[used++] = plus && from[i] == '+' ? ' '
                          : from[i]              ? from[i]
                                                 : (char)INVALID_UTF8_BYTE;
        }
    }
    return out;
}

char *form_decode(struct bytes encoded, bool plus)
{
    char *text = decode(encoded.base, encoded.len, plus);

    if (!text[utf8_length(text)])
        return text;
    free(text);
    return NULL;
}

struct pair {
    char *name;
    char *value;
};

static void pair_fini(struct pair *pair)
{
    free(pair->name);
    free(pair->value);
}

/* Consume the next pair. Returns false at the end. Free *out with pair_fini(). */
static bool next_pair(struct bytes *rest, struct pair *out)
{
    const char *text = rest->base;
    const char *end = rest->len > 0 ? memchr(text, '&', rest->len) : NULL;
    size_t len = end ? (size_t)(end - text) : rest->len;
    const char *equals = len > 0 ? memchr(text, '=', len) : NULL;
    size_t name_len = equals ? (size_t)(equals - text) : len;

    if (rest->len == 0)
        return false;
    out->name = decode(text, name_len, true);
    out->value = equals ? decode(equals + 1, len - name_len - 1, true) : mem_string("");
    rest->base = text + len + (end ? 1 : 0);
    rest->len -= len + (end ? 1 : 0);
    return true;
}

char *form_value(struct bytes form, const char *name)
{
    struct pair pair;
    char *found = NULL;

    while (!found && next_pair(&form, &pair)) {
        if (strcmp(pair.name, name) == 0)
            found = steal(pair.value);
        pair_fini(&pair);
    }
    return found;
}

/* ---- the tree: objects, with strings as leaves */

/* Insert a value into the tree. Returns false if its name conflicts with another value or is too
 * deep, or if a string is not UTF-8. */
static bool tree_insert(json_t *tree, char *name, const char *value)
{
    char *rest = name, *part = strsep(&rest, ".");

    for (unsigned depth = 0; rest; part = strsep(&rest, "."), depth++) {
        if (!json_object_get(tree, part) && json_object_set_new(tree, part, json_object()) != 0)
            return false;
        tree = json_object_get(tree, part);
        if (!json_is_object(tree) || depth > LIMIT_JSON_DEPTH)
            return false;
    }
    return !json_is_object(json_object_get(tree, part)) &&
           json_object_set_new(tree, part, json_string(value)) == 0;
}

static bool is_protocol_parameter(const char *name)
{
    return !*name || strcmp(name, "Action") == 0 || strcmp(name, "Version") == 0 ||
           strncmp(name, "X-Amz-", strlen("X-Amz-")) == 0;
}

static json_t *read_tree(struct bytes form, unsigned max_values)
{
    scope(json_decref) json_t *tree = json_object();
    struct pair pair;
    size_t count = 0;
    bool is_ok = true;

    while (is_ok && next_pair(&form, &pair)) {
        is_ok = ++count <= max_values &&
                (is_protocol_parameter(pair.name) || tree_insert(tree, pair.name, pair.value));
        pair_fini(&pair);
    }
    return is_ok ? steal(tree) : NULL;
}

/* ---- lists */

/* Return a list element's number, or 0 if the name is not a number. */
static unsigned long element_number(const char *name)
{
    return strspn(name, "0123456789") == strlen(name) ? number_prefix(name) : 0;
}

static int compare_element_numbers(const void *one, const void *other)
{
    unsigned long left = element_number(*(const char *const *)one);
    unsigned long right = element_number(*(const char *const *)other);

    return (left > right) - (left < right);
}

/* Return the names of a list's elements, sorted by number, or NULL if it is not a list. The caller
 * frees the array; the names are borrowed. */
static const char **sorted_element_names(json_t *tree, size_t *out_count)
{
    const char **names = mem_new_array(const char *, json_object_size(tree) + 1);
    const char *name;
    json_t *value;
    bool is_ok = json_is_object(tree);

    *out_count = 0;
    json_object_foreach(tree, name, value)
    {
        names[(*out_count)++] = name;
        is_ok = is_ok && element_number(name) > 0;
    }
    qsort(names, *out_count, sizeof *names, compare_element_numbers);
    if (is_ok)
        return names;
    free(names);
    return NULL;
}

/* Like sorted_element_names(), but descends into a "member" or "entry" object if there is one.
 * "Tags=" is an empty list. */
static const char **list_element_names(json_t **tree, const char *wrapper, size_t *out_count)
{
    json_t *inner = json_object_get(*tree, wrapper);

    *out_count = 0;
    if (json_is_string(*tree) && !*json_string_value(*tree))
        return mem_new_array(const char *, 1);
    if (inner && json_object_size(*tree) == 1)
        *tree = inner;
    return sorted_element_names(*tree, out_count);
}

/* ---- messages: each returns false if it refuses the request */

static bool read_message(struct reader *reader, const ProtobufCMessageDescriptor *type,
                         json_t *tree, const struct place *place, ProtobufCMessage **out);

static bool read_value(struct reader *reader, const ProtobufCFieldDescriptor *field, json_t *tree,
                       const struct place *place, void *at)
{
    struct value none = {.kind = VALUE_OTHER};

    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        return read_message(reader, field->descriptor, tree, place, at);
    if (!json_is_string(tree))
        return reader_put(reader, field, &none, place, at);
    return reader_put_text(reader, field, json_string_value(tree), place, at);
}

/* *done is always the number of complete elements, so that the message can be freed after an
 * error. */
static bool read_list(struct reader *reader, const ProtobufCFieldDescriptor *field, json_t *tree,
                      const struct place *place, ProtobufCMessage *message)
{
    size_t *done = &message_member(message, size_t, field->quantifier_offset);
    size_t size = message_value_size(field->type), count;
    bool is_map = json_is_object(json_object_get(tree, "entry")); /* A map of structures. */
    const char *item =
        json_object_get(tree, "member") ? "member" : list_item_name(message->descriptor, field);
    const char **names = list_element_names(&tree, is_map ? "entry" : item, &count);
    bool is_ok = true;
    char *items;

    if (!names)
        return reader_refuse_type(reader, "list", place);
    items = mem_zeroed(count + 1, size);
    message_member(message, void *, field->offset) = items;
    for (size_t i = 0; i < count && is_ok; i++) {
        struct place element = {.parent = place, .index = i};

        is_ok =
            read_value(reader, field, json_object_get(tree, names[i]), &element, items + i * size);
        *done += is_ok;
    }
    free(names);
    return is_ok;
}

/* Create a map entry. Returns NULL if the object is not a key with a value. The caller frees the
 * result. */
static Ecs__MapEntry *read_entry(json_t *tree)
{
    json_t *key = json_object_get(tree, "key"), *value = json_object_get(tree, "value");
    Ecs__MapEntry *entry;

    if (!key)
        key = json_object_get(tree, "Name");
    if (!key)
        key = json_object_get(tree, "Key");
    if (!value)
        value = json_object_get(tree, "Value");
    if (!json_is_string(key) || !json_is_string(value) || json_object_size(tree) != 2)
        return NULL;
    entry = (Ecs__MapEntry *)message_new(&ecs__map_entry__descriptor);
    entry->key = mem_string(json_string_value(key));
    entry->value = mem_string(json_string_value(value));
    return entry;
}

static bool read_map(struct reader *reader, const ProtobufCFieldDescriptor *field, json_t *tree,
                     const struct place *place, ProtobufCMessage *message)
{
    size_t *done = &message_member(message, size_t, field->quantifier_offset), count;
    const char **names = list_element_names(&tree, "entry", &count);
    Ecs__MapEntry **entries = mem_new_array(Ecs__MapEntry *, count + 1);
    bool is_ok = names != NULL;

    message_member(message, void *, field->offset) = entries;
    for (size_t i = 0; i < count && is_ok; i++) {
        entries[i] = read_entry(json_object_get(tree, names[i]));
        is_ok = entries[i] != NULL;
        *done += is_ok;
    }
    free(names);
    return is_ok ? reader_check_keys(reader, entries, *done, place)
                 : reader_refuse_type(reader, "entries with a key and a value", place);
}

static bool read_field(struct reader *reader, const ProtobufCFieldDescriptor *field, json_t *tree,
                       const struct place *place, ProtobufCMessage *message)
{
    if (field->descriptor == &ecs__map_entry__descriptor)
        return read_map(reader, field, tree, place, message);
    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return read_list(reader, field, tree, place, message);
    if (!read_value(reader, field, tree, place, &message_member(message, char, field->offset)))
        return false;
    if (field->quantifier_offset)
        message_member(message, protobuf_c_boolean, field->quantifier_offset) = true;
    return true;
}

/* Convert the strings "false" and "0" to JSON values, so that they are recognised as defaults. The
 * caller frees the result. */
static json_t *to_typed_json(json_t *tree)
{
    const char *text = json_string_value(tree), *name;
    json_t *out, *value;

    if (text && strcmp(text, "false") == 0)
        return json_false();
    if (text)
        return strcmp(text, "0") == 0 ? json_integer(0) : json_incref(tree);
    out = json_object();
    json_object_foreach(tree, name, value) json_object_set_new(out, name, to_typed_json(value));
    return out;
}

/* Handle a member that is not in the schema. */
static bool skip_unknown_member(struct reader *reader, const ProtobufCMessageDescriptor *type,
                                json_t *tree, const struct place *place)
{
    scope(json_decref) json_t *typed = to_typed_json(tree);
    const ProtobufCMessageDescriptor *extension;
    scope(message_free) ProtobufCMessage *message = NULL;

    if (!reader_skip_unknown(reader, type, typed, place, &extension))
        return false;
    if (!extension)
        return true;
    message = message_new(extension);
    return read_field(reader, json_name_field(extension, place->member), tree, place, message);
}

static bool read_message(struct reader *reader, const ProtobufCMessageDescriptor *type,
                         json_t *tree, const struct place *place, ProtobufCMessage **out)
{
    scope(message_free) ProtobufCMessage *message = NULL;
    const char *name;
    json_t *value;

    if (!json_is_object(tree))
        return reader_refuse_type(reader, "object", place);
    message = message_new(type);
    json_object_foreach(tree, name, value)
    {
        const ProtobufCFieldDescriptor *field = json_name_field(type, name);
        struct place member = {.parent = place, .member = name};

        if (!field)
            field = flat_field(type, name);
        if (field && field->label == PROTOBUF_C_LABEL_REPEATED &&
            message_member(message, void *, field->offset))
            return reader_refuse_type(reader, "the list under one name", &member);
        if (field ? !read_field(reader, field, value, &member, message)
                  : !skip_unknown_member(reader, type, value, &member))
            return false;
    }
    *out = steal(message);
    return true;
}

int form_parse(const ProtobufCMessageDescriptor *type, struct bytes form, ProtobufCMessage **out,
               Command__Problem **out_problem)
{
    static const struct place root;
    unsigned max_values = body_limits_of(type).values;
    scope(json_decref) json_t *tree = read_tree(form, max_values);
    struct reader reader = {.request = type};

    if (!tree)
        reader_set_problem(
            &reader,
            "The body is not a valid form, or has more than %u values or %u levels of nesting",
            max_values, LIMIT_JSON_DEPTH);
    else if (read_message(&reader, type, tree, &root, out))
        return 0;
    *out_problem = reader.problem;
    return JSON_REFUSED;
}
