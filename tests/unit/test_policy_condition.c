/*
 * Tests policy conditions. Each row has a condition, the request's keys, and the expected result.
 */
#include "tests/unit/cases.h"
#include "tests/unit/policy_world.h"

static const struct {
    const char *condition; /* In a statement that otherwise allows everything. */
    const char *keys;
    bool holds;
} rows[] = {
    /* Strings */
    {"'StringEquals':{'aws:username':'ann'}", "aws:username=ann", true},
    {"'StringEquals':{'aws:username':'ann'}", "aws:username=Ann", false},
    {"'StringEquals':{'aws:username':'ann'}", "AWS:UserName=ann", true},
    {"'StringEquals':{'aws:username':['bob','ann']}", "aws:username=ann", true},
    {"'StringEquals':{'aws:username':'a*'}", "aws:username=ann", false},
    {"'StringEquals':{'aws:username':'ann'}", "", false},
    {"'StringNotEquals':{'aws:username':'ann'}", "aws:username=bob", true},
    {"'StringNotEquals':{'aws:username':['bob','ann']}", "aws:username=ann", false},
    {"'StringNotEquals':{'aws:username':'ann'}", "", true},
    {"'StringEqualsIfExists':{'aws:username':'ann'}", "", true},
    {"'StringEqualsIfExists':{'aws:username':'ann'}", "aws:username=bob", false},
    {"'StringNotEqualsIfExists':{'aws:username':'ann'}", "", true},
    {"'StringEqualsIgnoreCase':{'aws:username':'ANN'}", "aws:username=ann", true},
    {"'StringNotEqualsIgnoreCase':{'aws:username':'ANN'}", "aws:username=ann", false},
    {"'StringLike':{'aws:username':'a*'}", "aws:username=ann", true},
    {"'StringLike':{'aws:username':'a*'}", "aws:username=Ann", false},
    {"'StringLike':{'aws:username':'?nn'}", "aws:username=ann", true},
    {"'StringLike':{'aws:username':'?nn'}", "aws:username=nn", false},
    {"'StringLike':{'aws:username':'?nn'}", "aws:username=\xc3\xa4nn", true},
    {"'StringLike':{'aws:username':'?*?'}", "aws:username=\xe2\x82\xac", false},
    {"'StringLike':{'aws:username':'*n*n*b'}", "aws:username=annnab", true},
    {"'StringLike':{'aws:username':'*n*n*b'}", "aws:username=annnabc", false},
    {"'StringLike':{'aws:username':''}", "aws:username=", true},
    {"'StringNotLike':{'aws:username':['b*','a*']}", "aws:username=ann", false},

    /* Several conditions */
    {"'StringEquals':{'aws:username':'ann','aws:userid':'1'}", "aws:username=ann", false},
    {"'StringEquals':{'aws:username':'ann'},'Bool':{'aws:SecureTransport':true}",
     "aws:username=ann aws:SecureTransport=true", true},
    {"'StringEquals':{'aws:username':'ann'},'Bool':{'aws:SecureTransport':true}",
     "aws:username=ann aws:SecureTransport=false", false},

    /* Several values in the request */
    {"'ForAnyValue:StringEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=c|b", true},
    {"'ForAnyValue:StringEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=c|d", false},
    {"'ForAnyValue:StringEquals':{'aws:TagKeys':['a','b']}", "", false},
    {"'ForAnyValue:StringEqualsIfExists':{'aws:TagKeys':['a','b']}", "", true},
    {"'ForAnyValue:StringNotEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=a|c", true},
    {"'ForAnyValue:StringNotEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=a|b", false},
    {"'ForAnyValue:StringNotEquals':{'aws:TagKeys':['a','b']}", "", false},
    {"'ForAllValues:StringEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=a|b", true},
    {"'ForAllValues:StringEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=a|c", false},
    {"'ForAllValues:StringEquals':{'aws:TagKeys':['a','b']}", "", true},
    {"'ForAllValues:StringNotLike':{'aws:TagKeys':'a*'}", "aws:TagKeys=b|c", true},
    {"'ForAllValues:StringNotLike':{'aws:TagKeys':'a*'}", "aws:TagKeys=b|ab", false},
    {"'StringEquals':{'aws:TagKeys':'a'}", "aws:TagKeys=b|a", true},
    {"'StringNotEquals':{'aws:TagKeys':'a'}", "aws:TagKeys=b|a", false},

    /* ARNs */
    {"'ArnLike':{'aws:SourceArn':'arn:aws:sns:*:*:news'}", "aws:SourceArn=arn:aws:sns:eu:1:news",
     true},
    {"'ArnEquals':{'aws:SourceArn':'arn:aws:sns:*:1:n*'}",
     "aws:SourceArn=arn:aws:sns:eu:2:x:1:news", false},
    {"'ArnEquals':{'aws:SourceArn':'arn:aws:sns:*:*:n*'}", "aws:SourceArn=arn:aws:sns:eu:2:n:1:x",
     true},
    {"'ArnNotLike':{'aws:SourceArn':'arn:aws:sns:*:*:news'}", "aws:SourceArn=arn:aws:sns:eu:1:news",
     false},
    {"'ArnNotEquals':{'aws:SourceArn':'arn:aws:sns:*:*:news'}", "", true},
    {"'ArnLike':{'aws:SourceArn':'*'}", "aws:SourceArn=arn:aws:sns:eu:1:news", true},
    {"'ArnLike':{'aws:SourceArn':'*'}", "aws:SourceArn=news", false},

    /* Numbers */
    {"'NumericEquals':{'ecs:task-cpu':'1024'}", "ecs:task-cpu=1024.0", true},
    {"'NumericNotEquals':{'ecs:task-cpu':1024}", "ecs:task-cpu=1024", false},
    {"'NumericNotEquals':{'ecs:task-cpu':1024}", "ecs:task-cpu=many", true},
    {"'NumericLessThan':{'ecs:task-cpu':1024}", "ecs:task-cpu=1023", true},
    {"'NumericLessThan':{'ecs:task-cpu':1024}", "ecs:task-cpu=1024", false},
    {"'NumericLessThanEquals':{'ecs:task-cpu':1024}", "ecs:task-cpu=1024", true},
    {"'NumericGreaterThan':{'ecs:task-cpu':'-0.5'}", "ecs:task-cpu=-0.25", true},
    {"'NumericGreaterThan':{'ecs:task-cpu':9}", "ecs:task-cpu=10", true},
    {"'NumericGreaterThanEquals':{'ecs:task-cpu':9}", "ecs:task-cpu=8", false},
    {"'NumericGreaterThan':{'ecs:task-cpu':9}", "ecs:task-cpu=many", false},
    {"'NumericLessThanIfExists':{'ecs:task-cpu':9}", "", true},

    /* Dates */
    {"'DateLessThan':{'aws:CurrentTime':'2027-01-01'}", "aws:CurrentTime=2026-12-31T23:59:59Z",
     true},
    {"'DateLessThan':{'aws:CurrentTime':'2027'}", "aws:CurrentTime=2027-01-01T00:00:00Z", false},
    {"'DateLessThanEquals':{'aws:CurrentTime':'2027-01'}", "aws:CurrentTime=2027-01-01T00:00:00Z",
     true},
    {"'DateGreaterThan':{'aws:CurrentTime':'2026-12-24T08:00Z'}",
     "aws:CurrentTime=2026-12-24T08:00:01Z", true},
    {"'DateGreaterThanEquals':{'aws:EpochTime':'2026-12-24T08:00:00+01:00'}",
     "aws:EpochTime=1798095600", true},
    {"'DateEquals':{'aws:EpochTime':1798095600}", "aws:EpochTime=2026-12-24T07:00:00Z", true},
    {"'DateNotEquals':{'aws:EpochTime':1798095600}", "aws:EpochTime=1798095601", true},

    /* Booleans, binary values, addresses */
    {"'Bool':{'aws:SecureTransport':'True'}", "aws:SecureTransport=true", true},
    {"'Bool':{'aws:SecureTransport':'false'}", "", false},
    {"'BoolIfExists':{'aws:MultiFactorAuthPresent':'false'}", "", true},
    {"'BinaryEquals':{'kms:x':'QmluYXJ5'}", "kms:x=QmluYXJ5", true},
    {"'BinaryEquals':{'kms:x':'QmluYXJ5'}", "kms:x=Qmlu", false},
    {"'IpAddress':{'aws:SourceIp':'203.0.113.0/24'}", "aws:SourceIp=203.0.113.255", true},
    {"'IpAddress':{'aws:SourceIp':'203.0.113.0/24'}", "aws:SourceIp=203.0.114.0", false},
    {"'IpAddress':{'aws:SourceIp':'203.0.113.0/30'}", "aws:SourceIp=203.0.113.4", false},
    {"'IpAddress':{'aws:SourceIp':'203.0.113.7'}", "aws:SourceIp=::ffff:203.0.113.7", true},
    {"'IpAddress':{'aws:SourceIp':'2001:DB8:1234:5678::/64'}", "aws:SourceIp=2001:db8:1234:5678::1",
     true},
    {"'IpAddress':{'aws:SourceIp':'::/0'}", "aws:SourceIp=203.0.113.7", false},
    {"'IpAddress':{'aws:SourceIp':'0.0.0.0/0'}", "aws:SourceIp=203.0.113.7", true},
    {"'IpAddress':{'aws:SourceIp':'0.0.0.0/0'}", "aws:SourceIp=::1", false},
    {"'NotIpAddress':{'aws:SourceIp':['10.0.0.0/8','203.0.113.0/24']}", "aws:SourceIp=203.0.113.7",
     false},
    {"'NotIpAddress':{'aws:SourceIp':'10.0.0.0/8'}", "aws:SourceIp=203.0.113.7", true},

    /* Null */
    {"'Null':{'aws:TokenIssueTime':'true'}", "", true},
    {"'Null':{'aws:TokenIssueTime':'true'}", "aws:TokenIssueTime=2026-12-24T08:00:00Z", false},
    {"'Null':{'aws:TokenIssueTime':false}", "aws:TokenIssueTime=2026-12-24T08:00:00Z", true},
    {"'Null':{'aws:TokenIssueTime':false}", "", false},

    /* Variables */
    {"'StringEquals':{'aws:RequestTag/owner':'${aws:username}'}",
     "aws:username=ann aws:RequestTag/owner=ann", true},
    {"'StringEquals':{'aws:RequestTag/owner':'${AWS:UserName}'}",
     "aws:username=ann aws:RequestTag/owner=bob", false},
    {"'StringEquals':{'aws:RequestTag/owner':'${aws:username}'}", "aws:RequestTag/owner=ann",
     false},
    {"'StringNotEquals':{'aws:RequestTag/owner':'${aws:username}'}", "aws:RequestTag/owner=ann",
     true},
    {"'StringEquals':{'aws:RequestTag/owner':'${aws:TagKeys}'}",
     "aws:TagKeys=a|b aws:RequestTag/owner=a", false},
    {"'StringEquals':{'aws:userid':'${aws:PrincipalTag/team, \\'nobody\\'}'}", "aws:userid=nobody",
     true},
    {"'StringEquals':{'aws:userid':'${aws:PrincipalTag/team, \\'nobody\\'}'}",
     "aws:userid=nobody aws:PrincipalTag/team=blue", false},
    {"'StringLike':{'aws:userid':'${aws:username}-*'}", "aws:username=a*b aws:userid=a*b-1", true},
    {"'StringLike':{'aws:userid':'${aws:username}-*'}", "aws:username=a* aws:userid=ann-1", false},
    {"'StringLike':{'aws:userid':'${*}${?}${$}*'}", "aws:userid=*?$x", true},
    {"'StringLike':{'aws:userid':'${*}'}", "aws:userid=x", false},
    {"'ArnLike':{'aws:SourceArn':'arn:aws:sns:*:${aws:PrincipalAccount}:${aws:username}*'}",
     "aws:PrincipalAccount=1 aws:username=ann aws:SourceArn=arn:aws:sns:eu:1:ann-news", true},
};

/* Whether the statement allows the request depends only on its condition. */
TEST(a_condition_holds_or_not, .rows = ROWS(rows))
{
    scope(text_free) char *text =
        mem_format(ALLOW("'Action':'*','Resource':'*','Condition':{%s}"), rows[_i].condition);
    scope(test_keys_fini) struct test_keys keys;
    struct policy_request question = {
        .principal = {.arn = ANN}, .action = "ecs:RunTask", .resource = "*"};

    test_keys_init(&keys, rows[_i].keys);
    question.keys = keys.keys;
    question.key_count = keys.count;
    ck_assert_msg(allows(text, &question) == rows[_i].holds, "{%s} with \"%s\"", rows[_i].condition,
                  rows[_i].keys);
}

static const struct {
    const char *action, *keys;
    bool lenient, is_allowed;
} undecidable[] = {
    {"ecs:RunTask", "", false, false},
    {"ecs:RunTask", "", true, true},
    {"sqs:SendMessage", "", false, true},
    {"ecs:RunTask", "ecs:gateway=other", false, true}, /* A simulation can supply any key. */
};

TEST(a_deny_with_an_unsupported_key_holds_in_its_service, .rows = ROWS(undecidable))
{
    static const char text[] =
        "{'Version':'2012-10-17','Statement':[{'Effect':'Allow','Action':'*','Resource':'*'},"
        "{'Effect':'Deny','Action':'*','Resource':'*',"
        "'Condition':{'StringEquals':{'ecs:gateway':'g'}}}]}";
    scope(test_keys_fini) struct test_keys keys;
    struct policy_request question = {.principal = {.arn = ANN},
                                      .action = undecidable[_i].action,
                                      .resource = "*",
                                      .lenient = undecidable[_i].lenient};

    test_keys_init(&keys, undecidable[_i].keys);
    question.keys = keys.keys;
    question.key_count = keys.count;
    ck_assert(allows(text, &question) == undecidable[_i].is_allowed);
}

/* In the 2008 version, variables are literal strings. */
TEST(the_old_version_has_no_variables)
{
    static const char condition[] =
        "{'Version':'2008-10-17','Statement':{'Effect':'Allow','Action':'*','Resource':'*',"
        "'Condition':{'StringEquals':{'aws:userid':'${aws:username}'}}}}";
    scope(test_keys_fini) struct test_keys keys;
    struct policy_request question = {
        .principal = {.arn = ANN}, .action = "ecs:RunTask", .resource = "*"};

    test_keys_init(&keys, "aws:userid=${aws:username} aws:username=ann");
    question.keys = keys.keys;
    question.key_count = keys.count;
    ck_assert(allows(condition, &question));
}
