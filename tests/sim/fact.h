/*
 * Facts: a stream of plain records of what happened to a cluster, which the checkers read
 * (check.h).
 *
 * A fact consists of numbers and borrowed strings. The observer reports facts in the order in which
 * they happened; it is the simulator, a debug build, or a file with one fact per line (fact_print,
 * fact_parse). Managers, workers and clients are numbered separately, each from 1. Tasks and
 * workers also have 128-bit ids.
 *
 * Within one turn of a manager the order is: FACT_STORED, FACT_VOTE, FACT_VOTERS, FACT_LEADS or
 * FACT_FOLLOWS, FACT_COMMITTED, FACT_APPLIED, an inspection, then the turn's output.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { FACT_MANAGERS_MAX = 64 };

/* There are four queues, and these bits number them. */
enum { FACT_QUEUE_DEAD = 1, FACT_QUEUE_FIFO = 2 };
/* After this many receives, a message goes to its dead letter queue. */
enum { FACT_MAX_RECEIVES = 2 };

/* What controllers work on (automation.h). Receivers 0 and 1 are the topic's subscriptions. */
enum fact_source { SOURCE_EVENT, SOURCE_SCHEDULE, SOURCE_ALARM, SOURCE_ACTION, SOURCES };
enum { FACT_DESTINATION = 2, FACT_RECEIVERS };
/* The period of schedules and backups, and the cooldown of policies. */
enum { FACT_PERIOD_MS = 60000, FACT_COOLDOWN_MS = 90000 };
/* An undisturbed worker gets a new version of the network map within this time. */
enum { FACT_MAP_DELAY_MS = 10000 };
/* The node that stands for the target to which backups are copied. */
enum { FACT_TARGET = 0 };

enum { FACT_WORK_NAME_BYTES = 64 };

/* The name of the one service with the tag cais:exclusive. It has one task. */
#define FACT_EXCLUSIVE_SERVICE "single"

/* The name of the one shared volume that does not hold its tasks. */
#define FACT_LOOSE_VOLUME    "cache"
/* The name of the one whose service asks for failovers. */
#define FACT_FAILOVER_VOLUME "files"

enum fact_kind {
    /* Facts about a manager; node is its number. Below, a name before a colon is the member of the
     * union in struct fact. */
    FACT_UP,      /* at: it started from its disk, with this applied index. */
    FACT_DOWN,    /* It exited, was killed, or lost power. */
    FACT_STORED,  /* entry: the last entry on its disk. Reported on change. */
    FACT_VOTE,    /* vote: the vote on its disk. Reported for each observed change. */
    FACT_VOTERS,  /* voters: the voters of its newest configuration. Reported on change. */
    FACT_LEADS,   /* leads: it claims leadership. Reported at the start, and when it is ready. */
    FACT_FOLLOWS, /* It is no longer the leader. */
    /* entry: it knows that the entry is committed. Once per entry and process, ascending. */
    FACT_COMMITTED,
    FACT_APPLIED, /* at: its read transactions show the state at this index. Reported on change. */
    FACT_LOST,    /* lost: the command at this index declared a worker lost. */
    /* placed: the command at this index placed tasks of a service. Reported by the leader. */
    FACT_PLACED,
    FACT_GIVEN, /* given: the command at this index gave a worker a task. Reported by the leader. */
    /* run: by the time of the command that it applies, this task's retention has ended. */
    FACT_EXPIRED,
    FACT_KNOWS,   /* level: the highest level that its program knows. Follows FACT_UP. */
    FACT_NEEDED,  /* level: it applied a command that was introduced at this level. */
    FACT_RAISED,  /* level: it applied the command that raised the cluster to this level. */
    FACT_UNHEARD, /* From now on a fault keeps it and the workers from reaching each other. */
    FACT_HEARD,   /* That fault is over. */

    /* An inspection of a manager's tables at one index; node is its number. See inspection.h. */
    FACT_SCAN,      /* at: the facts up to FACT_SCAN_DONE describe these tables. */
    FACT_STATE,     /* state: the hash of all tables. */
    FACT_DAMAGE,    /* note: the tables are inconsistent. */
    FACT_WORKER,    /* worker: one row. */
    FACT_SERVICE,   /* service */
    FACT_TASK,      /* task */
    FACT_SCAN_DONE, /* at: all rows have been reported, unless at.some is set. */

    /* An API call; node is the client. */
    FACT_CALL,   /* call: the call started. */
    FACT_MADE,   /* made: the response names this task. One per task, before FACT_RETURN. */
    FACT_RETURN, /* returned: the client has the response. A call may also never return. */

    /* A worker; node is its number. */
    FACT_AGENT,    /* agent: the agent started. */
    FACT_GONE,     /* The agent exited; its tasks may keep running. */
    FACT_ORDER,    /* order: it is acting on a response to a Pull. */
    FACT_TOLD,     /* run: it received the order to stop this task. Reported once. */
    FACT_BEGUN,    /* run: the agent orders this task to be started. */
    FACT_START,    /* run: a task was started. */
    FACT_END,      /* run: a task has ended. */
    FACT_HINDERED, /* From now on a fault in the worker or its links may cut it off. */
    FACT_FREE,     /* That fault is over. */

    /* The world; node 0. */
    FACT_FAULT,       /* note: a fault starts. Only for human readers. */
    FACT_FAULT_ENDED, /* note: a fault ends. */
    /* The quiet phase starts: no faults, no client changes. The cluster must converge in time. */
    FACT_QUIET,
    FACT_NOISE, /* The quiet phase ends. */

    /* Load balancers; node 0. */
    FACT_CALLED,   /* run: this task has requests in flight. */
    FACT_ANSWERED, /* run: it has no requests left, and gets no new ones. */

    /* A command about queues (queue_facts.h); node is the manager that was first to apply it. */
    FACT_SENT,     /* message: a send returns this id. */
    FACT_RECEIVED, /* message: a receive returns this message. One per message, in order. */
    FACT_DELETED,  /* message: a delete with this handle succeeds. */
    FACT_HIDDEN,   /* message: a change of visibility with this handle succeeds. */
    FACT_HELD,     /* message: the command is finished, and this many messages remain. */

    /* A client of queues; node is its number. */
    /* message: it received a response that confirms a fact of kind message.kind. */
    FACT_ACKNOWLEDGED,

    /* The controllers' work; node 0. The value is the number for an event, the scheduled time for a
     * run, and 1 (ALARM) or 0 (OK) for an alarm. */
    /* output: from now on the metric breaches the alarm's threshold (1), or not (0). */
    FACT_METRIC,
    FACT_EMITTED,   /* output: a command accepted an event, made a run or changed the alarm. */
    FACT_PUBLISHED, /* output: a command added the message of this source to the topic, as seq. */
    FACT_REMOVED,   /* output: a command removed the message seq from the topic. */
    FACT_SCALED,    /* output: a command scaled the service out (1) or in (0). */
    FACT_POSTED,    /* posted: a receiver got a request from the manager `node`. */

    /* The network map (workload_map.h). */
    FACT_MAP,      /* map: the whole map in the tables of the manager `node`. */
    FACT_MAP_COPY, /* map: the copy of the worker `node`, after an update. */

    /* Managed scaling (workload_capacity.h); node 0. */
    FACT_DEMAND,       /* pool: a command has made the service need `count` machines. */
    FACT_POWERED_ON,   /* pool: the capacity command has started a machine; now `count` are on. */
    FACT_POWERED_OFF,  /* pool: it has stopped a machine, or found it stopped; `count` are on. */
    FACT_IN_SERVICE,   /* pool: a command has registered a machine's worker, or undone its drain. */
    FACT_SCALED_IN,    /* pool: a command has drained the worker, which has `count` tasks. */
    FACT_DEREGISTERED, /* pool: a command has deregistered the worker. */

    /* Experiments (workload_experiments.h); node 0. */
    FACT_EXPERIMENTS, /* log: `count` experiments have not ended, or have log lines to deliver. */
    /* log: the store has `count` lines of this experiment, from line `first`, as of time_ms. */
    FACT_LOG_STORED,
    FACT_LOG_TRIMMED, /* log: a command has dropped the first `count` lines. */

    /* Backups (workload_backups.h). */
    FACT_WRITTEN,  /* backup: the manager `node` has created this file. */
    FACT_BACKUP,   /* backup: a command has recorded it; node 0. */
    FACT_COPIED,   /* backup: the target has got a complete copy, perhaps again; node 0. */
    FACT_UNLINKED, /* backup: the manager `node`, or FACT_TARGET, no longer has the file. */

    /* Metrics (workload_metrics.h); node is a manager. */
    FACT_MEASURED, /* minute: it has broadcast the points of this minute. */
    FACT_EXPORTED, /* minute: Prometheus has accepted its request for this minute. */

    /* Shared volumes (workload_volumes.h); node is a worker. */
    /* volume: its directory now has this version, or with 0 is gone. If the id is not 0, that task
     * has written to it, and incremented the version. */
    FACT_DIRECTORY,
    FACT_CLAIMED,   /* volume: a command has placed the task `id`, which uses it, on the worker. */
    FACT_DISCARDED, /* volume: a command has accepted an operator's removal of the worker's copy. */

    /* member: a command has changed a member's task; node 0. One command's facts are in descending
     * order of numbers. */
    FACT_MEMBER,

    /* given_up: a command has given up a running task of a lost worker, or has not let it go on
     * when the worker reported it; node is a manager. */
    FACT_GIVEN_UP,

    /* A controller's piece of work (check_work.c); node 0. */
    FACT_WORK_DUE, /* work: from now on the controller should do it. */
    /* work: the controller has taken a step towards it outside the tables. A nonzero value
     * identifies a term or a process, which may take only one such step. */
    FACT_WORK_STEP,
    FACT_WORK_DONE, /* work: the tables have its result, which needs `value` steps. */

    FACT_KINDS,
};

struct fact_id {
    uint64_t high, low;
};

/* What a call does to its object. An object is a value that is read and written independently: a
 * service's desired count, its revision, a family's revisions, a task. One API call may be several
 * calls here, on several objects, with the same times. The value 0 means absent. */
enum fact_op {
    OP_WRITE,  /* The object becomes value, whatever it was. */
    OP_CREATE, /* It becomes value if it is absent. */
    OP_UPDATE, /* It becomes value if it exists. */
    OP_DELETE, /* It becomes absent. */
    OP_READ,   /* It is read; the return has the value. */
    OP_ADD,    /* It is incremented; the return has the new value. */
    OP_GROW,   /* It becomes value if it was less. */
    OP_SEE,    /* Like OP_READ, for an object that only grows. */
    OP_RUN,    /* RunTask; FACT_MADE reports the tasks in its response. */
};

enum fact_outcome {
    RETURN_DONE,
    RETURN_ABSENT,  /* Refused because the object is absent; nothing was done. */
    RETURN_PRESENT, /* Refused because the object exists. */
    RETURN_REFUSED, /* Refused for another reason; nothing was done. */
    RETURN_NOTHING, /* No leader: nothing was done. */
    RETURN_UNKNOWN, /* It may have been done, or may yet be. */
    RETURN_STALE,   /* A read that may be stale. */
};

enum fact_end {
    END_ORDERED, /* A manager ordered it to stop. */
    END_SELF,    /* It exited, failed to start or was killed by its own health check. */
    END_POWER,   /* The machine lost its power. */
    END_LEASE,   /* Its lease ran out. */
};

/* Row states are the numeric values from proto/state.proto. */
struct fact {
    uint64_t at_us; /* Time since the simulation started; never decreases. */
    enum fact_kind kind;
    uint32_t node;
    union {
        struct {
            uint64_t index;
            uint64_t some; /* FACT_SCAN, FACT_SCAN_DONE: 1 if only workers' rows are reported. */
        } at;
        struct {
            uint64_t index, term;
            uint64_t hash; /* Hash of term, type and bytes; 0 for FACT_STORED. */
            uint64_t kind; /* The number of the command's body in proto/command.proto; 0: none. */
        } entry;
        struct {
            uint64_t term;
            uint64_t voted_for; /* A manager's id; 0: nobody. */
        } vote;
        struct {
            uint64_t bits;  /* 1 << (number - 1) for each voter. */
            uint64_t index; /* Index of the configuration entry. */
        } voters;
        struct {
            uint64_t term;
            uint64_t ready; /* 1 once it has committed an entry in this term. */
        } leads;
        struct {
            uint64_t index;
            struct fact_id id; /* The worker's id. */
        } lost;
        struct {
            uint64_t index;
            uint64_t service_seq;
            /* The deployment's pending and running tasks, including the new ones. */
            uint64_t tasks;
            uint64_t desired; /* The service's desired count. */
        } placed;
        struct {
            uint64_t index;
            struct fact_id id; /* The task's id. */
            uint64_t worker_seq;
            uint64_t status; /* The worker's status at that index. */
            uint64_t connected;
            uint64_t resumes; /* A volume there has had its tasks stopped by a move that failed. */
        } given;
        struct {
            uint64_t level;
            uint64_t index; /* The command's index. */
        } level;
        struct {
            uint64_t index;
            uint64_t hash;
        } state;
        struct {
            const char *text;
        } note;
        struct {
            uint64_t seq;
            struct fact_id id;
            const char *zone;
            uint64_t status;
            uint64_t connected;
            uint64_t cpu, memory;           /* The worker's capacity. */
            uint64_t cpu_used, memory_used; /* From its usage record. */
            uint64_t flapping;
        } worker;
        struct {
            uint64_t seq;
            const char *name;
            uint64_t status;
            uint64_t desired;
            uint64_t deployment_seq;   /* The primary deployment. */
            uint64_t running, pending; /* Task counts of the primary deployment. */
            uint64_t stopping;         /* Stopping tasks of the primary deployment. */
            uint64_t older;            /* Tasks of all older deployments. */
            uint64_t failures;         /* Consecutive failures, which make starts back off. */
            uint64_t cpu, memory;      /* Per task. */
            uint64_t ports; /* Fixed ports per task; with any, only one task fits on a worker. */
            uint64_t tied;  /* 1 if its tasks have a shared volume. */
            /* Its tasks that wait for a worker that is lost, draining or full. */
            uint64_t waits;
        } service;
        struct {
            uint64_t seq;
            struct fact_id id;
            uint64_t worker_seq, service_seq, deployment_seq;
            uint64_t state;
            uint64_t desired_stopped;
            uint64_t silent;  /* It is kept, although its worker is lost. */
            uint64_t absent;  /* It is replaced, but may go on if its worker returns. */
            uint64_t leaving; /* The scheduler is moving it, and stops it once it is replaced. */
            uint64_t stop_code;
            uint64_t has_reason; /* Whether it has a stopped reason. */
            uint64_t version;
            uint64_t cpu, memory;
            uint64_t stopped_ms; /* On the managers' wall clock. 0: not yet. */
            /* startedBy, where clients that use tokens put the token; "" if none. */
            const char *token;
        } task;
        struct {
            uint64_t call; /* A unique number. */
            uint64_t op;
            const char *object; /* OP_RUN: the cluster. */
            const char *token;  /* OP_RUN: clientToken. "" is none. */
            uint64_t value;     /* The value to write; for OP_RUN, the number of tasks. */
        } call;
        struct {
            uint64_t call;
            struct fact_id id;
            uint64_t index; /* The index in the response, if it has one. */
        } made;
        struct {
            uint64_t call;
            uint64_t outcome;
            uint64_t value; /* The value read, or the value after an increment. */
            uint64_t index; /* The log index that the response is based on; 0 if not reported. */
        } returned;
        struct {
            struct fact_id id;
            uint64_t session;
        } agent;
        struct {
            uint64_t term;
            uint64_t version; /* The response's version. */
        } order;
        struct {
            struct fact_id id;
            uint64_t how;       /* FACT_END: enum fact_end. */
            uint64_t volume;    /* FACT_BEGUN: the volume that it writes to; 0 if none. */
            uint64_t exclusive; /* FACT_START: 1 if it belongs to FACT_EXCLUSIVE_SERVICE. */
            const char *member; /* FACT_START: the name of the member that it runs as, or "". */
        } run;
        struct {
            uint64_t time_ms; /* The command's time. */
            uint64_t queue;
            struct fact_id id;
            uint64_t seq, receipt; /* The contents of a receipt handle. */
            uint64_t body, group;  /* 0: it has no group. */
            uint64_t token;        /* Its deduplication id; 0: none. */
            uint64_t for_ms;       /* Its delay, or its visibility timeout. */
            uint64_t held;         /* Messages of the queue and its dead letter queue. */
            uint64_t kind;
        } message;
        struct {
            uint64_t time_ms; /* The command's time. */
            uint64_t source;
            uint64_t value;
            uint64_t seq;
        } output;
        struct {
            uint64_t receiver;
            uint64_t id;   /* A message's seq; at the API destination an event's number. */
            uint64_t term; /* The term in which the sender believes it is the leader. */
            uint64_t taken;
        } posted;
        struct {
            uint64_t version;
            uint64_t hash; /* Of its contents. */
        } map;
        struct {
            uint64_t machine;
            uint64_t count;
        } pool;
        struct {
            struct fact_id id; /* Identifies the experiment. */
            uint64_t first, count;
            uint64_t time_ms;
        } log;
        struct {
            struct fact_id id; /* Identifies the file. */
            uint64_t due_ms;
            uint64_t time_ms; /* The command's time. */
        } backup;
        struct {
            uint64_t at_s; /* Its start, on the manager's wall clock. */
            uint64_t has_samples;
        } minute;
        struct {
            const char *name; /* As on disk. */
            struct fact_id id;
            uint64_t version;
            /* FACT_CLAIMED: the tables say that this copy started empty. FACT_DIRECTORY: a failover
             * has installed it. */
            uint64_t warned;
        } volume;
        struct {
            uint64_t service_seq, number;
            struct fact_id id;
            uint64_t state, health, silent, desired_stopped;
            /* From when the task was asked to stop: the service's desired count, and whether the
             * scheduler chose that, and not an operator's move or deadline. */
            uint64_t desired, scheduled;
        } member;
        struct {
            struct fact_id id;
            uint64_t silent_ms; /* How long its worker has been silent. */
            uint64_t is_back;   /* 1 if its worker has just reported it instead. */
            uint64_t has_room;  /* With is_back: 1 if maximumPercent allows another task. */
        } given_up;
        struct {
            const char *name; /* Unique in the run, such as "image 3". */
            uint64_t value;
        } work;
    };
};

/* Return a static name such as "LOST", or NULL if `kind` is invalid. */
const char *fact_name(enum fact_kind kind);

const char *fact_source_name(uint64_t source); /* Returns a static name such as "event". */

/* Parse 32 hex digits. For anything else, return false and leave *out unchanged. */
bool fact_id_parse(const char *text, struct fact_id *out);

static inline bool fact_id_same(struct fact_id a, struct fact_id b)
{
    return a.high == b.high && a.low == b.low;
}

/* Format a fact as one line without a newline: time, kind, node, then name=value for each field.
 * The caller frees the result. */
char *fact_print(const struct fact *fact);

/* Parse a line from fact_print(). Modifies `line`, and the strings in *out point into it. Fields
 * may be in any order; omitted ones are 0 or "". Return false if the line is malformed. */
bool fact_parse(char *line, struct fact *out);
