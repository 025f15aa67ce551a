#include "server/model/network/worker_groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/model/task/attributes.h"

static const char separators[] = ", :";

static bool add(struct worker_groups *groups, const char *word, size_t len)
{
    scope(text_free) char *id = mem_format("%.*s", (int)len, word);

    if (strcmp(id, DEFAULT_GROUP_ID) != 0 &&
        !(security_group_is_aws_id(id) && vpc_id_is_user_created(id)))
        return false;
    for (size_t i = 0; i < groups->count; i++)
        if (strcmp(groups->ids[i], id) == 0)
            return true;
    if (groups->count == LIMIT_SECURITY_GROUPS)
        return false;
    snprintf(groups->ids[groups->count++], sizeof *groups->ids, "%s", id);
    return true;
}

static int compare_ids(const void *one, const void *other)
{
    return strcmp(one, other);
}

bool worker_groups_parse(const char *text, struct worker_groups *out)
{
    struct worker_groups groups = {.count = 0};

    for (text += strspn(text, separators); *text; text += strspn(text, separators)) {
        size_t len = strcspn(text, separators);

        if (!add(&groups, text, len))
            return false;
        text += len;
    }
    if (groups.count == 0)
        return false;
    qsort(groups.ids, groups.count, sizeof *groups.ids, compare_ids);
    *out = groups;
    return true;
}

char *worker_groups_print(const struct worker_groups *groups)
{
    scope(buffer_fini) struct buffer text = {0};

    for (size_t i = 0; i < groups->count; i++)
        buffer_append_format(&text, "%s%s", i ? " " : "", groups->ids[i]);
    return mem_string(buffer_text(&text));
}

void worker_groups_of(const State__Worker *worker, struct worker_groups *out)
{
    const Ecs__Attribute *attribute = attribute_find(worker, WORKER_GROUPS_ATTRIBUTE);

    if (!attribute || !attribute->value || !worker_groups_parse(attribute->value, out))
        out->count = 0;
}
