/*
 * Resources that requests name by an id, a name or an ARN. A row defines how to find a resource and
 * which error to return if it is missing. Lookups and tag operations are derived from it.
 */
#pragma once

#include "server/api/kit/table.h"
#include "server/api/render.h"

struct api_resource {
    const struct record_table *table;
    /* Get the record that `id` names, like table_get(). `id` is never NULL. */
    int (*find)(struct txn *txn, const char *id, void *out);
    Command__ErrorCode not_found;
    const char *not_found_text; /* "{id}" is replaced by the requested id. */
    const char *tag_id;         /* The field that names the resource in tag operations. */
    const char *too_many_tags;  /* The name of the "too many tags" error, if the API has one. */
};

/* Get the resource, which the caller frees. If it does not exist, set *out_problem and return
 * TABLE_ABSENT. `id` may be NULL. */
int resource_find(struct txn *txn, const struct api_resource *resource, const char *id, void *out,
                  Command__Problem **out_problem);

/* resource_find() for renderers. Return an enum render_outcome. */
int render_find(struct render *render, const struct api_resource *resource, const char *id,
                void *out);

/* Render an operation that lists the tags of its row's .resource. */
int render_resource_tags(struct render *render);
