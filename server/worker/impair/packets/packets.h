/*
 * Delays, drops and throttles the packets of one network namespace, including those of open
 * connections (docs/dev/decisions/0101-packets-wait-in-the-kernel.md).
 *
 * nftables rules put the packets into kernel queues, and a thread releases them when they are due.
 * The rules and queues belong to this process's sockets, so the kernel removes them when it dies.
 * While the process is stopped, packets that match its rules wait. The effects of several owners
 * add up.
 *
 * TCP sends almost nothing while its packets wait in its own namespace. So the delay of a
 * PACKETS_OUT rule is applied to the returning packets instead: round trips take as long as
 * requested, but the peer gets its data early. Other protocols are delayed on the way out, and fill
 * their socket's buffer meanwhile.
 *
 * Calls need CAP_NET_ADMIN over the namespace and may block for tens of milliseconds, so do not
 * make them on an event loop's thread. Only one thread at a time may use a `struct packets`.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/scope.h"

enum {
    PACKETS_RULES_MAX = 8192,
    /* Distinct effects, including old ones that still have packets waiting. */
    PACKETS_LANES_MAX = 256,
    PACKETS_COUNTERS = 64,
    PACKETS_ALL_LOST = 1000000, /* The loss rate that drops every packet. */
};

enum packets_direction { PACKETS_OUT, PACKETS_IN };
enum packets_caller { PACKETS_EITHER_CALLS, PACKETS_WE_CALL, PACKETS_PEER_CALLS };

/* A block of addresses. Zeroed, it matches all addresses of both families. */
struct packets_block {
    uint8_t family; /* AF_INET or AF_INET6. */
    uint8_t prefix; /* In bits. */
    uint8_t address[16];
};

/* A port range. Zeroed, it matches everything; otherwise only TCP and UDP packets match. */
struct packets_ports {
    uint16_t first, last;
};

/* Selects packets, as the namespace's sockets see them. Zeroed, it matches all packets except
 * loopback traffic. */
struct packets_match {
    struct packets_block peer, own;
    struct packets_ports peer_ports, own_ports;
    uint8_t protocol;           /* IPPROTO_TCP or similar; 0 for any. */
    enum packets_caller caller; /* Which side opened the connection. */

    /* Also match loopback traffic. Both ends are then in the namespace, so specify the peer's port.
     * As far as rules can tell, a task's queries to its DNS server leave through its interface. */
    bool with_loopback;
};

/* What happens to matching packets. Zeroed, nothing happens and later rules are skipped. */
struct packets_effect {
    uint32_t delay_us;
    /* The delay varies by up to this much either way. Packets are never reordered. */
    uint32_t jitter_us;
    uint32_t loss_ppm;   /* In parts per million. The sender is not notified. */
    uint64_t bits_per_s; /* 0 for no limit. */

    /* Rules with the same direction and equal effects, including this number, share a queue and its
     * bandwidth. */
    uint64_t share;

    /* For each bit n of `counted`, counters[n] counts the packets. Borrowed until packets_close().
     */
    _Atomic uint64_t *counters;
    uint64_t counted;
};

struct packets_rule {
    enum packets_direction direction;
    struct packets_match match;
    struct packets_effect effect;
};

struct packets_config {
    const char *netns_path; /* Path of the namespace; NULL for this thread's. */
    uint64_t seed;          /* For loss and jitter. */
};

struct packets_counts {
    uint64_t passed;
    uint64_t lost;     /* Dropped as a rule requested. */
    uint64_t overflow; /* Dropped because a queue was full. */
};

struct packets;

/* Create *out, which has no rules yet and keeps the namespace alive until packets_close(). Return
 * -ESRCH if there is no such namespace. */
int packets_open(const struct packets_config *config, struct packets **out);

/* Replace all rules atomically. For each packet the first matching rule applies. Waiting packets
 * keep their due time. Borrows `rules`. Return -E2BIG for too many rules or effects. On failure the
 * old rules stay. */
int packets_set(struct packets *packets, const struct packets_rule *rules, size_t count);

struct packets_counts packets_count(const struct packets *packets);

/* Remove the rules, release waiting packets, and free `packets`, which may be NULL. */
void packets_close(struct packets *packets);

/* Reset the namespace's TCP connections whose first matching rule has any effect, in either
 * direction. The peer gets a reset, and the local program gets ECONNABORTED. Adds their number to
 * *count. `netns_path` is as in packets_config. */
int packets_reset(const char *netns_path, const struct packets_rule *rules, size_t rule_count,
                  size_t *count);

/* Return a message for an error from the calls above, with a fix if there is one. The caller frees
 * the result. */
char *packets_explain(int error);

/* Return whether two effects are equal, and whether an effect does nothing. */
bool packets_effect_equals(const struct packets_effect *a, const struct packets_effect *b);
bool packets_effect_is_none(const struct packets_effect *effect);

/* Parse "10.0.0.0/8", "fd00::/8" or a single address. Return false if `text` is invalid. */
bool packets_block_parse(const char *text, struct packets_block *out);

SCOPED(struct packets *, packets_close);
