/* Tests for event patterns and paths into events. ' stands for ". */
#include <string.h>

#include "server/base/mem.h"
#include "server/services/events/api/json/event_json.h"
#include "server/services/events/api/json/pattern.h"
#include "tests/unit/cases.h"

static char *quoted(const char *text)
{
    char *copy = mem_string(text);

    for (char *at = copy; (at = strchr(at, '\''));)
        *at = '"';
    return copy;
}

static json_t *parsed(const char *text)
{
    scope(text_free) char *json = quoted(text);

    return document_parse(json);
}

static const char event[] =
    "{'source':'aws.ecs','id':12345678901234567,'detail':{'status':'STOPPED','ip':'10.0.3.7',"
    "'price':0.1,'file':'dir/a*b.PNG','none':null,'empty':[],'tags':[['a'],'b'],"
    "'containers':[{'name':'web','exitCode':0},{'name':'side','exitCode':137}]}}";

static const struct {
    const char *pattern;
    bool fits;
} matches[] = {
    {"{'source':['shop','aws.ecs']}", true},
    {"{'source':['aws.ecs'],'detail':{'status':['RUNNING']}}", false},
    {"{'detail.status':['STOPPED']}", true},
    {"{'id':[12345678901234568]}", false},
    {"{'detail':{'price':[0.1000001]}}", false},
    {"{'detail':{'price':[{'numeric':['>',0,'<=',0.1]}]}}", true},
    {"{'detail':{'price':[{'numeric':['<',0.1]}]}}", false},
    {"{'detail':{'none':[null]}}", true},
    {"{'detail':{'missing':[null]}}", false},
    {"{'detail':{'tags':['a']}}", true},
    {"{'detail':{'ip':[{'cidr':'10.0.0.0/22'}]}}", true},
    {"{'detail':{'ip':[{'cidr':'10.0.0.0/23'}]}}", false},
    {"{'detail':{'file':[{'wildcard':'dir/*.PNG'}]}}", true},
    {"{'detail':{'file':[{'wildcard':'*a\\\\*b*'}]}}", true},
    {"{'detail':{'file':[{'wildcard':'dir/\\\\*.PNG'}]}}", false},
    {"{'source':[{'wildcard':'aws.ecs'}]}", true},
    {"{'source':[{'wildcard':'aws'}]}", false},
    {"{'source':[{'wildcard':'ws*'}]}", false},
    {"{'source':[{'wildcard':'**s**s**'}]}", true},
    {"{'source':[{'wildcard':'*s*s*s'}]}", false},
    {"{'source':[{'wildcard':'aws.e*.ecs'}]}", false},
    {"{'detail':{'file':[{'suffix':'.png'}]}}", false},
    {"{'detail':{'file':[{'suffix':{'equals-ignore-case':'.png'}}]}}", true},
    {"{'detail':{'status':[{'anything-but':{'prefix':['RUN','STOP']}}]}}", false},
    {"{'detail':{'status':[{'anything-but':{'wildcard':'*ING'}}]}}", true},
    {"{'detail':{'missing':[{'anything-but':'x'}]}}", false},
    {"{'detail':{'containers':{'exitCode':[{'anything-but':0}]}}}", true},
    /* Both conditions must hold for the same element. */
    {"{'detail':{'containers':{'name':['web'],'exitCode':[137]}}}", false},
    /* "exists" matches only leaves. */
    {"{'detail':[{'exists':true}]}", false},
    {"{'detail':{'empty':[{'exists':false}]}}", true},
    {"{'detail':{'missing':{'deep':[{'exists':false}]}}}", true},
    {"{'$or':[{'source':['shop']},{'detail':{'status':[{'prefix':'STOP'}]}}]}", true},
    {"{'$or':[{'source':['shop']},{'id':[1]}]}", false},
};

TEST(an_event_fits_or_not, .rows = ROWS(matches))
{
    scope(document_free) json_t *pattern = parsed(matches[_i].pattern), *object = parsed(event);

    ck_assert_ptr_null(event_pattern_error(&event_patterns, pattern));
    ck_assert_msg(event_pattern_matches(&event_patterns, pattern, object) == matches[_i].fits, "%s",
                  matches[_i].pattern);
}

/* The caller frees the result. */
static json_t *parsed_repeating(const char *head, const char *piece, int times, const char *tail)
{
    scope(buffer_fini) struct buffer text = {0};

    buffer_append_text(&text, head);
    while (times-- > 0)
        buffer_append_text(&text, piece);
    buffer_append_text(&text, tail);
    return parsed(buffer_text(&text));
}

/* A quadratic match would exceed the test's timeout. */
TEST(a_long_wildcard_is_found_in_a_long_text)
{
    scope(document_free) json_t *pattern =
        parsed_repeating("{'a':[{'wildcard':'*", "a", 100000, "b*'}]}");
    scope(document_free) json_t *object = parsed_repeating("{'a':'", "a", 1000000, "bc'}");

    ck_assert(event_pattern_matches(&event_patterns, pattern, object));
}

/* Each pattern would match the last element of the object's list. */
static const struct {
    const char *head, *piece, *tail;
} long_lists[] = {
    {"{'a':[", "1,", "2]}"},
    {"{'a':[{'anything-but':[", "1,", "0]}]}"},
    {"{'$or':[", "{'a':[1]},", "{'a':[2]}]}"},
};

TEST(long_lists_are_compared_only_so_far, .rows = ROWS(long_lists))
{
    scope(document_free) json_t *pattern =
        parsed_repeating(long_lists[_i].head, long_lists[_i].piece, 400, long_lists[_i].tail);
    scope(document_free) json_t *some = parsed_repeating("{'a':[", "0,", 1000, "2]}");
    scope(document_free) json_t *many = parsed_repeating("{'a':[", "0,", 20000, "2]}");

    ck_assert(event_pattern_matches(&event_patterns, pattern, some));
    ck_assert(!event_pattern_matches(&event_patterns, pattern, many));
}

static const struct {
    const char *pattern, *why;
} faults[] = {
    {"{'source':", "a pattern must be an object"},
    {"{'source':'shop'}", "\"source\" must be an object or an array"},
    {"{'source':[]}", "\"source\" must be an object or an array"},
    {"{'source':[['a']]}", "Match value must be"},
    {"{'a':[{'cidr':'10.0.0.0/33'}]}", "CIDR block"},
    {"{'a':[{'wildcard':1}]}", "wildcard match pattern must be a string"},
    {"{'a':[{'anything-but':{'numeric':['=',1]}}]}", "Value of anything-but"},
    {"{'a':[{'regex':'.*'}]}", "match type regex"},
};

TEST(an_invalid_pattern_is_refused_with_a_reason, .rows = ROWS(faults))
{
    scope(document_free) json_t *pattern = parsed(faults[_i].pattern);
    scope(text_free) char *why = event_pattern_error(&event_patterns, pattern);

    ck_assert_msg(why && strstr(why, faults[_i].why), "%s: %s", faults[_i].pattern, why);
}

static const struct {
    const char *pattern;
    unsigned kinds; /* In addition to custom events. */
} listening[] = {
    {"{'source':['shop']}", 0},
    {"{'detail-type':['ECS Task State Change']}", 1 << EVENT_TASK},
    {"{'source':[{'prefix':'aws.'}],'detail-type':[{'suffix':'Action'}]}", 1 << EVENT_SERVICE},
    {"{'$or':[{'source':['a']},{'source':['b']}]}", (1 << EVENT_KINDS) - 1},
};

TEST(a_rule_listens_to_the_kinds_that_it_may_match, .rows = ROWS(listening))
{
    scope(text_free) char *pattern = quoted(listening[_i].pattern);

    ck_assert_uint_eq(event_kinds_of_pattern(pattern), listening[_i].kinds | 1 << EVENT_CUSTOM);
}

static const struct {
    const char *path, *found;
} paths[] = {
    {"$.detail.price", "0.1"},
    {"$.detail.containers[1].name", "'side'"},
    {"$.detail.containers[*].exitCode", "[0,137]"},
    {"$.detail.containers[0].*", "['web',0]"},
    {"$.detail.containers[2]", ""},
    {"$.source.more", ""},
    {"detail", ""},
    {"$.detail[", ""},
};

TEST(a_path_names_a_part, .rows = ROWS(paths))
{
    scope(document_free) json_t *object = parsed(event);
    scope(document_free) json_t *found = json_path_find(object, paths[_i].path);
    scope(text_free) char *expected = quoted(paths[_i].found);
    scope(buffer_fini) struct buffer text = {0};

    if (found)
        document_print(found, &text);
    ck_assert_str_eq(buffer_text(&text), expected);
}

TEST(numbers_are_printed_with_the_digits_that_they_need)
{
    static const char text[] =
        "{\"a\\\"\":[0.1,0.30000000000000004,1700000000.123456,2.0,3],\"b\":{},\"c\":[]}";
    scope(document_free) json_t *object = document_parse(text);
    scope(buffer_fini) struct buffer printed = {0};

    document_print(object, &printed);
    ck_assert_str_eq(buffer_text(&printed), text);
}

TEST(minifying_keeps_texts_and_numbers)
{
    char text[] = "{ \"a b\" : \"c \\\" d\\\\\" ,\r\n\t\"n\": 1.10e400 }";

    document_minify(text);
    ck_assert_str_eq(text, "{\"a b\":\"c \\\" d\\\\\",\"n\":1.10e400}");
}
