#include "server/api/ecs/render_shared.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/api.h"
#include "server/model/arn/arn.h"

Ecs__Failure *render_failure(char *arn, const char *reason)
{
    Ecs__Failure *failure = mem_new(Ecs__Failure);

    ecs__failure__init(failure);
    failure->arn = arn;
    failure->reason = mem_string(reason);
    return failure;
}

int render_cluster(struct render *render, const char *name_or_arn, State__Cluster **out)
{
    char *name = NULL;
    int r;

    if (arn_parse_cluster(name_or_arn, &name) == ARN_MALFORMED)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid cluster: '%s'.", name_or_arn);
    r = table_cluster_by_name(render->txn, name, out);
    free(name);
    if (r == TABLE_ABSENT ||
        (r == 0 && !render->result && (*out)->status != STATE__CLUSTER_STATUS__CLUSTER_ACTIVE))
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND,
                             "Cluster not found.");
    return err_up(r);
}

int render_definition(struct render *render, const char *family, uint32_t revision,
                      const State__TaskDefinition **out)
{
    State__TaskDefinition *definition = (State__TaskDefinition *)render->cached;
    int r = 0;

    if (!definition || definition->revision != revision ||
        strcmp(definition->family, family) != 0) {
        message_free(render->cached);
        definition = NULL;
        r = table_task_definition(render->txn, family, revision, &definition);
        render->cached = (ProtobufCMessage *)definition;
    }
    *out = definition;
    return r < 0 ? err_up(r) : 0;
}

const char *render_attribute(const State__Worker *worker, const char *name)
{
    for (size_t i = 0; i < worker->n_attributes; i++) {
        const Ecs__Attribute *attribute = worker->attributes[i];

        if (attribute->name && strcmp(attribute->name, name) == 0)
            return attribute->value;
    }
    return NULL;
}

/* ---- listings */

int ecs_page_open(struct page *page, struct render *render, const char *action, uint64_t owner_seq,
                  const char *token, size_t size)
{
    scope(text_free) char *listing = mem_format("%s/%" PRIu64, action, owner_seq);
    const struct page_format format = {
        .listing = listing, PAGE_POSITION_LEN(8), .visits_max = ECS_PAGE_VISITS};

    return page_open(page, render, &format, token, size);
}
