#include "server/api/kit/tags.h"

#include <string.h>
#include <strings.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "server/api/kit/resource.h"
#include "server/api/kit/tables_write.h"

/* Return the index of the first tag with this key, or the count if there is none. An unvalidated
 * request may have tags without a key, which match nothing. */
static size_t find(struct tag_list list, const char *key, enum tag_mode mode)
{
    for (size_t i = 0; key && i < *list.count; i++) {
        const char *stored = (*list.tags)[i]->key;

        if (stored && (mode == TAGS_IGNORE_CASE ? strcasecmp : strcmp)(stored, key) == 0)
            return i;
    }
    return *list.count;
}

static void drop(struct tag_list list, const char *key, enum tag_mode mode)
{
    for (size_t at; (at = find(list, key, mode)) < *list.count;) {
        message_free(&(*list.tags)[at]->base);
        --*list.count;
        memmove(*list.tags + at, *list.tags + at + 1, (*list.count - at) * sizeof **list.tags);
        if (mode == TAGS_IN_PLACE)
            return;
    }
}

static void put(struct tag_list list, const Secrets__Tag *tag, enum tag_mode mode)
{
    size_t at;

    if (mode != TAGS_IN_PLACE)
        drop(list, tag->key, TAGS_APPEND);
    at = mode == TAGS_IN_PLACE ? find(list, tag->key, mode) : *list.count;
    if (at < *list.count)
        message_free(&(*list.tags)[at]->base);
    else
        *list.tags = mem_resize(*list.tags, ++*list.count, sizeof **list.tags);
    (*list.tags)[at] = (Secrets__Tag *)message_copy_as(list.type, &tag->base);
}

void tags_drop(void *record, const char *key)
{
    drop(tag_list_of(record), key, TAGS_APPEND);
}

bool tags_edit(void *record, const void *request, enum tag_mode mode)
{
    const ProtobufCMessageDescriptor *type = ((const ProtobufCMessage *)request)->descriptor;
    const ProtobufCFieldDescriptor *keys =
        protobuf_c_message_descriptor_get_field_by_name(type, "tag_keys");
    struct tag_list list = tag_list_of(record), added;

    if (!keys) /* UntagLogGroup has its keys in `tags`. */
        keys = protobuf_c_message_descriptor_get_field_by_name(type, "tags");
    if (keys && keys->type == PROTOBUF_C_TYPE_STRING)
        for (size_t i = 0; i < message_const_member(request, size_t, keys->quantifier_offset); i++)
            drop(list, message_const_member(request, char **, keys->offset)[i], mode);
    if (!tags_field(type))
        return true;
    added = tag_list_of((ProtobufCMessage *)request);
    for (size_t i = 0; mode == TAGS_IGNORE_CASE && i < *added.count; i++)
        drop(list, (*added.tags)[i]->key, mode);
    for (size_t i = 0; i < *added.count; i++)
        if ((*added.tags)[i]->key)
            put(list, (*added.tags)[i], mode);
    return *list.count <= LIMIT_TAGS;
}

int tags_refuse(struct apply *a, const char *error)
{
    int r = apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                         "Tags can have at most %u items", LIMIT_TAGS);

    if (error)
        text_set(&a->result->problem->name, error);
    return out_up(r);
}

int tags_change(struct apply *a, const char *error, void *record, const void *request)
{
    return tags_edit(record, request, TAGS_APPEND) ? 0 : out_up(tags_refuse(a, error));
}

int apply_find(struct apply *a, const struct api_resource *resource, const char *id, void *out)
{
    int r = resource_find(a->txn, resource, id, out, &a->result->problem);

    return r > 0 ? APPLY_REFUSED : err_up(r);
}

int apply_tags(struct apply *a, const struct api_resource *resource,
               const ProtobufCMessage *request)
{
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = apply_find(a, resource, field_text(request, resource->tag_id), &record);

    if (r == 0)
        r = tags_change(a, resource->too_many_tags, record, request);
    return r == 0 ? err_up(table_put(a->txn, resource->table, record)) : out_up(r);
}
