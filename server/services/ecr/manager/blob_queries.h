/*
 * This manager's responses to the queries about its blobs (proto/operator_images.proto).
 */
#pragma once

#include "server/consensus/members/peer_query.h"
#include "server/encryption/file_keys.h"

/* As component.handle_query. */
int blob_query_handle(const char *manager_dir, const struct file_keys *keys, uint64_t self,
                      const struct peer_query *query, struct buffer *out);
