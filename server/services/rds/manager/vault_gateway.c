/*
 * Each request first lists its file or folder on all managers. A change then gets a higher stamp
 * than any of theirs, and succeeds once a majority has made it.
 */
#include "server/services/rds/manager/vault_gateway.h"

#include <sys/param.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/backups/vault_listing.h"
#include "server/manager/http/http_internal.h"
#include "server/model/task/repository.h"
#include "server/services/rds/api/api.h"
#include "server/services/rds/manager/vault_users.h"

enum { BLOCK_BYTES = 64 << 10 };

static const struct operation confirm_orders = {
    .api = &rds_api, .name = "ConfirmVaultOrders", .kind = OPERATION_READS};
/* It waits for all connected managers, because one that has just joined lacks earlier files. */
static const struct operation vault_operation = {.api = &rds_api,
                                                 .name = "VaultRequest",
                                                 .kind = OPERATION_WRITES_LOCAL,
                                                 .awaits_all = true,
                                                 .request = &vault__vault_request__descriptor};

enum stage { STAGE_NEW, STAGE_CONFIRMING, STAGE_LISTING, STAGE_FILLING, STAGE_CHANGING };

struct transfer {
    struct http_exchange *exchange;
    char *folder;
    const char *name; /* In `folder`'s memory. Empty for a listing. */
    bool creates;     /* A repository, which needs only that it has no config yet. */
    enum stage stage;
    struct vault_listing found; /* The managers' entries. */
    struct vault_listing last;  /* Their responses to the last part. */
    bool awaits_part;           /* Of a read. */
    size_t failed_reads;
    uint64_t stamp;
    uint64_t start, size; /* Of the body that is sent or received. */
    uint64_t offset;      /* Of the current part in that body. */
    struct buffer part;   /* To write. */
};

static bool has_method(const struct http_exchange *exchange, const char *method)
{
    return text_equals(exchange->method, method);
}

static enum MHD_Result answer_only(struct http_exchange *exchange, unsigned status)
{
    return answer_text(exchange, status, "text/plain", &(struct buffer){0});
}

static bool ask_managers(struct transfer *transfer, Vault__VaultRequest *request)
{
    return exchange_submit(transfer->exchange, &vault_operation, &request->base, false, NULL);
}

/* Return the request's file, or NULL if it does not exist. */
static const struct vault_file *file_of(const struct transfer *transfer)
{
    const struct vault_listing *found = &transfer->found;

    return found->file_count > 0 && !found->files->entry->is_deleted ? found->files : NULL;
}

/* ---- reading */

static enum MHD_Result answer_names(struct transfer *transfer)
{
    struct buffer body = {0};

    buffer_append_text(&body, "[");
    for (size_t i = 0; i < transfer->found.file_count; i++) {
        const Vault__Entry *entry = transfer->found.files[i].entry;

        if (!entry->is_deleted && vault_name_is_valid(entry->name))
            buffer_append_format(&body, "%s{\"name\":\"%s\",\"size\":%llu}",
                                 body.len > 1 ? "," : "", entry->name,
                                 (unsigned long long)entry->size);
    }
    buffer_append_text(&body, "]");
    return answer_text(transfer->exchange, MHD_HTTP_OK, "application/vnd.x.restic.rest.v2", &body);
}

/* Requests start with different holders, so that restic's retry avoids a damaged copy. */
static ssize_t request_file_part(struct transfer *transfer, uint64_t position)
{
    const struct vault_file *file = file_of(transfer);
    const uint64_t turn = transfer->exchange->began_ns / 1000 + transfer->failed_reads;
    Vault__VaultRequest *request;

    if (transfer->failed_reads == file->holder_count)
        return MHD_CONTENT_READER_END_WITH_ERROR;
    request = vault_request_new(VAULT__ACTION__ACTION_READ, transfer->folder, transfer->name);
    request->manager = file->holders[turn % file->holder_count];
    request->offset = transfer->start + position;
    request->size = transfer->size - position;
    transfer->offset = position;
    transfer->awaits_part = true;
    return ask_managers(transfer, request) ? 0 : MHD_CONTENT_READER_END_WITH_ERROR;
}

static struct bytes last_part(const struct transfer *transfer)
{
    const Vault__VaultResponse *response = transfer->last.responses[0];

    return response ? (struct bytes){response->data.data, response->data.len} : (struct bytes){0};
}

static ssize_t send_file(void *context, uint64_t position, char *out, size_t max)
{
    struct transfer *transfer = context;
    const struct http_exchange *exchange = transfer->exchange;
    const size_t skipped = position - transfer->offset;
    struct bytes part;

    if (exchange->state != EXCHANGE_RETURNED)
        return exchange->state == EXCHANGE_WAITING ? 0 : MHD_CONTENT_READER_END_WITH_ERROR;
    if (transfer->awaits_part) {
        vault_listing_read(&transfer->last, &exchange->pending->inquiry);
        transfer->awaits_part = false;
        transfer->failed_reads += last_part(transfer).len == 0;
    }
    part = last_part(transfer);
    if (skipped >= part.len)
        return request_file_part(transfer, position);
    max = MIN(max, part.len - skipped);
    memcpy(out, (const char *)part.base + skipped, max);
    return (ssize_t)max;
}

/* Accept "bytes=FIRST-" and "bytes=FIRST-LAST". */
static bool read_range(struct transfer *transfer, const char *range)
{
    uint64_t last = UINT64_MAX;
    const char *rest =
        text_starts_with(range, "bytes=") && transfer->size > 0
            ? number_scan(range + strlen("bytes="), 0, transfer->size - 1, &transfer->start)
            : NULL;

    if (!rest || *rest++ != '-' ||
        (*rest && !number_parse(rest, transfer->start, UINT64_MAX, &last)))
        return false;
    transfer->size = MIN(last, transfer->size - 1) + 1 - transfer->start;
    return true;
}

static enum MHD_Result answer_file(struct transfer *transfer, const Vault__Entry *entry)
{
    const char *range = exchange_header(transfer->exchange, MHD_HTTP_HEADER_RANGE);
    scope(text_free) char *sent = NULL;
    struct MHD_Response *response;

    transfer->size = entry->size;
    if (range && !read_range(transfer, range))
        return answer_only(transfer->exchange, MHD_HTTP_RANGE_NOT_SATISFIABLE);
    response =
        MHD_create_response_from_callback(transfer->size, BLOCK_BYTES, send_file, transfer, NULL);
    mem_must_have(response);
    if (!range)
        return answer_with(transfer->exchange, MHD_HTTP_OK, response);
    sent = mem_format("bytes %llu-%llu/%llu", (unsigned long long)transfer->start,
                      (unsigned long long)(transfer->start + transfer->size - 1),
                      (unsigned long long)entry->size);
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_RANGE, sent);
    return answer_with(transfer->exchange, MHD_HTTP_PARTIAL_CONTENT, response);
}

/* ---- changing */

static enum MHD_Result send_change(struct transfer *transfer, Vault__Action action)
{
    Vault__VaultRequest *request = vault_request_new(action, transfer->folder, transfer->name);

    request->stamp = transfer->stamp;
    request->size = transfer->size;
    request->offset = transfer->offset;
    request->data = (ProtobufCBinaryData){transfer->part.len, transfer->part.base};
    transfer->offset += transfer->part.len;
    transfer->part = (struct buffer){0};
    transfer->stage = STAGE_CHANGING;
    return ask_managers(transfer, request) ? MHD_YES : MHD_NO;
}

/* `data` is NULL at the end of the body. */
static enum MHD_Result receive_file(struct transfer *transfer, const char *data, size_t *len)
{
    const size_t count = MIN(*len, VAULT_PART_BYTES - transfer->part.len);

    if (!data && transfer->part.len == 0)
        return answer_only(transfer->exchange, MHD_HTTP_OK);
    if (data)
        buffer_append(&transfer->part, data, count);
    *len -= count;
    return data && transfer->part.len < VAULT_PART_BYTES
               ? MHD_YES
               : send_change(transfer, VAULT__ACTION__ACTION_WRITE);
}

/* ---- the stages */

/* Return false if the managers' responses have made the request fail. */
static bool take_responses(struct transfer *transfer, struct vault_listing *listing,
                           enum MHD_Result *out)
{
    vault_listing_read(listing, &transfer->exchange->pending->inquiry);
    if (vault_has_majority(listing))
        return true;
    *out = answer_only(transfer->exchange, listing->full_count > 0 ? MHD_HTTP_INSUFFICIENT_STORAGE
                                                                   : MHD_HTTP_SERVICE_UNAVAILABLE);
    return false;
}

/* This manager's tables may be behind the leader's, which gave the order. */
static enum MHD_Result admit_worker(struct transfer *transfer)
{
    struct http_exchange *exchange = transfer->exchange;
    const char *login = exchange_header(exchange, MHD_HTTP_HEADER_AUTHORIZATION);

    if (vault_admits(exchange->api->config.env, login)) {
        transfer->stage = STAGE_LISTING;
        return ask_managers(transfer, vault_request_new(VAULT__ACTION__ACTION_LIST,
                                                        transfer->folder, transfer->name))
                   ? MHD_YES
                   : MHD_NO;
    }
    if (transfer->stage == STAGE_CONFIRMING)
        return answer_only(exchange, MHD_HTTP_FORBIDDEN);
    transfer->stage = STAGE_CONFIRMING;
    return exchange_submit(exchange, &confirm_orders, NULL, false, NULL) ? MHD_YES : MHD_NO;
}

/* restic takes any error for a missing config, and would then replace the repository's keys. */
static enum MHD_Result follow_listing(struct transfer *transfer, const char *data, size_t *len)
{
    struct http_exchange *exchange = transfer->exchange;
    const struct vault_file *file = file_of(transfer);
    const uint64_t seen = transfer->found.file_count ? transfer->found.files->entry->stamp : 0;

    transfer->stamp = MAX(core_loop_wall_ms(), seen + 1);
    if (has_method(exchange, MHD_HTTP_METHOD_POST)) {
        if (file && text_equals(transfer->name, VAULT_CONFIG))
            return answer_only(exchange, MHD_HTTP_FORBIDDEN);
        transfer->stage = STAGE_FILLING;
        return receive_file(transfer, data, len);
    }
    if (!*transfer->name)
        return answer_names(transfer);
    if (!file)
        return answer_only(exchange, MHD_HTTP_NOT_FOUND);
    return has_method(exchange, MHD_HTTP_METHOD_DELETE)
               ? send_change(transfer, VAULT__ACTION__ACTION_DELETE)
               : answer_file(transfer, file->entry);
}

static enum MHD_Result continue_transfer(struct http_exchange *exchange, const char *data,
                                         size_t *len)
{
    struct transfer *transfer = exchange->service_state;
    enum MHD_Result result;

    if (exchange->state == EXCHANGE_DETACHED || (data && transfer->size == 0))
        return MHD_NO;
    if (exchange->state == EXCHANGE_WAITING)
        return MHD_YES;
    switch (transfer->stage) {
    case STAGE_NEW:
    case STAGE_CONFIRMING:
        return admit_worker(transfer);
    case STAGE_LISTING:
        return take_responses(transfer, &transfer->found, &result)
                   ? follow_listing(transfer, data, len)
                   : result;
    case STAGE_CHANGING:
        if (!take_responses(transfer, &transfer->last, &result))
            return result;
        transfer->stage = STAGE_FILLING;
        break;
    case STAGE_FILLING:
        break;
    }
    return receive_file(transfer, data, len);
}

static enum MHD_Result finish_transfer(struct http_exchange *exchange)
{
    return continue_transfer(exchange, NULL, &(size_t){0});
}

/* ---- the request's headers */

static bool read_path(struct transfer *transfer, const char *uri)
{
    char *slash;

    transfer->folder = mem_format("%.*s", (int)strcspn(uri, "?"), uri);
    slash = strrchr(transfer->folder, '/');
    if (!slash)
        return false;
    *slash = '\0';
    transfer->creates = text_ends_with(uri, "/?create=true");
    transfer->name = transfer->creates ? VAULT_CONFIG : slash + 1;
    while ((slash = strchr(transfer->folder, '/')))
        *slash = VAULT_SEPARATOR;
    return vault_folder_is_valid(transfer->folder) &&
           (!*transfer->name || vault_name_is_valid(transfer->name));
}

static bool read_method(struct transfer *transfer)
{
    const struct http_exchange *exchange = transfer->exchange;
    const char *length = exchange_header(exchange, MHD_HTTP_HEADER_CONTENT_LENGTH);

    if (exchange_header(exchange, MHD_HTTP_HEADER_TRANSFER_ENCODING))
        return false;
    if (has_method(exchange, MHD_HTTP_METHOD_POST))
        return transfer->creates || (*transfer->name && length &&
                                     number_parse(length, 1, VAULT_FILE_BYTES, &transfer->size));
    if (has_method(exchange, MHD_HTTP_METHOD_DELETE))
        return *transfer->name && !text_equals(transfer->name, VAULT_CONFIG);
    return has_method(exchange, MHD_HTTP_METHOD_GET) || has_method(exchange, MHD_HTTP_METHOD_HEAD);
}

static enum MHD_Result begin_transfer(struct http_exchange *exchange)
{
    struct transfer *transfer = mem_new(struct transfer);

    exchange->service_state = transfer;
    transfer->exchange = exchange;
    if (!read_path(transfer, exchange_uri(exchange) + strlen(VAULT_PATH "/")) ||
        !read_method(transfer))
        return answer_only(exchange, MHD_HTTP_BAD_REQUEST);
    return MHD_YES;
}

static void end_transfer(struct http_exchange *exchange)
{
    struct transfer *transfer = steal(exchange->service_state);

    vault_listing_fini(&transfer->found);
    vault_listing_fini(&transfer->last);
    buffer_fini(&transfer->part);
    free(transfer->folder);
    free(transfer);
}

/* Only a worker's certificate opens such a connection. A signed request is for a bucket of S3. */
static bool is_for_vault(const struct http_exchange *exchange)
{
    const char *login = exchange_header(exchange, MHD_HTTP_HEADER_AUTHORIZATION);

    return exchange->from_task && login && text_starts_with(login, VAULT_LOGIN_SCHEME) &&
           text_starts_with(exchange_uri(exchange), VAULT_PATH "/");
}

static void stop_nothing(void *state)
{
    (void)state;
}

const struct gateway_service vault_gateway = {.matches = is_for_vault,
                                              .begin = begin_transfer,
                                              .on_body = continue_transfer,
                                              .finish = finish_transfer,
                                              .end = end_transfer,
                                              .stop = stop_nothing};
