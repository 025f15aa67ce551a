/*
 * Parses scenarios: text files that say what to do to a lab and what to expect.
 *
 *     # The leader dies, and nobody notices.
 *     service web count 6
 *     wait until web running 6 within 30s
 *     kill leader
 *     wait until new leader within 10s
 *     expect no task of web restarted
 *
 * Statements are separated by newlines or semicolons, and use the same language as the simulator's
 * scenarios; docs/guides/rehearsals.md lists them. Parsing is pure. It finds all errors that can be
 * detected before the scenario runs, except those in referenced files (definition.h).
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#include "server/base/scope.h"
#include "server/lab/layout.h"
#include "server/lab/load/load.h"
#include "server/lab/load/objective.h"
#include "server/lab/rehearsal/chaos_menu.h"

enum {
    SCENARIO_BYTES_MAX = 256 << 10,
    SCENARIO_STEPS_MAX = 1000,
    SCENARIO_SERVICES_MAX = 8,
    SCENARIO_SERVICE_SIZE = 64,
    SCENARIO_ARGS_MAX = 4,
    SCENARIO_ARG_SIZE = 96,
    SCENARIO_TASKS_MAX = 1000, /* Per service. */
    /* As a step's service, means all services or no specific one. */
    SCENARIO_ALL_SERVICES = SCENARIO_SERVICES_MAX,
};

enum scenario_kind {
    SCENARIO_SERVICE, /* Set a service's desired count, creating the service if it is missing. */
    /* Roll out `program`, or else a new revision of the service's current definition. */
    SCENARIO_DEPLOY,
    /* Send requests according to `load`; a nonzero rate also restarts the counting. */
    SCENARIO_LOAD,
    SCENARIO_RESET_STATS,  /* Restart counting a service's requests. */
    SCENARIO_LOAD_COMMAND, /* Run `tool` in the background. */
    SCENARIO_EXEC,         /* Run `tool` in a task of `service`. */
    /* Run `cais compose up` or `terraform apply`, by `command`, with `tool` as its arguments. */
    SCENARIO_COMPOSE,
    SCENARIO_WATCH,  /* Only sets the service's scenario_use.watch. */
    SCENARIO_CHAOS,  /* Inject `count` faults within `ms`. */
    SCENARIO_ORDER,  /* Run a lab command. */
    SCENARIO_FAULT,  /* Start the fault described by `text` (server/lab/faults/fault.h). */
    SCENARIO_HEAL,   /* End the faults that match the words after `heal` in `text`. */
    SCENARIO_PAUSE,  /* Wait for `ms`. */
    SCENARIO_WAIT,   /* Wait up to `ms` for `condition`. */
    SCENARIO_EXPECT, /* Check that `condition` holds now, or within `ms`. */
};

enum scenario_condition {
    SCENARIO_LEADER,
    /* There is a leader in a later term than the last one seen before the last order. */
    SCENARIO_NEW_LEADER,
    SCENARIO_RUNNING,        /* `count` tasks of `service` are running, in `zone` if that is set. */
    SCENARIO_ANSWERS,        /* All desired tasks of `service` are running and respond to HTTP. */
    SCENARIO_NONE_RESTARTED, /* No task of `service` was restarted since all were last seen running.
                              */
    SCENARIO_SOME_RESTARTED, /* At least one task was restarted. */
    SCENARIO_STABLE, /* The service's deployment is complete and all its tasks are running. */
    SCENARIO_ROLLED_BACK,
    SCENARIO_CONNECTED,   /* Every worker is connected. */
    SCENARIO_OBJECTIVE,   /* The requests to `service` meet `objective`. */
    SCENARIO_WRITES_KEPT, /* The store has all writes that it acknowledged. */
    /* The history of the API clients is linearizable (server/lab/load/history.h). */
    SCENARIO_LINEARIZABLE,
    /* The history's longest interval without a write meets the bound in `objective`. */
    SCENARIO_HISTORY_GAP,
    SCENARIO_SUCCEEDS, /* `tool` exits with 0. */
    SCENARIO_PRINTS,   /* A task of `service` prints `output` after the previous wait or check. */
    SCENARIO_PRINTED,  /* One has printed it during the scenario. */
    /* The operations of the service's load commands (server/lab/operations/op_checks.h). */
    SCENARIO_OPS_COMPLETE, /* `count` new ones succeed. */
    SCENARIO_OPS_KEPT,
    SCENARIO_OPS_ONCE,
    SCENARIO_OPS_LINEARIZABLE,
};

enum scenario_source {
    SCENARIO_UNCHANGED, /* Whatever the service already runs; a plain sample for a new service. */
    SCENARIO_SAMPLE,
    SCENARIO_STORE,
    SCENARIO_FILE,
    SCENARIO_COMMAND,
};

/* What a service runs, and where. */
struct scenario_program {
    enum scenario_source source;
    char *text;         /* The file name or the command; otherwise NULL. */
    bool is_compound;   /* The command is more than a program: it has `&&`, `exec` or the like. */
    json_t *definition; /* Built from `text` by definition_read_all(). */
    size_t callee;      /* The service that a sample calls. */
    unsigned calls;     /* Number of calls to `callee` per request. */
    unsigned callees;   /* One bit for each service named after `calls`. */
    unsigned warm_up_ms;
    bool has_health_check;
    char health_path[LOAD_PATH_SIZE]; /* "" selects the default. */
    bool in_memory;                   /* A store keeps its keys in memory only. */
    bool is_local;                    /* A store keeps its keys on its worker's disk. */
    char worker[LAYOUT_NAME_SIZE];    /* "" means any worker. */
    bool is_balanced;                 /* It gets a load balancer even without load or callers. */
    bool stays;                       /* Tasks on an unresponsive worker are not replaced. */
};

/* How to find out whether a task responds. */
struct scenario_watch {
    enum { WATCH_DEFAULT, WATCH_PATH, WATCH_TCP, WATCH_COMMAND, WATCH_OFF } kind;
    char path[LOAD_PATH_SIZE]; /* "" means "/". */
    const char *command;       /* Borrowed from a step. */
    unsigned timeout_ms;       /* Of the command. */
};

/* How the scenario as a whole uses a service; this determines how the service is created. */
struct scenario_use {
    bool is_created; /* A statement creates it, unless the lab already has it. */
    bool is_loaded, is_called, is_store;
    bool has_tcp_load, has_load_command;
    bool calls;           /* It is a sample that calls another service. */
    bool is_user_defined; /* It runs the user's own command or task definition. */
    bool is_addressed;    /* Its address is passed to the user's program in another service. */
    /* One bit for each service whose address is passed to this service's programs. */
    unsigned callees;
    bool rolls_back;
    bool has_volume;
    unsigned member_count; /* The count that it is created with, or 0 if it has no members. */
    struct scenario_watch watch;
};

/* A user's shell command. */
struct scenario_tool {
    char *command; /* NULL if there is none. */
    unsigned timeout_ms;
};

struct scenario_step {
    enum scenario_kind kind;
    unsigned line;
    size_t end; /* Offset in the source after the statement, its comment and its separator. */
    char *text; /* As written, with single spaces. */

    /* An order for the lab. Arguments such as `leader`, `old`, `random worker` and `every manager`
     * are replaced when it runs. */
    const char *command;
    char args[SCENARIO_ARGS_MAX][SCENARIO_ARG_SIZE];
    size_t arg_count;
    bool one_way;
    bool kills_tasks;  /* The whole machine fails, not only the agent. */
    bool spares_tasks; /* It impairs the links of zones or workers, but not their tasks' traffic. */
    bool aims_at_tasks;   /* The fault is for the application alone. */
    bool aims_at_manager; /* One of its targets is a manager. */
    bool of_zone;         /* A node argument stands for its zone. */

    enum scenario_condition condition;
    size_t service; /* Index into scenario.services. */
    unsigned count;
    int zone; /* Index into the layout's zones, or -1 for any. */
    unsigned ms;
    size_t service_count; /* Number of services named by earlier statements. */
    struct scenario_program program;
    struct scenario_tool tool;
    int member;            /* The member for `exec` or `prints`, or -1 for any task. */
    char *output;          /* The text after `prints`, or NULL. */
    struct load_plan load; /* Owns its `request`. */
    struct objective objective;
    struct chaos_choice chaos;
};

static inline bool scenario_is_check(const struct scenario_step *step)
{
    return step->kind == SCENARIO_WAIT || step->kind == SCENARIO_EXPECT;
}

static inline bool scenario_is_terraform(const struct scenario_step *step)
{
    return step->kind == SCENARIO_COMPOSE && strcmp(step->command, "terraform") == 0;
}

struct scenario {
    struct layout *layout; /* Layout of the lab that the scenario runs in. */
    char services[SCENARIO_SERVICES_MAX][SCENARIO_SERVICE_SIZE];
    size_t service_count;
    struct scenario_use uses[SCENARIO_SERVICES_MAX];
    bool has_history;
    char *dir; /* Where tools run; set by definition_read_all(). */
    struct scenario_step *steps;
    size_t step_count;
};

/* Parse a scenario for a lab with these options. Its first lines may change the options or, if
 * `lab_is_running`, must match them. Returns NULL and sets *out, or returns an error message with
 * the line and word. The caller frees either. */
char *scenario_read(const char *text, const struct layout_options *options, bool lab_is_running,
                    struct scenario **out);
void scenario_free(struct scenario *scenario);

/* Check that the scenario creates every service that it uses, as a new lab requires. Returns NULL,
 * or an error message for the first offending line, which the caller frees. */
char *scenario_check_services(const struct scenario *scenario);

SCOPED(struct scenario *, scenario_free);
