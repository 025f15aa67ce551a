/*
 * Predicts what a machine's input chains do with the first packet of a connection, from the output
 * of `nft list ruleset`. Unlike nft's JSON, that text also has the rules of iptables and ufw.
 *
 * A condition that is not understood may be true or false, and both cases are followed. So a
 * verdict is either certain, or reported as uncertain. Cais's own tables are ignored. No I/O.
 */
#pragma once

#include "server/base/scope.h"

struct input_rules;

/* All fields but the protocol may be NULL if they are unknown. */
struct inbound_packet {
    const char *protocol; /* "tcp", "udp" or "vrrp". */
    const char *port;
    const char *source, *destination;
    const char *interface;
};

enum input_rules_verdict { INPUT_ACCEPTS, INPUT_UNCERTAIN, INPUT_BLOCKS };

/* Copies `text`. The caller frees the result. */
struct input_rules *input_rules_parse(const char *text);
void input_rules_free(struct input_rules *ruleset);

/* Unless the packet is accepted, set *out_chain to the responsible base chain, as in
 * "inet filter input". It is borrowed from `ruleset`. */
enum input_rules_verdict input_rules_judge(const struct input_rules *ruleset,
                                           const struct inbound_packet *packet,
                                           const char **out_chain);

SCOPED(struct input_rules *, input_rules_free);
