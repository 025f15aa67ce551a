/* Tests CloudWatch Logs filter patterns: which lines match, and which patterns are refused. */
#include <string.h>

#include "server/api/logs/pattern.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

#define LINE "{\"level\":\"ERROR\",\"ms\":512,\"a\":[{\"b\":null}],\"ok\":true,\"path\":\"/api/x\"}"

#define HIT "127.0.0.1 - frank [10/Oct/2000:13:25:15 -0700] \"GET /a.html HTTP/1.0\" 404 1534"

static const struct {
    const char *pattern, *line;
    bool matches;
} rows[] = {
    {NULL, "anything", true},
    {"  ", "anything", true},
    {"ERROR", "[ERROR 400] BAD REQUEST", true},
    {"ERROR", "an error", false},
    {"ERROR", "ERRORS", true},
    {"\"ERROR\" \"Exception\"", "[ERROR] Caught IllegalArgumentException", true},
    {"\"ROR 40\"", "an ERROR 400", true},
    {"?Error ?Exception", "TypeError: x", true},
    {"ERROR -Timeout", "ERROR: SocketTimeoutException", false},
    {"ERROR", "", false},
    {"ERROR ARGUMENTS", "ERROR: MISSING ARGUMENTS", true},
    {"ERROR ARGUMENTS", "ERROR: OTHER", false},
    {"\"BAD REQUEST\"", "400 BAD REQUEST", true},
    {"\"BAD REQUEST\"", "REQUEST BAD", false},
    {"\"say \\\"x\\\"\"", "they say \"x\"", true},
    {"?ERROR ?WARN", "WARN: low", true},
    {"?ERROR ?WARN", "INFO: fine", false},
    {"ERROR -EXITING", "ERROR: 1", true},
    {"ERROR -EXITING", "ERROR: EXITING", false},
    {"-\"GET /\"", "GET / 200", false},
    {"{ $.level = \"ERROR\" }", LINE, true},
    {"{ $.level = ERR* }", LINE, true},
    {"{ $.level != \"ERROR\" }", LINE, false},
    {"{ $.level = \"ERROR\" }", "level ERROR", false},
    {"{$.ms > 500 && $.ms<=512}", LINE, true},
    {"{ $.ms = 512 }", LINE, true},
    {"{ $.ms < 512 || $.path = \"*/x\" }", LINE, true},
    {"{ ($.ms < 512 || $.ok IS TRUE) && $.ok IS FALSE }", LINE, false},
    {"{ $.a[0].b IS NULL }", LINE, true},
    {"{ $.a[1].b IS NULL }", LINE, false},
    {"{ $.none NOT EXISTS }", LINE, true},
    {"{ $.ms EXISTS }", LINE, true},
    {"{ $.path = \"/a*i/*\" }", LINE, true},
    {"{ $.ms = * }", LINE, true},
    {"{ $.ms = 5* }", LINE, true},
    {"{ $.none = * }", LINE, false},
    {"{ $.path = %^/api/[a-z]$% && $.level != %WARN|INFO% }", LINE, true},
    {"{ $.path = %^api% }", LINE, false},
    {"%AUTHORIZED%", "[ERROR 401] UNAUTHORIZED REQUEST", true},
    {"%timed? ?out%", "\xff\xfe it has\ntimed out", true},
    {"%^[hc]at|dog$%", "a cat", false},
    {"%^[hc]at|dog$%", "a dog", true},
    {"%(a+)+b%", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa b", false},
    {"[]", HIT, true},
    {"[ip, user, name, time, request, status, bytes > 1000]", HIT, true},
    {"[ip, user, name, time, request, status, bytes > 2000]", HIT, false},
    {"[ip, user, name, time, request, status, bytes, more]", HIT, false},
    {"[ip, user, name, time, request = *html*, status=4*, bytes]", HIT, true},
    {"[..., status = 404.0, bytes]", HIT, true},
    {"[..., status = 5*, bytes]", HIT, false},
    {"[..., status = 4* && status != 404, bytes]", HIT, false},
    {"[..., (status = 5* || status = 4*) && bytes >= 1534, bytes]", HIT, true},
    {"[..., request=*.html*, status=4*,]", HIT, true},
    {"[ip = %^127\\.[0-9]{1,3}%, ..., bytes]", HIT, true},
    {"[ip, user = \"-\", ...]", HIT, true},
    {"[a, ..., b]", "one two", true},
    {"[a, ..., b]", "one", false},
    {"[w1 = ERROR || w1 = WARN, w2]", "WARN the disk is full", true},
    {"[w1, w2 = \"the disk*\"]", "WARN the disk is full", true},
    {"[w1 > 5, w2]", "nan x", false},
    {"[a = \"[open\", b = \"\\\"too\"]", "[open \"too", true},
};

TEST(a_pattern_finds_its_lines, .rows = ROWS(rows))
{
    scope(log_pattern_free) struct log_pattern *pattern = NULL;
    char *problem = NULL;

    ck_assert_int_eq(log_pattern_parse(rows[_i].pattern, &pattern, &problem), 0);
    ck_assert_msg(
        log_pattern_matches(pattern, (struct bytes){rows[_i].line, strlen(rows[_i].line)}) ==
            rows[_i].matches,
        "%s of %s", rows[_i].pattern, rows[_i].line);
}

static const struct {
    const char *pattern, *line, *selector, *value;
} selected[] = {
    {"{ $.ms > 0 }", LINE, "$.ms", "512"},
    {"{ $.ms > 0 }", LINE, "$.level", "ERROR"},
    {"{ $.ms > 0 }", LINE, "$.a", NULL},
    {"{ $.ms > 0 }", "{\"ms\":0.1}", "$.ms", "0.1"},
    {"[..., request, status, bytes]", HIT, "$request", "GET /a.html HTTP/1.0"},
    {"[..., request, status, bytes]", HIT, "$4", "10/Oct/2000:13:25:15 -0700"},
    {"[..., request, status, bytes]", HIT, "$8", NULL},
    {"[level, rest]", "WARN \"a\" b \n", "$rest", "\"a\" b"},
    {"[level, rest]", "WARN \"a \\\" b\"", "$rest", "a \\\" b"},
};

TEST(a_selector_finds_its_value, .rows = ROWS(selected))
{
    scope(log_pattern_free) struct log_pattern *pattern = NULL;
    struct log_selection selection = {.selector = selected[_i].selector};
    char *problem = NULL;

    ck_assert_int_eq(log_pattern_parse(selected[_i].pattern, &pattern, &problem), 0);
    ck_assert(log_pattern_has_selector(pattern, selection.selector));
    ck_assert(log_pattern_select(
        pattern, (struct bytes){selected[_i].line, strlen(selected[_i].line)}, &selection, 1));
    ck_assert_pstr_eq(selection.value, selected[_i].value);
    free(selection.value);
}

static const struct {
    const char *pattern, *why;
} refused[] = {
    {"\"open", "quotation mark"},
    {"%ERR", "must end with %"},
    {"%a)(b%", "malformed"},
    {"%%", "malformed"},
    {"%(a+)\\1%", "back reference"},
    {"%a% b", "expression cannot be combined"},
    {"b %a%", "expression cannot be combined"},
    {"{ $.a = %a% || $.a = %b% || $.a = %c% }", "more than two"},
    {"{ $.a > %a% }", "numbers"},
    {"{ $.a[*] = 1 }", "not supported"},
    {"[a, b", "bracket"},
    {"[a b]", "comparison"},
    {"[a, a]", "same name"},
    {"[..., a, ...]", "once"},
    {"[a = 1 && c = 2, b]", "not in the pattern"},
    {"[a] b", "after its end"},
    {"ERROR ?WARN", "with ? cannot be combined"},
    {"{ $.a = 1", "brace"},
    {"{ a = 1 }", "$.NAME"},
    {"{ $.a < b }", "numbers"},
    {"{ ($.a = 1 }", "parenthesis"},
    {"{ $.a }", "comparison"},
    {"{ $.a = 1 } b", "after its end"},
    {"{}", "$.NAME"},
    {"-", "empty"},
    {"{ $.a = \"b }", "quotation"},
};

TEST(an_invalid_pattern_is_refused, .rows = ROWS(refused))
{
    struct log_pattern *pattern = NULL;
    scope(text_free) char *problem = NULL;

    ck_assert_int_eq(log_pattern_parse(refused[_i].pattern, &pattern, &problem),
                     LOG_PATTERN_REFUSED);
    ck_assert_ptr_nonnull(strstr(problem, refused[_i].why));
}

TEST(a_deep_pattern_is_refused)
{
    char text[LOG_PATTERN_CHARS + 1];
    struct log_pattern *pattern = NULL;
    scope(text_free) char *problem = NULL;

    memset(text, '(', sizeof text - 1);
    text[0] = '{';
    text[sizeof text - 1] = '\0';
    ck_assert_int_eq(log_pattern_parse(text, &pattern, &problem), LOG_PATTERN_REFUSED);
}

/* Return whether `regex` matches a line made of `begin`, `count` letters 'a', and `end`. */
static bool regex_matches(const char *regex, const char *begin, size_t count, const char *end)
{
    scope(log_pattern_free) struct log_pattern *pattern = NULL;
    scope(buffer_fini) struct buffer line = {0};
    scope(text_free) char *problem = NULL;

    ck_assert_int_eq(log_pattern_parse(regex, &pattern, &problem), 0);
    buffer_append_format(&line, "%s", begin);
    memset(buffer_extend(&line, count), 'a', count);
    buffer_append_format(&line, "%s", end);
    return log_pattern_matches(pattern, (struct bytes){line.base, line.len});
}

TEST(an_ordinary_expression_is_found_in_a_long_line)
{
    ck_assert(regex_matches("%.*ERROR%", "", 2000, "\nERROR"));
    ck_assert(regex_matches("%.*ERROR%", "ERROR", 120000, ""));
    ck_assert(regex_matches("%ERROR%", "", 250000, "ERROR"));
}

TEST(an_expression_that_needs_much_memory_gives_up)
{
    scope(buffer_fini) struct buffer regex = {0};

    buffer_append_format(&regex, "%%(?:.");
    for (size_t i = 0; i < 400; i++)
        buffer_append_format(&regex, "()");
    buffer_append_format(&regex, ")*z%%");
    ck_assert(regex_matches(buffer_text(&regex), "", 1, "z"));
    ck_assert(!regex_matches(buffer_text(&regex), "", 20, "z")); /* It would take 100 MB. */
}

TEST(the_work_for_a_line_is_bounded_as_a_whole)
{
    /* No single start position needs many steps, but all of them together do. */
    ck_assert(regex_matches("%a{1,500}[^c][bc]%", "", 50, " b"));
    ck_assert(!regex_matches("%a{1,500}[^c][bc]%", "", 50000, " b"));
    /* These steps are few, but each one reads up to 60,000 characters. */
    ck_assert(!regex_matches("%(?:[ab]{60000}[cd]|x)%", "", 250000, " x"));
    ck_assert(!regex_matches("%(?:[ab]+[cd]|x)%", "", 250000, " x"));
}
