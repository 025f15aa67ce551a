/*
 * Gives each HTTP request its fingerprint, and refuses those that have crashed this manager
 * (quarantine.h). This code runs before the quarantine can protect anything, so it only hashes.
 */
#include <netinet/in.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/manager/http/http_internal.h"

static uint32_t hash_text(uint32_t hash, const char *text)
{
    return text ? crc32c(hash, text, strlen(text)) : hash;
}

/* Tasks count as one source, and the operator's socket as another. */
static uint32_t hash_source(const struct http_exchange *exchange)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(exchange->connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
    const void *address = info ? info->client_addr : NULL;
    int family = address ? info->client_addr->sa_family : AF_UNSPEC;

    if (family == AF_INET)
        return crc32c(0, &((const struct sockaddr_in *)address)->sin_addr, sizeof(struct in_addr));
    if (family == AF_INET6)
        return crc32c(0, &((const struct sockaddr_in6 *)address)->sin6_addr,
                      sizeof(struct in6_addr));
    return hash_text(0, exchange->from_task ? "task" : "operator");
}

/* Hash the access key that a header or a presigned URL claims. It is not authenticated yet. */
static uint32_t hash_caller(const struct http_exchange *exchange)
{
    const char *header = exchange_header(exchange, MHD_HTTP_HEADER_AUTHORIZATION);
    const char *credential = strstr(header ? header : exchange_uri(exchange), "Credential=");

    return credential ? crc32c(0, credential, strcspn(credential, "/%")) : hash_text(0, header);
}

static bool admit(const struct http_exchange *exchange)
{
    quarantine_enter(&exchange->fingerprint);
    return !quarantine_refuses(&exchange->fingerprint);
}

bool exchange_admit_headers(struct http_exchange *exchange)
{
    uint32_t *hashes = exchange->fingerprint.hashes;

    hashes[BY_SOURCE] = hash_source(exchange);
    hashes[BY_CALLER] = hash_caller(exchange);
    hashes[BY_ACTION] =
        hash_text(hash_text(0, exchange->method), exchange_header(exchange, "X-Amz-Target"));
    hashes[BY_CONTENT] = hash_text(0, exchange_uri(exchange));
    exchange->fingerprint.socket =
        MHD_get_connection_info(exchange->connection, MHD_CONNECTION_INFO_CONNECTION_FD)
            ->connect_fd;
    return admit(exchange);
}

bool exchange_admit_call(struct http_exchange *exchange)
{
    const struct operation *operation = exchange->operation;
    uint32_t *hashes = exchange->fingerprint.hashes;

    hashes[BY_ACTION] =
        hash_text(hash_text(0, operation->api ? operation->api->service : NULL), operation->name);
    hashes[BY_CONTENT] = crc32c(hashes[BY_CONTENT], exchange->body.base, exchange->body.len);
    exchange->fingerprint.action = operation->name;
    return admit(exchange);
}

enum MHD_Result answer_quarantined(struct http_exchange *exchange)
{
    return answer_http(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, "ServiceUnavailable",
                       "A request like this one from the same client crashed this manager, so it "
                       "is refused for ten minutes. See request.quarantined in the manager's log, "
                       "and please report the bug.",
                       NULL);
}
