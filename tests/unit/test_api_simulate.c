/* Test IAM policy simulation with requests as clients send them. */
#include "tests/unit/identity_steps.h"

#define ANN    "'PolicySourceArn':'" ACCOUNT "user/ann'"
#define RESULT "EvaluationResults.0."
#define ALLOW_OF(rest)                                                                             \
    "{\\'Version\\':\\'2012-10-17\\',\\'Statement\\':{\\'Effect\\':\\'Allow\\'," rest "}}"
#define READS ALLOW_OF("\\'Action\\':\\'ecs:Describe*\\',\\'Resource\\':\\'*\\'")
#define OWN_QUEUE                                                                                  \
    ALLOW_OF("\\'Action\\':\\'sqs:*\\',\\'Resource\\':\\'arn:aws:sqs:*:*:${aws:username}\\'")
#define TO_ANN                                                                                     \
    ALLOW_OF("\\'Action\\':\\'sqs:*\\',\\'Resource\\':\\'*\\',\\'Principal\\':{\\'AWS\\':\\'"      \
             "arn:aws:iam::000000000000:user/ann\\'}")

static const struct step setup_steps[] = {
    {"CreateUser", "{'UserName':'ann'}", NULL, NULL, NULL},
    {"CreateGroup", "{'GroupName':'crew'}", NULL, NULL, NULL},
    {"AddUserToGroup", "{'UserName':'ann','GroupName':'crew'}", NULL, NULL, NULL},
    {"PutUserPolicy", "{'UserName':'ann','PolicyName':'own','PolicyDocument':'" OWN_QUEUE "'}",
     NULL, NULL, NULL},
    {"AttachGroupPolicy",
     "{'GroupName':'crew','PolicyArn':'arn:aws:iam::aws:policy/AmazonECS_FullAccess'}", NULL, NULL,
     NULL},
};

static const struct step principal[] = {
    {"SimulatePrincipalPolicy", "{" ANN ",'ActionNames':['ecs:RunTask']}", NULL,
     RESULT "EvalDecision", "allowed"},
    {"SimulatePrincipalPolicy", "{" ANN ",'ActionNames':['ecs:RunTask']}", NULL,
     RESULT "MatchedStatements.0.SourcePolicyId", "AmazonECS_FullAccess"},
    {"SimulatePrincipalPolicy", "{" ANN ",'ActionNames':['ecs:RunTask']}", NULL,
     RESULT "MatchedStatements.0.SourcePolicyType", "aws-managed"},
    {"SimulatePrincipalPolicy", "{" ANN ",'ActionNames':['iam:CreateUser']}", NULL,
     RESULT "EvalDecision", "implicitDeny"},
    {"SimulatePrincipalPolicy",
     "{" ANN ",'ActionNames':['sqs:SendMessage'],'ResourceArns':['arn:aws:sqs:us-east-1:1:ann']}",
     NULL, RESULT "MissingContextValues.0", "aws:username"},
    {"SimulatePrincipalPolicy",
     "{" ANN ",'ActionNames':['sqs:SendMessage'],'ResourceArns':['arn:aws:sqs:us-east-1:1:ann'],"
     "'ContextEntries':[{'ContextKeyName':'aws:username','ContextKeyType':'string',"
     "'ContextKeyValues':['ann']}]}",
     NULL, RESULT "MatchedStatements.0.SourcePolicyId", "user_ann_own"},
    {"SimulatePrincipalPolicy",
     "{" ANN ",'ActionNames':['sqs:SendMessage'],'ResourcePolicy':'" TO_ANN "'}", NULL,
     RESULT "MatchedStatements.0.SourcePolicyType", "resource"},
    {"SimulatePrincipalPolicy",
     "{" ANN ",'ActionNames':['ecs:RunTask'],'PermissionsBoundaryPolicyInputList':['" READS "']}",
     NULL, RESULT "PermissionsBoundaryDecisionDetail.AllowedByPermissionsBoundary", "false"},
    {"SimulatePrincipalPolicy",
     "{'PolicySourceArn':'" ACCOUNT "user/eve','ActionNames':['ecs:RunTask']}", "NoSuchEntity",
     NULL, "user/eve cannot be found"},
    {"SimulatePrincipalPolicy", "{'PolicySourceArn':'ann','ActionNames':['ecs:RunTask']}",
     "InvalidInput", NULL, "must be the ARN of a user, group or role"},
};

TEST(a_users_policies_and_those_of_groups_decide)
{
    run_steps(principal);
}

#define CUSTOM "'PolicyInputList':['" READS "']"

static const struct step custom[] = {
    {"SimulateCustomPolicy", "{" CUSTOM ",'ActionNames':['ecs:DescribeTasks','ecs:RunTask']}", NULL,
     "EvaluationResults.1.EvalDecision", "implicitDeny"},
    {"SimulateCustomPolicy",
     "{" CUSTOM ",'ActionNames':['ecs:DescribeTasks'],'ResourceArns':['a','b','c'],'MaxItems':2}",
     NULL, "EvaluationResults", "2"},
    {"SimulateCustomPolicy",
     "{" CUSTOM ",'ActionNames':['ecs:DescribeTasks'],'ResourceArns':['a','b','c'],'MaxItems':2}",
     NULL, "IsTruncated", "true"},
    {"SimulateCustomPolicy",
     "{" CUSTOM ",'ActionNames':['sqs:SendMessage'],'ResourcePolicy':'" TO_ANN
     "','CallerArn':'" ACCOUNT "user/ann'}",
     NULL, RESULT "EvalDecision", "allowed"},
    {"SimulateCustomPolicy",
     "{" CUSTOM ",'ActionNames':['sqs:SendMessage'],'ResourcePolicy':'" TO_ANN "'}", "InvalidInput",
     NULL, "needs a CallerArn"},
    {"SimulateCustomPolicy", "{'PolicyInputList':['{}'],'ActionNames':['ecs:RunTask']}",
     "InvalidInput", NULL, "PolicyInputList.1: A policy needs a Statement"},
    {"SimulateCustomPolicy", "{" CUSTOM ",'ActionNames':['ecs:*']}", "InvalidInput", NULL,
     "not an action such as ecs:RunTask"},
    {"SimulateCustomPolicy", "{" CUSTOM ",'ActionNames':['ecs:RunTask'],'MaxItems':0}",
     "InvalidInput", NULL, "MaxItems"},
};

TEST(documents_are_tried_before_they_are_stored)
{
    run_steps(custom);
}

static void open_simulated(void)
{
    world_open();
    run_steps(setup_steps);
}

SUITE(.set_up = open_simulated, .tear_down = world_close);
