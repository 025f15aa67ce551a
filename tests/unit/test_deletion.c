/*
 * Delete every kind of resource in each of its states, and check that it is gone, that the tables
 * keep nothing of it, that its name is free, and that a new resource with that name starts empty.
 * The kinds are listed in deletion.txt.
 */
#include <regex.h>

#include "proto/level/level.h"
#include "server/api/efs/tables.h"
#include "server/api/state/tables.h"
#include "server/manager/services/notifications/outbox.h"
#include "storage/record.h"
#include "tests/unit/access_world.h"
#include "tests/unit/events_world.h"

/* Appears in all names and values of the resources that are deleted. */
#define MARKER   "doomed"
/* Response members that differ between two identically created resources. */
#define VOLATILE "(time|date|timestamp|modified|edat|id|ids|arn|arns|revision|publicip)$"

enum { KINDS = 88, LINES_MAX = 2000, DAY_MS = 24 * 60 * 60 * 1000 };

SCOPED(FILE *, fclose);

/* ---- deletion.txt */

struct line {
    char word[16], rest[1000];
    int number;
};

struct kind {
    const struct line *first, *end; /* The first line is "kind NAME". */
};

static struct line lines[LINES_MAX];
static struct kind kinds[KINDS];
static int kind_count;

#define each_line(it, kind, wanted)                                                                \
    for (const struct line *it = (kind)->first; it < (kind)->end; it++)                            \
        if (strcmp(it->word, wanted) == 0)

static void read_kinds(void)
{
    scope(fclose) FILE *file = fopen(TESTS_DIR "/unit/deletion.txt", "r");
    struct line *line = lines;
    char text[sizeof line->rest];

    ck_assert_ptr_nonnull(file);
    for (int number = 1; fgets(text, sizeof text, file); number++) {
        if (*text == '#' || sscanf(text, "%15s %999[^\n]", line->word, line->rest) != 2)
            continue;
        ck_assert(line + 1 < lines + LINES_MAX);
        if (strcmp(line->word, "kind") == 0) {
            ck_assert_msg(kind_count < KINDS, "deletion.txt has more kinds: raise KINDS");
            kinds[kind_count++].first = line;
        }
        line->number = number;
        kinds[kind_count - 1].end = ++line;
    }
    ck_assert_int_eq(kind_count, KINDS);
}

/* ---- calls */

static json_t *json_at(const char *text)
{
    scope(text_free) char *json_text = quoted(text);
    json_t *json = json_loads(json_text, JSON_DISABLE_EOF_CHECK, NULL);

    ck_assert_msg(json, "no JSON: %s", json_text);
    return json;
}

/* Build the request: the kind's shared members that the operation has, plus the line's own members,
 * which the operation must have. The caller frees the result. */
static json_t *request_of(const struct kind *kind, const struct line *line,
                          const struct operation *operation)
{
    const char *own = strchr(line->rest, '{'), *name;
    json_t *members = json_object(), *value;
    scope(json_decref) json_t *added = own ? json_at(own) : NULL;

    each_line(shared, kind, "members") json_object_update_new(members, json_at(shared->rest));
    json_object_foreach(added, name, value)
    {
        ck_assert_msg(protobuf_c_message_descriptor_get_field_by_name(operation->request, name),
                      "deletion.txt:%d: there is no member %s", line->number, name);
        json_object_set(members, name, value);
    }
    return members;
}

/* Run a line of the form "OPERATION [{MEMBERS}] [VARIABLE=PATH]". Return the response, which the
 * caller frees. */
static json_t *call_line(const struct kind *kind, const struct line *line, bool must_succeed)
{
    scope(text_free) char *name = mem_format("%.*s", (int)strcspn(line->rest, " "), line->rest);
    const struct operation *operation = operation_called(name);
    scope(json_decref) json_t *members = request_of(kind, line, operation);
    json_t *answer = send_as(&administrator, operation, members);
    scope(text_free) char *text = json_dumps(answer, 0);
    const char *last = strrchr(line->rest, ' ');
    int status = number_at(answer, "status");
    char variable[32], path[200];

    ck_assert_msg(status == 200 || (status < 500 && !must_succeed), "deletion.txt:%d: %.900s",
                  line->number, text);
    if (last && sscanf(last, " %31[a-z_]=%199s", variable, path) == 2) {
        ck_assert_msg(at(answer, path), "deletion.txt:%d: %.900s", line->number, text);
        json_object_set(variables, variable, at(answer, path));
    }
    return answer;
}

/* Run the first `max_lines` lines that start with `word`. Return the total number of such lines. */
static int run_lines(const struct kind *kind, const char *word, int max_lines, bool must_succeed)
{
    int count = 0;

    each_line(line, kind, word) if (count++ < max_lines)
        json_decref(call_line(kind, line, must_succeed));
    return count;
}

static void run_all(const struct kind *kind, const char *word)
{
    run_lines(kind, word, LINES_MAX, true);
}

/* ---- what clients see */

static regex_t volatile_names;

/* Replace the values of volatile members with null. */
static json_t *masked(json_t *json, const char *name)
{
    const char *key;
    json_t *value;
    size_t i;

    json_object_foreach(json, key, value) json_object_set(json, key, masked(value, key));
    json_array_foreach(json, i, value) json_array_set(json, i, masked(value, name));
    if (json_is_object(json) || json_is_array(json))
        return json;
    return regexec(&volatile_names, name, 0, NULL, 0) == 0 ? json_null() : json;
}

/* Return the responses to the kind's reads, one per line. The caller frees the result. */
static char *observe(const struct kind *kind)
{
    scope(buffer_fini) struct buffer all = {0};

    each_line(line, kind, "read")
    {
        scope(json_decref) json_t *answer = call_line(kind, line, false);
        scope(text_free) char *text = json_dumps(masked(answer, ""), JSON_SORT_KEYS);

        buffer_append_text(&all, number_at(answer, "status") == 200 ? text : "refused");
        buffer_append_text(&all, "\n");
    }
    return mem_string(buffer_text(&all));
}

static void expect_seen(const struct kind *kind, int state, const char *what, const char *expected)
{
    scope(text_free) char *seen = observe(kind);

    if (strcmp(seen, expected) != 0)
        fprintf(stderr, "expected:\n%sfound:\n%s", expected, seen);
    ck_assert_msg(strcmp(seen, expected) == 0, "%s, deleted in state %d: %s", kind->first->rest,
                  state, what);
}

/* A resource that remains as INACTIVE shows its last state, so only the first read, a listing, is
 * compared. */
static void expect_gone(const struct kind *kind, int state, const char *gone)
{
    scope(text_free) char *seen = observe(kind);
    size_t len = run_lines(kind, "lingers", 0, true) ? strcspn(gone, "\n") + 1 : strlen(gone) + 1;

    ck_assert_msg(strncmp(seen, gone, len) == 0, "%s, deleted in state %d, is not gone: %.900s",
                  kind->first->rest, state, seen);
}

/* ---- table contents */

struct record_counts {
    size_t records, marked;
};

static int count_record(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct record_counts *record_counts = context;

    (void)txn;
    record_counts->records++;
    record_counts->marked += memmem(key.base, key.len, MARKER, strlen(MARKER)) ||
                             memmem(value.base, value.len, MARKER, strlen(MARKER));
    return 0;
}

static void count_records(struct record_counts out[TABLE_COUNT])
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(text_free) char *difference = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(tables_check(txn, &difference), 0);
    ck_assert_msg(!difference, "%s", difference);
    for (enum table table = TABLE_LOG + 1; table < TABLE_COUNT; table++)
        ck_assert_int_eq(record_walk(txn, table, &(struct key){0}, 0, count_record, &out[table]),
                         0);
}

static bool has_word(const char *text, const char *word)
{
    scope(text_free) char *all = mem_format(" %s ", text), *one = mem_format(" %s ", word);

    return strstr(all, one) != NULL;
}

/* Journal tables keep their newest entries, even those about deleted resources. */
static bool may_stay(const struct kind *kind, const char *table)
{
    each_line(line, kind, "keeps") if (has_word(line->rest, table)) return true;
    return has_word("state_change network_change alarm_event", table);
}

static void expect_no_leftovers(const struct kind *kind, int state,
                                const struct record_counts before[TABLE_COUNT])
{
    scope(buffer_fini) struct buffer left = {0};
    struct record_counts now[TABLE_COUNT] = {0};

    count_records(now);
    for (enum table table = TABLE_LOG + 1; table < TABLE_COUNT; table++)
        if ((now[table].records != before[table].records || now[table].marked > 0) &&
            !may_stay(kind, table_names[table]))
            buffer_append_format(&left, " %s (%zu records, before %zu; %zu with its name)",
                                 table_names[table], now[table].records, before[table].records,
                                 now[table].marked);
    ck_assert_msg(left.len == 0, "%s, deleted in state %d, leaves%s", kind->first->rest, state,
                  buffer_text(&left));
}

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

/* Advance the clock and run the work that becomes due. */
static void advance_time(uint64_t ms)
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
    while (erase_file_system())
        continue;
    command.body_case = COMMAND__COMMAND__BODY_ADVANCE_QUEUES;
    command.advance_queues = &advance;
    world_do(&command);
    command.body_case = COMMAND__COMMAND__BODY_EXPIRE;
    command.expire = &expire;
    world_do(&command);
}

/* ---- tests */

/* State 0 is a new resource; state N is the resource after its first N "then" lines. */
static void create_and_delete(const struct kind *kind, int state, int last_state, const char *fresh)
{
    run_all(kind, "create");
    if (fresh)
        expect_seen(kind, state, "a later one is not like the first", fresh);
    run_lines(kind, "then", state, true);
    leader_work();
    run_lines(kind, "clear", LINES_MAX, state == last_state);
    run_all(kind, "delete");
}

static void try_kind(const struct kind *kind)
{
    const int last_state = run_lines(kind, "then", 0, true);
    scope(text_free) char *fresh = NULL, *gone = NULL;
    struct record_counts before[TABLE_COUNT] = {0};

    run_all(kind, "given");
    run_all(kind, "create");
    fresh = observe(kind);
    ck_assert_msg(!strstr(fresh, "refused\n"), "%s: %s", kind->first->rest, fresh);
    run_lines(kind, "then", last_state, true);
    run_all(kind, "clear");
    run_all(kind, "delete");
    advance_time(40 * (uint64_t)DAY_MS);
    /* Count only now, because the first resource of a kind may add shared records. */
    count_records(before);
    gone = observe(kind);
    ck_assert_msg(strcmp(gone, fresh) != 0, "%s is still there", kind->first->rest);
    for (int state = last_state; state >= 0; state--) {
        create_and_delete(kind, state, last_state, fresh);
        advance_time(40 * (uint64_t)DAY_MS);
        expect_gone(kind, state, gone);
        expect_no_leftovers(kind, state, before);

        /* Recreate the resource before the leader has cleaned up. */
        create_and_delete(kind, state, last_state, fresh);
        run_all(kind, "create");
        expect_seen(kind, state, "its successor is not empty", fresh);
        advance_time(0);
        expect_seen(kind, state, "the cleanup has changed its successor", fresh);
        run_lines(kind, "clear", LINES_MAX, false);
        run_all(kind, "delete");
        advance_time(40 * (uint64_t)DAY_MS);
    }
}

TEST(what_is_deleted_in_any_state_is_gone_and_its_successor_is_empty, .rows = KINDS)
{
    read_kinds();
    if (run_lines(&kinds[_i], "elsewhere", 0, true) > 0)
        return;
    ck_assert_int_eq(regcomp(&volatile_names, VOLATILE, REG_EXTENDED | REG_ICASE | REG_NOSUB), 0);
    open_access_at(levels_known.highest);
    json_object_set_new(variables, "pem", json_string(CERTIFICATE));
    json_object_set_new(variables, "pem_key", json_string(CERTIFICATE_KEY));
    leader_change();
    try_kind(&kinds[_i]);
    regfree(&volatile_names);
    json_decref(variables);
    events_world_close();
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

    read_kinds();
    for (size_t i = 0; i < operation_count(); i++) {
        const char *alone = operation_short_name(operation_at(i));
        scope(text_free) char *name = mem_format("%s:%s", operation_at(i)->api->service, alone);

        if ((strstr(alone, "Delete") == alone || strstr(alone, "Deregister") == alone) &&
            !is_deleted_by_a_kind(name))
            buffer_append_format(&missing, " %s", name);
    }
    ck_assert_msg(missing.len == 0, "deletion.txt lacks%s", buffer_text(&missing));
}
