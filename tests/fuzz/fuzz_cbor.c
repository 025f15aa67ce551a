/* Any CBOR, as the request of any operation, must be parsed or refused with an error message. A
 * parsed request must parse again after being printed as CBOR. */
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/wire/cbor.h"
#include "server/base/must.h"
#include "tests/fuzz/operations.h"

enum {
    SHORT = 16384
}; /* Small enough for a request, even with the empty lists that printing adds. */

static void parse_cbor(const struct operation *operation, struct bytes cbor)
{
    scope(message_free) ProtobufCMessage *request = NULL, *again = NULL;
    scope(problem_free) Command__Problem *problem = NULL;
    scope(buffer_fini) struct buffer out = {0};

    if (cbor_parse(operation->request, cbor, &request, &problem) == 0) {
        cbor_print(request, &out);
        if (out.len < SHORT)
            must_succeed(cbor_parse(operation->request, buffer_bytes(&out), &again, &problem));
    } else {
        must(problem->text[0]);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    return operations_run(parse_cbor, data, size);
}
