/* Tests what `cais doctor` reports about the targets of rules and schedules. */
#include "server/api/operator/doctor/upgrade.h"
#include "server/base/text.h"
#include "server/services/events/api/api.h"
#include "tests/unit/events_world.h"

#define ECS "AmazonEC2ContainerServiceV20141113."
#define IAM "AWSIdentityManagementV20100508."

/* Expect exactly these findings, each as "SEVERITY CHECK SUBJECT;", and `piece` in the last one. */
static void expect_findings(const char *expected, const char *piece)
{
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("cluster");
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(buffer_fini) struct buffer found = {0};
    scope(txn_abort) struct txn *txn = NULL;
    const char *text = "";

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_settings(txn, &settings), 0);
    const struct render render = {.txn = txn, .settings = settings};

    ck_assert_int_eq(inspect_event_targets(&render, inspection), 0);
    ck_assert_int_eq(inspect_upgrade(&render, inspection), 0);
    for (size_t i = 0; i < inspection->n_findings; i++) {
        const Operator__Finding *one = inspection->findings[i];

        buffer_append_format(&found, "%s %s %s;", one->severity, one->check, one->subject);
        text = one->text;
    }
    ck_assert_str_eq(buffer_text(&found), expected);
    ck_assert_msg(strstr(text, piece), "%s", text);
}

#define JOB(more)                                                                                  \
    "'Arn':'" OF("ecs", "cluster/default") "','EcsParameters':{'TaskDefinitionArn':'" OF(          \
        "ecs", "task-definition/job") "'" more "}"

static void define_job(void)
{
    make_role("app", "ecs-tasks", "`s3:GetObject`");
    done(ECS "RegisterTaskDefinition",
         "{'family':'job','containerDefinitions':[{'name':'m','image':'i','memory':32}],"
         "'taskRoleArn':'" ROLE("app") "'}");
}

static void schedule(const char *name, const char *state, const char *target)
{
    scope(text_free) char *call = mem_format("POST /schedules/%s", name);

    done(call,
         "{'ScheduleExpression':'rate(1 day)','FlexibleTimeWindow':{'Mode':'OFF'},'State':'%s',"
         "'Target':{'RoleArn':'" ROLE("runner") "',%s}}",
         state, target);
}

static void allow(const char *statement)
{
    done(IAM "PutRolePolicy",
         "{'RoleName':'runner','PolicyName':'more','PolicyDocument':'{`Version`:`2012-10-17`,"
         "`Statement`:{`Effect`:`Allow`,`Resource`:`*`,%s}}'}",
         statement);
}

TEST(a_schedule_is_named_until_its_role_may_start_its_task)
{
    static const char nightly[] = "problem target " OF("scheduler", "schedule/default/nightly") ";";

    define_job();
    make_role("runner", "scheduler", "`ecs:RunTask`");
    schedule("nightly", "ENABLED", JOB(",'Tags':[{'key':'team','value':'a'}]"));
    schedule("paused", "DISABLED", JOB(""));
    expect_findings(nightly, "iam:PassRole");
    allow("`Action`:`iam:PassRole`");
    expect_findings(nightly, "ecs:TagResource");
    allow("`Action`:[`iam:PassRole`,`ecs:TagResource`]");
    expect_findings("", "");
}

TEST(a_rule_is_checked_with_the_role_that_its_target_inherits)
{
    define_job();
    make_role("runner", "events", "`ecs:RunTask`");
    done("PutRule",
         "{'Name':'r','ScheduleExpression':'rate(1 day)','RoleArn':'" ROLE("runner") "'}");
    done("PutTargets", "{'Rule':'r','Targets':[{'Id':'t'," JOB("") "}]}");
    expect_findings("problem target " OF("events", "rule/r") ";", "iam:PassRole");
    allow("`Action`:`iam:PassRole`");
    expect_findings("", "");
}

SUITE(.set_up = events_world_open, .tear_down = events_world_close);
