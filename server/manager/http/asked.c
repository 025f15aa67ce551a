#include "server/manager/http/asked.h"

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/manager/core_loop.h"

/* On the core's thread. */
static void asked(struct inquiry *inquiry)
{
    struct waiting *waiting = list_entry(inquiry, struct waiting, inquiry);

    waiting->call.outcome = inquiry->was_shed ? CALL_THROTTLED : CALL_DONE;
    waiting->call.done(&waiting->call);
}

void managers_ask(struct waiting *waiting)
{
    const struct api *api = waiting->api;
    const ProtobufCMessage *request = waiting->request;

    protobuf_c_message_pack(
        request, buffer_extend(&waiting->question, protobuf_c_message_get_packed_size(request)));
    waiting->inquiry =
        (struct inquiry){.question = {.action = waiting->operation->name,
                                      .request = {waiting->question.base, waiting->question.len},
                                      .at_ms = core_loop_wall_ms()},
                         .tells = waiting->operation->way == OPERATION_TELLS,
                         .done = asked,
                         .caller = waiting->call.share.caller};
    if (api->config.inquiries && inquiries_ask(api->config.inquiries, &waiting->inquiry))
        return;
    waiting->call.outcome = CALL_NO_LEADER;
    waiting->call.done(&waiting->call);
}

size_t managers_answers(const struct waiting *waiting, struct manager_part out[LIMIT_MANAGERS])
{
    const struct inquiry *inquiry = &waiting->inquiry;
    const struct operation *operation = waiting->operation;
    const ProtobufCMessageDescriptor *type =
        operation->finding ? operation->finding : operation->response;

    for (size_t i = 0; i < inquiry->part_count; i++) {
        const struct inquiry_part *part = &inquiry->parts[i];

        out[i] = (struct manager_part){.manager = part->name};
        if (part->has_answered)
            out[i].response = protobuf_c_message_unpack(type, &unpacking, part->response.len,
                                                        part->response.base);
    }
    return inquiry->part_count;
}

void managers_answers_free(const struct manager_part *parts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        message_free((ProtobufCMessage *)(uintptr_t)parts[i].response);
}
