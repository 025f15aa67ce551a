/* What the operator may do to managers: never what costs the cluster its majority unawares. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/consensus.h"
#include "proto/operator.pb-c.h"
#include "server/manager/members/member_changes.h"
#include "tests/unit/cases.h"

static const struct {
    const char *why;
    const char *members; /* One letter each: V voter, v silent voter, S stand-by, s silent one. */
    size_t target;
    enum manage_change change;
    const char *said; /* NULL: nothing against it. */
} cases[] = {
    {"all there", "VVV", 1, MANAGE_REMOVE, NULL},
    {"the silent one goes", "VVv", 2, MANAGE_REMOVE, NULL},
    {"one of the last two that answer", "VVv", 1, MANAGE_REMOVE,
     "removing m2 would leave 1 of 2 voters reachable, fewer than a majority: bring another back, "
     "or use --force"},
    {"a stand-by costs nothing", "VvvS", 3, MANAGE_REMOVE, NULL},
    {"the only voter", "VS", 0, MANAGE_REMOVE, "removing m1 would leave nobody to vote"},
    {"demoting is removing a vote", "VVv", 0, MANAGE_DEMOTE,
     "demoting m1 would leave 1 of 2 voters reachable, fewer than a majority: bring another back, "
     "or use --force"},
    {"demoting of three", "VVV", 0, MANAGE_DEMOTE, NULL},
    {"promoting", "VVVS", 3, MANAGE_PROMOTE, NULL},
    {"promoting when too few answer", "VvvS", 3, MANAGE_PROMOTE,
     "promoting m4 would leave 2 of 4 voters reachable, fewer than a majority: bring another back"},
    {"promoting a silent one", "VVVs", 3, MANAGE_PROMOTE,
     "m4 does not answer: it can be promoted when it does"},
    {"demoting a stand-by costs nothing", "VvvS", 3, MANAGE_DEMOTE, NULL},
    {"promoting a voter changes nothing", "VV", 0, MANAGE_PROMOTE, NULL},
};

TEST(a_majority_must_answer_afterwards, .rows = ROWS(cases))
{
    struct member members[LIMIT_MANAGERS] = {0};
    bool answers[LIMIT_MANAGERS];
    struct manage_view view = {members, answers, strlen(cases[_i].members)};
    char *said;

    for (size_t i = 0; i < view.count; i++) {
        char letter = cases[_i].members[i];

        snprintf(members[i].name, sizeof members[i].name, "m%zu", i + 1);
        members[i].role = letter == 'V' || letter == 'v' ? MEMBER_VOTER : MEMBER_STANDBY;
        answers[i] = letter == 'V' || letter == 'S';
    }
    said = manage_objection(&view, cases[_i].target, cases[_i].change);
    ck_assert_msg(!said == !cases[_i].said, "%s: %s", cases[_i].why, said ? said : "no objection");
    if (said)
        ck_assert_str_eq(said, cases[_i].said);
    free(said);
}

/* Found by the simulator: of two voters the leader left itself out, and crashed. */
TEST(a_leader_may_not_leave_one_voter_that_has_not_heard_of_it)
{
    static const struct {
        const char *roles;
        size_t target;
        enum manage_change change;
        const char *said;
    } leaders[] = {
        {"VV", 1, MANAGE_REMOVE,
         "m2 leads, and only one other votes: it may leave when that one leads; transfer "
         "leadership first"},
        {"VSV", 0, MANAGE_DEMOTE,
         "m1 leads, and only one other votes: it may stop voting when that one leads; transfer "
         "leadership first"},
        {"VVV", 0, MANAGE_REMOVE, NULL},
        {"VSS", 0, MANAGE_DEMOTE, NULL}, /* The last one is another question. */
        {"VV", 0, MANAGE_PROMOTE, NULL},
    };

    for (size_t i = 0; i < sizeof leaders / sizeof *leaders; i++) {
        struct member members[3] = {0};
        bool answers[3] = {true, true, true};
        struct manage_view view = {members, answers, strlen(leaders[i].roles)};
        char *said;

        for (size_t j = 0; j < view.count; j++) {
            snprintf(members[j].name, sizeof members[j].name, "m%zu", j + 1);
            members[j].role = leaders[i].roles[j] == 'V' ? MEMBER_VOTER : MEMBER_STANDBY;
        }
        said = manage_stranding(&view, leaders[i].target, leaders[i].change);
        ck_assert_msg(!said == !leaders[i].said, "%s: %s", leaders[i].roles, said ? said : "no");
        if (said)
            ck_assert_str_eq(said, leaders[i].said);
        free(said);
    }
}

TEST(names_are_told_as_people_do)
{
    static const char *const told[] = {"", "m1", "m1 and m2", "m1, m2 and m3"};
    struct member members[3] = {0};

    for (size_t i = 0; i < 3; i++)
        snprintf(members[i].name, sizeof members[i].name, "m%zu", i + 1);
    for (size_t count = 0; count <= 3; count++) {
        char *names = manage_names(members, count);

        ck_assert_str_eq(names, told[count]);
        free(names);
    }
}
