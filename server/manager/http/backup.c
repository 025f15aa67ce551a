/*
 * The operator's Backup operation: streams the state as a file (storage/backup.h). The receiver
 * uses the trailer to verify that the file is complete. The file is encrypted with the key sent in
 * the request (in hex), or else as backup_key.h describes.
 */
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/features/backups/backup_key.h"
#include "server/manager/http/audit_calls.h"
#include "server/system/disk_secret.h"
#include "server/system/log.h"
#include "storage/backup.h"
#include "storage/key.h"

enum { PIECE_BYTES = 128 << 10 };

struct backup_stream {
    struct backup_key key;
    struct backup *backup;
    struct buffer bytes;
    size_t sent; /* How much of `bytes` has been sent. */
};

static void backup_stream_free(void *context)
{
    struct backup_stream *backup_stream = context;

    backup_free(backup_stream->backup);
    backup_key_fini(&backup_stream->key);
    buffer_fini(&backup_stream->bytes);
    free(backup_stream);
}

static ssize_t send_more(void *context, uint64_t position, char *to, size_t max)
{
    struct backup_stream *backup_stream = context;
    size_t left = backup_stream->bytes.len - backup_stream->sent;

    (void)position;
    if (left == 0) {
        int r;

        buffer_clear(&backup_stream->bytes);
        backup_stream->sent = 0;
        r = backup_read(backup_stream->backup, &backup_stream->bytes);
        if (r == BACKUP_END)
            return MHD_CONTENT_READER_END_OF_STREAM;
        if (r < 0) {
            log_warning("backup.broken_off error=\"%s\"", strerror(-r));
            return MHD_CONTENT_READER_END_WITH_ERROR;
        }
        left = backup_stream->bytes.len;
    }
    if (left > max)
        left = max;
    memcpy(to, backup_stream->bytes.base + backup_stream->sent, left);
    backup_stream->sent += left;
    return (ssize_t)left;
}

/* Return false if no key was sent, or if it is not valid hex. */
static bool key_from_request(const struct http_exchange *exchange, struct backup_key *out)
{
    const char *hex = exchange_header(exchange, "X-Cais-Disk-Key");
    scope(disk_secret_fini) struct buffer secret = {0};

    for (; hex && hex[0] && hex[1]; hex += 2) {
        int high = key_hex_digit(hex[0]), low = key_hex_digit(hex[1]);

        if (high < 0 || low < 0)
            return false;
        *buffer_extend(&secret, 1) = (uint8_t)(high << 4 | low);
    }
    if (secret.len > 0)
        backup_key_set(out, buffer_bytes(&secret));
    return secret.len > 0;
}

enum MHD_Result answer_backup(struct http_exchange *exchange)
{
    struct backup_stream *backup_stream = mem_new(struct backup_stream);
    const struct api_config *config = &exchange->api->config;
    struct backup_key *key = &backup_stream->key;
    struct MHD_Response *response;
    int r =
        key_from_request(exchange, key) ? 0 : backup_key_choose(config->env, config->disk_key, key);

    if (key->is_recovery_key && !key->is_exported) {
        backup_stream_free(backup_stream);
        return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                              "Nobody could open this backup, because the recovery key has not "
                              "been exported. Run `cais recovery-key FILE` first, or name a key of "
                              "your own with --disk-key.");
    }
    if (r == 0)
        r = backup_open(config->env, key->kek, &backup_stream->backup);
    if (r != 0) {
        backup_stream_free(backup_stream);
        return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_SERVER, "%s",
                              r == BACKUP_NOTHING ? "This manager has no state yet."
                                                  : "The state of this manager could not be read.");
    }
    response = MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, PIECE_BYTES, send_more,
                                                 backup_stream, backup_stream_free);
    must(response != NULL);
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/octet-stream");
    record_answer(exchange, NULL, NULL);
    return answer_with(exchange, MHD_HTTP_OK, response);
}
