#include <arpa/inet.h>
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/lab/layout.h"
#include "tests/unit/cases.h"

static struct layout *layout_of(unsigned managers, unsigned zones, unsigned workers)
{
    struct layout_options options;

    layout_options_default(&options);
    options.managers = managers;
    options.zones = zones;
    options.workers = workers;
    return layout_new(&options);
}

static const struct {
    const char *name, *zone, *real, *face;
} expected_nodes[] = {
    {"m1", "us-east-1a", "127.1.1.1", "127.1.101.1"},
    {"m2", "us-east-1b", "127.2.1.1", "127.2.101.1"},
    {"m3", "us-east-1c", "127.3.1.1", "127.3.101.1"},
    {"m4", "us-east-1a", "127.1.1.2", "127.1.101.2"},
    {"m5", "us-east-1b", "127.2.1.2", "127.2.101.2"},
    {"w1", "us-east-1a", "127.1.2.1", "127.1.102.1"},
    {"w2", "us-east-1b", "127.2.2.1", "127.2.102.1"},
    {"w3", "us-east-1c", "127.3.2.1", "127.3.102.1"},
    {"w4", "us-east-1a", "127.1.2.2", "127.1.102.2"},
};

TEST(nodes_are_dealt_to_the_zones_in_turn)
{
    scope(layout_free) struct layout *layout = layout_of(5, 3, 4);
    size_t node, same;
    char text[INET_ADDRSTRLEN];

    ck_assert_uint_eq(layout->node_count, sizeof expected_nodes / sizeof *expected_nodes);
    for (size_t i = 0; i < layout->node_count; i++) {
        ck_assert_int_eq(layout_find(layout, expected_nodes[i].name, &node), 0);
        ck_assert_str_eq(layout_zone_of(layout, node), expected_nodes[i].zone);
        inet_ntop(AF_INET, &layout->nodes[node].real, text, sizeof text);
        ck_assert_str_eq(text, expected_nodes[i].real);
        inet_ntop(AF_INET, &layout->nodes[node].proxy, text, sizeof text);
        ck_assert_str_eq(text, expected_nodes[i].face);
        ck_assert_int_eq(layout_find_address(layout, layout->nodes[node].real, &same), 0);
        ck_assert_uint_eq(same, node);
        ck_assert_int_eq(layout_find_address(layout, layout->nodes[node].proxy, &same),
                         LAYOUT_UNKNOWN);
    }
}

TEST(ports_follow_the_endpoint)
{
    scope(layout_free) struct layout *layout = layout_of(1, 1, 0);

    ck_assert_uint_eq(ntohs(layout_real(layout, 0, 0).sin_port), 4510);
    ck_assert_uint_eq(ntohs(layout_proxy(layout, 0, 2).sin_port), 4512);
}

static const struct {
    const char *word;
    int outcome;
    const char *members; /* m1 m2 m3 w1 w2 w3 w4, one digit each. */
} words[] = {
    {"m2", 0, "0100000"},
    {"w4", 0, "0000001"},
    {"zone:us-east-1a", 0, "1001001"},
    {"zone:a", 0, "1001001"},
    {"zone:c", 0, "0010010"},
    {"*", 0, "1111111"},
    {"zone:d", LAYOUT_UNKNOWN, "0000000"},
    {"us-east-1a", LAYOUT_UNKNOWN, "0000000"},
    {"m4", LAYOUT_UNKNOWN, "0000000"},
    {"", LAYOUT_UNKNOWN, "0000000"},
};

TEST(a_word_selects_nodes, .rows = ROWS(words))
{
    scope(layout_free) struct layout *layout = layout_of(3, 3, 4);
    bool members[7] = {false};

    ck_assert_int_eq(layout_select(layout, words[_i].word, members), words[_i].outcome);
    for (size_t i = 0; i < 7; i++)
        ck_assert_msg(members[i] == (words[_i].members[i] == '1'), "%s: %s", words[_i].word,
                      layout->nodes[i].name);
}

static const struct {
    unsigned managers, zones, workers;
    const char *runtime;
    unsigned port;
    const char *account;
    const char *problem; /* Expected prefix; NULL for no error. */
} option_cases[] = {
    {3, 3, 6, "process", 4510, "000000000000", NULL},
    {1, 1, 0, "hollow", 1, "123456789012", NULL},
    {7, 9, 2250, "process", 65533, "000000000000", NULL},
    {0, 3, 6, "process", 4510, "000000000000", "--managers 0"},
    {8, 3, 6, "process", 4510, "000000000000", "--managers 8"},
    {3, 0, 6, "process", 4510, "000000000000", "--zones 0"},
    {3, 10, 6, "process", 4510, "000000000000", "--zones 10"},
    {3, 1, 251, "process", 4510, "000000000000", "--workers 251"},
    {3, 3, 6, "docker", 4510, "000000000000", "--runtime docker"},
    {3, 3, 6, "process", 65534, "000000000000", "--api 127.0.0.1:65534"},
    {3, 3, 6, "process", 4510, "12", "--account 12"},
};

TEST(a_problem_names_its_option, .rows = ROWS(option_cases))
{
    struct layout_options options;
    char *problem;

    layout_options_default(&options);
    options.managers = option_cases[_i].managers;
    options.zones = option_cases[_i].zones;
    options.workers = option_cases[_i].workers;
    options.api_port = option_cases[_i].port;
    strcpy(options.runtime, option_cases[_i].runtime);
    strcpy(options.account, option_cases[_i].account);
    problem = layout_problem(&options);
    if (option_cases[_i].problem) {
        ck_assert_ptr_nonnull(problem);
        ck_assert_msg(
            strncmp(problem, option_cases[_i].problem, strlen(option_cases[_i].problem)) == 0, "%s",
            problem);
    } else {
        ck_assert_ptr_null(problem);
    }
    free(problem);
}

static const struct {
    const char *text, *host; /* host is NULL if the text is invalid. */
    unsigned port;
} endpoints[] = {
    {"127.0.0.1:4510", "127.0.0.1", 4510},
    {"localhost:80", "127.0.0.1", 80},
    {"0.0.0.0:65535", "0.0.0.0", 65535},
    {"127.0.0.1", NULL, 0},
    {":4510", NULL, 0},
    {"127.0.0.1:", NULL, 0},
    {"127.0.0.1:0", NULL, 0},
    {"127.0.0.1:65536", NULL, 0},
    {"127.0.0.1:12x", NULL, 0},
    {"127.0.0.1:-1", NULL, 0},
    {"example.com:4510", NULL, 0},
    {"300.0.0.1:4510", NULL, 0},
    {"", NULL, 0},
    {"127.0.0.1:99999999999999999999", NULL, 0},
};

TEST(an_endpoint_is_read_or_refused, .rows = ROWS(endpoints))
{
    struct layout_options options = {0};

    if (!endpoints[_i].host) {
        ck_assert_int_eq(layout_parse_api(endpoints[_i].text, &options), -EINVAL);
        ck_assert_uint_eq(options.api_port, 0);
        return;
    }
    ck_assert_int_eq(layout_parse_api(endpoints[_i].text, &options), 0);
    ck_assert_str_eq(options.api_host, endpoints[_i].host);
    ck_assert_uint_eq(options.api_port, endpoints[_i].port);
}

/* A spare worker's directory is emptied when the worker starts. */
TEST(no_spare_worker_has_the_directory_of_the_object_store)
{
    scope(layout_free) struct layout *layout = NULL;
    struct layout_options options;

    layout_options_default(&options);
    options.spare_workers = 4;
    layout = layout_new(&options);
    ck_assert_str_eq(layout->nodes[layout->node_count - 1].name, "s4");
    for (size_t i = 0; i < layout->node_count; i++)
        ck_assert_str_ne(layout->nodes[i].name, "s3");
}
