/*
 * Carries frames between the core and the other managers (peers.h). Frames of operator sessions go
 * to the remote broker instead, and queries to all managers go to `inquiries`. Also carries probes
 * of workers' machines. Runs on the core's loop.
 */
#pragma once

#include "server/consensus/members/inquiries.h"
#include "server/consensus/members/peers.h"
#include "server/manager/core_loop.h"
#include "server/manager/detection/prober.h"
#include "server/manager/features/dns/live_managers.h"
#include "server/manager/impair/blackout.h"
#include "server/manager/remote/remote.h"

struct transport {
    struct core_loop *core_loop; /* The core's loop. Once it has ended, frames are dropped. */
    struct peers *peers;         /* NULL unless open; frames are dropped then. */
    struct prober *prober;       /* NULL unless open. */
    struct remote_broker *remote_broker; /* NULL if there are no operator sessions. */
    struct inquiries *inquiries;         /* NULL if queries to all managers are not handled. */
    struct blackout *blackout;           /* If NULL, vigil frames are not answered. */
    struct live_managers *live;          /* Set before the core opens. */
    bool is_silent;                      /* All frames except vigil frames are dropped. */
    /* The current members; empty until the core reports them. */
    struct member members[LIMIT_MANAGERS];
    size_t member_count;
    bool removed;     /* This manager is no longer a member, and the loop was stopped. */
    bool is_unneeded; /* With `removed`: the cluster has everything that this manager has. */
};

/* Borrows core_loop until transport_close. */
void transport_init(struct transport *transport, struct core_loop *core_loop);

/* Listen for other managers and connect to them. The callbacks in `config` are ignored. */
int transport_open(struct transport *transport, const struct peers_config *config,
                   uint16_t probe_port);

/* The core's callbacks (core_config). */
void transport_send(struct transport *transport, uint64_t to, struct bytes frame);
bool transport_probe(struct transport *transport, const char *address,
                     const struct machine_probe *probe);
void transport_push(struct transport *transport);
void transport_answer(struct transport *transport, uint64_t guest, struct bytes frame);
void transport_set_members(struct transport *transport, const struct member *members, size_t count);

/* Implements blackout_config.send. */
void transport_send_vigil(struct transport *transport, uint64_t to, struct bytes frame);

/* The loop must keep running until everything is closed. */
void transport_close(struct transport *transport);
