#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/api.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/base/endian.h"
#include "server/model/arn/arn.h"
#include "server/model/task/attributes.h"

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

/* A position is a worker's seq and a name, truncated because agents may report longer ones. */
enum { TOKEN_NAME_CHARS = PAGE_POSITION_MAX - 8 };

struct attributes {
    struct render *render;
    const State__Cluster *cluster;
    struct page page;
};

static bool matches_request(const struct attributes *list, const struct query_attribute *attribute)
{
    const Ecs__ListAttributesRequest *request = list->render->request;

    if (request->attribute_name && strcmp(request->attribute_name, attribute->name) != 0)
        return false;
    return !request->attribute_value ||
           (attribute->value && strcmp(request->attribute_value, attribute->value) == 0);
}

static void list_one(struct attributes *list, const State__Worker *worker,
                     const struct query_attribute *attribute)
{
    Ecs__ListAttributesResponse *response = list->render->response;
    struct key position = key_number(worker->seq);

    if (worker->seq == page_after_number(&list->page) &&
        strncmp(attribute->name, page_after_text(&list->page) + 8, TOKEN_NAME_CHARS) <= 0)
        return;
    key_add(&position, attribute->name, strnlen(attribute->name, TOKEN_NAME_CHARS));
    if (matches_request(list, attribute) && page_accept(&list->page, position))
        ADD(response, attributes,
            attribute_new(
                attribute->name, attribute->value,
                arn_container_instance(list->render->settings, list->cluster->name, worker->id)));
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
    for (size_t i = 0; i < count && !list->page.more; i++)
        list_one(list, worker, &all[i]);
    free(all);
    return list->page.more ? WALK_STOP : WALK_CONTINUE;
}

static int list_attributes(struct attributes *list)
{
    const Ecs__ListAttributesRequest *request = list->render->request;
    Ecs__ListAttributesResponse *response = list->render->response;
    scope(text_free) char *listing = mem_format("ListAttributes/%" PRIu64, list->cluster->seq);
    const struct page_format format = {.listing = listing, .min_len = 8};
    int r = page_open(&list->page, list->render, &format, request->next_token,
                      PAGE_SIZE_OR(request, LIMIT_PAGE));
    uint64_t first = page_after_number(&list->page);

    if (r == 0)
        r = table_workers(list->render->txn, list->cluster->seq, first > 0 ? first - 1 : 0,
                          list_worker, list);
    return r != 0 ? render_up(r) : page_end(&list->page, &response->next_token);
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
