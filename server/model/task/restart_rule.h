/*
 * Docker's restart policies, which a container selects with a docker label: "no", "always" or
 * "on-failure", the last two with an optional ":MAX_RESTARTS". Pure.
 *
 * The supervisor restarts the container in place. If the rule of a service's first container lets
 * it end, apply lowers the desired count, so that the task is not replaced.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define RESTART_LABEL "cais.restart"

enum restart_when { RESTART_UNSET, RESTART_NEVER, RESTART_ON_FAILURE, RESTART_ALWAYS };

struct restart_rule {
    enum restart_when when;
    uint32_t max_restarts; /* 0: no limit. */
};

/* Parse the label's value. NULL and invalid values give RESTART_UNSET. */
struct restart_rule restart_rule_parse(const char *text);

/* Return whether a program runs again after this exit, given its restarts so far. */
bool restart_rule_repeats(struct restart_rule rule, int exit_code, uint32_t restart_count);
