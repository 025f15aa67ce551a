/*
 * Two network namespaces joined by a veth pair, for tests and benchmarks of packets.h. The process
 * moves into one of them and gets its own /run.
 */
#pragma once

#include <netdb.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/program.h"
#include "server/worker/network/network_namespace.h"

#define FAR_SPACE "/run/far"
#define NEAR      "192.0.2.1"
#define FAR       "192.0.2.2"
#define FAR_OTHER "192.0.2.130"
#define FAR_6     "2001:db8::2"

/* Run a shell script and append its output to `output`. */
static inline void shell(const char *script, struct buffer *output)
{
    const char *argv[] = {"/bin/sh", "-ec", script, NULL};
    const char *environment[] = {"PATH=/usr/sbin:/usr/bin:/sbin:/bin", NULL};
    struct program program = {.argv = argv, .environment = environment, .timeout_ms = 30000};
    scope(text_free) char *problem = NULL;

    must_do(program_run(&program, output, &problem) == 0);
}

static inline void two_spaces_open(void)
{
    must_do(unshare(CLONE_NEWNET | CLONE_NEWNS) == 0);
    must_do(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
    must_do(mount("none", "/run", "tmpfs", 0, NULL) == 0);
    must_do(netns_create(FAR_SPACE, 0) == 0);
    shell("ip -batch - <<END\n"
          "link set lo up\n"
          "link add eth0 up type veth peer eth0 netns " FAR_SPACE "\n"
          "address add " NEAR "/24 dev eth0\n"
          "address add 2001:db8::1/64 dev eth0 nodad\n"
          "END\n"
          "nsenter --net=" FAR_SPACE " ip -batch - <<END\n"
          "link set eth0 up\n"
          "address add " FAR "/24 dev eth0\n"
          "address add " FAR_OTHER "/24 dev eth0\n"
          "address add " FAR_6 "/64 dev eth0 nodad\n"
          "END\n",
          NULL);
}

struct socket_request {
    int family, type, fd;
};

static inline int make_socket(void *context)
{
    struct socket_request *request = context;

    request->fd = socket(request->family, request->type | SOCK_CLOEXEC, 0);
    return 0;
}

/* Connected sockets in the two namespaces. */
struct pair {
    int caller, callee;
};

/* Create a socket in the namespace `space`, or in the near one if it is NULL. */
static inline int socket_in(const char *space, int family, int type)
{
    struct socket_request request = {family, type, -1};

    must_do((space ? netns_run(space, make_socket, &request) : make_socket(&request)) == 0);
    must(request.fd >= 0);
    return request.fd;
}

/* Connect from the far namespace if `address` is NEAR, otherwise from the near one. For TCP, the
 * listening socket stays open. */
static inline struct pair pair_open(int type, const char *address, const char *port)
{
    bool is_near = strcmp(address, NEAR) == 0;
    struct sockaddr_storage from;
    socklen_t len = sizeof from;
    struct addrinfo *to;
    struct pair pair;

    must_do(getaddrinfo(address, port, &(struct addrinfo){.ai_flags = AI_NUMERICHOST}, &to) == 0);
    pair.caller = socket_in(is_near ? FAR_SPACE : NULL, to->ai_family, type);
    pair.callee = socket_in(is_near ? NULL : FAR_SPACE, to->ai_family, type);
    must_do(bind(pair.callee, to->ai_addr, to->ai_addrlen) == 0);
    must_do(type == SOCK_DGRAM || listen(pair.callee, 1) == 0);
    must_do(connect(pair.caller, to->ai_addr, to->ai_addrlen) == 0);
    freeaddrinfo(to);
    if (type == SOCK_STREAM) {
        pair.callee = accept4(pair.callee, NULL, NULL, SOCK_CLOEXEC);
        return pair;
    }
    must_do(getsockname(pair.caller, (struct sockaddr *)&from, &len) == 0);
    must_do(connect(pair.callee, (struct sockaddr *)&from, len) == 0);
    return pair;
}
