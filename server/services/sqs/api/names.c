#include "server/services/sqs/api/names.h"

#include <openssl/sha.h>
#include <string.h>

#include "server/api/kit/page_token.h"
#include "server/api/text.h"
#include "server/base/bytes.h"
#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"

#define NAME_CHARSET ALPHANUMERIC "-_"
#define FIFO         ".fifo"
#define MOVE_TASKS   "MessageMoveTask"

enum {
    ARN_COLONS = 5,
    RECEIPT_PAYLOAD = 24, /* Queue ID, message seq and index. A checksum follows. */
    RECEIPT_BYTES = RECEIPT_PAYLOAD + 4,
};

/* ---- queues */

bool queue_name_is_valid(const char *name)
{
    size_t len = name ? strspn(name, NAME_CHARSET) : 0;

    return len > 0 && (!name[len] || strcmp(name + len, FIFO) == 0) &&
           strlen(name) <= QUEUE_NAME_CHARS;
}

bool queue_name_is_fifo(const char *name)
{
    return strchr(name, '.') != NULL;
}

char *queue_arn(const State__Settings *settings, const char *name)
{
    return mem_format("arn:aws:sqs:%s:%s:%s", settings->region, settings->account, name);
}

char *queue_url(const State__Settings *settings, const char *origin, const char *name)
{
    return origin ? mem_format("%s/%s/%s", origin, settings->account, name)
                  : mem_format("https://sqs.%s.amazonaws.com/%s/%s", settings->region,
                               settings->account, name);
}

static bool parse_name(const void *text, size_t len, struct queue_name *out)
{
    struct queue_name name = {""};

    if (len > QUEUE_NAME_CHARS)
        return false;
    memcpy(name.text, text, len);
    if (!queue_name_is_valid(name.text))
        return false;
    *out = name;
    return true;
}

bool queue_name_of_arn(const char *arn, struct queue_name *out)
{
    if (!arn || !text_starts_with(arn, "arn:aws:sqs:"))
        return false;
    for (size_t i = 0; i < ARN_COLONS; i++) {
        arn = strchr(arn, ':');
        if (!arn)
            return false;
        arn++;
    }
    return parse_name(arn, strlen(arn), out);
}

bool queue_name_of_url(const char *url, struct queue_name *out)
{
    size_t begin, end;

    if (!url)
        return false;
    end = strcspn(url, "?");
    while (end > 0 && strchr("/ \t\r\n", url[end - 1]))
        end--;
    for (begin = end; begin > 0 && url[begin - 1] != '/';)
        begin--;
    return parse_name(url + begin, end - begin, out);
}

/* ---- handles */

static void receipt_pack(uint64_t queue_id, const struct receipt *receipt,
                         uint8_t out[RECEIPT_BYTES])
{
    be64_put(out, queue_id);
    be64_put(out + 8, receipt->message_seq);
    be64_put(out + 16, receipt->index);
    be32_put(out + RECEIPT_PAYLOAD, crc32c(0, out, RECEIPT_PAYLOAD));
}

char *receipt_handle(uint64_t queue_id, const struct receipt *receipt)
{
    uint8_t packed[RECEIPT_BYTES];

    receipt_pack(queue_id, receipt, packed);
    return hex_put(packed, sizeof packed, mem_zeroed(1, 2 * sizeof packed + 1));
}

bool receipt_read(uint64_t queue_id, const char *handle, struct receipt *out)
{
    uint8_t given[RECEIPT_BYTES], expected[RECEIPT_BYTES];
    struct receipt receipt;

    if (!handle || strlen(handle) != 2 * sizeof given || !hex_get(handle, sizeof given, given))
        return false;
    receipt = (struct receipt){be64_get(given + 8), be64_get(given + 16)};
    receipt_pack(queue_id, &receipt, expected);
    if (memcmp(given, expected, sizeof given) != 0)
        return false;
    *out = receipt;
    return true;
}

char *move_task_handle(const char *queue, uint64_t number)
{
    scope(buffer_fini) struct buffer payload = {0};

    be64_put(buffer_extend(&payload, 8), number);
    buffer_append_text(&payload, queue);
    return page_token(MOVE_TASKS, (struct bytes){payload.base, payload.len});
}

bool move_task_read(const char *handle, struct queue_name *out_queue, uint64_t *out_number)
{
    uint8_t payload[PAGE_POSITION_MAX];
    size_t len;

    if (!handle || page_position(MOVE_TASKS, handle, payload, &len) != 0 || len < 8 ||
        !parse_name(payload + 8, len - 8, out_queue))
        return false;
    *out_number = be64_get(payload);
    return true;
}

/* ---- digests */

struct queue_digest queue_digest(enum queue_digest_kind kind, uint64_t queue_id, const char *within,
                                 const char *text)
{
    scope(buffer_fini) struct buffer all = {0};
    uint8_t whole[SHA256_DIGEST_LENGTH];
    struct queue_digest digest;

    buffer_append(&all, &(uint8_t){(uint8_t)kind}, 1);
    be64_put(buffer_extend(&all, 8), queue_id);
    buffer_append(&all, within, strlen(within) + 1);
    buffer_append_text(&all, text);
    SHA256(all.base, all.len, whole);
    memcpy(digest.at, whole, sizeof digest.at);
    return digest;
}

bool queue_names_include(char *const *names, size_t count, const char *name)
{
    return text_in_array(name, names, count) || text_in_array("All", names, count);
}
