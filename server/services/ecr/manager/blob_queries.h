/*
 * This manager's responses to the queries about its blobs (proto/operator_images.proto).
 */
#pragma once

#include "server/consensus/members/peer_query.h"

/* As component.handle_query. */
int blob_query_handle(const char *manager_dir, uint64_t self, const struct peer_query *query,
                      struct buffer *out);
