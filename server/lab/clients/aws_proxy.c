#include "server/lab/clients/aws_proxy.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/model/network/aws_hosts.h"
#include "server/net/channel.h"
#include "server/net/owner.h"
#include "server/net/tls/pem.h"
#include "server/net/web/proxy.h"
#include "server/net/web/proxy_tunnel.h"
#include "server/system/clock.h"

enum { CONNECT_BYTES_MAX = 16 << 10, CONNECT_MS = 30 * 1000 };

/* ---- hosts */

static bool may_exempt_aws(const char *entry)
{
    const char *start = entry + strspn(entry, " *.");
    scope(text_free) char *host = mem_format(".%.*s", (int)strcspn(start, " :"), start);

    return !*start || aws_host_is_below(host) || aws_host_is_api(host);
}

char *aws_proxy_exemptions(const char *list)
{
    scope(text_free) char *entries = mem_string(list);
    scope(buffer_fini) struct buffer kept = {0};
    char *rest = entries;

    for (const char *entry; (entry = strsep(&rest, ","));)
        if (!may_exempt_aws(entry))
            buffer_append_format(&kept, "%s%s", kept.len ? "," : "", entry);
    return mem_string(buffer_text(&kept));
}

/* ---- one connection */

struct tunnel_request {
    const struct aws_proxy *proxy;
    int fd;
};

/* Return the HOST:PORT of a CONNECT request, or NULL. The caller frees the result. */
static char *read_connect(struct channel *client, int64_t deadline_ms)
{
    scope(buffer_fini) struct buffer head = {0};
    const char *address;

    while (!strstr(buffer_text(&head), "\r\n\r\n"))
        if (head.len > CONNECT_BYTES_MAX || channel_await(client, deadline_ms, &head) != 0)
            return NULL;
    if (!text_starts_with(buffer_text(&head), "CONNECT "))
        return NULL;
    address = buffer_text(&head) + strlen("CONNECT ");
    return mem_format("%.*s", (int)strcspn(address, " \r"), address);
}

static int dial_outside(const char *address, int64_t deadline_ms, struct channel *out)
{
    scope(text_free) char *url = mem_format("https://%s", address);
    const char *outer = proxy_of_environment(url);

    return err_up(*outer ? proxy_tunnel_dial(outer, address, deadline_ms, out)
                         : channel_dial(address, deadline_ms, out));
}

static int pose_as(const struct aws_proxy *proxy, const char *host, struct channel *client,
                   int64_t deadline_ms)
{
    scope(buffer_fini) struct buffer certificate = {0};
    scope(pem_wipe) struct buffer key = {0};

    if (!authority_names_are_valid(host))
        return err_new(-EINVAL);
    authority_issue_https(proxy->authority, host,
                          (int64_t)(clock_read_ns(CLOCK_REALTIME) / 1000000000), AUTHORITY_LIFE_S,
                          &certificate, &key);
    return err_up(channel_accept(client, (struct bytes){certificate.base, certificate.len},
                                 (struct bytes){key.base, key.len}, deadline_ms));
}

/* Pass on what has arrived. Return false when either side has closed. */
static bool pass_on(struct channel *from, struct channel *to)
{
    scope(buffer_fini) struct buffer data = {0};
    int r = channel_receive(from, &data);

    return r == CHANNEL_WAIT ||
           (r == 0 && channel_send(to, (struct bytes){data.base, data.len}, CHANNEL_NEVER) == 0);
}

static void pump(struct channel *client, struct channel *server)
{
    struct pollfd fds[] = {{client->fd, POLLIN, 0}, {server->fd, POLLIN, 0}};

    while (pass_on(client, server) && pass_on(server, client))
        (void)poll(fds, 2, -1);
}

static void serve_tunnel(const struct aws_proxy *proxy, struct channel *client)
{
    const int64_t deadline_ms = channel_deadline(CONNECT_MS);
    scope(text_free) char *address = read_connect(client, deadline_ms), *response = NULL;
    scope(channel_close) struct channel server = CHANNEL_CLOSED;
    struct url_target target;
    bool is_aws;
    int r;

    if (!address)
        return;
    target = url_target_of(address);
    is_aws = aws_host_is_api(target.host);
    r = is_aws ? channel_dial(proxy->lab, deadline_ms, &server)
               : dial_outside(address, deadline_ms, &server);
    response = r == 0 ? mem_string("HTTP/1.1 200 OK\r\n\r\n")
                      : mem_format("HTTP/1.1 502 The lab's proxy cannot reach %s: %s\r\n\r\n",
                                   is_aws ? "the lab" : "the host", strerror(-r));
    if (channel_send(client, text_bytes(response), deadline_ms) < 0 || r < 0)
        return;
    if (!is_aws || pose_as(proxy, target.host, client, deadline_ms) == 0)
        pump(client, &server);
}

static void *tunnel_thread(void *context)
{
    struct tunnel_request *request = context;
    scope(channel_close) struct channel client = {.fd = request->fd};

    if (owner_is_peer(client.fd))
        serve_tunnel(request->proxy, &client);
    free(request);
    return NULL;
}

int aws_proxy_serve(const struct aws_proxy *proxy, int listener)
{
    for (;;) {
        int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC), r;
        struct tunnel_request *request;
        pthread_t thread;

        if (fd < 0 && (errno == EINTR || errno == ECONNABORTED))
            continue;
        if (fd < 0)
            return err_new(-errno);
        request = mem_new(struct tunnel_request);
        *request = (struct tunnel_request){proxy, fd};
        r = pthread_create(&thread, NULL, tunnel_thread, request);
        if (r != 0) {
            close(fd);
            free(request);
            return err_new(-r);
        }
        pthread_detach(thread);
    }
}
