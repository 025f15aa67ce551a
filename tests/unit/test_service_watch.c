/*
 * Test how the watcher classifies a one-task service whose load balancer starts or fails. The API,
 * the responses and the clock are mocked.
 */
#include <check.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/load/discovery.h"
#include "server/lab/rehearsal/http_check.h"
#include "server/lab/rehearsal/service_watch.h"
#include "tests/unit/cases.h"

enum { POLLS_MAX = 16, POLL_MS = 1000 };

/* `states` has one letter per poll:
 *
 *     0   the service has a load balancer, and no task yet
 *     t   its task answers, and it has no load balancer
 *     r   it has no load balancer, and its task is replaced right after it was listed,
 *         which stale reads do not show yet
 *     u   it has a load balancer, but no manager reports the address
 *     -   its task answers, and its load balancer does not
 *     x   neither answers
 *     ~   every other request to its load balancer is answered
 *     +   both answer
 *
 * `seen` has the watcher's result for each poll: nothing to query (.), silent (s) or answered
 * (a). */
static const struct {
    const char *why, *states, *seen;
    size_t balancer_failed;
} rows[] = {
    {"a new service", "0--++", "...aa", 0},
    {"a service gets a load balancer", "tt---++", "aaaaaaa", 0},
    {"its address is found late", "tuuu--++", "aaaaaaaa", 0},
    {"its nodes come up one by one", "0~~~~++", ".....aa", 0},
    {"it fails once it was up", "t+-+", "aasa", 1},
    {"it never comes up", "t-----------", "aaaaaaaaaass", 11},
    {"the task fails meanwhile", "t-x+", "aasa", 0},
    {"it was there before, and fails", "--+", "ssa", 2},
    {"its task is replaced", "trt", "aaa", 0},
    {"it is taken away", "++tt", "aaaa", 0},
};

static char state;
static int64_t now_ms;
static unsigned balancer_requests;
static bool is_replaced;

int64_t __wrap_timeline_now_ms(void);
json_t *__wrap_service_describe(const struct service_api *api, const char *name);
bool __wrap_service_tasks_list(const struct service_api *api, const char *name,
                               struct service_tasks *out);
char *__wrap_discovery_find_entry(const struct service_api *api, const struct layout *layout,
                                  const char *name, const char *host, const char *path,
                                  struct service_entry *out);
void __wrap_http_check(struct http_check_target *questions, size_t count, unsigned timeout_ms);

int64_t __wrap_timeline_now_ms(void)
{
    return now_ms;
}

json_t *__wrap_service_describe(const struct service_api *api, const char *name)
{
    (void)api, (void)name;
    return json_pack("{s:i, s:o}", "desiredCount", 1, "loadBalancers",
                     strchr("tr", state) ? json_array() : json_pack("[{}]"));
}

bool __wrap_service_tasks_list(const struct service_api *api, const char *name,
                               struct service_tasks *out)
{
    (void)name;
    *out = (struct service_tasks){0};
    if (state == '0')
        return true;
    *out = (struct service_tasks){mem_new(struct service_task), 1};
    out->all->id = mem_string(is_replaced && !(api->stale && state == 'r') ? "2" : "1");
    out->all->address = mem_string("task");
    return true;
}

char *__wrap_discovery_find_entry(const struct service_api *api, const struct layout *layout,
                                  const char *name, const char *host, const char *path,
                                  struct service_entry *out)
{
    (void)api, (void)layout, (void)name, (void)host, (void)path;
    *out = (struct service_entry){
        .address.sin_port = 1, .path = "/", .is_routed = true, .takes_get = true};
    return strchr("tu", state) ? mem_string("unknown") : NULL;
}

void __wrap_http_check(struct http_check_target *questions, size_t count, unsigned timeout_ms)
{
    (void)timeout_ms;
    is_replaced |= state == 'r';
    for (size_t i = 0; i < count; i++)
        if (!questions[i].entry)
            questions[i].is_answered = !strchr("xr", state);
        else
            questions[i].is_answered =
                state == '+' || (state == '~' && balancer_requests++ % 2 == 0);
}

TEST(starting_or_replacing_tasks_is_not_a_gap, .rows = ROWS(rows))
{
    static const char letters[] = {[WATCH_NO_TARGET] = '.',
                                   [WATCH_SILENT] = 's',
                                   [WATCH_PARTIAL] = 'p',
                                   [WATCH_ANSWERED] = 'a'};
    static const struct scenario scenario = {.services = {"web"}};
    struct service_watch *watch = service_watch_new("", NULL, &scenario, 0);
    char seen[POLLS_MAX] = "";

    is_replaced = false;
    for (size_t i = 0; rows[_i].states[i]; i++) {
        state = rows[_i].states[i];
        now_ms += POLL_MS;
        seen[i] = letters[service_watch_poll(watch, 0).answer];
    }
    ck_assert_msg(strcmp(seen, rows[_i].seen) == 0, "%s: %s", rows[_i].why, seen);
    ck_assert_uint_eq(service_watch_requests(watch).balancer_failed, rows[_i].balancer_failed);
    service_watch_free(watch);
}
