#include "server/api/kit/tags.h"

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "server/api/kit/resource.h"
#include "server/api/kit/tables_write.h"

void tags_drop(void *record, const char *key)
{
    tag_list_drop(tag_list_of(record), key, TAGS_APPEND);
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
            tag_list_drop(list, message_const_member(request, char **, keys->offset)[i], mode);
    if (!tags_field(type))
        return true;
    added = tag_list_of((ProtobufCMessage *)request);
    for (size_t i = 0; mode == TAGS_IGNORE_CASE && i < *added.count; i++)
        tag_list_drop(list, (*added.tags)[i]->key, mode);
    for (size_t i = 0; i < *added.count; i++)
        if ((*added.tags)[i]->key)
            tag_list_put(list, (*added.tags)[i], mode);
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
