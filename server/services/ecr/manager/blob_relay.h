/*
 * Serves blobs. This manager may lack one, because it is new or its disk is full. Each part is then
 * read from another manager while the response is sent, and none is stored.
 */
#pragma once

#include "proto/operator_images.pb-c.h"
#include "server/manager/http/http_internal.h"
#include "server/services/ecr/manager/blob_store.h"

/* Return a response with this manager's own copy, or NULL if it has none that it can read. */
struct MHD_Response *blob_response(const struct blob_store *store, const char *name);

/* It starts zeroed but for the name, and lives as long as its exchange. */
struct blob_relay {
    struct blob_name name;
    struct http_exchange *exchange;
    Operator__BlobPart *part; /* The last one that has arrived, or NULL. */
    uint64_t offset;          /* Of `part`, or of the one that has been requested. */
    uint64_t source;          /* The id of the manager that is asked, or 0 for all. */
};

/* Request the first part, which suspends the connection. Return false when shutting down. */
bool blob_relay_start(struct blob_relay *relay, struct http_exchange *exchange);

/* Once the exchange has resumed: return the response, or NULL if no manager has the blob. */
struct MHD_Response *blob_relay_response(struct blob_relay *relay);

void blob_relay_fini(struct blob_relay *relay);
