#include "scheduler/view/worker_class.h"

#include <stdlib.h>
#include <string.h>

#include "scheduler/view/expression.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"

static bool equal_texts(const char *a, const char *b)
{
    return a == b || (a && b && strcmp(a, b) == 0);
}

static bool is_same_class(const struct view *view, const struct worker_class *class,
                          const struct view_worker *worker)
{
    if (class->attribute_count != worker->attribute_count ||
        strcmp(view->zones[class->zone], worker->zone) != 0)
        return false;
    for (size_t i = 0; i < class->attribute_count; i++)
        if (strcmp(class->attributes[i].name, worker->attributes[i].name) != 0 ||
            !equal_texts(class->attributes[i].value, worker->attributes[i].value))
            return false;
    return true;
}

/* Append a string with its length, so that different lists never give equal keys. */
static void append(struct buffer *key, const char *text)
{
    if (text)
        buffer_append_format(key, "%zu:%s", strlen(text), text);
    else
        buffer_append_format(key, "-");
}

/* Build the class key. The caller frees the result. */
static char *key_of(const struct view_worker *worker)
{
    struct buffer key = {0};
    char *text;

    append(&key, worker->zone);
    for (size_t i = 0; i < worker->attribute_count; i++) {
        append(&key, worker->attributes[i].name);
        append(&key, worker->attributes[i].value);
    }
    text = mem_string(buffer_text(&key));
    buffer_fini(&key);
    return text;
}

static uint32_t allocate_index(struct view *view)
{
    uint32_t index = 0;

    if (view->worker_class_map.count == view->worker_class_count) {
        view->worker_classes = mem_resize(view->worker_classes, view->worker_class_count + 1,
                                          sizeof(struct worker_class *));
        return (uint32_t)view->worker_class_count++;
    }
    while (view->worker_classes[index])
        index++;
    expressions_clear_class(view, index);
    return index;
}

/* Takes ownership of `key`. */
static struct worker_class *worker_class_new(struct view *view, const struct view_worker *worker,
                                             char *key)
{
    struct worker_class *class = mem_new(struct worker_class);

    class->index = allocate_index(view);
    view->worker_classes[class->index] = class;
    class->zone = view_zone_at(view, worker->zone);
    class->key = key;
    class->attribute_count = worker->attribute_count;
    class->attributes = mem_new_array(struct query_attribute, worker->attribute_count);
    for (size_t i = 0; i < worker->attribute_count; i++)
        class->attributes[i] = (struct query_attribute){mem_string(worker->attributes[i].name),
                                                        mem_string(worker->attributes[i].value)};
    textmap_add(&view->worker_class_map, class->key, class);
    return class;
}

static struct worker_class *find(struct view *view, const struct view_worker *worker)
{
    char *key = key_of(worker);
    struct worker_class *class = textmap_get(&view->worker_class_map, key);

    if (!class)
        return worker_class_new(view, worker, key);
    free(key);
    return class;
}

struct worker_class *worker_class_hold(struct view *view, struct worker_class *current,
                                       const struct view_worker *worker)
{
    struct worker_class *class =
        current && is_same_class(view, current, worker) ? current : find(view, worker);

    class->workers++;
    return class;
}

void worker_class_release(struct view *view, struct worker_class *class)
{
    if (--class->workers > 0)
        return;
    textmap_remove(&view->worker_class_map, class->key);
    view->worker_classes[class->index] = NULL;
    for (size_t i = 0; i < class->attribute_count; i++) {
        free((char *)class->attributes[i].name);
        free((char *)class->attributes[i].value);
    }
    free(class->attributes);
    free(class->key);
    free(class);
}

const char *worker_class_value(const struct worker_class *class, const char *attribute)
{
    size_t low = 0, high = class->attribute_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = strcmp(class->attributes[middle].name, attribute);

        if (order == 0)
            return class->attributes[middle].value ? class->attributes[middle].value : "";
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return "";
}
