/*
 * The two tasks of the relay benchmark.
 *
 *     bench_relay serve                                 listens on $HOST:$PORT
 *     bench_relay bulk|messages|paced HOST PORT SECONDS
 *
 * `bulk` saturates one connection. `messages` keeps one message in flight on each connection.
 * `paced` sends messages at a steady rate and reports their latency to the server's socket, using
 * the kernel's receive timestamp. Prints `name: value` lines.
 */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "tests/bench/size.h"

enum { CONNECTIONS = 64, PACED_PER_S = 10000, BULK_BYTES = 256 << 10, USAGE = 2 };

#define NS_PER_S INT64_C(1000000000)

/* Bulk data is all zeroes and gets no response. */
struct message {
    int64_t sent_ns;
    int64_t arrived_ns;
    char rest[48];
};

static int64_t ns_of(struct timespec time)
{
    return time.tv_sec * NS_PER_S + time.tv_nsec;
}

static int64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return ns_of(now);
}

static struct sockaddr_in address_of(const char *host, const char *port)
{
    struct sockaddr_in at = {.sin_family = AF_INET};

    must(host && port);
    must_do(inet_pton(AF_INET, host, &at.sin_addr) == 1);
    at.sin_port = htons((uint16_t)strtoul(port, NULL, 10));
    return at;
}

static int watch(int epoll, int fd)
{
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    must_do(epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}}) == 0);
    return fd;
}

/* ---- the server */

static void echo_messages(int fd)
{
    static struct message messages[BULK_BYTES / sizeof(struct message)];
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct timespec))];
    struct msghdr header = {.msg_iov = &(struct iovec){messages, sizeof messages},
                            .msg_iovlen = 1,
                            .msg_control = control,
                            .msg_controllen = sizeof control};
    struct timespec arrived = {0};
    ssize_t len = recvmsg(fd, &header, 0);

    if (len <= 0)
        close(fd);
    if (len <= 0 || messages[0].sent_ns == 0)
        return;
    if (CMSG_FIRSTHDR(&header))
        memcpy(&arrived, CMSG_DATA(CMSG_FIRSTHDR(&header)), sizeof arrived);
    for (size_t i = 0; i < (size_t)len / sizeof *messages; i++)
        messages[i].arrived_ns = ns_of(arrived);
    send(fd, messages, (size_t)len, MSG_NOSIGNAL);
}

static _Noreturn void serve(void)
{
    struct sockaddr_in at = address_of(getenv("HOST"), getenv("PORT"));
    int epoll = epoll_create1(0), listener = socket(AF_INET, SOCK_STREAM, 0);
    struct epoll_event events[CONNECTIONS];

    setsockopt(listener, SOL_SOCKET, SO_TIMESTAMPNS, &(int){1}, sizeof(int));
    must_do(bind(listener, (struct sockaddr *)&at, sizeof at) == 0);
    must_do(listen(listener, 2 * CONNECTIONS) == 0);
    watch(epoll, listener);
    for (;;) {
        for (int i = epoll_wait(epoll, events, CONNECTIONS, -1); i-- > 0;) {
            if (events[i].data.fd == listener)
                watch(epoll, accept(listener, NULL, NULL));
            else
                echo_messages(events[i].data.fd);
        }
    }
}

/* ---- clients */

struct client {
    int epoll;
    int fds[CONNECTIONS];
    int64_t ms;
    int64_t began_ns;
};

static bool has_time_left(const struct client *client)
{
    return now_ns() < client->began_ns + client->ms * (NS_PER_S / 1000);
}

static void send_message(int fd)
{
    struct message message = {.sent_ns = now_ns()};

    must_do(send(fd, &message, sizeof message, 0) == sizeof message);
}

static struct message receive_message(int fd)
{
    struct message message;

    must_do(recv(fd, &message, sizeof message, MSG_WAITALL) == sizeof message);
    return message;
}

static void bulk(const struct client *client)
{
    static const char zeroes[BULK_BYTES];
    size_t sent = 0;

    for (; has_time_left(client); sent += sizeof zeroes)
        must_do(send(client->fds[0], zeroes, sizeof zeroes, 0) == sizeof zeroes);
    printf("count: %zu\n", 8 * sent);
}

static void messages(const struct client *client)
{
    struct epoll_event events[CONNECTIONS];
    size_t count = 0;

    for (size_t i = 0; i < CONNECTIONS; i++)
        send_message(client->fds[i]);
    while (has_time_left(client)) {
        for (int i = epoll_wait(client->epoll, events, CONNECTIONS, -1); i-- > 0; count += 2) {
            receive_message(events[i].data.fd);
            send_message(events[i].data.fd);
        }
    }
    printf("count: %zu\n", count);
}

static int compare(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

static void paced(const struct client *client)
{
    size_t total = (size_t)client->ms * PACED_PER_S / 1000, sent = 0, received = 0;
    int64_t *took_ns = mem_new_array(int64_t, total);
    struct epoll_event events[CONNECTIONS];

    while (received < total) {
        int64_t wait_ns = client->began_ns + (int64_t)sent * NS_PER_S / PACED_PER_S - now_ns();

        if (sent < total && wait_ns > 0)
            nanosleep(&(struct timespec){.tv_nsec = wait_ns}, NULL);
        if (sent < total)
            send_message(client->fds[sent++ % CONNECTIONS]);
        for (int i = epoll_wait(client->epoll, events, CONNECTIONS, sent < total ? 0 : -1);
             i-- > 0;) {
            struct message message = receive_message(events[i].data.fd);

            took_ns[received++] = message.arrived_ns - message.sent_ns;
        }
    }
    qsort(took_ns, total, sizeof *took_ns, compare);
    printf("min: %ld\np50: %ld\np90: %ld\np99: %ld\n", took_ns[0] / 1000, took_ns[total / 2] / 1000,
           took_ns[total * 9 / 10] / 1000, took_ns[total * 99 / 100] / 1000);
    free(took_ns);
}

int main(int argc, char **argv)
{
    struct client client = {.epoll = epoll_create1(0)};
    struct sockaddr_in to;

    if (argc == 2 && strcmp(argv[1], "serve") == 0)
        serve();
    client.ms = argc == 5 ? bench_parse_ms(argv[4], 600) : 0;
    if (client.ms == 0)
        return USAGE;
    to = address_of(argv[2], argv[3]);
    client.began_ns = now_ns();
    for (size_t i = 0; i < CONNECTIONS; i++) {
        client.fds[i] = watch(client.epoll, socket(AF_INET, SOCK_STREAM, 0));
        must_do(connect(client.fds[i], (struct sockaddr *)&to, sizeof to) == 0);
    }
    printf("connect_us: %ld\n", (now_ns() - client.began_ns) / 1000 / CONNECTIONS);
    client.began_ns = now_ns();
    if (strcmp(argv[1], "bulk") == 0)
        bulk(&client);
    else if (strcmp(argv[1], "messages") == 0)
        messages(&client);
    else
        paced(&client);
    return 0;
}
