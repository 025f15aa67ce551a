/*
 * The names are first put into a tree of JSON objects, since list elements come in any order; then
 * each object becomes the member that the message's descriptor has in its place.
 */
#include "proto/wire/form.h"

#include <ctype.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/base/utf8.h"
#include "proto/codec/body_limits.h"
#include "proto/codec/json.h"
#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/codec/reader.h"
#include "proto/ecs.pb-c.h"
#include "proto/limits/api.h"
#include "proto/wire/flat.h"

enum { DECIMAL = 10, HEXADECIMAL = 16, NO_TEXT = 0xff };

SCOPED(json_t *, json_decref);

/* ---- name=value pairs */

/* Decode percent-encoding; a '%' without two digits stands for itself. A NUL becomes a byte that is
 * not UTF-8, so that the text is refused. Gives a new string. */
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
                out[used - 1] = (char)NO_TEXT;
            i += 2;
        } else {
            out[used++] = plus && from[i] == '+' ? ' ' : from[i] ? from[i] : (char)NO_TEXT;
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

/* Take the next pair and give both texts. Returns false at the end. */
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

/* ---- the tree: objects, with texts as leaves */

/* Put a value into the tree. Returns false if its name leads through another value or is too deep,
 * or if a text is not UTF-8. */
static bool put(json_t *tree, char *name, const char *value)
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

static bool is_nobodys(const char *name)
{
    return !*name || strcmp(name, "Action") == 0 || strcmp(name, "Version") == 0 ||
           strncmp(name, "X-Amz-", strlen("X-Amz-")) == 0;
}

static json_t *read_tree(struct bytes form, unsigned most_values)
{
    scope(json_decref) json_t *tree = json_object();
    struct pair pair;
    size_t count = 0;
    bool fits = true;

    while (fits && next_pair(&form, &pair)) {
        fits =
            ++count <= most_values && (is_nobodys(pair.name) || put(tree, pair.name, pair.value));
        pair_fini(&pair);
    }
    return fits ? steal(tree) : NULL;
}

/* ---- lists */

/* A list element's number; 0 if the name is not a number. */
static unsigned long place_of(const char *name)
{
    return strspn(name, "0123456789") == strlen(name) ? strtoul(name, NULL, DECIMAL) : 0;
}

static int by_place(const void *one, const void *other)
{
    unsigned long left = place_of(*(const char *const *)one);
    unsigned long right = place_of(*(const char *const *)other);

    return (left > right) - (left < right);
}

/* The names of a list's elements, sorted by number; NULL if it is not a list. Gives the array; the
 * names are borrowed. */
static const char **places(json_t *tree, size_t *out_count)
{
    const char **names = mem_new_array(const char *, json_object_size(tree) + 1);
    const char *name;
    json_t *value;
    bool fits = json_is_object(tree);

    *out_count = 0;
    json_object_foreach(tree, name, value)
    {
        names[(*out_count)++] = name;
        fits = fits && place_of(name) > 0;
    }
    qsort(names, *out_count, sizeof *names, by_place);
    if (fits)
        return names;
    free(names);
    return NULL;
}

/* As places(), of the elements within "member" or "entry" if there is such an object. "Tags=" is an
 * empty list. */
static const char **members_of(json_t **tree, const char *within, size_t *out_count)
{
    json_t *inner = json_object_get(*tree, within);

    *out_count = 0;
    if (json_is_string(*tree) && !*json_string_value(*tree))
        return mem_new_array(const char *, 1);
    if (inner && json_object_size(*tree) == 1)
        *tree = inner;
    return places(*tree, out_count);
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

/* *done always is the number of complete elements, so that a message can be freed after an
 * error. */
static bool read_list(struct reader *reader, const ProtobufCFieldDescriptor *field, json_t *tree,
                      const struct place *place, ProtobufCMessage *message)
{
    size_t *done = &message_member(message, size_t, field->quantifier_offset);
    size_t size = message_value_size(field->type), count;
    bool is_map = json_is_object(json_object_get(tree, "entry")); /* One of structures. */
    const char **names = members_of(&tree, is_map ? "entry" : "member", &count);
    bool fits = true;
    char *items;

    if (!names)
        return reader_refuse_type(reader, "list", place);
    items = mem_zeroed(count + 1, size);
    message_member(message, void *, field->offset) = items;
    for (size_t i = 0; i < count && fits; i++) {
        struct place element = {.up = place, .index = i};

        fits =
            read_value(reader, field, json_object_get(tree, names[i]), &element, items + i * size);
        *done += fits;
    }
    free(names);
    return fits;
}

/* Gives a new entry; NULL if the object is not a key with a value. */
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
    const char **names = members_of(&tree, "entry", &count);
    Ecs__MapEntry **entries = mem_new_array(Ecs__MapEntry *, count + 1);
    bool fits = names != NULL;

    message_member(message, void *, field->offset) = entries;
    for (size_t i = 0; i < count && fits; i++) {
        entries[i] = read_entry(json_object_get(tree, names[i]));
        fits = entries[i] != NULL;
        *done += fits;
    }
    free(names);
    return fits ? reader_check_keys(reader, entries, *done, place)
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

/* What would be there in JSON, as far as it asks for nothing. Gives. */
static json_t *meaning_of(json_t *tree)
{
    const char *text = json_string_value(tree), *name;
    json_t *out, *value;

    if (text && strcmp(text, "false") == 0)
        return json_false();
    if (text)
        return strcmp(text, "0") == 0 ? json_integer(0) : json_incref(tree);
    out = json_object();
    json_object_foreach(tree, name, value) json_object_set_new(out, name, meaning_of(value));
    return out;
}

/* A member that the message lacks. */
static bool pass_over(struct reader *reader, const ProtobufCMessageDescriptor *type, json_t *tree,
                      const struct place *place)
{
    scope(json_decref) json_t *meaning = meaning_of(tree);
    const ProtobufCMessageDescriptor *rest;
    scope(message_free) ProtobufCMessage *message = NULL;

    if (!reader_pass_over(reader, type, meaning, place, &rest))
        return false;
    if (!rest)
        return true;
    message = message_new(rest);
    return read_field(reader, json_name_field(rest, place->member), tree, place, message);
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
        struct place member = {.up = place, .member = name};

        if (!field)
            field = flat_field(type, name);
        if (field && field->label == PROTOBUF_C_LABEL_REPEATED &&
            message_member(message, void *, field->offset))
            return reader_refuse_type(reader, "the list under one name", &member);
        if (field ? !read_field(reader, field, value, &member, message)
                  : !pass_over(reader, type, value, &member))
            return false;
    }
    *out = steal(message);
    return true;
}

int form_parse(const ProtobufCMessageDescriptor *type, struct bytes form, ProtobufCMessage **out,
               Command__Problem **out_problem)
{
    static const struct place start;
    unsigned most_values = body_limits_of(type).values;
    scope(json_decref) json_t *tree = read_tree(form, most_values);
    struct reader reader = {.request = type};

    if (!tree)
        reader_set_problem(&reader,
                           "The body is no form, or holds more than %u values or %u levels",
                           most_values, LIMIT_JSON_DEPTH);
    else if (read_message(&reader, type, tree, &start, out))
        return 0;
    *out_problem = reader.problem;
    return JSON_REFUSED;
}
