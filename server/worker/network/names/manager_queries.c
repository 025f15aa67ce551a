#include "server/worker/network/names/manager_queries.h"

#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/network.pb-c.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/network/names/dns_query.h"

enum {
    MAX_CALLS = 1024,
    CALL_MS = 1500,
    /* After a manager has failed, stay with the one that responds for this long. */
    RETURN_MS = 5000,
};

struct manager_queries {
    struct manager_queries_config config;
    struct grpc_client *client; /* NULL if not connected. */
    char *manager;              /* The manager to query; NULL if none has been chosen yet. */
    uint64_t generation;        /* Incremented whenever `manager` changes. */
    uint64_t return_ms;
    size_t calls;
    bool is_closed;
};

struct call {
    struct manager_queries *queries;
    struct dns_query query;
    uint64_t generation;
    size_t tries;
};

/* ---- choosing a manager */

static void disconnect(struct manager_queries *queries)
{
    if (queries->client)
        grpc_client_close(steal(queries->client));
}

static void on_connection_lost(void *context, int reason, const char *text)
{
    (void)reason, (void)text; /* The session reports failures. */
    disconnect(context);
}

static void change_to(struct manager_queries *queries, const char *manager)
{
    disconnect(queries);
    free(queries->manager);
    queries->manager = mem_string(manager);
    queries->generation++;
}

static void change_to_next(struct manager_queries *queries)
{
    const struct manager_list *managers = queries->config.managers;
    size_t next = 0;

    for (size_t i = 0; i < managers->count; i++)
        if (strcmp(managers->entries[i].text, queries->manager) == 0)
            next = (i + 1) % managers->count;
    change_to(queries, managers->entries[next].text);
    queries->return_ms = clock_steady_ms() + RETURN_MS;
}

/* Any other manager may be partitioned from the rest, and fall behind indefinitely. */
static void prefer_leader(struct manager_queries *queries, bool has_leader)
{
    const char *current = manager_list_current(queries->config.managers)->text;

    if (!queries->manager || (has_leader && clock_steady_ms() >= queries->return_ms &&
                              strcmp(queries->manager, current) != 0))
        change_to(queries, current);
}

/* ---- calls */

static void free_if_done(struct manager_queries *queries)
{
    if (!queries->is_closed || queries->calls > 0)
        return;
    free(queries->manager);
    free(queries);
}

static void finish(struct call *call, struct bytes answer)
{
    struct manager_queries *queries = call->queries;

    if (!queries->is_closed)
        queries->config.answered(queries->config.context, answer);
    free(call);
    queries->calls--;
    free_if_done(queries);
}

static void give_up(struct call *call)
{
    scope(buffer_fini) struct buffer answer = {0};

    dns_query_fail(&call->query, DNS_SERVFAIL, &answer);
    finish(call, (struct bytes){answer.base, answer.len});
}

static grpc_called_fn on_response;

static bool send_call(struct call *call)
{
    struct manager_queries *queries = call->queries;
    scope(buffer_fini) struct buffer query = {0}, packed = {0};
    Network__Dns request = NETWORK__DNS__INIT;

    if (!queries->client &&
        manager_link_grpc_open(queries->config.link, queries->manager, on_connection_lost, queries,
                               &queries->client) < 0)
        return false;
    dns_query_write(&call->query, &query);
    request.wire = (ProtobufCBinaryData){query.len, query.base};
    request.translates = true;
    network__dns__pack(&request, buffer_extend(&packed, network__dns__get_packed_size(&request)));
    call->generation = queries->generation;
    grpc_client_call(queries->client, "/worker.Dispatcher/Resolve",
                     (struct bytes){packed.base, packed.len}, CALL_MS, on_response, call);
    return true;
}

/* Try once more than there are managers, because the first attempt may hit a dead connection. */
static void try_managers(struct call *call)
{
    while (call->tries++ <= call->queries->config.managers->count) {
        if (send_call(call))
            return;
        change_to_next(call->queries);
    }
    give_up(call);
}

/* A manager that is behind refuses a domain that it does not know yet. */
static bool is_answer(const struct call *call, struct bytes answer)
{
    return dns_query_is_answered(&call->query, 0, answer) &&
           (dns_code_of(answer) == DNS_NOERROR || dns_code_of(answer) == DNS_NXDOMAIN);
}

static void on_response(void *context, enum grpc_status status, const char *text,
                        struct bytes reply)
{
    struct call *call = context;
    struct manager_queries *queries = call->queries;
    Network__Dns *response =
        status == GRPC_OK ? network__dns__unpack(&unpacking, reply.len, reply.base) : NULL;
    struct bytes answer = {0};

    (void)text;
    if (response)
        answer = (struct bytes){response->wire.data, response->wire.len};
    if (queries->is_closed || is_answer(call, answer)) {
        finish(call, answer);
    } else {
        if (call->generation == queries->generation)
            change_to_next(queries);
        try_managers(call);
    }
    message_free((ProtobufCMessage *)response);
}

void manager_queries_send(struct manager_queries *queries, struct bytes query, bool has_leader)
{
    struct call call = {.queries = queries};

    if (dns_query_parse(query, &call.query) != 0)
        return;
    if (++queries->calls > MAX_CALLS) {
        give_up(mem_copy(&call, sizeof call));
        return;
    }
    prefer_leader(queries, has_leader);
    try_managers(mem_copy(&call, sizeof call));
}

/* ---- lifecycle */

struct manager_queries *manager_queries_new(const struct manager_queries_config *config)
{
    struct manager_queries *queries = mem_new(struct manager_queries);

    queries->config = *config;
    return queries;
}

void manager_queries_close(struct manager_queries *queries)
{
    disconnect(queries);
    queries->is_closed = true;
    free_if_done(queries);
}
