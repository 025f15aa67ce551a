/* Test the advice given by `cais version --check`. */
#include <string.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/cli/version/version_report.h"
#include "tests/unit/cases.h"

static const char *const ascending[] = {"0.1.0",
                                        "0.2.0~20261226022706+gffffff0",
                                        "0.2.0~20261226022706.1+g0000000",
                                        "0.2.0~20270101000000+g1234567",
                                        "0.2.0",
                                        "0.2.1",
                                        "0.10.0",
                                        "1.0.0"};

TEST(versions_are_ordered_as_dpkg_does, .rows = ROWS(ascending))
{
    for (int j = 0; j < ROWS(ascending); j++) {
        int order = version_report_compare(ascending[_i], ascending[j]);

        ck_assert_int_eq((order > 0) - (order < 0), (_i > j) - (_i < j));
    }
}

#define OLDER        "'release':'0.1.0','highestLevel':1"
#define OLD          "'release':'0.2.0','highestLevel':2"
#define OURS         "'release':'0.3.0','highestLevel':3"
#define LEADER(of)   "{'name':'m1','role':'voter','leader':true," of "}"
#define VOTER(of)    ",{'name':'m2','role':'voter'," of "}"
#define STANDBY(of)  ",{'name':'m3','role':'standby'," of "}"
#define WORKER(more) "{'name':'w1','connected':true," more "}"

static const struct {
    int level;
    const char *managers, *workers;
    const char *step, *end; /* The next step, and the suffix of the advice. */
} rows[] = {
    {3, LEADER(OURS) VOTER(OURS), WORKER(OURS), "none", "nothing to upgrade."},
    {3, LEADER(OURS), WORKER(OLD ",'status':'INACTIVE'"), "none", "nothing to upgrade."},
    {2, LEADER(OLD) VOTER(OLD) STANDBY(OLD), WORKER(OLD), "upgrade-managers", ": m3, m2, m1."},
    {2, LEADER(OURS) VOTER(OLD), "", "upgrade-managers", ": m2."},
    {2, LEADER(OLD) VOTER(OLD ",'silentMs':9000"), "", "restore-managers", " m2."},
    {2, LEADER(OLD) VOTER("'lag':0"), "", "restore-managers", " m2."},
    {1, LEADER(OLDER), "", "upgrade-by-steps", " m1."},
    {1, LEADER(OLD) VOTER("'release':'0.2.0','highestLevel':1"), "", "raise-level",
     "--max-level on m2."},
    {2, LEADER(OLD), WORKER(OLDER), "upgrade-workers", "first: w1."},
    {3, LEADER(OURS) VOTER("'release':'0.4.0'"), "", "upgrade-program", " m2."},
    {3, LEADER(OURS), WORKER(OLD), "upgrade-workers", ": w1."},
    {3, LEADER(OURS), WORKER("'release':'0.4.0'"), "upgrade-program", " w1."},
    {3, LEADER(OURS), WORKER("'zone':'a'"), "check-workers", " w1."},
    {2, LEADER(OURS) VOTER("'release':'0.3.0','highestLevel':2"), "", "raise-level", " m2."},
    {2, LEADER(OURS), "", "wait", " m1."},
};

/* Parse JSON written with ' for ". Takes ownership of `text`. The caller frees the result. */
static json_t *parse(char *text)
{
    json_t *json;

    for (char *at = text; (at = strchr(at, '\''));)
        *at = '"';
    json = json_loads(text, 0, NULL);
    ck_assert_msg(json != NULL, "%s", text);
    free(text);
    return json;
}

TEST(the_next_step_is_found, .rows = ROWS(rows))
{
    const struct levels program = {
        .release = "0.3.0", .previous_release = "0.2.0", .lowest = 1, .previous = 2, .highest = 3};
    json_t *managers =
        parse(mem_format("{'level':%d,'managers':[%s]}", rows[_i].level, rows[_i].managers));
    json_t *workers = parse(mem_format("{'workers':[%s]}", rows[_i].workers));
    json_t *survey = version_report_new(&program, managers, workers);
    const json_t *next = json_object_get(survey, "next");
    const char *advice = reply_text(next, "advice");

    ck_assert_str_eq(reply_text(next, "step"), rows[_i].step);
    ck_assert_str_eq(advice + strlen(advice) - strlen(rows[_i].end), rows[_i].end);
    ck_assert_int_eq(json_is_true(json_object_get(survey, "upToDate")),
                     strcmp(rows[_i].step, "none") == 0);
    json_decref(survey);
    json_decref(workers);
    json_decref(managers);
}
