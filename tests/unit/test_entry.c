/*
 * The request that a listener's rules forward to a service, who gave a response, and redirects.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/load/listener_rules.h"
#include "tests/unit/cases.h"

/* JSON, with ' for ". */
#define TO(group)         "'Actions': [{'TargetGroupArn': 'arn/" group "'}]"
#define FIXED             "'Actions': [{'Type': 'fixed-response'}]"
#define DEFAULT(action)   "{'Priority': 'default', " action "}"
#define RULE(n, if, then) "{'Priority': '" #n "', 'Conditions': [" if "], " then "}, "
#define HOST(pattern)     "{'Field': 'host-header', 'Values': ['" pattern "']}"
#define PATH(pattern)     "{'Field': 'path-pattern', 'PathPatternConfig': {'Values': ['" pattern "']}}"
#define SECRET                                                                                     \
    "{'Field': 'http-header', 'HttpHeaderConfig': {'HttpHeaderName': 'X-Key', 'Values': ['k*']}}"
#define QUERY                                                                                      \
    "{'Field': 'query-string', 'QueryStringConfig': {'Values': [{'Key': 'v', 'Value': '2'}]}}"
#define POST "{'Field': 'http-request-method', 'HttpRequestMethodConfig': {'Values': ['POST']}}"
#define SPLIT(weight)                                                                              \
    "'Actions': [{'ForwardConfig': {'TargetGroups': [{'TargetGroupArn': 'arn/own', "               \
    "'Weight': " #weight "}, {'TargetGroupArn': 'arn/other', 'Weight': 1}]}}]"

static json_t *parse_quoted(const char *list)
{
    scope(text_free) char *text = mem_format("[%s]", list ? list : "");
    json_t *parsed;

    for (char *at = text; (at = strchr(at, '\''));)
        *at = '"';
    parsed = json_loads(text, 0, NULL);
    ck_assert_msg(parsed, "%s", text);
    return parsed;
}

/* `found` is HOST|PATH|HEADERS|SIBLINGS, after a ! if that is not forwarded. */
static const struct {
    const char *rules, *found, *names, *host, *path;
} listeners[] = {
    {DEFAULT(TO("own")), .found = "|/||"},
    {DEFAULT(FIXED), .found = NULL},
    {DEFAULT(TO("other")), .found = NULL},
    {DEFAULT(SPLIT(0)), .found = NULL},
    {DEFAULT(SPLIT(1)), .found = "|/||other "},
    {DEFAULT(TO("own")), "www.a.test|/||", .names = "'*.a.test'"},
    {RULE(1, HOST("a.test"), FIXED) DEFAULT(TO("own")), "b.a.test|/||",
     .names = "'a.test', 'b.a.test'"},
    {RULE(1, HOST("api.*"), TO("own")) DEFAULT(FIXED), "api.www|/||", .names = "'a.test'"},
    {RULE(1, HOST("A.test"), TO("own")) DEFAULT(FIXED), "a.test|/||", .host = "a.test"},
    {RULE(1, HOST("a.test"), TO("own")) DEFAULT(FIXED), "!b.test|/up||", .host = "b.test"},
    {RULE(1, PATH("/*"), TO("own")) DEFAULT(FIXED), .found = "|/||"},
    {RULE(1, PATH("/api/*"), TO("own")) DEFAULT(TO("other")), .found = "|/api/||"},
    {RULE(1, PATH("/u?"), TO("own")) DEFAULT(TO("other")), .found = "|/up||"},
    {RULE(1, PATH("/api"), TO("own")) DEFAULT(FIXED), "|/api?x||", .path = "/api?x"},
    {RULE(1, PATH("/api/*"), TO("own")) DEFAULT(FIXED), "!|/db||", .path = "/db"},
    {RULE(10, PATH("/a"), TO("own")) RULE(9, PATH("*"), FIXED) DEFAULT(FIXED), .found = "!|/a||"},
    {RULE(1, SECRET ", " QUERY, TO("own")) DEFAULT(FIXED), .found = "|/?v=2|X-Key: ka\r\n|"},
    {RULE(1, POST ", " PATH("/a"), TO("own")) DEFAULT(FIXED), .found = "!|/a||"},
};

TEST(a_request_is_found_that_the_rules_forward_to_the_service, .rows = ROWS(listeners))
{
    json_auto_t *rules = parse_quoted(listeners[_i].rules);
    json_auto_t *names = parse_quoted(listeners[_i].names);
    json_auto_t *groups = json_pack("{s:b}", "arn/own", true);
    const struct rules_query query = {
        rules, groups, names, "/up", listeners[_i].host, listeners[_i].path};
    scope(text_free) char *found = NULL;
    struct service_entry entry = {0};

    if (rules_find_request(&query, &entry))
        found = mem_format("%s%s|%s|%s|%s", entry.is_routed ? "" : "!", entry.host, entry.path,
                           entry.headers, entry.siblings);
    ck_assert_pstr_eq(found, listeners[_i].found);
}

/* ---- redirects */

static const struct {
    const char *location, *url;
} redirects[] = {
    {"/login?next=/#top", "http://a.test:8080/login?next=/"},
    {"pay", "http://a.test:8080/cart/pay"},
    {"?page=2", "http://a.test:8080/cart/show?page=2"},
    {"https://A.test", "https://a.test:443/"},
    {"https://a.test:443?x", "https://a.test:443/?x"},
    {"//a.test:8080/x", "http://a.test:8080/x"},
    {"http://a.test/", NULL},
    {"http://a.test:443/", NULL},
    {"https://a.test.example/", NULL},
    {"https://a.test:443@example/", NULL},
    {"mailto:a@a.test", NULL},
    {"../x", NULL},
    {"/a b", NULL},
};

TEST(a_redirect_is_followed_only_to_the_same_host_and_load_balancer, .rows = ROWS(redirects))
{
    scope(text_free) char *head =
        mem_format("HTTP/1.1 302 Found\r\nLocation: %s\r\n\r\n", redirects[_i].location);
    scope(response_parser_fini) struct response_parser response = {0};
    struct service_entry entry = {.address.sin_port = htons(8080),
                                  .host = "a.test",
                                  .path = "/cart/show?id=1/2",
                                  .listeners = {{443, true}}};
    scope(text_free) char *url = NULL;

    response_parser_feed(&response, head, strlen(head));
    ck_assert_int_eq(entry_follow(&entry, &response), redirects[_i].url != NULL);
    url = entry_url(&entry);
    ck_assert_str_eq(url, redirects[_i].url ?: "http://a.test:8080/cart/show?id=1/2");
}
