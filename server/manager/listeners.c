#include "server/manager/listeners.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/scope.h"
#include "server/net/port.h"

static const char *const purposes[LISTENER_COUNT] = {
    [LISTENER_PEERS] = "listen for peers",
    [LISTENER_WORKERS] = "listen for workers",
    [LISTENER_API] = "listen for the API",
};

static int resolve(const char *host, uint16_t port, struct sockaddr_storage *out)
{
    char problem[ADDRESS_PROBLEM];
    char *text = mem_format(strchr(host, ':') ? "[%s]:%u" : "%s:%u", host, port);
    int r = address_parse(text, out, problem);

    free(text);
    return r < 0 ? err_new(r) : 0;
}

static int open_listener(struct listeners *listeners, enum listener_kind kind, uv_loop_t *loop,
                         const char *host, uint16_t port)
{
    int r = resolve(host, port, &listeners->at[kind]);

    return r < 0 ? err_up(r)
                 : err_up(port_hold(loop, &listeners->at[kind], &listeners->ports[kind]));
}

int listeners_open(struct listeners *listeners, uv_loop_t *loop, const char *bind,
                   const struct member *self, struct listeners_error *out)
{
    const uint16_t ports[LISTENER_COUNT] = {self->peer_port, self->rpc_port, self->api_port};
    const char *host = bind ? bind : self->host;
    int r = resolve(host, 0, &listeners->source);

    out->what = "find the address to listen on";
    snprintf(out->where, sizeof out->where, "%s", host);
    for (int kind = 0; r == 0 && kind < LISTENER_COUNT; kind++) {
        out->what = purposes[kind];
        snprintf(out->where, sizeof out->where, strchr(host, ':') ? "[%s]:%u" : "%s:%u", host,
                 ports[kind]);
        r = open_listener(listeners, (enum listener_kind)kind, loop, host, ports[kind]);
    }
    return err_up(r);
}

bool listeners_are_open(const struct listeners *listeners)
{
    return listeners->ports[LISTENER_COUNT - 1] != NULL;
}

int listeners_take(struct listeners *listeners, enum listener_kind kind)
{
    must(listeners->ports[kind]);
    return port_take(steal(listeners->ports[kind]));
}

void listeners_close(struct listeners *listeners)
{
    for (int kind = 0; kind < LISTENER_COUNT; kind++)
        port_drop(steal(listeners->ports[kind]));
}
