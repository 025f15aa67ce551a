/*
 * Cluster query expressions (server/model/cluster_query/query.h) in placement constraints.
 *
 * Equal strings are parsed once, and the result for each worker class is cached. Expressions that
 * use more than attributes are evaluated for each worker every time.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Number of expressions from recent place() calls that stay cached. */
#define EXPRESSIONS_RECENT 256u

struct expression;
struct view;
struct worker;

/* Get a reference to an expression; release it with expression_release(). An invalid expression
 * allows no worker. */
struct expression *expression_hold(struct view *view, const char *text);
void expression_release(struct view *view, struct expression *expression);

/* Borrowed from the expression. */
const char *expression_text(const struct expression *expression);

bool expression_allows(const struct view *view, struct expression *expression,
                       const struct worker *worker);

/* Keep a reference for a while, in case the expression is used again. */
void expression_cache(struct view *view, struct expression *expression);

/* Clear the cached results for a class index that is being reused. */
void expressions_clear_class(struct view *view, uint32_t worker_class_index);

/* Release the cached expressions; for view_free(). */
void expressions_fini(struct view *view);
