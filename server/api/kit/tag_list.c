#include "server/api/kit/tag_list.h"

#include <string.h>
#include <strings.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/must.h"

const ProtobufCFieldDescriptor *tags_field(const ProtobufCMessageDescriptor *type)
{
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];

        if (field->descriptor == &secrets__tag__descriptor ||
            (field->type == PROTOBUF_C_TYPE_MESSAGE &&
             (strcmp(field->name, "tags") == 0 || strcmp(field->name, "initial_tags") == 0)))
            return field;
    }
    return NULL;
}

struct tag_list tag_list_of(ProtobufCMessage *message)
{
    const ProtobufCFieldDescriptor *field = tags_field(message->descriptor);

    must(field);
    return (struct tag_list){&message_member(message, Secrets__Tag **, field->offset),
                             &message_member(message, size_t, field->quantifier_offset),
                             field->descriptor, NULL};
}

void tags_move(void *response, void *record)
{
    struct tag_list from = tag_list_of(record), to = tag_list_of(response);

    *to.tags = steal(*from.tags);
    *to.count = *from.count;
    *from.count = 0;
    for (size_t i = 0; to.type != from.type && i < *to.count; i++) {
        Secrets__Tag *tag = (*to.tags)[i];

        if (!tag->value)
            tag->value = mem_string("");
        (*to.tags)[i] = (Secrets__Tag *)message_copy_as(to.type, &tag->base);
        message_free(&tag->base);
    }
}

static bool find_sorted(struct tag_list list, const char *key, size_t *out_at)
{
    size_t at = 0;

    for (size_t end = *list.count; at < end;) {
        size_t middle = (at + end) / 2;

        if (strcmp((*list.tags)[middle]->key, key) < 0)
            at = middle + 1;
        else
            end = middle;
    }
    *out_at = at;
    return at < *list.count && strcmp((*list.tags)[at]->key, key) == 0;
}

/* Return whether the list has the key. *out_at receives its index, or where it would be added. */
static bool find(struct tag_list list, const char *key, enum tag_mode mode, size_t *out_at)
{
    if (key && mode == TAGS_SORTED)
        return find_sorted(list, key, out_at);
    for (*out_at = 0; *out_at < *list.count; ++*out_at) {
        const char *stored = (*list.tags)[*out_at]->key;

        if (key && stored && (mode == TAGS_IGNORE_CASE ? strcasecmp : strcmp)(stored, key) == 0)
            return true;
    }
    return false;
}

const Secrets__Tag *tag_list_get(struct tag_list list, const char *key, enum tag_mode mode)
{
    size_t at;

    return find(list, key, mode, &at) ? (*list.tags)[at] : NULL;
}

void tag_list_drop(struct tag_list list, const char *key, enum tag_mode mode)
{
    for (size_t at; find(list, key, mode, &at);) {
        if (!list.arena)
            message_free(&(*list.tags)[at]->base);
        --*list.count;
        memmove(*list.tags + at, *list.tags + at + 1, (*list.count - at) * sizeof **list.tags);
        if (mode == TAGS_IN_PLACE || mode == TAGS_SORTED)
            return;
    }
}

static void insert_gap(struct tag_list list, size_t at)
{
    const size_t count = (*list.count)++, size = sizeof **list.tags;

    if (list.arena) {
        ProtobufCAllocator memory = arena_allocator(list.arena);
        void *longer = memory.alloc(memory.allocator_data, (count + 1) * size);

        *list.tags = count > 0 ? memcpy(longer, *list.tags, count * size) : longer;
    } else {
        *list.tags = mem_resize(*list.tags, count + 1, size);
    }
    memmove(*list.tags + at + 1, *list.tags + at, (count - at) * size);
}

void tag_list_put(struct tag_list list, const void *tag, enum tag_mode mode)
{
    const char *key = ((const Secrets__Tag *)tag)->key;
    bool appends = mode == TAGS_APPEND || mode == TAGS_IGNORE_CASE;
    size_t at;

    if (appends)
        tag_list_drop(list, key, TAGS_APPEND);
    at = *list.count;
    if (appends || !find(list, key, mode, &at))
        insert_gap(list, at);
    else if (!list.arena)
        message_free(&(*list.tags)[at]->base);
    (*list.tags)[at] = (Secrets__Tag *)(list.arena ? tag : message_copy_as(list.type, tag));
}
