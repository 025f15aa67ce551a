/*
 * Applies RDS's commands and its controller's plans to the tables of apply_world.h.
 */
#pragma once

#include "proto/codec/json.h"
#include "proto/level/version.h"
#include "server/base/text.h"
#include "server/services/rds/api/api.h"
#include "server/services/rds/manager/plan.h"
#include "tests/unit/apply_world.h"

#define DB    "'DBInstanceIdentifier':'db'"
#define GROUP "'DBParameterGroupName':'pg'"
#define NEW                                                                                        \
    "'DBInstanceIdentifier':'new','Engine':'postgres','DBInstanceClass':'db.t3.micro',"            \
    "'MasterUsername':'app','ManageMasterUserPassword':true,'CopyTagsToSnapshot':true"

static struct rng rng;
static struct buffer printed;
static const char *subject; /* The instance whose tasks are run. */

static inline void submit(const ProtobufCMessage *request)
{
    const struct operation internal = {.request = request->descriptor, .kind = OPERATION_CHANGES};
    const struct operation *operation = operation_of_request(request->descriptor);
    Command__Command *command =
        command_build(operation ? operation : &internal, request, &(struct stamp){w.now_ms, &rng});

    apply_command(command);
    command_release(command, request);
}

/* The result is valid until the next call. */
static inline const char *print(const ProtobufCMessage *message)
{
    printed.len = 0;
    json_print(message, &printed);
    return buffer_text(&printed);
}

/* Return a read's response, or an error message, or "". In `members`, ' stands for ". */
static inline const char *call(const char *name, const char *members)
{
    scope(text_free) char *json = mem_format("{%s}", members), *full = mem_format("rds.%s", name);
    const struct operation *operation = operation_named(full) ?: operation_named(name);
    scope(message_free) ProtobufCMessage *request = NULL,
                                         *response = message_new(operation->response);
    scope(problem_free) Command__Problem *problem = NULL;
    struct render render = {w.txn, &w.settings, .response = response};

    for (char *at = json; (at = strchr(at, '\''));)
        *at = '"';
    if (json_parse(operation->request, text_bytes(json), &request, &problem) != 0) {
        buffer_append_text(&printed, problem->text);
        return buffer_text(&printed);
    }
    if (!operation_reads(operation)) {
        submit(request);
        return w.result->problem ? w.result->problem->text : "";
    }
    render.request = request;
    ck_assert_int_eq(operation->render(&render), 0);
    return print(response);
}

static inline void change(const char *name, const char *members)
{
    ck_assert_str_eq(call(name, members), "");
}

static inline void assert_has(const char *text, const char *part)
{
    ck_assert_msg(strstr(text, part), "no %s in %.1500s", part, text);
}

static inline size_t count(enum table table)
{
    size_t found;

    ck_assert_int_eq(txn_count(w.txn, table, &found), 0);
    return found;
}

/* Apply the controller's steps until it waits. Backups are left to end_snapshot(). */
static inline void reconcile(void)
{
    for (bool has_progressed = true; has_progressed;) {
        struct db_plan plan = {w.txn, &w.settings, w.now_ms, .backup_secret = "restic"};

        has_progressed = false;
        ck_assert_int_eq(db_plan_instances(&plan), 0);
        ck_assert_int_eq(db_plan_snapshots(&plan), 0);
        for (size_t i = 0; i < plan.count; i++) {
            if (plan.steps[i].request->descriptor != &operator__backup_volume_request__descriptor) {
                submit(plan.steps[i].request);
                ck_assert_done();
                has_progressed = true;
            }
            message_free(plan.steps[i].request);
            message_free(plan.steps[i].on_refusal);
        }
        free(plan.steps);
    }
}

static inline Database__Instance *read_instance(void)
{
    Database__Instance *instance = NULL;

    ck_assert_int_eq(db_get(w.txn, &db_instances, subject, &instance), 0);
    return instance;
}

#define assert_status(status)                                                                      \
    assert_has(call("DescribeDBInstances", DB), "\"DBInstanceStatus\":\"" status "\"")

static inline void allow_snapshots(void)
{
    change("UpdateSettings", "'set':[{'name':'rds-backups','value':'/backups'}]");
}

static inline void join_worker_with(unsigned number, char *zone, char *attribute_name, char *value)
{
    Command__RegisterWorker worker = COMMAND__REGISTER_WORKER__INIT;
    Ecs__Attribute attribute = ECS__ATTRIBUTE__INIT, *attributes = &attribute;

    attribute.name = attribute_name;
    attribute.value = value;
    worker.id = worker.name = id_of(number);
    worker.cluster = "default";
    worker.zone = zone;
    worker.version = (char *)version_text;
    worker.cpu = worker.memory = 4096;
    worker.session = worker.n_attributes = 1;
    worker.attributes = &attributes;
    APPLY(REGISTER_WORKER, register_worker, &worker);
}

static inline void join_worker(unsigned number, char *zone, char *attribute_name)
{
    join_worker_with(number, zone, attribute_name, NULL);
}

static inline void tear_down(void)
{
    buffer_fini(&printed);
    world_close();
}

static inline void open_cluster(void)
{
    world_open();
    subject = "db";
    rng_seed(&rng, 1);
    create_cluster("default");
}
