#include "server/model/task/attributes.h"

#include <string.h>

#include "proto/limits/ecs.h"
#include "server/base/mem.h"

#define NAME_CHARS                                                                                 \
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"                               \
    "-_./\\"

struct attributes {
    struct query_attribute *items;
    size_t count;
};

/* Add an attribute unless the name is already present. */
static void add(struct attributes *all, const char *name, const char *value)
{
    size_t at = all->count;
    int order = 1;

    while (at > 0 && (order = strcmp(name, all->items[at - 1].name)) < 0)
        at--;
    if (at > 0 && order == 0)
        return;
    memmove(&all->items[at + 1], &all->items[at], (all->count - at) * sizeof all->items[0]);
    all->items[at] = (struct query_attribute){.name = name, .value = value};
    all->count++;
}

static void add_all(struct attributes *all, size_t count, Ecs__Attribute *const *attributes)
{
    for (size_t i = 0; i < count; i++)
        if (attributes[i]->name)
            add(all, attributes[i]->name, attributes[i]->value);
}

struct query_attribute *attributes_of(const State__Worker *worker, size_t *out_count)
{
    return attributes_with(worker, NULL, out_count);
}

struct query_attribute *attributes_with(const State__Worker *worker,
                                        const struct query_attribute *more, size_t *out_count)
{
    struct attributes all = {0};

    all.items =
        mem_new_array(struct query_attribute, worker->n_put_attributes + worker->n_attributes + 2);
    if (more)
        add(&all, more->name, more->value);
    add_all(&all, worker->n_put_attributes, worker->put_attributes);
    add_all(&all, worker->n_attributes, worker->attributes);
    if (worker->zone[0])
        add(&all, "ecs.availability-zone", worker->zone);
    *out_count = all.count;
    return all.items;
}

static const Ecs__Attribute *find(size_t count, Ecs__Attribute *const *attributes, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (attributes[i]->name && strcmp(attributes[i]->name, name) == 0)
            return attributes[i];
    return NULL;
}

const Ecs__Attribute *attribute_find(const State__Worker *worker, const char *name)
{
    const Ecs__Attribute *put = find(worker->n_put_attributes, worker->put_attributes, name);

    return put ? put : find(worker->n_attributes, worker->attributes, name);
}

static bool has_length(const char *text)
{
    return *text && strnlen(text, LIMIT_ATTRIBUTE_CHARS + 1) <= LIMIT_ATTRIBUTE_CHARS;
}

bool attribute_name_is_valid(const char *name)
{
    return has_length(name) && !name[strspn(name, NAME_CHARS)];
}

bool attribute_value_is_valid(const char *value)
{
    return has_length(value) && !value[strspn(value, NAME_CHARS "@: ")] && *value != ' ' &&
           value[strlen(value) - 1] != ' ';
}

bool attribute_is_built_in(const char *name)
{
    return strncmp(name, "ecs.", 4) == 0 || strncmp(name, "cais.", 5) == 0;
}
