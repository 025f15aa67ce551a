/*
 * A mistake in an answer costs that answer: some are planted here, between the API and its tables,
 * and a name in the request chooses one.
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
    ROUNDS = 84, /* With twelve questions each: a thousand. */
    WRITES_EVERY = 12,
    ASKERS = 3,
    WRITES = 100,
    GROWN_MAX = 256 << 10,
    SAID_CHARS = 400
};

/* What is lost on purpose is no leak. */
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
    return "detect_leaks=0";
}

/* ---- the mistakes, which a sanitizer would find before anybody met them */

#define PLANTED __attribute__((no_sanitize("undefined")))

static int *volatile nowhere;
static volatile int zero;

static void fail_must(void)
{
    must(zero != 0);
}

PLANTED static void follow_null(void)
{
    *nowhere = 1;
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
    zero = (int)strlen((const char *)nowhere);
}

static void damage(void)
{
    char *volatile memory = mem_zeroed(1, 100);

    memory += 24;
    free(memory); /* libc stops the program, maybe with a lock of its heap. */
}

static const struct {
    const char *name;
    void (*make)(void);
    const char *said;
    bool thread_only; /* The core's thread does not outlive it. */
} mistakes[] = {
    {"must", fail_must, "must(zero != 0) does not hold at ", false},
    {"null", follow_null, "SIGSEGV at unit_only_guard+0x", false},
    {"text", measure_null, "SIGSEGV at ", false},
    {"recursion", recur, "SIGSEGV at unit_only_guard+0x", false},
    {"division", divide, "SIGFPE at unit_only_guard+0x", false},
    {"abort", abort, "SIGABRT at ", true},
    {"damage", damage, NULL, true}, /* Nobody outlives it. */
};
enum { ALL = sizeof mistakes / sizeof *mistakes, OUTLIVED = ALL - 1 };

static void make_mistake(const char *name)
{
    for (size_t i = 0; name && i < ALL; i++)
        if (strcmp(mistakes[i].name, name) == 0)
            mistakes[i].make();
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

    make_mistake(request->n_clusters ? request->clusters[0] : NULL);
    return r;
}

int __wrap_render_create_cluster(struct render *render)
{
    make_mistake(((const Ecs__CreateClusterRequest *)render->request)->cluster_name);
    return __real_render_create_cluster(render);
}

int __wrap_validate_request(const ProtobufCMessage *request, Command__Problem **out)
{
    if (request->descriptor == &ecs__delete_cluster_request__descriptor)
        make_mistake(((const Ecs__DeleteClusterRequest *)request)->cluster);
    return __real_validate_request(request, out);
}

/* ---- what is said of them */

static struct {
    pthread_mutex_t lock;
    int failures;
    char last[SAID_CHARS];
} said = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void take_event(void *context, enum log_level level, const char *event)
{
    (void)context;
    if (level < LOG_ERROR)
        return;
    pthread_mutex_lock(&said.lock);
    said.failures++;
    snprintf(said.last, sizeof said.last, "%s", event);
    pthread_mutex_unlock(&said.lock);
}

static int failures_said(void)
{
    int count;

    pthread_mutex_lock(&said.lock);
    count = said.failures;
    pthread_mutex_unlock(&said.lock);
    return count;
}

static void setup(void)
{
    log_divert(take_event, NULL);
    crash_handler_prepare("/nowhere");
    world_open();
    json_decref(ecs_ok("CreateCluster", "{\"clusterName\":\"whole\"}"));
}

/* ---- those who ask for something else meanwhile */

struct asker {
    pthread_t thread;
    atomic_bool *over;
    int answers;
};

static void *ask_on(void *context)
{
    struct asker *asker = context;

    while (!atomic_load(asker->over)) {
        json_t *json = ecs_ok("DescribeClusters", "{\"clusters\":[\"whole\"]}");

        ck_assert_str_eq(text_at(json, "clusters.0.clusterName"), "whole");
        json_decref(json);
        asker->answers++;
    }
    return NULL;
}

/* The request's only member has the mistake's name in it. */
static void ask_wrongly(const char *action, const char *member, size_t which)
{
    int before = failures_said();
    char *body =
        mem_format(strcmp(member, "clusters") == 0 ? "{\"%s\":[\"%s\"]}" : "{\"%s\":\"%s\"}",
                   member, mistakes[which].name);
    char *head = mem_format("answer.failed action=%s cause=\"%s", action, mistakes[which].said);
    struct reply reply = ecs(action, body);

    ck_assert_refused(&reply, 500, "ServerException", "mistake of this manager's program");
    ck_assert_int_eq(failures_said(), before + 1);
    ck_assert_msg(strncmp(said.last, head, strlen(head)) == 0, "%s, not %s", said.last, head);
    free(head);
    free(body);
    free(reply.body);
}

static void ask_all_wrongly(bool writes)
{
    for (size_t i = 0; i < OUTLIVED; i++) {
        ask_wrongly("DescribeClusters", "clusters", i);
        ask_wrongly("DeleteCluster", "cluster", i);
        if (writes && !mistakes[i].thread_only)
            ask_wrongly("CreateCluster", "clusterName", i);
    }
}

/* A reader that were left open would keep LMDB from using any page again. */
static void ck_assert_pages_are_used_again(void)
{
    size_t before, after, map;

    env_size(world.env, &before, &map);
    for (int i = 0; i < WRITES; i++)
        json_decref(ecs_ok("CreateCluster", "{\"clusterName\":\"%s\"}", LONG_NAME));
    env_size(world.env, &after, &map);
    ck_assert_uint_le(after, before + GROWN_MAX);
    ck_assert_int_eq(env_grow(world.env, 32 << 20), 0); /* Which waits for every transaction. */
}

TEST(a_mistake_costs_the_answer_alone)
{
    struct asker askers[ASKERS] = {0};
    atomic_bool over = false;

    setup();
    for (int i = 0; i < ASKERS; i++) {
        askers[i].over = &over;
        ck_assert_int_eq(pthread_create(&askers[i].thread, NULL, ask_on, &askers[i]), 0);
    }
    for (int round = 0; round < ROUNDS; round++)
        ask_all_wrongly(round % WRITES_EVERY == 0);
    atomic_store(&over, true);
    for (int i = 0; i < ASKERS; i++) {
        pthread_join(askers[i].thread, NULL);
        ck_assert_int_gt(askers[i].answers, 0);
    }
    ck_assert_pages_are_used_again();
    ck_assert(!guard_is_worn());
    world_close();
}

TEST(what_was_written_is_written)
{
    json_t *json;

    setup();
    ask_wrongly("CreateCluster", "clusterName", 1);
    json = ecs_ok("ListClusters", "{}");
    ck_assert_uint_eq(count_at(json, "clusterArns"), 2);
    json_decref(json);
    world_close();
}

/* ---- what still ends the process */

static void make(void *context)
{
    make_mistake(context);
}

static bool goes_well(enum guard_place place, const char *mistake)
{
    return guard_run(place, "One", make, (void *)mistake);
}

TEST(unguarded_it_ends_the_process, .signal = SIGABRT)
{
    log_divert(take_event, NULL);
    crash_handler_prepare("/nowhere");
    ck_assert(!goes_well(GUARD_THREAD, "must"));
    ck_assert(!goes_well(GUARD_CORE, "division"));
    ck_assert_int_eq(failures_said(), 2);
    fail_must();
}

TEST(the_core_s_thread_outlives_no_abort, .signal = SIGABRT)
{
    crash_handler_prepare("/nowhere");
    goes_well(GUARD_CORE, "abort");
}

#ifndef __SANITIZE_ADDRESS__ /* Which ends it by itself. */
TEST(nobody_outlives_damaged_memory, .signal = SIGABRT)
{
    crash_handler_prepare("/nowhere");
    goes_well(GUARD_THREAD, "damage");
}
#endif

TEST(too_many_wear_a_manager_out)
{
    log_divert(take_event, NULL);
    for (int i = 0; i < 10000; i++) {
        ck_assert(!guard_is_worn());
        ck_assert(!goes_well(GUARD_THREAD, "must"));
    }
    ck_assert(guard_is_worn());
}
