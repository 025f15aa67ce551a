/* Any form, as the request of any operation, must be parsed or refused with an error message. A
 * parsed request must print as XML. */
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/wire/form.h"
#include "proto/wire/xml.h"
#include "server/base/must.h"
#include "tests/fuzz/operations.h"

static void parse_form(const struct operation *operation, struct bytes form)
{
    scope(message_free) ProtobufCMessage *request = NULL;
    scope(problem_free) Command__Problem *problem = NULL;
    scope(buffer_fini) struct buffer out = {0};

    if (form_parse(operation->request, form, &request, &problem) == 0)
        xml_print(request, form.len % 2 ? XML_EC2 : XML_QUERY, &out);
    else
        must(problem->text[0]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    return operations_run(parse_form, data, size);
}
