/*
 * Renders HAProxy's configuration file for everything that a node serves.
 *
 * Some of it can be changed while HAProxy runs: the targets in the slots, the weights of groups,
 * and the content of certificates. The rest is called the file's shape. When the shape changes,
 * HAProxy must be reloaded.
 *
 *   frontend lN   a listener, by its number
 *   backend gN    a target group
 *   listen fN     the fallback of that group (proxy_fallback.h)
 *   backend nextN listener N in the current process (proxy_handover.h)
 *   server sI     a slot, counted from 0
 *   backend shape has a server named after the shape's digest, so that HAProxy can report which
 *                 configuration it runs, whatever has happened to the file
 */
#pragma once

#include <stdbool.h>

#include "proto/balancer.pb-c.h"
#include "server/base/bytes.h"
#include "server/worker/balancer/slots.h"

enum {
    /* For up to this long after a reload, a replaced process may still send new requests to its own
     * targets. */
    PROXY_OVERLAP_S = 5,
    PROXY_FOREVER_S = 2000000, /* The longest timeout: HAProxy counts milliseconds in 31 bits. */
};

/* A format string with the rules that describe the client's TLS connection. A request that was
 * handed over keeps the headers that the replaced process gave it. */
#define PROXY_TLS_HEADERS                                                                          \
    "    http-request set-header X-Amzn-Tls-Version %%[ssl_fc_protocol] if { ssl_fc }\n"           \
    "    http-request set-header X-Amzn-Tls-Cipher-Suite %%[ssl_fc_cipher] if { ssl_fc }\n"

/* Lines for the global section. A request line and its headers may total 80 KiB, as with ALB (16 +
 * 64), and rules may add 16 KiB. Each header costs HAProxy 4 more bytes. */
#define PROXY_HEADER_LIMITS                                                                        \
    "    tune.bufsize 102400\n    tune.maxrewrite 16384\n    tune.http.maxhdr 1024\n"

/* An argument for HAProxy. Five such buffers fill a thread's cache of free objects, and without
 * this shared pool behind it every request would return its objects to malloc(). */
#define PROXY_SHARED_POOLS "-dMglobal"

#define PROBE_SOCKET     "probe.sock"
/* Marks a response from the target, as opposed to HAProxy's own. */
#define PROBE_ANSWERED   "X-Cais-Answered"
/* Name suffix of a probe backend that sends the PROXY header. */
#define PROBE_WITH_PROXY "-proxy"

/* If a request from a loopback address has this header, the response has it too, with HAProxy's
 * retry count, unless no target gave it. The count is prefixed with + if a retry went to another
 * target. PROXY_GROUP then has the id of the target group, if the request was forwarded. */
#define PROXY_RETRIES "X-Cais-Retries"
#define PROXY_GROUP   "X-Cais-Target-Group"

/* How much of a listener can be served. */
enum listener_use { LISTENER_WHOLE, LISTENER_WITHOUT_IPV6, LISTENER_LEFT_OUT };

struct proxy_file {
    const Balancer__Configuration *configuration;
    const enum listener_use *uses; /* One per listener. NULL means LISTENER_WHOLE for all. */
    const struct slots *slots;     /* One per group, in the same order. */
    const char *user;              /* The user that HAProxy's workers switch to, or NULL. */
    const char *source;            /* As in source.h; may be NULL. */
};

/* Append the file, with the slots in their desired state. */
void proxy_file_append(struct buffer *out, const struct proxy_file *file);

/* Return the digest of the file's shape. The caller frees the result. */
char *proxy_file_shape(const struct proxy_file *file);

/* Append the weights map, one line per key. */
void proxy_file_append_weights(struct buffer *out, const struct proxy_file *file);

/* Append the file's section for one listener or target group. */
void proxy_listener_append(struct buffer *out, const struct proxy_file *file,
                           const Balancer__Listener *listener, enum listener_use use);
void proxy_group_append(struct buffer *out, const struct proxy_file *file,
                        const Balancer__TargetGroup *group);

/* Append the lines that enable TCP keepalives and drop a peer that is silent for `idle_s`. `side`
 * is "cli" or "srv". The peer's bind or server line also needs `tcp-ut` with that time. */
void proxy_append_keepalive(struct buffer *out, const char *side, uint32_t idle_s);

/* Return whether connections to a group's targets use the file's source address. `slots` may be
 * NULL. */
bool proxy_group_has_source(const struct proxy_file *file, const struct slots *slots);

/* Return whether a listener or target group with this protocol forwards raw bytes instead of
 * HTTP. */
bool protocol_is_opaque(const char *protocol);

/* Return the name of a certificate's file in the "certificates" directory. The caller frees the
 * result. */
char *certificate_file(const char *arn);
