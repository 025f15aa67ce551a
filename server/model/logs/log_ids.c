#include "server/model/logs/log_ids.h"

#include "server/base/fnv.h"
#include "server/base/mem.h"

uint64_t log_id_source(const char *task_id, const char *container, bool errors)
{
    scope(text_free) char *name = mem_format("%s/%s/%d", task_id, container, errors);
    uint64_t hash = text_hash(name);

    hash = (hash ^ hash >> 32) * 0x9e3779b97f4a7c15u;
    return hash ^ hash >> 29;
}
