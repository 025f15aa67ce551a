/*
 * Scopes, which select the tasks in a worker's part of the network map (network.proto). A NULL
 * scope selects all tasks.
 */
#pragma once

#include <stdbool.h>

#include "proto/network.pb-c.h"
#include "server/base/scope.h"

/* Return the key of a group, subnet or VPC. */
uint64_t map_key(const char *id);

/* Return the id of the group that `id` stands for in an attachment. */
const char *resolve_group_id(const char *id);

/* Enumerate the keys that select the tasks with this attachment. */
size_t attachment_key_count(const Network__Attachment *attachment);
uint64_t attachment_key(const Network__Attachment *attachment, size_t index);

/* Return a number that identifies the attachment. It is stored, so it must never change. */
uint64_t attachment_digest(const Network__Attachment *attachment);

/* The caller frees the result, which selects no task. */
Network__Scope *map_scope_new(void);
void map_scope_free(Network__Scope *scope);
SCOPED(Network__Scope *, map_scope_free);

/* Add a key, if it is missing, to a scope from map_scope_new(). */
void map_scope_add(Network__Scope *scope, uint64_t key);

bool map_scope_is_valid(const Network__Scope *scope);
bool map_scope_has(const Network__Scope *scope, uint64_t key);
bool map_scope_selects(const Network__Scope *scope, const Network__Attachment *attachment);

/* Return whether `scope` has all keys of `other`, which must not be NULL. */
bool map_scope_covers(const Network__Scope *scope, const Network__Scope *other);
