/*
 * S18: a topic's message stays until each subscription has accepted it. No later leader sends it
 * after its removal, and an undisturbed leader does not resend what a receiver has accepted.
 */
#include "tests/sim/check_internal.h"

/* A topic's message, or an event for the API destination. */
struct message {
    bool is_published;
    uint64_t accepted_us[FACT_RECEIVERS]; /* 0: not yet. */
    uint64_t removed_term; /* The newest term at its removal; 0 if it has not been removed. */
};

struct delivered {
    struct checker checker;
    struct idmap messages; /* struct message */
    uint64_t term;         /* The newest term that has had a leader. */
};

static struct message *message_of(struct delivered *c, bool is_event, uint64_t id)
{
    return idmap_find_or_add(&c->messages, (struct fact_id){is_event, id});
}

static void check_post(struct delivered *c, const struct fact *fact)
{
    const uint64_t receiver = fact->posted.receiver % FACT_RECEIVERS, id = fact->posted.id;
    struct message *message = message_of(c, receiver == FACT_DESTINATION, id);
    uint64_t *accepted_us = &message->accepted_us[receiver];

    if (message->removed_term != 0 && fact->posted.term > message->removed_term)
        check_fail(&c->checker, "message %" PRIu64 " is sent by a leader after its removal", id);
    if (*accepted_us != 0 && check_is_undisturbed(&c->checker, *accepted_us))
        check_fail(&c->checker, "receiver %" PRIu64 " is sent %" PRIu64 " again", receiver, id);
    if (fact->posted.taken)
        *accepted_us = fact->at_us;
}

static void check_removal(struct delivered *c, uint64_t seq)
{
    struct message *message = message_of(c, false, seq);

    for (size_t i = 0; i < FACT_DESTINATION && message->is_published; i++)
        if (message->accepted_us[i] == 0)
            check_fail(&c->checker, "message %" PRIu64 " is removed, and receiver %zu lacks it",
                       seq, i);
    if (message->removed_term == 0)
        message->removed_term = c->term;
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct delivered *c = (struct delivered *)checker;

    if (fact->kind == FACT_LEADS)
        c->term = fact->leads.term > c->term ? fact->leads.term : c->term;
    else if (fact->kind == FACT_PUBLISHED)
        message_of(c, false, fact->output.seq)->is_published = true;
    else if (fact->kind == FACT_POSTED)
        check_post(c, fact);
    else
        check_removal(c, fact->output.seq);
}

static void init(struct checker *checker)
{
    ((struct delivered *)checker)->messages.size = sizeof(struct message);
}

static void fini(struct checker *checker)
{
    idmap_fini(&((struct delivered *)checker)->messages);
}

const struct checker_type check_delivered = {
    .name = "S18",
    .size = sizeof(struct delivered),
    .kinds = FACT_BIT(FACT_LEADS) | FACT_BIT(FACT_PUBLISHED) | FACT_BIT(FACT_POSTED) |
             FACT_BIT(FACT_REMOVED),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
