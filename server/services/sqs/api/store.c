#include "server/services/sqs/api/store.h"

#include "server/base/rng.h"

#define VISIBLE   STATE__QUEUE_MESSAGE__STATE__VISIBLE
#define IN_FLIGHT STATE__QUEUE_MESSAGE__STATE__IN_FLIGHT

/* ---- opening and writing */

/* Takes ownership of both records. */
static struct store store_of(struct apply *a, uint64_t seq, State__Queue *queue,
                             State__QueueCount *count)
{
    return (struct store){a, seq, queue, count, count->ready, count->bytes};
}

int store_by_name(struct apply *a, const char *name, struct store *out)
{
    scope(queue_record_free) State__Queue *queue = NULL;
    State__QueueCount *count;
    uint64_t seq;
    int r = table_get(a->txn, &queue_table, key_text(name), &queue);

    if (r != 0)
        return out_up(r);
    seq = queue->seq;
    r = table_get_or_new(a->txn, &queue_count_table, key_number(seq), &count);
    if (r < 0)
        return err_up(r);
    *out = store_of(a, seq, steal(queue), count);
    return 0;
}

int store_by_seq(struct apply *a, uint64_t queue_seq, struct store *out)
{
    scope(queue_count_record_free) State__QueueCount *count = NULL;
    State__Queue *queue = NULL;
    int r = table_get_or_new(a->txn, &queue_count_table, key_number(queue_seq), &count);

    if (r == 0)
        r = table_get(a->txn, &queue_table, key_text(count->name), &queue);
    if (r < 0)
        return err_up(r);
    *out = store_of(a, queue_seq, queue, steal(count));
    return 0;
}

void store_fini(struct store *store)
{
    queue_record_free(store->queue);
    queue_count_record_free(store->count);
    *store = (struct store){0};
}

/* A nearly full queue is reported once, and again only after it has drained in between. */
static void note_filling(struct apply *a, uint64_t seq, State__QueueCount *count, uint64_t capacity)
{
    unsigned percent = count->filling ? QUEUE_RELIEVED_PERCENT : QUEUE_FILLING_PERCENT;
    bool is_filling = count->bytes * 100 >= capacity * percent;

    if (is_filling && !count->filling)
        apply_changed(a, CHANGE_QUEUE_FILLING, seq);
    count->filling = is_filling;
}

static int write_total(struct store *store)
{
    scope(queue_count_record_free) State__QueueCount *all = NULL;
    int r = table_get_or_new(store->a->txn, &queue_count_table, key_number(QUEUES_ALL), &all);

    if (r < 0)
        return err_up(r);
    all->bytes = all->bytes - store->bytes_before + store->count->bytes;
    note_filling(store->a, QUEUES_ALL, all, QUEUES_BYTES);
    return err_up(table_put_at(store->a->txn, &queue_count_table, key_number(QUEUES_ALL), all));
}

int store_write(struct store *store)
{
    State__QueueCount *count = store->count;
    int r = count->bytes == store->bytes_before ? 0 : write_total(store);

    if (r < 0)
        return err_up(r);
    if (store->queue && count->ready > store->ready_before)
        apply_changed(store->a, CHANGE_QUEUE, store->queue->id);
    if (store->queue)
        note_filling(store->a, store->seq, count, queue_capacity(store->queue));
    store->ready_before = count->ready;
    store->bytes_before = count->bytes;
    if (!store->queue && count->upkeep_ms == 0) /* Its last message has been removed. */
        return err_up(table_del_at(store->a->txn, &queue_count_table, key_number(store->seq)));
    return err_up(table_put_at(store->a->txn, &queue_count_table, key_number(store->seq), count));
}

/* ---- upkeep */

static int set_upkeep_timer(struct store *store, bool present)
{
    const struct state_timer timer = {
        .due_ms = store->count->upkeep_ms, .kind = TIMER_UPKEEP, .owner = store->seq};

    return err_up(state_timer_set(store->a->txn, &timer, present));
}

int store_clear_upkeep(struct store *store)
{
    int r = store->count->upkeep_ms == 0 ? 0 : set_upkeep_timer(store, false);

    store->count->upkeep_ms = 0;
    return err_up(r);
}

int store_schedule_upkeep(struct store *store, uint64_t due_ms)
{
    int r;

    if (store->count->upkeep_ms != 0 && store->count->upkeep_ms <= due_ms)
        return 0;
    r = store_clear_upkeep(store);
    store->count->upkeep_ms = due_ms ? due_ms : 1;
    return r < 0 ? err_up(r) : err_up(set_upkeep_timer(store, true));
}

/* ---- indexes */

static void adjust_count(uint64_t *count, bool increment)
{
    *count = increment ? *count + 1 : *count - 1;
}

static int set_ready(struct store *store, uint64_t seq, bool present)
{
    adjust_count(&store->count->ready, present);
    return err_up(table_set_queue_ready(store->a->txn, store->seq, seq, present));
}

/* Update the counts and indexes when a message enters or leaves its state. */
static int set_state(struct store *store, const State__QueueMessage *message, bool enters)
{
    const struct state_timer timer = {.due_ms = message->until_ms,
                                      .kind = TIMER_MESSAGE,
                                      .owner = store->seq,
                                      .seq = message->seq};
    State__QueueCount *count = store->count;

    if (message->state == VISIBLE) {
        adjust_count(&count->visible, enters);
        return message->group.len > 0 ? 0 : err_up(set_ready(store, message->seq, enters));
    }
    adjust_count(message->state == IN_FLIGHT ? &count->in_flight : &count->delayed, enters);
    return err_up(state_timer_set(store->a->txn, &timer, enters));
}

/* Update a group's record and its key in queue_ready after one of its messages has changed.
 * `in_flight_delta` is the change in its number of in-flight messages. */
static int update_group(struct store *store, const struct queue_digest *digest, int in_flight_delta)
{
    struct txn *txn = store->a->txn;
    const struct key key = queue_group_key(store->seq, digest);
    scope(queue_group_record_free) State__QueueGroup *group = NULL;
    scope(queue_message_record_free) State__QueueMessage *first = NULL;
    uint64_t ready_seq;
    int r = table_get_or_new(txn, &queue_group_table, key, &group);

    if (r == 0)
        r = table_queue_next_in_group(txn, store->seq, digest, 0, &first);
    if (r < 0)
        return err_up(r);
    group->in_flight += (uint32_t)in_flight_delta;
    ready_seq = first && first->state == VISIBLE && group->in_flight == 0 ? first->seq : 0;
    if (ready_seq != group->ready_seq && group->ready_seq != 0)
        r = set_ready(store, group->ready_seq, false);
    if (r >= 0 && ready_seq != group->ready_seq && ready_seq != 0)
        r = set_ready(store, ready_seq, true);
    if (r < 0)
        return err_up(r);
    group->ready_seq = ready_seq;
    return err_up(first ? table_put_at(txn, &queue_group_table, key, group)
                        : table_del_at(txn, &queue_group_table, key));
}

/* Add a message to its group, or remove it. */
static int set_member(struct store *store, const State__QueueMessage *message, bool joins)
{
    struct queue_digest group;
    int r;

    if (!queue_message_group(message, &group))
        return 0;
    r = table_set_queue_order(store->a->txn, store->seq, &group, message->seq, joins);
    if (r < 0)
        return err_up(r);
    return err_up(update_group(store, &group, message->state != IN_FLIGHT ? 0 : joins ? 1 : -1));
}

/* ---- messages */

int store_add(struct store *store, const State__QueueMessage *message)
{
    uint64_t expiry_ms = message->enqueued_ms + store->queue->retention_s * UINT64_C(1000);
    int r = table_put_at(store->a->txn, &queue_message_table, key_numbers(store->seq, message->seq),
                         message);

    store->count->bytes += message->bytes;
    if (r == 0)
        r = set_state(store, message, true);
    if (r == 0)
        r = set_member(store, message, true);
    return r < 0 ? err_up(r) : err_up(store_schedule_upkeep(store, expiry_ms));
}

int store_change(struct store *store, State__QueueMessage *message,
                 State__QueueMessage__State state, uint64_t until_ms)
{
    int in_flight_delta = (state == IN_FLIGHT) - (message->state == IN_FLIGHT);
    struct queue_digest group;
    int r = set_state(store, message, false);

    message->state = state;
    message->until_ms = until_ms;
    if (r == 0)
        r = table_put_at(store->a->txn, &queue_message_table, key_numbers(store->seq, message->seq),
                         message);
    if (r == 0)
        r = set_state(store, message, true);
    if (r == 0 && queue_message_group(message, &group))
        r = update_group(store, &group, in_flight_delta);
    return err_up(r);
}

static int unlink_message(struct store *store, const State__QueueMessage *message)
{
    int r =
        table_del_at(store->a->txn, &queue_message_table, key_numbers(store->seq, message->seq));

    store->count->bytes -= message->bytes;
    if (r == 0)
        r = set_state(store, message, false);
    return r < 0 ? err_up(r) : err_up(set_member(store, message, false));
}

int store_remove(struct store *store, const State__QueueMessage *message)
{
    int r = unlink_message(store, message);

    return r < 0 ? err_up(r)
                 : err_up(table_del_at(store->a->txn, &queue_body_table,
                                       key_number(message->body_seq)));
}

int store_move(struct store *from, const State__QueueMessage *message, struct store *to,
               const State__QueueMessage *updated)
{
    State__QueueMessage moved = *updated;
    int r = unlink_message(from, message);

    moved.state = VISIBLE;
    moved.until_ms = 0;
    moved.receipt = 0;
    return r < 0 ? err_up(r) : err_up(store_add(to, &moved));
}

/* A seq is unique within a cluster. Mixing in the time makes IDs differ from those of other
 * clusters, and from those issued before a backup was restored. */
int store_new_identity(struct store *store, uint64_t *out_seq, char out_id[37])
{
    struct rng rng;
    int r = apply_next_seq(store->a, COUNTER_MESSAGE, out_seq);

    if (r < 0)
        return err_up(r);
    rng_seed(&rng, store->a->now_ms);
    rng_seed(&rng, rng_next(&rng) + *out_seq);
    rng_uuid(&rng, out_id);
    return 0;
}
