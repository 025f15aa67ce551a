/*
 * Shared by the files that implement apply: the running command and its result.
 *
 * A command reads and checks first, and only then writes. Records that many of its steps change
 * (counts, usage, services, deployments) are cached: read once, changed in memory, and written once
 * at the end, or discarded if the command is refused. So a refused command leaves no trace.
 */
#pragma once

#include <stdlib.h>

#include "proto/codec/arena.h"
#include "proto/codec/message.h"
#include "proto/command.pb-c.h"
#include "server/api/state/apply.h"
#include "server/api/state/state_changes.h"
#include "server/api/state/tables_write.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/scope.h"
#include "server/migrations/state/levels.h"

/* Early exits from a step that are not failures. out_up() passes them up to apply(). */
enum apply_outcome {
    APPLY_REFUSED = 1,  /* result->problem has the reason. */
    APPLY_ANSWERED = 2, /* The result is complete, and nothing changes. */
};

/* A command's budget for apply.fan_out_work, in units of about 25 ns. This and the costs that are
 * charged to it determine what apply does, so changing one needs a new level. */
enum { FAN_OUT_WORK = 1 << 18 };

/* The records that a command has cached (record_cache.h). */
struct record_cache {
    struct loaded **items; /* In order of first use, which is also the write order. */
    size_t count;
    size_t cap;
    size_t *slots; /* Open addressing. Each slot is 1 + an index into `items`, or 0 if free. */
    size_t slot_count;
};

struct apply {
    struct arena arena; /* Holds the unpacked command and read-only records. */
    ProtobufCAllocator memory;
    struct txn *txn;
    uint64_t index;
    uint64_t now_ms;
    Command__CommandResult *result;
    struct record_cache loaded;
    struct changes changes;    /* In the order of the command's steps, with duplicates. */
    State__Settings *settings; /* Loaded on first use. */
    int level_error;           /* -errno if apply_is_before() could not load them. */
    /* Last sequence number allocated from each counter; 0 if this command has allocated none. */
    uint64_t last[COUNTER_COUNT];
    struct buffer pending_events; /* Private to elbv2/task_targets.c. */
    struct buffer state_changes;  /* Entries for the state change log. */
    struct held_bus *bus;         /* See bus_write.h. NULL until the command uses it. */
    size_t deletion_work; /* Deletion work that this command has done so far (deletions.h). */
    size_t fan_out_work;  /* The same for messages and alarms (FAN_OUT_WORK). */
    size_t timer_steps;   /* The steps that AdvanceQueues has left (timers.h). */
    struct map_batch *map_batch;   /* See ec2/map/map_write.h. In the arena; NULL until used. */
    struct task_batch *task_batch; /* See ecs/task/apply.h. NULL until used. */
};

/* Pass an outcome or an error up to the caller. */
static inline int out_up_at(int r, const char *file, int line, const char *func)
{
    return r > 0 ? r : err_up_at(r, file, line, func);
}

#define out_up(r) out_up_at((r), __FILE__, __LINE__, __func__)

/* ---- command results (apply.c) */

/* Refuse the command with a problem. apply_refuse() evaluates to APPLY_REFUSED, so that `return
 * apply_refuse(...)` is one line and static analysis sees the return value. */
void apply_problem(struct apply *a, Command__ErrorCode code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
#define apply_refuse(a, ...) (apply_problem((a), __VA_ARGS__), APPLY_REFUSED)

void apply_changed(struct apply *a, enum change_kind kind, uint64_t seq);
/* Like apply_changed(), for a change with details. */
void apply_add_change(struct apply *a, struct change change);

/* Set the complete API response, for operations that need nothing added to it later. */
void apply_answer(struct apply *a, const ProtobufCMessage *response);

/* Format a string that lives until the command ends. */
const char *apply_text(struct apply *a, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Copies the name. */
void apply_result_name(struct apply *a, const char *name);

/* Get the settings, which hold the region and account for ARNs (empty before Bootstrap). *out is
 * valid until the command ends. */
int apply_settings(struct apply *a, const State__Settings **out);

/* Allocate the next sequence number from `counter`, which is an enum counter. */
int apply_next_seq(struct apply *a, int counter, uint64_t *out);

/* Generate an ID from this command and two numbers. The caller frees the result. */
char *apply_uuid(const struct apply *a, uint64_t owner, uint64_t number);

/* ---- the end of a command (state_changes_write.c, record_cache.c) */

/* Append the state changes that the command has recorded, and drop expired ones. Then write the
 * event bus, so this is the command's last step. */
int state_changes_write(struct apply *a);
void state_changes_fini(struct apply *a);

/* Write the cached records that have changed, and add them to the command's changes. */
int record_cache_write(struct apply *a);
void record_cache_fini(struct record_cache *set);

/* ---- strings (text.c) */

enum {
    TEXT_REASON_BYTES = 1024, /* Maximum length of a stop reason, as in ECS's StopTask. */
};

/* Replace a string field of a cached record or a result with a copy of `text`. NULL stores "". */
void text_set(char **field, const char *text);
/* Truncate a string in place to max_len bytes without splitting a UTF-8 sequence. Accepts NULL. */
void text_cut(char *text, size_t max_len);
bool digest_equal(ProtobufCBinaryData a, ProtobufCBinaryData b);

/* ---- users, roles and policies (iam/changes/apply.c) */

/* Increment COUNTER_IDENTITY after a user, role, policy or access key has changed. */
int identities_changed(struct apply *a);

/* ---- secrets (secretsmanager/apply.c) */

/* Remove at most `limit` deleted secrets that can no longer be restored. */
int secrets_expire(struct apply *a, size_t limit);
