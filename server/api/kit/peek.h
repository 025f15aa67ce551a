/*
 * Reads of packed records, for commands that check one field of very many records. Unpacking costs
 * several times as much as finding a record.
 */
#pragma once

#include "proto/codec/outline.h"
#include "server/api/kit/table.h"

/* Find a top-level field of the record with this seq, which must exist. *out is zero if the field
 * has its default value, and is valid until the next read. The record's type must have no
 * fixed-width field. */
int table_peek_field(struct txn *txn, const struct record_table *table, uint64_t seq,
                     const char *name, struct outline_member *out);

/* Like table_peek_field(), and compare a string field with `text`. */
int table_peek_equals(struct txn *txn, const struct record_table *table, uint64_t seq,
                      const char *name, const char *text, bool *out);

/* Check whether the bytes of any record contain `text`. If not, none has it in any field. */
int table_contains_text(struct txn *txn, const struct record_table *table, const char *text,
                        bool *out);
