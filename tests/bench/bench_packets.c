/*
 * Measures the throughput of impaired traffic and the accuracy of its delay: bench_packets SECONDS.
 * Needs root.
 *
 * All traffic into one namespace is delayed by a millisecond. The load is first 100,000 datagrams
 * per second, then one TCP connection at full speed. Meanwhile a probe sends datagrams one at a
 * time and records how late each is. Prints a line "NAME: VALUE" for each figure.
 */
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "server/worker/impair/packets/lane.h"
#include "tests/unit/two_namespaces.h"

#define NS_PER_S UINT64_C(1000000000)

enum { DELAY_US = 1000, MESSAGES_PER_S = 100000, BURST = 20, CHUNK_BYTES = 1 << 20 };

struct load {
    struct pair pair;
    uint64_t until_ns;
    uint64_t received; /* Bytes or messages. */
    uint64_t used_ns;  /* CPU time of the thread that generates the load. */
};

static uint64_t used_ns(clockid_t clock)
{
    struct timespec used;

    clock_gettime(clock, &used);
    return (uint64_t)used.tv_sec * NS_PER_S + (uint64_t)used.tv_nsec;
}

static void *stream_bytes(void *context)
{
    static char bytes[CHUNK_BYTES];
    struct load *load = context;
    struct pollfd ends[] = {{load->pair.callee, POLLOUT, 0}, {load->pair.caller, POLLIN, 0}};

    while (lane_now_ns() < load->until_ns && poll(ends, 2, 100) >= 0) {
        ssize_t len;

        send(load->pair.callee, bytes, sizeof bytes, MSG_DONTWAIT);
        len = recv(load->pair.caller, bytes, sizeof bytes, MSG_DONTWAIT);
        load->received += len > 0 ? (uint64_t)len : 0;
    }
    load->used_ns = used_ns(CLOCK_THREAD_CPUTIME_ID);
    return NULL;
}

static void *stream_messages(void *context)
{
    struct load *load = context;
    char bytes[100] = {0};
    struct iovec part = {bytes, sizeof bytes};
    struct mmsghdr messages[2 * BURST];

    for (size_t i = 0; i < sizeof messages / sizeof *messages; i++)
        messages[i] = (struct mmsghdr){.msg_hdr = {.msg_iov = &part, .msg_iovlen = 1}};
    setsockopt(load->pair.caller, SOL_SOCKET, SO_RCVBUFFORCE, &(int){16 << 20}, sizeof(int));
    for (uint64_t due_ns = lane_now_ns(); lane_now_ns() < load->until_ns;
         due_ns += BURST * NS_PER_S / MESSAGES_PER_S) {
        struct timespec due = {(time_t)(due_ns / NS_PER_S), (long)(due_ns % NS_PER_S)};
        int count;

        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
        sendmmsg(load->pair.callee, messages, BURST, 0);
        count = recvmmsg(load->pair.caller, messages, 2 * BURST, MSG_DONTWAIT, NULL);
        load->received += count > 0 ? (uint64_t)count : 0;
    }
    load->used_ns = used_ns(CLOCK_THREAD_CPUTIME_ID);
    return NULL;
}

static int compare(const void *left, const void *right)
{
    const double *a = left, *b = right;

    return (*a > *b) - (*a < *b);
}

/* The probe runs at real-time priority; otherwise it would measure its own wait for a CPU. */
static void probe(const char *name, struct pair pair, uint64_t until_ns, uint64_t duration_ns)
{
    size_t max_count = duration_ns / 1000 / DELAY_US + 1, count = 0;
    double *late_us = mem_new_array(double, max_count);
    struct timeval timeout = {.tv_sec = 1};
    uint64_t sent_ns;

    setsockopt(pair.caller, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    pthread_setschedparam(pthread_self(), SCHED_FIFO, &(struct sched_param){.sched_priority = 2});
    do {
        sent_ns = lane_now_ns();
        send(pair.callee, &sent_ns, sizeof sent_ns, 0);
        recv(pair.caller, &sent_ns, sizeof sent_ns, 0);
        late_us[count++] = (double)(lane_now_ns() - sent_ns) / 1000 - DELAY_US;
    } while (count < max_count && lane_now_ns() < until_ns);
    pthread_setschedparam(pthread_self(), SCHED_OTHER, &(struct sched_param){0});
    qsort(late_us, count, sizeof *late_us, compare);
    printf("packets_%s_late_min_us: %.0f\n", name, late_us[0]);
    printf("packets_%s_late_p50_us: %.0f\n", name, late_us[count / 2]);
    printf("packets_%s_late_p99_us: %.0f\n", name, late_us[count * 99 / 100]);
    free(late_us);
}

/* Return the bytes or messages received per second. */
static double measure(const char *name, void *(*stream)(void *), struct pair pair,
                      struct pair probed, uint64_t duration_ns)
{
    struct load load = {.pair = pair, .until_ns = lane_now_ns() + duration_ns};
    uint64_t others_ns = used_ns(CLOCK_PROCESS_CPUTIME_ID) - used_ns(CLOCK_THREAD_CPUTIME_ID);
    pthread_t thread;

    must_do(pthread_create(&thread, NULL, stream, &load) == 0);
    probe(name, probed, load.until_ns, duration_ns);
    pthread_join(thread, NULL);
    others_ns = used_ns(CLOCK_PROCESS_CPUTIME_ID) - used_ns(CLOCK_THREAD_CPUTIME_ID) - others_ns;
    printf("packets_%s_core_percent: %.0f\n", name,
           100 * ((double)others_ns - (double)load.used_ns) / (double)duration_ns);
    return (double)load.received * NS_PER_S / (double)duration_ns;
}

int main(int argc, char **argv)
{
    struct packets_rule rule = {PACKETS_IN, .effect = {.delay_us = DELAY_US}};
    uint64_t duration_ns = argc == 2 ? (uint64_t)(strtod(argv[1], NULL) * NS_PER_S) : 0;
    scope(packets_close) struct packets *packets = NULL;
    struct pair probed;

    if (duration_ns == 0 || geteuid() != 0) {
        fputs("usage, as root: bench_packets SECONDS\n", stderr);
        return 2;
    }
    two_spaces_open();
    must_do(packets_open(&(struct packets_config){0}, &packets) == 0);
    must_do(packets_set(packets, &rule, 1) == 0);
    probed = pair_open(SOCK_DGRAM, FAR, "7");
    printf(
        "packets_messages_per_s: %.0f\n",
        measure("messages", stream_messages, pair_open(SOCK_DGRAM, FAR, "9"), probed, duration_ns));
    printf("packets_mbit_per_s: %.0f\n",
           8e-6 * measure("bytes", stream_bytes, pair_open(SOCK_STREAM, FAR, "9"), probed,
                          duration_ns));
    return 0;
}
