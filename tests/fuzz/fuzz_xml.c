/* Any response of any operation must print as well-formed XML with valid element names, in both
 * dialects. */
#include <ctype.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/wire/xml.h"
#include "server/base/must.h"
#include "tests/fuzz/operations.h"

enum { DEPTH_MAX = 128 };

/* Check elements from `at` up to the closing tag of the enclosing element, and return that
 * position. */
static const char *check_elements(const char *at, unsigned depth)
{
    must(depth < DEPTH_MAX);
    while (*(at += strcspn(at, "<")) && at[1] != '/') {
        const char *name = at + 1;
        size_t len = strcspn(name, ">");

        must(len > 0 && isalpha((unsigned char)*name));
        for (size_t i = 0; i < len; i++)
            must(isalnum((unsigned char)name[i]));
        at = check_elements(name + len + 1, depth + 1);
        must(strncmp(at, "</", 2) == 0 && strncmp(at + 2, name, len + 1) == 0);
        at += len + 3;
    }
    return at;
}

static void print_response(const struct operation *operation, struct bytes packed)
{
    scope(message_free) ProtobufCMessage *message =
        protobuf_c_message_unpack(operation->response, NULL, packed.len, packed.base);

    for (int dialect = XML_QUERY; message && dialect <= XML_EC2; dialect++) {
        scope(buffer_fini) struct buffer out = {0};

        xml_print(message, (enum xml_dialect)dialect, &out);
        must(*check_elements(buffer_text(&out), 0) == '\0');
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    return operations_run(print_response, data, size);
}
