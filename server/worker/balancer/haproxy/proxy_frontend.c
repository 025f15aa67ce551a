#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/balancing/ssl_policies.h"
#include "server/worker/balancer/haproxy/proxy_actions.h"
#include "server/worker/balancer/haproxy/proxy_conditions.h"
#include "server/worker/balancer/haproxy/proxy_escape.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/haproxy/proxy_handover.h"
#include "server/worker/balancer/haproxy/proxy_log.h"
#include "server/worker/balancer/haproxy/proxy_settings.h"

enum { IDLE_S = 60, TCP_IDLE_S = 350, CLIENT_S = 3600 };

static uint32_t tcp_idle_s(const Balancer__Listener *listener)
{
    return SETTING_NUMBER(listener, "tcp.idle_timeout.seconds", TCP_IDLE_S);
}

/* ---- TLS */

/* The fallback for a policy that only a newer manager knows. */
#define FALLBACK_POLICY "ELBSecurityPolicy-TLS13-1-2-Res-2021-06"

/* HAProxy has one option for the ciphers of TLS 1.3, and one for the older ones. */
static void append_ciphers(struct buffer *out, const char *ciphers, bool for_tls_1_3)
{
    const char *before = for_tls_1_3 ? " ciphersuites " : " ciphers ";

    for (size_t len; *ciphers; ciphers += len + (ciphers[len] == ' ')) {
        len = strcspn(ciphers, " ");
        if (text_starts_with(ciphers, "TLS_") != for_tls_1_3)
            continue;
        buffer_append_format(out, "%s%.*s", before, (int)len, ciphers);
        before = ":";
    }
}

static void append_policy(struct buffer *out, const char *name)
{
    const struct ssl_policy *named = ssl_policy_named(name);
    const struct ssl_policy *policy = named ? named : ssl_policy_named(FALLBACK_POLICY);
    const char *space = strrchr(policy->protocols, ' ');
    const char *oldest = space ? space + 1 : policy->protocols;

    buffer_append_format(out, " ssl-min-ver %s ssl-max-ver %.*s",
                         strcmp(oldest, "TLSv1") == 0 ? "TLSv1.0" : oldest,
                         (int)strcspn(policy->protocols, " "), policy->protocols);
    if (policy->curve)
        buffer_append_format(out, " curves %s", policy->curve);
    append_ciphers(out, policy->ciphers, true);
    append_ciphers(out, policy->ciphers, false);
    /* OpenSSL 3 allows TLS before 1.2 only at security level 0. */
    if (strstr(policy->protocols, "TLSv1.1"))
        buffer_append_text(out, ":@SECLEVEL=0");
}

static const char *alpn_of(const Balancer__Listener *listener)
{
    const char *policy = listener->n_alpn_policy ? listener->alpn_policy[0] : "";

    if (strcmp(listener->protocol, "HTTPS") == 0)
        return SETTING_IS(listener, "routing.http2.enabled", "false") ? "http/1.1" : "h2,http/1.1";
    if (strcmp(policy, "HTTP1Only") == 0)
        return "http/1.1";
    if (strcmp(policy, "HTTP2Only") == 0)
        return "h2";
    if (strcmp(policy, "HTTP2Optional") == 0)
        return "http/1.1,h2";
    return strcmp(policy, "HTTP2Preferred") == 0 ? "h2,http/1.1" : NULL;
}

/* HAProxy treats whatever follows the last colon as the port. */
static void append_endpoint(struct buffer *out, const char *before, const char *address,
                            uint32_t port)
{
    buffer_append_text(out, before);
    word_append(out, address);
    buffer_append_format(out, ":%u", port);
}

/* With `transparent`, HAProxy can listen at addresses that another machine holds at the moment. */
static void append_shared(struct buffer *out, const Balancer__Listener *listener)
{
    if (*listener->shared_address)
        append_endpoint(out, ",", listener->shared_address, listener->port);
    for (size_t i = 0; i < listener->n_floating_addresses; i++)
        append_endpoint(out, ",", listener->floating_addresses[i], listener->port);
    if (*listener->shared_address || listener->n_floating_addresses > 0)
        buffer_append_text(out, " transparent");
}

static void append_bind(struct buffer *out, const Balancer__Listener *listener, bool is_ipv6)
{
    const char *alpn = alpn_of(listener);

    append_endpoint(out, "    bind ", is_ipv6 ? listener->ipv6_address : listener->address,
                    listener->port);
    if (!is_ipv6)
        append_shared(out, listener);
    if (protocol_is_opaque(listener->protocol))
        buffer_append_format(out, " tcp-ut %us", tcp_idle_s(listener));
    /* A client that has sent nothing yet stays in the kernel, and needs no handover at a reload. */
    else
        buffer_append_text(out, " defer-accept");
    if (strcmp(listener->protocol, "HTTPS") == 0 || strcmp(listener->protocol, "TLS") == 0) {
        buffer_append_format(out, " ssl crt-list certificates/l%" PRIu64 ".list", listener->seq);
        append_policy(out, listener->ssl_policy);
        if (alpn)
            buffer_append_format(out, " alpn %s", alpn);
    }
    buffer_append_text(out, "\n");
}

/* ---- headers */

/* Formatting an address costs more than adding a header, so it is done once per connection. */
static void append_client_address(struct buffer *out, const Balancer__Listener *listener)
{
    bool has_port = SETTING_IS(listener, "routing.http.xff_client_port.enabled", "true");
    const char *client = has_port ? "%[src]:%[src_port]" : "%[src]";

    buffer_append_format(out, "    tcp-request session set-var-fmt(sess.client) %s\n", client);
    if (has_port && *listener->ipv6_address)
        buffer_append_text(out, "    tcp-request session set-var-fmt(sess.client) "
                                "[%[src]]:%[src_port] if { src -m sub : }\n");
    if (listener_has_access_log(listener))
        buffer_append_text(out, "    tcp-request session set-var-fmt(" LOGGED_CLIENT
                                ") %[src]:%[src_port]\n");
}

static void append_forwarded_for(struct buffer *out, const Balancer__Listener *listener)
{
    static const char header[] = "X-Forwarded-For";
    const char *mode = SETTING(listener, "routing.http.xff_header_processing.mode");

    if (strcmp(mode, "remove") == 0)
        buffer_append_format(out, "    http-request del-header %s\n", header);
    if (strcmp(mode, "remove") == 0 || strcmp(mode, "preserve") == 0)
        return;
    /* Values from earlier proxies come first, in the same header line. */
    buffer_append_format(out,
                         "    http-request add-header %1$s %%[var(sess.client)]\n"
                         "    http-request set-header %1$s %%[req.fhdr(%1$s,1)],\\ "
                         "%%[var(sess.client)] if { req.fhdr_cnt(%1$s) eq 2 }\n",
                         header);
}

static void append_request_headers(struct buffer *out, const Balancer__Listener *listener)
{
    bool is_tls = strcmp(listener->protocol, "HTTPS") == 0;

    append_forwarded_for(out, listener);
    buffer_append_format(out,
                         "    http-request set-header X-Forwarded-Proto %s\n"
                         "    http-request set-header X-Forwarded-Port %u\n"
                         "    http-request add-header X-Amzn-Trace-Id Root=1-%%[date,htonl,hex,"
                         "lower]-%%[rand,htonl,hex,lower]%%[rand,htonl,hex,lower]%%[rand,htonl,hex,"
                         "lower] if !{ req.fhdr(x-amzn-trace-id) -m found }\n",
                         is_tls ? "https" : "http", listener->port);
    if (is_tls &&
        SETTING_IS(listener, "routing.http.x_amzn_tls_version_and_cipher_suite.enabled", "true"))
        buffer_append_format(out, PROXY_TLS_HEADERS);
}

/* Unless the Host header is preserved, it has no port for listeners on 80 and 443, and always has
 * one for other listeners. */
static void append_host(struct buffer *out, const Balancer__Listener *listener)
{
    if (!SETTING_IS(listener, "routing.http.preserve_host_header.enabled", "false"))
        return;
    buffer_append_text(out, "    acl has_port req.fhdr(host) -m reg :[0-9]+\\\\z\n");
    if (listener->port == 80 || listener->port == 443)
        buffer_append_text(out, "    http-request replace-header Host ^(.*): \\1 if has_port\n");
    else
        buffer_append_format(out, "    http-request replace-header Host (.+) \\1:%u if !has_port\n",
                             listener->port);
}

static void append_response_headers(struct buffer *out, const Balancer__Listener *listener)
{
    static const struct {
        const char *key, *header;
    } known[] = {
        {"strict_transport_security", "Strict-Transport-Security"},
        {"access_control_allow_origin", "Access-Control-Allow-Origin"},
        {"access_control_allow_methods", "Access-Control-Allow-Methods"},
        {"access_control_allow_headers", "Access-Control-Allow-Headers"},
        {"access_control_allow_credentials", "Access-Control-Allow-Credentials"},
        {"access_control_expose_headers", "Access-Control-Expose-Headers"},
        {"access_control_max_age", "Access-Control-Max-Age"},
        {"content_security_policy", "Content-Security-Policy"},
        {"x_content_type_options", "X-Content-Type-Options"},
        {"x_frame_options", "X-Frame-Options"},
    };

    if (SETTING_IS(listener, "routing.http.response.server.enabled", "true"))
        buffer_append_text(out, "    http-after-response add-header Server awselb/2.0 "
                                "if !{ res.fhdr(server) -m found }\n");
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        scope(text_free) char *key =
            mem_format("routing.http.response.%s.header_value", known[i].key);
        const char *value = SETTING(listener, key);

        if (!*value)
            continue;
        buffer_append_format(out, "    http-after-response set-header %s ", known[i].header);
        word_append_format(out, value);
        buffer_append_text(out, "\n");
    }
}

/* ---- rules */

/* The first matching rule decides the action. */
static void append_rules(struct buffer *out, const Balancer__Listener *listener)
{
    conditions_append_paths(out, listener);
    for (size_t n = 1; n <= listener->n_rules; n++) {
        const Balancer__Rule *rule = listener->rules[n - 1];

        conditions_append(out, rule, n);
        buffer_append_format(out,
                             "    http-request set-var(txn.do) int(%zu) if !{ var(txn.do) -m found "
                             "}",
                             n);
        for (size_t i = 0; i < rule->n_conditions; i++)
            buffer_append_format(out, " r%zu.%zu", n, i);
        buffer_append_text(out, "\n");
    }
    if (listener->n_rules > 0)
        buffer_append_text(
            out, "    http-request set-var(txn.do) int(0) if !{ var(txn.do) -m found }\n");
}

static void append_actions(struct buffer *out, const struct proxy_file *file,
                           const Balancer__Listener *listener,
                           void (*append)(struct buffer *out, const struct actions *actions))
{
    struct actions actions = {file->configuration, listener, listener->default_actions,
                              listener->n_default_actions, 0};

    append(out, &actions);
    for (size_t i = 0; i < listener->n_rules; i++) {
        actions.items = listener->rules[i]->actions;
        actions.count = listener->rules[i]->n_actions;
        actions.number = i + 1;
        append(out, &actions);
    }
}

/* ---- weights */

static void append_weight(void *context, const char *key, uint32_t value)
{
    buffer_append_format(context, "%s %u\n", key, value);
}

static void append_weights(struct buffer *out, const struct actions *actions)
{
    actions_each_weight(actions, append_weight, out);
}

/* Draw a random number for each request or connection, if there are several groups to choose
 * from. */
static void append_pick(struct buffer *out, const struct proxy_file *file,
                        const Balancer__Listener *listener, const char *rules)
{
    scope(buffer_fini) struct buffer weights = {0};

    append_actions(&weights, file, listener, append_weights);
    if (weights.len > 0)
        buffer_append_format(out, "    %s set-var(txn.pick) rand(%d)\n", rules, WEIGHTS_TOTAL);
}

/* ---- frontends */

/* Limit a connection's lifetime: the first response after the limit closes it. */
static void append_max_age(struct buffer *out, const Balancer__Listener *listener)
{
    uint32_t age_s = SETTING_NUMBER(listener, "client_keep_alive.seconds", CLIENT_S);

    buffer_append_format(out,
                         "    tcp-request connection set-var(sess.until) date(%u)\n"
                         "    http-after-response set-header Connection close if { "
                         "date,sub(sess.until) ge 0 }\n",
                         age_s);
}

/* Respond to ACME's HTTP-01 challenge with the token from the path and the account's thumbprint,
 * which is of no use to another account. */
static void append_challenges(struct buffer *out, const Balancer__AcmeChallenges *challenges)
{
    if (!challenges || challenges->n_hosts == 0)
        return;
    for (size_t i = 0; i < challenges->n_hosts; i++) {
        buffer_append_text(out, "    acl acme_host req.fhdr(host),field(1,:) -i -m str -- ");
        word_append(out, challenges->hosts[i]);
        buffer_append_text(out, "\n");
    }
    buffer_append_text(out, "    http-request return status 200 content-type text/plain "
                            "lf-string %[path,field(-1,/)].");
    word_append_format(out, challenges->account_thumbprint);
    buffer_append_text(
        out, " if { path_reg '^/[.]well-known/acme-challenge/[A-Za-z0-9_-]+$' } acme_host\n");
}

/* Reject the HTTP/1 requests that HAProxy's parser accepts, but a target's might split differently.
 */
static void append_strictest(struct buffer *out)
{
    buffer_append_text(
        out,
        "    acl ambiguous req.hdrs -m reg '[^[:print:]\\t\\r\\n]'\n"
        "    acl ambiguous req.hdr_names -i -m reg '(^|,)(content_length|transfer_encoding)(,|$)'\n"
        "    acl has_body req.fhdr(content-length) -m found\n"
        "    acl has_body req.fhdr(transfer-encoding) -m found\n"
        "    acl http1 fc_http_major eq 1\n"
        "    http-request deny deny_status 400 if http1 ambiguous || http1 METH_GET has_body\n");
}

static void append_http(struct buffer *out, const struct proxy_file *file,
                        const Balancer__Listener *listener)
{
    uint32_t idle_s = SETTING_NUMBER(listener, "idle_timeout.timeout_seconds", IDLE_S);

    buffer_append_format(out,
                         "    mode http\n    timeout client %us\n    timeout http-keep-alive %us\n"
                         "    timeout http-request %us\n",
                         idle_s, idle_s, idle_s);
    if (SETTING_IS(listener, "routing.http.drop_invalid_header_fields.enabled", "true"))
        buffer_append_text(out, "    option http-restrict-req-hdr-names delete\n");
    append_max_age(out, listener);
    append_client_address(out, listener);
    handover_append_rules(out, listener, file->user);
    append_rules(out, listener);
    append_request_headers(out, listener);
    proxy_log_append_frontend(out, listener);
    if (listener_has_access_log(listener))
        append_actions(out, file, listener, actions_append_log_vars);
    if (SETTING_IS(listener, "routing.http.desync_mitigation_mode", "strictest"))
        append_strictest(out);
    append_pick(out, file, listener, "http-request");
    if (strcmp(listener->protocol, "HTTP") == 0)
        append_challenges(out, file->configuration->acme_challenges);
    append_actions(out, file, listener, actions_append_response);
    append_host(out, listener);
    append_response_headers(out, listener);
    handover_append_forward(out, listener);
    append_actions(out, file, listener, actions_append_forward);
    handover_append_backend(out, listener);
}

static void append_tcp(struct buffer *out, const struct proxy_file *file,
                       const Balancer__Listener *listener)
{
    buffer_append_format(out, "    mode tcp\n    timeout client-fin %us\n", tcp_idle_s(listener));
    proxy_append_keepalive(out, "cli", tcp_idle_s(listener));
    append_pick(out, file, listener, "tcp-request content");
    append_actions(out, file, listener, actions_append_source_pick);
    append_actions(out, file, listener, actions_append_forward);
}

void proxy_listener_append(struct buffer *out, const struct proxy_file *file,
                           const Balancer__Listener *listener, enum listener_use use)
{
    if (use == LISTENER_LEFT_OUT)
        return;
    buffer_append_format(out, "\nfrontend l%" PRIu64 "\n", listener->seq);
    append_bind(out, listener, false);
    if (use == LISTENER_WHOLE && *listener->ipv6_address)
        append_bind(out, listener, true);
    if (protocol_is_opaque(listener->protocol))
        append_tcp(out, file, listener);
    else
        append_http(out, file, listener);
}

void proxy_file_append_weights(struct buffer *out, const struct proxy_file *file)
{
    for (size_t i = 0; i < file->configuration->n_listeners; i++)
        append_actions(out, file, file->configuration->listeners[i], append_weights);
}
