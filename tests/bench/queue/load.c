/*
 * Load generator for a queue, with one thread per client.
 *
 *     bench_sqs|bench_amqp cycle HOST:PORT QUEUE SECONDS CLIENTS BATCH
 *     bench_sqs|bench_amqp wait  HOST:PORT QUEUE SECONDS RECEIVER_HOST:PORT
 *
 * cycle: each client repeatedly sends a batch, receives as many messages and deletes them. Deleted
 * messages are counted. wait: one client sends a message whenever another has been waiting briefly;
 * latency runs from before the send until the receiver has the message.
 *
 * Both measure for SECONDS, after a warm-up of a fifth of that, and print `name: value` lines.
 */
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/address.h"
#include "tests/bench/queue/broker.h"
#include "tests/bench/size.h"

enum {
    CLIENTS_MAX = 1024,
    SECONDS_MAX = 600,
    WARM_UP_SHARE = 5,
    SETTLE_MS = 2, /* Time for the receiver's next request to reach its server. */
    USAGE = 2,
};

struct load {
    struct sockaddr_storage server;
    const char *queue;
    unsigned ms;
    size_t batch;
    char body[BROKER_MESSAGE_BYTES + 1];
    atomic_size_t deleted;
    uint64_t received_ns; /* In wait mode, the receiver sets this before it posts `done`. */
    sem_t done;
};

struct client {
    struct load *load;
    struct broker *broker;
};

void broker_fail(const char *what, const char *message)
{
    fprintf(stderr, "load: %s: %.400s\n", what, message);
    _exit(EXIT_FAILURE);
}

static void start(void *(*run)(void *client), struct client *client)
{
    pthread_t thread;

    must_succeed(pthread_create(&thread, NULL, run, client));
}

/* ---- cycle */

static _Noreturn void *cycle(void *context)
{
    const struct client *client = context;
    struct load *load = client->load;

    for (;;) {
        broker_send(client->broker, load->body, load->batch);
        for (size_t left = load->batch, count; left > 0; left -= count) {
            count = broker_receive(client->broker, left);
            broker_delete(client->broker);
            load->deleted += count;
        }
    }
}

static void run_cycles(struct load *load, size_t count)
{
    struct client *clients = mem_new_array(struct client, count);
    uint64_t began_ns;
    size_t before;

    for (size_t i = 0; i < count; i++)
        clients[i] = (struct client){load, broker_open(&load->server, load->queue, load->batch)};
    for (size_t i = 0; i < count; i++)
        start(cycle, &clients[i]);
    uv_sleep(load->ms / WARM_UP_SHARE);
    before = load->deleted;
    began_ns = uv_hrtime();
    do
        uv_sleep(load->ms);
    while (bench_is_smallest() && load->deleted == before);
    printf("per_s: %.1f\n",
           (double)(load->deleted - before) * 1e9 / (double)(uv_hrtime() - began_ns));
}

/* ---- wait */

static _Noreturn void *await(void *context)
{
    const struct client *client = context;

    for (;;) {
        broker_receive(client->broker, 1);
        client->load->received_ns = uv_hrtime();
        broker_delete(client->broker);
        must_succeed(sem_post(&client->load->done));
    }
}

static uint64_t time_one_us(struct load *load, struct broker *sender)
{
    uint64_t began_ns;

    uv_sleep(SETTLE_MS);
    began_ns = uv_hrtime();
    broker_send(sender, load->body, 1);
    must_succeed(sem_wait(&load->done));
    return (load->received_ns - began_ns) / 1000;
}

static int by_value(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

static void run_waits(struct load *load, const struct sockaddr_storage *receiver_server)
{
    struct broker *sender = broker_open(&load->server, load->queue, 0);
    struct client *receiver = mem_new(struct client);
    const size_t max_count = load->ms / SETTLE_MS;
    uint64_t *took_us = mem_new_array(uint64_t, max_count), until_ns;
    size_t count = 0;

    *receiver = (struct client){load, broker_open(receiver_server, load->queue, 1)};
    must_succeed(sem_init(&load->done, 0, 0));
    start(await, receiver);
    until_ns = uv_hrtime() + load->ms / WARM_UP_SHARE * UINT64_C(1000000);
    while (uv_hrtime() < until_ns)
        time_one_us(load, sender);
    until_ns = uv_hrtime() + load->ms * UINT64_C(1000000);
    do
        took_us[count++] = time_one_us(load, sender);
    while (count < max_count && uv_hrtime() < until_ns);
    qsort(took_us, count, sizeof *took_us, by_value);
    printf("p50_us: %llu\np99_us: %llu\n", (unsigned long long)took_us[count / 2],
           (unsigned long long)took_us[count * 99 / 100]);
    free(took_us);
}

/* ---- arguments */

static _Noreturn void usage(const char *problem)
{
    fprintf(stderr,
            "load: %s\n"
            "usage: load cycle HOST:PORT QUEUE SECONDS CLIENTS BATCH\n"
            "       load wait HOST:PORT QUEUE SECONDS RECEIVER_HOST:PORT\n",
            problem);
    exit(USAGE);
}

static unsigned number_within(const char *text, unsigned max)
{
    char *end;
    unsigned long value = strtoul(text, &end, 10);

    if (*end || value < 1 || value > max)
        usage("CLIENTS must be 1 to 1024, and BATCH 1 to 10");
    return (unsigned)value;
}

static void parse_address(const char *text, struct sockaddr_storage *out)
{
    char problem[ADDRESS_PROBLEM];

    if (address_parse(text, out, problem) < 0)
        usage(problem);
}

int main(int argc, char **argv)
{
    const bool cycles = argc == 7 && strcmp(argv[1], "cycle") == 0;
    struct sockaddr_storage receiver_server;
    struct load load = {0};

    if (!cycles && (argc != 6 || strcmp(argv[1], "wait") != 0))
        usage("these arguments are of neither kind");
    parse_address(argv[2], &load.server);
    load.queue = argv[3];
    load.ms = bench_parse_ms(argv[4], SECONDS_MAX);
    if (load.ms == 0)
        usage("SECONDS must be 0.01 to 600");
    memset(load.body, 'x', BROKER_MESSAGE_BYTES);
    if (cycles) {
        load.batch = number_within(argv[6], BROKER_BATCH_MAX);
        run_cycles(&load, number_within(argv[5], CLIENTS_MAX));
    } else {
        parse_address(argv[5], &receiver_server);
        run_waits(&load, &receiver_server);
    }
    /* The client threads are still running. */
    _exit(fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE);
}
