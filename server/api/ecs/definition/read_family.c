/* ECS ListTaskDefinitionFamilies. */
#include <string.h>

#include "proto/base/err.h"
#include "proto/limits/api.h"
#include "proto/limits/names.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/tables.h"
#include "server/api/page.h"
#include "server/api/render.h"

#define LISTING "ListTaskDefinitionFamilies"

enum { SCANNED_MAX = 10000 };

struct families {
    struct txn *txn;
    Ecs__ListTaskDefinitionFamiliesResponse *response;
    Ecs__TaskDefinitionFamilyStatus__Value status;
    size_t max;
    size_t scanned_count;
    char last[LIMIT_NAME_CHARS + 1]; /* The last family scanned; initially the token's. */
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

    if (list->response->n_families == list->max || list->scanned_count == SCANNED_MAX) {
        list->response->next_token =
            page_token(LISTING, (struct bytes){list->last, strlen(list->last)});
        return WALK_STOP;
    }
    list->scanned_count++;
    memcpy(list->last, family, strlen(family) + 1);
    return matches_status(list, active) ? err_up(add_family(list, family, active)) : WALK_CONTINUE;
}

/* Refuses a token that was issued for a different prefix. */
static int begin_after(struct families *list, const char *token, const char *prefix)
{
    uint8_t position[PAGE_POSITION_MAX];
    size_t len;

    if (!token)
        return 0;
    if (page_position(LISTING, token, position, &len) != 0 || len > LIMIT_NAME_CHARS)
        return PAGE_BAD_TOKEN;
    memcpy(list->last, position, len);
    return strncmp(list->last, prefix, strlen(prefix)) == 0 ? 0 : PAGE_BAD_TOKEN;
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
        .max = request->has_max_results ? (size_t)request->max_results : LIMIT_PAGE,
    };

    if (begin_after(&list, request->next_token, prefix) == PAGE_BAD_TOKEN)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid token.");
    return err_up(table_families(render->txn, prefix, list.last, list_family, &list));
}
