#include "server/manager/http/request_keys.h"

#include <gnutls/gnutls.h>
#include <string.h>

#include "server/api/operation.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"
#include "server/manager/core_loop.h"

static void put_key(struct access *access, const char *name, const char *value)
{
    if (access_wants(access, name))
        access_key(access, &access->request_keys, name, value);
}

static const char *time_text(struct access *access, uint64_t ms)
{
    scope(buffer_fini) struct buffer text = {0};

    timestamp_print((int64_t)ms, &text);
    return access_text(access, "%s", buffer_text(&text));
}

const char *request_source(struct MHD_Connection *connection, char out[INET6_ADDRSTRLEN])
{
    const union MHD_ConnectionInfo *from =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
    const struct sockaddr *address = from ? from->client_addr : NULL;

    *out = '\0';
    if (address && address->sa_family == AF_INET)
        inet_ntop(AF_INET, &((const struct sockaddr_in *)(const void *)address)->sin_addr, out,
                  INET6_ADDRSTRLEN);
    if (address && address->sa_family == AF_INET6)
        inet_ntop(AF_INET6, &((const struct sockaddr_in6 *)(const void *)address)->sin6_addr, out,
                  INET6_ADDRSTRLEN);
    return text_starts_with(out, "::ffff:") ? out + 7 : out;
}

/* A task's call crosses the network in its worker's TLS 1.3 connection. */
static void put_source(struct access *access, const struct http_exchange *exchange)
{
    struct MHD_Connection *connection = exchange->connection;
    const union MHD_ConnectionInfo *tls =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_PROTOCOL);
    const char *tls_version = tls && tls->protocol == GNUTLS_TLS1_2 ? "1.2" : "1.3";
    bool secure = exchange->from_task || tls;
    char text[INET6_ADDRSTRLEN] = "";
    const char *source =
        access_wants(access, "aws:SourceIp") ? request_source(connection, text) : text;

    if (*source)
        put_key(access, "aws:SourceIp", access_text(access, "%s", source));
    put_key(access, "aws:SecureTransport", secure ? "true" : "false");
    if (secure && access->operation->api->tls_version_key)
        put_key(access, access->operation->api->tls_version_key, tls_version);
}

static void put_time(struct access *access, const Sts__Session *session)
{
    uint64_t now_ms = core_loop_wall_ms();

    access->now_ms = now_ms;
    if (!access_wants(access, "aws:CurrentTime") && !access_wants(access, "aws:EpochTime") &&
        !access_wants(access, "aws:TokenIssueTime"))
        return;
    put_key(access, "aws:CurrentTime", time_text(access, now_ms));
    put_key(access, "aws:EpochTime",
            access_text(access, "%llu", (unsigned long long)(now_ms / 1000)));
    if (session)
        put_key(access, "aws:TokenIssueTime", time_text(access, session->issued_ms));
}

static bool has_tag(const Sts__Session *session, const char *key)
{
    for (size_t i = 0; session && i < session->n_tags; i++)
        if (session->tags[i]->key && strcasecmp(session->tags[i]->key, key) == 0)
            return true;
    return false;
}

static void put_tag(struct access *access, const Secrets__Tag *tag)
{
    put_key(access, access_text(access, "aws:PrincipalTag/%s", tag->key),
            tag->value ? tag->value : "");
}

/* A session's tags override its role's. */
static void put_tags(struct access *access, const Sts__Session *session,
                     const State__Identity *record)
{
    for (size_t i = 0; session && i < session->n_tags; i++)
        if (session->tags[i]->key)
            put_tag(access, session->tags[i]);
    for (size_t i = 0; i < record->n_tags; i++)
        if (record->tags[i]->key && !has_tag(session, record->tags[i]->key))
            put_tag(access, record->tags[i]);
}

static void put_identity(struct access *access, const struct caller *caller,
                         const Sts__Session *session, const struct principal *principal)
{
    const State__Identity *record = principal->record;

    put_key(access, "aws:PrincipalArn", principal->arn);
    put_key(access, "aws:PrincipalType", caller->kind == CALLER_ROLE ? "AssumedRole" : "User");
    if (caller->kind == CALLER_USER)
        put_key(access, "aws:username", record->name);
    put_key(access, "aws:userid",
            caller->kind == CALLER_ROLE ? access_text(access, "%s:%s", record->id, caller->session)
                                        : record->id);
    put_tags(access, session, record);
}

void request_keys(struct access *access, const struct http_exchange *exchange,
                  const Sts__Session *session, const struct principal *principal)
{
    struct MHD_Connection *connection = exchange->connection;

    if (exchange->caller.kind != CALLER_ANONYMOUS)
        put_key(access, "aws:PrincipalAccount", access->settings->account);
    put_key(access, "aws:PrincipalIsAWSService", "false");
    put_key(access, "aws:RequestedRegion", access->settings->region);
    put_key(access, "aws:ResourceAccount", access->settings->account);
    put_key(access, "aws:ViaAWSService", "false");
    put_key(access, "aws:UserAgent",
            MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_USER_AGENT));
    put_key(access, "aws:referer",
            MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_REFERER));
    put_source(access, exchange);
    put_time(access, session);
    if (session) {
        put_key(access, "aws:MultiFactorAuthPresent", "false");
        put_key(access, "aws:FederatedProvider", session->provider);
    }
    if (principal)
        put_identity(access, &exchange->caller, session, principal);
}
