/*
 * Splits a history by keys, which the checks treat as independent objects.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/operations/op_checks.h"

static int compare_keys(const void *left, const void *right)
{
    const struct op_record *a = *(struct op_record *const *)left,
                           *b = *(struct op_record *const *)right;
    int order = strcmp(a->key, b->key);

    return order ? order : (a > b) - (a < b);
}

void op_each_key(struct op_history *history, bool (*each)(void *context, struct op_key key),
                 void *context)
{
    struct op_record **ops = mem_new_array(struct op_record *, history->count + 1);

    for (size_t i = 0; i < history->count; i++)
        ops[i] = &history->ops[i];
    qsort(ops, history->count, sizeof(struct op_record *), compare_keys);
    for (size_t first = 0, end = 0; first < history->count; first = end) {
        while (end < history->count && strcmp(ops[end]->key, ops[first]->key) == 0)
            end++;
        if (!each(context, (struct op_key){ops + first, end - first}))
            break;
    }
    free(ops);
}

bool op_key_has(struct op_key key, enum op_kind kind)
{
    for (size_t i = 0; i < key.count; i++)
        if (key.ops[i]->kind == kind)
            return true;
    return false;
}

struct op_record *op_key_last_read(struct op_key key)
{
    for (size_t i = key.count; i-- > 0;)
        if (key.ops[i]->kind == OP_READ && key.ops[i]->outcome == OP_OK)
            return key.ops[i];
    return NULL;
}

json_t *op_count_elements(const struct op_record *read, struct buffer *out)
{
    json_auto_t *list = json_loads(read->value, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    json_t *counts;

    if (!json_is_array(list) && !json_is_null(list)) {
        buffer_append_text(out, "a read of what was added must return a list: ");
        op_describe(read, out);
        return NULL;
    }
    counts = json_object();
    for (size_t i = 0; i < json_array_size(list); i++) {
        scope(text_free) char *text = op_canonical_text(json_array_get(list, i));

        json_object_set_new(counts, text,
                            json_integer(json_integer_value(json_object_get(counts, text)) + 1));
    }
    return counts;
}
