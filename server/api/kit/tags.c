#include "server/api/kit/tags.h"

#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "server/api/kit/resource.h"
#include "server/api/kit/tables_write.h"

void tags_drop(const struct tag_list *list, const char *key)
{
    Secrets__Tag **tags = *list->tags;
    size_t kept = 0;

    for (size_t i = 0; i < *list->count; i++) {
        if (strcmp(tags[i]->key, key) == 0)
            secrets__tag__free_unpacked(tags[i], NULL);
        else
            tags[kept++] = tags[i];
    }
    *list->count = kept;
}

int tags_put(struct apply *a, const struct tag_list *list, Secrets__Tag *const *added,
             size_t added_count)
{
    for (size_t i = 0; i < added_count; i++) {
        if (!added[i]->key)
            continue;
        tags_drop(list, added[i]->key);
        *list->tags = mem_resize(*list->tags, *list->count + 1, sizeof **list->tags);
        (*list->tags)[(*list->count)++] = (Secrets__Tag *)message_copy(&added[i]->base);
    }
    return *list->count <= LIMIT_TAGS
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                              "Tags can have at most %u items", LIMIT_TAGS);
}

int tags_put_or(struct apply *a, const char *error, const struct tag_list *list,
                Secrets__Tag *const *added, size_t added_count)
{
    int r = tags_put(a, list, added, added_count);

    if (r > 0 && error)
        text_set(&a->result->problem->name, error);
    return out_up(r);
}

int apply_find(struct apply *a, const struct api_resource *resource, const char *id, void *out)
{
    int r = resource_find(a->txn, resource, id, out, &a->result->problem);

    return r > 0 ? APPLY_REFUSED : err_up(r);
}

int tags_change(struct apply *a, const struct api_resource *resource, ProtobufCMessage *record,
                const ProtobufCMessage *request)
{
    const ProtobufCFieldDescriptor *keys =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "tag_keys");
    struct tag_list list = tag_list_of(record), added;

    if (keys) {
        for (size_t i = 0; i < message_const_member(request, size_t, keys->quantifier_offset); i++)
            tags_drop(&list, message_const_member(request, char **, keys->offset)[i]);
        return 0;
    }
    added = tag_list_of((ProtobufCMessage *)request);
    return out_up(tags_put_or(a, resource->too_many_tags, &list, *added.tags, *added.count));
}

int apply_tags(struct apply *a, const struct api_resource *resource,
               const ProtobufCMessage *request)
{
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = apply_find(a, resource, field_text(request, resource->tag_id), &record);

    if (r == 0)
        r = tags_change(a, resource, record, request);
    return r == 0 ? err_up(table_put(a->txn, resource->table, record)) : out_up(r);
}
