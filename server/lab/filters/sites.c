#include "server/lab/filters/sites.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <sched.h>
#include <string.h>

#include "proto/base/crc32c.h"
#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "server/base/log.h"

#define MACHINE "" /* In the place of a path: the daemon's own namespace. */

struct site {
    char *space;
    struct packets *packets;
    struct rulebook book; /* What it has. */
    bool is_in_scene;
};

static const char *path_of(const char *space)
{
    return *space ? space : NULL;
}

/* Borrowed until the list changes; NULL: there is none. */
static struct site *find(const struct sites *sites, const char *space)
{
    for (size_t i = 0; i < sites->count; i++)
        if (strcmp(sites->list[i].space, space) == 0)
            return &sites->list[i];
    return NULL;
}

static int enter(struct sites *sites, const char *space)
{
    struct packets_config config = {path_of(space), .seed = crc32c(0, space, strlen(space))};
    struct packets *packets;
    int r = packets_open(&config, &packets);

    if (r < 0)
        return err_up(r);
    sites->list = mem_resize(sites->list, sites->count + 1, sizeof *sites->list);
    sites->list[sites->count++] = (struct site){.space = mem_string(space), .packets = packets};
    return 0;
}

static void leave(struct site *site)
{
    uint64_t overflow = packets_count(site->packets).overflow;

    if (overflow > 0)
        log_info("lab.packets_overflowed namespace=\"%s\" count=%" PRIu64, site->space, overflow);
    packets_close(site->packets);
    rulebook_free(site->book);
    free(site->space);
}

/* Borrows the book. A task that is ending may have lost its namespace already. */
static int give(struct sites *sites, const char *space, const struct rulebook *book)
{
    struct site *site;
    int r = book->count == 0 || find(sites, space) ? 0 : enter(sites, space);

    if (r < 0)
        return r == -ESRCH ? 0 : err_up(r);
    site = find(sites, space);
    if (!site)
        return 0;
    site->is_in_scene = true;
    if (rulebook_equals(&site->book, book))
        return 0;
    r = packets_set(site->packets, book->rules, book->count);
    if (r < 0)
        return err_up(r);
    rulebook_free(site->book);
    site->book =
        (struct rulebook){mem_copy(book->rules, book->count * sizeof *book->rules), book->count};
    return 0;
}

static void leave_others(struct sites *sites)
{
    size_t kept = 0;

    for (size_t i = 0; i < sites->count; i++) {
        struct site site = sites->list[i];

        if (site.is_in_scene) {
            site.is_in_scene = false;
            sites->list[kept++] = site;
        } else {
            leave(&site);
        }
    }
    sites->count = kept;
}

char *sites_follow(struct sites *sites, const struct scene *scene)
{
    scope(rulebook_free) struct rulebook of_machine = rulebook_of_machine(scene);
    int first = give(sites, MACHINE, &of_machine);

    for (size_t i = 0; i < scene->task_count; i++) {
        const struct whereabouts *task = &scene->tasks[i];
        scope(rulebook_free) struct rulebook book = rulebook_of_task(scene, task);

        for (size_t j = 0; j < task->space_count; j++) {
            int r = give(sites, task->spaces[j], &book);

            first = first ? first : r;
        }
    }
    leave_others(sites);
    return first < 0 ? packets_explain(first) : NULL;
}

void sites_clear(struct sites *sites)
{
    leave_others(sites);
    free(steal(sites->list));
}

static void reset_in(const char *space, const struct rulebook *book, size_t *count)
{
    int r = book->count > 0 ? packets_reset(path_of(space), book->rules, book->count, count) : 0;

    if (r < 0 && r != -ESRCH) {
        scope(text_free) char *problem = packets_explain(r);

        log_error("lab.traffic_failed error=\"%s\"", problem);
    }
}

size_t sites_reset(const struct scene *scene)
{
    scope(rulebook_free) struct rulebook of_machine = rulebook_of_machine(scene);
    size_t count = 0;

    reset_in(MACHINE, &of_machine, &count);
    for (size_t i = 0; i < scene->task_count; i++) {
        const struct whereabouts *task = &scene->tasks[i];
        scope(rulebook_free) struct rulebook book = rulebook_of_task(scene, task);

        for (size_t j = 0; j < task->space_count; j++)
            reset_in(task->spaces[j], &book, &count);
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

/* The end of a rule drops all packets that wait in its namespace, so the trial has its own. */
static void *try_apart(void *out)
{
    *(int *)out = unshare(CLONE_NEWNET) < 0 ? -errno : try_rule();
    return NULL;
}

char *sites_try(void)
{
    pthread_t thread;
    int tried = 0;
    int r = -pthread_create(&thread, NULL, try_apart, &tried);

    if (r == 0) {
        pthread_join(thread, NULL);
        r = tried;
    }
    return r < 0 ? packets_explain(r) : NULL;
}
