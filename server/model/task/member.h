/*
 * The names of a service's members: the tasks of a service with the tag cais:members=on
 * (docs/reference/members.md). They are unrelated to the members of the managers' Raft group.
 */
#pragma once

#include <stdint.h>

#include "proto/state.pb-c.h"

/* Return "SERVICE-NUMBER". The caller frees the result. */
char *member_name(const char *service, uint32_t number);

/* Return the name of the member that the task runs as, or "" if it is not a member, as
 * volume_stored_name() expects. The caller frees the result. */
char *task_member_name(const State__Task *task);
