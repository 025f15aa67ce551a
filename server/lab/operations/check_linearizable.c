/*
 * Checks each key with server/linearizability/linear.h, and shrinks a violation to a few
 * operations.
 *
 * Shrinking omits operations for as long as the rest still has no valid order. To keep that a proof
 * about the whole history, a write stays while a remaining operation may have observed its value.
 * It stays as a plain write, so that a cas does not bring all its predecessors with it.
 */
#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/lab/operations/op_checks.h"
#include "server/linearizability/linear.h"

enum {
    CHECK_STEPS_MAX = 20 * 1000 * 1000,
    TRIAL_STEPS_MAX = 2 * 1000 * 1000,
    TRIALS_MAX = 400,
    EVIDENCE_MAX = 8, /* Operations that are shown. */
};

/* An operation's part in the evidence. */
enum role { ROLE_WHOLE, ROLE_WRITE_ONLY, ROLE_OMITTED };

/* The operations on one key that can matter. Each array has `count` elements. */
struct register_history {
    struct op_record **records;
    struct linear_op *ops; /* Values are numbered from 0, which is null. */
    size_t count, value_count;
    uint8_t *roles;  /* enum role */
    bool *is_needed; /* Set by select_needed(): not omitted, or possibly observed. */
};

struct register_tally {
    struct op_scope scope;
    struct buffer *out;
    size_t ops, keys;
    bool is_recent; /* A key that was written has been observed since the last fault. */
    enum op_verdict verdict;
};

/* ---- the model */

static uint64_t number_of(json_t *numbers, const char *value)
{
    if (!json_object_get(numbers, value))
        json_object_set_new(numbers, value, json_integer((json_int_t)json_object_size(numbers)));
    return (uint64_t)json_integer_value(json_object_get(numbers, value));
}

static bool can_matter(const struct op_record *op)
{
    if (op->kind == OP_READ)
        return op->outcome == OP_OK;
    return (op->kind == OP_WRITE || op->kind == OP_CAS) && op->outcome != OP_FAIL;
}

static void register_init(struct register_history *history, struct op_key key)
{
    static const enum linear_kind kinds[] = {
        [OP_WRITE] = LINEAR_WRITE, [OP_CAS] = LINEAR_CAS, [OP_READ] = LINEAR_READ};
    json_auto_t *numbers = json_pack("{s:i}", "null", 0);

    *history = (struct register_history){.records = mem_new_array(struct op_record *, key.count),
                                         .ops = mem_new_array(struct linear_op, key.count),
                                         .roles = mem_new_array(uint8_t, key.count),
                                         .is_needed = mem_new_array(bool, key.count)};
    for (size_t i = 0; i < key.count; i++) {
        struct op_record *op = key.ops[i];

        if (!can_matter(op))
            continue;
        history->records[history->count] = op;
        history->ops[history->count++] = (struct linear_op){
            .kind = kinds[op->kind],
            .value = number_of(numbers, op->value),
            .invoked = op->invoked_line,
            .returned = op->outcome == OP_OK ? op->completed_line : LINEAR_UNKNOWN,
            .expected = op->expected ? number_of(numbers, op->expected) : 0};
    }
    history->value_count = json_object_size(numbers);
}

static void register_fini(struct register_history *history)
{
    free(history->records);
    free(history->ops);
    free(history->roles);
    free(history->is_needed);
}

/* ---- shrinking */

static void select_needed(struct register_history *history)
{
    uint64_t *observed_until = mem_new_array(uint64_t, history->value_count);

    for (size_t i = 0; i < history->count; i++) {
        const struct linear_op *op = &history->ops[i];
        uint64_t *until = &observed_until[op->kind == LINEAR_CAS ? op->expected : op->value];

        if (history->roles[i] == ROLE_WHOLE && op->kind != LINEAR_WRITE)
            *until = MAX(*until, op->returned);
    }
    for (size_t i = 0; i < history->count; i++) {
        const struct linear_op *op = &history->ops[i];

        history->is_needed[i] =
            history->roles[i] != ROLE_OMITTED ||
            (op->kind != LINEAR_READ && op->invoked < observed_until[op->value]);
    }
    free(observed_until);
}

static bool is_still_violated(struct register_history *history)
{
    struct linear_op *ops = mem_new_array(struct linear_op, history->count);
    enum linear_verdict verdict;
    size_t count = 0;

    select_needed(history);
    for (size_t i = 0; i < history->count; i++) {
        if (!history->is_needed[i])
            continue;
        ops[count++] = history->ops[i];
        if (history->roles[i] != ROLE_WHOLE)
            ops[count - 1].kind = LINEAR_WRITE;
    }
    verdict = linear_check(ops, count, 0, TRIAL_STEPS_MAX, NULL);
    free(ops);
    return verdict == LINEAR_NO;
}

/* Omit a range of operations, if the violation remains. Returns whether that took a trial. */
static bool try_omitting(struct register_history *history, size_t first, size_t count)
{
    uint8_t *range = history->roles + first, *before;

    if (!memchr(range, ROLE_WHOLE, count) && !memchr(range, ROLE_WRITE_ONLY, count))
        return false;
    before = mem_copy(range, count);
    memset(range, ROLE_OMITTED, count);
    if (!is_still_violated(history))
        memcpy(range, before, count);
    free(before);
    return true;
}

/* Omits ranges of halving length, the later ones first, so that the earliest violation remains. */
static void omit_ranges(struct register_history *history, size_t length)
{
    size_t trials = 0;

    for (; length > 0; length /= 2)
        for (size_t i = howmany(history->count, length); i-- > 0 && trials < TRIALS_MAX;)
            trials += try_omitting(history, i * length, MIN(length, history->count - i * length));
    select_needed(history);
}

/* The first round may keep a read only for the write that it observes. The second has that write in
 * its own right. */
static void shrink(struct register_history *history)
{
    size_t length = 1;

    while (2 * length < history->count)
        length *= 2;
    omit_ranges(history, length);
    for (size_t i = 0; i < history->count; i++)
        if (history->is_needed[i] && history->roles[i] == ROLE_OMITTED)
            history->roles[i] = ROLE_WRITE_ONLY;
    omit_ranges(history, 1);
}

static void describe_violation(struct register_history *history, struct buffer *out)
{
    size_t left = 0;

    shrink(history);
    for (size_t i = 0; i < history->count; i++)
        left += history->is_needed[i];
    buffer_append_text(out, left == 1 ? "no write explains " : "no order explains ");
    if (left > EVIDENCE_MAX)
        buffer_append_format(out, "%zu operations, which end with ", left);
    for (size_t i = 0; i < history->count; i++) {
        if (!history->is_needed[i] || --left >= EVIDENCE_MAX)
            continue;
        history->records[i]->is_blamed = true;
        op_describe(history->records[i], out);
        buffer_append_text(out, left > 0 ? ", " : "");
    }
}

/* ---- the check */

static bool was_observed_since(const struct register_history *history, uint64_t since_us)
{
    bool is_written = false, is_observed = false;

    for (size_t i = 0; i < history->count; i++) {
        const struct op_record *op = history->records[i];

        is_written |= op->outcome == OP_OK && op->kind != OP_READ;
        is_observed |= op->outcome == OP_OK && op->kind != OP_WRITE && op->invoked_us >= since_us;
    }
    return is_written && is_observed;
}

static bool tally_register(void *context, struct op_key key)
{
    struct register_tally *tally = context;
    struct register_history history;
    enum linear_verdict verdict;

    if (op_key_has(key, OP_ADD))
        return true;
    register_init(&history, key);
    verdict = linear_check(history.ops, history.count, 0, CHECK_STEPS_MAX, NULL);
    tally->ops += history.count;
    tally->keys += history.count > 0;
    tally->is_recent |= was_observed_since(&history, tally->scope.since_us);
    if (verdict != LINEAR_YES)
        tally->verdict = verdict == LINEAR_NO ? OP_VIOLATED : OP_UNDECIDED;
    if (verdict == LINEAR_NO)
        describe_violation(&history, tally->out);
    else if (verdict == LINEAR_UNDECIDED)
        buffer_append_text(tally->out, "the search for a valid order was abandoned; write each "
                                       "value only once, or use fewer clients or more keys");
    register_fini(&history);
    return verdict == LINEAR_YES;
}

enum op_verdict op_check_linearizable(struct op_history *history, struct op_scope scope,
                                      struct buffer *out)
{
    struct register_tally tally = {.scope = scope, .out = out, .verdict = OP_HOLDS};

    op_each_key(history, tally_register, &tally);
    if (tally.verdict != OP_HOLDS)
        return tally.verdict;
    if (!tally.is_recent) {
        buffer_append_text(out, "no key with an acknowledged write was read after the last fault");
        return OP_TOO_EARLY;
    }
    buffer_append_format(out, "there is a valid order of %zu operations on %zu key%s", tally.ops,
                         tally.keys, tally.keys == 1 ? "" : "s");
    return OP_HOLDS;
}
