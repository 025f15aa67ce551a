/*
 * Fuzzes the calls that a foreign worker, or one of another version, might send. Calls are
 * generated from their message descriptors and name existing workers and tasks.
 */
#pragma once

#include "proto/codec/json.h"
#include "proto/codec/problem.h"
#include "server/worker/spec/spec.h"
#include "tests/unit/core_workers.h"
#include "tests/unit/request_make.h"

static const struct {
    enum rpc_kind kind;
    const ProtobufCMessageDescriptor *type;
} worker_calls[] = {
    {RPC_CERTIFY, &worker__certify_request__descriptor},
    {RPC_REGISTER, &worker__register_request__descriptor},
    {RPC_PULL, &worker__pull_request__descriptor},
    {RPC_REPORT, &worker__report_request__descriptor},
    {RPC_REPORT, &worker__report_request__descriptor},
    {RPC_REPORT, &worker__report_request__descriptor},
};

/* ---- assignments sent to workers */

static uint32_t choose_port(void *context, bool udp)
{
    (void)context;
    (void)udp;
    return 40000;
}

static bool choose_gpu(void *context, uint32_t *out)
{
    (void)context;
    *out = 0;
    return true;
}

/* Check that a worker builds a spec from any assignment, or reports an error. */
static void compose_one(const Worker__Assignment *assignment, const Worker__Definition *definition,
                        const char *runtime)
{
    struct spec_source spec_source = {.assignment = assignment,
                                      .definition = definition->spec,
                                      .task_path = "/d/tasks/1",
                                      .address = "10.0.0.7",
                                      .zone = "us-east-1a",
                                      .runtime = runtime,
                                      .cgroup_path = runtime ? "/c" : NULL,
                                      .choose_port = choose_port,
                                      .choose_gpu = choose_gpu};
    struct cgroup_limits limits;
    Supervise__Spec *spec = NULL;
    char *problem = NULL;

    ck_assert_int_ge(spec_build(&spec_source, &spec, &problem), 0);
    spec_limits(&spec_source, &limits);
    ck_assert(spec || problem);
    if (spec)
        supervise__spec__free_unpacked(spec, NULL);
    free(problem);
}

static void compose_assigned(const Worker__PullResponse *response)
{
    for (size_t i = 0; i < response->n_assignments; i++)
        for (size_t j = 0; j < response->n_definitions; j++)
            if (!response->assignments[i]->stop &&
                response->definitions[j]->revision == response->assignments[i]->revision &&
                strcmp(response->definitions[j]->family, response->assignments[i]->family) == 0) {
                compose_one(response->assignments[i], response->definitions[j], NULL);
                compose_one(response->assignments[i], response->definitions[j], "/usr/bin/crun");
            }
}

/* ---- calls from workers */

static bool call_is_done;

static void on_call_done(struct rpc *rpc)
{
    (void)rpc;
    call_is_done = true;
}

/* Set random enum fields to unknown values, which can occur on the wire. */
static void corrupt_enums(struct generator *maker, ProtobufCMessage *message)
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        bool is_list = field->label == PROTOBUF_C_LABEL_REPEATED;
        size_t count =
            is_list ? message_const_member(message, size_t, field->quantifier_offset) : 1;
        ProtobufCMessage **inner =
            is_list ? message_member(message, ProtobufCMessage **, field->offset)
                    : &message_member(message, ProtobufCMessage *, field->offset);

        if (field->type == PROTOBUF_C_TYPE_ENUM && !is_list && rng_below(&maker->rng, 8) == 0)
            message_member(message, int, field->offset) = rng_below(&maker->rng, 2) ? 77 : -1;
        for (size_t n = 0; field->type == PROTOBUF_C_TYPE_MESSAGE && n < count; n++)
            if (inner[n])
                corrupt_enums(maker, inner[n]);
    }
}

/* Generate a call that usually has a valid "workerId" and "session" and names the worker's own
 * tasks. */
static char *make_call(struct generator *maker, const ProtobufCMessageDescriptor *type)
{
    const struct worker *worker = &workers[rng_below(&maker->rng, WORKERS)];
    char start[160];

    for (size_t i = 0; i < worker->task_count; i++)
        pool_add(&maker->pool, (struct noun){"task", "_id"}, worker->tasks[i].id);
    snprintf(
        start, sizeof start,
        "{\"workerId\":\"%s\",\"session\":%llu,\"cluster\":\"default\",\"zone\":\"us-east-1a\"}",
        worker->id, (unsigned long long)(worker->session + (rng_below(&maker->rng, 8) == 0)));
    return make_request(maker, type, start, 2 + (unsigned)rng_below(&maker->rng, 12));
}

/* Send the call and wait for the response. */
static void call_as_worker(struct generator *maker, size_t row, const char *body)
{
    scope(problem_free) Command__Problem *problem = NULL;
    scope(message_free) ProtobufCMessage *request = NULL;
    struct rpc rpc = {.kind = worker_calls[row].kind, .done = on_call_done};
    uint64_t end = now_ms + 20000;

    if (json_parse(worker_calls[row].type, (struct bytes){body, strlen(body)}, &request,
                   &problem) != 0)
        return; /* Type mismatches cannot occur on the wire. */
    corrupt_enums(maker, request);
    rpc.request = request;
    rpc.is_certified = rng_below(&maker->rng, 4) > 0;
    list_init(&rpc.link);
    call_is_done = false;
    core_rpc(servers[0].core, &rpc);
    while (!call_is_done && now_ms < end)
        run_with_workers(1);
    ck_assert_msg(call_is_done, "a worker was never answered");
    message_free(rpc.response);
    if (rpc.settings)
        state__settings__free_unpacked(rpc.settings, NULL);
}
