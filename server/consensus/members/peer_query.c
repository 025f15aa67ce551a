#include "server/consensus/members/peer_query.h"

#include <errno.h>

#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/codec/unpacking.h"
#include "server/base/err.h"

int peer_query_unpack(const struct peer_query *peer_query, const struct operation *operation,
                      ProtobufCMessage **out)
{
    scope(message_free) ProtobufCMessage *request = protobuf_c_message_unpack(
        operation->request, &unpacking, peer_query->request.len, peer_query->request.base);
    Command__Problem *problem = NULL;

    if (!request || validate_request(request, &problem) != 0) {
        problem_free(problem);
        return err_new(-EPROTO);
    }
    *out = steal(request);
    return 0;
}

void peer_query_pack(const ProtobufCMessage *message, struct buffer *out)
{
    protobuf_c_message_pack(message,
                            buffer_extend(out, protobuf_c_message_get_packed_size(message)));
}
