/*
 * A simulated cluster lives for a year. In each round it creates, uses and deletes every kind of
 * deletion.txt and year.txt under new names, and then its clocks jump. After each jump, every table
 * must be within the bound that docs/reference/limits.md states.
 *
 * The environment may set ROUNDS, SEED and TRACE.
 */
#include <ctype.h>
#include <sys/param.h>

#include "server/base/text.h"
#include "tests/unit/sim_kinds.h"

#define HOUR_MS UINT64_C(3600000)
#define DAY_MS  (24 * HOUR_MS)

enum { DAYS = 366, ROUNDS_MAX = DAYS / 3, FIRST_DAYS = 150 /* Longer than any retention. */ };

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names. */
__typeof__(random_bytes) __wrap_random_bytes;

int __wrap_random_bytes(void *out, size_t len)
{
    return fill_from_seed(out, len);
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* For `later`, which within a round only waits for the work of the next hour. */
static void cluster_skip(uint64_t ms)
{
    (void)ms;
    driver_skip(driver, 2 * HOUR_MS);
}

/* ---- the limits page */

/* What a table may have besides the records in use. At most one member is not 0. */
struct bound {
    unsigned days;    /* The records that were added in this time. */
    size_t records;   /* This many, */
    enum table owner; /* for each record of this table, if it is not TABLE_META. */
};

static struct watched {
    char stated[80]; /* Empty if the page lacks the table. */
    struct bound bound;
    size_t records, bytes;
    size_t in_use;                /* Records after the first round and FIRST_DAYS. */
    size_t added[ROUNDS_MAX + 1]; /* By round. */
    size_t half_year_bytes;       /* The most in the first half of the year. */
} tables[TABLE_COUNT];

#define each_table(it) for (enum table it = 0; it < TABLE_COUNT; it++)

static enum table table_called(const char *name)
{
    each_table(table) if (strcmp(table_names[table], name) == 0) return table;
    ck_abort_msg("limits.md names the table %s, which does not exist", name);
}

/* Parse "nothing", "30 days", "5,000" or "100 per `service`". */
static struct bound bound_of(const char *text)
{
    struct bound bound = {0};
    const char *rest = text;
    size_t number = 0;
    char owner[40];

    for (; isdigit((unsigned char)*rest) || *rest == ','; rest++)
        number = *rest == ',' ? number : 10 * number + (size_t)(*rest - '0');
    if (has_word("day days", rest + (*rest == ' ')))
        bound.days = (unsigned)number;
    else
        bound.records = number;
    if (sscanf(rest, " per `%39[a-z_]`", owner) == 1)
        bound.owner = table_called(owner);
    ck_assert_msg(bound.days || bound.owner || (number && !*rest) || strcmp(text, "nothing") == 0,
                  "limits.md: \"%s\" is not a bound", text);
    return bound;
}

static void read_bounds(void)
{
    scope(fclose) FILE *page = fopen(TESTS_DIR "/../docs/reference/limits.md", "r");
    char line[2000], names[sizeof line], stated[sizeof tables->stated];
    bool is_in_section = false;

    ck_assert_ptr_nonnull(page);
    while (fgets(line, sizeof line, page)) {
        if (*line == '#')
            is_in_section = strcmp(line, "## What the managers keep\n") == 0;
        if (!is_in_section || sscanf(line, "| `%1999[^|]| %79[^|]", names, stated) != 2)
            continue;
        stated[strlen(stated) - 1] = '\0';
        for (char *next, *name = strtok_r(names, "`, ", &next); name;
             name = strtok_r(NULL, "`, ", &next)) {
            strcpy(tables[table_called(name)].stated, stated);
            tables[table_called(name)].bound = bound_of(stated);
        }
    }
    each_table(table)
        ck_assert_msg(*tables[table].stated,
                      "docs/reference/limits.md has no bound for the table %s", table_names[table]);
}

/* ---- the tables */

static unsigned round_count, round_number;

static unsigned day_of(unsigned round)
{
    return round * DAYS / round_count;
}

/* A record that is added and deleted between two of these calls is not counted. */
static void count_added(struct txn *txn)
{
    each_table(table)
    {
        struct watched *watched = &tables[table];
        const size_t before = watched->records;

        ck_assert_int_eq(txn_count(txn, table, &watched->records), 0);
        if (watched->records > before)
            watched->added[round_number] += watched->records - before;
    }
}

static int add_bytes(void *total, struct txn *txn, struct bytes key, struct bytes value)
{
    (void)txn;
    *(size_t *)total += key.len + value.len;
    return WALK_CONTINUE;
}

static void measure(void)
{
    scope(txn_abort) struct txn *txn = cluster_read();
    scope(text_free) char *difference = NULL;

    ck_assert_int_eq(tables_check(txn, &difference), 0);
    ck_assert_msg(!difference, "%s", difference);
    count_added(txn);
    each_table(table)
    {
        tables[table].bytes = 0;
        ck_assert_int_eq(
            record_walk(txn, table, &(struct key){0}, 0, add_bytes, &tables[table].bytes), 0);
    }
}

/* Round N starts on day_of(N - 1), and is checked on day_of(N). */
static size_t records_max(const struct watched *watched)
{
    const struct bound *bound = &watched->bound;
    size_t max = watched->in_use + bound->records;

    if (bound->owner)
        return bound->records * tables[bound->owner].records;
    for (unsigned round = 1; round <= round_number; round++)
        if (day_of(round - 1) + bound->days >= day_of(round_number))
            max += watched->added[round];
    return max;
}

/* Lists within records must be bounded too. With weekly rounds, year.txt fills them in half a year.
 * A table whose bound is a number of records may take longer to reach it. */
static bool records_swell(const struct watched *watched)
{
    return round_count >= 52 && watched->bound.records == 0 &&
           watched->bytes > watched->half_year_bytes + watched->half_year_bytes / 20 + 16;
}

static void expect_bounded(void)
{
    scope(buffer_fini) struct buffer report = {0};

    each_table(table)
    {
        struct watched *watched = &tables[table];

        if (2 * round_number <= round_count)
            watched->half_year_bytes = MAX(watched->half_year_bytes, watched->bytes);
        if (watched->records > records_max(watched))
            buffer_append_format(&report, "\n%s has %zu records, and \"%s\" allows %zu",
                                 table_names[table], watched->records, watched->stated,
                                 records_max(watched));
        else if (records_swell(watched))
            buffer_append_format(&report, "\n%s has %zu bytes, and had at most %zu by mid-year",
                                 table_names[table], watched->bytes, watched->half_year_bytes);
    }
    ck_assert_msg(report.len == 0, "on day %u:%.3000s", day_of(round_number), buffer_text(&report));
}

static bool is_exempt(enum table table)
{
    for (int i = 0; i < kind_count; i++)
        each_line(line, &kinds[i],
                  "idle") if (has_word(line->rest, table_names[table])) return true;
    return false;
}

/* Print the tables that have records, and check that no bound held only for lack of work. */
static void expect_used(void)
{
    scope(buffer_fini) struct buffer unused = {0};

    fprintf(stderr, "%-22s %8s %8s %8s %16s\n", "table", "added", "records", "bytes",
            "by mid-year");
    each_table(table)
    {
        const struct watched *watched = &tables[table];
        size_t added = 0;

        for (unsigned round = 1; round <= round_count; round++)
            added += watched->added[round];
        if (watched->records > 0)
            fprintf(stderr, "%-22s %8zu %8zu %8zu %16zu\n", table_names[table], added,
                    watched->records, watched->bytes, watched->half_year_bytes);
        if (added + watched->records == 0 && !is_exempt(table))
            buffer_append_format(&unused, " %s", table_names[table]);
    }
    ck_assert_msg(unused.len == 0, "year.txt needs a kind that uses%s", buffer_text(&unused));
}

/* ---- rounds */

static struct line originals[LINES_MAX];
static json_t *variables_of[LINES_MAX]; /* By kind. */

/* Append the round's number to each MARKER, and put it in the place of each ROUND. */
static void rename_for_round(void)
{
    for (size_t i = 0; *lines[i].word; i++) {
        scope(buffer_fini) struct buffer text = {0};

        for (const char *at = originals[i].rest; *at;) {
            const bool is_marker = text_starts_with(at, MARKER);

            if (is_marker || text_starts_with(at, "ROUND")) {
                buffer_append_format(&text, "%s%05u", is_marker ? MARKER : "", round_number);
                at += strlen(is_marker ? MARKER : "ROUND");
            } else {
                buffer_append(&text, at++, 1);
            }
        }
        ck_assert_uint_lt(text.len, sizeof lines[i].rest);
        strcpy(lines[i].rest, buffer_text(&text));
    }
}

static void run_round(void)
{
    rename_for_round();
    for (int i = 0; i < kind_count; i++) {
        const struct kind *kind = &kinds[i];

        if (has_line(kind, "alone"))
            continue;
        if (round_number == 0) {
            init_kind_variables();
            variables_of[i] = variables;
            run_all(kind, "given");
        }
        variables = variables_of[i];
        run_all(kind, "create");
        run_all(kind, "then");
        run_all(kind, "clear");
        run_all(kind, "delete");
    }
}

/* The second jump is for what the controllers start when they wake up, such as overdue backups. */
static void jump(unsigned days)
{
    driver_skip(driver, days * DAY_MS - 2 * HOUR_MS);
    driver_skip(driver, 2 * HOUR_MS);
    measure();
}

SUITE(.prepare = prepare, .timeout_s = NO_TIMEOUT);

TEST(each_table_stays_within_its_bound_for_a_year)
{
    round_count = (unsigned)strtoul(getenv("ROUNDS") ?: "1", NULL, 10);
    ck_assert(round_count >= 1 && round_count <= ROUNDS_MAX);
    read_bounds();
    read_kinds(TESTS_DIR, "deletion.txt");
    read_kinds(TESTS_DIR, "year.txt");
    memcpy(originals, lines, sizeof lines);
    rng_seed(&secrets, strtoull(getenv("SEED") ?: "1", NULL, 10));
    driver = driver_new(rng_next(&secrets), scratch_path("cluster"), true,
                        getenv("TRACE") ? stderr : NULL);
    driver_observe(driver, count_added);
    run_round(); /* It adds what stays: the given resources, and records that a kind shares. */
    jump(FIRST_DAYS);
    each_table(table) tables[table].in_use = tables[table].records;
    for (round_number = 1; round_number <= round_count; round_number++) {
        run_round();
        jump(day_of(round_number) - day_of(round_number - 1));
        expect_bounded();
    }
    round_number = round_count;
    expect_used();
    driver_free(driver);
    for (int i = 0; i < kind_count; i++)
        json_decref(variables_of[i]);
}
