#include "server/worker/balancer/haproxy/proxy_fallback.h"

#include <inttypes.h>

#include "server/base/mem.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/haproxy/proxy_log.h"

/* The prefix of the headers with which the fallback describes its response. */
#define HEADER    "X-Cais-Fallback-"
/* Comparing a server's id costs half as much as comparing its name. */
#define SERVER_ID "1"

enum {
    /* Each failure marks a target down, so the retries normally end at the fallback. */
    MAX_RETRIES = 64,
    RECHECK_MS = 500,
    /* A request that was written to a dead target's idle connection cannot be sent again, because
     * it may have arrived. So connections are reused only while they are in steady use. */
    PURGE_MS = 50,
    HAPROXY_PURGE_MS = 5000, /* Its default. */
};

char *fallback_socket_name(uint64_t group)
{
    return mem_format("f%" PRIu64 ".sock", group);
}

/* Whoever can connect to the socket can claim any client address, so only HAProxy may. The group's
 * backend applies the idle timeout. It also removes its cookie from the request, so stickiness goes
 * by the client's address here. */
void fallback_append_listen(struct buffer *out, const struct fallback *fallback)
{
    scope(text_free) char *socket = fallback_socket_name(fallback->group);
    const char *user = fallback->user;

    buffer_append_format(out,
                         "\nlisten f%1$" PRIu64 "\n"
                         "    bind unix@%2$s accept-proxy mode 600%3$s%4$s\n"
                         "    timeout connect %5$dms\n"
                         "    timeout client %6$ds\n"
                         "    timeout server %6$ds\n",
                         fallback->group, socket, user ? " user " : "", user ? user : "",
                         FALLBACK_CONNECT_TIMEOUT_MS, PROXY_FOREVER_S);
    buffer_append_text(out, fallback->is_sticky ? "    balance source\n    hash-type consistent\n"
                                                : "    balance roundrobin\n");
    buffer_append_text(out, fallback->is_opaque
                                ? "    mode tcp\n"
                                : "    http-response set-header " HEADER "Answered yes\n"
                                  "    http-after-response set-header " HEADER "Target %si:%sp\n");
}

/* With `timeout check`, checks have the connect timeout too, so a slow target stays down. */
void fallback_append_timeouts(struct buffer *out, unsigned timeout_ms, unsigned attempts)
{
    buffer_append_format(
        out,
        "    timeout connect %1$ums\n"
        "    timeout check %1$ums\n"
        "    retries %2$d\n"
        "    option redispatch %3$u\n"
        "    default-server check inter 1d fastinter %4$dms downinter %4$dms rise 1 fall 1"
        " observe layer4 error-limit %3$u on-error mark-down pool-purge-delay %5$dms\n",
        timeout_ms, MAX_RETRIES, attempts, RECHECK_MS,
        getenv(FALLBACK_KEEPS_IDLE_VARIABLE) ? HAPROXY_PURGE_MS : PURGE_MS);
}

/* A sticky client tries its target twice, so that one lost packet does not move it. */
void fallback_append_use(struct buffer *out, const struct fallback *fallback)
{
    scope(text_free) char *socket = fallback_socket_name(fallback->group);

    buffer_append_format(out,
                         "    server " FALLBACK_SERVER " unix@%s id " SERVER_ID
                         " backup send-proxy-v2 pool-max-conn 0%s\n",
                         socket, fallback->is_http_2 ? " proto h2" : "");
    fallback_append_timeouts(out, fallback->is_tls ? TLS_CONNECT_TIMEOUT_MS : CONNECT_TIMEOUT_MS,
                             fallback->is_sticky ? 2 : 1);
}

/* A direct response pays for only one condition. The fallback's own errors are not responses of a
 * target, so for them these rules undo those of proxy_log_append_backend(). */
void fallback_append_response_rules(struct buffer *out)
{
    buffer_append_text(out,
                       "    http-response allow unless { srv_id " SERVER_ID " }\n"
                       "    acl relayed res.hdr(" HEADER "Answered) -m found\n"
                       "    http-response unset-var(" ANSWERED ") unless relayed\n"
                       "    http-response set-log-level info unless relayed\n"
                       "    http-response set-var(" FALLBACK_TARGET ") res.hdr(" HEADER "Target)\n"
                       "    http-response del-header " HEADER " -m beg\n");
}
