/* Has workers inspect their machines, in several sessions at a time. */
#include <poll.h>

#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/doctor/diagnosis.h"
#include "server/cli/query_client.h"
#include "server/cli/reply.h"
#include "server/model/efs/pool_health.h"
#include "server/system/clock.h"

enum { SESSIONS_AT_ONCE = 16, TIMEOUT_MS = 60000 };

struct visit {
    const json_t *worker;
    struct pool_reports *pool; /* Shared by all visits. */
    struct query_client client;
    uint64_t sent_ms;
    bool is_open;
};

/* `problem` is NULL if the worker's inspection has arrived. */
static void end_visit(struct diagnosis *diagnosis, struct visit *visit, const char *problem)
{
    static const struct finding_kind kind = {
        SEVERITY_UNCHECKED, "worker", "Check again, or run `cais worker --check` on its machine."};

    if (problem)
        diagnosis_add(diagnosis, &kind, "worker", reply_text(visit->worker, "name"),
                      "its machine was not checked: %s", problem);
    query_client_close(&visit->client);
    visit->is_open = false;
}

static void start_visit(struct diagnosis *diagnosis, struct contact *contact, const json_t *worker,
                        struct pool_reports *pool, struct visit *visit)
{
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Check check = ASK__CHECK__INIT;

    check.inspect = true;
    question.what_case = ASK__QUESTION__WHAT_CHECK;
    question.check = &check;
    question.worker = (char *)reply_text(worker, "id");
    *visit = (struct visit){
        .worker = worker, .pool = pool, .sent_ms = clock_steady_ms(), .is_open = true};
    if (!query_client_open(NULL, contact, &question, &visit->client))
        end_visit(diagnosis, visit, contact_problem(contact));
}

static void accept_inspection(struct diagnosis *diagnosis, struct visit *visit,
                              ProtobufCBinaryData packed)
{
    scope(inspection_free) Operator__Inspection *inspection =
        operator__inspection__unpack(&unpacking, packed.len, packed.data);

    if (!inspection || !inspection->subject) {
        end_visit(diagnosis, visit, "its response is malformed");
        return;
    }
    diagnosis_merge_message(diagnosis, inspection);
    diagnosis_add_clock(diagnosis, inspection->subject, visit->sent_ms, inspection->started_ms,
                        inspection->ended_ms);
    end_visit(diagnosis, visit, NULL);
}

static void read_frames(struct diagnosis *diagnosis, struct visit *visit)
{
    Ask__Frame *frame;
    int r = 0;

    while (visit->is_open && (r = query_client_read(&visit->client, &frame)) == 0) {
        if (frame->body_case == ASK__FRAME__BODY_INSPECTION)
            accept_inspection(diagnosis, visit, frame->inspection);
        else if (frame->body_case == ASK__FRAME__BODY_MACHINE)
            pool_reports_add(visit->pool, frame->machine->pool_replica);
        else if (frame->body_case == ASK__FRAME__BODY_END)
            end_visit(diagnosis, visit,
                      *frame->end->problem ? frame->end->problem : "it sent no result");
        ask__frame__free_unpacked(frame, NULL);
    }
    if (r < 0)
        end_visit(diagnosis, visit, "the connection to the manager broke");
    else if (visit->is_open && clock_steady_ms() > visit->sent_ms + TIMEOUT_MS)
        end_visit(diagnosis, visit, "it did not respond within a minute");
}

static void finish_visits(struct diagnosis *diagnosis, struct visit *visits, size_t count)
{
    for (;;) {
        struct pollfd fds[SESSIONS_AT_ONCE];
        size_t open_count = 0;

        for (size_t i = 0; i < count; i++) {
            read_frames(diagnosis, &visits[i]);
            if (visits[i].is_open)
                fds[open_count++] =
                    (struct pollfd){.fd = visits[i].client.channel.fd, .events = POLLIN};
        }
        if (open_count == 0)
            return;
        poll(fds, open_count, 1000);
    }
}

static void diagnose_pool(struct diagnosis *diagnosis, const struct pool_reports *reports)
{
    static const struct finding_kind kinds[] = {
        [POOL_HEALING] = {SEVERITY_RISK, POOL_CHECK,
                          "Stop no machine until GlusterFS has copied them (" POOL_GUIDE ")."},
        [POOL_DEGRADED] = {SEVERITY_RISK, POOL_CHECK,
                           "Start or replace it before another machine stops (" POOL_GUIDE ")."},
        [POOL_UNKNOWN] = {SEVERITY_RISK, POOL_CHECK,
                          "Repair or replace it before another machine stops (" POOL_GUIDE ")."},
        [POOL_SPLIT_BRAIN] = {SEVERITY_PROBLEM, POOL_CHECK,
                              "Start all replicas, or choose the one to keep (" POOL_GUIDE ")."},
    };
    scope(pool_health_fini) struct pool_health health = pool_judge(reports, false);

    if (health.state != POOL_HEALED)
        diagnosis_add(diagnosis, &kinds[health.state], POOL_SUBJECT, NULL, "%s", health.text);
}

void diagnose_worker_machines(struct diagnosis *diagnosis, struct contact *contact,
                              const json_t *response)
{
    static const struct finding_kind too_many = {SEVERITY_UNCHECKED, "worker",
                                                 "Use `cais workers check NAME` for the others."};
    scope(pool_reports_fini) struct pool_reports pool = {0};
    struct visit visits[SESSIONS_AT_ONCE];
    size_t i, count = 0, total = 0;
    const json_t *worker;

    json_array_foreach(json_object_get(response, "workers"), i, worker)
    {
        if (!json_is_true(json_object_get(worker, "connected")) ||
            text_equals(reply_text(worker, "status"), "INACTIVE") ||
            ++total > INSPECTED_WORKERS_MAX)
            continue;
        start_visit(diagnosis, contact, worker, &pool, &visits[count++]);
        if (count == SESSIONS_AT_ONCE) {
            finish_visits(diagnosis, visits, count);
            count = 0;
        }
    }
    finish_visits(diagnosis, visits, count);
    diagnose_pool(diagnosis, &pool);
    if (total > INSPECTED_WORKERS_MAX)
        diagnosis_add(diagnosis, &too_many, "cluster", NULL,
                      "only the machines of the oldest %d of %zu workers were checked",
                      INSPECTED_WORKERS_MAX, total);
}
