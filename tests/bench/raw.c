/*
 * Benchmark of the core without HTTP: three managers, one process each, on one disk and over
 * loopback. Callers in the leader's process submit as many commands as it accepts.
 *
 *     bench_raw DIR SECONDS CALLS [plain|tls]
 *
 * CALLS calls are outstanding at a time. Each command is a RegisterTaskDefinition of a new
 * revision, 200 bytes in the log. It counts when its result is known: stored by a majority and
 * applied by the leader. The links are either plaintext, which real managers never use, or
 * encrypted like real ones. Prints `name: value` lines.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "proto/level/level.h"
#include "proto/limits/api.h"
#include "server/api/operation.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/core.h"
#include "server/consensus/members/peers.h"
#include "server/manager/core_loop.h"
#include "server/net/address.h"
#include "server/net/tls/authority.h"
#include "tests/bench/size.h"

enum {
    MANAGERS = 3,
    PEER_PORT = 25912,
    WARM_UP_MS = 1000,
    ELECTION_MS = 1000,
    HEARTBEAT_MS = 100,
    GIVE_UP_MS = 30000,
    USAGE = 2,
};

static const size_t MAP_BYTES = (size_t)64 << 30;

struct submitter {
    struct call call;
    struct node *node;
    uint64_t began_ns;
};

struct node {
    uv_loop_t loop;
    struct core_loop core_loop;
    uv_timer_t phase;
    struct env *env;
    struct core *core;
    struct peers *peers;
    struct tls_identity *identity; /* NULL for plaintext links. */
    struct member members[MANAGERS];

    uint64_t ms;
    size_t caller_count;
    struct submitter *callers; /* NULL until this node is the leader. */
    Ecs__RegisterTaskDefinitionRequest *request;
    bool counting, over;
    uint64_t done, failed, latency_ns;
    double used_s; /* CPU time used before counting started. */
};

static _Noreturn void die(const char *what, int r)
{
    fprintf(stderr, "bench_raw: %s: %s\n", what, strerror(-r));
    _exit(EXIT_FAILURE);
}

/* ---- the load */

static Ecs__RegisterTaskDefinitionRequest *request_new(void)
{
    static char padding[] =
        "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"
        "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx";
    static Ecs__KeyValuePair variable = ECS__KEY_VALUE_PAIR__INIT, *variables[] = {&variable};
    static Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    static Ecs__ContainerDefinition *containers[] = {&container};
    static Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;

    variable.name = "PADDING";
    variable.value = padding;
    container.name = "main";
    container.image = "busybox";
    container.has_memory = true;
    container.memory = 16;
    container.environment = variables;
    container.n_environment = 1;
    request.family = "raw";
    request.container_definitions = containers;
    request.n_container_definitions = 1;
    return &request;
}

static void call_done(struct call *call);

static void submit(struct submitter *caller)
{
    caller->call = (struct call){
        .operation = operation_named("RegisterTaskDefinition"),
        .write = true,
        .request = &caller->node->request->base,
        .done = call_done,
    };
    caller->began_ns = uv_hrtime();
    core_submit(caller->node->core, &caller->call);
}

static void call_done(struct call *call)
{
    struct submitter *caller = (struct submitter *)(void *)call;
    struct node *node = caller->node;
    bool done = call->outcome == CALL_DONE && call->result && !call->result->problem;

    if (call->result)
        command__command_result__free_unpacked(call->result, NULL);
    if (node->over)
        return;
    if (node->counting) {
        node->done += done;
        node->failed += !done;
        node->latency_ns += uv_hrtime() - caller->began_ns;
    }
    submit(caller);
}

static double cpu_seconds(void)
{
    struct rusage used;

    getrusage(RUSAGE_SELF, &used);
    return (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
           (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
}

static void report(const struct node *node)
{
    double done = node->done ? (double)node->done : 1;

    printf("raw_per_s: %.0f\nraw_failed: %" PRIu64 "\nraw_mean_us: %.0f\nraw_leader_cpu_s: %.2f\n"
           "raw_leader_cpu_ns: %.0f\n",
           (double)node->done * 1000 / (double)node->ms, node->failed,
           (double)node->latency_ns / done / 1000, cpu_seconds(),
           (cpu_seconds() - node->used_s) / done * 1e9);
    fflush(stdout);
}

static void phase_over(uv_timer_t *timer)
{
    struct node *node = timer->data;

    if (!node->counting) {
        node->counting = true;
        node->used_s = cpu_seconds();
        uv_timer_start(&node->phase, phase_over, node->ms, 0);
        return;
    }
    if (bench_is_smallest() && node->done == 0) { /* Wait for the first result. */
        uv_timer_start(&node->phase, phase_over, node->ms, 0);
        return;
    }
    node->over = true;
    report(node);
    /* The parent kills the other nodes. Calls fail during an election, which a busy machine can
     * cause. */
    _exit(node->failed && !bench_is_smallest() ? EXIT_FAILURE : EXIT_SUCCESS);
}

static void load_if_leading(struct node *node)
{
    struct core_status status;

    if (node->callers)
        return;
    core_status(node->core, &status);
    if (!status.ready)
        return;
    node->request = request_new();
    node->callers = mem_new_array(struct submitter, node->caller_count);
    for (size_t i = 0; i < node->caller_count; i++) {
        node->callers[i].node = node;
        submit(&node->callers[i]);
    }
    uv_timer_start(&node->phase, phase_over, bench_size(WARM_UP_MS, 1), 0);
}

/* ---- a manager's loop without its API */

static void on_turn(void *context, int r)
{
    if (r < 0)
        die("turn", r);
    load_if_leading(context);
}

static void wake(void *context)
{
    core_loop_wake(&((struct node *)context)->core_loop);
}

static void send_to_peer(void *context, uint64_t to, struct bytes frame)
{
    struct node *node = context;

    if (node->peers)
        peers_send(node->peers, to, frame);
}

static void push_to_peers(void *context)
{
    struct node *node = context;

    if (node->peers)
        peers_flush(node->peers);
}

static void peer_received(void *context, Peer__PeerFrame *frame)
{
    struct node *node = context;

    core_receive(node->core, frame);
    core_loop_due(&node->core_loop);
}

static void peer_lost(void *context, uint64_t peer)
{
    struct node *node = context;

    core_peer_lost(node->core, peer);
    core_loop_due(&node->core_loop);
}

static uint64_t removed_as_of(void *context, uint64_t id)
{
    (void)context;
    (void)id;
    return 0;
}

static void goodbye(void *context, uint64_t from, const Peer__Goodbye *message)
{
    (void)context;
    (void)from;
    (void)message;
}

static void make_member(struct member *member, unsigned number)
{
    *member = (struct member){
        .id = number + 1,
        .role = MEMBER_VOTER,
        .peer_port = (uint16_t)(PEER_PORT + number),
        .rpc_port = 1,
        .api_port = 1,
    };
    snprintf(member->name, sizeof member->name, "raw%u", number);
    snprintf(member->zone, sizeof member->zone, "zone-%u", number);
    strcpy(member->host, "127.0.0.1");
}

static void open_core(struct node *node, unsigned number)
{
    struct core_config config = {
        .id = number + 1,
        .first = node->members,
        .first_count = MANAGERS,
        .region = "us-east-1",
        .account = "000000000000",
        .env = node->env,
        .journal_bytes = 4 << 20,
        .commit_delay_ms = CORE_COMMIT_DELAY_MS,
        .election_ms = ELECTION_MS,
        .raft_heartbeat_ms = HEARTBEAT_MS,
        .worker_heartbeat_ms = 1000,
        .worker_lost_ms = 3000,
        .levels = levels_known,
        .highest_level = levels_known.highest,
        .seed = number + 1,
        .send = send_to_peer,
        .push = push_to_peers,
        .wake = wake,
        .context = node,
    };
    int r = core_open(&config, core_loop_now_ms(), core_loop_wall_ms(), &node->core);

    if (r < 0)
        die("core", r);
}

static void open_peers(struct node *node, unsigned number)
{
    struct sockaddr_storage listen, source;
    struct peers_config config = {
        .self = node->members[number],
        .cluster = "raw",
        .identity = node->identity,
        .listen = &listen,
        .source = &source,
        .received = peer_received,
        .lost = peer_lost,
        .removed_as_of = removed_as_of,
        .goodbye = goodbye,
        .context = node,
    };
    char text[32];
    int r;

    snprintf(text, sizeof text, "127.0.0.1:%u", PEER_PORT + number);
    r = address_parse(text, &listen, NULL);
    if (r == 0)
        r = address_parse("127.0.0.1:0", &source, NULL);
    if (r == 0)
        r = peers_open(&node->loop, &config, &node->peers);
    if (r < 0)
        die("peers", r);
    peers_set(node->peers, node->members, MANAGERS);
}

/* ---- certificates */

struct pki {
    struct buffer certificate;
    struct authority *authority; /* NULL for plaintext links. */
};

static struct bytes bytes_of(const struct buffer *buffer)
{
    return (struct bytes){buffer->base, buffer->len};
}

static void make_authority(struct pki *pki)
{
    struct buffer key = {0};

    authority_create("raw", time(NULL), &pki->certificate, &key);
    must_succeed(authority_open(bytes_of(&pki->certificate), bytes_of(&key), &pki->authority));
    buffer_fini(&key);
}

static struct tls_identity *identity_new(const struct pki *pki, uint64_t id)
{
    const struct authority_grant grant = {
        .cluster = "raw", .role = IDENTITY_MANAGER, .id = id, .now_s = time(NULL)};
    struct buffer key = {0}, request = {0}, issued = {0};
    struct tls_identity *identity;
    struct tls_files files;

    authority_request(&key, &request);
    must_succeed(authority_issue(pki->authority, &grant, bytes_of(&request), &issued));
    files = (struct tls_files){bytes_of(&pki->certificate), bytes_of(&issued), bytes_of(&key)};
    must_succeed(tls_identity_new(&files, &identity));
    buffer_fini(&key);
    buffer_fini(&request);
    buffer_fini(&issued);
    return identity;
}

static _Noreturn void run_node(const char *dir, unsigned number, const struct pki *pki, uint64_t ms,
                               size_t callers)
{
    struct node *node = mem_new(struct node);
    char *path = mem_format("%s/%u", dir, number);
    int r;

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    signal(SIGPIPE, SIG_IGN);
    node->ms = ms;
    node->caller_count = callers;
    for (unsigned i = 0; i < MANAGERS; i++)
        make_member(&node->members[i], i);
    if (mkdir(path, 0700) < 0)
        die(path, -errno);
    r = env_open(path, MAP_BYTES, table_names, TABLE_COUNT, &node->env);
    if (r < 0)
        die(path, r);
    must_succeed(uv_loop_init(&node->loop));
    core_loop_init(&node->core_loop, &node->loop, on_turn, node);
    must_succeed(uv_timer_init(&node->loop, &node->phase));
    node->phase.data = node;
    if (pki->authority)
        node->identity = identity_new(pki, number + 1);
    open_core(node, number);
    open_peers(node, number);
    core_loop_begin(&node->core_loop, node->core);
    uv_run(&node->loop, UV_RUN_DEFAULT);
    die("loop", -EPROTO);
}

static void kill_all(const pid_t *children)
{
    for (unsigned i = 0; i < MANAGERS; i++)
        if (children[i] > 0)
            kill(children[i], SIGKILL);
    for (unsigned i = 0; i < MANAGERS; i++)
        if (children[i] > 0)
            waitpid(children[i], NULL, 0);
}

static uint64_t number(const char *text, uint64_t max)
{
    char *end;
    unsigned long long value = strtoull(text, &end, 10);

    if (*end != '\0' || value == 0 || value > max) {
        fprintf(stderr, "bench_raw: \"%s\" is not a number from 1 to %" PRIu64 "\n", text, max);
        exit(USAGE);
    }
    return value;
}

int main(int argc, char **argv)
{
    pid_t children[MANAGERS] = {0}, first;
    uint64_t ms;
    struct pki pki = {0};
    size_t callers;
    int status;

    ms = argc == 4 || argc == 5 ? bench_parse_ms(argv[2], 60) : 0;
    if (ms == 0) {
        fputs("usage: bench_raw DIR SECONDS CALLS [plain|tls]\n", stderr);
        return USAGE;
    }
    callers = number(argv[3], LIMIT_API_CALLS);
    if (argc == 5 && strcmp(argv[4], "tls") == 0)
        make_authority(&pki);
    for (unsigned i = 0; i < MANAGERS; i++) {
        children[i] = fork();
        if (children[i] == 0)
            run_node(argv[1], i, &pki, ms, callers);
    }
    alarm((unsigned)((GIVE_UP_MS + ms) / 1000)); /* The children die with this process. */
    do
        first = waitpid(-1, &status, 0);
    while (first < 0 && errno == EINTR);
    for (unsigned i = 0; i < MANAGERS; i++)
        if (children[i] == first)
            children[i] = 0;
    kill_all(children);
    return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILURE;
}
