#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/base/mem.h"
#include "server/model/cluster_query/query.h"
#include "tests/unit/cases.h"

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static const struct query_attribute attributes[] = {
    {"bare", NULL},
    {"cores", "16"},
    {"disk", "/dev/sda 1"},
    {"ecs.availability-zone", "us-east-1a"},
    {"ecs.instance-type", "g2.xlarge"},
    {"ecs.os-type", "linux"},
    {"rack\\row", "7"},
    {"site/floor", "b-2"},
    {"stack", "prod"},
    {"zeal", "high"},
};
static const char *const groups[] = {"service:production", "family:cron"};

/* Registered on 2018-06-18 at 22:28:28.5 UTC. */
static const struct query_subject busy = {
    .container_instance_id = "0123abcd",
    .instance_id = "i-0abc",
    .agent_version = "1.14.5",
    .agent_connected = true,
    .running_tasks = 2,
    .registered_ms = UINT64_C(1529360908500),
    .attributes = attributes,
    .attribute_count = COUNT(attributes),
    .task_groups = groups,
    .task_group_count = COUNT(groups),
};
static const struct query_subject empty = {.registered_ms = 0};

static const struct {
    const char *expression;
    const struct query_subject *subject;
    bool answer;
    const char *why;
} rows[] = {
    /* Attributes. */
    {"attribute:stack == prod", &busy, true, "equal"},
    {"attribute:stack==prod", &busy, true, "blanks are not needed"},
    {"\tattribute:stack\n equals  prod ", &busy, true, "and do not matter"},
    {"attribute:stack == Prod", &busy, false, "letters have their case"},
    {"attribute:bare == ''", &busy, true, "without a value it is empty"},
    {"attribute:bare exists", &busy, true, "but there"},
    {"attribute:zeal exists", &busy, true, "the last"},
    {"attribute:ecs exists", &busy, false, "a name is a whole name"},
    {"attribute:rack\\row == 7", &busy, true, "names may have a backslash"},
    {"attribute:site/floor == b-2", &busy, true, "and a slash"},
    {"attribute:disk == '/dev/sda 1'", &busy, true, "quotes hold blanks"},
    {"attribute:disk == \"/dev/sda 1\"", &busy, true, "so do these"},
    {"attribute:stack != test", &busy, true, "another value"},
    {"attribute:stack not_equals prod", &busy, false, "the same value"},
    {"attribute:retiring != true", &busy, false, "ECS: != asks for instances that have it"},
    {"not(attribute:retiring == true)", &busy, true, "and not() does not"},
    {"attribute:retiring !exists", &busy, true, "it lacks it"},
    {"attribute:retiring not_exists", &empty, true, "with no attributes at all"},
    {"attribute:stack !exists", &busy, false, "it has it"},
    {"attribute:ecs.availability-zone in [us-east-1a, us-east-1b]", &busy, true, "the first"},
    {"attribute:ecs.availability-zone in[us-east-1b,'us-east-1a']", &busy, true, "the last"},
    {"attribute:ecs.availability-zone in [us-east-1b]", &busy, false, "not in it"},
    {"attribute:ecs.availability-zone !in [us-east-1b]", &busy, true, "not in it"},
    {"attribute:ecs.availability-zone not_in [us-east-1a]", &busy, false, "in it"},
    {"attribute:retiring not_in [a]", &busy, false, "it lacks it"},
    {"attribute:cores > 9", &busy, true, "digits are numbers"},
    {"attribute:cores greater_than 16", &busy, false, "the same"},
    {"attribute:cores >= 016", &busy, true, "zeros in front say nothing"},
    {"attribute:cores < 100", &busy, true, "fewer digits"},
    {"attribute:cores less_than_equal 15", &busy, false, "more"},
    {"attribute:retiring < 5", &busy, false, "it lacks it"},

    /* Regular expressions. */
    {"attribute:ecs.instance-type =~ g2.*", &busy, true, "ECS's example"},
    {"attribute:ecs.instance-type =~ g2", &busy, false, "the whole value"},
    {"attribute:ecs.instance-type =~ 2.*", &busy, false, "from its beginning"},
    {"attribute:ecs.instance-type matches g|g2.xlarge", &busy, true, "whatever comes first"},
    {"attribute:ecs.instance-type =~ (p[2,3]|g[2,3]|f[1]).*", &busy, true, "no quotes needed"},
    {"(attribute:ecs.instance-type =~ (p|g)2.*)", &busy, true, "the last ) is not the pattern's"},
    {"attribute:ecs.instance-type =~ \"g\\d\\.(x)+large\"", &busy, true, "escapes"},
    {"attribute:disk =~ /dev/sda\\ \\d", &busy, true, "an escaped blank"},
    {"attribute:ecs.instance-type !~ t2.*", &busy, true, "another"},
    {"attribute:ecs.instance-type not_matches g2.*", &busy, false, "it does match"},
    {"attribute:retiring !~ t2.*", &busy, false, "it lacks it"},
    {"attribute:stack =~ (?i)PROD", &busy, true, "flags"},
    {"attribute:stack =~ []p]rod", &busy, true, "the first ] of a class is a character"},

    /* The other subjects. */
    {"agentConnected == true", &busy, true, "it is"},
    {"agentConnected==false", &empty, true, "it is not"},
    {"agentConnected != true", &busy, false, "it is"},
    {"agentConnected in [true, false]", &busy, true, "either"},
    {"agentConnected =~ t.*", &busy, true, "a pattern, if it must be"},
    {"agentVersion < 1.14.5", &busy, false, "the same"},
    {"agentVersion > 1.9.0", &busy, true, "14 is more than 9"},
    {"agentVersion >= 1.14", &busy, true, "with more parts it is later"},
    {"agentVersion == 1.14.5", &busy, true, "the same"},
    {"agentVersion != 1.14.5", &busy, false, "the same"},
    {"agentVersion != 1.14.5", &empty, false, "unknown"},
    {"ec2InstanceId in ['i-abcd1234', 'i-0abc']", &busy, true, "ECS's example"},
    {"ec2InstanceId == 0123abcd", &busy, true, "constraints of 0.1.0 had to name this id"},
    {"ec2InstanceId != 0123abcd", &busy, false, "also to keep a task away"},
    {"ec2InstanceId == i-0abc", &empty, false, "it has none"},
    {"ec2InstanceId != i-0abc", &empty, false, "nor another"},
    {"runningTasksCount == 2", &busy, true, "both"},
    {"runningTasksCount != 2", &busy, false, "both"},
    {"runningTasksCount < 1", &empty, true, "none"},
    {"runningTasksCount <= 4294967295", &busy, true, "the most there is"},
    {"registeredAt < 2018-02-13", &busy, false, "ECS's example"},
    {"registeredAt > 2018-02-13", &busy, true, "later"},
    {"registeredAt > 2018-06-18", &busy, true, "a day begins with its first second"},
    {"registeredAt < 2018-06-19", &busy, true, "the day after"},
    {"registeredAt == 2018-06-18T22:28:28Z", &busy, true, "to the second"},
    {"registeredAt != 2018-06-18T22:28:28", &busy, false, "without a zone"},
    {"registeredAt == 2018-06-18T22:28:28+00:00", &busy, true, "with one"},
    {"registeredAt == 2018-06-19T00:28:28+02:00", &busy, true, "ahead of UTC"},
    {"registeredAt == 2018-06-18T16:58:28-05:30", &busy, true, "behind it"},
    {"registeredAt == 1970-01-01", &empty, true, "the first second there was"},
    {"registeredAt > 1969-12-31T23:59:59", &empty, true, "and the one before"},
    {"registeredAt > 2000-02-29", &busy, true, "a leap day"},
    {"task:group == service:production", &busy, true, "one of two"},
    {"task:group == database", &busy, false, "none"},
    {"task:group != service:production", &busy, false, "one is"},
    {"task:group != service:production", &empty, true, "none is"},
    {"not(task:group == database)", &busy, true, "ECS's example"},
    {"task:group in [a, family:cron]", &busy, true, "the other"},
    {"task:group =~ family:.*", &busy, true, "by pattern"},
    {"task:group !~ family:.*", &busy, false, "one does"},
    {"task:group exists", &busy, true, "it has tasks"},
    {"task:group exists", &empty, false, "it has none"},
    {"task:group !exists", &empty, true, "it has none"},

    /* Combinations. */
    {"attribute:ecs.instance-type =~ g2.* and attribute:ecs.availability-zone != us-east-1d", &busy,
     true, "ECS's example"},
    {"attribute:stack==prod&&attribute:cores==16", &busy, true, "blanks are not needed"},
    {"attribute:stack==test||attribute:cores==16", &busy, true, "one of them"},
    {"attribute:a exists and attribute:a exists or attribute:stack exists", &busy, true,
     "and before or"},
    {"attribute:stack exists or attribute:a exists and attribute:a exists", &busy, true,
     "wherever it stands"},
    {"(attribute:stack exists or attribute:a exists) and attribute:a exists", &busy, false,
     "parentheses before both"},
    {"!attribute:a exists and attribute:stack exists", &busy, true, "! is of the first alone"},
    {"!(attribute:a exists and attribute:stack exists)", &busy, true, "or of all of it"},
    {"not not attribute:stack exists", &busy, true, "twice is not at all"},
    {"!!!(attribute:stack exists)", &busy, false, "three times is once"},
    {"((((attribute:stack exists))))", &busy, true, "more than needed"},
};

TEST(an_expression_means_some_instances, .rows = COUNT(rows))
{
    struct query *query = NULL;
    char *problem = NULL;
    int r = query_parse(rows[_i].expression, &query, &problem);

    ck_assert_msg(r == 0, "%s: %s", rows[_i].expression, problem ? problem : "");
    ck_assert_msg(query_matches(query, rows[_i].subject) == rows[_i].answer, "%s: %s",
                  rows[_i].expression, rows[_i].why);
    query_free(query);
}

#define SUBJECTS                                                                                   \
    "expected agentConnected, agentVersion, attribute:NAME, ec2InstanceId, registeredAt, "         \
    "runningTasksCount or task:group"
#define ANY_SIGN "expected one of == != < <= > >= exists !exists in !in =~ !~"
#define A_DATE   "expected a date such as 2018-06-18 or 2018-06-18T22:28:28Z"

static const struct {
    const char *expression;
    const char *problem;
} invalid_cases[] = {
    {"", "column 1: " SUBJECTS},
    {"   ", "column 4: " SUBJECTS},
    {"zone == a", "column 1: " SUBJECTS},
    {"agentConnectedness == true", "column 1: " SUBJECTS},
    {"task:groups == a", "column 1: " SUBJECTS},
    {"attribute:a exists and", "column 23: " SUBJECTS},
    {"attribute:a exists or ()", "column 24: " SUBJECTS},
    {"attribute: == a", "column 11: expected an attribute name of 1 to 128 characters"},
    {"attribute:a", "column 12: " ANY_SIGN},
    {"attribute:a = b", "column 13: " ANY_SIGN},
    {"attribute:a existss", "column 13: " ANY_SIGN},
    {"attribute:a b", "column 13: " ANY_SIGN},
    {"agentVersion in [1.2]", "column 14: expected one of == != < <= > >="},
    {"agentConnected > true", "column 16: expected one of == != in !in =~ !~"},
    {"task:group < a", "column 12: expected one of == != exists !exists in !in =~ !~"},
    {"attribute:a ==", "column 15: expected a value"},
    {"attribute:a == && attribute:b exists", "column 16: expected a value"},
    {"attribute:a == (b)", "column 16: expected a value"},
    {"attribute:a == 'b", "column 16: expected a closing ' for this quote"},
    {"attribute:\303\244 == a", "column 11: expected an attribute name of 1 to 128 characters"},
    {"attribute:a == '\303\244' b", "column 20: expected &&, || or the end"},
    {"attribute:a == b c", "column 18: expected &&, || or the end"},
    {"attribute:a == b)", "column 17: expected &&, || or the end"},
    {"(attribute:a == b", "column 18: expected &&, || or )"},
    {"(attribute:a == b c)", "column 19: expected &&, || or )"},
    {"attribute:a in b", "column 16: expected [ and a list of values"},
    {"attribute:a in []", "column 17: expected a value"},
    {"attribute:a in [b, ]", "column 20: expected a value"},
    {"attribute:a in [b c]", "column 19: expected , or ]"},
    {"attribute:a in [b", "column 18: expected , or ]"},
    {"agentConnected == yes", "column 19: expected true or false"},
    {"agentConnected in [true, maybe]", "column 26: expected true or false"},
    {"agentVersion > latest", "column 16: expected a version such as 1.14.5"},
    {"runningTasksCount > few", "column 21: expected a number of tasks"},
    {"runningTasksCount > -1", "column 21: expected a number of tasks"},
    {"runningTasksCount > 4294967296", "column 21: expected a number of tasks"},
    {"runningTasksCount > 99999999999999999999", "column 21: expected a number of tasks"},
    {"registeredAt > yesterday", "column 16: " A_DATE},
    {"registeredAt > 2018-6-18", "column 16: " A_DATE},
    {"registeredAt > 2018-13-01", "column 16: " A_DATE},
    {"registeredAt > 2018-02-29", "column 16: " A_DATE},
    {"registeredAt > 1900-02-29", "column 16: " A_DATE},
    {"registeredAt > 2018-02-13Z", "column 16: " A_DATE},
    {"registeredAt > 2018-02-13T", "column 16: " A_DATE},
    {"registeredAt > 2018-02-13T24:00:00", "column 16: " A_DATE},
    {"registeredAt > 2018-02-13T12:00", "column 16: " A_DATE},
    {"registeredAt > 2018-02-13T12:00:00+1", "column 16: " A_DATE},
    {"registeredAt > 2018-02-13T12:00:00Z1", "column 16: " A_DATE},
    {"attribute:a =~", "column 15: expected a value"},
    {"attribute:a =~ a(b",
     "column 19: expected a regular expression, but missing closing parenthesis"},
    {"attribute:a =~ '*'",
     "column 17: expected a regular expression, but quantifier does not follow a repeatable item"},
    {"attribute:a =~ '[a-z&&[^b]]'",
     "column 21: expected a regular expression, but an intersection of classes is not supported"},
    {"attribute:a =~ [a[b]]", "column 18: expected a regular expression, but a class within a "
                              "class is not supported; \\[ means the character"},
    {"attribute:a =~ (*LIMIT_MATCH=1)a",
     "column 16: expected a regular expression, but there is nothing to repeat"},
};

TEST(a_syntax_error_reports_its_column, .rows = COUNT(invalid_cases))
{
    struct query *query = NULL;
    char *problem = NULL;

    ck_assert_int_eq(query_parse(invalid_cases[_i].expression, &query, &problem), QUERY_INVALID);
    ck_assert_str_eq(problem, invalid_cases[_i].problem);
    ck_assert_ptr_null(query);
    free(problem);
}

static int outcome_of(const char *text)
{
    struct query *query = NULL;
    char *problem = NULL;
    int r = query_parse(text, &query, &problem);

    free(problem);
    query_free(query);
    return r;
}

TEST(an_expression_has_2000_characters_at_most)
{
    char text[2100] = "attribute:a == ";

    memset(text + 15, 'x', 2000 - 15);
    ck_assert_int_eq(outcome_of(text), 0);
    text[2000] = 'x';
    ck_assert_int_eq(outcome_of(text), QUERY_INVALID);
}

static char *nested(unsigned depth)
{
    char *text = mem_new_array(char, 2 * depth + 32);

    memset(text, '(', depth);
    strcpy(text + depth, "attribute:a exists");
    memset(text + strlen(text), ')', depth);
    return text;
}

TEST(parentheses_go_50_deep)
{
    char *deep = nested(50), *deeper = nested(51), *deepest = nested(900);

    ck_assert_int_eq(outcome_of(deep), 0);
    ck_assert_int_eq(outcome_of(deeper), QUERY_INVALID);
    ck_assert_int_eq(outcome_of(deepest), QUERY_INVALID);
    free(deep);
    free(deeper);
    free(deepest);
}

static struct query *parsed(const char *text)
{
    struct query *query = NULL;
    char *problem = NULL;

    ck_assert_int_eq(query_parse(text, &query, &problem), 0);
    return query;
}

TEST(a_query_reports_whether_it_is_static_and_needs_task_groups)
{
    static const struct {
        const char *text;
        bool is_static;
        bool needs_groups;
    } kinds[] = {
        {"attribute:a == b && !(attribute:c =~ d || attribute:e !exists)", true, false},
        {"attribute:a == b && runningTasksCount == 1", false, false},
        {"ec2InstanceId == b", false, false},
        {"attribute:a == b || (task:group == b && attribute:c exists)", false, true},
    };

    for (size_t i = 0; i < COUNT(kinds); i++) {
        struct query *query = parsed(kinds[i].text);

        ck_assert_int_eq(query_is_static(query), kinds[i].is_static);
        ck_assert_int_eq(query_needs_task_groups(query), kinds[i].needs_groups);
        query_free(query);
    }
}

/* The pattern backtracks exponentially and exceeds the match limit. */
TEST(a_pattern_that_takes_too_long_matches_nothing)
{
    static const char value[] = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab";
    const struct query_attribute attribute = {"a", value};
    const struct query_subject subject = {.attributes = &attribute, .attribute_count = 1};
    struct query *alone = parsed("attribute:a =~ (a|aa)*(c|d)");
    struct query *opposite = parsed("!(attribute:a =~ (a|aa)*(c|d))");
    struct query *beside = parsed("attribute:a =~ (a|aa)*(c|d) or attribute:a exists");
    struct query *first = parsed("attribute:a exists or attribute:a =~ (a|aa)*(c|d)");

    ck_assert(!query_matches(alone, &subject));
    ck_assert(!query_matches(opposite, &subject));
    ck_assert(!query_matches(beside, &subject));
    ck_assert_msg(query_matches(first, &subject), "it was not tried");
    query_free(alone);
    query_free(opposite);
    query_free(beside);
    query_free(first);
}
