/*
 * S1: an acknowledged write is never lost, and reads are linearizable, for each object separately.
 *
 * A register's history is stored, and searched (server/linearizability/linear.h) each time it has
 * doubled and at the end. A monotonic object needs no search: a call that starts after another
 * returned must not see a lower value. The same holds for the log: a response is based on an index,
 * which must not be lower than that of any response that returned before the call started. This
 * catches any read served by a deposed leader.
 */
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/linearizability/linear.h"
#include "tests/sim/check_internal.h"

enum {
    SEARCH_FIRST = 64,
    SEARCH_STEPS = 1 << 16, /* Step limit during the run. */
    SEARCH_LAST = 1 << 22,  /* Step limit at the end. */
    EXISTS_LEVEL = 1,       /* The level of a task that exists. */
};

/* An object whose history is searched. */
struct register_history {
    struct linear_op *ops;
    uint64_t *calls; /* The call number of each operation. */
    size_t count, capacity;
    size_t search_at;
    char *name;
};

/* An object whose value only grows. */
struct monotonic {
    uint64_t level;
    uint64_t call; /* The first call that returned this level. */
    uint64_t at_us;
};

struct open_call {
    uint64_t op;
    struct register_history *history; /* NULL if the object is not a register. */
    size_t position;                  /* Position in the history. */
    struct monotonic *monotonic;
    uint64_t value;
    struct monotonic floor; /* The object's state when the call started. */
    uint64_t floor_index;
};

struct acknowledged {
    struct checker checker;
    struct idmap registers; /* struct register_history, by name. */
    struct idmap monotonic; /* struct monotonic, by name or id. */
    struct idmap calls;     /* struct open_call, by number. */
    uint64_t moment;        /* Counts calls and returns. */
    uint64_t index;         /* The highest index that a returned response was based on. */
};

static void init(struct checker *checker)
{
    struct acknowledged *a = (struct acknowledged *)checker;

    a->registers.size = sizeof(struct register_history);
    a->monotonic.size = sizeof(struct monotonic);
    a->calls.size = sizeof(struct open_call);
}

static void fini(struct checker *checker)
{
    struct acknowledged *a = (struct acknowledged *)checker;

    for (size_t i = 0; i < a->registers.count; i++) {
        struct register_history *history = idmap_at(&a->registers, i, NULL);

        free(history->ops);
        free(history->calls);
        free(history->name);
    }
    idmap_fini(&a->registers);
    idmap_fini(&a->monotonic);
    idmap_fini(&a->calls);
}

/* ---- registers */

static enum linear_kind linear_kind_of(uint64_t op)
{
    switch (op) {
    case OP_CREATE:
        return LINEAR_CREATE;
    case OP_UPDATE:
        return LINEAR_UPDATE;
    case OP_READ:
        return LINEAR_READ;
    case OP_ADD:
        return LINEAR_ADD;
    default:
        return LINEAR_WRITE;
    }
}

static struct register_history *history_of(struct acknowledged *a, const char *object)
{
    struct register_history *history = idmap_find_or_add(&a->registers, id_of_text(object));

    if (!history->name) {
        history->name = mem_string(object);
        history->search_at = SEARCH_FIRST;
    }
    return history;
}

static size_t history_add(struct register_history *history, const struct fact *fact,
                          uint64_t moment)
{
    if (history->count == history->capacity) {
        history->capacity = history->capacity ? 2 * history->capacity : 64;
        history->ops = mem_resize(history->ops, history->capacity, sizeof *history->ops);
        history->calls = mem_resize(history->calls, history->capacity, sizeof *history->calls);
    }
    history->calls[history->count] = fact->call.call;
    history->ops[history->count] = (struct linear_op){
        .kind = linear_kind_of(fact->call.op),
        .value = fact->call.op == OP_DELETE ? 0 : fact->call.value,
        .invoked = moment,
        .returned = LINEAR_UNKNOWN,
    };
    return history->count++;
}

/* Turn `op` into a read of 0, for a call that found the object absent or had no effect. */
static void set_read(struct linear_op *op, uint64_t returned)
{
    *op = (struct linear_op){.kind = LINEAR_READ, .invoked = op->invoked, .returned = returned};
}

static void history_return(struct linear_op *op, const struct fact *fact, uint64_t moment)
{
    switch (fact->returned.outcome) {
    case RETURN_DONE:
        op->returned = moment;
        if (op->kind == LINEAR_READ || op->kind == LINEAR_ADD)
            op->value = fact->returned.value;
        break;
    case RETURN_ABSENT:
        set_read(op, moment);
        break;
    case RETURN_UNKNOWN:
        break;
    default:
        set_read(op, LINEAR_UNKNOWN);
        break;
    }
}

static enum linear_verdict search(struct acknowledged *a, struct register_history *history,
                                  uint64_t steps_max)
{
    static const char *const kinds[] = {"write", "read", "add", "create", "update"};
    const struct linear_op *op;
    size_t stuck = 0;
    enum linear_verdict verdict = linear_check(history->ops, history->count, 0, steps_max, &stuck);

    if (verdict != LINEAR_NO)
        return verdict;
    op = &history->ops[stuck];
    check_fail(&a->checker,
               "%s is not linearizable: no order of its %zu calls fits the %s %" PRIu64
               " of call %" PRIu64,
               history->name, history->count, kinds[op->kind], op->value, history->calls[stuck]);
    return verdict;
}

/* ---- monotonic objects */

/* Find or create a monotonic object. A task is keyed by its id, anything else by its name. */
static struct monotonic *monotonic_of(struct acknowledged *a, const char *object)
{
    struct fact_id id;

    return idmap_find_or_add(&a->monotonic, fact_id_parse(object, &id) ? id : id_of_text(object));
}

static void grow(struct acknowledged *a, struct monotonic *monotonic, uint64_t level, uint64_t call)
{
    if (level > monotonic->level)
        *monotonic = (struct monotonic){level, call, check_picture(&a->checker)->now_us};
}

/* A task is forgotten some time after it stopped. */
static bool may_be_forgotten(const struct acknowledged *a, const struct open_call *call,
                             uint64_t seen)
{
    uint64_t kept_us = check_configuration(&a->checker)->kept_ms * 1000;

    return seen == 0 && call->floor.level > EXISTS_LEVEL && kept_us != 0 &&
           check_picture(&a->checker)->now_us - call->floor.at_us >= kept_us;
}

static void check_seen_level(struct acknowledged *a, const struct open_call *call,
                             const struct fact *fact, uint64_t level)
{
    if (level < call->floor.level && !may_be_forgotten(a, call, level))
        check_fail(&a->checker,
                   "call %" PRIu64 " of client %u sees %" PRIu64 " of what was %" PRIu64
                   " for call %" PRIu64 ", which had returned by then",
                   fact->returned.call, fact->node, level, call->floor.level, call->floor.call);
    grow(a, call->monotonic, level, fact->returned.call);
}

static void return_monotonic(struct acknowledged *a, const struct open_call *call,
                             const struct fact *fact)
{
    if (fact->returned.outcome == RETURN_ABSENT)
        check_seen_level(a, call, fact, 0);
    else if (fact->returned.outcome == RETURN_DONE && call->op == OP_SEE)
        check_seen_level(a, call, fact, fact->returned.value);
    else if (fact->returned.outcome == RETURN_DONE)
        grow(a, call->monotonic, call->value, fact->returned.call);
}

/* ---- the log */

static void check_index(struct acknowledged *a, const struct open_call *call,
                        const struct fact *fact)
{
    uint64_t index = fact->returned.index;

    if (index == 0 || fact->returned.outcome > RETURN_REFUSED)
        return;
    if (index < call->floor_index)
        check_fail(&a->checker,
                   "call %" PRIu64 " of client %u is answered as of index %" PRIu64
                   ", and an answer as of %" PRIu64 " had returned before it began",
                   fact->returned.call, fact->node, index, call->floor_index);
    if (index > a->index)
        a->index = index;
}

/* ---- */

static void on_call(struct acknowledged *a, const struct fact *fact)
{
    struct open_call *call = idmap_find_or_add(&a->calls, id_of_number(fact->call.call));

    a->moment++;
    *call =
        (struct open_call){.op = fact->call.op, .value = fact->call.value, .floor_index = a->index};
    if (fact->call.op == OP_RUN)
        return;
    if (fact->call.op == OP_GROW || fact->call.op == OP_SEE) {
        call->monotonic = monotonic_of(a, fact->call.object);
        call->floor = *call->monotonic;
        return;
    }
    call->history = history_of(a, fact->call.object);
    call->position = history_add(call->history, fact, a->moment);
}

static void on_return(struct acknowledged *a, const struct fact *fact)
{
    struct open_call *call = idmap_find(&a->calls, id_of_number(fact->returned.call));

    if (!call)
        return;
    a->moment++;
    check_index(a, call, fact);
    if (call->monotonic)
        return_monotonic(a, call, fact);
    if (!call->history)
        return;
    history_return(&call->history->ops[call->position], fact, a->moment);
    if (call->history->count < call->history->search_at)
        return;
    call->history->search_at = 2 * call->history->count;
    search(a, call->history, SEARCH_STEPS);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct acknowledged *a = (struct acknowledged *)checker;

    if (fact->kind == FACT_CALL)
        on_call(a, fact);
    else if (fact->kind == FACT_RETURN)
        on_return(a, fact);
    else
        grow(a, idmap_find_or_add(&a->monotonic, fact->made.id), EXISTS_LEVEL, fact->made.call);
}

static void finish(struct checker *checker)
{
    struct acknowledged *a = (struct acknowledged *)checker;
    uint64_t steps = check_configuration(checker)->steps;

    for (size_t i = 0; i < a->registers.count; i++)
        if (search(a, idmap_at(&a->registers, i, NULL), steps ? steps : SEARCH_LAST) ==
            LINEAR_UNDECIDED)
            check_give_up(checker);
}

const struct checker_type check_acknowledged = {
    .name = "S1",
    .size = sizeof(struct acknowledged),
    .kinds = FACT_BIT(FACT_CALL) | FACT_BIT(FACT_RETURN) | FACT_BIT(FACT_MADE),
    .init = init,
    .on_fact = on_fact,
    .finish = finish,
    .fini = fini,
};
