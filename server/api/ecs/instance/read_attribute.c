#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/base/endian.h"
#include "proto/limits/api.h"
#include "proto/task/attributes.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/page.h"
#include "server/api/render.h"

/* Takes ownership of `target`, an ARN. */
static Ecs__Attribute *attribute_new(const char *name, const char *value, char *target)
{
    Ecs__Attribute *attribute = mem_new(Ecs__Attribute);

    ecs__attribute__init(attribute);
    attribute->name = mem_string(name);
    attribute->value = mem_string(value);
    attribute->target_id = target;
    return attribute;
}

/* ---- ECS PutAttributes, DeleteAttributes: the result lists what apply changed */

static Ecs__Attribute *attribute_done(const Command__CommandResult *result, size_t i)
{
    const Ecs__Attribute *done = result->attributes[i];

    return attribute_new(done->name, done->value, mem_string(done->target_id));
}

int render_put_attributes(struct render *render)
{
    Ecs__PutAttributesResponse *response = render->response;

    for (size_t i = 0; i < render->result->n_attributes; i++)
        ADD(response, attributes, attribute_done(render->result, i));
    return 0;
}

int render_delete_attributes(struct render *render)
{
    Ecs__DeleteAttributesResponse *response = render->response;

    for (size_t i = 0; i < render->result->n_attributes; i++)
        ADD(response, attributes, attribute_done(render->result, i));
    return 0;
}

/* ---- ECS ListAttributes: by container instance, then by name. A page may end within an
 * instance. */

enum { TOKEN_NAME_CHARS = PAGE_POSITION_MAX - 8 };

/* The attribute after which a page starts or ends. */
struct position {
    uint64_t worker_seq;
    char name[TOKEN_NAME_CHARS + 1]; /* Truncated, because agents may report longer names. */
};

struct attributes {
    struct render *render;
    const State__Cluster *cluster;
    char listing[64];
    size_t max;
    struct position after;
    struct position last;
    bool more;
};

static int position_parse(const struct attributes *list, const char *token, struct position *out)
{
    uint8_t bytes[PAGE_POSITION_MAX];
    size_t len = 0;

    if (!token)
        return 0;
    if (page_position(list->listing, token, bytes, &len) != 0 || len < 8)
        return render_refuse(list->render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid token.");
    out->worker_seq = be64_get(bytes);
    memcpy(out->name, bytes + 8, len - 8);
    return 0;
}

static char *position_token(const struct attributes *list)
{
    uint8_t bytes[PAGE_POSITION_MAX];
    size_t len = strlen(list->last.name);

    be64_put(bytes, list->last.worker_seq);
    memcpy(bytes + 8, list->last.name, len);
    return page_token(list->listing, (struct bytes){bytes, 8 + len});
}

static bool matches_request(const struct attributes *list, const struct query_attribute *attribute)
{
    const Ecs__ListAttributesRequest *request = list->render->request;

    if (request->attribute_name && strcmp(request->attribute_name, attribute->name) != 0)
        return false;
    return !request->attribute_value ||
           (attribute->value && strcmp(request->attribute_value, attribute->value) == 0);
}

/* Add an attribute if it matches the request. Return false if the page is full. */
static bool list_one(struct attributes *list, const State__Worker *worker,
                     const struct query_attribute *attribute)
{
    Ecs__ListAttributesResponse *response = list->render->response;

    if (worker->seq == list->after.worker_seq &&
        strncmp(attribute->name, list->after.name, TOKEN_NAME_CHARS) <= 0)
        return true;
    if (!matches_request(list, attribute))
        return true;
    if (response->n_attributes == list->max)
        return false;
    ADD(response, attributes,
        attribute_new(
            attribute->name, attribute->value,
            arn_container_instance(list->render->settings, list->cluster->name, worker->id)));
    list->last.worker_seq = worker->seq;
    snprintf(list->last.name, sizeof list->last.name, "%s", attribute->name);
    return true;
}

static int list_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct attributes *list = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    struct query_attribute *all;
    size_t count;
    int r = table_worker(txn, seq, &worker);

    if (r < 0)
        return err_up(r);
    if (!worker || worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        return WALK_CONTINUE;
    all = attributes_of(worker, &count);
    for (size_t i = 0; i < count && !list->more; i++)
        list->more = !list_one(list, worker, &all[i]);
    free(all);
    return list->more ? WALK_STOP : WALK_CONTINUE;
}

static int list_attributes(struct attributes *list)
{
    const Ecs__ListAttributesRequest *request = list->render->request;
    Ecs__ListAttributesResponse *response = list->render->response;
    uint64_t before;
    int r;

    snprintf(list->listing, sizeof list->listing, "ListAttributes/%" PRIu64, list->cluster->seq);
    list->max = request->has_max_results ? (size_t)request->max_results : LIMIT_PAGE;
    r = position_parse(list, request->next_token, &list->after);
    if (r != 0)
        return r;
    before = list->after.worker_seq > 0 ? list->after.worker_seq - 1 : 0;
    r = table_workers(list->render->txn, list->cluster->seq, before, list_worker, list);
    if (list->more)
        response->next_token = position_token(list);
    return err_up(r);
}

int render_list_attributes(struct render *render)
{
    const Ecs__ListAttributesRequest *request = render->request;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = render_cluster(render, request->cluster, &cluster);
    struct attributes list = {.render = render, .cluster = cluster};

    if (r == 0)
        r = list_attributes(&list);
    return render_up(r);
}
