/* Any bytes from session-manager-plugin must yield the same input and replies however they are
 * split. */
#include <stdlib.h>

#include "server/base/must.h"
#include "server/manager/http/sessions/data_channel.h"
#include "server/manager/http/sessions/websocket.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void serve(const uint8_t *data, size_t size, size_t step, struct buffer *out)
{
    struct data_channel channel = {.out = out, .wall_ms = 1};
    struct websocket websocket = {0};
    struct bytes message;
    int r = WEBSOCKET_PARTIAL;

    data_channel_open(&channel);
    for (size_t at = 0; at < size && r == WEBSOCKET_PARTIAL; at += step) {
        buffer_append(&websocket.in, data + at, size - at < step ? size - at : step);
        while ((r = websocket_next(&websocket, out, &message)) == 0) {
            free(data_channel_token(message));
            data_channel_send(&channel, data_channel_receive(&channel, message).keys);
            must(data_channel_receive(&channel, message).keys.len == 0); /* A repetition. */
        }
    }
    websocket_fini(&websocket);
    data_channel_fini(&channel);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    scope(buffer_fini) struct buffer whole = {0}, pieces = {0};

    serve(data, size, size, &whole);
    serve(data, size, 1 + size % 7, &pieces);
    must(buffer_equals(&whole, &pieces));
    return 0;
}
