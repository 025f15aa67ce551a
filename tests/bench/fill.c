/*
 * Fills a stopped manager's state to resemble a large installation: workers, services and running
 * tasks. It uses the same commands and the same apply code as a live manager.
 *
 *     bench_fill DIR TASKS WORKERS SERVICES
 *     bench_fill DIR messages COUNT        instead, messages in the existing queue "waiting"
 *     bench_fill DIR definitions MEGABYTES instead, task definitions until the state has this size
 *
 * DIR holds the LMDB environment of a manager that has started at least once. The log is emptied,
 * as if it had been trimmed. Prints `name: value` lines.
 */
#include <errno.h>
#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/api/state/apply.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/encryption/own_key.h"
#include "server/services/sqs/api/bounds.h"
#include "storage/log.h"

enum {
    USAGE = 2,
    SESSION = 1,
    COMMANDS_PER_COMMIT = 100,
    TASKS_PER_COMMAND = 500,
    WORKER_CPU = 1 << 20,
    WORKER_MEMORY = 1 << 20,
    ZONES = 3,
    PAYLOAD_BYTES = 256, /* Size of a message, and of the padding in a task definition. */
};

static const size_t MAP_BYTES = (size_t)64 << 30;

struct fill {
    struct env *env;
    struct txn *txn;
    struct changes changes;
    struct log_applied applied;
    unsigned uncommitted;
    uint64_t now_ms;

    uint64_t tasks, workers, services; /* Desired counts. */
    uint64_t *worker_seqs;
    Command__CommandResult *result; /* Result of the last command. */
};

static void die(const char *what, int r)
{
    fprintf(stderr, "bench_fill: %s: %s\n", what, strerror(-r));
    exit(EXIT_FAILURE);
}

static void commit(struct fill *fill)
{
    int r = log_applied_put(fill->txn, &fill->applied);

    if (r == 0)
        r = txn_commit(steal(fill->txn));
    if (r == 0)
        r = env_write(fill->env, &fill->txn);
    if (r < 0)
        die("commit", r);
    fill->uncommitted = 0;
}

static void apply_command(struct fill *fill, Command__Command *command)
{
    scope(buffer_fini) struct buffer packed = {0};
    size_t len;
    int r;

    command->time_ms = fill->now_ms++;
    len = command__command__get_packed_size(command);
    command__command__pack(command, buffer_extend(&packed, len));
    command__command_result__free_unpacked(fill->result, NULL);
    fill->result = NULL;
    fill->changes.count = 0;
    r = apply(fill->txn, ++fill->applied.index, (struct bytes){packed.base, packed.len},
              &fill->changes, &fill->result);
    if (r < 0)
        die("apply", r);
    if (fill->result->problem) {
        fprintf(stderr, "bench_fill: refused: %s\n", fill->result->problem->text);
        exit(EXIT_FAILURE);
    }
    if (++fill->uncommitted == COMMANDS_PER_COMMIT)
        commit(fill);
}

/* ---- creating resources */

static void add_definition(struct fill *fill, char *family, char *padding)
{
    Command__Command command = COMMAND__COMMAND__INIT;
    Command__RegisterTaskDefinition body = COMMAND__REGISTER_TASK_DEFINITION__INIT;
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};

    container.name = "main";
    container.image = "registry.example/web:1";
    container.has_cpu = container.has_memory = true;
    container.cpu = 1;
    container.memory = 1;
    container.command = &padding;
    container.n_command = padding != NULL;
    request.family = family;
    request.container_definitions = containers;
    request.n_container_definitions = 1;
    body.request = &request;
    command.body_case = COMMAND__COMMAND__BODY_REGISTER_TASK_DEFINITION;
    command.register_task_definition = &body;
    apply_command(fill, &command);
}

static void add_worker(struct fill *fill, uint64_t number)
{
    Command__Command command = COMMAND__COMMAND__INIT;
    Command__RegisterWorker body = COMMAND__REGISTER_WORKER__INIT;
    char id[33], name[32], zone[32];

    snprintf(id, sizeof id, "%016x%016llx", 0xb, (unsigned long long)number);
    snprintf(name, sizeof name, "filled-%llu", (unsigned long long)number);
    snprintf(zone, sizeof zone, "us-east-1%c", 'a' + (int)(number % ZONES));
    body.id = id;
    body.session = SESSION;
    body.cluster = "default";
    body.name = name;
    body.zone = zone;
    body.address = "127.0.0.1";
    body.cpu = WORKER_CPU;
    body.memory = WORKER_MEMORY;
    command.body_case = COMMAND__COMMAND__BODY_REGISTER_WORKER;
    command.register_worker = &body;
    apply_command(fill, &command);
    fill->worker_seqs[number] = fill->result->seq;
}

static int newest_deployment(void *context, const State__Deployment *deployment)
{
    *(uint64_t *)context = deployment->seq;
    return 0;
}

static uint64_t add_service(struct fill *fill, uint64_t number, uint64_t desired,
                            uint64_t *out_deployment)
{
    Command__Command command = COMMAND__COMMAND__INIT;
    Command__CreateService body = COMMAND__CREATE_SERVICE__INIT;
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    uint8_t digest[32] = {(uint8_t)number};
    char name[32], id[40];
    uint64_t seq;
    int r;

    snprintf(name, sizeof name, "filled-%llu", (unsigned long long)number);
    snprintf(id, sizeof id, "ecs-svc/%019llu", (unsigned long long)number + 1);
    request.service_name = name;
    request.task_definition = "filled:1";
    request.has_desired_count = true;
    request.desired_count = (int32_t)desired;
    body.request = &request;
    body.digest = (ProtobufCBinaryData){sizeof digest, digest};
    body.deployment_id = id;
    command.body_case = COMMAND__COMMAND__BODY_CREATE_SERVICE;
    command.create_service = &body;
    apply_command(fill, &command);
    seq = fill->result->seq;
    r = table_deployments(fill->txn, seq, newest_deployment, out_deployment);
    if (r < 0)
        die("deployments", r);
    return seq;
}

struct batch {
    Command__Placement placements[TASKS_PER_COMMAND];
    Command__Placement *placement_list[TASKS_PER_COMMAND];
    Command__TaskReport reports[TASKS_PER_COMMAND];
    Command__TaskReport *report_list[TASKS_PER_COMMAND];
    char ids[TASKS_PER_COMMAND][33];
};

/* All tasks of a batch go to one worker, so that one report covers them. */
static void add_tasks(struct fill *fill, struct batch *batch, uint64_t service, uint64_t deployment,
                      uint64_t first, size_t count)
{
    uint64_t worker = fill->worker_seqs[first / TASKS_PER_COMMAND % fill->workers];
    Command__Command place = COMMAND__COMMAND__INIT, report_command = COMMAND__COMMAND__INIT;
    Command__PlaceTasks placing = COMMAND__PLACE_TASKS__INIT;
    Command__ReportTasks reporting = COMMAND__REPORT_TASKS__INIT;

    for (size_t i = 0; i < count; i++) {
        snprintf(batch->ids[i], sizeof batch->ids[i], "%016llx%016llx",
                 (unsigned long long)(first + i) * 0x9e3779b97f4a7c15,
                 (unsigned long long)first + i);
        command__placement__init(&batch->placements[i]);
        batch->placements[i].task_id = batch->ids[i];
        batch->placements[i].worker_seq = worker;
        batch->placement_list[i] = &batch->placements[i];
        command__task_report__init(&batch->reports[i]);
        batch->reports[i].task_id = batch->ids[i];
        batch->reports[i].state = STATE__TASK_STATE__TASK_RUNNING;
        batch->reports[i].started_ms = fill->now_ms;
        batch->report_list[i] = &batch->reports[i];
    }
    placing.service_seq = service;
    placing.deployment_seq = deployment;
    placing.placements = batch->placement_list;
    placing.n_placements = count;
    placing.event_id = "00000000-0000-0000-0000-000000000000";
    place.body_case = COMMAND__COMMAND__BODY_PLACE_TASKS;
    place.place_tasks = &placing;
    apply_command(fill, &place);
    reporting.worker_seq = worker;
    reporting.session = SESSION;
    reporting.reports = batch->report_list;
    reporting.n_reports = count;
    report_command.body_case = COMMAND__COMMAND__BODY_REPORT_TASKS;
    report_command.report_tasks = &reporting;
    apply_command(fill, &report_command);
}

static void fill_tasks(struct fill *fill)
{
    struct batch *batch = mem_new(struct batch);
    uint64_t done = 0;

    add_definition(fill, "filled", NULL);
    for (uint64_t i = 0; i < fill->workers; i++)
        add_worker(fill, i);
    for (uint64_t i = 0; i < fill->services; i++) {
        uint64_t until = fill->tasks * (i + 1) / fill->services, deployment = 0;
        uint64_t service = add_service(fill, i, until - done, &deployment);

        while (done < until) {
            size_t count = until - done < TASKS_PER_COMMAND ? until - done : TASKS_PER_COMMAND;

            add_tasks(fill, batch, service, deployment, done, count);
            done += count;
        }
    }
    free(batch);
}

static size_t state_mb(const struct fill *fill)
{
    size_t used, map;

    env_size(fill->env, &used, &map);
    return used >> 20;
}

static void fill_definitions(struct fill *fill, uint64_t megabytes)
{
    char family[32], padding[PAYLOAD_BYTES + 1] = {0};

    memset(padding, 'x', PAYLOAD_BYTES);
    for (unsigned number = 0; state_mb(fill) < megabytes; number++) {
        snprintf(family, sizeof family, "filled-%08u", number);
        for (unsigned i = 0; i < COMMANDS_PER_COMMIT; i++)
            add_definition(fill, family, padding);
    }
}

static void fill_messages(struct fill *fill, uint64_t count)
{
    Command__Command command = COMMAND__COMMAND__INIT;
    Command__ChangeQueue change = COMMAND__CHANGE_QUEUE__INIT;
    Sqs__SendMessageBatchRequest request = SQS__SEND_MESSAGE_BATCH_REQUEST__INIT;
    Sqs__SendMessageBatchRequestEntry entries[QUEUE_BATCH], *list[QUEUE_BATCH];
    char ids[QUEUE_BATCH][2] = {0}, body[PAYLOAD_BYTES + 1] = {0};

    memset(body, 'x', PAYLOAD_BYTES);
    for (size_t i = 0; i < QUEUE_BATCH; i++) {
        ids[i][0] = (char)('a' + i);
        sqs__send_message_batch_request_entry__init(&entries[i]);
        entries[i].id = ids[i];
        entries[i].message_body = body;
        list[i] = &entries[i];
    }
    request.queue_url = "waiting";
    request.entries = list;
    change.request_case = COMMAND__CHANGE_QUEUE__REQUEST_SEND_MESSAGE_BATCH;
    change.send_message_batch = &request;
    command.body_case = COMMAND__COMMAND__BODY_CHANGE_QUEUE;
    command.change_queue = &change;
    for (; count > 0; count -= request.n_entries) {
        request.n_entries = count < QUEUE_BATCH ? count : QUEUE_BATCH;
        apply_command(fill, &command);
    }
}

static void open_state(struct fill *fill, const char *dir)
{
    static struct disk_key *key; /* Outlives the environment. */
    scope(text_free) char *manager_dir = mem_format("%s/..", dir);
    scope(text_free) char *problem = own_key_open(manager_dir, &key);
    int r;

    if (problem)
        die(problem, -ENOKEY);
    r = env_open_sealed(dir, MAP_BYTES, table_names, TABLE_COUNT, key ? key->keys : NULL,
                        &fill->env);
    if (r == 0)
        r = env_write(fill->env, &fill->txn);
    if (r == 0)
        r = log_applied_get(fill->txn, &fill->applied);
    if (r < 0)
        die(dir, r);
    if (fill->applied.index == 0)
        die("nothing was ever applied here", -EINVAL);
}

/* The commands applied here were never in the log, so leave the log as if trimmed, with one
 * entry. */
static void trim_log(struct fill *fill)
{
    struct log_entry barrier = {.term = fill->applied.term, .type = RAFT_BARRIER};
    int r = log_truncate(fill->txn, 1);

    if (r == 0)
        r = log_append(fill->txn, fill->applied.index, &barrier);
    if (r < 0)
        die("log", r);
}

static uint64_t number(const char *text)
{
    char *end;
    unsigned long long value = strtoull(text, &end, 10);

    if (*end != '\0' || value == 0) {
        fprintf(stderr, "bench_fill: \"%s\" is not a number\n", text);
        exit(USAGE);
    }
    return value;
}

int main(int argc, char **argv)
{
    struct fill fill = {0};
    const bool wants_messages = argc == 4 && strcmp(argv[2], "messages") == 0;
    const bool wants_definitions = argc == 4 && strcmp(argv[2], "definitions") == 0;
    struct timespec now;

    if (argc == 5) {
        fill.tasks = number(argv[2]);
        fill.workers = number(argv[3]);
        fill.services = number(argv[4]);
        fill.worker_seqs = mem_new_array(uint64_t, fill.workers);
    } else if (!wants_messages && !wants_definitions) {
        fputs("usage: bench_fill DIR TASKS WORKERS SERVICES\n"
              "       bench_fill DIR messages COUNT\n"
              "       bench_fill DIR definitions MEGABYTES\n",
              stderr);
        return USAGE;
    }
    clock_gettime(CLOCK_REALTIME, &now);
    fill.now_ms = (uint64_t)now.tv_sec * 1000;
    open_state(&fill, argv[1]);
    if (wants_messages)
        fill_messages(&fill, number(argv[3]));
    else if (wants_definitions)
        fill_definitions(&fill, number(argv[3]));
    else
        fill_tasks(&fill);
    trim_log(&fill);
    commit(&fill);
    txn_abort(fill.txn);
    printf("fill_applied_index: %llu\nfill_state_mb: %zu\n", (unsigned long long)fill.applied.index,
           state_mb(&fill));
    command__command_result__free_unpacked(fill.result, NULL);
    changes_fini(&fill.changes);
    env_free(fill.env);
    free(fill.worker_seqs);
    return EXIT_SUCCESS;
}
