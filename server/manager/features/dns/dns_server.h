/*
 * A DNS server over UDP and TCP (RFC 7766). It answers from the tables (dns_answer.h) on its own
 * thread, so that queries never block the manager's loop.
 */
#pragma once

#include <sys/socket.h>

#include "server/manager/impair/pause_gate.h"
#include "storage/env/env.h"

struct dns_server;
struct live_managers;
struct outsiders;
struct unreachable;

struct dns_server_config {
    struct env *env;                   /* Borrowed until dns_server_close(). */
    const struct sockaddr_storage *at; /* Copied. With port 0, the kernel chooses one. */
    struct pause_gate *pause_gate;     /* Can pause answers; may be NULL. Borrowed. */
    struct live_managers *managers;    /* May be NULL. Borrowed. */
    struct unreachable *unreachable;   /* The same. */
    struct outsiders *outsiders;       /* The same. */
    bool is_for_owner;                 /* Other users get no answers (owner.h). */
};

/* The caller closes *out. Fails with -EADDRINUSE, -EACCES or similar, in which case nothing
 * listens. */
int dns_server_open(const struct dns_server_config *config, struct dns_server **out);

/* Open a server like `first` at a floating address, which the machine need not hold. If `first`
 * listens at all addresses, it serves that one too, and *out is untouched. */
int dns_server_open_floating(const struct dns_server *first, const struct sockaddr_storage *at,
                             struct dns_server **out);

uint16_t dns_server_port(const struct dns_server *server);

/* Join the thread and free the server. Accepts NULL. */
void dns_server_close(struct dns_server *server);
