#include "tests/sim/picture.h"

#include <stdlib.h>

#include "proto/state.pb-c.h"
#include "server/base/mem.h"

void picture_init(struct picture *picture)
{
    *picture = (struct picture){
        .workers.size = sizeof(struct seen_worker),
        .nodes.size = sizeof(struct fact_id),
        .runs.size = sizeof(struct seen_run),
    };
}

static void free_strings(struct seen_rows *rows)
{
    while (rows->text_count > 0)
        free(rows->texts[--rows->text_count]);
}

void picture_fini(struct picture *picture)
{
    struct seen_rows *rows = &picture->rows;

    idmap_fini(&picture->workers);
    idmap_fini(&picture->nodes);
    idmap_fini(&picture->runs);
    free_strings(rows);
    free(rows->texts);
    free(rows->workers);
    free(rows->services);
    free(rows->tasks);
}

struct seen_manager *picture_manager(struct picture *picture, uint32_t node)
{
    return node >= 1 && node <= FACT_MANAGERS_MAX ? &picture->managers[node] : NULL;
}

/* ---- managers */

static void add_manager(struct picture *picture, const struct fact *fact)
{
    struct seen_manager *manager = picture_manager(picture, fact->node);

    if (!manager)
        return;
    switch (fact->kind) {
    case FACT_UP:
        manager->up = true;
        manager->leads = manager->ready = false;
        manager->committed = manager->applied = fact->at.index;
        if (fact->at.index > picture->committed) /* Committed in a history that was not reported. */
            picture->committed = fact->at.index;
        break;
    case FACT_DOWN:
        manager->up = manager->leads = manager->ready = false;
        break;
    case FACT_STORED:
        manager->stored_index = fact->entry.index;
        manager->stored_term = fact->entry.term;
        if (fact->entry.index > picture->stored)
            picture->stored = fact->entry.index;
        break;
    case FACT_VOTE:
        break;
    case FACT_VOTERS:
        if (fact->voters.bits != manager->voters)
            manager->voters_before = manager->voters;
        manager->voters = fact->voters.bits;
        break;
    case FACT_LEADS:
        manager->leads = true;
        manager->ready = fact->leads.ready != 0;
        manager->term = fact->leads.term;
        break;
    case FACT_FOLLOWS:
        manager->leads = manager->ready = false;
        break;
    case FACT_COMMITTED:
        manager->committed = fact->entry.index;
        if (fact->entry.index > picture->committed)
            picture->committed = fact->entry.index;
        break;
    default:
        manager->applied = fact->at.index;
        break;
    }
}

/* ---- workers */

static struct seen_worker *worker_of(struct picture *picture, uint32_t node)
{
    const struct fact_id *id = idmap_find(&picture->nodes, id_of_number(node));

    return id ? idmap_find(&picture->workers, *id) : NULL;
}

static void add_agent(struct picture *picture, const struct fact *fact)
{
    struct fact_id *id = idmap_find_or_add(&picture->nodes, id_of_number(fact->node));
    struct seen_worker *worker = idmap_find_or_add(&picture->workers, fact->agent.id);

    if (worker->node == 0)
        worker->free_us = fact->at_us;
    *id = fact->agent.id;
    worker->node = fact->node;
}

static void add_run(struct picture *picture, const struct fact *fact)
{
    struct seen_run *run = idmap_find_or_add(&picture->runs, fact->run.id);

    if (fact->kind == FACT_START) {
        *run = (struct seen_run){.node = fact->node, .live = true, .started_us = fact->at_us};
        return;
    }
    run->live = false;
    run->ended_us = fact->at_us;
    run->ended_index = picture->stored > picture->committed ? picture->stored : picture->committed;
    run->how = fact->run.how;
}

/* ---- rows */

static void add_row(struct fact **rows, size_t *count, size_t *capacity, const struct fact *fact)
{
    mem_reserve(*rows, *count, *capacity);
    (*rows)[(*count)++] = *fact;
}

static const char *save_string(struct seen_rows *rows, const char *text)
{
    if (!text || !*text)
        return "";
    mem_reserve(rows->texts, rows->text_count, rows->text_capacity);
    return rows->texts[rows->text_count++] = mem_string(text);
}

static void begin_rows(struct seen_rows *rows, const struct fact *fact)
{
    free_strings(rows);
    rows->manager = fact->node;
    rows->index = fact->at.index;
    rows->workers_only = fact->at.some != 0;
    rows->worker_count = rows->service_count = rows->task_count = 0;
}

static void add_inspection(struct seen_rows *rows, const struct fact *fact)
{
    struct fact row = *fact;

    if (fact->kind == FACT_SCAN) {
        begin_rows(rows, fact);
    } else if (fact->kind == FACT_WORKER) {
        row.worker.zone = save_string(rows, fact->worker.zone);
        add_row(&rows->workers, &rows->worker_count, &rows->worker_capacity, &row);
    } else if (fact->kind == FACT_SERVICE) {
        row.service.name = save_string(rows, fact->service.name);
        add_row(&rows->services, &rows->service_count, &rows->service_capacity, &row);
    } else if (fact->kind == FACT_TASK) {
        row.task.token = save_string(rows, fact->task.token);
        add_row(&rows->tasks, &rows->task_count, &rows->task_capacity, &row);
    }
}

void picture_add(struct picture *picture, const struct fact *fact)
{
    struct seen_manager *manager;
    struct seen_worker *worker;

    switch (fact->kind) {
    case FACT_AGENT:
        add_agent(picture, fact);
        break;
    case FACT_START:
    case FACT_END:
        add_run(picture, fact);
        break;
    case FACT_UNHEARD:
    case FACT_HEARD:
        manager = picture_manager(picture, fact->node);
        if (manager) {
            manager->unheard = fact->kind == FACT_UNHEARD;
            manager->heard_us = fact->at_us;
        }
        break;
    case FACT_HINDERED:
    case FACT_FREE:
        worker = worker_of(picture, fact->node);
        if (worker) {
            worker->hindered = fact->kind == FACT_HINDERED;
            worker->free_us = fact->at_us;
        }
        break;
    case FACT_QUIET:
    case FACT_NOISE:
        picture->quiet = fact->kind == FACT_QUIET;
        picture->quiet_us = fact->at_us;
        break;
    case FACT_SCAN:
    case FACT_WORKER:
    case FACT_SERVICE:
    case FACT_TASK:
        add_inspection(&picture->rows, fact);
        break;
    default:
        if (fact->kind < FACT_LOST)
            add_manager(picture, fact);
        break;
    }
}

const struct fact *picture_worker_row(const struct picture *picture, uint64_t worker_seq)
{
    for (size_t i = 0; i < picture->rows.worker_count; i++)
        if (picture->rows.workers[i].worker.seq == worker_seq)
            return &picture->rows.workers[i];
    return NULL;
}

bool row_has_capacity(const struct fact *worker, uint64_t cpu, uint64_t memory)
{
    return worker->worker.status == STATE__WORKER_STATUS__WORKER_ACTIVE &&
           worker->worker.connected && worker->worker.cpu_used + cpu <= worker->worker.cpu &&
           worker->worker.memory_used + memory <= worker->worker.memory;
}
