#include "server/lab/rehearsal/lost_workers.h"

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/lab/rehearsal/timeline.h"

enum {
    TIMEOUT_MS = 1000,
    AFTERMATH_MS = 30 * 1000, /* A fault may cause a loss this long after its end. */
};

static bool is_alive(const json_t *status, const char *name)
{
    const json_t *worker;
    size_t i;

    json_array_foreach(json_object_get(status, "workers"), i, worker)
    {
        const char *state = reply_text(worker, "state");

        if (text_equals(reply_text(worker, "name"), name))
            return text_equals(state, "running") || text_equals(state, "stopped");
    }
    return false;
}

void lost_workers_poll(struct lost_workers *lost, const char *dir, const json_t *status)
{
    const char *leader = reply_text(status, "leader");
    scope(text_free) char *leader_dir = leader ? mem_format("%s/%s", dir, leader) : NULL;
    struct client_response response = {0};
    json_t *request = json_object();
    const json_t *worker;
    size_t i;

    if (!lost->losses)
        *lost = (struct lost_workers){json_object(), json_array()};
    if (leader)
        (void)client_operator(leader_dir, "ListWorkers", request, TIMEOUT_MS, &response);
    json_array_foreach(json_object_get(response.body, "workers"), i, worker)
    {
        const char *name = reply_text(worker, "name");
        bool is_connected = json_is_true(json_object_get(worker, "connected"));

        if (!name || text_equals(reply_text(worker, "status"), "INACTIVE"))
            continue;
        if (!is_connected && json_is_true(json_object_get(lost->connected, name)) &&
            is_alive(status, name))
            json_array_append_new(lost->losses, json_pack("{s:s, s:I}", "name", name, "atMs",
                                                          (json_int_t)timeline_now_ms()));
        json_object_set_new(lost->connected, name, json_boolean(is_connected));
    }
    json_decref(response.body);
    json_decref(request);
}

bool lost_workers_is_explained(json_int_t at_ms, const json_t *fault_log)
{
    const json_t *fault;
    size_t i;

    json_array_foreach(json_object_get(fault_log, "faults"), i, fault)
    {
        if (reply_number(fault, "beganMs") <= at_ms &&
            (!json_object_get(fault, "endedMs") ||
             reply_number(fault, "endedMs") + AFTERMATH_MS >= at_ms))
            return true;
    }
    return !fault_log || reply_number(fault_log, "dropped") > 0;
}

void lost_workers_fini(struct lost_workers *lost)
{
    json_decref(lost->connected);
    json_decref(lost->losses);
}
