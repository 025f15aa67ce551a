/*
 * Declarations shared by the metric math parser (math.c) and its functions (math_functions.c).
 */
#pragma once

#include "server/api/cloudwatch/math.h"

enum { MATH_ARGUMENTS = 3 };

enum math_fill { MATH_FILL_CONSTANT, MATH_REPEAT, MATH_LINEAR };

struct math {
    const struct math_scope *scope;
    const char *at;
    enum math_fill fill; /* Mode of the FILL call being parsed. */
    char error[160];     /* Error message; "" if there is none. */
};

/* Record an error, unless one is already recorded. */
void math_fail(struct math *math, const char *error);

/* Parse and evaluate an expression until no operator follows. The caller releases the result, even
 * after an error. */
struct math_value math_read(struct math *math);

bool math_has_function(const char *function);
/* Call a known function. The caller releases the result and keeps ownership of the arguments. */
struct math_value math_call(struct math *math, const char *function,
                            struct math_value arguments[MATH_ARGUMENTS], size_t count);
