/*
 * Fake workers for the cores in core_world.h. Each obeys its orders immediately.
 */
#pragma once

#include "tests/unit/core_world.h"

enum { WORKERS = 6, WORKER_TASKS = 512 };

struct task {
    char id[33];
    bool running;
    bool reported;
};

struct worker {
    char id[33];
    char zone[16];
    char address[16];
    uint64_t session;
    uint64_t version;
    bool registered;
    bool silent;
    bool busy; /* A call is in progress. */
    enum rpc_kind last;
    struct rpc rpc;
    struct task tasks[WORKER_TASKS];
    size_t task_count;
    uint64_t starts;
    size_t named;           /* Number of managers in the last response that listed any. */
    struct buffer secrets;  /* "NAME=VALUE, " for every secret that it has received. */
    const char *impairment; /* As in worker.PullRequest; NULL: not examined. */
};

static struct worker workers[WORKERS];
/* Called with each Pull response; may be NULL. */
static void (*world_assigns)(const Worker__PullResponse *response);

static void rpc_done(struct rpc *rpc);

static inline void rpc_send(struct worker *worker, enum rpc_kind kind, ProtobufCMessage *request)
{
    struct server *to = leader();

    if (!to) {
        protobuf_c_message_free_unpacked(request, NULL);
        return;
    }
    worker->busy = true;
    worker->rpc = (struct rpc){.kind = kind, .request = request, .done = rpc_done};
    core_rpc(to->core, &worker->rpc);
}

static inline void send_register(struct worker *worker)
{
    Worker__RegisterRequest *request = mem_new(Worker__RegisterRequest);

    worker__register_request__init(request);
    request->worker_id = mem_string(worker->id);
    request->session = worker->session;
    request->cluster = mem_string("default");
    request->name = mem_string("w");
    request->zone = mem_string(worker->zone);
    request->address = mem_string(worker->address);
    request->version = mem_string("1");
    request->cpu = 4096;
    request->memory = 4096;
    request->fetches_files = true;
    request->attributes = mem_new_array(Ecs__Attribute *, 2);
    request->attributes[request->n_attributes++] = mem_new(Ecs__Attribute);
    ecs__attribute__init(request->attributes[0]);
    request->attributes[0]->name = mem_string("ecs.capability.secrets.asm.environment-variables");
    request->attributes[0]->value = mem_string("");
    request->attributes[request->n_attributes++] = (void *)message_new(&ecs__attribute__descriptor);
    request->attributes[1]->name = mem_string("cais.efs.pool");
    rpc_send(worker, RPC_REGISTER, &request->base);
}

static inline void send_pull(struct worker *worker)
{
    Worker__PullRequest *request = mem_new(Worker__PullRequest);

    worker__pull_request__init(request);
    request->worker_id = mem_string(worker->id);
    request->session = worker->session;
    request->version = worker->version;
    request->examined = worker->impairment != NULL;
    request->impairment = mem_string(worker->impairment ? worker->impairment : "");
    rpc_send(worker, RPC_PULL, &request->base);
}

static inline bool send_report(struct worker *worker)
{
    Worker__ReportRequest *request = mem_new(Worker__ReportRequest);

    worker__report_request__init(request);
    request->worker_id = mem_string(worker->id);
    request->session = worker->session;
    request->reports = mem_new_array(Command__TaskReport *, worker->task_count);
    for (size_t i = 0; i < worker->task_count; i++) {
        struct task *task = &worker->tasks[i];
        Command__TaskReport *report;

        if (task->reported)
            continue;
        task->reported = true;
        report = mem_new(Command__TaskReport);
        command__task_report__init(report);
        report->task_id = mem_string(task->id);
        report->reason = mem_string("");
        report->state =
            task->running ? STATE__TASK_STATE__TASK_RUNNING : STATE__TASK_STATE__TASK_STOPPED;
        request->reports[request->n_reports++] = report;
    }
    if (request->n_reports == 0) {
        worker__report_request__free_unpacked(request, NULL);
        return false;
    }
    rpc_send(worker, RPC_REPORT, &request->base);
    return true;
}

static inline void obey(struct worker *worker, const Worker__Assignment *assignment)
{
    struct task *task = NULL;

    for (size_t i = 0; i < worker->task_count; i++)
        if (strcmp(worker->tasks[i].id, assignment->task_id) == 0)
            task = &worker->tasks[i];
    if (!task && !assignment->stop) {
        ck_assert_uint_lt(worker->task_count, WORKER_TASKS);
        task = &worker->tasks[worker->task_count++];
        *task = (struct task){.running = true};
        strcpy(task->id, assignment->task_id);
        worker->starts++;
    } else if (task && assignment->stop && task->running) {
        task->running = false;
        task->reported = false;
    }
}

static inline void rpc_done(struct rpc *rpc)
{
    struct worker *worker = list_entry(rpc, struct worker, rpc);

    worker->busy = false;
    if (rpc->response && rpc->kind == RPC_REGISTER)
        worker->registered =
            ((Worker__RegisterResponse *)rpc->response)->outcome == WORKER__OUTCOME__OK;
    if (rpc->response && rpc->kind == RPC_PULL) {
        Worker__PullResponse *response = (Worker__PullResponse *)rpc->response;

        worker->registered = response->outcome == WORKER__OUTCOME__OK;
        if (worker->registered)
            worker->version = response->version;
        if (response->n_managers > 0)
            worker->named = response->n_managers;
        for (size_t i = 0; i < response->n_secrets; i++)
            buffer_append_format(&worker->secrets, "%s=%s, ", response->secrets[i]->value_from,
                                 response->secrets[i]->value);
        if (world_assigns)
            world_assigns(response);
        for (size_t i = 0; i < response->n_assignments; i++)
            obey(worker, response->assignments[i]);
    }
    if (rpc->response)
        protobuf_c_message_free_unpacked(rpc->response, NULL);
    protobuf_c_message_free_unpacked(rpc->request, NULL);
}

static inline void workers_act(void)
{
    for (size_t i = 0; i < WORKERS; i++) {
        struct worker *worker = &workers[i];

        if (worker->silent || worker->busy || worker->id[0] == '\0')
            continue;
        if (!worker->registered) {
            worker->version = 0;
            send_register(worker);
        } else if (!send_report(worker)) {
            send_pull(worker);
        }
    }
}

static inline size_t running_on(size_t worker)
{
    size_t count = 0;

    for (size_t i = 0; i < workers[worker].task_count; i++)
        count += workers[worker].tasks[i].running;
    return count;
}

static inline uint64_t starts(void)
{
    uint64_t count = 0;

    for (size_t i = 0; i < WORKERS; i++)
        count += workers[i].starts;
    return count;
}

static inline void add_workers(void)
{
    for (size_t i = 0; i < WORKERS; i++) {
        snprintf(workers[i].id, sizeof workers[i].id, "%032zx", i + 1);
        snprintf(workers[i].zone, sizeof workers[i].zone, "us-east-1%c", (char)('a' + i % 3));
        snprintf(workers[i].address, sizeof workers[i].address, "127.0.0.%zu", i + 1);
        workers[i].session = i + 1;
    }
}

static inline void run_with_workers(uint64_t for_ms)
{
    for (uint64_t end = now_ms + for_ms; now_ms < end;) {
        workers_act();
        tick();
    }
}

/* Return the number of running tasks in the default cluster, according to the leader's tables. */
static inline size_t running_in_tables(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__ClusterCount *count = NULL;
    State__Cluster *cluster = NULL;
    size_t running;

    ck_assert_int_eq(env_read(leader()->env, &txn), 0);
    ck_assert_int_eq(table_cluster_by_name(txn, "default", &cluster), 0);
    ck_assert_int_eq(table_cluster_count(txn, cluster->seq, &count), 0);
    running = count->running_tasks;
    state__cluster__free_unpacked(cluster, NULL);
    state__cluster_count__free_unpacked(count, NULL);
    return running;
}
