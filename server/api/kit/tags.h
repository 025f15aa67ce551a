/*
 * Finding a resource and changing its tags, in apply. resource.h defines the rows.
 */
#pragma once

#include "server/api/kit/fields.h"
#include "server/api/kit/tag_list.h"
#include "server/api/state/apply_internal.h"

struct api_resource;

/* resource_find() for apply. Return an enum apply_outcome. */
int apply_find(struct apply *a, const struct api_resource *resource, const char *id, void *out);

/* Apply a request that adds `tags` to a resource or removes its `tag_keys`. */
int apply_tags(struct apply *a, const struct api_resource *resource,
               const ProtobufCMessage *request);
/* Like apply_tags(), for a record that the caller has found or created, and will write. `error`
 * names the "too many tags" error, if the API has one. */
int tags_change(struct apply *a, const char *error, void *record, const void *request);

/* ---- the parts of tags_change(), for APIs with rules of their own */

/* Remove the request's keys from the record, then add copies of the request's tags. Return false
 * if that takes the record over LIMIT_TAGS. */
bool tags_edit(void *record, const void *request, enum tag_mode mode);
/* Refuse because of too many tags. `error` may be NULL. */
int tags_refuse(struct apply *a, const char *error);
/* Remove the tag with this key, if there is one. */
void tags_drop(void *record, const char *key);
