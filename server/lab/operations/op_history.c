#include "server/lab/operations/op_history.h"

#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "server/base/utf8.h"

enum { FUNCTION_BYTES = 40, VALUE_SHOWN_BYTES = 60, ERROR_BYTES = 200 };

#define LATENCY_MAX_NS 1e14 /* Longer than any load. */

static const char *const types[OP_OUTCOMES] = {
    [OP_OPEN] = "invoke", [OP_OK] = "ok", [OP_FAIL] = "fail", [OP_INFO] = "info"};

/* A line that has a known `type` and an `f`. */
struct op_line {
    const json_t *json;
    enum op_outcome type;
    const char *function; /* Safe to print. */
    const char *process;
    uint64_t at_us;
};

void op_history_fini(struct op_history *history)
{
    for (size_t i = 0; i < history->count; i++) {
        free(history->ops[i].key);
        free(history->ops[i].value);
        free(history->ops[i].expected);
        free(history->ops[i].error);
    }
    for (size_t i = 0; i < history->function_count; i++)
        free(history->functions[i]);
    free(history->ops);
    free(history->problem);
    json_decref(history->open);
    *history = (struct op_history){0};
}

/* ---- texts: the caller frees each result */

char *op_canonical_text(const json_t *value)
{
    char *text = value ? json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT | JSON_SORT_KEYS)
                       : mem_string("null");

    mem_must_have(text);
    return text;
}

static char *shortened(const char *text, size_t max_bytes)
{
    bool is_long = strnlen(text, max_bytes + 1) > max_bytes;
    scope(text_free) char *cut = mem_format(
        "%.*s%s", (int)(is_long ? utf8_cut(text, max_bytes) : max_bytes), text, is_long ? "…" : "");

    return safe_text_masked(cut);
}

/* Returns NULL if the line has no error. */
static char *error_of(const json_t *line)
{
    const json_t *error = json_object_get(line, "error");
    scope(text_free) char *text = op_canonical_text(error);

    if (!error || json_is_null(error))
        return NULL;
    return shortened(json_is_string(error) ? json_string_value(error) : text, ERROR_BYTES);
}

/* ---- recording: each function returns NULL, or an error message that the caller frees */

/* Returns NULL if there are too many. */
static const char *intern_function(struct op_history *history, const char *function)
{
    for (size_t i = 0; i < history->function_count; i++)
        if (strcmp(history->functions[i], function) == 0)
            return history->functions[i];
    if (history->function_count == OP_HISTORY_FUNCTIONS_MAX)
        return NULL;
    return history->functions[history->function_count++] = mem_string(function);
}

static enum op_kind kind_named(const char *function)
{
    static const char *const names[OP_OTHER] = {[OP_ADD] = "add",
                                                [OP_WRITE] = "write",
                                                [OP_CAS] = "cas",
                                                [OP_READ] = "read",
                                                [OP_TAKE] = "take"};
    enum op_kind kind = 0;

    while (kind < OP_OTHER && strcasecmp(names[kind], function) != 0)
        kind++;
    return kind;
}

static char *record_invocation(struct op_history *history, const struct op_line *line)
{
    const json_t *value = json_object_get(line->json, "value");
    enum op_kind kind = kind_named(line->function);
    const char *function;

    if (json_object_get(history->open, line->process))
        return mem_string("its process has an open operation; give each client its own `process`");
    if (kind == OP_CAS && json_array_size(value) != 2)
        return mem_string("the value of a cas must be [OLD, NEW]");
    if (history->count == OP_HISTORY_OPS_MAX)
        return mem_format("a service must have at most %d operations", OP_HISTORY_OPS_MAX);
    function = intern_function(history, line->function);
    if (!function)
        return mem_format("`f` must have at most %d different values", OP_HISTORY_FUNCTIONS_MAX);
    mem_reserve(history->ops, history->count, history->capacity);
    if (!history->open)
        history->open = json_object();
    json_object_set_new(
        history->open, line->process,
        json_pack("[I, O?]", (json_int_t)history->count, json_object_get(line->json, "time")));
    history->ops[history->count++] = (struct op_record){
        .function = function,
        .kind = kind,
        .key = op_canonical_text(json_object_get(line->json, "key")),
        .value = op_canonical_text(kind == OP_CAS ? json_array_get(value, 1) : value),
        .expected = kind == OP_CAS ? op_canonical_text(json_array_get(value, 0)) : NULL,
        .invoked_line = history->line_count,
        .completed_line = UINT64_MAX,
        .invoked_us = line->at_us,
    };
    return NULL;
}

static struct op_record *open_record(const struct op_history *history, const json_t *open)
{
    return &history->ops[json_integer_value(json_array_get(open, 0))];
}

/* The client's own clock, if it reports one, does not depend on when its lines are read. */
static uint64_t latency_us(const struct op_record *op, const json_t *open,
                           const struct op_line *line)
{
    const json_t *from = json_array_get(open, 1), *until = json_object_get(line->json, "time");
    double ns = json_number_value(until) - json_number_value(from);

    if (json_is_number(from) && json_is_number(until) && ns >= 0 && ns < LATENCY_MAX_NS)
        return (uint64_t)(ns / 1000);
    return line->at_us - op->invoked_us;
}

static char *record_completion(struct op_history *history, const struct op_line *line)
{
    const json_t *open = json_object_get(history->open, line->process);
    struct op_record *op = open ? open_record(history, open) : NULL;

    if (!op || strcmp(op->function, line->function) != 0)
        return mem_string("it must follow an `invoke` with the same `process` and `f`");
    op->outcome = line->type;
    op->completed_line = line->type == OP_INFO ? UINT64_MAX : history->line_count;
    op->latency_us = latency_us(op, open, line);
    op->error = error_of(line->json);
    if (op->outcome == OP_OK && (op->kind == OP_READ || op->kind == OP_TAKE)) {
        free(op->value);
        op->value = op_canonical_text(json_object_get(line->json, "value"));
    }
    json_object_del(history->open, line->process);
    return NULL;
}

/* ---- lines */

/* Returns OP_OUTCOMES for a line that is no operation. */
static enum op_outcome type_of(const json_t *json)
{
    enum op_outcome type = 0;

    while (type < OP_OUTCOMES &&
           !text_equals(json_string_value(json_object_get(json, "type")), types[type]))
        type++;
    return json_is_string(json_object_get(json, "f")) ? type : OP_OUTCOMES;
}

static char *record_operation(struct op_history *history, const json_t *json, uint64_t at_us)
{
    scope(text_free) char *process = op_canonical_text(json_object_get(json, "process"));
    scope(text_free) char *function =
        shortened(json_string_value(json_object_get(json, "f")), FUNCTION_BYTES);
    const struct op_line line = {json, type_of(json), function, process, at_us};

    return line.type == OP_OPEN ? record_invocation(history, &line)
                                : record_completion(history, &line);
}

static bool has_text(struct bytes line, const char *text)
{
    return line.len > 0 && memmem(line.base, line.len, text, strlen(text));
}

/* An operation that is garbled, for example by other output, must not simply be missing. */
bool op_history_add_line(struct op_history *history, struct bytes line, uint64_t at_us)
{
    scope(text_free) char *problem = NULL;
    json_auto_t *json = NULL;
    json_error_t error;

    history->line_count++;
    if (!has_text(line, "\"type\"") || !has_text(line, "\"f\""))
        return false;
    json = json_loadb(line.base, line.len, JSON_ALLOW_NUL, &error);
    if (json && type_of(json) == OP_OUTCOMES)
        return false;
    problem = json ? record_operation(history, json, at_us) : shortened(error.text, ERROR_BYTES);
    if (problem && !history->problem) {
        scope(text_free) char *text =
            mem_format("%.*s", (int)MIN(line.len, 2 * ERROR_BYTES), (const char *)line.base);
        scope(text_free) char *quote = shortened(text, ERROR_BYTES);

        history->problem = mem_format("cannot record the operation %s: %s", quote, problem);
    }
    return !problem;
}

void op_history_end_command(struct op_history *history, uint64_t at_us)
{
    const char *process;
    const json_t *open;

    json_object_foreach(history->open, process, open)
    {
        struct op_record *op = open_record(history, open);

        op->latency_us = at_us - op->invoked_us;
    }
    json_object_clear(history->open);
    history->off_us = at_us;
}

/* ---- descriptions */

const char *op_outcome_name(enum op_outcome outcome)
{
    return types[outcome == OP_OPEN ? OP_INFO : outcome];
}

void op_append_value(struct buffer *out, const char *value)
{
    scope(text_free) char *text = shortened(value, VALUE_SHOWN_BYTES);

    buffer_append_text(out, text);
}

void op_describe(const struct op_record *op, struct buffer *out)
{
    buffer_append_format(out, "%s ", op->function);
    if (op->expected) {
        op_append_value(out, op->expected);
        buffer_append_text(out, " to ");
    }
    op_append_value(out, op->value);
    if (strcmp(op->key, "null") != 0) {
        buffer_append_text(out, " at key ");
        op_append_value(out, op->key);
    }
    buffer_append_format(out, " (%s, from %.3f s", op_outcome_name(op->outcome),
                         (double)op->invoked_us / 1e6);
    if (op->outcome != OP_OPEN)
        buffer_append_format(out, " to %.3f s", (double)(op->invoked_us + op->latency_us) / 1e6);
    buffer_append_text(out, ")");
}
