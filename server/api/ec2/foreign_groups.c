#include "server/api/ec2/foreign_groups.h"

#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/elbv2.pb-c.h"
#include "server/base/text.h"
#include "server/model/task/task_network.h"

static bool is_foreign(const char *id)
{
    return id && text_starts_with(id, "sg-") && !vpc_id_is_user_created(id) &&
           !text_equals(id, DEFAULT_GROUP_ID);
}

/* The parser limits the depth. */
static const char *find_foreign(const ProtobufCMessage *message)
{
    static const char *const lists[] = {"security_groups", "vpc_security_group_ids", NULL};
    const char *found = NULL;

    for (unsigned i = 0; i < message->descriptor->n_fields && !found; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const bool is_message = field->type == PROTOBUF_C_TYPE_MESSAGE;
        size_t count;
        void *const *items;

        if (field->label != PROTOBUF_C_LABEL_REPEATED) {
            if (is_message && message_has(message, field))
                found = find_foreign(message_const_member(message, void *, field->offset));
            continue;
        }
        count = message_const_member(message, size_t, field->quantifier_offset);
        items = message_const_member(message, void **, field->offset);
        for (size_t j = 0; j < count && !found; j++) {
            if (is_message)
                found = find_foreign(items[j]);
            else if (text_in_list(field->name, lists) && is_foreign(items[j]))
                found = items[j];
        }
    }
    return found;
}

Command__Problem *foreign_group_problem(const ProtobufCMessage *request)
{
    const char *id = find_foreign(request);
    const bool is_of_balancer =
        request->descriptor == &elbv2__create_load_balancer_request__descriptor ||
        request->descriptor == &elbv2__set_security_groups_request__descriptor;

    if (!id)
        return NULL;
    return problem_new(is_of_balancer ? COMMAND__ERROR_CODE__ERROR_INVALID_SECURITY_GROUP
                                      : COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                       "The security group '%.64s' does not exist. `aws ec2 "
                       "describe-security-groups` lists this cluster's groups.",
                       id);
}
