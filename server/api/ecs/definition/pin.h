/*
 * A call is authorized before it is applied, and a family without a revision means its newest
 * revision, which may change in between. So the revision is written into the request before the
 * final check. The definition that runs is then the one whose roles were checked.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "storage/env/env.h"

/* Return whether `text` names a task definition family without a revision. */
bool definition_is_unpinned(const char *text);

/* If so, and the family has an active revision, append the newest active revision to *text, which
 * is reallocated. */
int definition_pin_text(struct txn *txn, char **text);

/* Do that to the request's member that names a task definition, if it has one. */
int definition_pin(struct txn *txn, ProtobufCMessage *request);
