/*
 * The managers that a worker sends log lines to (log_shipper.h). Decides which one to send to next,
 * and when the lines in flight have enough copies.
 */
#pragma once

#include "proto/worker.pb-c.h"
#include "server/net/grpc/grpc_client.h"
#include "server/worker/session/manager_list.h"

/* A manager's progress with the lines in flight. */
enum destination_state {
    DESTINATION_NOT_TRIED,
    DESTINATION_PENDING,
    DESTINATION_SLOW,
    DESTINATION_FAILED,
    DESTINATION_RESPONDED
};

struct log_destination {
    char *address;
    char *zone;                 /* As reported by the manager; NULL until then. */
    struct grpc_client *client; /* NULL if not connected. */
    uint64_t avoid_until_ms;    /* The manager is tried last until this time (steady clock). */
    unsigned calls; /* Calls in progress. A slow manager may still have calls for earlier lines. */
    bool expects_more; /* The manager has received lines, and makes readers wait for the next ones.
                        */
    enum destination_state state;
    Worker__KeepLinesResponse *response; /* NULL if the manager has not responded. */
};

struct log_destinations {
    const struct manager_list *managers; /* Borrowed, as is `identity`. */
    const Worker__RegisterRequest *identity;
    struct log_destination *items[MANAGER_LIST_MAX];
    size_t count;
};

/* The destinations' clients must already be closed. */
void log_destinations_fini(struct log_destinations *destinations);

/* Remove destinations that are no longer managers. There is only space for as many as the directory
 * can hold. */
void log_destinations_prune(struct log_destinations *destinations);

/* Return the next manager to send to, or NULL if none is needed or none is left. */
struct log_destination *log_destinations_choose(struct log_destinations *destinations);

/* Return whether the manager's response counts as a copy. It does not if the manager refuses more
 * than another one, because it has then missed changes such as new tasks. */
bool log_destinations_is_copy(const struct log_destinations *destinations,
                              const struct log_destination *destination);

enum log_destinations_verdict {
    COPIES_PENDING, /* A pending response is worth waiting for. */
    COPIES_ENOUGH,
    COPIES_TOO_FEW,
    COPIES_NONE,
};

/* Evaluate the copies once no manager is left to choose. Slow managers are waited for only while
 * copies are missing. */
enum log_destinations_verdict
log_destinations_evaluate(const struct log_destinations *destinations);

/* Reset all destinations to DESTINATION_NOT_TRIED. */
void log_destinations_reset(struct log_destinations *destinations);
