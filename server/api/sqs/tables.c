/* Queues are keyed by name, and everything else by the queue's seq (storage/format.md). */
#include "server/api/sqs/tables.h"

#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/sqs/tables_write.h"
#include "storage/record.h"

enum {
    TIMER_KEY_BYTES = 8 + 1 + 16,
    /* Tokens that expire within this window are removed by one command. */
    TOKEN_EXPIRY_BATCH_MS = 10000,
};

static int set_key(struct txn *txn, enum table table, const struct key *key, bool present)
{
    return err_up(present ? record_mark(txn, table, key) : record_drop(txn, table, key));
}

/* Like record_get(), but return an empty record if it is absent. */
static int get_or_empty(struct txn *txn, enum table table, const struct key *key,
                        const ProtobufCMessageDescriptor *type, void *out)
{
    int r = record_get(txn, table, key, type, out);

    if (r > 0)
        *(ProtobufCMessage **)out = message_new(type);
    return r < 0 ? err_up(r) : 0;
}

/* ---- queues */

static void name_key(struct key *key, const char *name)
{
    key->len = 0;
    key_add_text(key, name);
}

int table_queue(struct txn *txn, const char *name, State__Queue **out)
{
    struct key key;

    if (!queue_name_is_valid(name))
        return TABLE_ABSENT;
    name_key(&key, name);
    return render_up(record_get(txn, TABLE_QUEUE, &key, &state__queue__descriptor, out));
}

int table_queue_by_url(struct txn *txn, const char *url, State__Queue **out)
{
    struct queue_name name;

    return queue_name_of_url(url, &name) ? render_up(table_queue(txn, name.text, out))
                                         : TABLE_ABSENT;
}

int table_queue_by_arn(struct txn *txn, const char *arn, State__Queue **out)
{
    struct queue_name name;

    return queue_name_of_arn(arn, &name) ? render_up(table_queue(txn, name.text, out))
                                         : TABLE_ABSENT;
}

struct queue_walk {
    int (*each)(void *context, const State__Queue *record);
    void *context;
};

static int each_queue(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct queue_walk *walk = context;
    scope(queue_record_free) State__Queue *record = NULL;
    int r = record_unpack(value, &state__queue__descriptor, &record);

    (void)txn, (void)key;
    return r < 0 ? err_up(r) : walk->each(walk->context, record);
}

int table_queues(struct txn *txn, const char *prefix, const char *after_name,
                 int (*each)(void *context, const State__Queue *record), void *context)
{
    struct queue_walk walk = {each, context};
    size_t len = strlen(prefix);
    struct key from;

    if (len > QUEUE_NAME_CHARS || strlen(after_name) > QUEUE_NAME_CHARS)
        return 0;
    if (strcmp(after_name, prefix) < 0) {
        name_key(&from, prefix);
    } else if (strncmp(after_name, prefix, len) == 0) {
        name_key(&from, after_name);
        key_add_byte(&from, 0);
    } else {
        return 0;
    }
    return err_up(record_walk(txn, TABLE_QUEUE, &from, len, each_queue, &walk));
}

int table_put_queue(struct txn *txn, const State__Queue *record)
{
    struct key key;

    must(queue_name_is_valid(record->name));
    name_key(&key, record->name);
    return err_up(record_put(txn, TABLE_QUEUE, &key, &record->base));
}

int table_del_queue(struct txn *txn, const char *name)
{
    struct key key;

    must(queue_name_is_valid(name));
    name_key(&key, name);
    return err_up(record_drop(txn, TABLE_QUEUE, &key));
}

bool queue_dead_letters_to(const State__Queue *queue, const char *name)
{
    struct queue_name target;

    return queue_name_of_arn(queue->dead_letter_arn, &target) && strcmp(target.text, name) == 0;
}

/* ---- counts */

int table_queue_count(struct txn *txn, uint64_t queue_seq, State__QueueCount **out)
{
    struct key key;

    key_seq(&key, queue_seq);
    return err_up(get_or_empty(txn, TABLE_QUEUE_COUNT, &key, &state__queue_count__descriptor, out));
}

int table_put_queue_count(struct txn *txn, uint64_t queue_seq, const State__QueueCount *record)
{
    struct key key;

    key_seq(&key, queue_seq);
    return err_up(record_put(txn, TABLE_QUEUE_COUNT, &key, &record->base));
}

int table_del_queue_count(struct txn *txn, uint64_t queue_seq)
{
    struct key key;

    key_seq(&key, queue_seq);
    return err_up(record_drop(txn, TABLE_QUEUE_COUNT, &key));
}

/* ---- messages */

int table_queue_message(struct txn *txn, uint64_t queue_seq, uint64_t seq,
                        State__QueueMessage **out)
{
    struct key key;

    key_seqs(&key, queue_seq, seq);
    return render_up(
        record_get(txn, TABLE_QUEUE_MESSAGE, &key, &state__queue_message__descriptor, out));
}

static int save_seq(void *context, struct txn *txn, uint64_t seq)
{
    (void)txn;
    *(uint64_t *)context = seq;
    return WALK_STOP;
}

/* Read the first message that `table` has under `prefix`, which starts with the queue's seq. */
static int first_message(struct txn *txn, enum table table, const struct key *prefix,
                         uint64_t after_seq, State__QueueMessage **out)
{
    uint64_t seq = 0;
    int r = record_walk_seqs(txn, table, prefix, after_seq, save_seq, &seq);

    if (r < 0)
        return err_up(r);
    if (seq == 0)
        return TABLE_ABSENT;
    r = table_queue_message(txn, be64_get(prefix->at), seq, out);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

int table_queue_first(struct txn *txn, uint64_t queue_seq, State__QueueMessage **out)
{
    struct key prefix;

    key_seq(&prefix, queue_seq);
    return render_up(first_message(txn, TABLE_QUEUE_MESSAGE, &prefix, 0, out));
}

int table_queue_first_ready(struct txn *txn, uint64_t queue_seq, State__QueueMessage **out)
{
    struct key prefix;

    key_seq(&prefix, queue_seq);
    return render_up(first_message(txn, TABLE_QUEUE_READY, &prefix, 0, out));
}

int table_queue_oldest(struct txn *txn, uint64_t queue_seq, uint64_t *out_ms)
{
    scope(queue_message_record_free) State__QueueMessage *first = NULL;
    int r = table_queue_first(txn, queue_seq, &first);

    if (r < 0)
        return err_up(r);
    *out_ms = !first ? 0 : first->arrived_ms ? first->arrived_ms : first->enqueued_ms;
    return 0;
}

int table_put_queue_message(struct txn *txn, uint64_t queue_seq, const State__QueueMessage *record)
{
    struct key key;

    key_seqs(&key, queue_seq, record->seq);
    return err_up(record_put(txn, TABLE_QUEUE_MESSAGE, &key, &record->base));
}

int table_del_queue_message(struct txn *txn, uint64_t queue_seq, uint64_t seq)
{
    struct key key;

    key_seqs(&key, queue_seq, seq);
    return err_up(record_drop(txn, TABLE_QUEUE_MESSAGE, &key));
}

int table_set_queue_ready(struct txn *txn, uint64_t queue_seq, uint64_t seq, bool present)
{
    struct key key;

    key_seqs(&key, queue_seq, seq);
    return err_up(set_key(txn, TABLE_QUEUE_READY, &key, present));
}

int table_queue_body(struct txn *txn, uint64_t body_seq, State__QueueBody **out)
{
    struct key key;

    key_seq(&key, body_seq);
    return render_up(record_get(txn, TABLE_QUEUE_BODY, &key, &state__queue_body__descriptor, out));
}

int table_put_queue_body(struct txn *txn, uint64_t body_seq, const State__QueueBody *record)
{
    struct key key;

    key_seq(&key, body_seq);
    return err_up(record_put(txn, TABLE_QUEUE_BODY, &key, &record->base));
}

int table_del_queue_body(struct txn *txn, uint64_t body_seq)
{
    struct key key;

    key_seq(&key, body_seq);
    return err_up(record_drop(txn, TABLE_QUEUE_BODY, &key));
}

/* ---- groups */

void queue_group_key(struct key *key, uint64_t queue_seq, const struct queue_digest *group)
{
    key_seq(key, queue_seq);
    key_add(key, group->at, sizeof group->at);
}

bool queue_message_group(const State__QueueMessage *message, struct queue_digest *out)
{
    if (message->group.len != sizeof out->at)
        return false;
    memcpy(out->at, message->group.data, sizeof out->at);
    return true;
}

int table_queue_group(struct txn *txn, uint64_t queue_seq, const struct queue_digest *group,
                      State__QueueGroup **out)
{
    struct key key;

    queue_group_key(&key, queue_seq, group);
    return err_up(get_or_empty(txn, TABLE_QUEUE_GROUP, &key, &state__queue_group__descriptor, out));
}

int table_put_queue_group(struct txn *txn, uint64_t queue_seq, const struct queue_digest *group,
                          const State__QueueGroup *record)
{
    struct key key;

    queue_group_key(&key, queue_seq, group);
    return err_up(record_put(txn, TABLE_QUEUE_GROUP, &key, &record->base));
}

int table_del_queue_group(struct txn *txn, uint64_t queue_seq, const struct queue_digest *group)
{
    struct key key;

    queue_group_key(&key, queue_seq, group);
    return err_up(record_drop(txn, TABLE_QUEUE_GROUP, &key));
}

int table_queue_next_in_group(struct txn *txn, uint64_t queue_seq, const struct queue_digest *group,
                              uint64_t after_seq, State__QueueMessage **out)
{
    struct key prefix;

    queue_group_key(&prefix, queue_seq, group);
    return render_up(first_message(txn, TABLE_QUEUE_ORDER, &prefix, after_seq, out));
}

int table_set_queue_order(struct txn *txn, uint64_t queue_seq, const struct queue_digest *group,
                          uint64_t seq, bool present)
{
    struct key key;

    queue_group_key(&key, queue_seq, group);
    key_add_u64(&key, seq);
    return err_up(set_key(txn, TABLE_QUEUE_ORDER, &key, present));
}

/* ---- timers */

void queue_timer_key(struct key *key, const struct queue_timer *timer)
{
    key_seq(key, timer->due_ms);
    key_add_byte(key, (uint8_t)timer->kind);
    if (timer->kind == TIMER_TOKEN) {
        key_add(key, timer->token.at, sizeof timer->token.at);
    } else {
        key_add_u64(key, timer->queue_seq);
        key_add_u64(key, timer->message_seq);
    }
}

int table_set_queue_timer(struct txn *txn, const struct queue_timer *timer, bool present)
{
    struct key key;

    queue_timer_key(&key, timer);
    return err_up(set_key(txn, TABLE_QUEUE_TIMER, &key, present));
}

int table_queue_first_timer(struct txn *txn, struct queue_timer *out)
{
    struct bytes first, last;
    int r = txn_bounds(txn, TABLE_QUEUE_TIMER, &first, &last);
    const uint8_t *at;

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    at = first.base;
    if (first.len != TIMER_KEY_BYTES || at[8] > TIMER_DELETION)
        return err_new(-EUCLEAN);
    *out = (struct queue_timer){.due_ms = be64_get(at), .kind = (enum queue_timer_kind)at[8]};
    if (out->kind == TIMER_TOKEN) {
        memcpy(out->token.at, at + 9, sizeof out->token.at);
    } else {
        out->queue_seq = be64_get(at + 9);
        out->message_seq = be64_get(at + 17);
    }
    return 0;
}

/* ---- tokens */

static void token_key(struct key *key, const struct queue_digest *digest)
{
    key->len = 0;
    key_add(key, digest->at, sizeof digest->at);
}

struct queue_timer queue_token_timer(const struct queue_digest *digest,
                                     const State__QueueToken *record)
{
    uint64_t due_ms = (record->until_ms / TOKEN_EXPIRY_BATCH_MS + 1) * TOKEN_EXPIRY_BATCH_MS;

    return (struct queue_timer){.due_ms = due_ms, .kind = TIMER_TOKEN, .token = *digest};
}

int table_queue_token(struct txn *txn, const struct queue_digest *digest, State__QueueToken **out)
{
    struct key key;

    token_key(&key, digest);
    return render_up(
        record_get(txn, TABLE_QUEUE_TOKEN, &key, &state__queue_token__descriptor, out));
}

/* Return TABLE_ABSENT if there is no such token. */
static int remove_token(struct txn *txn, const struct queue_digest *digest)
{
    scope(queue_token_record_free) State__QueueToken *record = NULL;
    struct queue_timer timer;
    struct key key;
    int r = table_queue_token(txn, digest, &record);

    if (r != 0)
        return render_up(r);
    timer = queue_token_timer(digest, record);
    token_key(&key, digest);
    r = record_drop(txn, TABLE_QUEUE_TOKEN, &key);
    return r < 0 ? err_up(r) : err_up(table_set_queue_timer(txn, &timer, false));
}

int table_del_queue_token(struct txn *txn, const struct queue_digest *digest)
{
    int r = remove_token(txn, digest);

    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

int table_put_queue_token(struct txn *txn, const struct queue_digest *digest,
                          const State__QueueToken *record)
{
    const struct queue_timer timer = queue_token_timer(digest, record);
    struct key key;
    int r = remove_token(txn, digest);

    token_key(&key, digest);
    if (r >= 0)
        r = record_put(txn, TABLE_QUEUE_TOKEN, &key, &record->base);
    return r < 0 ? err_up(r) : err_up(table_set_queue_timer(txn, &timer, true));
}

int table_queue_attempt(struct txn *txn, const State__Queue *queue, const char *attempt_id,
                        uint64_t now_ms, State__QueueToken **out)
{
    scope(queue_token_record_free) State__QueueToken *token = NULL;
    struct queue_digest digest;
    int r;

    if (!queue->fifo || !attempt_id || !*attempt_id)
        return TABLE_ABSENT;
    digest = queue_digest(DIGEST_ATTEMPT, queue->id, "", attempt_id);
    r = table_queue_token(txn, &digest, &token);
    if (r == 0 && token->until_ms <= now_ms)
        return TABLE_ABSENT;
    for (size_t i = 0; r == 0 && i < token->n_message_seqs; i++) {
        scope(queue_message_record_free) State__QueueMessage *message = NULL;

        r = table_queue_message(txn, queue->seq, token->message_seqs[i], &message);
        if (r == 0 &&
            (message->receipt != token->receipt || message->until_ms != token->hidden_until_ms))
            return TABLE_ABSENT;
    }
    if (r == 0)
        *out = steal(token);
    return render_up(r);
}
