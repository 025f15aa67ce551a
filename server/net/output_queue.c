#include "server/net/output_queue.h"

#include "server/base/must.h"

enum { BATCH_BYTES = 256 << 10 }; /* Bytes to encrypt at a time, or one chunk if that is larger. */

void output_queue_fini(struct output_queue *output_queue)
{
    chunks_fini(&output_queue->waiting);
    chunks_fini(&output_queue->sending);
}

size_t output_queue_bytes(const struct output_queue *output_queue)
{
    return output_queue->waiting.bytes + output_queue->sending_owned;
}

bool output_queue_has_data(const struct output_queue *output_queue, const struct tls *tls,
                           bool is_open)
{
    return (is_open && output_queue->waiting.count > 0) || (tls && tls_has_output(tls));
}

static int encrypt_batch(struct output_queue *output_queue, struct tls *tls)
{
    size_t count = 0, bytes = 0;
    int r = 0;

    while (r == 0 && count < output_queue->waiting.count && bytes < BATCH_BYTES) {
        const struct buffer *chunk = &output_queue->waiting.all[count++];

        bytes += chunk->len;
        r = tls_write(tls, (struct bytes){chunk->base, chunk->len});
    }
    chunks_drop(&output_queue->waiting, count);
    output_queue->sending_owned = bytes;
    return r;
}

int output_queue_begin(struct output_queue *output_queue, struct tls *tls, bool is_open)
{
    struct chunks empty = output_queue->sending;
    struct buffer out = {0};
    int r;

    must(empty.count == 0);
    if (!tls) {
        output_queue->sending = output_queue->waiting;
        output_queue->sending_owned = output_queue->sending.bytes;
        output_queue->waiting = empty;
        return 0;
    }
    r = is_open ? encrypt_batch(output_queue, tls) : 0;
    tls_take_output(tls, &out);
    chunks_take(&output_queue->sending, &out);
    return r;
}

void output_queue_sent(struct output_queue *output_queue)
{
    chunks_clear(&output_queue->sending);
    output_queue->sending_owned = 0;
}
