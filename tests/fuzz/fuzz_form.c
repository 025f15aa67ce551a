/* Any form, as the request of any operation, must be parsed or refused with an error message. A
 * parsed request must print as XML. */
#include "proto/base/must.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/wire/form.h"
#include "proto/wire/xml.h"
#include "server/api/operation.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    scope(message_free) ProtobufCMessage *request = NULL;
    scope(problem_free) Command__Problem *problem = NULL;
    scope(buffer_fini) struct buffer out = {0};
    const ProtobufCMessageDescriptor *type;

    if (size == 0)
        return 0;
    type = operation_at(data[0] % operation_count())->request;
    if (form_parse(type, (struct bytes){data + 1, size - 1}, &request, &problem) == 0)
        xml_print(request, size % 2 ? XML_EC2 : XML_QUERY, &out);
    else
        must(problem->text[0]);
    return 0;
}
