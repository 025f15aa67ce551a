#include "tests/sim/api_client.h"

#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/problem.h"
#include "server/api/operation.h"
#include "server/api/state/tables.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "tests/sim/serve.h"
#include "tests/sim/world.h"

enum { CONNECT_US = 2 * SIM_S, RESPONSE_TIMEOUT_US = 10 * SIM_S };

/* A step that is retried after a lost response may find that it was already done. */
static bool is_done(const struct sim_response *answer)
{
    const Command__Problem *problem = answer->result ? answer->result->problem : NULL;

    return answer->outcome == CALL_DONE && (!problem || strstr(problem->text, "already exists") ||
                                            strstr(problem->text, "not idempotent"));
}

static void on_response(void *context, struct packet *packet)
{
    struct api_client *client = context;
    const struct sim_response *answer = packet->message;
    const Command__CommandResult *result = answer->result;

    sim_trace(&client->world->sim, "%s -> outcome=%d problem=\"%s\"", client->name,
              (int)answer->outcome, result && result->problem ? result->problem->text : "");
    if (!api_client_is_set_up(client) && is_done(answer))
        client->setup_done++;
    pipe_close(steal(client->pipe));
}

static void on_closed(void *context, enum net_reason reason)
{
    (void)reason;
    ((struct api_client *)context)->pipe = NULL;
}

static void append_json(const char *text, const char *value, struct buffer *out)
{
    for (; *text; text++) {
        if (*text == '\'' || *text == '`')
            buffer_append_text(out, *text == '`' ? "\\\"" : "\"");
        else if (*text == '$' && text[1] != '$')
            append_json(value, "", out);
        else
            buffer_append(out, text += *text == '$', 1);
    }
}

void api_client_send(struct api_client *client, const struct api_step *step, const char *value)
{
    struct world *world = client->world;
    struct pipe_owner owner = {.received = on_response, .ended = on_closed, .context = client};
    scope(problem_free) Command__Problem *problem = NULL;
    scope(buffer_fini) struct buffer json = {0};
    struct sim_request *ask = mem_new(struct sim_request);

    buffer_append_text(&json, "{");
    append_json(step->members, value, &json);
    buffer_append_text(&json, "}");
    sim_trace(&world->sim, "%s asks %s", client->name, step->action);
    *ask = (struct sim_request){.action = step->action, .write = true};
    must_succeed(json_parse(operation_named(step->action)->request,
                            (struct bytes){json.base, json.len}, &ask->request, &problem));
    must_succeed(validate_request(ask->request, &problem));
    client->sent_us = world->sim.now_us;
    client->pipe = net_dial(world->net, client->host, sim_manager_host(world_leader(world)),
                            NET_API, CONNECT_US, &owner);
    pipe_send(client->pipe, &(struct parcel){.message = ask, .message_free = sim_request_free});
}

static void set_up(struct api_client *client, struct sim_manager *leader)
{
    const struct api_step *step = &client->setup[client->setup_done];
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    scope(text_free) char *value = NULL;

    if (sim_manager_read(leader, &txn) < 0 || table_settings(txn, &settings) != 0)
        return;
    value = step->lookup ? step->lookup(txn, settings) : NULL;
    if (value || !step->lookup)
        api_client_send(client, step, value);
}

bool api_client_poll(struct api_client *client)
{
    struct sim_manager *leader = world_leader(client->world);

    if (client->pipe && client->world->sim.now_us > client->sent_us + RESPONSE_TIMEOUT_US)
        pipe_close(steal(client->pipe));
    if (client->pipe || !leader)
        return false;
    if (!api_client_is_set_up(client))
        set_up(client, leader);
    return api_client_is_set_up(client);
}

void api_client_init(struct api_client *client, struct world *world, const char *name,
                     const struct api_step *setup, size_t setup_count)
{
    *client = (struct api_client){world, name, net_add_host(world->net, name, world_zone(world, 0)),
                                  setup, .setup_count = setup_count};
    net_listen(world->net, client->host, NULL, NULL);
}
