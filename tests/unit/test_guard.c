/*
 * Tests that a failed must() in building a response fails only that request. It is injected between
 * the API and its tables, and a name in the request selects it.
 */
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>

#include "server/api/operation.h"
#include "server/api/render.h"
#include "server/base/must.h"
#include "server/manager/crash_handler.h"
#include "server/manager/guard.h"
#include "server/system/log.h"
#include "tests/unit/api_world.h"
#include "tests/unit/cases.h"

#define LONG_NAME "a-name-that-is-as-long-as-names-of-clusters-are-when-somebody-means-it"

enum {
    ROUNDS = 500,
    WRITES_EVERY = 50,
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

/* ---- the injected bug */

static void trigger_bug(const char *name)
{
    must(!name || strcmp(name, "bug") != 0);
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

static void request_with_bug(const char *action, const char *body)
{
    int before = failures_logged();
    char *head = mem_format("answer.failed action=%s cause=\"must(!name || ", action);
    struct reply reply = ecs(action, body);

    ck_assert_refused(&reply, 500, "ServerException", "An internal error kept this manager");
    ck_assert_int_eq(failures_logged(), before + 1);
    ck_assert_msg(strncmp(logged.last, head, strlen(head)) == 0, "%s, not %s", logged.last, head);
    free(head);
    free(reply.body);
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

TEST(a_failed_assertion_fails_only_its_request)
{
    struct client clients[CLIENTS] = {0};
    atomic_bool over = false;

    setup();
    for (int i = 0; i < CLIENTS; i++) {
        clients[i].over = &over;
        ck_assert_int_eq(pthread_create(&clients[i].thread, NULL, client_thread, &clients[i]), 0);
    }
    for (int round = 0; round < ROUNDS; round++) {
        request_with_bug("DescribeClusters", "{\"clusters\":[\"bug\"]}");
        request_with_bug("DeleteCluster", "{\"cluster\":\"bug\"}");
        if (round % WRITES_EVERY == 0)
            request_with_bug("CreateCluster", "{\"clusterName\":\"bug\"}");
    }
    atomic_store(&over, true);
    for (int i = 0; i < CLIENTS; i++) {
        pthread_join(clients[i].thread, NULL);
        ck_assert_int_gt(clients[i].answers, 0);
    }
    ck_assert_pages_are_used_again();
    ck_assert(!guard_needs_restart());
    world_close();
}

TEST(a_write_stays_if_only_its_response_fails)
{
    json_t *json;

    setup();
    request_with_bug("CreateCluster", "{\"clusterName\":\"bug\"}");
    json = ecs_ok("ListClusters", "{}");
    ck_assert_uint_eq(count_at(json, "clusterArns"), 2);
    json_decref(json);
    world_close();
}

/* ---- bugs that end the process */

static void fail_assertion(void *context)
{
    (void)context;
    trigger_bug("bug");
}

static void call_abort(void *context)
{
    (void)context;
    abort();
}

TEST(an_unguarded_assertion_ends_the_process, .signal = SIGABRT)
{
    log_divert(record_event, NULL);
    ck_assert(!guard_run("One", fail_assertion, NULL));
    ck_assert_int_eq(failures_logged(), 1);
    fail_assertion(NULL);
}

TEST(guarded_work_does_not_survive_a_signal, .signal = SIGABRT)
{
    crash_handler_prepare("/nowhere");
    guard_run("One", call_abort, NULL);
}

TEST(too_many_failed_assertions_need_a_restart)
{
    log_divert(record_event, NULL);
    for (int i = 0; i < 10000; i++) {
        ck_assert(!guard_needs_restart());
        ck_assert(!guard_run("One", fail_assertion, NULL));
    }
    ck_assert(guard_needs_restart());
}
