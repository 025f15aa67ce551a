/* The calls that `cais machines` makes to managers and workers. */
#include <poll.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/machines/machines.h"
#include "server/cli/query_client.h"
#include "server/cli/reply.h"
#include "server/migrations/state/agent_version.h"

enum {
    DESCRIBE_MS = 15000, /* Longer than the leader waits for a worker. */
    REBOOT_MS = 70000,   /* Longer than a worker waits for its command. */
    MANAGER_SILENT_MS = 2000,
};

/* Return NULL on failure. The manager may be on the machine that goes down, hence the timeout. */
static Ask__Frame *next_frame(struct query_client *client, int timeout_ms)
{
    Ask__Frame *frame = NULL;

    while (query_client_read(client, &frame) == QUERY_CLIENT_WAIT)
        if (poll(&(struct pollfd){.fd = client->channel.fd, .events = POLLIN}, 1, timeout_ms) == 0)
            break;
    return frame;
}

static struct machine_reply receive_reply(struct query_client *client, int timeout_ms)
{
    struct machine_reply reply = {0};
    Ask__Frame *frame = next_frame(client, timeout_ms);

    if (frame && frame->body_case == ASK__FRAME__BODY_MACHINE) {
        reply.machine = steal(frame->machine);
        message_free(&frame->base);
        frame = next_frame(client, timeout_ms);
    }
    reply.is_lost = !frame || frame->body_case != ASK__FRAME__BODY_END;
    reply.can_retry = !reply.is_lost && frame->end->again;
    if (reply.is_lost)
        reply.problem = mem_string("lost the connection to the manager");
    else if (*frame->end->problem)
        reply.problem = mem_string(frame->end->problem);
    message_free((ProtobufCMessage *)frame);
    return reply;
}

static struct machine_reply query(const struct operate *operate, const json_t *node,
                                  Ask__Question *question, int timeout_ms)
{
    struct machine_reply reply = {0};
    struct query_client client;

    question->worker = (char *)reply_text(node, "id");
    if (query_client_open(NULL, operate->contact, question, &client))
        reply = receive_reply(&client, timeout_ms);
    else
        reply.problem = mem_string(contact_problem(operate->contact));
    query_client_close(&client);
    return reply;
}

struct machine_reply machine_describe(const struct operate *operate, const json_t *node)
{
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Describe describe = ASK__DESCRIBE__INIT;
    struct machine_reply reply;

    question.what_case = ASK__QUESTION__WHAT_DESCRIBE;
    question.describe = &describe;
    reply = query(operate, node, &question, DESCRIBE_MS);
    if (!reply.problem && (!reply.machine || !*reply.machine->boot_id))
        reply.problem = mem_string("it does not report its machine's boot id");
    return reply;
}

struct machine_reply machine_reboot(const struct operate *operate, const json_t *node,
                                    const char *boot_id)
{
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Reboot reboot = ASK__REBOOT__INIT;

    reboot.boot_id = (char *)boot_id;
    question.what_case = ASK__QUESTION__WHAT_REBOOT;
    question.reboot = &reboot;
    return query(operate, node, &question, REBOOT_MS);
}

void machine_reply_fini(struct machine_reply *reply)
{
    message_free((ProtobufCMessage *)reply->machine);
    free(reply->problem);
}

json_t *machines_list(const char *program, const struct operate *operate, const char *action,
                      const char *member)
{
    json_auto_t *response = operate_request(program, operate, action, json_object());
    json_t *list = json_object_get(response, member);

    return response && !list ? json_array() : json_incref(list);
}

bool machines_list_has(const json_t *array, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (json_equal(json_array_get(array, i), value))
            return true;
    return false;
}

bool listed_manager_responds(const json_t *manager)
{
    return reply_number(manager, "silentMs") < MANAGER_SILENT_MS;
}

bool listed_worker_is_member(const json_t *worker)
{
    return !text_equals(reply_text(worker, "status"), "INACTIVE");
}

bool listed_node_is_named(const json_t *node, const char *name_or_id)
{
    return text_equals(reply_text(node, "name"), name_or_id) ||
           text_equals(reply_text(node, "id"), name_or_id);
}

json_t *worker_remove(const char *program, const struct operate *operate, const char *name,
                      bool abandons_volumes)
{
    json_t *response =
        operate_request(program, operate, "RemoveWorker",
                        json_pack("{s:s, s:b}", "name", name, "abandonVolumes", abandons_volumes));
    const json_t *worker = json_object_get(response, "worker");
    const char *release = reply_text(worker, "release");

    if (version_is_before(release, AGENT_LEAVING_RELEASE))
        cli_failed(program,
                   "warning: %s runs Cais %s, which does not leave by itself. If its machine is "
                   "on, its tasks keep running with their secrets: stop the worker and its tasks "
                   "there, or restart the machine without the worker",
                   reply_text(worker, "name"), release);
    return response;
}
