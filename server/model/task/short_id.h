/*
 * Abbreviated task IDs, for people. An ID starts with its creation time, so tasks that start
 * together differ only towards the end. The console abbreviates in the same way.
 */
#pragma once

#include "server/base/text.h"

enum { SHORT_ID_CHARS = 8 };

/* Return the end of an ID or ARN. The result points into `id`. */
static inline const char *id_suffix(const char *id, size_t chars)
{
    size_t len = strlen(id);

    return len > chars ? id + len - chars : id;
}

static inline const char *short_id(const char *id)
{
    return id_suffix(id, SHORT_ID_CHARS);
}

/* Return whether `typed` is a prefix of `id`, or a suffix at least as long as its short form. */
static inline bool short_id_matches(const char *id, const char *typed)
{
    return text_starts_with(id, typed) ||
           (strlen(typed) >= SHORT_ID_CHARS && text_ends_with(id, typed));
}
