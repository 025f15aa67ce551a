/*
 * `delivery_check FILE` checks the queue history in FILE (delivery.h). Each line is about one
 * message:
 *
 *     send    MESSAGE INVOKED RETURNED GROUP
 *     receive MESSAGE INVOKED RETURNED ATTEMPT HIDDEN
 *     delete  MESSAGE INVOKED RETURNED ATTEMPT
 *
 * RETURNED is `-` when the outcome is unknown. Prints the first violation, and exits 0 only if
 * there is none.
 */
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "tests/history/delivery.h"

static bool parse(const char *text, struct delivery_op *out)
{
    struct delivery_op op = {0};
    char kind[8], returned[24];
    uint64_t number;
    int field_count = sscanf(text, "%7s %" SCNu64 " %" SCNu64 " %23s %" SCNu64 " %" SCNu64, kind,
                             &op.message, &op.invoked, returned, &number, &op.hidden);

    if (field_count == 5 && strcmp(kind, "send") == 0)
        op.kind = DELIVERY_SEND;
    else if (field_count == 6 && strcmp(kind, "receive") == 0)
        op.kind = DELIVERY_RECEIVE;
    else if (field_count == 5 && strcmp(kind, "delete") == 0)
        op.kind = DELIVERY_DELETE;
    else
        return false;
    *(op.kind == DELIVERY_SEND ? &op.group : &op.attempt) = number;
    op.returned = strcmp(returned, "-") == 0 ? DELIVERY_UNKNOWN : strtoull(returned, NULL, 10);
    *out = op;
    return op.invoked < op.returned;
}

static int check_and_print(const struct delivery_op *ops, size_t count)
{
    size_t index = 0;
    enum delivery_verdict verdict = delivery_check(ops, count, &index);

    if (verdict == DELIVERY_OK)
        printf("%zu operations are right\n", count);
    else
        printf("line %zu: message %" PRIu64 " is %s\n", index + 1, ops[index].message,
               delivery_verdict_name(verdict));
    return verdict != DELIVERY_OK;
}

int main(int argc, char **argv)
{
    FILE *file = argc == 2 ? fopen(argv[1], "re") : NULL;
    struct delivery_op *ops = NULL;
    size_t count = 0, cap = 0;
    bool parsed = true;
    char text[256];
    int r = 2;

    if (!file) {
        fprintf(stderr, "usage: delivery_check FILE\n");
        return 2;
    }
    while (parsed && fgets(text, sizeof text, file)) {
        mem_reserve(ops, count, cap);
        parsed = parse(text, &ops[count++]);
    }
    fclose(file);
    if (!parsed)
        fprintf(stderr, "delivery_check: line %zu makes no sense\n", count);
    else if (count == 0)
        fprintf(stderr, "delivery_check: the history is empty\n");
    else
        r = check_and_print(ops, count);
    free(ops);
    return r;
}
