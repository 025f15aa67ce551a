/*
 * Runs a worker's part in volume jobs: starts a process for each step (step.h), stops it when its
 * order is withdrawn, and holds its result until the managers have stored it.
 *
 * Nothing is stored on the worker, since the managers repeat each order until they have its result.
 * The runner has no event loop and never blocks. Its owner polls it while it is busy.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/supervise.pb-c.h"
#include "proto/volume.pb-c.h"

struct file_system_settings;
struct standbys;
struct step_runner;

/* The strings and arrays are borrowed until step_runner_free(). */
struct step_runner_config {
    const char *dir;
    const char *address;
    const char *api;                                 /* As in volume.StepStart, or NULL. */
    const struct file_system_settings *file_systems; /* May be NULL. */
    const char *path; /* The program that calls step_main(), and its arguments. */
    const char *const *argv;

    /* Return the worker's TLS credentials, which the runner frees, or NULL. */
    Supervise__Credentials *(*credentials)(void *context);
    /* Return whether a task on this worker may still use the volume. */
    bool (*is_in_use)(void *context, const char *volume);
    /* Delete the directory of a job that has ended. Called again for one that still exists. */
    void (*discard)(void *context, const char *path);
    void *context;
    uint64_t round_ms;               /* From the start of an archive's step to its next start. */
    const struct standbys *standbys; /* For jobs with from_state. May be NULL without such. */
};

struct step_runner *step_runner_new(const struct step_runner_config *config);

/* Stop all steps without waiting for them. Their directories stay. Accepts NULL. */
void step_runner_free(struct step_runner *runner);

/* Replace the orders, which are copied. No directory is discarded before the first call. */
void step_runner_set_orders(struct step_runner *runner, Volume__Order *const *orders, size_t count);

/* Collect results, and with `may_start` start the steps that are due. Pass false while the orders
 * may be out of date; archives continue even then. Returns whether there is a new result. */
bool step_runner_poll(struct step_runner *runner, bool may_start);

/* Return whether polls are needed. */
bool step_runner_is_busy(const struct step_runner *runner);

/* Return when a poll is needed in any case, by clock_steady_ms(), or UINT64_MAX. */
uint64_t step_runner_next_round_ms(const struct step_runner *runner);

/* Return whether only jobs that the newest orders name can still change the disk. */
bool step_runner_is_settled(const struct step_runner *runner);

/* Append the results that are not stored yet. */
void step_runner_report(struct step_runner *runner, Volume__SyncRequest *request);

/* Record that the results of the last step_runner_report() are stored. */
void step_runner_acknowledge(struct step_runner *runner);
