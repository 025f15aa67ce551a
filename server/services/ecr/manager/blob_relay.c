#include "server/services/ecr/manager/blob_relay.h"

#include <sys/param.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/services/ecr/api/api.h"

enum { BLOCK_BYTES = 64 << 10 };

/* ---- this manager's copy */

static ssize_t read_own(void *file, uint64_t position, char *out, size_t max)
{
    scope(buffer_fini) struct buffer part = {0};

    if (blob_file_read(file, position, max, &part) < 0 || part.len == 0)
        return MHD_CONTENT_READER_END_WITH_ERROR;
    memcpy(out, part.base, part.len);
    return (ssize_t)part.len;
}

static void free_own(void *file)
{
    blob_file_close(file);
    free(file);
}

struct MHD_Response *blob_response(const struct blob_store *store, const char *name)
{
    struct blob_file *file = mem_new(struct blob_file);
    scope(buffer_fini) struct buffer first = {0};
    struct MHD_Response *response;

    *file = BLOB_FILE_CLOSED;
    if (blob_open(store, name, file) < 0 || blob_file_read(file, 0, 1, &first) < 0) {
        free_own(file);
        return NULL;
    }
    response = MHD_create_response_from_callback(blob_file_size(file), (size_t)2 * BLOB_BLOCK_BYTES,
                                                 read_own, file, free_own);
    mem_must_have(response);
    return response;
}

/* ---- other managers' copies */

static const struct operation read_blob_part = {.api = &ecr_api,
                                                .name = "ReadBlobPart",
                                                .kind = OPERATION_READS_LOCAL,
                                                .request = &operator__read_blob_part__descriptor};

void blob_relay_fini(struct blob_relay *relay)
{
    message_free((ProtobufCMessage *)steal(relay->part));
}

static bool request_part(struct blob_relay *relay, uint64_t offset)
{
    Operator__ReadBlobPart *request = (void *)message_new(&operator__read_blob_part__descriptor);

    blob_relay_fini(relay);
    relay->offset = offset;
    request->name = mem_string(relay->name.text);
    SET(request, offset, offset);
    if (relay->source != 0)
        SET(request, manager, relay->source);
    return exchange_submit(relay->exchange, &read_blob_part, &request->base, false, NULL);
}

/* Return false if no manager has sent the requested part. */
static bool take_part(struct blob_relay *relay)
{
    const struct inquiry *inquiry = &relay->exchange->pending->inquiry;

    for (size_t i = 0; i < inquiry->part_count && !relay->part; i++) {
        const struct inquiry_part *from = &inquiry->parts[i];

        if (from->has_answered)
            relay->part =
                operator__blob_part__unpack(&unpacking, from->response.len, from->response.base);
        if (relay->part)
            relay->source = from->manager;
    }
    return relay->part != NULL;
}

/* If the source is lost, all managers are asked for the same part. */
static ssize_t read_body(void *context, uint64_t position, char *out, size_t max)
{
    struct blob_relay *relay = context;
    size_t len;

    if (relay->exchange->state != EXCHANGE_RETURNED)
        return relay->exchange->state == EXCHANGE_WAITING ? 0 : MHD_CONTENT_READER_END_WITH_ERROR;
    if (!relay->part && !take_part(relay)) {
        const bool has_asked_all = relay->source == 0;

        relay->source = 0;
        return !has_asked_all && request_part(relay, position) ? 0
                                                               : MHD_CONTENT_READER_END_WITH_ERROR;
    }
    if (relay->part->data.len == 0)
        return MHD_CONTENT_READER_END_WITH_ERROR;
    if (position - relay->offset >= relay->part->data.len)
        return request_part(relay, position) ? 0 : MHD_CONTENT_READER_END_WITH_ERROR;
    len = MIN(max, relay->part->data.len - (position - relay->offset));
    memcpy(out, relay->part->data.data + (position - relay->offset), len);
    return (ssize_t)len;
}

bool blob_relay_start(struct blob_relay *relay, struct http_exchange *exchange)
{
    relay->exchange = exchange;
    return request_part(relay, 0);
}

struct MHD_Response *blob_relay_response(struct blob_relay *relay)
{
    struct MHD_Response *response;

    if (!take_part(relay))
        return NULL;
    response =
        MHD_create_response_from_callback(relay->part->size, BLOCK_BYTES, read_body, relay, NULL);
    mem_must_have(response);
    return response;
}
