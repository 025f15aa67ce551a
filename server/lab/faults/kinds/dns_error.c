/*
 * A name that containers cannot resolve (server/worker/network/names/failing_names.h).
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"
#include "server/lab/network/containers/task_location.h"
#include "server/worker/network/names/failing_names.h"
#include "storage/files/file.h"

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

struct affected_task {
    char *dir;
    int counter; /* From failing_names_add(). */
};

struct dns_error {
    struct failing_name name;
    struct affected_task *tasks; /* Including those that have stopped. */
    size_t task_count;
};

static bool is_name_pattern(const char *text)
{
    const char *name = text_starts_with(text, "*.") ? text + 2 : text;

    return strcmp(text, "*") == 0 ||
           (*name && *name != '.' && !strstr(name, "..") && !name[strspn(name, NAME_CHARS)] &&
            strlen(text) < DNS_NAME_BYTES);
}

static void read_dns_error(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct failing_name *name = &((struct dns_error *)fault->own)->name;
    const char *pattern;

    fault_read_target(fault, words, layout);
    fault->is_only_for_tasks = true;
    pattern = words_next(words, "a name, such as db.example.com");
    if (!is_name_pattern(pattern))
        words_refuse(words, "%s: expected a name, such as db.example.com, *.example.com or *",
                     pattern);
    snprintf(name->pattern, sizeof name->pattern, "%s", pattern);
    name->code = words_accept(words, "nxdomain") ? DNS_NXDOMAIN : DNS_SERVFAIL;
    if (name->code == DNS_SERVFAIL)
        words_accept(words, "servfail");
}

static bool is_affected(const struct dns_error *error, const struct lab_task *task)
{
    for (size_t i = 0; i < error->task_count; i++)
        if (strcmp(error->tasks[i].dir, task->dir) == 0)
            return true;
    return false;
}

/* Return NULL, or why the task is not affected. */
static const char *affect(struct fault *fault, const struct lab_task *task)
{
    struct dns_error *error = fault->own;
    int counter;

    if (task_location_is_on_machine(task))
        return "plain processes and networkMode host use the machine's own DNS servers";
    counter = failing_names_add(task->dir, fault->number, &error->name);
    if (counter < 0)
        return counter == -ENOENT ? NULL : strerror(-counter);
    error->tasks = mem_resize(error->tasks, error->task_count + 1, sizeof *error->tasks);
    error->tasks[error->task_count++] = (struct affected_task){mem_string(task->dir), counter};
    return NULL;
}

static const char *affect_new_tasks(struct fault *fault, const struct lab_inventory *inventory)
{
    const char *obstacle = NULL;

    for (const struct lab_task *task = inventory->tasks; task < inventory->tasks + inventory->count;
         task++) {
        const char *why =
            target_has_task(&fault->targets[0], task) && !is_affected(fault->own, task)
                ? affect(fault, task)
                : NULL;

        obstacle = why ? why : obstacle;
    }
    if (obstacle)
        touched_doubt(fault->touched, "was only partly applied");
    return obstacle;
}

static char *begin_dns_error(struct fault *fault, struct daemon *daemon)
{
    const char *obstacle = affect_new_tasks(fault, &daemon->inventory);
    size_t reached = ((const struct dns_error *)fault->own)->task_count;

    if (reached == 0)
        return mem_format("%s: %s", fault->text, obstacle ? obstacle : "no task runs there");
    fault_report(fault, "reached: %zu task%s", reached, reached == 1 ? "" : "s");
    if (obstacle)
        fault_report(fault, "only partly applied: %s", obstacle);
    return NULL;
}

static bool maintain_dns_error(struct fault *fault, struct daemon *daemon)
{
    affect_new_tasks(fault, &daemon->inventory);
    return true;
}

static void count_dns_error(const struct fault *fault, struct daemon *daemon, json_t *tally)
{
    const struct dns_error *error = fault->own;

    (void)daemon;
    for (size_t i = 0; i < error->task_count; i++)
        touched_add(tally, TOUCHED_QUERIES, failing_names_count(error->tasks[i].counter));
}

static void end_dns_error(struct fault *fault, struct daemon *daemon)
{
    struct dns_error *error = fault->own;

    (void)daemon;
    for (size_t i = 0; i < error->task_count; i++) {
        failing_names_remove(error->tasks[i].dir, fault->number);
        file_close(error->tasks[i].counter);
        free(error->tasks[i].dir);
    }
    free(error->tasks);
}

const struct fault_kind fault_dns_error = {
    .name = "dns-error",
    .usage = "TARGET NAME [servfail|nxdomain]",
    .summary = "containers' DNS queries for this name fail",
    .own_size = sizeof(struct dns_error),
    .lacks = fault_dns_lacks,
    .read = read_dns_error,
    .begin = begin_dns_error,
    .maintain = maintain_dns_error,
    .count = count_dns_error,
    .end = end_dns_error,
};
