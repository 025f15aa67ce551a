/*
 * Tags of secrets and parameters, within apply only: a list that the record owns.
 */
#pragma once

#include "server/api/state/apply_internal.h"

struct tag_list {
    Secrets__Tag ***tags; /* In the record, as is their count. */
    size_t *count;
};

/* Add tags, each in the place of one with its key. Copies. Refuses more than a resource may have.
 */
int tags_put(struct apply *a, const struct tag_list *list, Secrets__Tag *const *more,
             size_t more_count);
/* The same for an API that has an error of its own for too many tags, of this name. */
int tags_put_or(struct apply *a, const char *error, const struct tag_list *list,
                Secrets__Tag *const *more, size_t more_count);

/* Remove the tag of this key, if there is one. */
void tags_drop(const struct tag_list *list, const char *key);
