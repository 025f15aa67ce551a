/*
 * Hosts the controllers of a simulated manager (server/manager/services/controller.h): alarms,
 * scaler, events and notifications. The real runner has a thread for each; this has an event.
 *
 * The linker replaces the controllers' external dependencies (tests/CMakeLists.txt):
 *
 * - sender.h. No socket is opened. A request reaches its receiver at once, and the response takes
 *   up to a few seconds. Before the calm phase some requests fail, but never so often that a
 *   delivery is abandoned.
 * - The metrics. There is one metric, which has the automation's current value in every period.
 */
#pragma once

#include "tests/sim/automation.h"

struct sim_controllers;
struct sim_manager;

/* The manager's core must be open. Borrows both arguments until sim_controllers_free(). */
struct sim_controllers *sim_controllers_new(struct sim_manager *manager,
                                            struct automation *automation);

/* The functions below accept NULL. */

void sim_controllers_notify(struct sim_controllers *all); /* After each turn. */
void sim_controllers_resume(struct sim_controllers *all); /* After a pause. */
void sim_controllers_stop(struct sim_controllers *all);   /* Before core_free(). */
void sim_controllers_free(struct sim_controllers *all);   /* After core_free(). */
