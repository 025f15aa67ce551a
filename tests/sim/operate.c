#include "tests/sim/operate.h"

#include <stdlib.h>
#include <string.h>

#include "proto/operator.pb-c.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "tests/sim/serve.h"

enum { CONNECT_US = 2000 * SIM_MS };

struct operate {
    struct sim *sim;
    struct net *net;
    size_t host;
    struct pipe *pipe;
};

static void received(void *context, struct packet *packet)
{
    struct operate *operate = context;
    const struct sim_response *answer = packet->message;
    const Command__CommandResult *result = answer->result;

    sim_trace(operate->sim, "operator -> outcome=%d problem=\"%s\"", (int)answer->outcome,
              result && result->problem ? result->problem->text : "");
    pipe_close(steal(operate->pipe));
}

static void ended(void *context, enum net_reason reason)
{
    (void)reason;
    ((struct operate *)context)->pipe = NULL;
}

/* The request type of each action. */
static const struct {
    const char *action;
    const ProtobufCMessageDescriptor *type;
    size_t name; /* Offset of the name field in the request. */
} actions[] = {
    {"RemoveManager", &operator__remove_manager_request__descriptor,
     offsetof(Operator__RemoveManagerRequest, name)},
    {"PromoteManager", &operator__promote_manager_request__descriptor,
     offsetof(Operator__PromoteManagerRequest, name)},
    {"DemoteManager", &operator__demote_manager_request__descriptor,
     offsetof(Operator__DemoteManagerRequest, name)},
    {"TransferLeadership", &operator__transfer_leadership_request__descriptor,
     offsetof(Operator__TransferLeadershipRequest, name)},
};

static ProtobufCMessage *request_of(const char *action, const char *name)
{
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++) {
        ProtobufCMessage *request;

        if (strcmp(actions[i].action, action) != 0)
            continue;
        request = mem_zeroed(1, actions[i].type->sizeof_message);
        protobuf_c_message_init(actions[i].type, request);
        *(char **)(void *)((char *)request + actions[i].name) = mem_string(name);
        return request;
    }
    must(!"an action of the operator");
    return NULL;
}

void operate_request(struct operate *operate, const char *action, const char *name, bool force,
                     size_t host)
{
    struct pipe_owner owner = {.received = received, .ended = ended, .context = operate};
    struct sim_request *ask = mem_new(struct sim_request);

    ask->action = action;
    ask->write = true;
    ask->request = request_of(action, name);
    if (force) {
        Operator__DemoteManagerRequest *demote = (Operator__DemoteManagerRequest *)ask->request;

        must(ask->request->descriptor == &operator__demote_manager_request__descriptor);
        demote->has_force = demote->force = true;
    }
    pipe_close(operate->pipe);
    operate->pipe = net_dial(operate->net, operate->host, host, NET_API, CONNECT_US, &owner);
    sim_trace(operate->sim, "operator %s name=%s", action, name);
    pipe_send(operate->pipe, &(struct parcel){.message = ask, .message_free = sim_request_free});
}

struct operate *operate_new(struct sim *sim, struct net *net, const char *zone)
{
    struct operate *operate = mem_new(struct operate);

    operate->sim = sim;
    operate->net = net;
    operate->host = net_add_host(net, "operator", zone);
    net_listen(net, operate->host, NULL, NULL);
    return operate;
}

void operate_free(struct operate *operate)
{
    free(operate);
}
