#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "tests/sim/fact.h"
#include "tests/sim/idmap.h"
#include "tests/unit/cases.h"

/* Set every numeric field of a fact to a different value. */
static void fill(struct fact *fact, enum fact_kind kind)
{
    uint64_t words[sizeof *fact / sizeof(uint64_t)];

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        words[i] = UINT64_MAX - i * UINT64_C(0x0123456789abcde);
    memcpy(fact, words, sizeof *fact);
    fact->kind = kind;
    fact->node = 7;
    if (kind == FACT_DAMAGE || kind == FACT_FAULT || kind == FACT_FAULT_ENDED)
        fact->note.text = "two words, 100% = all";
    else if (kind == FACT_WORKER)
        fact->worker.zone = "a b";
    else if (kind == FACT_SERVICE)
        fact->service.name = "";
    else if (kind == FACT_TASK)
        fact->task.token = "t\n";
    else if (kind == FACT_CALL)
        fact->call.object = fact->call.token = "x=y";
    else if (kind == FACT_START)
        fact->run.member = "db-0";
    else if (kind == FACT_DIRECTORY || kind == FACT_CLAIMED || kind == FACT_DISCARDED)
        fact->volume.name = "data.db-0";
    else if (kind == FACT_WORK_DUE || kind == FACT_WORK_STEP || kind == FACT_WORK_DONE)
        fact->work.name = "image 3";
}

TEST(a_fact_is_read_back_as_it_was_printed, .rows = FACT_KINDS)
{
    struct fact fact, again;
    char *line, *printed;

    fill(&fact, (enum fact_kind)_i);
    printed = fact_print(&fact);
    line = mem_string(printed);
    ck_assert_msg(fact_parse(line, &again), "%s", printed);
    ck_assert_int_eq(again.kind, fact.kind);
    ck_assert_uint_eq(again.at_us, fact.at_us);
    free(printed);
    printed = fact_print(&again);
    free(line);
    line = fact_print(&fact);
    ck_assert_str_eq(line, printed);
    free(line);
    free(printed);
}

TEST(a_line_is_readable)
{
    struct fact fact = {.at_us = 12345, .kind = FACT_DAMAGE, .node = 3};
    char *line;

    fact.note.text = "a b";
    line = fact_print(&fact);
    ck_assert_str_eq(line, "12345 DAMAGE 3 text=a%20b");
    free(line);
}

static const char *const invalid_lines[] = {
    "",
    "12",
    "12 UP",
    "x UP 1",
    "12 WHAT 1",
    "12 UP -1",
    "12 UP 99999999999",
    "12 UP 1 index",
    "12 UP 1 index=",
    "12 UP 1 index=x",
    "12 UP 1 index=99999999999999999999",
    "12 UP 1 other=1",
    "12 START 1 id=12",
    "12 START 1 id=0000000000000000000000000000000g",
    "12 DAMAGE 1 text=%",
    "12 DAMAGE 1 text=%2",
    "12 DAMAGE 1 text=%00",
};

TEST(a_malformed_fact_line_is_refused, .rows = ROWS(invalid_lines))
{
    struct fact fact = {.at_us = 99};
    char *line = mem_string(invalid_lines[_i]);

    ck_assert_msg(!fact_parse(line, &fact), "%s", invalid_lines[_i]);
    ck_assert_uint_eq(fact.at_us, 99);
    free(line);
}

TEST(records_stay_where_they_are)
{
    struct idmap map = {.size = sizeof(uint64_t)};
    uint64_t *first = idmap_find_or_add(&map, id_of_number(0));

    *first = 1;
    for (uint64_t i = 1; i < 1000; i++)
        *(uint64_t *)idmap_find_or_add(&map, id_of_number(i)) = i + 1;
    ck_assert_ptr_eq(idmap_find(&map, id_of_number(0)), first);
    for (uint64_t i = 0; i < 1000; i++) {
        struct fact_id id;

        ck_assert_uint_eq(*(uint64_t *)idmap_find(&map, id_of_number(i)), i + 1);
        ck_assert_uint_eq(*(uint64_t *)idmap_at(&map, i, &id), i + 1);
        ck_assert_uint_eq(id.low, i);
    }
    ck_assert_ptr_null(idmap_find(&map, id_of_number(1000)));
    ck_assert(!fact_id_same(id_of_text("ab"), id_of_text("ba")));
    ck_assert(!fact_id_same(id_combine(id_of_number(1), id_of_number(2)),
                            id_combine(id_of_number(2), id_of_number(1))));
    idmap_fini(&map);
}
