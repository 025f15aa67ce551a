/* Any CBOR, as the request of any operation, must be parsed or refused with an error message. A
 * parsed request must parse again after being printed as CBOR. */
#include "proto/base/must.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/wire/cbor.h"
#include "server/api/operation.h"

enum {
    SHORT = 16384
}; /* Small enough for a request, even with the empty lists that printing adds. */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    scope(message_free) ProtobufCMessage *request = NULL, *again = NULL;
    scope(problem_free) Command__Problem *problem = NULL;
    scope(buffer_fini) struct buffer out = {0};
    const ProtobufCMessageDescriptor *type;

    if (size == 0)
        return 0;
    type = operation_at(data[0] % operation_count())->request;
    if (cbor_parse(type, (struct bytes){data + 1, size - 1}, &request, &problem) == 0) {
        cbor_print(request, &out);
        if (out.len < SHORT)
            must_succeed(cbor_parse(type, (struct bytes){out.base, out.len}, &again, &problem));
    } else {
        must(problem->text[0]);
    }
    return 0;
}
