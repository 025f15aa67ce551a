#include "server/manager/http/fanout.h"

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/manager/core_loop.h"

/* Runs on the core's thread. */
static void on_inquiry_done(struct inquiry *inquiry)
{
    struct pending_call *pending = list_entry(inquiry, struct pending_call, inquiry);

    pending->call.outcome = inquiry->was_shed ? CALL_THROTTLED : CALL_DONE;
    pending->call.done(&pending->call);
}

void fanout_start(struct pending_call *pending)
{
    const struct api *api = pending->api;
    const ProtobufCMessage *request = pending->request;

    protobuf_c_message_pack(request, buffer_extend(&pending->packed_request,
                                                   protobuf_c_message_get_packed_size(request)));
    pending->submitted_ms = core_loop_now_ms();
    pending->inquiry = (struct inquiry){
        .query = {.action = pending->operation->name,
                  .request = {pending->packed_request.base, pending->packed_request.len},
                  .at_ms = core_loop_wall_ms()},
        .is_broadcast =
            pending->operation->kind == OPERATION_WRITES_LOCAL && !pending->operation->awaits_all,
        .skips_silent = pending->operation->awaits_all,
        .done = on_inquiry_done,
        .caller = pending->call.share.caller};
    if (api->config.inquiries && inquiries_submit(api->config.inquiries, &pending->inquiry))
        return;
    pending->call.outcome = CALL_NO_LEADER;
    pending->call.done(&pending->call);
}

size_t fanout_responses(const struct pending_call *pending, struct manager_part out[LIMIT_MANAGERS])
{
    const struct inquiry *inquiry = &pending->inquiry;
    const struct operation *operation = pending->operation;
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

void fanout_responses_free(const struct manager_part *parts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        message_free((ProtobufCMessage *)(uintptr_t)parts[i].response);
}
