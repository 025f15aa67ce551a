/*
 * S14: queues keep their guarantees. The log's commands are compared, in order, with a model of the
 * messages, and each response to a client must match what one of these commands did.
 *
 * Time is taken from the commands. It may go backwards with a new leader, so a period is certain
 * not to have ended only while no command has had a time at or after its end.
 */
#include "tests/sim/check_internal.h"

enum { DEDUPLICATION_MS = 5 * 60 * 1000 };

#define MESSAGE "message " ID_FORMAT

struct message {
    struct fact_id id;
    uint64_t queue; /* The queue that it was sent to. */
    uint64_t body, group;
    uint64_t hidden_until_ms; /* End of its delay or visibility timeout. */
    uint64_t receipt;         /* The index of its last receive; 0 if there was none. */
    uint64_t receives;
    bool is_dead; /* It is known to be in the dead letter queue. */
    bool is_deleted;
};

struct token {
    struct message *message;
    uint64_t until_ms;
};

struct messages {
    struct checker checker;
    struct idmap all;     /* struct message, by id, in send order. */
    struct idmap tokens;  /* struct token, by deduplication id. */
    struct idmap handles; /* struct message *, by seq and receipt. */
    /* uint64_t, by effect: how often a command had it without a client being notified yet. */
    struct idmap effects;
    /* Message counts of the standard and the FIFO queue, each including its dead letters. */
    uint64_t held[2];
    uint64_t latest_ms;
    /* The current command deletes this message, unless it had become a dead letter. */
    struct message *maybe_deleted;
};

static bool is_hidden(const struct messages *m, const struct message *message)
{
    return m->latest_ms < message->hidden_until_ms;
}

/* No response shows when a message is moved to the dead letter queue. */
static bool may_be_dead(const struct messages *m, const struct message *message)
{
    return message->is_dead || (message->receives >= FACT_MAX_RECEIVES && !is_hidden(m, message));
}

static uint64_t *held_of(struct messages *m, uint64_t queue)
{
    return &m->held[(queue & FACT_QUEUE_FIFO) != 0];
}

static struct fact_id handle_of(const struct fact *fact)
{
    return (struct fact_id){fact->message.seq, fact->message.receipt};
}

static uint64_t *effects_of(struct messages *m, uint64_t kind, const struct fact *fact)
{
    return idmap_find_or_add(
        &m->effects,
        id_combine(id_of_number(kind), kind == FACT_SENT ? fact->message.id : handle_of(fact)));
}

/* ---- sends */

static void on_repeated(struct messages *m, const struct fact *fact, const struct token *token)
{
    if (!token || !token->message || !fact_id_same(token->message->id, fact->message.id) ||
        fact->message.time_ms >= token->until_ms)
        check_fail(&m->checker, "a new message is taken for a repetition of " MESSAGE,
                   ID_ARGS(fact->message.id));
}

static void on_sent(struct messages *m, const struct fact *fact)
{
    struct token *token = fact->message.token
                              ? idmap_find_or_add(&m->tokens, id_of_number(fact->message.token))
                              : NULL;
    struct message *message;

    if (idmap_find(&m->all, fact->message.id)) {
        on_repeated(m, fact, token);
        return;
    }
    if (token && m->latest_ms < token->until_ms)
        check_fail(&m->checker, MESSAGE " is added a second time", ID_ARGS(token->message->id));
    message = idmap_find_or_add(&m->all, fact->message.id);
    *message = (struct message){.id = fact->message.id,
                                .queue = fact->message.queue,
                                .body = fact->message.body,
                                .group = fact->message.group,
                                .hidden_until_ms = fact->message.time_ms + fact->message.for_ms};
    (*held_of(m, message->queue))++;
    if (token)
        *token = (struct token){message, fact->message.time_ms + DEDUPLICATION_MS};
}

/* ---- receives */

/* Check the order within a FIFO group. One receive may return several of its messages, in order. */
static void check_group_order(struct messages *m, const struct message *delivered, uint64_t index)
{
    bool is_earlier = true;

    for (size_t i = 0; i < m->all.count; i++) {
        const struct message *other = idmap_at(&m->all, i, &(struct fact_id){0});

        is_earlier = is_earlier && other != delivered;
        if (other == delivered || other->group != delivered->group || other->is_deleted ||
            other->receipt == index || may_be_dead(m, other))
            continue;
        if (other->receipt != 0 && is_hidden(m, other))
            check_fail(&m->checker, MESSAGE " is given while " MESSAGE " of its group is in flight",
                       ID_ARGS(delivered->id), ID_ARGS(other->id));
        else if (is_earlier)
            check_fail(&m->checker, MESSAGE " overtakes " MESSAGE " of its group",
                       ID_ARGS(delivered->id), ID_ARGS(other->id));
    }
}

/* Return the reason why the message must not be delivered, or NULL if it may be. */
static const char *delivery_violation(const struct messages *m, const struct message *message,
                                      const struct fact *fact)
{
    const bool as_dead = fact->message.queue & FACT_QUEUE_DEAD;

    if (!message || message->body != fact->message.body ||
        (message->queue | FACT_QUEUE_DEAD) != (fact->message.queue | FACT_QUEUE_DEAD))
        return "though nobody has sent it so";
    if (message->is_deleted)
        return "after it was deleted";
    if (is_hidden(m, message))
        return message->receipt ? "while it is hidden" : "while it is delayed";
    if (as_dead && message->receives < FACT_MAX_RECEIVES)
        return "as a dead letter too early";
    if (!as_dead && message->receives >= FACT_MAX_RECEIVES)
        return "more often than maxReceiveCount";
    return NULL;
}

static void on_received(struct messages *m, const struct fact *fact)
{
    struct message *message = idmap_find(&m->all, fact->message.id);
    const char *reason = delivery_violation(m, message, fact);

    if (reason) {
        check_fail(&m->checker, MESSAGE " is given %s", ID_ARGS(fact->message.id), reason);
        return;
    }
    if (fact->message.queue == FACT_QUEUE_FIFO)
        check_group_order(m, message, fact->message.receipt);
    message->is_dead = fact->message.queue & FACT_QUEUE_DEAD;
    message->receives++;
    message->receipt = fact->message.receipt;
    message->hidden_until_ms = fact->message.time_ms + fact->message.for_ms;
    *(struct message **)idmap_find_or_add(&m->handles, handle_of(fact)) = message;
}

/* ---- handles */

/* Return NULL if the handle is out of date. */
static struct message *message_of_handle(const struct messages *m, const struct fact *fact)
{
    struct message **found = idmap_find(&m->handles, handle_of(fact));

    return found && !(*found)->is_deleted && (*found)->receipt == fact->message.receipt ? *found
                                                                                        : NULL;
}

static void delete_message(struct messages *m, struct message *message)
{
    message->is_deleted = true;
    (*held_of(m, message->queue))--;
}

static void on_deleted(struct messages *m, const struct fact *fact)
{
    struct message *message = message_of_handle(m, fact);

    if (message && !(fact->message.queue & FACT_QUEUE_DEAD) && may_be_dead(m, message))
        m->maybe_deleted = message;
    else if (message)
        delete_message(m, message);
}

static void on_hidden(struct messages *m, const struct fact *fact)
{
    struct message *message = message_of_handle(m, fact);

    if (message)
        message->hidden_until_ms = fact->message.time_ms + fact->message.for_ms;
    else
        check_fail(&m->checker, "the old handle of index %" PRIu64 " changes a visibility",
                   fact->message.receipt);
}

/* ---- queue contents and client responses */

static void on_held(struct messages *m, const struct fact *fact)
{
    const uint64_t *held = held_of(m, fact->message.queue);

    if (m->maybe_deleted && fact->message.held < *held)
        delete_message(m, m->maybe_deleted);
    m->maybe_deleted = NULL;
    if (fact->message.held != *held)
        check_fail(&m->checker,
                   "a queue and its dead letter queue hold %" PRIu64 " messages, and %" PRIu64
                   " were sent and not deleted",
                   fact->message.held, *held);
}

static void on_acknowledged(struct messages *m, const struct fact *fact)
{
    uint64_t *effects = effects_of(m, fact->message.kind, fact);

    if (*effects == 0)
        check_fail(&m->checker, "c%u is told of what no command has done, or not so often",
                   fact->node);
    else
        (*effects)--;
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    static void (*const handlers[FACT_KINDS])(struct messages * m, const struct fact *fact) = {
        [FACT_SENT] = on_sent,       [FACT_RECEIVED] = on_received,
        [FACT_DELETED] = on_deleted, [FACT_HIDDEN] = on_hidden,
        [FACT_HELD] = on_held,       [FACT_ACKNOWLEDGED] = on_acknowledged,
    };
    struct messages *m = (struct messages *)checker;

    if (fact->message.time_ms > m->latest_ms)
        m->latest_ms = fact->message.time_ms;
    if (fact->kind != FACT_HELD && fact->kind != FACT_ACKNOWLEDGED)
        (*effects_of(m, fact->kind, fact))++;
    handlers[fact->kind](m, fact);
}

static void init(struct checker *checker)
{
    struct messages *m = (struct messages *)checker;

    m->all.size = sizeof(struct message);
    m->tokens.size = sizeof(struct token);
    m->handles.size = sizeof(struct message *);
    m->effects.size = sizeof(uint64_t);
}

static void fini(struct checker *checker)
{
    struct messages *m = (struct messages *)checker;

    idmap_fini(&m->all);
    idmap_fini(&m->tokens);
    idmap_fini(&m->handles);
    idmap_fini(&m->effects);
}

const struct checker_type check_messages = {
    .name = "S14",
    .size = sizeof(struct messages),
    .kinds = FACT_BIT(FACT_SENT) | FACT_BIT(FACT_RECEIVED) | FACT_BIT(FACT_DELETED) |
             FACT_BIT(FACT_HIDDEN) | FACT_BIT(FACT_HELD) | FACT_BIT(FACT_ACKNOWLEDGED),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
