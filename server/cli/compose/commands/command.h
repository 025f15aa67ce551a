/*
 * What the commands of `cais compose` share: their common flags, the way to the cluster, and the
 * printing of messages.
 */
#pragma once

#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/compose/deploy/deploy.h"
#include "server/cli/compose/read/read.h"

enum { COMPOSE_NAMES_MAX = 200 };

/* What a command prints of the project's notes. */
enum compose_notes {
    COMPOSE_WARNINGS,
    COMPOSE_WARNINGS_AND_COUNT, /* At the end, the number of the other notes. */
    COMPOSE_WARNINGS_AND_NOTES,
};

/* One run of a command. It starts zeroed. */
struct compose_run {
    const char *program;
    struct read_options read;
    struct contact_options contact_options;
    struct deploy_options options;
    const char *timeout;
    bool json;
    bool closes_routes; /* As in compose_plan. */
    struct project project;
    struct compose_plan plan;
    struct contact *contact;
    struct deploy deploy;
    enum compose_notes notes;
};

void compose_run_fini_scoped(struct compose_run *run);

/* Parse the command's own flags and the common ones. Return the number of positional arguments. */
size_t compose_parse(struct compose_run *run, int argc, char **argv, struct arguments arguments,
                     bool needs_cluster);

/* Return the row of --wait-timeout. */
struct flag compose_timeout_flag(struct compose_run *run);

/* Return the row of --quiet-pull, which describes what always happens. */
struct flag compose_quiet_pull_flag(bool *is_given);

/* Return the row of --close-middleware-routes. */
struct flag compose_routes_flag(struct compose_run *run);

/* Find the cluster, and create an empty plan. Return false if the project has errors. */
bool compose_find_cluster(struct compose_run *run);

/* Replace services' names with those in ECS, or list all if there are none. Return their count. */
size_t compose_find_services(struct compose_run *run, const char *names[COMPOSE_NAMES_MAX],
                             size_t count);

/* Print the warnings that have not been printed yet, and the notes if they are wanted. */
void compose_print_notes(struct compose_run *run);

/* Print the remaining messages, and return the exit code. */
int compose_finish(struct compose_run *run);

/* Like compose_finish(), for a command that changes the project. `summary` may be NULL. */
int compose_finish_change(struct compose_run *run, json_t *summary, const char *done_text);

/* ---- the commands that have a file of their own */

int compose_run_main(int argc, char **argv);
int compose_exec_main(int argc, char **argv);
int compose_restart_main(int argc, char **argv);
int compose_stop_main(int argc, char **argv);
int compose_start_main(int argc, char **argv);
int compose_build_main(int argc, char **argv);
int compose_pull_main(int argc, char **argv);
int compose_cp_main(int argc, char **argv);
