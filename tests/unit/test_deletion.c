/* Runs deletion.txt through the HTTP server, on one manager's tables. */
#include "server/manager/features/definition_cleanup/unused_definitions.h"
#include "server/services/efs/api/tables.h"
#include "server/services/sns/manager/outbox.h"
#include "tests/unit/deletion_kinds.h"

/* ---- the leader */

/* Remove topic messages that have no pending deliveries. */
static void end_deliveries(void)
{
    struct outbox *outbox = outbox_new();
    Command__EndDeliveries *ends;
    struct txn *txn;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(outbox_refresh(outbox, txn, world.time_ms), 0);
    txn_abort(txn);
    ends = outbox_report(outbox);
    if (leader_submit(ends))
        message_free(&ends->base);
    outbox_free(outbox);
}

/* Report, as the first worker, that a deleted file system is erased. Return false if none is left.
 */
static bool erase_file_system(void)
{
    Command__ChangeVolume change = COMMAND__CHANGE_VOLUME__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;
    Volume__Report report = VOLUME__REPORT__INIT;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(text_free) char *id = NULL;
    const Fs__FileSystem *deleted;
    struct scan scan;
    struct txn *txn;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    scan = scan_prefix(txn, &file_system_table, key_text(EFS_DELETED));
    if (scan_next(&scan, &deleted) && table_worker(txn, 1, &worker) == 0)
        id = mem_string(deleted->id + strlen(EFS_DELETED));
    scan_fini(&scan);
    txn_abort(txn);
    if (!id)
        return false;
    report.worker_id = worker->id;
    report.session = worker->session;
    report.erased_file_system = id;
    change.request_case = COMMAND__CHANGE_VOLUME__REQUEST_REPORT;
    change.report = &report;
    command.body_case = COMMAND__COMMAND__BODY_CHANGE_VOLUME;
    command.change_volume = &change;
    world_do(&command);
    return true;
}

static void remove_definitions(void)
{
    scope(message_free) ProtobufCMessage *body =
        message_new(&command__remove_task_definitions__descriptor);
    Command__Command command = COMMAND__COMMAND__INIT;
    struct txn *txn = cluster_read();

    command.body_case = COMMAND__COMMAND__BODY_REMOVE_TASK_DEFINITIONS;
    command.remove_task_definitions = (void *)body;
    ck_assert_int_eq(unused_definitions_find(txn, world.time_ms, &(struct key){0}, (void *)body),
                     0);
    txn_abort(txn);
    world_do(&command);
}

static bool is_timer_due(void)
{
    scope(txn_abort) struct txn *txn = cluster_read();
    struct state_timer first;

    return state_timer_first(txn, &first) == 0 && first.due_ms <= world.time_ms;
}

/* ---- the cluster */

static void cluster_skip(uint64_t ms)
{
    Command__AdvanceQueues advance = COMMAND__ADVANCE_QUEUES__INIT;
    Command__Expire expire = COMMAND__EXPIRE__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    expire.stopped_before_ms = expire.tokens_before_ms = world.time_ms + ms / 2;
    expire.limit = advance.steps = 500;
    world.time_ms += ms;
    leader_change();
    leader_work();
    end_deliveries();
    remove_definitions();
    while (erase_file_system())
        continue;
    command.body_case = COMMAND__COMMAND__BODY_ADVANCE_QUEUES;
    command.advance_queues = &advance;
    while (is_timer_due())
        world_do(&command);
    command.body_case = COMMAND__COMMAND__BODY_EXPIRE;
    command.expire = &expire;
    world_do(&command);
}

static void cluster_work(void)
{
    leader_work();
}

static json_t *cluster_call(const struct operation *operation, json_t *members, bool may_lose)
{
    (void)may_lose;
    return send_as(&administrator, operation, members);
}

static struct txn *cluster_read(void)
{
    struct txn *txn;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    return txn;
}

static void cluster_reset_worker(bool on)
{
    ck_abort_msg("only a simulated kind can %s a worker", on ? "install" : "unplug");
}

/* ---- tests */

SUITE(.timeout_s = NO_TIMEOUT);

TEST(a_resource_deleted_in_any_state_is_gone_and_its_successor_is_empty)
{
    read_kinds(TESTS_DIR, "deletion.txt");
    cluster_capability = "cais.efs.any";
    for (const struct kind *kind = kinds; kind < kinds + kind_count; kind++) {
        if (!has_line(kind, "create") || has_line(kind, "simulated"))
            continue;
        world_open();
        for (int i = 1; i <= WORLD_WORKERS; i++)
            register_worker(i);
        cluster_skip(0);
        try_kind(kind, true);
        events_world_close();
    }
}

static bool is_deleted_by_a_kind(const char *operation)
{
    for (const struct line *line = lines; *line->word; line++)
        if (has_word("clear delete elsewhere", line->word) && has_word(line->rest, operation))
            return true;
    return false;
}

TEST(each_operation_that_deletes_has_a_kind)
{
    scope(buffer_fini) struct buffer missing = {0};

    read_kinds(TESTS_DIR, "deletion.txt");
    for (size_t i = 0; i < operation_count(); i++) {
        const char *alone = operation_short_name(operation_at(i));
        scope(text_free) char *name = mem_format("%s:%s", operation_at(i)->api->service, alone);

        if ((strstr(alone, "Delete") == alone || strstr(alone, "Deregister") == alone ||
             strcmp(alone, "TerminateInstances") == 0) &&
            !is_deleted_by_a_kind(name))
            buffer_append_format(&missing, " %s", name);
    }
    ck_assert_msg(missing.len == 0, "deletion.txt lacks%s", buffer_text(&missing));
}
