#include "server/manager/http/proxy/ring.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/http/proxy/upstream.h"

void ring_fini(struct ring *ring)
{
    free(ring->bytes);
    *ring = (struct ring){0};
}

size_t ring_space(const struct ring *ring)
{
    return RELAY_FLOW_BYTES - ring->len;
}

void ring_put(struct ring *ring, const void *data, size_t len)
{
    size_t at = (ring->begin + ring->len) % RELAY_FLOW_BYTES;
    size_t first = MIN(len, RELAY_FLOW_BYTES - at);

    must(len <= ring_space(ring));
    if (len == 0)
        return;
    if (!ring->bytes)
        ring->bytes = mem_new_array(uint8_t, RELAY_FLOW_BYTES);
    memcpy(ring->bytes + at, data, first);
    memcpy(ring->bytes, (const uint8_t *)data + first, len - first);
    ring->len += len;
}

size_t ring_take(struct ring *ring, void *out, size_t max_len)
{
    size_t len = MIN(max_len, ring->len);
    size_t first = MIN(len, RELAY_FLOW_BYTES - ring->begin);

    if (len == 0)
        return 0;
    memcpy(out, ring->bytes + ring->begin, first);
    memcpy((uint8_t *)out + first, ring->bytes, len - first);
    ring->begin = (ring->begin + len) % RELAY_FLOW_BYTES;
    ring->len -= len;
    return len;
}
