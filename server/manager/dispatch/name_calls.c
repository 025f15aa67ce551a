#include "server/manager/dispatch/name_calls.h"

#include <string.h>

#include "proto/codec/unpacking.h"
#include "proto/network.pb-c.h"
#include "server/base/mem.h"
#include "server/manager/features/dns/dns_responder.h"

enum { ANSWER_BYTES = DNS_TCP_MAX - 64 }; /* The worker adds a little. */

struct name_calls {
    uv_loop_t *loop;
    struct dns_responder *responder;
};

static void reply(struct name_calls *calls, struct grpc_call *call, const Network__Dns *request)
{
    const struct bytes query = {request->wire.data, request->wire.len};
    scope(buffer_fini) struct buffer answer = {0}, packed = {0};
    Network__Dns response = NETWORK__DNS__INIT;

    dns_respond(calls->responder, uv_now(calls->loop), query, ANSWER_BYTES,
                &(struct dns_client){.translates = request->translates}, &answer);
    if (answer.len == 0) {
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the message contains no DNS query");
        return;
    }
    response.wire = (ProtobufCBinaryData){answer.len, answer.base};
    network__dns__pack(&response, buffer_extend(&packed, network__dns__get_packed_size(&response)));
    grpc_reply(call, (struct bytes){packed.base, packed.len});
}

bool name_calls_handle(struct name_calls *calls, struct grpc_call *call, const char *path,
                       struct bytes message)
{
    Network__Dns *request;

    if (strcmp(path, "/worker.Dispatcher/Resolve") != 0)
        return false;
    request = network__dns__unpack(&unpacking, message.len, message.base);
    if (!request || request->wire.len == 0 || request->wire.len > DNS_UDP_MAX)
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the message is not this call's request");
    else
        reply(calls, call, request);
    if (request)
        network__dns__free_unpacked(request, NULL);
    return true;
}

struct name_calls *name_calls_new(uv_loop_t *loop, struct env *env, struct live_managers *managers,
                                  struct unreachable *unreachable)
{
    struct name_calls *calls = mem_new(struct name_calls);

    calls->loop = loop;
    calls->responder = dns_responder_new(env, managers, unreachable);
    return calls;
}

void name_calls_free(struct name_calls *calls)
{
    if (calls)
        dns_responder_free(calls->responder);
    free(calls);
}
