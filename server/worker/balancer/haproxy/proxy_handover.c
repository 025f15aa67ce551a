#include "server/worker/balancer/haproxy/proxy_handover.h"

#include <inttypes.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/worker/balancer/haproxy/proxy_file.h"

/* Another thread may set `stopping` at any time, so a variable records the decision. Testing
 * `stopping` first saves the lookup in the current process. */
#define IF_HANDOVER " if { stopping } { var(txn.handover) -m found }\n"

/* The protocol is in the name, so that a plaintext request never reaches an HTTPS listener. */
char *handover_socket_name(const Balancer__Listener *listener)
{
    return mem_format("l%" PRIu64 "%s.sock", listener->seq,
                      strcmp(listener->protocol, "HTTPS") == 0 ? "-tls" : "");
}

/* Whoever can connect to the socket can claim any client address, so only HAProxy may. */
void handover_append_rules(struct buffer *out, const Balancer__Listener *listener, const char *user)
{
    scope(text_free) char *socket = handover_socket_name(listener);

    buffer_append_format(out,
                         "    bind unix@%s accept-proxy mode 600%s%s\n"
                         "    option idle-close-on-response\n"
                         "    http-request allow if { stopping } "
                         "{ bool(1),set-var(txn.handover) -m found }\n"
                         "    http-after-response allow" IF_HANDOVER,
                         socket, user ? " user " : "", user ? user : "");
}

void handover_append_forward(struct buffer *out, const Balancer__Listener *listener)
{
    buffer_append_format(out, "    use_backend next%" PRIu64 IF_HANDOVER, listener->seq);
}

/* The current process logs the request and applies the timeouts. If it no longer has the listener,
 * the empty error page closes the connection without a response. */
void handover_append_backend(struct buffer *out, const Balancer__Listener *listener)
{
    scope(text_free) char *socket = handover_socket_name(listener);

    buffer_append_format(
        out,
        "\nbackend next%1$" PRIu64 "\n"
        "    timeout server %2$ds\n"
        "    errorfile 503 /dev/null\n"
        "    http-request set-log-level silent\n" PROXY_TLS_HEADERS
        "    use-server h2 if { fc_http_major eq 2 } !{ req.fhdr(upgrade) -m found }\n"
        "    server h1 unix@%3$s send-proxy-v2\n"
        "    server h2 unix@%3$s send-proxy-v2 proto h2 weight 0\n",
        listener->seq, PROXY_FOREVER_S, socket);
}
