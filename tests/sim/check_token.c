/*
 * S6: RunTask runs at most once per clientToken and cluster, and every retry gets the same
 * response: the same tasks in the same order.
 */
#include <string.h>

#include "tests/sim/check_internal.h"

struct token {
    bool answered;
    struct fact_id response_hash; /* Hash of the task ids, in order. */
    uint64_t answered_count;
    uint64_t requested; /* The largest count that a call requested. */
    uint64_t created;   /* Tasks in the tables whose startedBy is this token. */
};

struct open_call {
    struct token *token; /* NULL if the call had no token. */
    struct fact_id response_hash;
    uint64_t count;
};

struct tokens {
    struct checker checker;
    struct idmap tokens; /* struct token, by cluster and token. */
    struct idmap names;  /* struct token *, by token alone, as it appears in startedBy. */
    struct idmap calls;  /* struct open_call, by call. */
    struct idmap tasks;  /* bool: counted, by id. */
};

static void init(struct checker *checker)
{
    struct tokens *t = (struct tokens *)checker;

    t->tokens.size = sizeof(struct token);
    t->names.size = sizeof(struct token *);
    t->calls.size = sizeof(struct open_call);
    t->tasks.size = sizeof(bool);
}

static void fini(struct checker *checker)
{
    struct tokens *t = (struct tokens *)checker;

    idmap_fini(&t->tokens);
    idmap_fini(&t->names);
    idmap_fini(&t->calls);
    idmap_fini(&t->tasks);
}

static void on_call(struct tokens *t, const struct fact *fact)
{
    struct fact_id name;
    struct open_call *call;
    struct token *token;

    if (fact->call.op != OP_RUN || !fact->call.token || !*fact->call.token)
        return;
    name = id_of_text(fact->call.token);
    token = idmap_find_or_add(&t->tokens, id_combine(id_of_text(fact->call.object), name));
    if (fact->call.value > token->requested)
        token->requested = fact->call.value;
    *(struct token **)idmap_find_or_add(&t->names, name) = token;
    call = idmap_find_or_add(&t->calls, id_of_number(fact->call.call));
    *call = (struct open_call){.token = token};
}

static void on_made(struct tokens *t, const struct fact *fact)
{
    struct open_call *call = idmap_find(&t->calls, id_of_number(fact->made.call));

    if (!call)
        return;
    call->response_hash = id_combine(call->response_hash, fact->made.id);
    call->count++;
}

static void on_return(struct tokens *t, const struct fact *fact)
{
    struct open_call *call = idmap_find(&t->calls, id_of_number(fact->returned.call));
    struct token *token = call ? call->token : NULL;

    if (!token || fact->returned.outcome != RETURN_DONE)
        return;
    if (call->count > token->requested)
        check_fail(&t->checker, "call %" PRIu64 " asked for %" PRIu64 " tasks and got %" PRIu64,
                   fact->returned.call, token->requested, call->count);
    if (token->answered && !fact_id_same(token->response_hash, call->response_hash))
        check_fail(&t->checker,
                   "call %" PRIu64 " of client %u got other tasks (%" PRIu64
                   ") than an earlier one with its token (%" PRIu64 ")",
                   fact->returned.call, fact->node, call->count, token->answered_count);
    token->answered = true;
    token->response_hash = call->response_hash;
    token->answered_count = call->count;
}

static void on_task(struct tokens *t, const struct fact *fact)
{
    struct token **token;
    bool *counted;

    if (!*fact->task.token)
        return;
    token = idmap_find(&t->names, id_of_text(fact->task.token));
    counted = idmap_find_or_add(&t->tasks, fact->task.id);
    if (!token || *counted)
        return;
    *counted = true;
    if (++(*token)->created > (*token)->requested)
        check_fail(&t->checker,
                   "%" PRIu64 " tasks were started by token %s, for %" PRIu64
                   " that were asked for: the last is " ID_FORMAT,
                   (*token)->created, fact->task.token, (*token)->requested,
                   ID_ARGS(fact->task.id));
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct tokens *t = (struct tokens *)checker;

    if (fact->kind == FACT_CALL)
        on_call(t, fact);
    else if (fact->kind == FACT_MADE)
        on_made(t, fact);
    else if (fact->kind == FACT_RETURN)
        on_return(t, fact);
    else
        on_task(t, fact);
}

const struct checker_type check_token = {
    .name = "S6",
    .size = sizeof(struct tokens),
    .kinds =
        FACT_BIT(FACT_CALL) | FACT_BIT(FACT_MADE) | FACT_BIT(FACT_RETURN) | FACT_BIT(FACT_TASK),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
