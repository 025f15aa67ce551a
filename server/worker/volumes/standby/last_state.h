/*
 * The last state of a copy that is replaced, removed or no longer used. It is named by the time of
 * its data, however much later it is taken, and has the same name in all volumes of a group.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Keep the volume's data, which is at `live_path` and has no writer, for a week: in a new state,
 * unless the newest one has it. */
char *last_state_keep(const char *dir, const char *name, const char *live_path);

/* Return whether no task uses the volume, and its group was written after its last round. */
bool last_state_is_due(const char *dir, const char *name);

/* Call on a target before it prunes states. If it has a copy of the volume too, keep that copy's
 * newest state for a week, and return when that was first done. Otherwise return 0. */
uint64_t last_state_note_superseded(const char *dir, const char *name);

/* Call before a round of these volumes. If another has left their group, as when they are removed
 * one by one, those that no task uses get the same last state as that one. */
void last_state_follow_group(const char *dir, char *const *names, size_t count);
