/*
 * The plan of a simulation: the cluster's size, its settings, and every fault with its time. It is
 * generated from a seed (swarm.h) before the run starts, so that one part can be omitted without
 * changing the others. A script may also fill it in by hand.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "tests/sim/net.h"

enum {
    PLAN_MANAGERS = 16, /* Including those that join later. */
    PLAN_WORKERS = 200,
    PLAN_CLIENTS = 50,
    PLAN_QUEUE_CLIENTS = 3,
    PLAN_ZONES = 4,
    PLAN_FAULTS = 512,
    PLAN_LEADER = 98, /* As manager `a`: the leader at the time the fault starts. */
};

/* Each name is printed in the transcript. The comments explain `a` and `b`, which count from 0. */
#define PLAN_FAULT_KINDS(X)                                                                        \
    X(CRASH, "crash")               /* Manager a, at moment b (enum plan_moment). */               \
    X(CRASH_ALL, "crash-all")       /* Every manager at once. */                                   \
    X(POWER_ZONE, "power-zone")     /* Everything in zone a. */                                    \
    X(PAUSE, "pause")               /* Manager a. */                                               \
    X(CUT, "cut")                   /* Managers a and b, both ways; amount 1: reset first. */      \
    X(CUT_ONE_WAY, "cut-one-way")   /* Packets from manager a to b. */                             \
    X(CUT_MANAGER, "cut-manager")   /* Manager a from all; b: managers only. Amount as CUT. */     \
    X(CUT_GROUP, "cut-group")       /* Managers in bit set a from the rest. Amount as CUT. */      \
    X(CUT_ZONE, "cut-zone")         /* Zone a from the others. */                                  \
    X(CUT_WORKER, "cut-worker")     /* Worker a from every manager. */                             \
    X(BREAK, "break")               /* Reset connections between managers a and b. */              \
    X(SLOW, "slow")                 /* Manager a's packets, by `amount` us. */                     \
    X(DISK_SLOW, "disk-slow")       /* Manager a's commits, by `amount` us. */                     \
    X(DISK_FULL, "disk-full")       /* Manager a, after `amount` more changes. */                  \
    X(DISK_FAILS, "disk-fails")     /* Manager a; its process exits. */                            \
    X(FATAL_ENTRY, "fatal-entry")   /* The next entry kills manager a, or all if b is set. */      \
    X(WORKER_DISK, "worker-disk")   /* Worker a's disk is full. */                                 \
    X(WALL_JUMP, "wall-jump")       /* Manager a's wall clock, by `amount` ms, b: backwards. */    \
    X(JOIN, "join")                 /* A new manager joins through manager a. */                   \
    X(REMOVE, "remove")             /* Manager a. */                                               \
    X(PROMOTE, "promote")           /* Manager a. */                                               \
    X(DEMOTE, "demote")             /* Manager a. */                                               \
    X(TRANSFER, "transfer")         /* Leadership to manager a. */                                 \
    X(UPGRADE, "upgrade")           /* Manager a switches to the current release. */               \
    X(KILL_AGENT, "kill-agent")     /* Worker a's agent; its tasks keep running. */                \
    X(POWER_WORKER, "power-worker") /* Worker a; amount 1: it never comes back. */                 \
    X(PAUSE_AGENT, "pause-agent")   /* Worker a's agent. */

enum plan_fault_kind {
#define X(name, text) FAULT_##name,
    PLAN_FAULT_KINDS(X)
#undef X
        FAULT_KINDS
};

enum plan_moment {
    MOMENT_BETWEEN, /* Between two turns: what was applied but not committed is lost. */
    MOMENT_BEFORE,  /* Just before the next commit. */
    MOMENT_AFTER,   /* Just after the next commit, before anything is sent. */
    MOMENTS
};

struct plan_fault {
    uint64_t at_us;
    uint64_t for_us; /* Duration until it is repaired. */
    enum plan_fault_kind kind;
    uint32_t a, b;
    uint64_t amount;
    bool off; /* Disabled while shrinking a failing plan. */
};

struct sim_plan {
    uint64_t seed;

    /* The cluster. */
    size_t managers, zones, workers, clients;
    unsigned election_ms, raft_heartbeat_ms;
    unsigned worker_heartbeat_ms, worker_lost_ms, worker_grace_ms, worker_flapping_ms;
    unsigned manager_lost_ms, voters;
    uint64_t keep_entries;
    /* The initial managers run the previous release, until they are upgraded (sim_manager.h). */
    bool starts_older;
    unsigned old_level;   /* If not 0, they run the even older release that has this level. */
    size_t journal_bytes; /* 0: every turn that stores something commits. */
    unsigned reserve_mb;  /* Reserved on each manager's disk. */
    bool placed;          /* Use the zones below; otherwise assign zones round-robin. */
    uint8_t manager_zones[PLAN_MANAGERS], worker_zones[PLAN_WORKERS];

    /* The environment until the quiet period. */
    struct net_quality net;
    uint64_t disk_us;   /* Mean duration of a commit. */
    uint64_t work_us;   /* Mean duration of a core's background work. 0: it is done in the turn. */
    uint32_t drift_ppm; /* Maximum clock drift, in either direction. */
    /* The clock for leases is this much slow on w1, w3 and so on, and fast on the others. */
    uint32_t lease_drift_ppm;

    /* Task behaviour. */
    uint64_t task_start_us;      /* On average. */
    uint32_t task_fails_ppm;     /* Share of starts that fail. */
    uint64_t task_life_us;       /* Mean time until a task exits; 0: tasks run until stopped. */
    uint32_t task_unhealthy_ppm; /* Share of running tasks that become unhealthy. */

    /* Load balancers (balance.h). */
    bool balanced; /* Load balancers exist, and all services that clients create are behind them. */
    uint32_t targets_sick_ppm; /* Share of tasks that eventually fail their health checks. */

    bool has_controllers; /* Managers run controllers, which have work to do (automation.h). */
    bool is_driven;       /* Managers run controllers, and a test calls any API (driver.h). */

    /* Workloads (workload.h). */
    bool has_map;           /* Workers follow the network map. */
    bool has_capacity;      /* Managed scaling starts and stops machines. */
    bool has_experiments;   /* A client starts experiments. */
    bool has_backups;       /* Managers take backups and copy them. */
    bool has_metrics;       /* Managers measure the cluster and send the metrics to Prometheus. */
    bool is_adaptive;       /* Timeouts follow measurements, and machines are probed. */
    bool has_leases;        /* There is an exclusive service. */
    bool has_volumes;       /* Workers report and move their shared volumes. */
    bool has_standbys;      /* They also keep standby copies. */
    bool has_stateful;      /* A client runs services with volumes and members. */
    bool has_certificates;  /* A client requests certificates. */
    bool has_images;        /* A lifecycle policy expires pushed images. */
    bool has_health_checks; /* Route 53 probes an endpoint that fails and recovers. */
    bool has_settings;      /* An operator changes a setting. */
    bool has_definitions;   /* A client deletes task definitions. */
    bool has_databases;     /* A client creates and deletes a DB instance. */

    /* Client behaviour. */
    uint64_t think_us; /* Between two calls of one client, on average. */
    size_t services, families;
    size_t queue_clients; /* Additional clients that use only queues (queue_user.h). */

    uint64_t noise_us; /* Faults end by this time. */
    uint64_t quiet_us; /* The cluster must then recover within this time. */
    struct plan_fault faults[PLAN_FAULTS];
    size_t fault_count;
};

const char *sim_plan_fault_name(enum plan_fault_kind kind);

/* Return whether the plan has one of the workloads that no seed draws (swarm.h). */
bool sim_plan_has_other_controllers(const struct sim_plan *plan);

/* Append a fault. Faults beyond PLAN_FAULTS are dropped. */
void sim_plan_add(struct sim_plan *plan, struct plan_fault fault);
