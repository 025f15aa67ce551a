/*
 * Test fixture for task networks: a machine with private interfaces, firewall rules and /run, which
 * disappears with the test's process.
 */
#pragma once

#include <arpa/inet.h>
#include <check.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <netdb.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/system/program.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/network_subnet.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/own_run.h"

#define BRIDGE ECS__NETWORK_MODE__VALUE__bridge
#define AWSVPC ECS__NETWORK_MODE__VALUE__awsvpc
#define NONE   ECS__NETWORK_MODE__VALUE__none

enum {
    REPLY_MAX = 64,
    CONTAINERS_MAX = 2,
};

static inline int open_machine(void *context)
{
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    (void)context;
    ck_assert_int_eq(ioctl(fd, SIOCSIFFLAGS, &lo), 0);
    close(fd);
    return 0;
}

static inline void machine_open(void)
{
    ck_assert_int_eq(unshare(CLONE_NEWNET), 0);
    own_run_open();
    open_machine(NULL);
}

/* ---- workers and tasks */

/* Create a worker directory under the private /run. The caller frees the result. */
static inline char *worker_new(const char *name)
{
    char *dir = mem_format("/run/%s", name);

    ck_assert_int_eq(task_dir_init(dir), 0);
    return dir;
}

static char *one, *other; /* Two worker directories, for 127.1.0.1 and 127.1.0.2. */

static inline void set_up(void)
{
    machine_open();
    one = worker_new("one");
    other = worker_new("other");
}

static inline void tear_down(void)
{
    free(one);
    free(other);
}

static inline void task_id_of(unsigned number, char out[33])
{
    snprintf(out, 33, "%032x", number);
}

struct task_needs {
    const char *dir, *address;
    unsigned task;
    Ecs__NetworkMode__Value mode;
    int32_t container_port, host_port;
    const char *range; /* Instead of container_port. */
    bool udp;
    bool two;           /* Two containers, "web" and "side", with the same port mapping. */
    bool side_disabled; /* "side" has disableNetworking. */
    bool calls_machine; /* "web" has host-gateway in extraHosts. */
    bool privileged;
    const Network__Attachment *attachment;
};

static inline void fill_mapping(const struct task_needs *needs, Ecs__PortMapping *out)
{
    ecs__port_mapping__init(out);
    out->has_container_port = needs->container_port != 0;
    out->container_port = needs->container_port;
    out->has_host_port = needs->host_port != 0;
    out->host_port = needs->host_port;
    out->container_port_range = (char *)needs->range;
    out->has_protocol = true;
    out->protocol =
        needs->udp ? ECS__TRANSPORT_PROTOCOL__VALUE__udp : ECS__TRANSPORT_PROTOCOL__VALUE__tcp;
}

/* Set up a task's network. The caller frees *out or *out_problem. */
static inline int up(const struct task_needs *needs, Supervise__Network **out, char **out_problem)
{
    Ecs__PortMapping mapping, *mappings[] = {&mapping};
    Ecs__ContainerDefinition web = ECS__CONTAINER_DEFINITION__INIT, side;
    Ecs__ContainerDefinition *containers[CONTAINERS_MAX] = {&web, &side};
    char id[33];
    struct network_request request = {
        .dir = needs->dir,
        .address = needs->address,
        .zone = "a",
        .task_id = id,
        .may_lack_filter = true,
        .mode = needs->mode,
        .container_count = needs->two ? 2 : 1,
        .containers = containers,
        .attachment = needs->attachment,
    };

    task_id_of(needs->task, id);
    ck_assert_int_eq(task_dir_create(needs->dir, id), 0);
    fill_mapping(needs, &mapping);
    web.name = "web";
    web.n_port_mappings = needs->container_port || needs->range;
    web.port_mappings = mappings;
    side = web;
    web.privileged = needs->privileged;
    web.n_extra_hosts = needs->calls_machine;
    web.extra_hosts = (Ecs__HostEntry *[]){&(Ecs__HostEntry){.ip_address = "host-gateway"}};
    side.name = "side";
    side.disable_networking = needs->side_disabled;
    return network_up(&request, out, out_problem);
}

static inline Supervise__Network *must_up(const struct task_needs *needs)
{
    Supervise__Network *network = NULL;
    char *problem = NULL;
    int r = up(needs, &network, &problem);

    ck_assert_msg(r == 0, "%d: %s", r, problem ? problem : "");
    return network;
}

static inline void free_task_network(Supervise__Network *network)
{
    supervise__network__free_unpacked(network, NULL);
}

/* Return a shallow copy of `network` that starts at the second container. The helpers below use
 * only the first. */
static inline Supervise__Network as_second(const Supervise__Network *network)
{
    Supervise__Network second = *network;

    ck_assert_uint_eq(network->n_containers, 2);
    second.containers++;
    second.n_containers--;
    return second;
}

static inline const char *namespace_of(const Supervise__Network *network)
{
    return network->containers[0]->namespace_path;
}

static inline const char *address_of(const Supervise__Network *network)
{
    return network->containers[0]->interface->address;
}

/* Return the first `bits` bits of a task's address. */
static inline uint32_t address_prefix(const Supervise__Network *task, unsigned bits)
{
    struct in_addr address;

    ck_assert_int_eq(inet_pton(AF_INET, address_of(task), &address), 1);
    return ntohl(address.s_addr) & ~0U << (32 - bits);
}

static inline const char *text_of(uint32_t address)
{
    return inet_ntoa((struct in_addr){htonl(address)});
}

static inline uint16_t host_port_of(const Supervise__Network *network)
{
    return (uint16_t)network->containers[0]->bindings[0]->host_port;
}

static inline int down(const char *dir, unsigned task)
{
    char id[33];

    task_id_of(task, id);
    return network_down(dir, id);
}

/* ---- connectivity */

static pid_t servers[8];
static size_t server_count;

static inline void end_servers(void)
{
    for (size_t i = 0; i < server_count; i++) {
        kill(servers[i], SIGKILL);
        ck_assert_int_eq(waitpid(servers[i], NULL, 0), servers[i]);
    }
    server_count = 0;
}

/* Build an IPv4 or IPv6 socket address. */
static inline struct sockaddr_storage socket_address(const char *address, uint16_t port)
{
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    struct sockaddr_storage any = {0};

    if (inet_pton(AF_INET6, address, &v6.sin6_addr) == 1)
        memcpy(&any, &v6, sizeof v6);
    else if (inet_pton(AF_INET, address, &v4.sin_addr) == 1)
        memcpy(&any, &v4, sizeof v4);
    return any;
}

/* In a child: send each client its source address. */
static inline _Noreturn void answer_calls(int fd)
{
    for (;;) {
        struct sockaddr_storage from;
        socklen_t len = sizeof from;
        int peer = accept(fd, (struct sockaddr *)&from, &len);
        char text[REPLY_MAX];

        if (getnameinfo((struct sockaddr *)&from, len, text, sizeof text, NULL, 0,
                        NI_NUMERICHOST) != 0 ||
            write(peer, text, strlen(text)) < 0)
            _exit(1);
        close(peer);
    }
}

/* In a child: answer every datagram with this text. */
static inline _Noreturn void answer_datagrams(int fd, const char *text)
{
    for (;;) {
        struct sockaddr_in from;
        socklen_t len = sizeof from;
        char received[REPLY_MAX];

        if (recvfrom(fd, received, sizeof received, 0, (struct sockaddr *)&from, &len) < 0 ||
            sendto(fd, text, strlen(text), 0, (struct sockaddr *)&from, len) < 0)
            _exit(1);
    }
}

/* Start a process that listens at address:port in a task's namespace, or on the machine if
 * `network` is NULL. It runs until the test ends or end_servers() is called. With `text`, it
 * answers datagrams. */
static inline void serve_as(const Supervise__Network *network, const char *address, uint16_t port,
                            const char *text)
{
    struct sockaddr_storage at = socket_address(address, port);
    int ready[2], yes = 1;
    char byte;
    pid_t pid;

    ck_assert_int_eq(pipe2(ready, O_CLOEXEC), 0);
    pid = fork();
    if (pid == 0) {
        int space = network ? open(namespace_of(network), O_RDONLY | O_CLOEXEC) : -1, fd;

        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (network && setns(space, CLONE_NEWNET) < 0)
            _exit(1);
        fd = socket(at.ss_family, (text ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
        if (bind(fd, (struct sockaddr *)&at, sizeof at) < 0 || (!text && listen(fd, 8) < 0) ||
            write(ready[1], "r", 1) != 1)
            _exit(1);
        if (text)
            answer_datagrams(fd, text);
        answer_calls(fd);
    }
    close(ready[1]);
    ck_assert_msg(read(ready[0], &byte, 1) == 1, "nobody can listen at %s:%u", address, port);
    close(ready[0]);
    ck_assert_uint_lt(server_count, sizeof servers / sizeof *servers);
    servers[server_count++] = pid;
}

static inline void serve(const Supervise__Network *network, const char *address, uint16_t port)
{
    serve_as(network, address, port, NULL);
}

struct call {
    const char *address;
    uint16_t port;
    uint16_t source_port;  /* 0: any. */
    bool expect_no_reply;  /* No reply is expected, so the timeout is short. */
    char reply[REPLY_MAX]; /* "" if nobody answered. */
};

static inline int call_from_here(void *context)
{
    struct call *call = context;
    struct sockaddr_storage to = socket_address(call->address, call->port);
    struct timeval timeout = {.tv_sec = call->expect_no_reply ? 1 : HANG_S};
    scope(file_close) int fd = socket(to.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const struct sockaddr_storage from =
        socket_address(to.ss_family == AF_INET ? "0.0.0.0" : "::", call->source_port);
    ssize_t n;

    if (call->source_port)
        ck_assert_int_eq(bind(fd, (const struct sockaddr *)&from, sizeof from), 0);
    /* Also applies to connect(). */
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    if (connect(fd, (struct sockaddr *)&to, sizeof to) < 0)
        return -errno;
    n = read(fd, call->reply, sizeof call->reply - 1);
    return n < 0 ? -errno : 0;
}

/* Connect from a task's namespace, or from the machine if `from` is NULL. */
static inline void dial(const Supervise__Network *from, struct call *call)
{
    call->reply[0] = '\0';
    if (from)
        netns_run(namespace_of(from), call_from_here, call);
    else
        call_from_here(call);
}

#define ck_assert_reply(from, to, at_port, expected)                                               \
    do {                                                                                           \
        struct call call_ = {                                                                      \
            .address = (to), .port = (uint16_t)(at_port), .expect_no_reply = !*(expected)};        \
        dial((from), &call_);                                                                      \
        ck_assert_str_eq(call_.reply, (expected));                                                 \
    } while (0)

/* ---- leftovers */

static inline void run_script(const char *script, struct buffer *output)
{
    const char *argv[] = {"sh", "-c", script, NULL};
    struct program program = {.argv = argv, .timeout_ms = HANG_MS};
    char *problem = NULL;
    int r = program_run(&program, output, &problem);

    ck_assert_msg(r == 0, "%s", problem ? problem : "");
}

#define ck_assert_prints(script, expected)                                                         \
    do {                                                                                           \
        scope(buffer_fini) struct buffer printed_ = {0};                                           \
        run_script((script), &printed_);                                                           \
        ck_assert_str_eq(buffer_text(&printed_), (expected));                                      \
    } while (0)

/* Give the machine the address 192.0.2.1 and create a second machine at 192.0.2.2. `out` describes
 * the second one as a network to listen in and dial from. */
static inline void open_outside(Supervise__Network *out)
{
    static Supervise__ContainerNetwork machine = {.namespace_path = "/run/outside"};
    static Supervise__ContainerNetwork *machines[] = {&machine};

    *out = (Supervise__Network){.n_containers = 1, .containers = machines};
    ck_assert_int_eq(netns_create(machine.namespace_path, 0), 0);
    run_script("nsenter --net=/run/outside ip link add eth0 type veth peer name uplink netns $$ &&"
               "nsenter --net=/run/outside ip addr add 192.0.2.2/24 dev eth0 &&"
               "nsenter --net=/run/outside ip link set eth0 up &&"
               "ip addr add 192.0.2.1/24 dev uplink && ip link set uplink up",
               NULL);
}

/* Check that nothing is left. The kernel removes a namespace and its veth peer asynchronously after
 * the last process exits, so wait for that. */
static inline void assert_clean(void)
{
    scope(buffer_fini) struct buffer left = {0};

    end_servers();
    run_script("for i in $(seq 100); do"
               "  ls /proc/sys/net/ipv4/conf | grep -q veth || break; sleep 0.1; done;"
               "ls -d /run/cais 2>/dev/null; ls /proc/sys/net/ipv4/conf | grep -E 'cais|veth';"
               "/usr/sbin/nft list tables | grep -v cais_forwarding;"
               "find /run -name namespace; true",
               &left);
    ck_assert_str_eq(buffer_text(&left), "");
}

/* ---- all tests */

/* For SUITE's .skip: return the reason why task networks are unavailable here, or NULL. */
static inline const char *networks_missing(void)
{
    static char *skip_reason;

    return network_offers(BRIDGE, &skip_reason) ? NULL : skip_reason;
}
