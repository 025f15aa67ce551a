/*
 * Runs keepalived for one floating address. It outlives the agent, and the next agent adopts it.
 *
 * Each address has its own process, so none is ever reloaded. The priority is in a file that
 * keepalived tracks. All files are in /run/cais-addresses/ADDRESS, where a full disk cannot block a
 * change, and where a second worker of the machine finds that the address is in use.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct keepalived;

/* `owner` is the node's directory. Copies both strings, and adopts a process that the same owner
 * left running. The caller frees the result; keepalived keeps running then. */
struct keepalived *keepalived_new(const char *owner, const char *address);
void keepalived_free(struct keepalived *keepalived);

bool keepalived_is_running(struct keepalived *keepalived);

struct keepalived_settings {
    const char *interface;
    uint32_t router_id;
    uint32_t priority; /* 1 to 254, or 0 to release the address and not take it. */
};

/* Start keepalived, or change its settings. Call this regularly, because it also restarts a process
 * that has ended. Returns NULL, or why it is not running, which the caller frees. */
char *keepalived_run(struct keepalived *keepalived, const struct keepalived_settings *settings,
                     uint64_t now_ms);

/* Stop keepalived, which releases the address. Does not wait: returns true, and removes its files,
 * once it has ended. */
bool keepalived_stop(struct keepalived *keepalived);

/* Call each() with every address for which `owner` has files. */
void keepalived_each(const char *owner, void (*each)(void *context, const char *address),
                     void *context);
