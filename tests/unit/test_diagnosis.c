/* Tests for what `cais doctor` concludes from listings and clocks. */
#include "proto/base/mem.h"
#include "server/base/clock.h"
#include "server/cli/doctor/diagnosis.h"
#include "tests/unit/cases.h"

#define VOTER(zone)       "{'name':'m','role':'voter','zone':'" zone "'}"
#define NODE(name, state) "{'worker':'" name "','zone':'" name "','state':'" state "'}"
#define NODES(nodes)      "{'addresses':[{'address':'10.0.0.9','nodes':[" nodes "]}]}"

static const struct {
    void (*diagnose)(struct diagnosis *, const json_t *);
    const char *response;
    const char *expected; /* NULL: no finding. */
} listings[] = {
    {diagnose_managers, "{'managers':[" VOTER("a") "," VOTER("b") "," VOTER("c") "]}", NULL},
    {diagnose_managers, "{'managers':[" VOTER("a") "," VOTER("a") "," VOTER("c") "]}",
     "zone a: without it, 1 of 3 voters"},
    {diagnose_managers, "{'managers':[{'name':'b','differingSettings':['notify']}]}",
     "problem [settings] manager b: its value of notify differs from the cluster's\n"
     "    See `cais settings list`."},
    {diagnose_managers, "{'managers':[{'name':'b','diskFull':true}]}", "b: its disk is full"},
    {diagnose_managers, "{'managers':[{'name':'b','certificateEndsAt':1}]}", "[certificate]"},
    {diagnose_workers,
     "{'workers':[{'name':'b','status':'INACTIVE'},{'name':'b','connected':true}]}", NULL},
    {diagnose_workers, "{'workers':[{'name':'b','connected':true,'impairment':'x\\n\\u001b'}]}",
     "worker b: x??\n"},
    {diagnose_addresses, NODES(NODE("a", "holding") "," NODE("b", "standby")), NULL},
    {diagnose_addresses, NODES(NODE("a", "holding") "," NODE("b", "holding")), "both a and b"},
    {diagnose_addresses, NODES(NODE("a", "holding") "," NODE("b", "unknown")), "zone a: without"},
    {diagnose_addresses, NODES(""), "no node reports"},
    {diagnose_volumes,
     "{'volumes':[{'name':'pg','cluster':'shop','backedUpAt':1,'copies':[{'heldServices':['db']}]}]"
     "}",
     "volume shop/pg: its newest backup is"},
};

static void expect(const struct diagnosis *diagnosis, const char *expected)
{
    scope(text_free) char *text = NULL;
    size_t len;
    FILE *stream = open_memstream(&text, &len);

    diagnosis_print(diagnosis, stream);
    fclose(stream);
    ck_assert_msg(expected ? strstr(text, expected) != NULL : len == 0, "printed: %s", text);
}

TEST(listings_are_judged, .rows = ROWS(listings))
{
    scope(diagnosis_free) struct diagnosis *diagnosis = diagnosis_new();
    scope(text_free) char *text = mem_string(listings[_i].response);
    json_auto_t *response = NULL;

    for (char *quote = text; (quote = strchr(quote, '\''));)
        *quote = '"';
    response = json_loads(text, 0, NULL);
    ck_assert_ptr_nonnull(response);
    listings[_i].diagnose(diagnosis, response);
    expect(diagnosis, listings[_i].expected);
}

TEST(a_delay_is_not_taken_for_a_wrong_clock)
{
    enum { WALL_MS = 100 * NEVER_MS, DELAY_MS = 5000 };
    scope(diagnosis_free) struct diagnosis *diagnosis = diagnosis_new();
    uint64_t sent_ms = clock_steady_ms() - DELAY_MS;

    diagnosis_add_clock(diagnosis, "early", sent_ms, WALL_MS, WALL_MS);
    diagnosis_add_clock(diagnosis, "late", sent_ms, WALL_MS + DELAY_MS, WALL_MS + DELAY_MS);
    diagnosis_compare_clocks(diagnosis);
    expect(diagnosis, NULL);
    diagnosis_add_clock(diagnosis, "wrong", sent_ms, WALL_MS - NEVER_MS, WALL_MS - NEVER_MS);
    diagnosis_compare_clocks(diagnosis);
    expect(diagnosis, "wrong: its clock is at least");
    expect(diagnosis, "behind that of early");
    ck_assert_uint_eq(diagnosis_count(diagnosis, SEVERITY_PROBLEM), 1);
}
