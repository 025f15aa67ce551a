#include "server/worker/balancer/haproxy/proxy_cut.h"

#include <string.h>
#include <sys/pidfd.h>
#include <sys/socket.h>

#include "server/net/address.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "storage/files/file.h"

#define WITH_LUA(lines) ".if feature(LUA)\n" lines ".endif\n"

/* The response is the same as HAProxy's own. */
struct bytes proxy_cut_script(void)
{
    static const char script[] =
        "local announced_s = 0\n"
        "\n"
        "local function now_s()\n"
        "    local now = core.now()\n"
        "    return now.sec + now.usec / 1e6\n"
        "end\n"
        "\n"
        "core.register_cli({'" CUT_ANNOUNCEMENT "'}, '" CUT_ANNOUNCEMENT "', function()\n"
        "    announced_s = now_s()\n"
        "end)\n"
        "\n"
        "core.register_action('respond_if_cut', {'tcp-res'}, function(txn)\n"
        "    if math.abs(now_s() - announced_s) > 1 then return end\n"
        "    txn:done({\n"
        "        status = 502,\n"
        "        reason = 'Bad Gateway',\n"
        "        headers = {['cache-control'] = {'no-cache'}, ['content-type'] = {'text/html'}},\n"
        "        body = '<html><body><h1>502 Bad Gateway</h1>\\n'\n"
        "            .. 'The server returned an invalid or incomplete response.\\n'\n"
        "            .. '</body></html>\\n',\n"
        "    })\n"
        "end)\n";

    return (struct bytes){script, sizeof script - 1};
}

void proxy_cut_append_global(struct buffer *out)
{
    buffer_append_text(out, WITH_LUA("    lua-load " CUT_SCRIPT_FILE "\n"));
}

/* The first rule waits until the response begins or the target's side has ended. */
void proxy_cut_append_backend(struct buffer *out)
{
    buffer_append_format(out,
                         WITH_LUA("    tcp-response inspect-delay %ds\n"
                                  "    tcp-response content accept if { status -m found }\n"
                                  "    tcp-response content lua.respond_if_cut\n"),
                         PROXY_FOREVER_S);
}

static bool is_connected_to(int fd, const struct server_row *server)
{
    struct sockaddr_storage peer;
    char host[ADDRESS_TEXT];

    return getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) == 0 &&
           strcmp(address_host(&peer, host), server->address) == 0 &&
           address_port(&peer) == server->port;
}

/* Unlike shutdown(), this discards unsent data, which a returning target must not get. */
bool proxy_cut_reset(pid_t pid, int fd, const struct server_row *server)
{
    const struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
    scope(file_close) int process = pidfd_open(pid, 0);
    scope(file_close) int copy = process < 0 ? -1 : pidfd_getfd(process, fd, 0);

    return copy >= 0 && is_connected_to(copy, server) &&
           connect(copy, &nowhere, sizeof nowhere) == 0;
}
