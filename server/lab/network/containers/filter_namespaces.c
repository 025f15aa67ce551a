#include "server/lab/network/containers/filter_namespaces.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <sched.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/log.h"

#define MACHINE "" /* Used instead of a path for the daemon's own namespace. */

struct filter_namespace {
    char *netns;
    struct packets *packets;
    struct rulebook book; /* The installed rules. */
    bool is_in_scene;
};

static const char *path_of(const char *netns)
{
    return *netns ? netns : NULL;
}

/* Return the entry, valid until the list changes, or NULL. */
static struct filter_namespace *find(const struct filter_namespaces *namespaces, const char *netns)
{
    for (size_t i = 0; i < namespaces->count; i++)
        if (strcmp(namespaces->list[i].netns, netns) == 0)
            return &namespaces->list[i];
    return NULL;
}

static int attach(struct filter_namespaces *namespaces, const char *netns)
{
    struct packets_config config = {path_of(netns), .seed = crc32c(0, netns, strlen(netns))};
    struct packets *packets;
    int r = packets_open(&config, &packets);

    if (r < 0)
        return err_up(r);
    namespaces->list =
        mem_resize(namespaces->list, namespaces->count + 1, sizeof *namespaces->list);
    namespaces->list[namespaces->count++] =
        (struct filter_namespace){.netns = mem_string(netns), .packets = packets};
    return 0;
}

static void detach(struct filter_namespace *entry)
{
    uint64_t overflow = packets_count(entry->packets).overflow;

    if (overflow > 0)
        log_info("lab.packets_overflowed namespace=\"%s\" count=%" PRIu64, entry->netns, overflow);
    packets_close(entry->packets);
    rulebook_free(entry->book);
    free(entry->netns);
}

/* Borrows `book`. A stopping task may already have lost its namespace. */
static int install_rules(struct filter_namespaces *namespaces, const char *netns,
                         const struct rulebook *book)
{
    struct filter_namespace *entry;
    int r = book->count == 0 || find(namespaces, netns) ? 0 : attach(namespaces, netns);

    if (r < 0)
        return r == -ESRCH ? 0 : err_up(r);
    entry = find(namespaces, netns);
    if (!entry)
        return 0;
    entry->is_in_scene = true;
    if (rulebook_equals(&entry->book, book))
        return 0;
    r = packets_set(entry->packets, book->rules, book->count);
    if (r < 0)
        return err_up(r);
    rulebook_free(entry->book);
    entry->book =
        (struct rulebook){mem_copy(book->rules, book->count * sizeof *book->rules), book->count};
    return 0;
}

static void detach_unused(struct filter_namespaces *namespaces)
{
    size_t kept = 0;

    for (size_t i = 0; i < namespaces->count; i++) {
        struct filter_namespace entry = namespaces->list[i];

        if (entry.is_in_scene) {
            entry.is_in_scene = false;
            namespaces->list[kept++] = entry;
        } else {
            detach(&entry);
        }
    }
    namespaces->count = kept;
}

char *filter_namespaces_sync(struct filter_namespaces *namespaces, const struct scene *scene)
{
    scope(rulebook_free) struct rulebook of_machine = rulebook_of_machine(scene);
    int first = install_rules(namespaces, MACHINE, &of_machine);

    for (size_t i = 0; i < scene->task_count; i++) {
        const struct task_location *task = &scene->tasks[i];
        scope(rulebook_free) struct rulebook book = rulebook_of_task(scene, task);

        for (size_t j = 0; j < task->namespace_count; j++) {
            int r = install_rules(namespaces, task->namespaces[j], &book);

            first = first ? first : r;
        }
    }
    detach_unused(namespaces);
    return first < 0 ? packets_explain(first) : NULL;
}

void filter_namespaces_clear(struct filter_namespaces *namespaces)
{
    detach_unused(namespaces);
    free(steal(namespaces->list));
}

size_t filter_namespace_reset(const char *netns, const struct rulebook *book)
{
    size_t count = 0;
    int r = book->count > 0 ? packets_reset(netns, book->rules, book->count, &count) : 0;

    if (r < 0 && r != -ESRCH) {
        scope(text_free) char *problem = packets_explain(r);

        log_error("lab.traffic_failed error=\"%s\"", problem);
    }
    return count;
}

size_t filter_namespaces_reset(const struct scene *scene)
{
    scope(rulebook_free) struct rulebook of_machine = rulebook_of_machine(scene);
    size_t count = filter_namespace_reset(NULL, &of_machine);

    for (size_t i = 0; i < scene->task_count; i++) {
        const struct task_location *task = &scene->tasks[i];
        scope(rulebook_free) struct rulebook book = rulebook_of_task(scene, task);

        for (size_t j = 0; j < task->namespace_count; j++)
            count += filter_namespace_reset(task->namespaces[j], &book);
    }
    return count;
}

static int try_rule(void)
{
    struct packets_rule rule = {.effect.delay_us = 1};
    scope(packets_close) struct packets *packets = NULL;
    int r = packets_open(&(struct packets_config){0}, &packets);

    return err_up(r < 0 ? r : packets_set(packets, &rule, 1));
}

/* Removing a rule drops all packets queued in its namespace, so the probe uses a namespace of its
 * own. */
static void *probe_in_new_namespace(void *out)
{
    *(int *)out = unshare(CLONE_NEWNET) < 0 ? -errno : try_rule();
    return NULL;
}

char *filter_namespaces_probe(void)
{
    pthread_t thread;
    int tried = 0;
    int r = -pthread_create(&thread, NULL, probe_in_new_namespace, &tried);

    if (r == 0) {
        pthread_join(thread, NULL);
        r = tried;
    }
    return r < 0 ? packets_explain(r) : NULL;
}
