/*
 * Simulated usage for the tasks of hollow workers: varying numbers for each started task. The
 * linker substitutes this for usage_of_worker(), which the product's meter calls.
 */
#pragma once

struct hollow_usage;

/* The result is never freed. */
struct hollow_usage *hollow_usage_new(void);
/* Return the `dir` to give a meter so that it reports these tasks. `usage` owns the string. */
const char *hollow_usage_dir(const struct hollow_usage *usage);

/* Add a task with one container, for a service in the cluster "default". Copies the strings. */
void hollow_usage_start(struct hollow_usage *usage, const char *task_id, const char *service,
                        const char *container);
void hollow_usage_stop(struct hollow_usage *usage, const char *task_id);
