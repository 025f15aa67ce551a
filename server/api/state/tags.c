#include "server/api/state/tags.h"

#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"

void tags_drop(const struct tag_list *list, const char *key)
{
    Secrets__Tag **tags = *list->tags;
    size_t kept = 0;

    for (size_t i = 0; i < *list->count; i++) {
        if (strcmp(tags[i]->key, key) == 0)
            secrets__tag__free_unpacked(tags[i], NULL);
        else
            tags[kept++] = tags[i];
    }
    *list->count = kept;
}

int tags_put(struct apply *a, const struct tag_list *list, Secrets__Tag *const *more,
             size_t more_count)
{
    for (size_t i = 0; i < more_count; i++) {
        if (!more[i]->key)
            continue;
        tags_drop(list, more[i]->key);
        *list->tags = mem_resize(*list->tags, *list->count + 1, sizeof **list->tags);
        (*list->tags)[(*list->count)++] = (Secrets__Tag *)message_copy(&more[i]->base);
    }
    return *list->count <= LIMIT_TAGS
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                              "Tags can have at most %u items", LIMIT_TAGS);
}

int tags_put_or(struct apply *a, const char *error, const struct tag_list *list,
                Secrets__Tag *const *more, size_t more_count)
{
    int r = tags_put(a, list, more, more_count);

    if (r > 0)
        text_set(&a->result->problem->name, error);
    return out_up(r);
}
