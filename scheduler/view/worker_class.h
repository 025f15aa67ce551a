/*
 * Worker classes: workers in one zone with equal attributes. Anything that depends only on
 * attributes is computed once per class.
 */
#pragma once

#include "scheduler/view/view_internal.h"
#include "server/model/cluster_query/query.h"

struct worker_class {
    uint32_t index; /* Index into view->worker_classes; reused after the class is freed. */
    uint32_t zone;  /* Index into view.zones. */
    size_t workers;
    char *key;                          /* Zone and attributes as one string. */
    struct query_attribute *attributes; /* Sorted by name. */
    size_t attribute_count;
};

/* Find or create the class of a worker, and count the worker. `current` is the worker's current
 * class, which is checked first, or NULL. */
struct worker_class *worker_class_hold(struct view *view, struct worker_class *current,
                                       const struct view_worker *worker);
void worker_class_release(struct view *view, struct worker_class *class);

/* An attribute's value, or "". */
const char *worker_class_value(const struct worker_class *class, const char *attribute);
