/*
 * The lab's daemon: a process with a loop that runs the endpoint, the nodes' supervisor and the
 * control socket, beside the fabric's thread.
 *
 * `cais lab up` starts it as `cais lab daemon`, detached, with its output in DIR/lab.log. It ends
 * by a command or SIGTERM, and ends everything that it has started, including the workers' tasks.
 * It also ends when its directory is removed, since no command could reach it any more.
 */
#pragma once

#include <stddef.h>

#include "server/lab/faults/errands.h"
#include "server/lab/faults/fault_log.h"
#include "server/lab/faults/ledger.h"
#include "server/lab/faults/power.h"
#include "server/lab/faults/roster.h"
#include "server/lab/hardware/hardware.h"
#include "server/lab/layout.h"
#include "server/lab/links/fabric.h"
#include "server/lab/links/faults.h"
#include "server/lab/links/front.h"
#include "server/lab/panel/panel.h"
#include "server/lab/rehearsal/record.h"
#include "server/lab/relay/relay_process.h"
#include "server/lab/supervisor.h"
#include "server/lab/traffic/traffic.h"

struct down;
struct filters;
struct throttle;

/* Shared with the requests' handlers (server/lab/orders.h). */
struct daemon {
    uv_loop_t loop;
    const char *dir;
    const char *binary;
    struct record *record;
    struct layout *layout;
    struct faults *faults; /* Of the links between nodes, by plain orders. */
    struct ledger *ledger; /* All other faults. */
    struct roster roster;  /* Taken by the ledger. */
    struct errands *errands;
    struct power *power;
    struct traffic *traffic;
    struct relay_process relay;
    struct fault_log fault_log;
    struct filters *filters; /* Of containers' packets. */
    struct fabric *fabric;
    struct front *front;
    struct supervisor *supervisor;
    size_t admitted; /* So many workers have had their first start. */
    struct hardware *hardware;
    struct throttle *throttle; /* NULL: no processor time is stolen. */
    struct control *control;
    struct panel *panel; /* NULL: its port was taken. */
    struct down *down;   /* Shutdown under way; or NULL. */
    uv_signal_t signals[2];
    uv_timer_t watch; /* Checks that the directory exists. */
};

/* Run the lab recorded in the directory until it is taken down. When it runs, or has failed, writes
 * one line of JSON to ready_fd, {"ok":true} or {"ok":false,"error":...}, and closes it. Returns the
 * exit code. */
int daemon_run(const char *dir, int ready_fd);

/* Start more workers for the first time, so that `count` have been. The daemon itself starts only
 * LAYOUT_CROWD: a thousand that call in vain would leave the managers no processor. */
void daemon_admit_workers(struct daemon *daemon, size_t count);

/* Shut down: faults first, then nodes, tasks and the daemon. The call, if any, is answered at the
 * end. */
struct control_call;
void daemon_go_down(struct daemon *daemon, struct control_call *call);

/* A node's directory, DIR/<name>. Gives. */
char *daemon_node_dir(const struct daemon *daemon, size_t node);
