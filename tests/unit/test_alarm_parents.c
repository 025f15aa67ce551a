/* Tests that a change to an alarm reads only the composite alarms that depend on it. */
#include "server/api/cloudwatch/alarms/parents.h"
#include "server/api/cloudwatch/alarms/rule.h"
#include "tests/unit/cases.h"
#include "tests/unit/queue_world.h"

enum { OTHERS = 20 };

static size_t rules_parsed; /* Rules parsed by the last command. */
static bool is_applying;

__typeof__(alarm_rule_parse) __wrap_alarm_rule_parse, __real_alarm_rule_parse;
__typeof__(apply) __wrap_apply, __real_apply;

int __wrap_alarm_rule_parse(const char *text, struct alarm_rule **out, const char **out_error)
{
    rules_parsed += is_applying;
    return __real_alarm_rule_parse(text, out, out_error);
}

int __wrap_apply(struct txn *txn, uint64_t index, struct bytes command, struct changes *changes,
                 Command__CommandResult **out)
{
    int r;

    rules_parsed = 0;
    is_applying = true;
    r = __real_apply(txn, index, command, changes, out);
    is_applying = false;
    return r;
}

static void put_metric_alarm(const char *name)
{
    scope(text_free) char *members = mem_format(
        "'AlarmName':'%s','Namespace':'n','MetricName':'m','Statistic':'Sum','Period':60,"
        "'EvaluationPeriods':1,'Threshold':1,'ComparisonOperator':'GreaterThanThreshold'",
        name);

    expect_call("cloudwatch.PutMetricAlarm", members, "{}");
}

static void put_composite(const char *name, const char *rule, const char *answer)
{
    scope(text_free) char *members = mem_format("'AlarmName':'%s','AlarmRule':'%s'", name, rule);

    expect_call("cloudwatch.PutCompositeAlarm", members, answer);
}

static void put_parents_of_other(int count)
{
    for (int i = 0; i < count; i++) {
        scope(text_free) char *name = mem_format("other%d", i);

        put_composite(name, "ALARM(other)", "{}");
    }
}

static void set_leaf(const char *state)
{
    scope(text_free) char *members =
        mem_format("'AlarmName':'leaf','StateReason':'r','StateValue':'%s'", state);

    expect_call("cloudwatch.SetAlarmState", members, "{}");
}

static void expect_top(const char *state)
{
    scope(text_free) char *piece = mem_format("'StateValue':'%s'", state);

    expect_call("cloudwatch.DescribeAlarms",
                "'AlarmNames':['a-top'],'AlarmTypes':['CompositeAlarm']", piece);
}

/* The top alarm has two paths to the leaf, and its name sorts before the alarm on the longer
 * path. */
static void open_at(uint32_t level)
{
    world_level = level;
    world_open();
    put_metric_alarm("leaf");
    put_metric_alarm("other");
    put_composite("middle", "ALARM(leaf) OR ALARM(leaf)", "{}");
    put_composite("a-top", "ALARM(leaf) AND ALARM(middle)", "{}");
    put_parents_of_other(OTHERS);
}

TEST(a_change_of_state_reads_only_what_is_above_it, .rows = 2)
{
    open_at(_i ? 2 : CURRENT_LEVEL);
    world_upgrade();
    set_leaf("ALARM");
    ck_assert_uint_eq(rules_parsed, 2);
    expect_top("ALARM");
    set_leaf("OK");
    expect_top("OK");
}

TEST(at_level_2_there_is_no_index)
{
    open_at(2);
    set_leaf("ALARM");
    expect_top("ALARM");
    ck_assert_uint_eq(keys_in(TABLE_ALARM_PARENT), 0);
}

TEST(a_new_rule_replaces_the_entries_of_the_old_one)
{
    open_at(CURRENT_LEVEL);
    put_composite("middle", "ALARM(a-top)", "creates a cycle");
    put_composite("a-top", "OK(other1)", "{}");
    ck_assert_uint_lt(rules_parsed, OTHERS);
    set_leaf("ALARM");
    ck_assert_uint_eq(rules_parsed, 1);
}

TEST(a_cycle_is_found_through_the_current_rules, .rows = 2)
{
    open_at(_i ? 2 : CURRENT_LEVEL);
    put_composite("other0", "OK(other) OR OK(a-top)", "{}");
    put_composite("other1", "OK(other2) OR OK(other0)", "{}");
    world_upgrade();
    put_composite("other1", "OK(other1)", "creates a cycle");
    put_composite("middle", "OK(leaf) OR OK(other1)", "creates a cycle");
    put_composite("other0", "TRUE", "{}");
    put_composite("middle", "OK(leaf) OR OK(other1)", "{}");
    put_composite("other2", "OK(a-top)", "creates a cycle");
}

TEST(only_what_no_other_rule_names_can_be_deleted)
{
    open_at(CURRENT_LEVEL);
    expect_call("cloudwatch.DeleteAlarms", "'AlarmNames':['other']", "depending on it");
    ck_assert_uint_lt(rules_parsed, OTHERS);
    expect_call("cloudwatch.DeleteAlarms", "'AlarmNames':['leaf','middle']", "depending on it");
    expect_call("cloudwatch.DeleteAlarms", "'AlarmNames':['a-top','middle']", "only one composite");
    expect_call("cloudwatch.DeleteAlarms", "'AlarmNames':['a-top']", "{}");
    expect_call("cloudwatch.DeleteAlarms", "'AlarmNames':['leaf','middle']", "{}");
    ck_assert_uint_eq(keys_in(TABLE_ALARM_PARENT), OTHERS + OTHERS); /* One in each direction. */
}

/* AWS allows 150, but version 0.2.0 had no limit. */
TEST(an_alarm_may_have_more_than_150_parents, .rows = 2)
{
    enum { PARENTS = 152 };

    open_at(_i ? 2 : CURRENT_LEVEL);
    put_parents_of_other(PARENTS - 1);
    world_upgrade();
    put_composite("a-top", "ALARM(other)", "{}");
    expect_call("cloudwatch.SetAlarmState",
                "'AlarmName':'other','StateReason':'r','StateValue':'ALARM'", "{}");
    ck_assert_uint_eq(rules_parsed, PARENTS);
    expect_top("ALARM");
}

/* The top alarm would fire if it saw the leaf's change before that of the chain. The chain is
 * linked from its top down, so each link raises the heights of those above it. */
TEST(a_long_cascade_runs_in_steps_and_no_rule_sees_half_of_it, .rows = 2)
{
    enum { CHAIN = 10, WIDE = 230 };
    char name[16], rule[32];

    open_at(_i ? 2 : CURRENT_LEVEL);
    for (int i = 0; i < WIDE; i++) {
        snprintf(name, sizeof name, "c%d", i);
        put_composite(name, "ALARM(leaf)", "{}");
    }
    put_composite("a-top", "ALARM(leaf) AND NOT ALARM(c0)", "{}");
    for (int i = 0; i < CHAIN; i++) {
        snprintf(name, sizeof name, "c%d", i);
        snprintf(rule, sizeof rule, "ALARM(c%d)", i + 1);
        put_composite(name, rule, "{}");
    }
    world_upgrade();
    while (keys_in(TABLE_PENDING_ALARM) > 0)
        advance(500);
    set_leaf("ALARM");
    ck_assert_uint_lt(rules_parsed, WIDE - CHAIN);
    expect_call("cloudwatch.DeleteAlarms", "'AlarmNames':['c99']", "{}"); /* It is pending. */
    advance(500);
    ck_assert_uint_eq(keys_in(TABLE_PENDING_ALARM), 0);
    expect_call("cloudwatch.DescribeAlarms", "'AlarmNames':['c0'],'AlarmTypes':['CompositeAlarm']",
                "'StateValue':'ALARM'");
    expect_call("cloudwatch.DescribeAlarms",
                "'AlarmNames':['a-top'],'AlarmTypes':['CompositeAlarm']",
                "was created and its alarm rule evaluates to OK");
}

/* other99 is the last of its height, and is evaluated when the budget is nearly used up. */
TEST(many_parents_are_queued_in_steps)
{
    enum { LOWER = 165, UPPER = 70 };
    char name[16];

    open_at(CURRENT_LEVEL);
    put_parents_of_other(LOWER);
    for (int i = 0; i < UPPER; i++) {
        snprintf(name, sizeof name, "upper%d", i);
        put_composite(name, "ALARM(other99)", "{}");
    }
    expect_call("cloudwatch.SetAlarmState",
                "'AlarmName':'other','StateReason':'r','StateValue':'ALARM'", "{}");
    ck_assert_uint_eq(rules_parsed, LOWER);
    ck_assert_uint_lt(keys_in(TABLE_PENDING_ALARM), UPPER);
    advance(500);
    ck_assert_uint_eq(rules_parsed, UPPER);
    expect_call("cloudwatch.DescribeAlarms",
                "'AlarmNames':['upper9'],'AlarmTypes':['CompositeAlarm']", "'StateValue':'ALARM'");
}

SUITE(.tear_down = queues_close);
