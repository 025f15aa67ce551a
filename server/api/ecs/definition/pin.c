#include "server/api/ecs/definition/pin.h"

#include "proto/arn/arn.h"
#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/codec/message.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/state/tables.h"
#include "server/api/text.h"

/* Return the member that names a family without a revision, or NULL. The caller frees *out_family
 * in either case. */
static const ProtobufCFieldDescriptor *find_unpinned(const ProtobufCMessage *request,
                                                     char **out_family)
{
    const ProtobufCMessageDescriptor *type = request->descriptor;
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(type, "task_definition");
    const char *text;
    uint32_t revision;

    if (!field)
        field = protobuf_c_message_descriptor_get_field_by_name(type, "task_definition_arn");
    text = field ? message_const_member(request, char *, field->offset) : NULL;
    if (!text || arn_parse_task_definition(text, out_family, &revision) != 0)
        return NULL;
    return revision == 0 ? field : NULL;
}

bool definition_is_unpinned(const ProtobufCMessage *request)
{
    scope(text_free) char *family = NULL;

    return find_unpinned(request, &family) != NULL;
}

int definition_pin(struct txn *txn, ProtobufCMessage *request)
{
    scope(task_definition_record_free) State__TaskDefinition *newest = NULL;
    scope(text_free) char *family = NULL;
    const ProtobufCFieldDescriptor *field = find_unpinned(request, &family);
    int r = field ? table_task_definition_newest(txn, family, &newest) : TABLE_ABSENT;
    char **text;

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    text = &message_member(request, char *, field->offset);
    message_set_text(text, mem_format("%s:%u", *text, newest->revision));
    return 0;
}
