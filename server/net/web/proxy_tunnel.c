#include "server/net/web/proxy_tunnel.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "server/base/base64.h"
#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/url.h"
#include "server/net/response_parser.h"

/* Append the header for the URL's percent-encoded USER:PASSWORD, if it has one. */
static void append_login(struct buffer *out, const char *proxy)
{
    scope(buffer_fini) struct buffer login = {0};
    const char *end = strrchr(proxy, '@');

    if (!end)
        return;
    for (const char *at = url_after_http(proxy); at < end; at++) {
        const char digits[] = {(char)tolower((uint8_t)at[1]), (char)tolower((uint8_t)at[2]), '\0'};
        uint8_t byte;

        if (*at == '%' && hex_get(digits, 1, &byte))
            at += 2;
        else
            byte = (uint8_t)*at;
        buffer_append(&login, &byte, 1);
    }
    if (!strchr(buffer_text(&login), ':')) /* The password is empty. */
        buffer_append_text(&login, ":");
    buffer_append_text(out, "Proxy-Authorization: Basic ");
    base64_append((struct bytes){login.base, login.len}, out);
    buffer_append_text(out, "\r\n");
}

static bool is_accepted(struct channel *channel, int64_t deadline_ms)
{
    scope(buffer_fini) struct buffer head = {0};

    while (!strstr(buffer_text(&head), "\r\n\r\n"))
        if (head.len > RESPONSE_PARSER_HEAD_MAX || channel_await(channel, deadline_ms, &head) != 0)
            return false;
    return response_status(buffer_bytes(&head)) / 100 == 2;
}

int proxy_tunnel_dial(const char *proxy, const char *address, int64_t deadline_ms,
                      struct channel *out)
{
    struct url_target target = url_target_of(proxy);
    scope(text_free) char *at =
        mem_format(strchr(target.host, ':') ? "[%s]:%u" : "%s:%u", target.host, target.port);
    scope(channel_close) struct channel channel = CHANNEL_CLOSED;
    scope(buffer_fini) struct buffer request = {0};

    buffer_append_format(&request, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n", address, address);
    append_login(&request, proxy);
    buffer_append_text(&request, "\r\n");
    if (channel_dial(at, deadline_ms, &channel) < 0 ||
        channel_send(&channel, (struct bytes){request.base, request.len}, deadline_ms) < 0 ||
        !is_accepted(&channel, deadline_ms))
        return err_new(-ECOMM);
    *out = channel;
    channel = CHANNEL_CLOSED;
    return 0;
}
