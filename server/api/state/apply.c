#include "server/api/state/apply.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/limits/consensus.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/ecs/references.h"
#include "server/api/ecs/task/apply.h"
#include "server/api/elbv2/task_targets.h"
#include "server/api/operation.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/tables_write.h"
#include "server/api/volumes/apply_job.h"
#include "server/base/mem.h"

/* ---- command results */

void apply_problem(struct apply *a, Command__ErrorCode code, const char *format, ...)
{
    va_list args;
    char text[512]; /* Only names are quoted from a request. Longer messages are truncated. */

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    problem_free(a->result->problem);
    a->result->problem = problem_new(code, "%s", text);
}

static void changes_add(struct changes *changes, struct change change)
{
    mem_reserve(changes->items, changes->count, changes->cap);
    changes->items[changes->count++] = change;
}

void changes_fini(struct changes *changes)
{
    free(changes->items);
    *changes = (struct changes){0};
}

void apply_changed(struct apply *a, enum change_kind kind, uint64_t seq)
{
    changes_add(&a->changes, (struct change){.kind = kind, .seq = seq});
}

void apply_add_change(struct apply *a, struct change change)
{
    changes_add(&a->changes, change);
}

static int compare_subjects(const struct change *a, const struct change *b)
{
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    if (a->seq != b->seq)
        return a->seq < b->seq ? -1 : 1;
    return a->worker_seq < b->worker_seq ? -1 : a->worker_seq > b->worker_seq;
}

static int compare_changes(const void *left, const void *right)
{
    const struct change *a = left, *b = right;
    int order = compare_subjects(a, b);

    if (order != 0)
        return order;
    return a->task.version < b->task.version ? -1 : a->task.version > b->task.version;
}

/* Append each change once, with its final content, in an order that depends only on its
 * subject. */
static void merge_changes(struct changes *from, struct changes *to)
{
    if (from->count > 1)
        qsort(from->items, from->count, sizeof *from->items, compare_changes);
    for (size_t i = 0; i < from->count; i++) {
        const struct change *next = i + 1 < from->count ? &from->items[i + 1] : NULL;

        if (!next || compare_subjects(next, &from->items[i]) != 0)
            changes_add(to, from->items[i]);
    }
}

void apply_answer(struct apply *a, const ProtobufCMessage *response)
{
    ProtobufCBinaryData *out = &a->result->answer;

    out->len = protobuf_c_message_get_packed_size(response);
    out->data = mem_zeroed(1, out->len ? out->len : 1);
    protobuf_c_message_pack(response, out->data);
}

const char *apply_text(struct apply *a, const char *format, ...)
{
    va_list args;
    char text[512]; /* Longer strings are truncated. */
    size_t size;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    size = strlen(text) + 1;
    return memcpy(a->memory.alloc(a->memory.allocator_data, size), text, size);
}

void apply_result_name(struct apply *a, const char *name)
{
    text_set(&a->result->name, name);
}

int apply_settings(struct apply *a, const State__Settings **out)
{
    static const State__Settings none = STATE__SETTINGS__INIT;
    int r = a->settings ? 0 : table_settings(a->txn, &a->settings);

    if (r < 0)
        return err_up(r);
    *out = a->settings ? a->settings : &none;
    return 0;
}

bool apply_is_before(struct apply *a, enum level_change change)
{
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        a->level_error = err_up(r);
    return r == 0 && settings_are_before(settings, change);
}

int apply_next_seq(struct apply *a, int counter, uint64_t *out)
{
    int r = a->last[counter] ? 0 : table_counter(a->txn, (enum counter)counter, &a->last[counter]);

    if (r < 0)
        return err_up(r);
    *out = ++a->last[counter];
    return 0;
}

/* The UUID (version 8, custom) is the same on every manager, because apply cannot use
 * randomness. */
char *apply_uuid(const struct apply *a, uint64_t owner, uint64_t number)
{
    uint64_t high = (a->index + 1) * UINT64_C(0x9e3779b97f4a7c15) ^ owner;
    uint64_t low = (number + 1) * UINT64_C(0xbf58476d1ce4e5b9) ^ (high >> 31);

    high = high * UINT64_C(0x94d049bb133111eb) ^ (low >> 29);
    low = low * UINT64_C(0x9e3779b97f4a7c15) ^ (high >> 32);
    return mem_format("%08x-%04x-8%03x-%04x-%012llx", (unsigned)(high >> 32),
                      (unsigned)(high >> 16 & 0xffff), (unsigned)(high & 0xfff),
                      (unsigned)(0x8000 | (low >> 48 & 0x3fff)),
                      (unsigned long long)(low & UINT64_C(0xffffffffffff)));
}

static int write_counters(struct apply *a)
{
    int r = 0;

    for (int i = 0; i < COUNTER_COUNT && r == 0; i++)
        if (a->last[i])
            r = table_put_counter(a->txn, (enum counter)i, a->last[i]);
    return err_up(r);
}

/* ---- one command */

/* Each body is a pointer to a message of its own type. */
static int apply_body(struct apply *a, const Command__Command *command)
{
    const struct command_row *row = command_row_of(command->body_case);
    const ProtobufCFieldDescriptor *field;

    if (row) {
        field = protobuf_c_message_descriptor_get_field(command->base.descriptor,
                                                        (unsigned)command->body_case);
        return out_up(row->apply(a, message_member(command, void *, field->offset)));
    }
    if (command->base.n_unknown_fields > 0)
        return err_new(-ENOPKG);
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The command has an unknown type.");
}

size_t command_max_bytes(const Command__Command *command)
{
    return command && command->body_case == COMMAND__COMMAND__BODY_CHANGE_QUEUE
               ? LIMIT_SEND_BYTES
               : LIMIT_COMMAND_BYTES;
}

static int apply_bytes(struct apply *a, struct bytes bytes)
{
    Command__Command *command = bytes.len > LIMIT_SEND_BYTES
                                    ? NULL
                                    : command__command__unpack(&a->memory, bytes.len, bytes.base);
    int r;

    if (bytes.len > command_max_bytes(command))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The command is too large.");
    if (!command)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The command cannot be parsed.");
    a->now_ms = command->time_ms;
    r = apply_body(a, command);
    if (r == 0)
        r = task_batch_flush(a);
    if (r == 0)
        r = task_targets_add_events(a);
    if (r == 0)
        r = record_cache_write(a);
    if (r == 0)
        r = jobs_follow_tasks(a);
    if (r == 0)
        r = references_follow_services(a);
    if (r == 0)
        r = map_flush(a);
    if (r == 0)
        r = write_counters(a);
    if (r == 0)
        r = state_changes_write(a);
    return out_up(a->level_error ?: r);
}

int apply(struct txn *txn, uint64_t index, struct bytes command, struct changes *changes,
          Command__CommandResult **out)
{
    struct apply a = {.txn = txn, .index = index, .result = mem_new(Command__CommandResult)};
    int r;

    a.memory = arena_allocator(&a.arena);
    command__command_result__init(a.result);
    r = apply_bytes(&a, command);
    if (r == 0)
        merge_changes(&a.changes, changes);
    if (r >= 0 && out)
        *out = steal(a.result);
    command__command_result__free_unpacked(a.result, NULL);
    state__settings__free_unpacked(a.settings, NULL);
    changes_fini(&a.changes);
    buffer_fini(&a.pending_events);
    state_changes_fini(&a);
    task_batch_free(a.task_batch);
    record_cache_fini(&a.loaded);
    arena_fini(&a.arena);
    return r < 0 ? err_up(r) : 0;
}
