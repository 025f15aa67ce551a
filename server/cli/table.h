/*
 * Prints tables on the terminal: a heading and rows, each column as wide as its widest cell.
 */
#pragma once

#include <stddef.h>
#include <stdio.h>

#include "server/base/scope.h"

struct table;

/* Create a table with these column headings (NULL-terminated), which are copied. The caller frees
 * the result. */
struct table *table_new(const char *column, ...) __attribute__((sentinel));
struct table *table_of(const char *const *columns, size_t count);
void table_free(struct table *table);

/* Add a copy of the next cell, row by row. NULL and "" are shown as `-`, control characters as
 * `?`. */
void table_add(struct table *table, const char *text);
void table_add_number(struct table *table, long long number);

/* Add a time in UTC, from seconds since the epoch; 0 is shown as `-`. */
void table_add_time(struct table *table, double seconds);

/* Print the table. The last row must be complete. */
void table_print(const struct table *table, FILE *to);

SCOPED(struct table *, table_free);
