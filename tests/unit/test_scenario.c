/*
 * Test scenario parsing: valid statements and every kind of error.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/lab/faults/fault.h"
#include "server/lab/rehearsal/definition.h"
#include "server/lab/rehearsal/scenario.h"
#include "tests/unit/cases.h"

static char *read_for(const char *text, bool runs, struct scenario **out)
{
    struct layout_options options;

    layout_options_default(&options);
    return scenario_read(text, &options, runs, out);
}

static struct scenario *read_valid(const char *text)
{
    struct scenario *scenario = NULL;
    char *problem = read_for(text, false, &scenario);

    ck_assert_msg(!problem, "%s", problem);
    return scenario;
}

TEST(the_first_lines_define_the_lab_s_layout)
{
    scope(scenario_free) struct scenario *scenario = read_valid(
        "# A lab.\nzones 2; workers 4 # of them\nruntime hollow\nmanagers 5\n\nwait 1s\n");

    ck_assert_uint_eq(scenario->layout->options.zones, 2);
    ck_assert_uint_eq(scenario->layout->options.workers, 4);
    ck_assert_uint_eq(scenario->layout->manager_count, 5);
    ck_assert_str_eq(scenario->layout->options.runtime, "hollow");
    ck_assert_uint_eq(scenario->step_count, 1);
    ck_assert_uint_eq(scenario->steps[0].line, 6);
}

/* Statements and the requests that they send to the lab. */
static const struct {
    const char *text;
    const char *request; /* The command and its arguments. */
    bool one_way, tasks;
} orders[] = {
    {"kill m1", "kill m1", false, false},
    {"kill leader", "kill leader", false, false},
    {"kill  random\tworker", "kill random worker", false, false},
    {"stop zone:a", "stop zone:a", false, false},
    {"fail-power w2", "kill w2", false, true},
    {"cut m1", "cut m1 *", false, false},
    {"cut leader one-way", "cut leader *", true, false},
    {"cut m1 zone:b one-way", "cut m1 zone:b", true, false},
    {"reset m1 w1", "reset m1 w1", false, false},
    {"heal", "heal", false, false},
    {"heal m1", "heal m1 *", false, false},
    {"delay m1 20ms", "delay m1 * 20", false, false},
    {"delay m1 m2 1s", "delay m1 m2 1000", false, false},
    {"delay m1 m2 one-way 1s", "delay m1 m2 1000", true, false},
    {"fail-zone b", "fail-zone b", false, false},
    {"fail-zone of leader", "fail-zone zone of leader", false, false},
    {"fail-zone of db", "fail-zone zone of db", false, false},
    {"fail-zone of b", "fail-zone b", false, false},
    {"kill zone of member 1 of db", "kill zone of member 1 of db", false, false},
    {"fail-zone of w2", "fail-zone w2", false, false},
    {"fail-zone random zone", "fail-zone random zone", false, false},
    {"stop every manager", "stop every manager", false, false},
    {"fail-power every worker", "kill every worker", false, true},
    {"restore-zone us-east-1b", "restore-zone us-east-1b", false, false},
};

TEST(orders_are_the_lab_s_own, .rows = ROWS(orders))
{
    scope(scenario_free) struct scenario *scenario = read_valid(orders[_i].text);
    const struct scenario_step *step = &scenario->steps[0];
    char request[200];
    int len = snprintf(request, sizeof request, "%s", step->command);

    for (size_t i = 0; i < step->arg_count; i++)
        len += snprintf(request + len, sizeof request - (size_t)len, " %s", step->args[i]);
    ck_assert_int_eq(step->kind, SCENARIO_ORDER);
    ck_assert_str_eq(request, orders[_i].request);
    ck_assert_int_eq(step->one_way, orders[_i].one_way);
    ck_assert_int_eq(step->kills_tasks, orders[_i].tasks);
}

static const struct {
    const char *text;
    enum scenario_kind kind;
    enum scenario_condition condition;
    unsigned count;
    int zone;
    unsigned ms;
} others[] = {
    {"service web count 6", SCENARIO_SERVICE, 0, 6, -1, 0},
    {"scale web 9", SCENARIO_SERVICE, 0, 9, -1, 0},
    {"wait 300ms", SCENARIO_PAUSE, 0, 0, -1, 300},
    {"wait 1.5s", SCENARIO_PAUSE, 0, 0, -1, 1500},
    {"wait 0.5min", SCENARIO_PAUSE, 0, 0, -1, 30000},
    {"run 1min", SCENARIO_PAUSE, 0, 0, -1, 60000},
    {"wait until web running 6 within 20s", SCENARIO_WAIT, SCENARIO_RUNNING, 6, -1, 20000},
    {"run until leader", SCENARIO_WAIT, SCENARIO_LEADER, 0, -1, 30000},
    {"expect new leader", SCENARIO_EXPECT, SCENARIO_NEW_LEADER, 0, -1, 0},
    {"expect web running 2 in c", SCENARIO_EXPECT, SCENARIO_RUNNING, 2, 2, 0},
    {"expect every task of web answers", SCENARIO_EXPECT, SCENARIO_ANSWERS, 0, -1, 0},
    {"service web from web.json in b", SCENARIO_SERVICE, 0, 3, 1, 0},
    {"store db local on w2 stays", SCENARIO_SERVICE, 0, 1, -1, 0},
    {"deploy web", SCENARIO_DEPLOY, 0, 0, -1, 0},
    {"expect every service stable within 10s", SCENARIO_EXPECT, SCENARIO_STABLE, 0, -1, 10000},
    {"wait until web rolled back", SCENARIO_WAIT, SCENARIO_ROLLED_BACK, 0, -1, 30000},
    {"wait until every worker connected", SCENARIO_WAIT, SCENARIO_CONNECTED, 0, -1, 30000},
    {"expect history linearizable", SCENARIO_EXPECT, SCENARIO_LINEARIZABLE, 0, -1, 0},
    {"expect history running 2", SCENARIO_EXPECT, SCENARIO_RUNNING, 2, -1, 0},
    {"expect some running 2", SCENARIO_EXPECT, SCENARIO_RUNNING, 2, -1, 0},
    {"chaos 200 faults in 10min of kill cut", SCENARIO_CHAOS, 0, 200, -1, 600000},
};

TEST(minutes_may_be_written_as_in_settings_files)
{
    scope(scenario_free) struct scenario *scenario = read_valid("wait 1m; wait 1.5min");

    ck_assert_uint_eq(scenario->steps[0].ms, 60000);
    ck_assert_uint_eq(scenario->steps[1].ms, 90000);
}

TEST(other_statements_are_understood, .rows = ROWS(others))
{
    scope(scenario_free) struct scenario *scenario = read_valid(others[_i].text);
    const struct scenario_step *step = &scenario->steps[0];

    ck_assert_int_eq(step->kind, others[_i].kind);
    ck_assert_int_eq(step->condition, others[_i].condition);
    ck_assert_uint_eq(step->count, others[_i].count);
    ck_assert_int_eq(step->zone, others[_i].zone);
    ck_assert_uint_eq(step->ms, others[_i].ms);
    ck_assert_str_eq(step->text, others[_i].text);
}

#define MANY_WORDS "x 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25"

static const struct {
    const char *text, *line; /* `line` is what the shell gets. */
} commands[] = {
    {"\xef\xbb\xbfservice a count 2 runs  python3 a.py count 5\r\n",
     "exec env python3 a.py count 5"},
    {"service a runs sh -c 'x;  y # z' # Why.", "exec env sh -c 'x;  y # z'"},
    {"deploy a\truns x \"a\\\";b\" \\; ; heal", "exec env x \"a\\\";b\" \\;"},
    {"service a runs x /a#b ${#HOST} 2>&1", "exec env x /a#b ${#HOST} 2>&1"},
    {"service a runs " MANY_WORDS, "exec env " MANY_WORDS},
    {"service runs runs x 'a && \xe2\x80\x9c'", "exec env x 'a && \xe2\x80\x9c'"},
    {"service calls runs cd app && x", "cd app && x"},
    {"service a runs x | y", "x | y"},
    {"service a runs exec x", "exec x"},
    {"service a runs A='b c' B=\"exec\"  exec x", "A='b c' B=\"exec\"  exec x"},
    {"service a runs . ./x", ". ./x"},
    {"service a runs A='b exec c' ./exec exec", "exec env A='b exec c' ./exec exec"},
};

TEST(a_command_is_the_rest_of_its_statement, .rows = ROWS(commands))
{
    scope(scenario_free) struct scenario *scenario = read_valid(commands[_i].text);
    const char *line;

    ck_assert_pstr_eq(definition_read_all(scenario, "/a.lab"), NULL);
    ck_assert_int_eq(json_unpack(scenario->steps[0].program.definition, "{s:[{s:[s, s, s]}]}",
                                 "containerDefinitions", "command", &line, &line, &line),
                     0);
    ck_assert_str_eq(line, commands[_i].line);
}

static const struct {
    const char *text;
    bool has_disks;
} disk_needs[] = {
    {"service db count 1 volume runs app", true},
    {"store db local", true},
    {"runtime mixed; compose a.yaml", true},
    {"service db members runs app", false},
    {"store db", false},
};

TEST(only_a_lab_with_shared_volumes_gets_disks, .rows = ROWS(disk_needs))
{
    scope(scenario_free) struct scenario *scenario = read_valid(disk_needs[_i].text);

    ck_assert_pstr_eq(definition_read_all(scenario, "/a.lab"), NULL);
    ck_assert_int_eq(scenario->layout->options.disks, disk_needs[_i].has_disks);
}

TEST(a_variable_replaces_that_of_the_file_in_each_container)
{
    json_t *definition = json_pack("{s:[{s:[{s:s, s:s}]}, {}]}", "containerDefinitions",
                                   "environment", "name", "A_URL", "value", "old");
    json_t *wanted = json_pack("{s:[{s:s, s:s}]}", "environment", "name", "A_URL", "value", "new");

    definition_set_variable(definition, "A_URL", "new");
    for (size_t i = 0; i < 2; i++)
        ck_assert(json_equal(json_array_get(json_object_get(definition, "containerDefinitions"), i),
                             wanted));
    json_decref(wanted);
    json_decref(definition);
}

static const struct {
    const char *runtime, *image, *mode;
    bool has_own_loopback;
} callers[] = {
    {"process", "app:1", NULL, false},   {"mixed", "none", "awsvpc", false},
    {"mixed", "app:1", NULL, true},      {"mixed", "app:1", "host", false},
    {"runc", "busybox", "awsvpc", true},
};

TEST(containers_with_their_own_loopback_are_recognized, .rows = ROWS(callers))
{
    json_t *definition = json_pack("{s:s*, s:[{s:s}]}", "networkMode", callers[_i].mode,
                                   "containerDefinitions", "image", callers[_i].image);

    ck_assert_int_eq(definition_has_own_loopback(definition, callers[_i].runtime),
                     callers[_i].has_own_loopback);
    json_decref(definition);
}

/* Scenarios written for 0.1.0 may use these names. */
static const char *const names[] = {"store", "load", "history", "every", "runs", "stable", "task"};

TEST(a_service_may_be_called_like_a_word, .rows = ROWS(names))
{
    const char *name = names[_i];
    scope(text_free) char *text = mem_format(
        "service %s count 1; scale %s 2; expect every task of %s answers", name, name, name);
    scope(scenario_free) struct scenario *scenario = read_valid(text);

    ck_assert_uint_eq(scenario->service_count, 1);
    ck_assert_uint_eq(scenario->steps[2].service, 0);
}

TEST(a_load_may_be_long_if_it_is_slow_or_off)
{
    scenario_free(read_valid("load a 5000/s; wait 10min; load a off; wait 60min; load a 100/s\n"
                             "load b 5000/s; wait 60min; expect a answers 99%"));
}

TEST(each_chaos_fault_is_a_valid_scenario_statement)
{
    static const char *const targets[] = {
        [CHAOS_MANAGER] = "m1",
        [CHAOS_WORKER] = "w1",
        [CHAOS_ZONE] = "zone:a",
        [CHAOS_ZONE_NAME] = "a",
        [CHAOS_SERVICE] = "service:web",
        [CHAOS_ONE_TASK] = "one of service:web",
        [CHAOS_LAB] = "",
    };

    for (const struct chaos_entry *entry = chaos_menu; entry < chaos_menu + chaos_menu_count;
         entry++) {
        scope(text_free) char *statement = chaos_menu_statement(entry, targets[entry->target_type]);
        scope(text_free) char *text = mem_format("heal; %s", statement);

        scenario_free(read_valid(text));
    }
}

/* `cont` is not a fault: it undoes `stop`. `isolate` is a form of `cut`. */
TEST(chaos_forgets_no_kind)
{
    for (const struct fault_kind *const *kind = fault_kinds; *kind; kind++)
        ck_assert_msg(chaos_menu_mask((*kind)->name) || strcmp((*kind)->name, "cont") == 0 ||
                          strcmp((*kind)->name, "isolate") == 0,
                      "chaos_menu.c lacks %s", (*kind)->name);
}

static const struct {
    const char *a, *b;
    bool clash;
} pairs[] = {
    {"bad-version", "no-descriptors", true}, /* It could not be undone. */
    {"brown-out", "reclaim-spot", true},     {"two-zones", "crash-loop", true},
    {"bad-version", "fail-power", false},    {"no-descriptors", "crash-loop", false},
};

/* The test uses the first menu entry of each kind. */
TEST(chaos_keeps_some_faults_apart, .rows = ROWS(pairs))
{
    const struct chaos_entry *a = &chaos_menu[__builtin_ctzll(chaos_menu_mask(pairs[_i].a))];
    const struct chaos_entry *b = &chaos_menu[__builtin_ctzll(chaos_menu_mask(pairs[_i].b))];

    ck_assert_int_eq(chaos_menu_conflicts(a, b), pairs[_i].clash);
}

TEST(services_are_distinguished_by_name)
{
    scope(scenario_free) struct scenario *scenario =
        read_valid("service a count 1\nservice b count 2\nwait until a running 1\n"
                   "expect no task of a restarted");

    ck_assert_uint_eq(scenario->service_count, 2);
    ck_assert_uint_eq(scenario->steps[1].service, 1);
    ck_assert_uint_eq(scenario->steps[3].service, 0);
}

static const struct {
    const char *text;
    const char *problem; /* Prefix of the error message. */
} wrong[] = {
    {"", "line 1: the scenario has no steps"},
    {"workers 3\n", "line 2: the scenario has no steps"},
    {"wait 1s\nkil m1", "line 2: kil: unknown statement"},
    {"kill", "line 1: kill: expected a node"},
    {"slow-disk m1 0ms", "line 1: slow-disk m1 0ms: expected a time above 0"},
    {"full-disk m1 1s", "line 1: 1s: unexpected here"},
    {"clock-ahead m1", "line 1: clock-ahead m1: expected an offset"},
    {"clock-behind m1 3651d", "line 1: 3651d: expected a time such as 30s"},
    {"clock-behind m1 -1h", "line 1: -1h: expected a time such as 30s"},
    {"clock-jump m1 1h every 1ms", "line 1: every: expected at least 100ms"},
    {"expire-certificate m1 for 1s", "line 1: for: expire-certificate happens once"},
    {"kill m4", "line 1: m4: no such node or zone"},
    {"workers 2\nkill w3", "line 2: w3: no such node or zone"},
    {"kill *", "line 1: *: no such node or zone"},
    {"kill random", "line 1: random: must be followed by worker, manager or zone"},
    {"kill m1 m2", "line 1: m2: unexpected here"},
    {"start old", "line 1: old: refers to the node last chosen"},
    {"cut w1 w2", "line 1: there is no link between w1 and w2"},
    {"delay m1", "line 1: delay m1: expected a time"},
    {"delay m1 20", "line 1: 20: expected a time"},
    {"delay m1 1e3ms", "line 1: 1e3ms: expected a time, such as 300ms, 20s or 2min, at most 60s"},
    {"delay m1 0.5ms", "line 1: 0.5ms: expected a time, such as 300ms, 20s or 2min, at most 60s"},
    {"delay m1 2min", "line 1: 2min: expected a time, such as 300ms, 20s or 2min, at most 60s"},
    {"fail-zone d", "line 1: d: no such zone"},
    {"fail-zone", "line 1: fail-zone: expected a zone"},
    {"wait -1s", "line 1: -1s: expected a time"},
    {"wait 99999999999999999999s", "line 1: 99999999999999999999s: expected a time"},
    {"service web 6", "line 1: 6: expected count"},
    {"service web count six", "line 1: six: expected a number"},
    {"service web count 1001", "line 1: 1001: expected a number, at most 1000"},
    {"service we.b count 1", "line 1: we.b: a service name must have"},
    {"expect", "line 1: expect: expected a service's name"},
    {"expect web runs 6", "line 1: runs: expected running"},
    {"expect web running 6 in q", "line 1: q: no such zone"},
    {"expect new web", "line 1: web: expected leader"},
    {"expect every task of web restarted", "line 1: restarted: expected answers"},
    {"expect no task of web restarted", "line 1: restarted since when?"},
    {"expect some task of web restarted", "line 1: restarted since when?"},
    {"wait until web running 1; scale web 2; expect no task of web restarted",
     "line 1: restarted since when?"},
    {"wait until web stable; deploy web; expect no task restarted",
     "line 1: restarted since when?"},
    {"restore-zone old", "line 1: old: refers to the node last chosen"},
    {"kill every body", "line 1: every: must be followed by worker or manager"},
    {"service web", "line 1: service web: expected count N"},
    {"service web runs", "line 1: service web runs: expected a command"},
    {"service web runs \xff", "line 1: runs: the command is not UTF-8"},
    {"service web runs x 'y\nwait 1s'", "line 1: runs: a quote is not closed"},
    {"service web runs x \xe2\x80\x9cy\xe2\x80\x9d",
     "line 1: runs: the shell does not accept curly"},
    {"service web runs x \\\n y", "line 1: runs: the command must be on one line"},
    {"heal # Why.\r\rkil m1\r", "line 3: kil: unknown statement"},
    {"heal\r\r\nheal\r\nkil m1", "line 3: kil: unknown statement"},
    {"kill\xe2\x80\x8b m1", "line 1: the line contains a zero-width space"},
    {"heal\n\xef\xbb\xbfheal", "line 2: the line contains an invisible byte order mark"},
    {"\033[32mheal", "line 1: the line contains a terminal escape sequence"},
    {"service web from \"my app.json\"", "line 1: from: expected a file name without quotes"},
    {"wait for web stable", "line 1: for: use `wait 5s`, or `wait until`"},
    {"heal\nload a body \u201cb c\u201d", "line 2: the line contains curly quotes"},
    {"kill\xc2\xa0m1", "line 1: the line contains a no-break space"},
    {"wait until every service stable; expect no task of web restarted",
     "line 1: restarted since when?"},
    {"load a 5000/s; wait 10min; chaos 9 faults in 5min; expect a answers 99%",
     "line 1: a gets more than the 4194304 requests"},
    {"service web from a.json calls b", "line 1: calls: `service b` must come first"},
    {"runtime runc; service web calls b", "line 1: calls: needs the runtime process or mixed"},
    {"runtime hollow; service web from a.json calls b",
     "line 1: calls: hollow tasks cannot make calls"},
    {"service web calls b 2 runs app",
     "line 1: warm-up and a number of calls apply only to samples"},
    {"service db count 1 volume", "line 1: volume: needs `runs` or `from`"},
    {"service db volume runs app", "line 1: volume: 3 tasks would write to it"},
    {"service db count 1 volume runs app\nscale db 2", "line 2: volume: 2 tasks would write"},
    {"service db runs app\nservice db members", "line 2: members: must be in line 1"},
    {"service db count 0 members", "line 1: members: expected a count above 0"},
    {"service web calls b runs app", "line 1: calls: `service b` must come first"},
    {"service b count 1; service web calls b runs app\ndelay web b 80ms",
     "line 2: web calls b through a load balancer"},
    {"service web calls web", "line 1: calls: a service that calls itself"},
    {"service web on m1", "line 1: m1: no such worker"},
    {"service web health-check /it's", "line 1: /it's: expected a path"},
    {"runtime runc; store db", "line 1: store: needs the runtime process or mixed"},
    {"runtime hollow; load web 1/s", "line 1: load: hollow tasks do not answer requests"},
    {"expect command echo 'a", "line 1: expect: a quote is not closed"},
    {"expect command timeout 0s true", "line 1: timeout: expected a time above 0"},
    {"expect command false &", "line 1: &: background processes are killed"},
    {"expect command running x", "line 1: x: expected a number"},
    {"expect command true within 5", "line 1: 5: expected a time"},
    {"service web watch udp", "line 1: watch: expected a path, tcp or off"},
    {"service web watch tcp; watch web /", "line 1: watch: applies to the whole scenario"},
    {"isolate zone:a zone:b", "line 1: zone:b: unexpected here"},
    {"expect api history gap 1s", "line 1: expect api history gap 1s: expected under"},
    {"exec web ls", "line 1: ls: expected --"},
    {"runtime process; compose a.yaml", "line 1: compose: needs `runtime runc`"},
    {"runtime runc; compose a.yaml; expect every service stable",
     "line 1: expect every service stable: after `compose`, name the service, as PROJECT-SERVICE"},
    {"load web command ./w; expect web answers 9%", "line 1: which requests?"},
    {"load web 9/s body 'a; b", "line 1: 'a; b: expected 'text'"},
    {"load web 9/s header \"A: b\\nC: d\"", "line 1: header: expected 'Name: value'"},
    {"load web 9/s header content-length:1", "line 1: header: the load controls"},
    {"load web 9/s method post", "line 1: post: expected a method"},
    {"load web 9/s tcp path /", "line 1: path: expected send, expect or timeout"},
    {"load web 9/s tcp; load web 9/s", "line 1: load: a service's loads must be all"},
    {"load web 200", "line 1: 200: expected a rate"},
    {"load web 0/s", "line 1: 0/s: expected a rate"},
    {"load web 9/s path x", "line 1: x: expected a path"},
    {"load web 9/s header Host:; load web 200", "line 1: 200: expected a rate"},
    {"load a/b/c 9/s", "line 1: a/b/c: a service name must"},
    {"service shop/web count 1", "line 1: service: creates services only in the cluster default"},
    {"terraform", "line 1: terraform: expected the directory of a stack"},
    {"heal; terraform a", "line 1: terraform: must be the first statement"},
    {"region a/b; heal", "line 1: region"},
    {"load web off", "line 1: load web off: no load has been started yet"},
    {"expect web answers 99%", "line 1: which requests?"},
    {"expect web kept its writes", "line 1: which writes?"},
    {"expect web linearizable", "line 1: which operations?"},
    {"load web command x; expect web completes 5", "line 1: expect web completes 5: expected op"},
    {"wait until web prints two words", "line 1: words: put a text of several words in quotes"},
    {"wait until web prints ''", "line 1: wait until web prints '': expected a text"},
    {"wait until web prints 'open", "line 1: 'open: expected 'text'"},
    {"expect member 0 of web stable", "line 1: expect member 0 of web stable: expected prints"},
    {"load web 9/s; expect web answers 100.1%", "line 1: 100.1%: expected a percentage"},
    {"load web 9/s; expect web lost at most 0.1", "line 1: 0.1: expected a percentage"},
    {"load web 9/s; expect web p99 200ms", "line 1: expect web p99 200ms: expected under or over"},
    {"load web 9/s; wait until web answers 99%", "line 1: this condition is about past events"},
    {"chaos 0 faults in 1s", "line 1: chaos 0 faults in 1s: expected at least one"},
    {"chaos 9 faults in 9s of rain", "line 1: rain: expected control-plane, or a kind"},
    {"wait until leader within", "line 1: wait until leader within: expected a time"},
    {"workers 1 2", "line 1: 2: unexpected here"},
    {"zones 10\nwait 1s", "line 1: zones 10: expected 1 to 9"},
    {"runtime docker\nwait 1s", "line 1: runtime docker: expected auto"},
    {"wait 1s\nworkers 3", "line 2: workers 3: must come before"},
    {"a b c d e f g h i j k l m n o p q r s t u v w x y",
     "line 1: y: the statement has too many words"},
};

TEST(a_scenario_error_is_reported_with_its_line, .rows = ROWS(wrong))
{
    struct scenario *scenario = NULL;
    char *problem = read_for(wrong[_i].text, false, &scenario);

    ck_assert_ptr_nonnull(problem);
    ck_assert_msg(strncmp(problem, wrong[_i].problem, strlen(wrong[_i].problem)) == 0, "%s",
                  problem);
    ck_assert_ptr_null(scenario);
    free(problem);
}

static const struct {
    const char *text;
    const char *problem; /* Prefix of the error message; NULL: no error. */
} named[] = {
    {"service web count 1; store db\nwait until wbe stable",
     "line 2: wbe: no such service; the scenario creates web, db;"},
    {"expect every task of web answers",
     "line 1: web: no such service; the scenario creates none;"},
    {"service web count 1; load Web 1/s", "line 1: Web: no such service"},
    {"service web count 1; deploy wbe", "line 1: wbe: no such service"},
    {"service front calls bakc; service back count 1", "line 1: bakc: no such service"},
    {"wait until web stable\nservice web count 1", "line 1: `service web` must come first"},
    {"service front calls back; scale back 1; wait until back stable; expect leader", NULL},
};

TEST(a_new_lab_has_only_the_services_that_are_made, .rows = ROWS(named))
{
    scope(scenario_free) struct scenario *scenario = read_valid(named[_i].text);
    scope(text_free) char *problem = scenario_check_services(scenario);

    if (problem && named[_i].problem && strlen(problem) > strlen(named[_i].problem))
        problem[strlen(named[_i].problem)] = '\0';
    ck_assert_pstr_eq(problem, named[_i].problem);
}

TEST(a_lab_that_runs_is_as_it_is)
{
    struct scenario *scenario = NULL;
    char *problem = read_for("managers 3\nworkers 4\nwait 1s", true, &scenario);

    ck_assert_str_eq(problem, "line 2: workers 4: the running lab has 6");
    free(problem);
    problem = read_for("workers 6; runtime process; wait 1s", true, &scenario);
    ck_assert_ptr_null(problem);
    scenario_free(scenario);
}

TEST(a_lab_of_both_kinds_has_either)
{
    struct layout_options options;
    struct scenario *scenario = NULL;
    char *problem;

    layout_options_default(&options);
    strcpy(options.runtime, "mixed");
    problem = scenario_read("runtime process; wait 1s", &options, true, &scenario);
    ck_assert_ptr_null(problem);
    ck_assert_str_eq(scenario->layout->options.runtime, "mixed");
    scenario_free(scenario);
    problem = scenario_read("runtime hollow; wait 1s", &options, true, &scenario);
    ck_assert_str_eq(problem, "line 1: runtime hollow: the running lab has mixed");
    free(problem);
}

static const struct {
    const char *text;
    bool preloads;
} preloading[] = {
    {"no-descriptors w1", false},
    {"slow-disk w1 for 1s", true},
    {"chaos 9 faults in 9s", true},
    {"chaos 9 faults in 9s of kill clock-jump", true},
    {"chaos 9 faults in 9s of brown-out", true},
    {"chaos 9 faults in 9s of kill cut fail-power", false},
    {"chaos 9 faults in 9s of control-plane", false},
};

TEST(only_a_lab_that_needs_it_preloads_its_tasks, .rows = ROWS(preloading))
{
    scope(scenario_free) struct scenario *scenario = read_valid(preloading[_i].text);

    ck_assert_int_eq(scenario->layout->options.preload_tasks, preloading[_i].preloads);
}

TEST(there_are_limits)
{
    struct buffer text = {0};
    struct scenario *scenario = NULL;
    char *problem;

    for (int i = 0; i <= SCENARIO_STEPS_MAX; i++)
        buffer_append_text(&text, "heal\n");
    problem = read_for(buffer_text(&text), false, &scenario);
    ck_assert_str_eq(problem, "line 1001: a scenario must have at most 1000 statements");
    free(problem);
    buffer_clear(&text);
    for (int i = 0; i <= SCENARIO_SERVICES_MAX; i++)
        buffer_append_format(&text, "service s%d count 1\n", i);
    problem = read_for(buffer_text(&text), false, &scenario);
    ck_assert_str_eq(problem, "line 9: s8: a scenario must have at most 8 services");
    free(problem);
    buffer_fini(&text);
}

TEST(like_aws_is_a_layout_statement_with_an_optional_speed)
{
    static const struct {
        const char *text;
        bool is_running;
        unsigned speed;
        const char *problem;
    } rows[] = {
        {"like-aws; heal", false, 1, NULL},
        {"like-aws 10\nheal", false, 10, NULL},
        {"like-aws 0; heal", false, 0, "line 1: like-aws 0: expected a speed from 1 to 20"},
        {"like-aws 21; heal", false, 0, "line 1: like-aws 21: expected a speed from 1 to 20"},
        {"heal; like-aws", false, 0, "line 1: like-aws: must come before all other statements"},
        {"like-aws 5; heal", true, 0,
         "line 1: like-aws 5: the running lab was not started with --like-aws=5"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        scope(scenario_free) struct scenario *scenario = NULL;
        char *problem = read_for(rows[i].text, rows[i].is_running, &scenario);

        ck_assert_pstr_eq(problem, rows[i].problem);
        ck_assert_uint_eq(scenario ? scenario->layout->options.aws_speed : 0, rows[i].speed);
        free(problem);
    }
}
