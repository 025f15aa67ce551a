/* Tests for what `cais doctor` concludes from listings and clocks. */
#include "server/base/mem.h"
#include "server/cli/doctor/checklist.h"
#include "server/cli/doctor/diagnosis.h"
#include "server/cli/reply.h"
#include "server/system/clock.h"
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
    {diagnose_workers, "{'workers':[{'name':'b'},{'name':'c'},{'name':'d\\u001b'}]}",
     "worker b, worker c and worker d? do not answer.\n"},
    {diagnose_missing_managers,
     "{'inspections':[{'subject':'manager a','startedMs':1},{'subject':'manager b'}]}",
     "manager b does not answer.\n"},
    {diagnose_addresses, NODES(NODE("a", "holding") "," NODE("b", "standby")), NULL},
    {diagnose_addresses, NODES(NODE("a", "holding") "," NODE("b", "holding")), "both a and b"},
    {diagnose_addresses, NODES(NODE("a", "holding") "," NODE("b", "unknown")), "zone a: without"},
    {diagnose_addresses, NODES(""), "no node reports"},
    {diagnose_volumes,
     "{'volumes':[{'name':'pg','cluster':'shop','backedUpAt':1,'copies':[{'heldServices':['db']}]}]"
     "}",
     "volume shop/pg: its newest backup is"},
};

/* The caller frees the result. */
static char *printed(const struct diagnosis *diagnosis)
{
    char *text = NULL;
    size_t len;
    FILE *stream = open_memstream(&text, &len);

    diagnosis_print(diagnosis, stream);
    fclose(stream);
    return text;
}

static void expect(const struct diagnosis *diagnosis, const char *expected)
{
    scope(text_free) char *text = printed(diagnosis);

    ck_assert_msg(expected ? strstr(text, expected) != NULL : !*text, "printed: %s", text);
}

/* In `quoted`, ' stands for ". The caller frees the result. */
static json_t *parse(const char *quoted)
{
    scope(text_free) char *text = mem_string(quoted);
    json_t *response;

    for (char *quote = text; (quote = strchr(quote, '\''));)
        *quote = '"';
    response = json_loads(text, 0, NULL);
    ck_assert_ptr_nonnull(response);
    return response;
}

static void judge(struct diagnosis *diagnosis, void (*diagnose)(struct diagnosis *, const json_t *),
                  const char *quoted)
{
    json_auto_t *response = parse(quoted);

    diagnose(diagnosis, response);
}

TEST(listings_are_judged, .rows = ROWS(listings))
{
    scope(diagnosis_free) struct diagnosis *diagnosis = diagnosis_new();

    judge(diagnosis, listings[_i].diagnose, listings[_i].response);
    expect(diagnosis, listings[_i].expected);
}

#define FINDING(severity, check, subject, more)                                                    \
    "{'severity':'" severity "','check':'" check "','subject':'" subject                           \
    "','text':'x','fix':'" check "'" more "}"

TEST(a_dead_machine_comes_first_and_its_consequences_below_it)
{
    static const char *const in_order[] = {
        "b does not answer.\n",
        "\nConsequences:\nproblem [manager] manager b: it does not respond",
        "\nproblem [worker] worker b: it is not connected",
        "\nproblem [service] service db: x",
        "\nproblem [placement] service big: x",
        "\nproblem [placement] service db: a task waits",
        "\nproblem [port] manager b: x",
        "\nunchecked [mtu] address fd00::2: x",
        "\nOther findings:\nproblem [port] manager c: x",
        "\nproblem [service] service broken: x",
        "\nIf a zone is lost as well:\nrisk [zone-loss] zone a: without it, 1 of 3",
        "replaced\nrisk [zone-loss] zone c: without it, 1 of 3",
    };
    static const char *const found[] = {
        FINDING("problem", "port", "manager b", ""),
        FINDING("problem", "port", "manager c", ""),
        FINDING("unchecked", "mtu", "address fd00::2", ""),
        FINDING("problem", "service", "service broken", ""),
        FINDING("problem", "service", "service db", ""),
        FINDING("problem", "placement", "service big", ",'followsLoss':true"),
    };
    scope(diagnosis_free) struct diagnosis *diagnosis = diagnosis_new();
    scope(text_free) char *text = NULL;
    json_auto_t *findings = NULL;
    const char *at;

    for (size_t i = 0; i < sizeof found / sizeof *found; i++) {
        scope(text_free) char *inspection = mem_format("{'findings':[%s]}", found[i]);

        judge(diagnosis, diagnosis_merge, inspection);
    }
    judge(diagnosis, diagnose_managers,
          "{'managers':[" VOTER("a") "," VOTER("c") ",{'name':'b','role':'voter','zone':'b','"
                                                    "address':'[fd00::2]:4512','silentMs':9000}]}");
    judge(diagnosis, diagnose_workers, "{'workers':[{'name':'b'}]}");
    judge(diagnosis, diagnose_waits,
          "{'waits':[{'cluster':'default','service':'db','reason':'worker_lost'}]}");
    at = text = printed(diagnosis);
    ck_assert_ptr_eq(strstr(text, in_order[0]), text);
    for (size_t i = 1; i < sizeof in_order / sizeof *in_order; i++)
        ck_assert_msg((at = strstr(at, in_order[i])), "no \"%s\" in order in: %s", in_order[i],
                      text);
    findings = diagnosis_findings(diagnosis);
    ck_assert_uint_eq(json_array_size(findings), 11); /* The cause is no further finding. */
    ck_assert_str_eq(reply_text(json_array_get(findings, 0), "check"), "port");
}

TEST(a_delay_is_not_diagnosed_as_a_wrong_clock)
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

/* ---- the checklist */

#define INSPECTED(subject, production)  "{'subject':'" subject "','production':{" production "}}"
#define FOUND(severity, check, subject) "'findings':[" FINDING(severity, check, subject, "") "]"

#define MANAGER INSPECTED("manager a", "")
#define WORKER  INSPECTED("worker a", "")
#define STATE   INSPECTED("cluster", "'serviceCount':1,'databaseCount':1")
#define LISTED  "{'name':'a'}"
#define OF_ALL(state)                                                                              \
    "machines=" state " network=" state " clocks=" state " versions=" state " zones=" state        \
    " services=" state " "

static const struct {
    const char *why;
    const char *manager, *worker, *state; /* Inspections. */
    const char *listed;                   /* The workers; NULL if there is no leader. */
    const char *expected;                 /* The items that are neither ok nor manual. */
} checklists[] = {
    {"all is well", MANAGER, WORKER, STATE, LISTED, ""},
    {"a removed worker", MANAGER, WORKER, STATE, LISTED ",{'name':'b','status':'INACTIVE'}", ""},
    {"nothing is deployed", MANAGER, WORKER, INSPECTED("cluster", ""), LISTED,
     "services=empty data=empty "},
    {"no workers", MANAGER, "{}", STATE, "", "machines=failed "},
    {"an older manager", "{'subject':'manager a','startedMs':1}", WORKER, STATE, LISTED,
     OF_ALL("?") "certificates=? backups=? access=? https=? audit=? monitoring=? other=? "
                 "encryption=? faults=? "},
    {"an older worker", MANAGER, "{'subject':'worker a','startedMs':1}", STATE, LISTED,
     OF_ALL("?") "access=? other=? encryption=? faults=? "},
    {"one of two namesakes responds", MANAGER, WORKER, STATE, LISTED "," LISTED,
     OF_ALL("?") "access=? other=? encryption=? faults=? "},
    {"an older leader", MANAGER, WORKER, "{'subject':'cluster'}", LISTED,
     OF_ALL("?") "address=? certificates=? backups=? data=? access=? other=? "},
    {"no leader", MANAGER, "{}", STATE, NULL,
     OF_ALL(
         "?") "address=? certificates=? backups=? data=? access=? other=? encryption=? faults=? "},
    {"a call failed", MANAGER, WORKER,
     INSPECTED("cluster", FOUND("unchecked", "doctor", "cluster")), LISTED,
     OF_ALL("?") "address=? certificates=? backups=? data=? access=? other=? "},
    {"a probe could not be sent", MANAGER, INSPECTED("worker a", FOUND("unchecked", "mtu", "x")),
     STATE, LISTED, "network=? "},
    {"a volume's backup", INSPECTED("manager a", FOUND("risk", "backup", "volume v")), WORKER,
     STATE, LISTED, "data=failed "},
    {"a newer version's check", INSPECTED("manager a", FOUND("risk", "new", "x")), WORKER, STATE,
     LISTED, "other=failed "},
    {"no encryption", INSPECTED("manager a", FOUND("risk", "encryption", "x")), WORKER, STATE,
     LISTED, "encryption=failed "},
    {"fault injection", INSPECTED("manager a", FOUND("risk", "faults", "x")), WORKER, STATE, LISTED,
     "faults=optional "},
};

TEST(an_item_is_ok_only_on_evidence, .rows = ROWS(checklists))
{
    const __auto_type row = &checklists[_i];
    scope(diagnosis_free) struct diagnosis *diagnosis = diagnosis_new();
    scope(text_free) char *listed = mem_format("{'workers':[%s]}", row->listed ?: "");
    json_auto_t *managers = json_pack("{s:[o]}", "inspections", parse(row->manager));
    json_auto_t *state = json_pack("{s:o}", "inspection", parse(row->state));
    json_auto_t *workers = row->listed ? parse(listed) : NULL, *checklist = NULL;
    scope(buffer_fini) struct buffer states = {0};

    diagnosis_include_production(diagnosis);
    judge(diagnosis, diagnosis_merge, row->manager);
    judge(diagnosis, diagnosis_merge, row->worker);
    judge(diagnosis, diagnosis_merge, row->state);
    checklist = checklist_new(diagnosis, &(struct evidence){managers, workers, state, 0});
    for (size_t i = 0; i < json_array_size(checklist); i++) {
        const json_t *item = json_array_get(checklist, i);

        if (!reply_has_text(item, "state", ITEM_OK) && !reply_has_text(item, "state", ITEM_MANUAL))
            buffer_append_format(
                &states, "%s=%s ", reply_text(item, "name"),
                reply_has_text(item, "state", ITEM_UNCHECKED) ? "?" : reply_text(item, "state"));
    }
    ck_assert_msg(strcmp(buffer_text(&states), row->expected) == 0, "%s: %s", row->why,
                  buffer_text(&states));
}
