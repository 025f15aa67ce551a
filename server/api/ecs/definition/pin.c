#include "server/api/ecs/definition/pin.h"

#include "proto/codec/message.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/state/tables.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"

/* The caller frees *out_family, whatever the result. */
static bool parse_unpinned(const char *text, char **out_family)
{
    uint32_t revision;

    return text && arn_parse_task_definition(text, out_family, &revision) == 0 && revision == 0;
}

bool definition_is_unpinned(const char *text)
{
    scope(text_free) char *family = NULL;

    return parse_unpinned(text, &family);
}

int definition_pin_text(struct txn *txn, char **text)
{
    scope(task_definition_record_free) State__TaskDefinition *newest = NULL;
    scope(text_free) char *family = NULL;
    int r = parse_unpinned(*text, &family) ? table_task_definition_newest(txn, family, &newest)
                                           : TABLE_ABSENT;

    if (r == 0)
        message_set_text(text, mem_format("%s:%u", *text, newest->revision));
    return r < 0 ? err_up(r) : 0;
}

int definition_pin(struct txn *txn, ProtobufCMessage *request)
{
    const ProtobufCMessageDescriptor *type = request->descriptor;
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(type, "task_definition");

    if (!field)
        field = protobuf_c_message_descriptor_get_field_by_name(type, "task_definition_arn");
    return field ? err_up(definition_pin_text(txn, &message_member(request, char *, field->offset)))
                 : 0;
}
