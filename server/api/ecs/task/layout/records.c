#include "server/api/ecs/task/layout/records.h"

#include <errno.h>

#include "proto/codec/arena.h"
#include "proto/codec/unpacking.h"
#include "server/api/ecs/tables.h"
#include "server/api/state/tables_write.h"
#include "server/base/err.h"
#include "server/base/hex.h"
#include "storage/short_number.h"

const struct record_table ecs_task_table = {.id = TABLE_TASK, &state__task__descriptor};
const struct record_table task_group_table = {.id = TABLE_TASK_GROUP, &state__task__descriptor};

enum { TASKS_PER_ARENA = 256 }; /* Bounds the memory of a walk. */

enum { REFERENCE_MARK = 0 }; /* No packed message starts with this byte. */

struct reference {
    uint64_t group_seq, worker_seq;
    uint8_t id[KEY_ID_BYTES];
};

static bool format_reference(const State__Task *task, uint64_t group_seq, struct key *out)
{
    struct key id;

    if (!key_id(&id, task->id))
        return false;
    out->len = 0;
    key_add_byte(out, REFERENCE_MARK);
    short_number_add(out, group_seq);
    short_number_add(out, task->worker_seq);
    key_add(out, id.at, id.len);
    return true;
}

static bool parse_reference(struct bytes value, struct reference *out)
{
    const uint8_t *first = value.base;

    if (value.len == 0 || *first != REFERENCE_MARK)
        return false;
    value = (struct bytes){first + 1, value.len - 1};
    if (!short_number_take(&value, &out->group_seq) ||
        !short_number_take(&value, &out->worker_seq) || value.len != sizeof out->id)
        return false;
    memcpy(out->id, value.base, sizeof out->id);
    return true;
}

/* ---- reading */

static int peek(struct txn *txn, uint64_t seq, struct bytes *out)
{
    struct key key;
    int r;

    key_seq(&key, seq);
    r = txn_peek(txn, TABLE_TASK, key_bytes(&key), out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

static int read_group(struct txn *txn, ProtobufCAllocator *memory, uint64_t seq, State__Task **out)
{
    struct key key;
    int r;

    key_seq(&key, seq);
    r = record_get_in(memory, txn, TABLE_TASK_GROUP, &key, &state__task__descriptor, out);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

static int copy_group(struct txn *txn, struct task_reader *reader, uint64_t seq, State__Task **out)
{
    State__Task **group = &reader->groups[seq % TASK_READER_GROUPS];
    int r = *group && (*group)->seq == seq ? 0 : read_group(txn, reader->memory, seq, group);

    if (r < 0)
        return err_up(r);
    (*group)->seq = seq;
    *out = reader->memory->alloc(reader->memory->allocator_data, sizeof **out);
    **out = **group;
    return 0;
}

int task_record_read(struct txn *txn, struct task_reader *reader, uint64_t seq, State__Task **out)
{
    ProtobufCAllocator *memory = reader ? reader->memory : &unpacking;
    struct reference reference;
    struct bytes value;
    int r = peek(txn, seq, &value);

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    if (!parse_reference(value, &reference)) {
        *out = state__task__unpack(memory, value.len, value.base);
        return *out ? 0 : err_new(-EUCLEAN);
    }
    r = reader ? copy_group(txn, reader, reference.group_seq, out)
               : read_group(txn, memory, reference.group_seq, out);
    if (r < 0)
        return err_up(r);
    (*out)->seq = seq;
    (*out)->worker_seq = reference.worker_seq;
    (*out)->id = hex_put(reference.id, KEY_ID_BYTES,
                         memory->alloc(memory->allocator_data, 2 * KEY_ID_BYTES + 1));
    return 0;
}

int table_task(struct txn *txn, uint64_t task_seq, State__Task **out)
{
    return task_record_read(txn, NULL, task_seq, out);
}

struct walk {
    struct arena arena;
    struct task_reader reader;
    size_t count;
    task_visitor *each;
    void *context;
};

static int visit(void *context, struct txn *txn, uint64_t seq)
{
    struct walk *walk = context;
    State__TaskStatus *status = NULL;
    State__Task *task = NULL;
    int r;

    if (++walk->count % TASKS_PER_ARENA == 0) {
        arena_fini(&walk->arena);
        memset(walk->reader.groups, 0, sizeof walk->reader.groups);
    }
    r = task_record_read(txn, &walk->reader, seq, &task);
    if (r == 0)
        r = table_task_status_in(walk->reader.memory, txn, seq, &status);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return walk->each(walk->context, txn, task, status);
}

int task_records_walk(struct txn *txn, task_visitor *each, void *context)
{
    struct walk walk = {.each = each, .context = context};
    ProtobufCAllocator memory = arena_allocator(&walk.arena);
    int r;

    walk.reader.memory = &memory;
    r = table_all_tasks(txn, 0, visit, &walk);
    arena_fini(&walk.arena);
    return err_up(r);
}

int task_record_group(struct txn *txn, uint64_t seq, uint64_t *out)
{
    struct reference reference;
    struct bytes value;
    int r = peek(txn, seq, &value);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out = parse_reference(value, &reference) ? reference.group_seq : 0;
    return 0;
}

int task_record_worker(struct txn *txn, uint64_t seq, uint64_t *out)
{
    scope(task_record_free) State__Task *task = NULL;
    struct reference reference;
    struct bytes value;
    int r = peek(txn, seq, &value);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (parse_reference(value, &reference)) {
        *out = reference.worker_seq;
        return 0;
    }
    task = state__task__unpack(&unpacking, value.len, value.base);
    if (!task)
        return err_new(-EUCLEAN);
    *out = task->worker_seq;
    return 0;
}

/* ---- writing */

void task_writer_fini(struct task_writer *writer)
{
    buffer_fini(&writer->packed);
    for (size_t i = 0; i < TASK_WRITER_GROUPS; i++)
        buffer_fini(&writer->groups[i].packed);
}

/* Return the group of a recent task of the same kind. Without one, remember this task. */
static struct recent_group *find_group(struct task_writer *writer, const State__Task *task)
{
    State__Task shared = *task;
    struct recent_group *oldest;

    shared.seq = shared.worker_seq = 0;
    shared.id = "";
    buffer_clear(&writer->packed);
    state__task__pack(&shared,
                      buffer_extend(&writer->packed, state__task__get_packed_size(&shared)));
    for (size_t i = 0; i < TASK_WRITER_GROUPS; i++)
        if (buffer_equals(&writer->groups[i].packed, &writer->packed))
            return &writer->groups[i];
    oldest = &writer->groups[writer->added_count++ % TASK_WRITER_GROUPS];
    buffer_fini(&oldest->packed);
    *oldest = (struct recent_group){.packed = writer->packed};
    writer->packed = (struct buffer){0};
    return NULL;
}

static int put_whole(struct txn *txn, const State__Task *task)
{
    struct key key;

    key_seq(&key, task->seq);
    return err_up(record_put(txn, TABLE_TASK, &key, &task->base));
}

static int put_reference(struct txn *txn, struct task_writer *writer, struct recent_group *group,
                         const State__Task *task)
{
    struct key key, reference;
    int r = 0;

    key_seq(&key, task->seq);
    if (group->seq == 0) {
        group->seq = task->seq;
        r = txn_put(txn, TABLE_TASK_GROUP, key_bytes(&key), buffer_bytes(&group->packed));
    }
    if (!format_reference(task, group->seq, &reference))
        return err_new(-EUCLEAN);
    if (r == 0)
        r = txn_put(txn, TABLE_TASK, key_bytes(&key), key_bytes(&reference));
    if (r == 0)
        r = task_list_add(txn, &writer->lists, (struct task_list){TASKS_OF_GROUP, group->seq},
                          task->seq);
    return err_up(r);
}

int task_record_write(struct txn *txn, struct task_writer *writer, const State__Task *task,
                      const State__TaskStatus *status)
{
    struct recent_group *group = writer->lists.is_compact ? find_group(writer, task) : NULL;
    struct task_list lists[TASK_LISTS_MAX];
    size_t count = task_lists_of(task, status, lists);
    int r = group ? put_reference(txn, writer, group, task) : put_whole(txn, task);

    for (size_t i = 0; i < count && r == 0; i++)
        r = task_list_add(txn, &writer->lists, lists[i], task->seq);
    return err_up(r);
}

static int leave_group(struct txn *txn, uint64_t seq)
{
    struct task_list group = {.kind = TASKS_OF_GROUP};
    uint64_t other_seq = 0;
    struct key key;
    int r = task_record_group(txn, seq, &group.owner_seq);

    if (r < 0 || group.owner_seq == 0)
        return err_up(r);
    r = task_list_remove(txn, group, seq);
    if (r == 0)
        r = task_list_first(txn, group, &other_seq);
    if (r < 0 || other_seq != 0)
        return err_up(r);
    key_seq(&key, group.owner_seq);
    return err_up(record_drop(txn, TABLE_TASK_GROUP, &key));
}

int table_put_task(struct txn *txn, const State__Task *task)
{
    int r = leave_group(txn, task->seq);

    return err_up(r < 0 ? r : put_whole(txn, task));
}

int task_record_remove(struct txn *txn, uint64_t seq)
{
    struct key key;
    int r = leave_group(txn, seq);

    key_seq(&key, seq);
    return err_up(r < 0 ? r : record_drop(txn, TABLE_TASK, &key));
}
