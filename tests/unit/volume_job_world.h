/*
 * A fixture for tests of volumes' jobs in apply: workers w1 (zone a), w2 (zone b) and w3 (zone a),
 * the secret "restic", and the service "db", whose task 1 uses the volume "data" on w1. The test
 * plays the scheduler and the workers.
 */
#pragma once

#include <stdarg.h>

#include "proto/codec/json.h"
#include "proto/level/version.h"
#include "server/api/operation.h"
#include "server/api/render.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/orders.h"
#include "server/manager/features/volumes/volume_scan.h"
#include "server/migrations/state/agent_version.h"
#include "tests/unit/apply_world.h"
#include "tests/unit/target_world.h"

#define LISTEN  VOLUME__STEP__STEP_LISTEN
#define COPY    VOLUME__STEP__STEP_COPY
#define STOP    VOLUME__STEP__STEP_STOP
#define FINISH  VOLUME__STEP__STEP_FINISH
#define INSTALL VOLUME__STEP__STEP_INSTALL

#define PLAN "'plan':{'repository':'/backups','secret':'restic'}"

enum { W1 = 1, W2, W3, W4, MINUTE_MS = 60 * 1000 };

/* Parse and validate a request whose JSON has ' for ". The caller frees the result. */
static inline ProtobufCMessage *parse_request(const struct operation *operation, const char *text,
                                              Command__Problem **out_problem)
{
    scope(text_free) char *json = mem_string(text);
    ProtobufCMessage *request;

    for (char *quote = json; (quote = strchr(quote, '\''));)
        *quote = '"';
    ck_assert_int_eq(
        json_parse(operation->request, (struct bytes){json, strlen(json)}, &request, out_problem),
        0);
    validate_request(request, out_problem);
    return request;
}

/* Apply such a request. An invalid one becomes a refusal. */
__attribute__((format(printf, 2, 3))) static inline void call(const char *name, const char *format,
                                                              ...)
{
    const struct operation *operation = operation_named(name);
    scope(message_free) ProtobufCMessage *request = NULL;
    struct rng rng;
    Command__Command *command;
    char json[2048];
    va_list args;

    va_start(args, format);
    vsnprintf(json, sizeof json, format, args);
    va_end(args);
    problem_free(steal(w.result->problem));
    request = parse_request(operation, json, &w.result->problem);
    if (w.result->problem)
        return;
    rng_seed(&rng, w.index);
    command = command_build(operation, request, &(struct stamp){.time_ms = w.now_ms, .rng = &rng});
    apply_command(command);
    command_release(command, request);
}

static inline void ck_assert_contains(const char *text, const char *part)
{
    ck_assert_msg(strstr(text, part), "\"%s\" lacks \"%s\"", text, part);
}

static inline void ck_assert_refused_with(const char *part)
{
    ck_assert_msg(w.result->problem, "not refused; expected: %s", part);
    ck_assert_contains(w.result->problem->text, part);
}

static struct caller caller = {.kind = CALLER_OPERATOR};

/* Return the response, or the refusal's text. The request and the result have ' for ", and the
 * latter is valid until the next call. */
static inline const char *read_json(const char *name, const char *json)
{
    static struct buffer text;
    const struct operation *operation = operation_named(name);
    scope(message_free) ProtobufCMessage *request = NULL;
    scope(message_free) ProtobufCMessage *response = message_new(operation->response);
    struct render render = {
        .txn = w.txn, .caller = &caller, .now_ms = w.now_ms, .response = response};

    request = parse_request(operation, json, &render.problem);
    render.request = request;
    if (!render.problem)
        ck_assert_int_ge(operation->render(&render), 0);
    buffer_clear(&text);
    if (render.problem)
        buffer_append_text(&text, render.problem->text);
    else
        json_print(response, &text);
    problem_free(render.problem);
    for (char *quote = (char *)buffer_text(&text); (quote = strchr(quote, '"'));)
        *quote = '\'';
    return buffer_text(&text);
}

static inline void ck_assert_lacks(const char *text, const char *part)
{
    ck_assert_msg(!strstr(text, part), "\"%s\" has \"%s\"", text, part);
}

/* ---- workers */

static inline void join(unsigned number, const char *zone, const char *version, const char *cluster)
{
    Command__RegisterWorker body = COMMAND__REGISTER_WORKER__INIT;
    char name[8], address[16], key[8];

    snprintf(name, sizeof name, "w%u", number);
    snprintf(address, sizeof address, "10.0.0.%u", number);
    snprintf(key, sizeof key, "key%u", number);
    body.id = id_of(number);
    body.cluster = (char *)cluster;
    body.name = name;
    body.zone = (char *)zone;
    body.address = address;
    body.key = key;
    body.version = (char *)version;
    body.cpu = body.memory = 4096;
    body.session = 1;
    APPLY(REGISTER_WORKER, register_worker, &body);
    ck_assert_uint_eq(w.result->seq, number);
}

static inline void rejoin(unsigned number)
{
    join(number, number == W2 ? "b" : "a", version_text, "");
}

static inline void send_report(unsigned worker, Volume__Report *report)
{
    Command__ChangeVolume body = COMMAND__CHANGE_VOLUME__INIT;

    report->worker_id = id_of(worker);
    report->session = 1;
    body.request_case = COMMAND__CHANGE_VOLUME__REQUEST_REPORT;
    body.report = report;
    APPLY(CHANGE_VOLUME, change_volume, &body);
}

static inline void send_inventory(unsigned worker, Volume__Inventory *inventory)
{
    Volume__Report report = VOLUME__REPORT__INIT;

    report.inventory = inventory;
    send_report(worker, &report);
}

/* Report the worker's directories, which must be sorted and separated by spaces. */
static inline void has_directories(unsigned worker, const char *names)
{
    Volume__Directory directories[8], *pointers[8];
    Volume__Inventory inventory = VOLUME__INVENTORY__INIT;
    scope(text_free) char *text = mem_string(names);

    for (char *rest, *name = strtok_r(text, " ", &rest); name; name = strtok_r(NULL, " ", &rest)) {
        size_t at = inventory.n_directories++;

        volume__directory__init(pointers[at] = &directories[at]);
        directories[at].name = name;
    }
    inventory.directories = pointers;
    inventory.index = w.index;
    send_inventory(worker, &inventory);
}

/* Report a step of a job of "data"; it has failed unless `problem` is "". */
static inline void send_result(unsigned worker, uint64_t job_id, Volume__Step step,
                               const char *problem)
{
    Volume__StepResult result = VOLUME__STEP_RESULT__INIT, *results[] = {&result};
    Volume__Report report = VOLUME__REPORT__INIT;

    result.volume = "data";
    result.job_id = job_id;
    result.step = step;
    result.problem = (char *)problem;
    result.port = 7000;
    result.snapshot = "abcd1234";
    result.size_bytes = 4096;
    report.results = results;
    report.n_results = 1;
    send_report(worker, &report);
}

/* ---- the tables */

/* The result is valid until the next call. */
static inline const Volume__Volume *volume_named(const char *name)
{
    static Volume__Volume *volume;

    volume_record_free(steal(volume));
    ck_assert_int_eq(table_volume_by_name(w.txn, 1, name, &volume), 0);
    return volume;
}

static inline const Volume__Volume *data(void)
{
    return volume_named("data");
}

/* Expect the copies of "data" to be as in "w1:present w2:incoming". */
static inline void ck_assert_copies(const char *expected)
{
    static const char *const names[] = {"claimed",  "present",  "missing", "superseded",
                                        "removing", "incoming", "pooled"};
    scope(scan_fini) struct scan scan =
        scan_prefix(w.txn, &volume_copy_table, key_number(data()->seq));
    scope(buffer_fini) struct buffer text = {0};
    const Volume__Copy *copy;

    while (scan_next(&scan, &copy))
        buffer_append_format(&text, "%sw%u:%s", text.len ? " " : "", (unsigned)copy->worker_seq,
                             names[copy->state]);
    ck_assert_str_eq(buffer_text(&text), expected);
}

/* Return the worker's only order, or NULL. The result is valid until the next call. */
static inline const Volume__Order *order_of(unsigned worker)
{
    static Volume__SyncResponse *response;

    message_free((ProtobufCMessage *)response);
    response = (Volume__SyncResponse *)message_new(&volume__sync_response__descriptor);
    ck_assert_int_eq(volume_orders_of_worker(w.txn, worker, response), 0);
    ck_assert_uint_le(response->n_orders, 1);
    return response->n_orders ? response->orders[0] : NULL;
}

/* ---- the leader */

static inline void apply_advance(Volume__Advance *advance)
{
    Command__ChangeVolume body = COMMAND__CHANGE_VOLUME__INIT;

    body.request_case = COMMAND__CHANGE_VOLUME__REQUEST_ADVANCE;
    body.advance = advance;
    APPLY(CHANGE_VOLUME, change_volume, &body);
}

/* Run the controller once, after this time. Returns the number of its commands. */
static inline size_t control_after(uint64_t ms)
{
    struct volume_commands commands = {0};

    w.now_ms += ms;
    ck_assert_int_eq(volume_scan(w.txn, w.now_ms, &commands), 0);
    for (size_t i = 0; i < commands.count; i++) {
        apply_advance((Volume__Advance *)commands.items[i]);
        ck_assert_done();
        message_free(commands.items[i]);
    }
    return commands.count;
}

/* Stop a task as the scheduler and its worker would. */
static inline void end_task(unsigned worker, unsigned task)
{
    stop_task(id_of(task), "locked");
    report(worker, task, STATE__TASK_STATE__TASK_STOPPED, w.now_ms, w.now_ms, "");
}

/* ---- setting up */

#define SHARED(name) "{'name':'" name "','dockerVolumeConfiguration':{'scope':'shared'}}"
#define MOUNT(name)  "{'sourceVolume':'" name "','containerPath':'/" name "'}"

#define SHARING "{'key':'cais:volumes','value':'share'}"

/* Create a service, and run its task with this number on the worker. */
static inline void add_tagged_service(const char *name, const char *volumes, const char *mounts,
                                      const char *tags, unsigned task, unsigned worker)
{
    scope(service_record_free) State__Service *service = NULL;

    call("RegisterTaskDefinition",
         "{'family':'%s','volumes':[%s],'containerDefinitions':[{'name':'main','image':'i',"
         "'memory':256,'mountPoints':[%s]}]}",
         name, volumes, mounts);
    ck_assert_done();
    call("CreateService",
         "{'serviceName':'%s','taskDefinition':'%s','desiredCount':1,'deploymentConfiguration':"
         "{'minimumHealthyPercent':0,'maximumPercent':100},'tags':[%s]}",
         name, name, tags);
    ck_assert_done();
    service = service_of(w.result->seq);
    place_tasks(service->seq, service->primary_deployment_seq, task, 1, worker);
    report(worker, task, STATE__TASK_STATE__TASK_RUNNING, w.now_ms, 0, "");
}

static inline void add_service(const char *name, const char *volumes, const char *mounts,
                               unsigned task, unsigned worker)
{
    add_tagged_service(name, volumes, mounts, "", task, worker);
}

static inline void job_world_open(void)
{
    world_open();
    for (unsigned worker = W1; worker <= W3; worker++)
        rejoin(worker);
    call("secretsmanager.CreateSecret", "{'Name':'restic','SecretString':'hunter2'}");
    ck_assert_done();
    add_service("db", SHARED("data"), MOUNT("data"), 1, W1);
    has_directories(W1, "data");
    ck_assert_copies("w1:present");
}

/* ---- running a job of "data" */

/* Complete the current step. */
static inline void complete_step(void)
{
    const Volume__Job *job = data()->job;

    ck_assert_ptr_nonnull(job);
    w.now_ms += 1000;
    if (job->step == STOP)
        end_task(W1, 1);
    else
        send_result((unsigned)job_actor(job), job->id, job->step, "");
}

static inline void run_until(Volume__Step step)
{
    ck_assert_done();
    for (int i = 0; i < INSTALL && data()->job->step != step; i++)
        complete_step();
    ck_assert_int_eq(data()->job->step, step);
}

static inline void run_to_end(void)
{
    ck_assert_done();
    for (int i = 0; i <= INSTALL && data()->job; i++)
        complete_step();
    ck_assert_ptr_null(data()->job);
    ck_assert_str_eq(data()->last_job->problem, "");
}
