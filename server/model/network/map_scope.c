#include "server/model/network/map_scope.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "server/base/sorted.h"
#include "server/model/task/task_network.h"

uint64_t map_key(const char *id)
{
    return text_hash(id);
}

/* ---- attachments */

const char *resolve_group_id(const char *id)
{
    return vpc_id_is_user_created(id) ? id : DEFAULT_GROUP_ID;
}

size_t attachment_key_count(const Network__Attachment *attachment)
{
    return 2 + (attachment->n_group_ids ? attachment->n_group_ids : 1);
}

uint64_t attachment_key(const Network__Attachment *attachment, size_t index)
{
    if (index < 2)
        return map_key(index == 0 ? attachment->vpc_id : attachment->subnet_id);
    return map_key(attachment->n_group_ids ? resolve_group_id(attachment->group_ids[index - 2])
                                           : DEFAULT_GROUP_ID);
}

/* The subnet determines the VPC. */
uint64_t attachment_digest(const Network__Attachment *attachment)
{
    const char flags[] = {attachment->public_address ? 'p' : '-', attachment->ipv6 ? '6' : '-', 0};
    uint64_t digest = fnv_text(map_key(flags), attachment->subnet_id);

    for (size_t i = 0; i < attachment->n_group_ids; i++)
        digest = fnv_text(digest, attachment->group_ids[i]);
    return digest;
}

/* ---- scopes */

Network__Scope *map_scope_new(void)
{
    return (Network__Scope *)message_new(&network__scope__descriptor);
}

void map_scope_free(Network__Scope *scope)
{
    message_free((ProtobufCMessage *)scope);
}

void map_scope_add(Network__Scope *scope, uint64_t key)
{
    size_t at = numbers_lower_bound(scope->keys, scope->n_keys, key);

    if (at < scope->n_keys && scope->keys[at] == key)
        return;
    scope->keys = mem_grow(scope->keys, scope->n_keys, sizeof key);
    memmove(scope->keys + at + 1, scope->keys + at, (scope->n_keys++ - at) * sizeof key);
    scope->keys[at] = key;
}

bool map_scope_is_valid(const Network__Scope *scope)
{
    return !scope || numbers_ascend(scope->keys, scope->n_keys);
}

bool map_scope_has(const Network__Scope *scope, uint64_t key)
{
    return !scope || numbers_contain(scope->keys, scope->n_keys, key);
}

bool map_scope_selects(const Network__Scope *scope, const Network__Attachment *attachment)
{
    for (size_t i = 0; i < attachment_key_count(attachment); i++)
        if (map_scope_has(scope, attachment_key(attachment, i)))
            return true;
    return false;
}

bool map_scope_covers(const Network__Scope *scope, const Network__Scope *other)
{
    for (size_t i = 0; i < other->n_keys; i++)
        if (!map_scope_has(scope, other->keys[i]))
            return false;
    return true;
}
