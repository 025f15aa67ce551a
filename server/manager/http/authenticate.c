/*
 * Authenticates a caller and checks its basic restrictions. On the operator's socket, the file mode
 * has already done that. On the API port, requests are signed with an access key; the signature
 * also shows whether a request was modified in transit.
 */
#include <arpa/inet.h>
#include <ctype.h>
#include <openssl/crypto.h>
#include <string.h>
#include <time.h>

#include "server/api/iam/key_mark.h"
#include "server/api/operator/api.h"
#include "server/api/operator/tables.h"
#include "server/api/sts/session.h"
#include "server/base/base64.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/manager/core_loop.h"
#include "server/manager/guard.h"
#include "server/manager/http/http_internal.h"
#include "server/manager/outsiders.h"
#include "server/model/network/aws_hosts.h"
#include "server/net/address.h"
#include "server/net/owner.h"
#include "server/sigv4/signature.h"
#include "server/system/log.h"

#define DATE_FORMAT "%Y%m%dT%H%M%SZ"

enum { SKEW_S = 15 * 60, DATE_CHARS = 16, EXPIRY_MAX_S = 7 * 24 * 60 * 60 };

/* Headers that change the meaning of a request must be signed: the first always, the others if
 * present. */
static const char *const must_sign[] = {"host", "x-amz-date", "x-amz-target"};

static bool is_presigned(const struct http_exchange *exchange)
{
    return exchange->presigned.authorization != NULL;
}

const char *exchange_authorization(const struct http_exchange *exchange)
{
    return is_presigned(exchange) ? exchange->presigned.authorization
                                  : exchange_header(exchange, MHD_HTTP_HEADER_AUTHORIZATION);
}

static const char *date_of(const struct http_exchange *exchange)
{
    return is_presigned(exchange) ? exchange->presigned.date
                                  : exchange_header(exchange, "X-Amz-Date");
}

static Command__Problem *refuse(Command__ErrorCode code, char *text)
{
    scope(text_free) char *message = text;

    return problem_new(code, "%s", message);
}

/* ---- signature format */

static Command__Problem *read_signature(const struct http_exchange *exchange, struct sigv4 *out)
{
    const char *date = date_of(exchange);
    char error[SIGV4_WHY_CHARS];
    int r = sigv4_parse(exchange_authorization(exchange),
                        date ? date : exchange_header(exchange, MHD_HTTP_HEADER_DATE), out, error);

    if (r == SIGV4_MISSING)
        return problem_new(COMMAND__ERROR_CODE__ERROR_MISSING_AUTHENTICATION_TOKEN,
                           "Missing Authentication Token");
    return r ? problem_new(COMMAND__ERROR_CODE__ERROR_INCOMPLETE_SIGNATURE, "%s", error) : NULL;
}

/* ---- time limits, which bound how long a captured request can be replayed */

static char *time_text(time_t when)
{
    char text[DATE_CHARS + 1];
    struct tm tm;

    strftime(text, sizeof text, DATE_FORMAT, gmtime_r(&when, &tm));
    return mem_string(text);
}

/* Return how many seconds after its date a request is valid, or a negative value if X-Amz-Expires
 * is invalid. */
static long validity_s(const struct http_exchange *exchange)
{
    const char *expires = exchange->presigned.expires;
    uint32_t validity;

    if (!is_presigned(exchange))
        return SKEW_S;
    return expires && number_parse_u32(expires, 1, EXPIRY_MAX_S, &validity) ? (long)validity : -1;
}

static char *check_date(const struct http_exchange *exchange, const struct sigv4 *parts)
{
    const char *date = date_of(exchange);
    long validity = validity_s(exchange);
    scope(text_free) char *now = NULL;
    struct tm tm = {0};
    const char *end = date ? strptime(date, DATE_FORMAT, &tm) : NULL;
    double skew_s;

    if (validity < 0)
        return mem_format("X-Amz-Expires must be a number of seconds from 1 to %d.", EXPIRY_MAX_S);
    if (!end || *end || strlen(date) != DATE_CHARS)
        return mem_string("X-Amz-Date must be a time such as 20260801T120000Z.");
    if (memcmp(parts->date.base, date, parts->date.len) != 0)
        return mem_format("Date in Credential scope does not match YYYYMMDD from X-Amz-Date, %s.",
                          date);
    skew_s = difftime(timegm(&tm), time(NULL));
    if (skew_s <= SKEW_S && skew_s >= (double)-validity)
        return NULL;
    now = time_text(time(NULL));
    if (skew_s > SKEW_S)
        return mem_format("Signature not yet current: %s is more than 15 minutes after %s. Is the "
                          "clock right?",
                          date, now);
    return is_presigned(exchange)
               ? mem_format("Signature expired: %s is more than %ld seconds before %s.", date,
                            validity, now)
               : mem_format("Signature expired: %s is more than 15 minutes before %s. Is the clock "
                            "right?",
                            date, now);
}

/* ---- the signature */

static char *check_signed_headers(const struct http_exchange *exchange, const struct sigv4 *parts)
{
    for (size_t i = 0; i < sizeof must_sign / sizeof *must_sign; i++)
        if (!signature_covers(parts, must_sign[i]) &&
            (i == 0 || exchange_header(exchange, must_sign[i])))
            return mem_format("'%s' must be a 'SignedHeader' in the AWS Authorization.",
                              must_sign[i]);
    return NULL;
}

struct unsigned_search {
    const struct sigv4 *parts;
    const char *unsigned_header;
};

static enum MHD_Result check_header_signed(void *context, enum MHD_ValueKind kind, const char *name,
                                           const char *value)
{
    struct unsigned_search *unsigned_search = context;
    scope(text_free) char *lower = mem_string(name);

    (void)kind;
    (void)value;
    for (char *at = lower; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    if (text_starts_with(lower, "x-amz-") && !signature_covers(unsigned_search->parts, lower))
        unsigned_search->unsigned_header = name;
    return unsigned_search->unsigned_header ? MHD_NO : MHD_YES;
}

static char *check_parameter_headers(const struct http_exchange *exchange,
                                     const struct sigv4 *parts)
{
    struct unsigned_search unsigned_search = {parts, NULL};

    if (!exchange->operation->api->has_header_parameters)
        return NULL;
    MHD_get_connection_values(exchange->connection, MHD_HEADER_KIND, check_header_signed,
                              &unsigned_search);
    return unsigned_search.unsigned_header
               ? mem_format("There were headers present in the request which were "
                            "not signed: %.100s",
                            unsigned_search.unsigned_header)
               : NULL;
}

static char *check_signature(const struct http_exchange *exchange, const struct sigv4 *parts,
                             const char *secret)
{
    const struct http_request request =
        exchange_request(exchange, (struct bytes){exchange->body.base, exchange->body.len});
    char expected[SIGNATURE_CHARS + 1];
    char *error = check_signed_headers(exchange, parts);

    if (!error)
        error = check_parameter_headers(exchange, parts);
    if (!error)
        error = check_date(exchange, parts);
    if (error)
        return error;
    signature_make(parts, &request, date_of(exchange), secret, expected);
    if (parts->signature.len == SIGNATURE_CHARS &&
        CRYPTO_memcmp(parts->signature.base, expected, SIGNATURE_CHARS) == 0)
        return NULL;
    return mem_string("The request signature we calculated does not match the signature you "
                      "provided. Check your AWS Secret Access Key and signing method.");
}

/* ---- the key */

/* The secret and the identity behind an access key. */
struct credentials {
    char secret[ACCESS_KEY_SECRET_CHARS + 1];
    struct caller caller;
    Sts__Session *session; /* NULL for a long-term key. */
};

enum key_outcome {
    KEY_UNKNOWN = 1,
    KEY_EXPIRED = 2, /* A session issued by this cluster has expired. */
    KEY_REVOKED = 3, /* The key was issued by this cluster but is no longer valid. */
};

static void use_key(const State__AccessKey *key, struct credentials *out)
{
    struct caller *caller = &out->caller;
    bool is_user_key = *key->user != '\0';

    caller->kind = is_user_key ? CALLER_USER : CALLER_KEY;
    caller->read_only = key->read_only;
    snprintf(caller->key, sizeof caller->key, "%s", key->id);
    snprintf(caller->name, sizeof caller->name, "%s", is_user_key ? key->user : key->name);
    snprintf(out->secret, sizeof out->secret, "%s", key->secret);
}

/* Outcomes: enum key_outcome. */
static int find_long_term_key(struct txn *txn, const char *id, struct credentials *out)
{
    State__AccessKey *key;
    int r = table_access_key(txn, id, &key);

    if (r != 0)
        return r < 0 ? err_up(r) : key_is_marked(id) ? KEY_REVOKED : KEY_UNKNOWN;
    if (key->inactive)
        r = KEY_REVOKED;
    else
        use_key(key, out);
    explicit_bzero(key->secret, strlen(key->secret));
    state__access_key__free_unpacked(key, NULL);
    return r;
}

static void use_role(const Sts__Session *session, const char *id, struct caller *out)
{
    out->kind = CALLER_ROLE;
    snprintf(out->key, sizeof out->key, "%s", id);
    snprintf(out->name, sizeof out->name, "%s", session->role);
    snprintf(out->id, sizeof out->id, "%s", session->id ? session->id : "");
    snprintf(out->session, sizeof out->session, "%s", session->name ? session->name : "");
}

/* A session created with an access key is valid only as long as that key. Outcomes: enum
 * key_outcome. */
static int find_session(struct txn *txn, const char *id, const char *token, struct credentials *out)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    char secret[ACCESS_KEY_SECRET_CHARS + 1];
    int r = table_settings(txn, &settings);

    if (r == 0)
        r = session_open(settings, id, token, &out->session, secret);
    if (r != 0)
        return r < 0 ? err_up(r) : KEY_UNKNOWN;
    if (out->session->expires_ms <= core_loop_wall_ms())
        return KEY_EXPIRED;
    if (out->session->role)
        use_role(out->session, id, &out->caller);
    else if (!out->session->key && out->session->name) /* dispatch/environment_files.h */
        out->caller.read_only = true;
    else
        r = find_long_term_key(txn, out->session->key ? out->session->key : "", out);
    if (r == KEY_UNKNOWN && out->session->key && *out->session->key)
        r = KEY_REVOKED;
    memcpy(out->secret, secret, sizeof secret);
    explicit_bzero(secret, sizeof secret);
    return r < 0 ? err_up(r) : r;
}

/* Return the session token that accompanies a temporary key. */
static const char *token_of(const struct http_exchange *exchange)
{
    return is_presigned(exchange) ? exchange->presigned.token
                                  : exchange_header(exchange, "X-Amz-Security-Token");
}

/* Outcomes: enum key_outcome. */
static int find_credentials(const struct http_exchange *exchange, struct bytes id,
                            struct credentials *out)
{
    scope(text_free) char *name = strndup(id.base, id.len);
    scope(guard_read_end) struct txn *txn = NULL;
    const char *token = token_of(exchange);
    int r = guard_read(exchange->api->config.env, &txn);

    mem_must_have(name);
    if (r < 0)
        return err_up(r);
    r = token && text_starts_with(name, SESSION_KEY_PREFIX) ? find_session(txn, name, token, out)
                                                            : find_long_term_key(txn, name, out);
    return r < 0 ? err_up(r) : r;
}

/* Anyone with a valid key may ask for their own identity. */
static bool reads_only(const struct operation *operation)
{
    return operation->access == access_unrestricted || operation_only_lists(operation);
}

static Command__Problem *check_read_only(const struct caller *caller,
                                         const struct operation *operation)
{
    if (!caller->read_only || reads_only(operation))
        return NULL;
    return problem_new(COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED,
                       "Access key %s (%s) is read-only: it may not call %s.", caller->key,
                       caller->name, operation->name);
}

static Command__Problem *check_key(const struct http_exchange *exchange, const struct sigv4 *parts,
                                   const struct credentials *credentials)
{
    char *error = check_signature(exchange, parts, credentials->secret);

    if (error)
        return refuse(COMMAND__ERROR_CODE__ERROR_INVALID_SIGNATURE, error);
    return check_read_only(&credentials->caller, exchange->operation);
}

static Command__Problem *refuse_key(const struct http_exchange *exchange, struct bytes id, int r)
{
    if (r < 0) {
        log_error("api.key_failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
        return problem_new(COMMAND__ERROR_CODE__ERROR_SERVER,
                           "The state of this manager could not be read.");
    }
    if (r == KEY_EXPIRED)
        return problem_new(COMMAND__ERROR_CODE__ERROR_EXPIRED_TOKEN,
                           "The security token included in the request is expired");
    return problem_new(COMMAND__ERROR_CODE__ERROR_UNRECOGNIZED_CLIENT,
                       "The security token included in the request is invalid: there is no "
                       "%s %.*s. %s",
                       token_of(exchange) ? "session with the access key" : "access key",
                       (int)(id.len < 64 ? id.len : 64), (const char *)id.base,
                       token_of(exchange)
                           ? "Start one with `aws sts assume-role`."
                           : "Create one with `cais keys create` on a manager's machine.");
}

/* Even when any key is accepted, the keys of IAM users and sessions keep their identity. Tasks
 * always need a real key. */
static bool is_any_key(const struct http_exchange *exchange, int found,
                       const struct credentials *credentials)
{
    if (!exchange->api->config.any_key || exchange->from_task)
        return false;
    return found == KEY_UNKNOWN || (found == 0 && credentials->caller.kind < CALLER_USER);
}

/* Any web page can make a browser follow a link, although it cannot read the response. So when
 * signatures are not checked, a link must not change anything. */
static Command__Problem *check_any_key(const struct http_exchange *exchange)
{
    if (!is_presigned(exchange) || operation_reads(exchange->operation))
        return NULL;
    return problem_new(COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED,
                       "This manager accepts any key, so presigned requests are limited to reads.");
}

/* See caller_problem() for `out_key`. */
static Command__Problem *check_caller(const struct http_exchange *exchange,
                                      const struct sigv4 *parts, struct caller *out,
                                      Sts__Session **out_session,
                                      uint8_t out_key[SIGNATURE_KEY_BYTES])
{
    struct credentials credentials = {.session = NULL};
    Command__Problem *problem;
    int r = find_credentials(exchange, parts->access_key, &credentials);

    if (is_any_key(exchange, r, &credentials))
        problem = check_any_key(exchange);
    else if (r != 0)
        problem = refuse_key(exchange, parts->access_key, r);
    else {
        problem = check_key(exchange, parts, &credentials);
        if (out_key)
            signature_key(parts, credentials.secret, out_key);
        *out = credentials.caller;
        *out_session = steal(credentials.session);
    }
    session_free(credentials.session);
    explicit_bzero(credentials.secret, sizeof credentials.secret);
    return problem;
}

/* ---- the connection */

static bool is_tls(struct MHD_Connection *connection)
{
    return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_PROTOCOL) != NULL;
}

/* Only for the API port, and not for tasks. */
static const struct sockaddr *client_of(const struct http_exchange *exchange)
{
    return MHD_get_connection_info(exchange->connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)
        ->client_addr;
}

/* Return whether the request is safe from eavesdropping: it used TLS or came from this machine. */
bool connection_is_private(struct MHD_Connection *connection)
{
    const union MHD_ConnectionInfo *from =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);

    return is_tls(connection) || (from && address_is_loopback(from->client_addr));
}

/* Return a Host header without its port. The caller frees the result. */
static char *name_of_host(const char *host)
{
    return mem_format("%.*s", (int)strcspn(host, ":"), host);
}

/* Return whether the Host header is a DNS name, which its owner could point anywhere. */
static bool is_dns_name(const char *host)
{
    scope(text_free) char *name = name_of_host(host);
    const char *dot = strrchr(name, '.');
    struct in_addr address;

    return *name != '[' && inet_pton(AF_INET, name, &address) != 1 &&
           strcasecmp(dot ? dot + 1 : name, "localhost") != 0;
}

/* Return whether a web site can have this name. `cais lab proxy` passes AWS's names on, and
 * containers call each other by a single label or a name in .internal. */
static bool may_name_site(const char *host)
{
    scope(text_free) char *name = name_of_host(host);

    return is_dns_name(host) && strchr(name, '.') && !text_ends_with(name, ".internal") &&
           !aws_host_is_api(name);
}

const char *lab_refusal(const struct http_exchange *exchange)
{
    const char *host = exchange_header(exchange, MHD_HTTP_HEADER_HOST);
    struct MHD_Connection *connection = exchange->connection;

    if (!exchange->api->config.lab_panel || exchange->from_task)
        return NULL;
    if (!owner_is_peer(
            MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd))
        return OWNER_REFUSAL;
    if (host && may_name_site(host) && !is_tls(connection))
        return "A lab must be reached by IP address, as localhost, or over HTTPS.";
    return NULL;
}

/* A site can point its own name at this address (DNS rebinding), and its pages may then send any
 * header. Browsers send Origin with every method but GET and HEAD, so a signed link that changes
 * something is suspect as well. Other clients may use any name. */
static bool may_be_rebound(const struct http_exchange *exchange)
{
    const char *host = exchange_header(exchange, MHD_HTTP_HEADER_HOST);
    bool is_mutating_link = exchange_is_link(exchange) && exchange_authorization(exchange) &&
                            exchange->operation && !operation_reads(exchange->operation);

    return (exchange_header(exchange, "Origin") || is_mutating_link) && host && is_dns_name(host) &&
           !is_tls(exchange->connection);
}

static bool is_plain_from_outside(const struct http_exchange *exchange)
{
    return !exchange->from_task && !connection_is_private(exchange->connection);
}

/* Call only after connection_problem() has accepted the request. */
static void record_plain_caller(const struct http_exchange *exchange, const struct caller *caller)
{
    scope(text_free) char *who = NULL;

    if (!is_plain_from_outside(exchange))
        return;
    if (caller->kind == CALLER_ROLE)
        who = mem_format(" (role %s)", caller->name);
    else if (*caller->key)
        who = mem_format(" (key %s of %s)", caller->key, caller->name);
    outsiders_record(exchange->api->config.outsiders, OUTSIDER_HTTP, client_of(exchange),
                     who ?: "");
}

bool exchange_needs_https(const struct http_exchange *exchange)
{
    return exchange->api->config.listen && is_plain_from_outside(exchange) &&
           !outsiders_admit(exchange->api->config.outsiders, OUTSIDER_HTTP, client_of(exchange));
}

Command__Problem *connection_problem(const struct http_exchange *exchange)
{
    if (exchange->api->config.any_key && !exchange->from_task && may_be_rebound(exchange))
        return problem_new(COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED,
                           "This manager accepts any key, so a browser must reach it by IP "
                           "address, as localhost, or over HTTPS.");
    if (!exchange_needs_https(exchange))
        return NULL;
    return problem_new(COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED,
                       "This manager accepts requests from other machines over HTTPS only: use "
                       "https:// with the same address. `cais keys create NAME` on a manager's "
                       "machine prints a key with the endpoint and the CA certificate.");
}

/* These operations would let a session outlive its expiry. AWS requires MFA for the IAM ones, and
 * Cais has no MFA. */
static bool needs_long_term_key(const struct operation *operation)
{
    return strcmp(operation->api->service, "iam") == 0 || operation->access == access_whole_cluster;
}

/* Some operations are restricted to certain connections, or denied to tasks, regardless of
 * policies. */
static Command__Problem *check_reach(const struct http_exchange *exchange,
                                     const Sts__Session *session)
{
    const struct operation *operation = exchange->operation;
    const char *error = NULL;

    if (operation->api->operators && session && session->task)
        error = "is for operators: the credentials of a task may not call it";
    else if (session && !session->role && needs_long_term_key(operation))
        error = "may not be called with the credentials of GetSessionToken";
    else if (operation->reach == REACH_SOCKET)
        error = "is only served on a manager's own socket";
    else if (operation->reach == REACH_PRIVATE && !connection_is_private(exchange->connection))
        error = "carries secrets, so it needs HTTPS: use https:// with the same address";
    return error ? problem_new(COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED, "%s %s.", operation->name,
                               error)
                 : NULL;
}

Command__Problem *caller_problem(const struct http_exchange *exchange, struct caller *out,
                                 Sts__Session **out_session, uint8_t out_key[SIGNATURE_KEY_BYTES])
{
    const struct api_config *config = &exchange->api->config;
    struct sigv4 parts;
    Command__Problem *problem;

    if (!config->listen)
        return NULL;
    problem = connection_problem(exchange);
    if (!problem && exchange->operation->open && !exchange_authorization(exchange)) {
        out->kind = CALLER_ANONYMOUS;
        record_plain_caller(exchange, out);
        return NULL;
    }
    if (!problem)
        problem = read_signature(exchange, &parts);
    if (!problem)
        problem = check_caller(exchange, &parts, out, out_session, out_key);
    if (problem)
        return problem;
    record_plain_caller(exchange, out);
    return check_reach(exchange, *out_session);
}

Command__Problem *operation_problem(const struct http_exchange *exchange,
                                    const Sts__Session *session)
{
    Command__Problem *problem = check_read_only(&exchange->caller, exchange->operation);

    return problem || !exchange->api->config.listen ? problem : check_reach(exchange, session);
}

/* ---- logins */

/* Look up the current identity that the login was issued to. Outcomes: enum key_outcome. */
static int find_login(const struct http_exchange *exchange, const char *password,
                      struct credentials *out)
{
    scope(guard_read_end) struct txn *txn = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    const Sts__Session *session;
    int r = guard_read(exchange->api->config.env, &txn);

    if (r == 0)
        r = table_settings(txn, &settings);
    if (r == 0)
        r = login_open(settings, password, &out->session);
    if (r != 0)
        return r < 0 ? err_up(r) : KEY_UNKNOWN;
    session = out->session;
    if (session->expires_ms <= core_loop_wall_ms())
        return KEY_EXPIRED;
    if (session->role)
        use_role(session, "", &out->caller);
    else if (session->key)
        return render_up(find_long_term_key(txn, session->key, out));
    else if (session->name) /* A worker's login. */
        out->caller.read_only = true;
    else if (!exchange->api->config.any_key)
        return KEY_REVOKED;
    return 0;
}

Command__Problem *login_problem(const struct http_exchange *exchange, const char *password,
                                login_refusal *refuse_login, struct caller *out,
                                Sts__Session **out_session)
{
    struct credentials credentials = {.session = NULL};
    Command__Problem *problem = connection_problem(exchange);
    int r;

    if (problem)
        return problem;
    r = find_login(exchange, password, &credentials);
    explicit_bzero(credentials.secret, sizeof credentials.secret);
    *out = credentials.caller;
    *out_session = credentials.session;
    if (r < 0)
        return refuse_key(NULL, (struct bytes){0}, r);
    if (r != 0)
        return refuse_login(r == KEY_EXPIRED);
    record_plain_caller(exchange, out);
    return NULL;
}

/* ---- /metrics and /cais/status */

/* A connection to one of the machine's own addresses comes from that address. */
static bool is_from_this_machine(const struct http_exchange *exchange)
{
    struct sockaddr_storage own = {0};
    struct cidr client, server;
    int fd;

    if (!exchange->api->config.listen || address_is_loopback(client_of(exchange)))
        return true;
    fd = MHD_get_connection_info(exchange->connection, MHD_CONNECTION_INFO_CONNECTION_FD)
             ->connect_fd;
    if (getsockname(fd, (struct sockaddr *)&own, &(socklen_t){sizeof own}) < 0)
        return false;
    client = outsider_address(client_of(exchange));
    server = outsider_address((const struct sockaddr *)&own);
    return cidr_covers(&server, &client);
}

/* Prometheus cannot sign requests, so it sends a key as its user name and password. No policy
 * covers /metrics, so the keys of IAM users do not count. */
static bool has_operator_key(const struct http_exchange *exchange)
{
    static const char scheme[] = "Basic ";
    const char *value = exchange_header(exchange, MHD_HTTP_HEADER_AUTHORIZATION);
    scope(buffer_fini) struct buffer pair = {0};
    struct credentials found = {.session = NULL};
    const char *id, *secret;
    bool matches;

    if (!is_tls(exchange->connection) || !value ||
        strncasecmp(value, scheme, strlen(scheme)) != 0 ||
        !base64_read(value + strlen(scheme), &pair))
        return false;
    id = buffer_text(&pair);
    secret = strchr(id, ':');
    matches = secret && secret > id && strlen(secret + 1) == ACCESS_KEY_SECRET_CHARS &&
              find_credentials(exchange, (struct bytes){id, (size_t)(secret - id)}, &found) == 0 &&
              !found.session && found.caller.kind == CALLER_KEY &&
              CRYPTO_memcmp(secret + 1, found.secret, ACCESS_KEY_SECRET_CHARS) == 0;
    session_free(found.session);
    explicit_bzero(found.secret, sizeof found.secret);
    explicit_bzero(pair.base, pair.len);
    return matches;
}

bool may_read_metrics(const struct http_exchange *exchange)
{
    struct outsiders *outsiders = exchange->api->config.outsiders;

    if (is_from_this_machine(exchange) || has_operator_key(exchange))
        return true;
    if (!outsiders_admit(outsiders, OUTSIDER_METRICS, client_of(exchange)))
        return false;
    outsiders_record(outsiders, OUTSIDER_METRICS, client_of(exchange), "");
    return true;
}

bool may_read_status(struct http_exchange *exchange, Command__Problem **out_problem)
{
    static const struct api_definition api = {.service = "cais"};
    static const struct operation read_status = {
        .api = &api, .name = "Status", .access = access_unrestricted};
    struct caller caller = {0};
    Sts__Session *session = NULL;

    if (is_from_this_machine(exchange) || has_operator_key(exchange) ||
        outsiders_admit(exchange->api->config.outsiders, OUTSIDER_METRICS, client_of(exchange)))
        return true;
    if (!exchange_authorization(exchange))
        return false;
    exchange->operation = &read_status;
    *out_problem = caller_problem(exchange, &caller, &session, NULL);
    exchange->operation = NULL;
    session_free(session);
    return !*out_problem;
}
