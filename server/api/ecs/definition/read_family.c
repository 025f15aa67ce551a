/* ECS ListTaskDefinitionFamilies. */
#include <string.h>

#include "proto/limits/api.h"
#include "proto/limits/names.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/base/err.h"
#include "server/base/text.h"

static const struct page_format by_family = {.max_len = LIMIT_NAME_CHARS,
                                             .visits_max = ECS_PAGE_VISITS};

struct families {
    struct txn *txn;
    Ecs__ListTaskDefinitionFamiliesResponse *response;
    Ecs__TaskDefinitionFamilyStatus__Value status;
    struct page page;
};

static bool matches_status(const struct families *list, bool active)
{
    return list->status == ECS__TASK_DEFINITION_FAMILY_STATUS__VALUE__ALL ||
           active == (list->status == ECS__TASK_DEFINITION_FAMILY_STATUS__VALUE__ACTIVE);
}

/* A family whose revisions have all been removed is omitted. */
static int add_family(struct families *list, const char *family, bool active)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(list->txn, &task_definition_table, key_under(family));
    State__TaskDefinition *definition;

    if (active || scan_next(&scan, &definition))
        ADD(list->response, families, mem_string(family));
    return err_up(scan.error);
}

static int list_family(void *context, const char *family, bool active)
{
    struct families *list = context;

    if (!page_visit(&list->page, key_text(family), list->response->n_families))
        return WALK_STOP;
    return matches_status(list, active) ? err_up(add_family(list, family, active)) : WALK_CONTINUE;
}

int render_list_task_definition_families(struct render *render)
{
    const Ecs__ListTaskDefinitionFamiliesRequest *request = render->request;
    const char *prefix = request->family_prefix ? request->family_prefix : "";
    struct families list = {
        .txn = render->txn,
        .response = render->response,
        .status =
            request->has_status ? request->status : ECS__TASK_DEFINITION_FAMILY_STATUS__VALUE__ALL,
    };
    int r = page_open(&list.page, render, &by_family, request->next_token,
                      PAGE_SIZE_OR(request, LIMIT_PAGE));
    const char *after = page_after_text(&list.page);

    if (r == 0 && request->next_token && !text_starts_with(after, prefix))
        r = page_refuse(render); /* It was issued for a different prefix. */
    if (r == 0)
        r = table_families(render->txn, prefix, after, list_family, &list);
    return r != 0 ? render_up(r) : page_end(&list.page, &list.response->next_token);
}
