/*
 * Finds a taggable resource by its ARN: its record, and the tags within it.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "server/model/arn/arn_resource.h"
#include "storage/env/env.h"

struct tagged {
    enum arn_kind kind;
    uint64_t seq;             /* Only for a cluster, service, task or worker. */
    ProtobufCMessage *record; /* For a task set, its state.ServiceRevision. */
    ProtobufCMessage *holder; /* The part of the record that has the tags. */
    Ecs__Tag ***tags;         /* Points into it, as does tag_count. */
    size_t *tag_count;
};

/* Return TABLE_ABSENT if the resource does not exist, or was deleted and only its record is still
 * retained. */
int tagged_find(struct txn *txn, const struct arn_resource *resource, struct tagged *out);
void tagged_fini(struct tagged *tagged);

static inline void tagged_fini_scoped(struct tagged *tagged)
{
    tagged_fini(tagged);
}
