/*
 * Delete every kind of resource in each of its states, and check that it is gone, that the tables
 * keep nothing of it, that its name is free, and that a new resource with that name starts empty.
 * The kinds are listed in deletion.txt.
 */
#pragma once

#include <regex.h>

#include "server/api/state/tables.h"
#include "storage/record.h"
#include "tests/unit/access_world.h"
#include "tests/unit/events_world.h"

/* Appears in all names and values of the resources that are deleted. */
#define MARKER   "doomed"
/* Response members that differ between two identically created resources. */
#define VOLATILE "(time|date|timestamp|modified|edat|statusat|id|ids|arn|arns|revision|publicip)$"

/* Longer than anything that is deleted may be retained. */
#define LATER_MS (40 * 24 * 3600 * UINT64_C(1000))

enum { LINES_MAX = 2000, POLLS_MAX = 1000 };

SCOPED(FILE *, fclose);

/* ---- the cluster, which the including file defines */

/* As send_as(). With `may_lose` the result may be NULL: the response was lost. */
static json_t *cluster_call(const struct operation *operation, json_t *members, bool may_lose);
static void cluster_work(void);        /* Let the leader do some work. */
static void cluster_skip(uint64_t ms); /* Advance the clock, and do all work that becomes due. */
static struct txn *cluster_read(void); /* The caller ends the result. */
static void cluster_reset_worker(bool on);

/* ---- deletion.txt */

struct line {
    char word[16], rest[1000];
    const char *file;
    int number;
};

struct kind {
    const struct line *first, *end; /* The first line is "kind NAME". */
};

static struct line lines[LINES_MAX];
static struct kind kinds[LINES_MAX];
static int kind_count;

#define each_line(it, kind, wanted)                                                                \
    for (const struct line *it = (kind)->first; it < (kind)->end; it++)                            \
        if (strcmp(it->word, wanted) == 0)

static bool has_word(const char *text, const char *word)
{
    scope(text_free) char *all = mem_format(" %s ", text), *one = mem_format(" %s ", word);

    return strstr(all, one) != NULL;
}

static bool has_line(const struct kind *kind, const char *word)
{
    each_line(line, kind, word) return true;
    return false;
}

/* Add the kinds of a file. Borrows `name` for good. */
static void read_kinds(const char *tests_dir, const char *name)
{
    scope(text_free) char *path = mem_format("%s/unit/%s", tests_dir, name);
    scope(fclose) FILE *file = fopen(path, "r");
    struct line *line = lines + (kind_count ? kinds[kind_count - 1].end - lines : 0);
    char text[sizeof line->rest];

    ck_assert_ptr_nonnull(file);
    for (int number = 1; fgets(text, sizeof text, file); number++) {
        if (*text == '#' || sscanf(text, "%15s %999[^\n]", line->word, line->rest) != 2)
            continue;
        ck_assert(line + 1 < lines + LINES_MAX);
        if (strcmp(line->word, "kind") == 0)
            kinds[kind_count++].first = line;
        ck_assert_int_gt(kind_count, 0);
        line->file = name;
        line->number = number;
        kinds[kind_count - 1].end = ++line;
    }
}

/* ---- calls */

static void fail_line(const struct line *line, json_t *response)
{
    scope(text_free) char *text = json_dumps(response, 0);

    ck_abort_msg("%s:%d: %.900s", line->file, line->number, text);
}

static json_t *json_at(const char *text)
{
    scope(text_free) char *json_text = quoted(text);
    json_t *json = json_loads(json_text, JSON_DISABLE_EOF_CHECK | JSON_DECODE_ANY, NULL);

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
                      "%s:%d: there is no member %s", line->file, line->number, name);
        json_object_set(members, name, value);
    }
    return members;
}

/* Return the response, which the caller frees. A deletion whose response is lost is repeated, and
 * may then be refused. */
static json_t *call_line(const struct kind *kind, const struct line *line, bool must_succeed)
{
    scope(text_free) char *name = mem_format("%.*s", (int)strcspn(line->rest, " "), line->rest);
    const struct operation *operation = operation_called(name);
    scope(json_decref) json_t *members = request_of(kind, line, operation);
    json_t *response;
    int status;

    while (!(response = cluster_call(operation, members, has_word("clear delete", line->word))))
        must_succeed = false;
    status = number_at(response, "status");
    if (status >= 500 || (status != 200 && must_succeed))
        fail_line(line, response);
    return response;
}

/* Repeat a call until its response has this value at `path`. */
static void poll_line(const struct kind *kind, const struct line *line, const char *path,
                      const char *value)
{
    scope(json_decref) json_t *expected = json_at(value);

    for (int polls = 0;; polls++) {
        scope(json_decref) json_t *response = call_line(kind, line, true);

        if (json_equal(at(response, path) ?: json_null(), expected))
            return;
        if (polls == POLLS_MAX)
            fail_line(line, response);
        cluster_work();
    }
}

static void run_line(const struct kind *kind, const struct line *line, bool must_succeed)
{
    const char *last = strrchr(line->rest, ' ') ?: "";
    scope(json_decref) json_t *response = NULL;
    char word[32], path[200];

    if (strcmp(line->rest, "later") == 0)
        cluster_skip(LATER_MS);
    else if (has_word("install unplug", line->rest))
        cluster_reset_worker(strcmp(line->rest, "install") == 0);
    else if (sscanf(last, " %199[A-Za-z0-9.]==%31s", path, word) == 2)
        poll_line(kind, line, path, word);
    else
        response = call_line(kind, line, must_succeed);
    if (response && sscanf(last, " %31[a-z_]=%199s", word, path) == 2 &&
        json_object_set(variables, word, at(response, path)) != 0)
        fail_line(line, response);
}

/* Run the first `max_lines` lines that start with `word`. Return the total number of such lines. */
static int run_lines(const struct kind *kind, const char *word, int max_lines, bool must_succeed)
{
    int count = 0;

    each_line(line, kind, word) if (count++ < max_lines) run_line(kind, line, must_succeed);
    return count;
}

static void run_all(const struct kind *kind, const char *word)
{
    run_lines(kind, word, LINES_MAX, true);
}

static void init_kind_variables(void)
{
    init_variables();
    json_object_set_new(variables, "pem", json_string(CERTIFICATE));
    json_object_set_new(variables, "pem_key", json_string(CERTIFICATE_KEY));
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
    size_t len = has_line(kind, "lingers") ? strcspn(gone, "\n") + 1 : strlen(gone) + 1;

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
    scope(txn_abort) struct txn *txn = cluster_read();
    scope(text_free) char *difference = NULL;

    ck_assert_int_eq(tables_check(txn, &difference), 0);
    ck_assert_msg(!difference, "%s", difference);
    for (enum table table = TABLE_LOG + 1; table < TABLE_COUNT; table++)
        ck_assert_int_eq(record_walk(txn, table, &(struct key){0}, 0, count_record, &out[table]),
                         0);
}

/* Journal tables keep their newest entries, even those about deleted resources. Workers list a
 * deleted volume's states for a week, and simulated ones for ever. */
static bool may_stay(const struct kind *kind, const char *table)
{
    each_line(line, kind, "keeps") if (has_word(line->rest, table)) return true;
    return has_word("state_change network_change alarm_event volume_history", table);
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

/* ---- the test of a kind */

/* State 0 is a new resource; state N is the resource after its first N "then" lines. */
static void create_and_delete(const struct kind *kind, int state, int last_state, const char *fresh)
{
    run_all(kind, "create");
    if (fresh)
        expect_seen(kind, state, "a later one is not like the first", fresh);
    run_lines(kind, "then", state, true);
    cluster_work();
    run_lines(kind, "clear", LINES_MAX, state == last_state);
    run_all(kind, "delete");
}

/* Create the resource again before the leader has cleaned up. */
static void recreate(const struct kind *kind, int state, int last_state, const char *fresh)
{
    create_and_delete(kind, state, last_state, fresh);
    run_all(kind, "create");
    expect_seen(kind, state, "its successor is not empty", fresh);
    cluster_skip(0);
    expect_seen(kind, state, "the cleanup has changed its successor", fresh);
    run_lines(kind, "clear", LINES_MAX, false);
    run_all(kind, "delete");
    cluster_skip(LATER_MS);
}

static void try_states(const struct kind *kind, bool is_thorough)
{
    const int last_state = run_lines(kind, "then", 0, true);
    scope(text_free) char *fresh = NULL, *gone = NULL;
    struct record_counts before[TABLE_COUNT] = {0};

    run_all(kind, "create");
    fresh = observe(kind);
    ck_assert_msg(!strstr(fresh, "refused\n"), "%s: %s", kind->first->rest, fresh);
    run_lines(kind, "then", last_state, true);
    run_all(kind, "clear");
    run_all(kind, "delete");
    cluster_skip(LATER_MS);
    /* Count only now, because the first resource of a kind may add shared records. */
    count_records(before);
    gone = observe(kind);
    ck_assert_msg(strcmp(gone, fresh) != 0, "%s is still there", kind->first->rest);
    for (int state = last_state; state >= (is_thorough ? 0 : last_state); state--) {
        create_and_delete(kind, state, last_state, fresh);
        cluster_skip(LATER_MS);
        expect_gone(kind, state, gone);
        expect_no_leftovers(kind, state, before);
        if (is_thorough)
            recreate(kind, state, last_state, fresh);
    }
}

/* The cluster must be new, and have three workers. Unless `is_thorough`, only the last state
 * is tried. */
static inline void try_kind(const struct kind *kind, bool is_thorough)
{
    fprintf(stderr, "kind %s\n", kind->first->rest);
    ck_assert_int_eq(regcomp(&volatile_names, VOLATILE, REG_EXTENDED | REG_ICASE | REG_NOSUB), 0);
    init_kind_variables();
    run_all(&kinds[0], "given");
    run_all(kind, "given");
    try_states(kind, is_thorough);
    json_decref(variables);
    regfree(&volatile_names);
}
