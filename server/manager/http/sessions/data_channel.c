#include "server/manager/http/sessions/data_channel.h"

#include <jansson.h>
#include <openssl/sha.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/http/sessions/websocket.h"

/* Numbers are big-endian. */
struct header {
    uint8_t length[4]; /* Without payload_length. */
    char type[32];     /* Padded with spaces. */
    uint8_t version[4], created_ms[8], sequence[8], flags[8];
    uint8_t id[DATA_CHANNEL_ID_BYTES]; /* A UUID, its second half first. */
    uint8_t digest[SHA256_DIGEST_LENGTH], kind[4], payload_length[4];
};

enum kind { KIND_NONE = 0, KIND_BYTES = 1, KIND_SIZE = 3, KIND_HELLO = 5, KIND_READY = 7 };

enum {
    FIRST_OUTPUT = 2, /* Its sequence number. */
    OUTPUT_BYTES = 32 << 10,
    REASON_BYTES = 4096,
};

/* ---- sending */

static void append_message(const struct data_channel *channel, const char *type, enum kind kind,
                           struct bytes payload, struct buffer *out)
{
    scope(buffer_fini) struct buffer message = {0};
    struct header header = {0};
    uint8_t id[SHA256_DIGEST_LENGTH];

    be32_put(header.length, offsetof(struct header, payload_length));
    memset(header.type, ' ', sizeof header.type);
    memcpy(header.type, type, strnlen(type, sizeof header.type));
    be32_put(header.version, 1);
    be64_put(header.created_ms, channel->wall_ms);
    be64_put(header.sequence, kind == KIND_NONE ? 0 : channel->sent);
    SHA256(payload.base, payload.len, header.digest);
    be32_put(header.kind, kind);
    be32_put(header.payload_length, (uint32_t)payload.len);
    memcpy(header.id, SHA256((const uint8_t *)&header, sizeof header, id), sizeof header.id);
    buffer_append(&message, &header, sizeof header);
    buffer_append(&message, payload.base, payload.len);
    websocket_append((struct bytes){message.base, message.len}, out);
}

static void send_data(struct data_channel *channel, enum kind kind, struct bytes payload)
{
    append_message(channel, "output_stream_data", kind, payload, channel->out);
    if (channel->sent == FIRST_OUTPUT)
        append_message(channel, "output_stream_data", kind, payload, &channel->unacknowledged);
    channel->sent++;
}

/* Takes ownership of `json`. */
static void send_json(struct data_channel *channel, const char *type, json_t *json)
{
    scope(text_free) char *text = json_dumps(json, JSON_COMPACT);

    mem_must_have(text);
    json_decref(json);
    append_message(channel, type, KIND_NONE, text_bytes(text), channel->out);
}

/* Nothing is negotiated, so the handshake does not wait for the client's response. */
void data_channel_open(struct data_channel *channel)
{
    send_data(channel, KIND_HELLO,
              text_bytes("{\"AgentVersion\":\"3.1.0.0\",\"RequestedClientActions\":[{"
                         "\"ActionType\":\"SessionType\","
                         "\"ActionParameters\":{\"SessionType\":\"InteractiveCommands\"}}]}"));
    send_data(channel, KIND_READY, text_bytes("{}"));
}

void data_channel_send(struct data_channel *channel, struct bytes output)
{
    for (size_t at = 0; at < output.len; at += OUTPUT_BYTES) {
        size_t len = output.len - at < OUTPUT_BYTES ? output.len - at : OUTPUT_BYTES;

        send_data(channel, KIND_BYTES, (struct bytes){(const uint8_t *)output.base + at, len});
    }
}

void data_channel_close(struct data_channel *channel, const char *reason)
{
    json_t *text = json_stringn(reason, strnlen(reason, REASON_BYTES));

    send_json(channel, "channel_closed",
              json_pack("{s:o}", "Output", text ? text : json_string("the command failed")));
}

void data_channel_fini(struct data_channel *channel)
{
    buffer_fini(&channel->unacknowledged);
}

/* ---- receiving */

char *data_channel_token(struct bytes message)
{
    json_t *json = json_loadb(message.base, message.len, 0, NULL);
    const char *value = json_string_value(json_object_get(json, "TokenValue"));
    char *token = mem_string(value ? value : "");

    json_decref(json);
    return token;
}

/* Return a member of a JSON object, or 0. */
static json_int_t number_in(struct bytes payload, const char *name)
{
    json_t *json = json_loadb(payload.base, payload.len, 0, NULL);
    json_int_t number = json_integer_value(json_object_get(json, name));

    json_decref(json);
    return number;
}

static void acknowledge(struct data_channel *channel, const struct header *header)
{
    char hex[2 * DATA_CHANNEL_ID_BYTES + 1];
    scope(text_free) char *id = NULL;

    hex_put(header->id, sizeof header->id, hex);
    id = mem_format("%.8s-%.4s-%.4s-%.4s-%.12s", hex + 16, hex + 24, hex + 28, hex, hex + 4);
    send_json(channel, "acknowledge",
              json_pack("{s:s, s:s, s:I, s:b}", "AcknowledgedMessageType", "input_stream_data",
                        "AcknowledgedMessageId", id, "AcknowledgedMessageSequenceNumber",
                        (json_int_t)be64_get(header->sequence), "IsSequentialMessage", true));
}

/* The plugin's threads can give two messages the same number, so recent ones are compared by id. */
static bool is_repeated(const struct data_channel *channel, const struct header *header)
{
    for (size_t i = 0; i < DATA_CHANNEL_RECENT; i++)
        if (memcmp(channel->recent[i], header->id, sizeof header->id) == 0)
            return true;
    return be64_get(header->sequence) + DATA_CHANNEL_RECENT / 2 < channel->received;
}

struct data_channel_input data_channel_receive(struct data_channel *channel, struct bytes message)
{
    const struct header *header = message.base;
    struct data_channel_input input = {0};
    struct bytes payload;

    if (message.len < sizeof *header)
        return input;
    payload = (struct bytes){header + 1, message.len - sizeof *header};
    if (channel->unacknowledged.len && text_starts_with(header->type, "acknowledge") &&
        number_in(payload, "AcknowledgedMessageSequenceNumber") == FIRST_OUTPUT)
        buffer_clear(&channel->unacknowledged);
    if (!text_starts_with(header->type, "input_stream_data"))
        return input;
    acknowledge(channel, header);
    if (is_repeated(channel, header))
        return input;
    memcpy(channel->recent[channel->received++ % DATA_CHANNEL_RECENT], header->id,
           sizeof header->id);
    if (be32_get(header->kind) == KIND_BYTES)
        input.keys = payload;
    if (be32_get(header->kind) == KIND_SIZE) {
        input.columns = (uint16_t)number_in(payload, "cols");
        input.rows = (uint16_t)number_in(payload, "rows");
    }
    return input;
}
