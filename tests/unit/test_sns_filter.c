/* Test subscription filter policies: the examples in the SNS documentation, and invalid
 * policies. */
#include <string.h>

#include "server/base/mem.h"
#include "server/services/sns/api/filter.h"
#include "tests/unit/cases.h"

/* ---- messages with attributes */

struct attribute {
    const char *type, *value;
};

#define TEXT(value)                                                                                \
    {                                                                                              \
        "String", value                                                                            \
    }
#define NUMBER(value)                                                                              \
    {                                                                                              \
        "Number", value                                                                            \
    }
#define TEXTS(value)                                                                               \
    {                                                                                              \
        "String.Array", value                                                                      \
    }
#define NOTHING                                                                                    \
    {                                                                                              \
        NULL, NULL                                                                                 \
    }

static const struct attribute_case {
    const char *wanted; /* The conditions for the attribute "a", with ' for ". */
    struct attribute attribute;
    bool matches;
} by_attribute[] = {
    {"['rugby','tennis']", TEXT("rugby"), true},
    {"['rugby','tennis']", TEXT("baseball"), false},
    {"['rugby']", TEXT("Rugby"), false},
    {"['rugby']", TEXTS("[\"tennis\",\"rugby\"]"), true},
    {"['rugby']", NOTHING, false},
    {"[{'prefix':'bas'}]", TEXT("basketball"), true},
    {"[{'prefix':'bas'}]", TEXT("rugby"), false},
    {"[{'suffix':'ball'}]", TEXT("baseball"), true},
    {"[{'suffix':'ball'}]", TEXT("all"), false},
    {"[{'equals-ignore-case':'tennis'}]", TEXT("TENNIS"), true},
    {"[{'anything-but':['rugby','tennis']}]", TEXT("football"), true},
    {"[{'anything-but':['rugby','tennis']}]", TEXT("rugby"), false},
    {"[{'anything-but':['rugby','tennis']}]", TEXTS("[\"rugby\",\"baseball\"]"), true},
    {"[{'anything-but':'rugby'}]", TEXT("rugby"), false},
    {"[{'anything-but':['rugby']}]", NOTHING, false},
    {"[{'anything-but':{'prefix':'order-'}}]", TEXT("data-entry"), true},
    {"[{'anything-but':{'prefix':'order-'}}]", TEXT("order-cancelled"), false},
    {"[{'anything-but':[100,500]}]", NUMBER("100.1"), true},
    {"[{'anything-but':[100,500]}]", NUMBER("100"), false},
    {"[{'numeric':['=',301.5]}]", NUMBER("3.015e2"), true},
    {"[{'numeric':['=',301.5]}]", NUMBER("301.51"), false},
    {"[{'numeric':['>',0,'<=',150]}]", NUMBER("150"), true},
    {"[{'numeric':['>',0,'<=',150]}]", NUMBER("0"), false},
    {"[{'numeric':['<',0]}]", NUMBER("-1"), true},
    {"[{'numeric':['<',0]}]", TEXT("-1"), false},
    {"[{'exists':true}]", TEXT("x"), true},
    {"[{'exists':true}]", NOTHING, false},
    {"[{'exists':false}]", NOTHING, true},
    {"[{'exists':false}]", TEXT("x"), false},
    {"[{'exists':true}]", {"Binary", NULL}, false},
    {"['x',{'exists':false}]", NOTHING, true},
    {"[100]", NUMBER("100.0"), true},
    {"['100']", NUMBER("100"), false},
};

static char *quoted(const char *text)
{
    char *copy = mem_string(text);

    for (char *at = copy; *at; at++)
        if (*at == '\'')
            *at = '"';
    return copy;
}

static bool policy_matches(const char *policy, const struct attribute *attribute)
{
    Sns__MessageAttributeValue value = SNS__MESSAGE_ATTRIBUTE_VALUE__INIT;
    Sns__MessageAttribute one = SNS__MESSAGE_ATTRIBUTE__INIT, *all[] = {&one};
    State__TopicMessage message = STATE__TOPIC_MESSAGE__INIT;

    value.data_type = (char *)(uintptr_t)attribute->type;
    value.string_value = (char *)(uintptr_t)attribute->value;
    one.name = (char *)"a";
    one.value = &value;
    message.attributes = all;
    message.n_attributes = attribute->type ? 1 : 0;
    return filter_accepts(policy, false, &message);
}

TEST(an_attribute_matches_as_documented, .rows = ROWS(by_attribute))
{
    const struct attribute_case *row = &by_attribute[_i];
    scope(text_free) char *wanted = quoted(row->wanted);
    scope(text_free) char *policy = mem_format("{\"a\":%s}", wanted);
    scope(text_free) char *why = filter_problem(policy, false);

    ck_assert_msg(!why, "%s: %s", policy, why);
    ck_assert_msg(policy_matches(policy, &row->attribute) == row->matches, "%s and %s", policy,
                  row->attribute.value);
}

/* ---- bodies */

static const struct body_case {
    const char *policy, *body;
    bool matches;
} by_body[] = {
    {"{'store':['a'],'price':[{'numeric':['>',10]}]}", "{'store':'a','price':11}", true},
    {"{'store':['a'],'price':[{'numeric':['>',10]}]}", "{'store':'a','price':9}", false},
    {"{'store':['a'],'price':[{'numeric':['>',10]}]}", "{'store':'a'}", false},
    {"{'order':{'state':['open']}}", "{'order':{'state':'open'}}", true},
    {"{'order':{'state':['open']}}", "{'order':{'state':'done'}}", false},
    {"{'order':{'state':['open']}}", "{'order':[{'state':'done'},{'state':'open'}]}", true},
    {"{'order':{'state':[{'exists':false}]}}", "{}", true},
    {"{'tags':['b']}", "{'tags':['a','b']}", true},
    {"{'live':[true]}", "{'live':true}", true},
    {"{'live':[null]}", "{'live':false}", false},
    {"{'$or':[{'a':['1']},{'b':['2']}]}", "{'b':'2'}", true},
    {"{'$or':[{'a':['1']},{'b':['2']}]}", "{'b':'1'}", false},
    {"{'store':['a']}", "no JSON", false},
    {"{'store':[{'exists':false}]}", "['a']", false},
};

TEST(a_body_fits_by_its_members, .rows = ROWS(by_body))
{
    const struct body_case *row = &by_body[_i];
    scope(text_free) char *policy = quoted(row->policy), *body = quoted(row->body);
    scope(text_free) char *why = filter_problem(policy, true);
    State__TopicMessage message = STATE__TOPIC_MESSAGE__INIT;

    message.message = body;
    ck_assert_msg(!why, "%s: %s", policy, why);
    ck_assert_msg(filter_accepts(policy, true, &message) == row->matches, "%s and %s", policy,
                  body);
}

/* ---- what is refused */

static const struct refusal {
    const char *policy;
    bool of_body;
    const char *substring;
} refused[] = {
    {"no JSON", false, "failed to parse JSON"},
    {"['a']", false, "failed to parse JSON"},
    {"{'a':'b'}", false, "must be an object or an array"},
    {"{'a':[]}", false, "must be an object or an array"},
    {"{'a':{'b':['c']}}", false, "does not support nested"},
    {"{'a':[{'regex':'a.*'}]}", false, "does not support the match type regex"},
    {"{'a':[{'prefix':1}]}", false, "prefix match pattern"},
    {"{'a':[{'exists':'x'}]}", false, "exists match pattern"},
    {"{'a':[{'numeric':['~',1]}]}", false, "Value of numeric"},
    {"{'a':[{'numeric':['<']}]}", false, "Value of numeric"},
    {"{'a':[{'anything-but':[]}]}", false, "Value of anything-but"},
    {"{'a':[['b']]}", false, "Match value must be"},
    {"{'$or':[{'a':['b']}]}", false, "$or"},
    {"{'a':['1'],'b':['1'],'c':['1'],'d':['1'],'e':['1'],'f':['1']}", false, "too complex"},
    {"{'a':[1,2,3,4,5,6,7,8],'b':[1,2,3,4,5,6,7,8],'c':[1,2,3]}", true, "too complex"},
    {"{'a':{'a':{'a':{'a':{'a':{'a':{'a':{'a':{'a':{'a':{'a':{'a':[1]}}}}}}}}}}}}", true,
     "nested at most 10 levels deep"},
};

TEST(a_policy_that_cannot_be_followed_is_refused, .rows = ROWS(refused))
{
    const struct refusal *row = &refused[_i];
    scope(text_free) char *policy = quoted(row->policy);
    scope(text_free) char *why = filter_problem(policy, row->of_body);

    ck_assert_msg(why && strstr(why, row->substring), "%s: %s", policy, why ? why : "taken");
}
