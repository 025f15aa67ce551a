#include "server/lab/console_backend/panel.h"

#include <arpa/inet.h>
#include <errno.h>
#include <microhttpd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/cli/reply.h"
#include "server/lab/console_backend/live_timeline.h"
#include "server/lab/control.h"
#include "server/lab/faults/fault.h"
#include "server/net/owner.h"

enum {
    BACKLOG = 16,
    CONNECTIONS_MAX = 32,
    IDLE_S = 30,
    BODY_BYTES_MAX = 4096,
    ORDER_TIMEOUT_MS = 14000
};

struct panel {
    char *dir;
    struct layout *layout;
    struct live_timeline *timeline;
    struct MHD_Daemon *server;
};

/* ---- origin check */

static bool is_origin_of(const char *origin, const char *host, unsigned port)
{
    scope(text_free) char *own =
        port == 80 ? mem_format("http://%s", host) : mem_format("http://%s:%u", host, port);

    return strcmp(origin, own) == 0;
}

bool panel_allows_origin(const struct layout *layout, const char *origin)
{
    const struct layout_options *options = &layout->options;
    char host[INET_ADDRSTRLEN];

    if (!origin)
        return false;
    if (is_origin_of(origin, options->api_host, options->api_port))
        return true;
    if (strcmp(options->api_host, "127.0.0.1") == 0 &&
        is_origin_of(origin, "localhost", options->api_port))
        return true;
    for (size_t i = 0; i < layout->manager_count; i++)
        if (is_origin_of(origin, inet_ntop(AF_INET, &layout->nodes[i].real, host, sizeof host),
                         options->api_port))
            return true;
    return false;
}

/* ---- responses */

static json_t *refusal(const char *message)
{
    return json_pack("{s:b, s:s}", "ok", 0, "error", message);
}

static json_t *query_lab(const struct panel *panel, const json_t *request)
{
    json_t *response_json;

    if (control_request(panel->dir, request, ORDER_TIMEOUT_MS, &response_json) != 0)
        return refusal("the lab does not respond");
    return response_json;
}

static json_t *handle_order(const struct panel *panel, const json_t *request)
{
    static const char *const faults[] = {"kill",      "stop",         "cont",   "start",
                                         "cut",       "heal",         "delay",  "reset",
                                         "fail-zone", "restore-zone", "inject", "withdraw"};
    const char *command = reply_text(request, "verb");

    for (size_t i = 0; command && i < sizeof faults / sizeof *faults; i++)
        if (strcmp(command, faults[i]) == 0)
            return query_lab(panel, request);
    return refusal("the console may only inject and undo faults");
}

static json_t *handle_timeline(const struct panel *panel, const json_t *request)
{
    json_t *status = json_pack("{s:s}", "verb", "status");
    json_t *response_json = query_lab(panel, status);

    json_decref(status);
    json_object_update_new(response_json,
                           live_timeline_since(panel->timeline, reply_number(request, "since")));
    return response_json;
}

static json_t *handle_kinds(const struct panel *panel, const json_t *request)
{
    (void)request;
    return json_pack("{s:b, s:o}", "ok", 1, "kinds",
                     fault_describe_kinds(&panel->layout->options, panel->dir));
}

typedef json_t *(*handler)(const struct panel *panel, const json_t *request);

static handler handler_of(const char *path)
{
    return strcmp(path, "/order") == 0      ? handle_order
           : strcmp(path, "/timeline") == 0 ? handle_timeline
           : strcmp(path, "/kinds") == 0    ? handle_kinds
                                            : NULL;
}

/* Takes ownership of `response_json`. `origin` is the origin that may read the response, or
 * NULL. */
static enum MHD_Result respond(struct MHD_Connection *connection, unsigned status,
                               const char *origin, json_t *response_json)
{
    char *text = json_dumps(response_json, JSON_COMPACT);
    struct MHD_Response *response;
    enum MHD_Result result;

    mem_must_have(text);
    json_decref(response_json);
    response = MHD_create_response_from_buffer(strlen(text), text, MHD_RESPMEM_MUST_FREE);
    mem_must_have(response);
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/json");
    if (origin)
        MHD_add_response_header(response, MHD_HTTP_HEADER_ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

static enum MHD_Result route(const struct panel *panel, struct MHD_Connection *connection,
                             const char *method, const char *path, const struct buffer *body)
{
    const char *origin = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Origin");
    handler handle = handler_of(path);
    int fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    json_t *request, *response_json;

    if (!owner_is_peer(fd))
        return respond(connection, MHD_HTTP_FORBIDDEN, NULL, refusal(OWNER_REFUSAL));
    if (!panel_allows_origin(panel->layout, origin))
        return respond(connection, MHD_HTTP_FORBIDDEN, NULL,
                       refusal("only the lab's console may use this port: open /console at the "
                               "endpoint that `cais lab status` shows"));
    if (strcmp(method, MHD_HTTP_METHOD_POST) != 0 || !handle)
        return respond(connection, MHD_HTTP_NOT_FOUND, origin, refusal("not found"));
    request = json_loadb((const char *)body->base, body->len, JSON_REJECT_DUPLICATES, NULL);
    response_json = handle(panel, request);
    json_decref(request);
    return respond(connection, MHD_HTTP_OK, origin, response_json);
}

/* ---- libmicrohttpd callbacks */

/* Called for a request's headers, for each piece of its body, and finally with *data_len == 0. */
static enum MHD_Result on_request(void *context, struct MHD_Connection *connection,
                                  const char *path, const char *method, const char *version,
                                  const char *data, size_t *data_len, void **state)
{
    struct buffer *body = *state;

    (void)version;
    if (!body) {
        *state = mem_new(struct buffer);
        return MHD_YES;
    }
    if (*data_len == 0)
        return route(context, connection, method, path, body);
    if (body->len + *data_len > BODY_BYTES_MAX)
        return MHD_NO;
    buffer_append(body, data, *data_len);
    *data_len = 0;
    return MHD_YES;
}

static void on_request_done(void *context, struct MHD_Connection *connection, void **state,
                            enum MHD_RequestTerminationCode how)
{
    (void)context;
    (void)connection;
    (void)how;
    if (*state)
        buffer_fini(*state);
    free(steal(*state));
}

/* ---- lifecycle */

static int listen_on(const struct layout_options *options, int *out)
{
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_port =
                                 htons((uint16_t)(options->api_port + LAYOUT_PANEL_PORT_OFFSET))};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int on = 1;
    int r;

    if (fd < 0)
        return err_new(-errno);
    must_do(inet_pton(AF_INET, options->api_host, &at.sin_addr) == 1);
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
        bind(fd, (const struct sockaddr *)&at, sizeof at) < 0 || listen(fd, BACKLOG) < 0) {
        r = -errno;
        close(fd);
        return err_new(r);
    }
    *out = fd;
    return 0;
}

int panel_open(const char *dir, const struct layout_options *options, struct panel **out)
{
    struct panel *panel;
    int fd = -1;
    int r = listen_on(options, &fd);

    if (r < 0)
        return err_up(r);
    panel = mem_new(struct panel);
    panel->dir = mem_string(dir);
    panel->layout = layout_new(options);
    panel->timeline = live_timeline_new(panel->dir, panel->layout);
    panel->server = MHD_start_daemon(
        MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_THREAD_PER_CONNECTION, 0, NULL, NULL, on_request,
        panel, MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_CONNECTION_LIMIT, (unsigned)CONNECTIONS_MAX,
        MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)IDLE_S, MHD_OPTION_NOTIFY_COMPLETED,
        on_request_done, NULL, MHD_OPTION_END);
    if (!panel->server) {
        panel_close(panel);
        return err_new(-ENOMEM);
    }
    *out = panel;
    return 0;
}

void panel_close(struct panel *panel)
{
    if (!panel)
        return;
    if (panel->server)
        MHD_stop_daemon(panel->server);
    live_timeline_free(panel->timeline);
    layout_free(panel->layout);
    free(panel->dir);
    free(panel);
}

void panel_note_order(struct panel *panel, const json_t *request)
{
    if (panel)
        live_timeline_note_order(panel->timeline, request);
}

void panel_note_fault(struct panel *panel, unsigned number, const char *statement)
{
    if (panel)
        live_timeline_note_fault(panel->timeline, number, statement);
}
