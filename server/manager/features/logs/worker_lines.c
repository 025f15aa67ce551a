#include "server/manager/features/logs/worker_lines.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/api/logs/access_logs.h"
#include "server/api/logs/tables.h"
#include "server/api/operation.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/logs/destination.h"
#include "server/system/log.h"

enum {
    PLAIN_BYTES = 16 << 20, /* Max size of a call's lines after decompression. */
    CALLS_MAX = 64,
};

struct worker_lines {
    struct worker_lines_config config;
    uv_loop_t *loop;
    unsigned calls;
    bool is_closed;
};

/* Lines for one group. */
struct group_batch {
    uint64_t group;
    struct log_batch lines;
    State__LogGroup *filtered; /* As in struct destination. */
    struct tally_run *runs;
    size_t run_count;
};

/* A call, which runs on the loop's thread pool until it is answered. */
struct store_job {
    uv_work_t work;
    struct worker_lines *owner;
    struct grpc_call *call;
    Worker__KeepLinesRequest *request;
    Worker__KeepLinesResponse *response;
    struct group_batch *batches;
    size_t batch_count;
    int r;
};

/* ---- creating a group for its first task */

struct group_creation {
    struct call call;
    Logs__CreateLogGroupRequest *request;
};

/* Runs on the core's thread. The result shows when the worker resends the lines. */
static void on_group_created(struct call *call)
{
    struct group_creation *group_creation = list_entry(call, struct group_creation, call);

    if (call->result)
        command__command_result__free_unpacked(call->result, NULL);
    message_free(&group_creation->request->base);
    free(group_creation);
}

static void create_group(struct core *core, const struct destination *to)
{
    struct group_creation *group_creation = mem_new(struct group_creation);

    group_creation->request = mem_new(Logs__CreateLogGroupRequest);
    logs__create_log_group_request__init(group_creation->request);
    group_creation->request->log_group_name = mem_string(to->missing_group);
    if (to->bucket) {
        Ecs__MapEntry *tag = (Ecs__MapEntry *)message_new(&ecs__map_entry__descriptor);

        tag->key = mem_string(ACCESS_LOG_BUCKET_TAG);
        tag->value = mem_string(to->bucket);
        ADD(group_creation->request, tags, tag);
    }
    group_creation->call =
        (struct call){.operation = operation_of_request(group_creation->request->base.descriptor),
                      .write = true,
                      .request = &group_creation->request->base,
                      .done = on_group_created};
    core_submit(core, &group_creation->call);
}

/* ---- on a pool thread */

static Worker__Lines *unpack(const ProtobufCBinaryData *packed)
{
    scope(buffer_fini) struct buffer plain = {0};
    unsigned long long len = ZSTD_getFrameContentSize(packed->data, packed->len);

    if (len > PLAIN_BYTES) /* Also true if the size is unknown. */
        return NULL;
    if (ZSTD_decompress(buffer_extend(&plain, (size_t)len), (size_t)len, packed->data,
                        packed->len) != len)
        return NULL;
    return worker__lines__unpack(&unpacking, plain.len, plain.base);
}

static struct group_batch *batch_for(struct store_job *store_job, struct destination *to)
{
    for (size_t i = 0; i < store_job->batch_count; i++)
        if (store_job->batches[i].group == to->group)
            return &store_job->batches[i];
    store_job->batches =
        mem_resize(store_job->batches, store_job->batch_count + 1, sizeof *store_job->batches);
    store_job->batches[store_job->batch_count] =
        (struct group_batch){.group = to->group, .filtered = steal(to->filtered)};
    return &store_job->batches[store_job->batch_count++];
}

/* Text ends at a NUL wherever it is displayed, so replace NULs to lose nothing after them. */
static void add_text(struct log_batch *lines, const struct log_line *line,
                     const ProtobufCBinaryData *text)
{
    for (size_t i = 0; i < text->len; i++)
        if (!text->data[i])
            text->data[i] = ' ';
    log_batch_add(lines, line, (struct bytes){text->data, text->len});
}

static void add_container(struct store_job *store_job, const Worker__ContainerLines *container,
                          struct destination *to, uint64_t now_ms)
{
    struct group_batch *group_batch = batch_for(store_job, to);
    struct log_batch *lines = &group_batch->lines;
    uint32_t stream = container->n_lines > 0 ? log_batch_stream(lines, to->stream) : 0;

    for (size_t i = 0; i < container->n_lines; i++) {
        const Worker__Line *from = container->lines[i];
        const struct log_line line = {.time_ms = from->time_ms,
                                      .ingested_ms = now_ms,
                                      .id = {container->source, from->position},
                                      .stream = stream};

        add_text(lines, &line, &from->text);
    }
    group_batch->runs =
        mem_grow(group_batch->runs, group_batch->run_count, sizeof *group_batch->runs);
    group_batch->runs[group_batch->run_count++] =
        (struct tally_run){lines->count, container->sent_ms};
}

static void refuse(struct store_job *store_job, size_t index, const struct destination *to)
{
    Worker__RefusedLines *refused = mem_new(Worker__RefusedLines);

    worker__refused_lines__init(refused);
    refused->container = (uint32_t)index;
    refused->reason = mem_string(to->problem);
    refused->later = !to->is_final;
    ADD(store_job->response, refused, refused);
}

static int route_lines(struct store_job *store_job, const Worker__Lines *lines)
{
    const struct worker_lines_config *config = &store_job->owner->config;
    scope(txn_abort) struct txn *txn = NULL;
    uint64_t now_ms = core_loop_wall_ms();
    int r = read_stale(config->env, &txn);

    for (size_t i = 0; r >= 0 && i < lines->n_containers; i++) {
        const Worker__ContainerLines *container = lines->containers[i];
        struct destination to = {0};

        r = *container->load_balancer
                ? destination_of_access_log(txn, store_job->request->worker_id,
                                            container->load_balancer, &to)
                : destination_find(txn, store_job->request->worker_id, container->task_id,
                                   container->container, &to);
        if (r == 0)
            add_container(store_job, container, &to, now_ms);
        if (r > 0)
            refuse(store_job, i, &to);
        if (to.missing_group)
            create_group(config->core, &to);
        destination_fini(&to);
    }
    return r < 0 ? err_up(r) : 0;
}

static int store_batches(const struct store_job *store_job, uint64_t complete_ms)
{
    struct log_service *service = store_job->owner->config.log_service;
    uint64_t *groups = mem_new_array(uint64_t, store_job->batch_count + 1);
    struct log_progress progress = {store_job->request->worker_id, complete_ms, groups, 0};
    uint64_t left_us = TALLIES_CALL_US;
    int r = 0;

    for (size_t i = 0; i < store_job->batch_count && r == 0; i++) {
        const struct group_batch *group_batch = &store_job->batches[i];

        groups[progress.group_count++] = group_batch->group;
        if (group_batch->lines.count > 0)
            r = log_service_append(service, group_batch->group, &group_batch->lines);
        if (r == 0 && group_batch->filtered)
            log_service_count(service, group_batch->filtered, &group_batch->lines,
                              group_batch->runs, group_batch->run_count, &left_us);
    }
    if (r == 0)
        log_service_record_progress(service, &progress);
    free(groups);
    return err_up(r);
}

static void run_job(uv_work_t *work)
{
    struct store_job *store_job = work->data;
    Worker__Lines *lines = unpack(&store_job->request->lines);

    store_job->r = lines ? route_lines(store_job, lines) : err_new(-EPROTO);
    if (store_job->r == 0)
        store_job->r = store_batches(store_job, lines->complete_ms);
    if (lines)
        worker__lines__free_unpacked(lines, NULL);
}

/* ---- on the loop's thread */

static void release(struct worker_lines *lines)
{
    if (lines->is_closed && lines->calls == 0)
        free(lines);
}

static void reply(const struct store_job *store_job)
{
    scope(buffer_fini) struct buffer packed = {0};
    size_t len = worker__keep_lines_response__get_packed_size(store_job->response);

    worker__keep_lines_response__pack(store_job->response, buffer_extend(&packed, len));
    grpc_reply(store_job->call, (struct bytes){packed.base, len});
}

static void on_job_done(uv_work_t *work, int status)
{
    struct store_job *store_job = work->data;
    struct worker_lines *owner = store_job->owner;

    (void)status;
    if (store_job->r == 0) {
        reply(store_job);
    } else {
        log_warning("logs.unkept worker=%s error=\"%s\"", store_job->request->worker_id,
                    strerror(-store_job->r));
        grpc_fail(store_job->call,
                  store_job->r == -EPROTO ? GRPC_INVALID_ARGUMENT : GRPC_UNAVAILABLE,
                  strerror(-store_job->r));
    }
    for (size_t i = 0; i < store_job->batch_count; i++) {
        log_batch_fini(&store_job->batches[i].lines);
        log_group_record_free(store_job->batches[i].filtered);
        free(store_job->batches[i].runs);
    }
    free(store_job->batches);
    worker__keep_lines_request__free_unpacked(store_job->request, NULL);
    worker__keep_lines_response__free_unpacked(store_job->response, NULL);
    free(store_job);
    owner->calls--;
    release(owner);
}

bool worker_lines_handle(struct worker_lines *lines, struct grpc_call *call, const char *path,
                         struct bytes message, const char *peer)
{
    struct store_job *store_job;
    Worker__KeepLinesRequest *request;

    if (strcmp(path, "/worker.Dispatcher/KeepLines") != 0)
        return false;
    request = worker__keep_lines_request__unpack(&unpacking, message.len, message.base);
    if (!request || (peer && strcmp(peer, request->worker_id) != 0)) {
        grpc_fail(call, request ? GRPC_PERMISSION_DENIED : GRPC_INVALID_ARGUMENT,
                  "a worker may only send its own lines");
        if (request)
            worker__keep_lines_request__free_unpacked(request, NULL);
        return true;
    }
    if (!lines->config.log_service || lines->is_closed || lines->calls == CALLS_MAX) {
        grpc_fail(call, GRPC_UNAVAILABLE, "this manager is not accepting log lines now");
        worker__keep_lines_request__free_unpacked(request, NULL);
        return true;
    }
    store_job = mem_new(struct store_job);
    store_job->owner = lines;
    store_job->call = call;
    store_job->request = request;
    store_job->response = mem_new(Worker__KeepLinesResponse);
    worker__keep_lines_response__init(store_job->response);
    store_job->response->zone = mem_string(lines->config.zone);
    store_job->work.data = store_job;
    lines->calls++;
    must_succeed(uv_queue_work(lines->loop, &store_job->work, run_job, on_job_done));
    return true;
}

struct worker_lines *worker_lines_open(uv_loop_t *loop, const struct worker_lines_config *config)
{
    struct worker_lines *lines = mem_new(struct worker_lines);

    lines->config = *config;
    lines->loop = loop;
    return lines;
}

void worker_lines_close(struct worker_lines *lines)
{
    if (!lines)
        return;
    lines->is_closed = true;
    release(lines);
}
