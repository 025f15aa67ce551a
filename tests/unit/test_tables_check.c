/* Test that tables_check() detects inconsistencies, including any lost record or key. */
#include <errno.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/ec2/map/map.h"
#include "server/api/elbv2/tables.h"
#include "server/api/iam/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/tables.h"
#include "server/api/secretsmanager/tables.h"
#include "server/api/state/tables_write.h"
#include "server/api/volumes/tables.h"
#include "server/base/text.h"
#include "server/services/codedeploy/api/tables.h"
#include "server/services/ecr/api/tables.h"
#include "server/services/events/api/tables.h"
#include "server/services/sns/api/tables.h"
#include "storage/key.h"
#include "tests/unit/apply_world.h"

/* Put a record in every table. */
static void populate(void)
{
    State__Service *service;
    uint64_t worker, seq;

    worker = register_worker(1, "", 1024, 1024, 1);
    register_definition("web", 128, 128, 0);
    seq = create_service("web", "web", 2, 1);
    service = service_of(seq);
    place_tasks(seq, service->primary_deployment_seq, 1, 2, worker);
    report(worker, 1, STATE__TASK_STATE__TASK_STOPPED, 0, 0, "");
    state__service__free_unpacked(service, NULL);
}

/* Return the difference that tables_check() reports, or NULL. The caller frees the result. */
static char *verdict(void)
{
    char *text = NULL;

    ck_assert_int_eq(tables_check(w.txn, &text), 0);
    return text;
}

static void del_first(enum table table)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;

    ck_assert_int_eq(cursor_open(w.txn, table, &cursor), 0);
    ck_assert_int_eq(cursor_seek(cursor, (struct bytes){"", 0}, &key, &value), 0);
    ck_assert_int_eq(cursor_del(cursor), 0);
}

TEST(a_lost_key_is_found_in_every_table)
{
    static const enum table tables[] = {
        TABLE_CLUSTER,
        TABLE_CLUSTER_NAME,
        TABLE_CLUSTER_COUNT,
        TABLE_FAMILY,
        TABLE_SERVICE,
        TABLE_SERVICE_NAME,
        TABLE_DEPLOYMENT,
        TABLE_SERVICE_OF_CLUSTER,
        TABLE_SERVICE_EVENT,
        TABLE_TASK,
        TABLE_TASK_STATUS,
        TABLE_TASK_ID,
        TABLE_TASK_OF_CLUSTER,
        TABLE_TASK_OF_SERVICE,
        TABLE_TASK_OF_WORKER,
        TABLE_TASK_STOPPED,
        TABLE_WORKER,
        TABLE_WORKER_ID,
        TABLE_WORKER_OF_CLUSTER,
        TABLE_WORKER_USAGE,
    };

    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        char *text;

        txn_abort(w.txn);
        ck_assert_int_eq(env_write(w.env, &w.txn), 0);
        populate();
        ck_assert_ptr_null(verdict());
        del_first(tables[i]);
        text = verdict();
        ck_assert_msg(text != NULL, "%s", table_names[tables[i]]);
        free(text);
    }
}

TEST(a_key_too_many_is_found_in_every_index)
{
    static const enum table tables[] = {
        TABLE_CLUSTER_NAME,    TABLE_CLUSTER_COUNT,   TABLE_FAMILY,
        TABLE_SERVICE_NAME,    TABLE_DEPLOYMENT,      TABLE_SERVICE_OF_CLUSTER,
        TABLE_SERVICE_EVENT,   TABLE_TASK_STATUS,     TABLE_TASK_ID,
        TABLE_TASK_OF_CLUSTER, TABLE_TASK_OF_SERVICE, TABLE_TASK_OF_WORKER,
        TABLE_TASK_STOPPED,    TABLE_WORKER_ID,       TABLE_WORKER_OF_CLUSTER,
        TABLE_WORKER_USAGE,    TABLE_TOKEN,
    };

    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        struct bytes key = {"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff", 16};
        char *text;

        txn_abort(w.txn);
        ck_assert_int_eq(env_write(w.env, &w.txn), 0);
        populate();
        ck_assert_int_eq(txn_put(w.txn, tables[i], key, (struct bytes){"", 0}), 0);
        text = verdict();
        ck_assert_msg(text != NULL, "%s", table_names[tables[i]]);
        free(text);
    }
}

#define RESERVED "\x08\x80\x01\x10\x80\x01\x28\x01" /* The CPU and memory of the pending task. */

/* Corrupt each kind of record whose counts are derived from other records. */
TEST(a_wrong_count_is_found_and_named)
{
    static const struct {
        enum table table;
        const char *record; /* Packed. */
        const char *message;
    } cases[] = {
        {TABLE_CLUSTER_COUNT, "\x08\x09",
         "cluster 1: 9 running, 0 pending, 0 services, 0 workers; expected 0, 1, 1, 1"},
        {TABLE_WORKER_USAGE, "\x08\x09", "worker 1: 0 running, 0 pending; expected 0, 1"},
        {TABLE_CLUSTER_COUNT, "\x10\x01\x18\x01\x20\x01\x28\x09",
         "cluster 1: 9 Fargate workers; expected 0"},
        {TABLE_WORKER_USAGE, "\x28\x01", "worker 1: cpu 0, memory 0 reserved; expected 128, 128"},
        {TABLE_WORKER_USAGE, RESERVED "\x1a\x02\x08\x50",
         "worker 1: reserved ports do not match its tasks"},
        {TABLE_WORKER_USAGE, RESERVED "\x42\x05\x0a\x01g\x10\x01",
         "worker 1: reserved resources do not match its tasks"},
        {TABLE_WORKER_USAGE, RESERVED, "worker 1: would not be notified of a change"},
    };

    populate();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct key key;
        struct bytes was;
        void *saved;
        char *text;

        key_seq(&key, 1);
        ck_assert_int_eq(txn_get(w.txn, cases[i].table, key_bytes(&key), &was), 0);
        saved = mem_copy(was.base, was.len);
        ck_assert_int_eq(
            txn_put(w.txn, cases[i].table, key_bytes(&key), text_bytes(cases[i].record)), 0);
        text = verdict();
        ck_assert_str_eq(text, cases[i].message);
        free(text);
        ck_assert_int_eq(
            txn_put(w.txn, cases[i].table, key_bytes(&key), (struct bytes){saved, was.len}), 0);
        free(saved);
        ck_assert_ptr_null(verdict());
    }
}

TEST(a_task_with_flags_of_no_phase_is_found)
{
    State__TaskStatus *status, damaged;
    State__Task *task;
    char *text;

    populate();
    ck_assert_int_eq(table_task(w.txn, task_seq(2), &task), 0);
    ck_assert_int_eq(table_task_status(w.txn, task->seq, &status), 0);
    damaged = *status;
    damaged.drain_until_ms = w.now_ms;
    ck_assert_int_eq(table_put_task_status(w.txn, task, status, &damaged), 0);
    text = verdict();
    ck_assert_ptr_nonnull(text);
    ck_assert_ptr_nonnull(strstr(text, "its state and flags do not fit the phase STARTING"));
    free(text);
    state__task_status__free_unpacked(status, NULL);
    state__task__free_unpacked(task, NULL);
}

#define SECRET(version) "{'name':'s','lastNumber':1,'versions':[" version "]}"
#define CURRENT(number) "{'number':" #number ",'stages':['AWSCURRENT']}"

static const struct {
    const struct record_table *table;
    const char *json, *difference;
} strays[] = {
    {&namespace_table, "{'name':'n'}", "namespace n: name index does not point to it"},
    {&registry_table, "{'name':'r'}", "registry r: name index does not point to it"},
    {&code_deployment_table, "{'id':'d'}", "d: its service deployment does not refer back"},
    {&deployment_group_table, "{}", "a deployment group has no application"},
    {&repository_image_table, "{}", "an image has no repository"},
    {&map_name_table, "{}", "9: its service is gone"},
    {&target_group_table, "{'spec':{'Name':'g'},'serviceSeqs':[1]}", "does not refer back to it"},
    {&target_group_table, "{'spec':{'Name':'g'}}", "g: its name points to another record"},
    {&event_rule_table, "{}", "stored under the wrong name"},
    {&schedule_table, "{}", "it has no group"},
    {&bus_event_table, "{}", "event 0 of the bus is out of sequence"},
    {&target_backlog_table, "{'count':2}", "0 events are queued for a target, but 2 are counted"},
    {&managed_policy_table, "{'name':'p'}", "policy p: its default version is missing"},
    {&secret_table, SECRET("{'number':1}"), "secret s: no version is current"},
    {&secret_table, SECRET(CURRENT(1)), "secret s: version 1 has no value"},
    {&secret_table, SECRET(CURRENT(2)), "secret s: its versions are out of order"},
    {&subscription_table, "{'id':'s','topic':'t'}", "subscription s: there is no topic t"},
    {&topic_message_table, "{}", "1 messages are pending, but 0 are counted"},
    {&volume_table, "{}", "volume 0: it has no cluster or no name"},
    {&volume_copy_table, "{}", "a copy refers to nothing"},
};

TEST(a_record_that_others_contradict_is_named)
{
    populate();
    for (int i = 0; i < ROWS(strays); i++) {
        const struct record_table *table = strays[i].table;
        scope(text_free) char *json = mem_string(strays[i].json), *text = NULL;
        scope(message_free) ProtobufCMessage *record = NULL;
        Command__Problem *problem;

        for (char *quote = json; (quote = strchr(quote, '\''));)
            *quote = '"';
        ck_assert_msg(json_parse(table->type, text_bytes(json), &record, &problem) == 0, "%s",
                      json);
        ck_assert_int_eq(table_put_at(w.txn, table, key_number(9), record), 0);
        text = verdict();
        ck_assert_msg(text && strstr(text, strays[i].difference), "%s: %s", json, text);
        ck_assert_int_eq(table_del_at(w.txn, table, key_number(9)), 0);
    }
}

/* `cais storage check` and a restore must report such a state, if they notice it, and not crash. */
TEST(an_empty_record_under_any_key_ends_in_a_result)
{
    populate();
    for (size_t table = 0; table < TABLE_COUNT; table++)
        for (size_t len = 1; len <= 16; len *= 2) {
            const struct bytes key = {"~~~~~~~~~~~~~~~~", len};
            scope(text_free) char *text = NULL;
            int r;

            ck_assert_int_eq(txn_put(w.txn, table, key, text_bytes("")), 0);
            r = tables_check(w.txn, &text);
            ck_assert_msg(r == 0 || r == -EUCLEAN, "%s: %d", table_names[table], r);
            ck_assert_int_eq(txn_del(w.txn, table, key), 0);
        }
}

TEST(a_token_under_another_id_is_found)
{
    State__JoinToken token = STATE__JOIN_TOKEN__INIT;
    struct key key = {0};
    struct bytes record;
    char *text;

    token.id = 7;
    token.secret_digest = (ProtobufCBinaryData){1, (uint8_t *)"x"};
    ck_assert_int_eq(table_put(w.txn, &join_token_table, &token), 0);
    ck_assert_ptr_null(verdict());
    key_add_u32(&key, 7);
    ck_assert_int_eq(txn_get(w.txn, TABLE_JOIN_TOKEN, key_bytes(&key), &record), 0);
    key.len = 0;
    key_add_u32(&key, 8);
    ck_assert_int_eq(txn_put(w.txn, TABLE_JOIN_TOKEN, key_bytes(&key), record), 0);
    text = verdict();
    ck_assert_str_eq(text, "join_token: a record is stored under the wrong id");
    free(text);
}

TEST(a_record_that_cannot_be_read_is_a_failure_not_a_difference)
{
    State__Cluster *cluster = NULL;
    struct key key;
    char *text = NULL;

    populate();
    key_seq(&key, 1);
    ck_assert_int_eq(txn_put(w.txn, TABLE_CLUSTER, key_bytes(&key), (struct bytes){"\xff", 1}), 0);
    ck_assert_int_eq(table_cluster(w.txn, 1, &cluster), -EUCLEAN);
    ck_assert_ptr_null(cluster);
    ck_assert_int_eq(tables_check(w.txn, &text), -EUCLEAN);
}

SUITE(.set_up = world_open, .tear_down = world_close);
