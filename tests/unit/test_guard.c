/*
 * Tests that a bug in building a response fails only that request. Bugs are injected between the
 * API and its tables, and a name in the request selects one.
 */
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>

#include "proto/base/must.h"
#include "server/api/operation.h"
#include "server/api/render.h"
#include "server/base/log.h"
#include "server/manager/crash_handler.h"
#include "server/manager/guard.h"
#include "tests/unit/api_world.h"
#include "tests/unit/cases.h"

#define LONG_NAME "a-name-that-is-as-long-as-names-of-clusters-are-when-somebody-means-it"

enum {
    ROUNDS = 84, /* Twelve requests per round, about a thousand in total. */
    WRITES_EVERY = 12,
    CLIENTS = 3,
    WRITES = 100,
    GROWN_MAX = 256 << 10,
    LOGGED_CHARS = 400
};

/* These tests leak memory on purpose. */
int __lsan_is_turned_off(void);
int __lsan_is_turned_off(void)
{
    return 1;
}

/* ---- injected bugs, which a sanitizer would otherwise catch first */

#define PLANTED __attribute__((no_sanitize("undefined")))

static int *volatile null_pointer;
static volatile int zero;

static void fail_must(void)
{
    must(zero != 0);
}

PLANTED static void follow_null(void)
{
    *null_pointer = 1;
}

PLANTED static void divide(void)
{
    zero = 7 / zero;
}

static int descend(volatile int *above);
static int (*volatile deeper)(volatile int *above) = descend;

static int descend(volatile int *above)
{
    volatile int here[64] = {*above};

    return deeper(here) + here[1];
}

static void recur(void)
{
    zero = descend(&zero);
}

PLANTED static void measure_null(void)
{
    zero = (int)strlen((const char *)null_pointer);
}

static void damage(void)
{
    char *volatile memory = mem_zeroed(1, 100);

    memory += 24;
    free(memory); /* libc aborts the program, possibly while holding a heap lock. */
}

static const struct {
    const char *name;
    void (*trigger)(void);
    const char *logged;
    bool thread_only; /* The core's thread does not survive this bug. */
} bugs[] = {
    {"must", fail_must, "must(zero != 0) does not hold at ", false},
    {"null", follow_null, "SIGSEGV at unit_only_guard+0x", false},
    {"text", measure_null, "SIGSEGV at ", false},
    {"recursion", recur, "SIGSEGV at unit_only_guard+0x", false},
    {"division", divide, "SIGFPE at unit_only_guard+0x", false},
    {"abort", abort, "SIGABRT at ", true},
    {"damage", damage, NULL, true}, /* No thread survives this bug. */
};
enum { ALL = sizeof bugs / sizeof *bugs, SURVIVABLE = ALL - 1 };

static void trigger_bug(const char *name)
{
    for (size_t i = 0; name && i < ALL; i++)
        if (strcmp(bugs[i].name, name) == 0)
            bugs[i].trigger();
}

int __real_render_describe_clusters(struct render *render);
int __wrap_render_describe_clusters(struct render *render);
int __real_render_create_cluster(struct render *render);
int __wrap_render_create_cluster(struct render *render);
int __real_validate_request(const ProtobufCMessage *request, Command__Problem **out);
int __wrap_validate_request(const ProtobufCMessage *request, Command__Problem **out);

int __wrap_render_describe_clusters(struct render *render)
{
    const Ecs__DescribeClustersRequest *request = render->request;
    int r = __real_render_describe_clusters(render);

    trigger_bug(request->n_clusters ? request->clusters[0] : NULL);
    return r;
}

int __wrap_render_create_cluster(struct render *render)
{
    trigger_bug(((const Ecs__CreateClusterRequest *)render->request)->cluster_name);
    return __real_render_create_cluster(render);
}

int __wrap_validate_request(const ProtobufCMessage *request, Command__Problem **out)
{
    if (request->descriptor == &ecs__delete_cluster_request__descriptor)
        trigger_bug(((const Ecs__DeleteClusterRequest *)request)->cluster);
    return __real_validate_request(request, out);
}

/* ---- logged failures */

static struct {
    pthread_mutex_t lock;
    int failures;
    char last[LOGGED_CHARS];
} logged = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void record_event(void *context, enum log_level level, const char *event)
{
    (void)context;
    if (level < LOG_ERROR)
        return;
    pthread_mutex_lock(&logged.lock);
    logged.failures++;
    snprintf(logged.last, sizeof logged.last, "%s", event);
    pthread_mutex_unlock(&logged.lock);
}

static int failures_logged(void)
{
    int count;

    pthread_mutex_lock(&logged.lock);
    count = logged.failures;
    pthread_mutex_unlock(&logged.lock);
    return count;
}

static void setup(void)
{
    log_divert(record_event, NULL);
    crash_handler_prepare("/nowhere");
    world_open();
    json_decref(ecs_ok("CreateCluster", "{\"clusterName\":\"whole\"}"));
}

/* ---- concurrent valid requests */

struct client {
    pthread_t thread;
    atomic_bool *over;
    int answers;
};

static void *client_thread(void *context)
{
    struct client *client = context;

    while (!atomic_load(client->over)) {
        json_t *json = ecs_ok("DescribeClusters", "{\"clusters\":[\"whole\"]}");

        ck_assert_str_eq(text_at(json, "clusters.0.clusterName"), "whole");
        json_decref(json);
        client->answers++;
    }
    return NULL;
}

/* Send a request whose only member is the name of a bug, and check that it fails. */
static void request_with_bug(const char *action, const char *member, size_t which)
{
    int before = failures_logged();
    char *body =
        mem_format(strcmp(member, "clusters") == 0 ? "{\"%s\":[\"%s\"]}" : "{\"%s\":\"%s\"}",
                   member, bugs[which].name);
    char *head = mem_format("answer.failed action=%s cause=\"%s", action, bugs[which].logged);
    struct reply reply = ecs(action, body);

    ck_assert_refused(&reply, 500, "ServerException", "An internal error kept this manager");
    ck_assert_int_eq(failures_logged(), before + 1);
    ck_assert_msg(strncmp(logged.last, head, strlen(head)) == 0, "%s, not %s", logged.last, head);
    free(head);
    free(body);
    free(reply.body);
}

static void request_with_each_bug(bool writes)
{
    for (size_t i = 0; i < SURVIVABLE; i++) {
        request_with_bug("DescribeClusters", "clusters", i);
        request_with_bug("DeleteCluster", "cluster", i);
        if (writes && !bugs[i].thread_only)
            request_with_bug("CreateCluster", "clusterName", i);
    }
}

/* A read transaction left open would prevent LMDB from reusing any page. */
static void ck_assert_pages_are_used_again(void)
{
    size_t before, after, map;

    env_size(world.env, &before, &map);
    for (int i = 0; i < WRITES; i++)
        json_decref(ecs_ok("CreateCluster", "{\"clusterName\":\"%s\"}", LONG_NAME));
    env_size(world.env, &after, &map);
    ck_assert_uint_le(after, before + GROWN_MAX);
    /* This waits for every transaction to end. */
    ck_assert_int_eq(env_grow(world.env, 32 << 20), 0);
}

TEST(a_mistake_costs_the_answer_alone)
{
    struct client clients[CLIENTS] = {0};
    atomic_bool over = false;

    setup();
    for (int i = 0; i < CLIENTS; i++) {
        clients[i].over = &over;
        ck_assert_int_eq(pthread_create(&clients[i].thread, NULL, client_thread, &clients[i]), 0);
    }
    for (int round = 0; round < ROUNDS; round++)
        request_with_each_bug(round % WRITES_EVERY == 0);
    atomic_store(&over, true);
    for (int i = 0; i < CLIENTS; i++) {
        pthread_join(clients[i].thread, NULL);
        ck_assert_int_gt(clients[i].answers, 0);
    }
    ck_assert_pages_are_used_again();
    ck_assert(!guard_needs_restart());
    world_close();
}

TEST(what_was_written_is_written)
{
    json_t *json;

    setup();
    request_with_bug("CreateCluster", "clusterName", 1);
    json = ecs_ok("ListClusters", "{}");
    ck_assert_uint_eq(count_at(json, "clusterArns"), 2);
    json_decref(json);
    world_close();
}

/* ---- bugs that still end the process */

static void trigger(void *context)
{
    trigger_bug(context);
}

static bool runs_cleanly(enum guard_place place, const char *bug)
{
    return guard_run(place, "One", trigger, (void *)bug);
}

TEST(unguarded_it_ends_the_process, .signal = SIGABRT)
{
    log_divert(record_event, NULL);
    crash_handler_prepare("/nowhere");
    ck_assert(!runs_cleanly(GUARD_THREAD, "must"));
    ck_assert(!runs_cleanly(GUARD_CORE, "division"));
    ck_assert_int_eq(failures_logged(), 2);
    fail_must();
}

TEST(the_core_s_thread_outlives_no_abort, .signal = SIGABRT)
{
    crash_handler_prepare("/nowhere");
    runs_cleanly(GUARD_CORE, "abort");
}

#ifndef __SANITIZE_ADDRESS__ /* AddressSanitizer aborts the process itself. */
TEST(nobody_outlives_damaged_memory, .signal = SIGABRT)
{
    crash_handler_prepare("/nowhere");
    runs_cleanly(GUARD_THREAD, "damage");
}
#endif

TEST(too_many_wear_a_manager_out)
{
    log_divert(record_event, NULL);
    for (int i = 0; i < 10000; i++) {
        ck_assert(!guard_needs_restart());
        ck_assert(!runs_cleanly(GUARD_THREAD, "must"));
    }
    ck_assert(guard_needs_restart());
}
