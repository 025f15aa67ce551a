#include "server/linearizability/linear.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/rng.h"

/*
 * Invocations and returns form a list in time order. Scanning from the front, any operation whose
 * invocation comes before the first return may be linearized next; it is then lifted out of the
 * list together with its return. On reaching a return the search backtracks: the last lifted
 * operation is put back, and its successor is tried. A state is the set of lifted operations plus
 * the object's value, and no state is searched twice.
 */
struct history_event {
    size_t op;
    bool is_return;
    uint64_t at;
    struct history_event *prev, *next;
};

struct hash {
    uint64_t a, b;
};

struct step {
    struct history_event *history_event;
    uint64_t value; /* The object's value before this step. */
};

struct search {
    const struct linear_op *ops;
    size_t count;
    struct history_event *events; /* Two for each op: its invocation and its return. */
    struct history_event head;
    /* A random key for each op. The hash of a set is the XOR of its members' keys. */
    struct hash *keys;
    struct hash lifted;
    bool *is_lifted;
    struct step *steps;
    size_t depth;
    size_t remaining; /* Number of operations that returned and are not lifted yet. */
    uint64_t value;
    struct hash *seen; /* Hash set with open addressing; an all-zero slot is free. */
    size_t seen_count, seen_cap;
    size_t stuck;
    size_t stuck_remaining;
};

/* ---- visited states */

static bool seen_put(struct hash *seen, size_t cap, struct hash hash)
{
    for (size_t i = hash.a & (cap - 1);; i = (i + 1) & (cap - 1)) {
        if (seen[i].a == 0 && seen[i].b == 0) {
            seen[i] = hash;
            return true;
        }
        if (seen[i].a == hash.a && seen[i].b == hash.b)
            return false;
    }
}

static void seen_grow(struct search *s)
{
    size_t cap = s->seen_cap ? s->seen_cap * 2 : 1024;
    struct hash *seen = mem_new_array(struct hash, cap);

    for (size_t i = 0; i < s->seen_cap; i++)
        if (s->seen[i].a || s->seen[i].b)
            seen_put(seen, cap, s->seen[i]);
    free(s->seen);
    s->seen = seen;
    s->seen_cap = cap;
}

static bool is_new(struct search *s, struct hash lifted, uint64_t value)
{
    uint64_t mixed = (value + 1) * UINT64_C(0x9e3779b97f4a7c15);

    lifted.a ^= mixed ^ mixed >> 29;
    lifted.b ^= (mixed ^ mixed >> 32) * UINT64_C(0xbf58476d1ce4e5b9);
    if (s->seen_count * 2 >= s->seen_cap)
        seen_grow(s);
    if (!seen_put(s->seen, s->seen_cap, lifted))
        return false;
    s->seen_count++;
    return true;
}

/* ---- the list */

static void unlink_event(struct history_event *history_event)
{
    if (history_event->prev)
        history_event->prev->next = history_event->next;
    if (history_event->next)
        history_event->next->prev = history_event->prev;
}

static void relink_event(struct history_event *history_event)
{
    if (history_event->prev)
        history_event->prev->next = history_event;
    if (history_event->next)
        history_event->next->prev = history_event;
}

static bool has_returned(const struct linear_op *op)
{
    return op->returned != LINEAR_UNKNOWN;
}

static void toggle(struct search *s, size_t op)
{
    s->is_lifted[op] = !s->is_lifted[op];
    s->lifted.a ^= s->keys[op].a;
    s->lifted.b ^= s->keys[op].b;
}

static void lift(struct search *s, struct history_event *history_event, uint64_t value)
{
    s->steps[s->depth++] = (struct step){history_event, s->value};
    s->value = value;
    toggle(s, history_event->op);
    unlink_event(history_event);
    if (has_returned(&s->ops[history_event->op])) {
        unlink_event(&s->events[2 * history_event->op + 1]);
        s->remaining--;
    }
}

/* Undo the last lift, and return its invocation. */
static struct history_event *put_back(struct search *s)
{
    struct step *step = &s->steps[--s->depth];

    s->value = step->value;
    toggle(s, step->history_event->op);
    if (has_returned(&s->ops[step->history_event->op])) {
        relink_event(&s->events[2 * step->history_event->op + 1]);
        s->remaining++;
    }
    relink_event(step->history_event);
    return step->history_event;
}

/* ---- the models */

static bool try_op(const struct linear_op *op, uint64_t value, uint64_t *out)
{
    switch (op->kind) {
    case LINEAR_WRITE:
        *out = op->value;
        return true;
    case LINEAR_READ:
        *out = value;
        return value == op->value;
    case LINEAR_CREATE:
        *out = value ? value : op->value;
        return true;
    case LINEAR_UPDATE: /* If its outcome is unknown, it may have been refused. */
        *out = value ? op->value : 0;
        return value || !has_returned(op);
    case LINEAR_CAS:
        *out = op->value;
        return value == op->expected;
    default:
        *out = value + 1;
        return !has_returned(op) || *out == op->value;
    }
}

/* Among identical operations that never returned, only the earliest needs to be tried. */
static bool has_earlier_duplicate(const struct search *s, const struct history_event *history_event)
{
    const struct linear_op *op = &s->ops[history_event->op];

    if (has_returned(op))
        return false;
    for (const struct history_event *m = history_event->prev; m != &s->head; m = m->prev) {
        const struct linear_op *other = &s->ops[m->op];

        if (!m->is_return && !has_returned(other) && other->kind == op->kind &&
            (op->kind == LINEAR_ADD || other->value == op->value) &&
            (op->kind != LINEAR_CAS || other->expected == op->expected))
            return true;
    }
    return false;
}

/* ---- the search */

static void note_stuck(struct search *s, size_t op)
{
    if (s->remaining <= s->stuck_remaining) {
        s->stuck_remaining = s->remaining;
        s->stuck = op;
    }
}

static enum linear_verdict run(struct search *s, uint64_t steps_max)
{
    struct history_event *at = s->head.next;
    uint64_t value;

    for (uint64_t steps = 0; s->remaining > 0; steps++) {
        if (steps == steps_max)
            return LINEAR_UNDECIDED;
        must(at != NULL); /* An unlifted return is still ahead in the list. */
        if (at->is_return) {
            note_stuck(s, at->op);
            if (s->depth == 0)
                return LINEAR_NO;
            at = put_back(s)->next;
            continue;
        }
        if (try_op(&s->ops[at->op], s->value, &value) && !has_earlier_duplicate(s, at) &&
            is_new(s,
                   (struct hash){s->lifted.a ^ s->keys[at->op].a, s->lifted.b ^ s->keys[at->op].b},
                   value)) {
            lift(s, at, value);
            at = s->head.next;
        } else {
            at = at->next;
        }
    }
    return LINEAR_YES;
}

/* ---- preparation */

static int compare(const void *a, const void *b)
{
    const struct history_event *x = *(struct history_event *const *)a,
                               *y = *(struct history_event *const *)b;

    if (x->at != y->at)
        return x->at < y->at ? -1 : 1;
    return x->is_return - y->is_return; /* Equal times count as overlapping. */
}

static void make_list(struct search *s)
{
    struct history_event **order = mem_new_array(struct history_event *, 2 * s->count + 1);
    size_t count = 0;

    for (size_t i = 0; i < s->count; i++) {
        s->events[2 * i] = (struct history_event){.op = i, .at = s->ops[i].invoked};
        s->events[2 * i + 1] =
            (struct history_event){.op = i, .at = s->ops[i].returned, .is_return = true};
        order[count++] = &s->events[2 * i];
        if (has_returned(&s->ops[i]))
            order[count++] = &s->events[2 * i + 1];
    }
    qsort(order, count, sizeof(struct history_event *), compare);
    for (size_t i = 0; i < count; i++) {
        order[i]->prev = i > 0 ? order[i - 1] : &s->head;
        order[i]->prev->next = order[i];
    }
    free(order);
}

/* Count the writes of `value`, and set *out_read to the earliest return time of a read of it, or
 * LINEAR_UNKNOWN. */
static size_t count_writes(const struct linear_op *ops, size_t count, uint64_t value,
                           uint64_t *out_read)
{
    size_t writes = 0;

    *out_read = LINEAR_UNKNOWN;
    for (size_t i = 0; i < count; i++) {
        if (ops[i].value != value || ops[i].kind == LINEAR_ADD)
            continue;
        writes += ops[i].kind != LINEAR_READ;
        if (ops[i].kind == LINEAR_READ && ops[i].returned < *out_read)
            *out_read = ops[i].returned;
    }
    return writes;
}

static bool has_conditions(const struct linear_op *ops, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (ops[i].kind == LINEAR_CREATE || ops[i].kind == LINEAR_UPDATE)
            return true;
    return false;
}

static bool is_expected(const struct linear_op *ops, size_t count, uint64_t value)
{
    for (size_t i = 0; i < count; i++)
        if (ops[i].kind == LINEAR_CAS && ops[i].expected == value)
            return true;
    return false;
}

static bool may_decide(const struct linear_op *op, uint64_t initial)
{
    return !has_returned(op) && op->kind != LINEAR_READ && op->kind != LINEAR_ADD &&
           op->value != initial;
}

/* Return whether an operation whose value was never read is unobservable, and so can be dropped. An
 * update of an existing object is unobservable, but conditional operations can observe whether the
 * object exists. */
static bool is_unobservable(const struct linear_op *op, bool conditions)
{
    return op->kind == LINEAR_UPDATE ||
           ((op->kind == LINEAR_WRITE || op->kind == LINEAR_CAS) && !conditions);
}

/* Resolve writes with an unknown outcome that are the only write of their value. If the value was
 * read, the write had happened by then. If not, it may be unobservable and can be dropped. Each
 * such write would otherwise double the search. */
static size_t decide_unknown(struct linear_op *ops, size_t count, size_t *origin, uint64_t initial)
{
    bool conditions = has_conditions(ops, count);
    size_t kept = 0;

    for (size_t i = 0; i < count; i++) {
        struct linear_op op = ops[i];
        uint64_t read, before;

        if (!has_returned(&op) && op.kind == LINEAR_READ)
            continue;
        if (may_decide(&op, initial) && count_writes(ops + i, count - i, op.value, &read) +
                                                count_writes(ops, kept, op.value, &before) ==
                                            1) {
            op.returned = before < read ? before : read;
            if (!has_returned(&op) && is_unobservable(&op, conditions) &&
                !is_expected(ops, kept, op.value) && !is_expected(ops + i, count - i, op.value))
                continue;
            /* Read before it was written: the search will detect this. */
            if (op.returned < op.invoked)
                op.returned = op.invoked + 1;
        }
        origin[kept] = origin[i];
        ops[kept++] = op;
    }
    return kept;
}

enum linear_verdict linear_check(const struct linear_op *ops, size_t count, uint64_t initial,
                                 uint64_t steps_max, size_t *out_stuck)
{
    struct linear_op *copy = mem_new_array(struct linear_op, count + 1);
    size_t *origin = mem_new_array(size_t, count + 1);
    struct search s = {.ops = copy, .value = initial};
    enum linear_verdict verdict;
    struct rng rng;

    for (size_t i = 0; i < count; i++) {
        must(ops[i].invoked < ops[i].returned);
        copy[i] = ops[i];
        origin[i] = i;
    }
    s.count = decide_unknown(copy, count, origin, initial);
    s.events = mem_new_array(struct history_event, 2 * s.count + 1);
    s.keys = mem_new_array(struct hash, s.count + 1);
    s.is_lifted = mem_new_array(bool, s.count + 1);
    s.steps = mem_new_array(struct step, s.count + 1);
    rng_seed(&rng, 1);
    for (size_t i = 0; i < s.count; i++) {
        s.keys[i] = (struct hash){rng_next(&rng), rng_next(&rng)};
        s.remaining += has_returned(&copy[i]);
    }
    s.stuck_remaining = s.remaining;
    make_list(&s);
    verdict = run(&s, steps_max);
    if (verdict == LINEAR_NO && out_stuck)
        *out_stuck = origin[s.stuck];
    free(s.events);
    free(s.keys);
    free(s.is_lifted);
    free(s.steps);
    free(s.seen);
    free(origin);
    free(copy);
    return verdict;
}
