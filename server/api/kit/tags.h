/*
 * Finding a resource and changing its tags, in apply. resource.h defines the rows.
 */
#pragma once

#include "server/api/kit/fields.h"
#include "server/api/state/apply_internal.h"

struct api_resource;

/* resource_find() for apply. Return an enum apply_outcome. */
int apply_find(struct apply *a, const struct api_resource *resource, const char *id, void *out);

/* Apply a request that adds `tags` to a resource or removes its `tag_keys`. */
int apply_tags(struct apply *a, const struct api_resource *resource,
               const ProtobufCMessage *request);
/* Like apply_tags(), for a record that the caller has found and will write. */
int tags_change(struct apply *a, const struct api_resource *resource, ProtobufCMessage *record,
                const ProtobufCMessage *request);

/* Add copies of the tags, replacing any with the same key. Refuse if the resource would have too
 * many. */
int tags_put(struct apply *a, const struct tag_list *list, Secrets__Tag *const *added,
             size_t added_count);
/* Like tags_put(), for an API whose "too many tags" error has its own name, `error`. */
int tags_put_or(struct apply *a, const char *error, const struct tag_list *list,
                Secrets__Tag *const *added, size_t added_count);

/* Remove the tag with this key, if there is one. */
void tags_drop(const struct tag_list *list, const char *key);
