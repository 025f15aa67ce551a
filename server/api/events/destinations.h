/*
 * Constants shared by the responses about connections and API destinations, and lookups by ARN.
 */
#pragma once

#include "server/api/events/tables.h"

#define CONNECTION_ABSENT  "Connection %.64s does not exist."
#define DESTINATION_ABSENT "An api-destination %.64s does not exist."
#define CONNECTION_STATE   "AUTHORIZED" /* BASIC and API_KEY need no authorization server. */

/* Find a record by its ARN, which may be NULL. Also return TABLE_ABSENT if the name now belongs to
 * a different record. */
int table_connection_by_arn(struct txn *txn, const char *arn, State__EventConnection **out);
int table_api_destination_by_arn(struct txn *txn, const char *arn, State__ApiDestination **out);
