/*
 * Load generator: each client makes one call at a time on its own connection.
 *
 *     load http HOST:PORT[,HOST:PORT...] CLIENTS[@RATE] SECONDS OPERATION [WHAT]
 *     load grpc HOST:PORT[,HOST:PORT...] CLIENTS[@RATE] SECONDS put|get [KEY]
 *
 * Without a rate the loop is closed: a client calls again when it has its response. With a rate it
 * is open: RATE calls per second arrive, a few each millisecond, and wait for a free client;
 * latency is then measured from the arrival, however late the call was made. Clients are assigned
 * to servers round-robin. After a warm-up of a fifth of the time, calls that end within SECONDS are
 * counted. A failed call is followed by another on a new connection, and the first failure is
 * printed to standard error. Prints `name: value` lines; latencies cover acknowledged calls, from
 * the moment the request is handed to the connection. A call outstanding for longer than STUCK_MS
 * when time is up counts as an error. At the smallest size, counting continues until a call has
 * been acknowledged, for at most FIRST_ANSWER_MS.
 */
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <uv.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/address.h"
#include "tests/bench/load.h"
#include "tests/bench/size.h"

enum {
    SECONDS_MAX = 600,
    RATE_MAX = 1000000,
    TICK_MS = 1,
    WARM_UP_SHARE = 5,
    PAUSE_MS = 10, /* Pause after a failure, so as not to flood a server that refuses. */
    STUCK_MS = 5000,
    FIRST_ANSWER_MS = 60000,
    USAGE = 2,
};

struct client {
    struct load *load;
    unsigned number;
    void *caller; /* NULL while pausing after a failure. */
    uint64_t began_ns;
    bool is_idle; /* Has a caller but no outstanding call. */
    uv_timer_t pause;
};

struct load {
    uv_loop_t loop;
    const struct load_protocol *protocol;
    struct load_target targets[LOAD_SERVERS_MAX];
    size_t target_count;
    struct client *clients;
    size_t client_count;
    uint64_t ms;
    char prefix[LOAD_PREFIX_CHARS + 1];
    uint64_t next_call;

    uint64_t rate; /* 0 for a closed loop. */
    uv_timer_t ticks;
    /* Time of the first tick, and the calls that have arrived and been made since. */
    uint64_t first_tick_ns, arrived, called;

    uv_timer_t timer;
    uint64_t counting_ns; /* When counting started; 0 during warm-up. */
    uint64_t errors;
    bool has_printed_failure;
    uint32_t *latencies_us;
    size_t latency_count, latency_cap;
};

/* ---- counting */

static void count_acknowledged(struct load *load, uint64_t took_ns)
{
    if (load->counting_ns == 0)
        return;
    mem_reserve(load->latencies_us, load->latency_count, load->latency_cap);
    took_ns = took_ns / 1000 > UINT32_MAX ? UINT32_MAX : took_ns / 1000;
    load->latencies_us[load->latency_count++] = (uint32_t)took_ns;
}

static void count_failed(struct load *load, const char *failure)
{
    if (load->counting_ns != 0)
        load->errors++;
    if (!load->has_printed_failure)
        fprintf(stderr, "load: %s\n", failure);
    load->has_printed_failure = true;
}

static int by_value(const void *a, const void *b)
{
    uint32_t left = *(const uint32_t *)a, right = *(const uint32_t *)b;

    return (left > right) - (left < right);
}

/* Return the latency at a quantile given in thousandths. */
static unsigned percentile(const struct load *load, size_t thousandths)
{
    size_t rank = load->latency_count * thousandths / 1000;

    if (load->latency_count == 0)
        return 0;
    return load->latencies_us[rank < load->latency_count ? rank : load->latency_count - 1];
}

static void print(struct load *load, double seconds)
{
    if (load->latency_count > 0)
        qsort(load->latencies_us, load->latency_count, sizeof(uint32_t), by_value);
    printf("per_s: %.1f\n", (double)load->latency_count / seconds);
    printf("p50_us: %u\np90_us: %u\np99_us: %u\np999_us: %u\nmax_us: %u\n", percentile(load, 500),
           percentile(load, 900), percentile(load, 990), percentile(load, 999),
           percentile(load, 1000));
    printf("acknowledged: %zu\nerrors: %llu\n", load->latency_count,
           (unsigned long long)load->errors);
}

/* ---- clients */

static void client_open(struct client *client);

static void client_call(struct client *client, uint64_t since_ns)
{
    client->began_ns = since_ns;
    client->is_idle = false;
    client->load->protocol->call(client->caller, client->load->next_call++);
}

/* Return the arrival time of call `number`, rounded to a tick. */
static uint64_t arrival_ns(const struct load *load, uint64_t number)
{
    uint64_t tick = (number * 1000 + load->rate - 1) / load->rate / TICK_MS;

    return load->first_tick_ns + tick * TICK_MS * 1000000;
}

/* Make the client's next call, or mark it idle. */
static void client_continue(struct client *client)
{
    struct load *load = client->load;

    if (load->rate == 0)
        client_call(client, uv_hrtime());
    else if (load->called < load->arrived)
        client_call(client, arrival_ns(load, load->called++));
    else
        client->is_idle = true;
}

static void tick(uv_timer_t *timer)
{
    struct load *load = timer->data;
    uint64_t since_ms = (uv_hrtime() - load->first_tick_ns) / 1000000;

    load->arrived = since_ms * load->rate / 1000 + 1;
    for (size_t i = 0; i < load->client_count && load->called < load->arrived; i++)
        if (load->clients[i].is_idle)
            client_continue(&load->clients[i]);
}

static void on_pause_over(uv_timer_t *timer)
{
    client_open(timer->data);
}

static void client_fail(struct client *client, const char *failure)
{
    struct load *load = client->load;

    count_failed(load, failure);
    if (client->caller)
        load->protocol->close(client->caller);
    client->caller = NULL;
    client->is_idle = false;
    uv_timer_start(&client->pause, on_pause_over, PAUSE_MS, 0);
}

static void client_open(struct client *client)
{
    struct load *load = client->load;
    const struct load_target *target = &load->targets[client->number % load->target_count];

    client->caller = load->protocol->open(target, client->number, client);
    if (client->caller)
        client_continue(client);
    else
        client_fail(client, strerror(errno));
}

static void client_done(void *context, const char *failure)
{
    struct client *client = context;

    if (failure) {
        client_fail(client, failure);
        return;
    }
    count_acknowledged(client->load, uv_hrtime() - client->began_ns);
    client_continue(client);
}

/* ---- the run */

static void finish(uv_timer_t *timer)
{
    struct load *load = timer->data;
    uint64_t now_ns = uv_hrtime();

    if (bench_is_smallest() && load->latency_count == 0 &&
        now_ns - load->counting_ns < FIRST_ANSWER_MS * 1000000ull) {
        uv_timer_start(timer, finish, load->ms, 0);
        return;
    }
    for (size_t i = 0; i < load->client_count; i++) {
        struct client *client = &load->clients[i];

        if (client->caller && !client->is_idle && now_ns - client->began_ns > STUCK_MS * 1000000ull)
            count_failed(load, "a call is not answered");
        if (client->caller)
            load->protocol->close(client->caller);
        uv_close((uv_handle_t *)&client->pause, NULL);
    }
    print(load, (double)(now_ns - load->counting_ns) / 1e9);
    uv_close((uv_handle_t *)timer, NULL);
    uv_close((uv_handle_t *)&load->ticks, NULL);
}

static void start_counting(uv_timer_t *timer)
{
    struct load *load = timer->data;

    load->counting_ns = uv_hrtime();
    uv_timer_start(timer, finish, load->ms, 0);
}

static void run(struct load *load)
{
    load->clients = mem_new_array(struct client, load->client_count);
    for (size_t i = 0; i < load->client_count; i++) {
        struct client *client = &load->clients[i];

        client->load = load;
        client->number = (unsigned)i;
        must_succeed(uv_timer_init(&load->loop, &client->pause));
        client->pause.data = client;
        client_open(client);
    }
    must_succeed(uv_timer_init(&load->loop, &load->ticks));
    load->ticks.data = load;
    load->first_tick_ns = uv_hrtime();
    if (load->rate > 0)
        uv_timer_start(&load->ticks, tick, TICK_MS, TICK_MS);
    must_succeed(uv_timer_init(&load->loop, &load->timer));
    load->timer.data = load;
    uv_timer_start(&load->timer, start_counting, load->ms / WARM_UP_SHARE, 0);
    uv_run(&load->loop, UV_RUN_DEFAULT);
    must_succeed(uv_loop_close(&load->loop));
    free(load->clients);
    free(load->latencies_us);
}

/* ---- arguments */

static _Noreturn void usage(const char *problem)
{
    fprintf(stderr,
            "load: %s\n"
            "usage: load http HOST:PORT[,HOST:PORT...] CLIENTS[@RATE] SECONDS "
            "register|create|run|describe|describe-tasks|stale|stale-tasks [WHAT]\n"
            "       load grpc HOST:PORT[,HOST:PORT...] CLIENTS[@RATE] SECONDS put|get [KEY]\n",
            problem);
    exit(USAGE);
}

static uint64_t number_within(const char *text, uint64_t max)
{
    char *end;
    unsigned long value = strtoul(text, &end, 10);

    if (*text < '0' || *text > '9' || *end || value < 1 || value > max)
        usage("CLIENTS must be 1 to 1024, and RATE 1 to 1000000 calls a second");
    return value;
}

static void parse_clients(struct load *load, char *text)
{
    char *rate = text;

    load->client_count = number_within(strsep(&rate, "@"), LOAD_CLIENTS_MAX);
    load->rate = rate ? number_within(rate, RATE_MAX) : 0;
}

static const struct load_protocol *protocol_named(const char *name)
{
    const struct load_protocol *const protocols[] = {&load_http, &load_grpc};

    for (size_t i = 0; i < sizeof protocols / sizeof *protocols; i++)
        if (strcmp(name, protocols[i]->name) == 0)
            return protocols[i];
    usage("the protocol is http or grpc");
}

static const char *operation_of(const struct load_protocol *protocol, const char *name)
{
    for (size_t i = 0; protocol->operations[i]; i++)
        if (strcmp(name, protocol->operations[i]) == 0)
            return protocol->operations[i];
    usage("an unknown operation");
}

static void parse_servers(struct load *load, char *list, const struct load_target *common)
{
    char *rest = list;

    for (char *one = strsep(&rest, ","); one; one = strsep(&rest, ",")) {
        struct load_target *target = &load->targets[load->target_count];
        char problem[ADDRESS_PROBLEM];

        if (load->target_count++ == LOAD_SERVERS_MAX)
            usage("too many servers");
        *target = *common;
        if (address_parse(one, &target->to, problem) < 0)
            usage(problem);
    }
}

static void make_prefix(char out[LOAD_PREFIX_CHARS + 1])
{
    uint32_t value = 0;

    must(getrandom(&value, sizeof value, 0) == (ssize_t)sizeof value);
    snprintf(out, LOAD_PREFIX_CHARS + 1, "%08x", value);
}

int main(int argc, char **argv)
{
    struct load load = {0};
    struct load_target target = {.loop = &load.loop, .prefix = load.prefix, .done = client_done};

    if (argc < 6 || argc > 7)
        usage("five or six arguments");
    load.protocol = protocol_named(argv[1]);
    parse_clients(&load, argv[3]);
    load.ms = bench_parse_ms(argv[4], SECONDS_MAX);
    if (load.ms == 0)
        usage("SECONDS must be 0.01 to 600");
    target.operation = operation_of(load.protocol, argv[5]);
    target.argument = argv[6];
    if (strstr(target.operation, "-tasks") && !target.argument)
        usage("this operation needs a task");
    make_prefix(load.prefix);
    parse_servers(&load, argv[2], &target);
    must_succeed(uv_loop_init(&load.loop));
    run(&load);
    return 0;
}
