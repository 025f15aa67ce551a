#include "server/manager/logs/worker_lines.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/api/logs/tables.h"
#include "server/api/operation.h"
#include "server/base/log.h"
#include "server/manager/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/logs/destination.h"

enum {
    PLAIN_BYTES = 16 << 20, /* Of a call's lines, unpacked. */
    CALLS_AT_ONCE = 64,
};

struct worker_lines {
    struct worker_lines_config config;
    uv_loop_t *loop;
    unsigned calls;
    bool is_closed;
};

/* Lines for one group. */
struct portion {
    uint64_t group;
    struct log_batch lines;
    State__LogGroup *filtered; /* As in struct destination. */
    struct tally_run *runs;
    size_t run_count;
};

/* A call, in a thread of the loop's pool until it is answered. */
struct keeping {
    uv_work_t work;
    struct worker_lines *owner;
    struct grpc_call *call;
    Worker__KeepLinesRequest *request;
    Worker__KeepLinesResponse *response;
    struct portion *portions;
    size_t portion_count;
    int r;
};

/* ---- groups that are made for their first task */

struct making {
    struct call call;
    Logs__CreateLogGroupRequest *request;
};

/* On the core's thread. Whether it was made is seen when the worker sends the lines again. */
static void was_made(struct call *call)
{
    struct making *making = list_entry(call, struct making, call);

    if (call->result)
        command__command_result__free_unpacked(call->result, NULL);
    message_free(&making->request->base);
    free(making);
}

static void make_group(struct core *core, const char *name)
{
    struct making *making = mem_new(struct making);

    making->request = mem_new(Logs__CreateLogGroupRequest);
    logs__create_log_group_request__init(making->request);
    making->request->log_group_name = mem_string(name);
    making->call =
        (struct call){.operation = operation_of_request(making->request->base.descriptor),
                      .write = true,
                      .request = &making->request->base,
                      .done = was_made};
    core_submit(core, &making->call);
}

/* ---- in the pool's thread */

static Worker__Lines *unpack(const ProtobufCBinaryData *packed)
{
    scope(buffer_fini) struct buffer plain = {0};
    unsigned long long len = ZSTD_getFrameContentSize(packed->data, packed->len);

    if (len > PLAIN_BYTES) /* Or not known. */
        return NULL;
    if (ZSTD_decompress(buffer_extend(&plain, (size_t)len), (size_t)len, packed->data,
                        packed->len) != len)
        return NULL;
    return worker__lines__unpack(&unpacking, plain.len, plain.base);
}

static struct portion *portion_of(struct keeping *keeping, struct destination *to)
{
    for (size_t i = 0; i < keeping->portion_count; i++)
        if (keeping->portions[i].group == to->group)
            return &keeping->portions[i];
    keeping->portions =
        mem_resize(keeping->portions, keeping->portion_count + 1, sizeof *keeping->portions);
    keeping->portions[keeping->portion_count] =
        (struct portion){.group = to->group, .filtered = steal(to->filtered)};
    return &keeping->portions[keeping->portion_count++];
}

/* Texts end at a NUL wherever they are shown: programs that write some lose nothing by that. */
static void add_text(struct log_batch *lines, const struct log_line *line,
                     const ProtobufCBinaryData *text)
{
    for (size_t i = 0; i < text->len; i++)
        if (!text->data[i])
            text->data[i] = ' ';
    log_batch_add(lines, line, (struct bytes){text->data, text->len});
}

static void add_container(struct keeping *keeping, const Worker__ContainerLines *container,
                          struct destination *to, uint64_t now_ms)
{
    struct portion *portion = portion_of(keeping, to);
    struct log_batch *lines = &portion->lines;
    uint32_t stream = container->n_lines > 0 ? log_batch_stream(lines, to->stream) : 0;

    for (size_t i = 0; i < container->n_lines; i++) {
        const Worker__Line *from = container->lines[i];
        const struct log_line line = {.time_ms = from->time_ms,
                                      .ingested_ms = now_ms,
                                      .id = {container->source, from->position},
                                      .stream = stream};

        add_text(lines, &line, &from->text);
    }
    portion->runs = message_room(portion->runs, portion->run_count, sizeof *portion->runs);
    portion->runs[portion->run_count++] = (struct tally_run){lines->count, container->sent_ms};
}

static void refuse(struct keeping *keeping, size_t index, const struct destination *to)
{
    Worker__RefusedLines *refused = mem_new(Worker__RefusedLines);

    worker__refused_lines__init(refused);
    refused->container = (uint32_t)index;
    refused->reason = mem_string(to->problem);
    refused->later = !to->is_final;
    ADD(keeping->response, refused, refused);
}

static int sort_lines(struct keeping *keeping, const Worker__Lines *lines)
{
    const struct worker_lines_config *config = &keeping->owner->config;
    scope(txn_abort) struct txn *txn = NULL;
    uint64_t now_ms = core_loop_wall_ms();
    int r = read_stale(config->env, &txn);

    for (size_t i = 0; r >= 0 && i < lines->n_containers; i++) {
        const Worker__ContainerLines *container = lines->containers[i];
        struct destination to = {0};

        r = *container->load_balancer
                ? destination_of_access_log(txn, keeping->request->worker_id,
                                            container->load_balancer, &to)
                : destination_find(txn, keeping->request->worker_id, container->task_id,
                                   container->container, &to);
        if (r == 0)
            add_container(keeping, container, &to, now_ms);
        if (r > 0)
            refuse(keeping, i, &to);
        if (to.missing)
            make_group(config->core, to.missing);
        destination_fini(&to);
    }
    return r < 0 ? err_up(r) : 0;
}

static int keep_portions(const struct keeping *keeping, uint64_t complete_ms)
{
    struct log_keeper *keeper = keeping->owner->config.keeper;
    uint64_t *groups = mem_new_array(uint64_t, keeping->portion_count + 1);
    struct log_progress progress = {keeping->request->worker_id, complete_ms, groups, 0};
    uint64_t left_us = TALLIES_CALL_US;
    int r = 0;

    for (size_t i = 0; i < keeping->portion_count && r == 0; i++) {
        const struct portion *portion = &keeping->portions[i];

        groups[progress.group_count++] = portion->group;
        if (portion->lines.count > 0)
            r = log_keeper_append(keeper, portion->group, &portion->lines);
        if (r == 0 && portion->filtered)
            log_keeper_count(keeper, portion->filtered, &portion->lines, portion->runs,
                             portion->run_count, &left_us);
    }
    if (r == 0)
        log_keeper_note(keeper, &progress);
    free(groups);
    return err_up(r);
}

static void keep(uv_work_t *work)
{
    struct keeping *keeping = work->data;
    Worker__Lines *lines = unpack(&keeping->request->lines);

    keeping->r = lines ? sort_lines(keeping, lines) : err_new(-EPROTO);
    if (keeping->r == 0)
        keeping->r = keep_portions(keeping, lines->complete_ms);
    if (lines)
        worker__lines__free_unpacked(lines, NULL);
}

/* ---- on the loop's thread */

static void release(struct worker_lines *lines)
{
    if (lines->is_closed && lines->calls == 0)
        free(lines);
}

static void reply(const struct keeping *keeping)
{
    scope(buffer_fini) struct buffer packed = {0};
    size_t len = worker__keep_lines_response__get_packed_size(keeping->response);

    worker__keep_lines_response__pack(keeping->response, buffer_extend(&packed, len));
    grpc_reply(keeping->call, (struct bytes){packed.base, len});
}

static void kept(uv_work_t *work, int status)
{
    struct keeping *keeping = work->data;
    struct worker_lines *owner = keeping->owner;

    (void)status;
    if (keeping->r == 0) {
        reply(keeping);
    } else {
        log_warning("logs.unkept worker=%s error=\"%s\"", keeping->request->worker_id,
                    strerror(-keeping->r));
        grpc_fail(keeping->call, keeping->r == -EPROTO ? GRPC_INVALID_ARGUMENT : GRPC_UNAVAILABLE,
                  strerror(-keeping->r));
    }
    for (size_t i = 0; i < keeping->portion_count; i++) {
        log_batch_fini(&keeping->portions[i].lines);
        log_group_record_free(keeping->portions[i].filtered);
        free(keeping->portions[i].runs);
    }
    free(keeping->portions);
    worker__keep_lines_request__free_unpacked(keeping->request, NULL);
    worker__keep_lines_response__free_unpacked(keeping->response, NULL);
    free(keeping);
    owner->calls--;
    release(owner);
}

bool worker_lines_called(struct worker_lines *lines, struct grpc_call *call, const char *path,
                         struct bytes message, const char *peer)
{
    struct keeping *keeping;
    Worker__KeepLinesRequest *request;

    if (strcmp(path, "/worker.Dispatcher/KeepLines") != 0)
        return false;
    request = worker__keep_lines_request__unpack(&unpacking, message.len, message.base);
    if (!request || (peer && strcmp(peer, request->worker_id) != 0)) {
        grpc_fail(call, request ? GRPC_PERMISSION_DENIED : GRPC_INVALID_ARGUMENT,
                  "a worker speaks for itself alone");
        if (request)
            worker__keep_lines_request__free_unpacked(request, NULL);
        return true;
    }
    if (!lines->config.keeper || lines->is_closed || lines->calls == CALLS_AT_ONCE) {
        grpc_fail(call, GRPC_UNAVAILABLE, "this manager takes no lines now");
        worker__keep_lines_request__free_unpacked(request, NULL);
        return true;
    }
    keeping = mem_new(struct keeping);
    keeping->owner = lines;
    keeping->call = call;
    keeping->request = request;
    keeping->response = mem_new(Worker__KeepLinesResponse);
    worker__keep_lines_response__init(keeping->response);
    keeping->response->zone = mem_string(lines->config.zone);
    keeping->work.data = keeping;
    lines->calls++;
    must_succeed(uv_queue_work(lines->loop, &keeping->work, keep, kept));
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
