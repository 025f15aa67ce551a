/*
 * Splits a statement into words, which a parser consumes one at a time.
 *
 * The first error is kept, with its line number. After an error all functions return harmless
 * values, so the parser need not check each call.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/base/bytes.h"

enum { WORDS_MAX = 24 };

/* Initialize with zeroes, except for `line`. */
struct words {
    unsigned line; /* 0 if the statement is not from a file. */
    /* The error, such as "line 3: m9: no such node", or NULL. The parser takes ownership of it. */
    char *problem;
    const char *all[WORDS_MAX];
    size_t count;
    size_t next;               /* Index of the next word. */
    const char *text;          /* The whole statement, with single spaces. */
    struct buffer text_buffer; /* Storage for `text`. */
};

/* Start a statement. Modifies `statement`, and borrows it until the next call. */
void words_split(struct words *words, char *statement);
/* Append a word, which may contain spaces. It is borrowed until the next words_split(). */
void words_add(struct words *words, const char *word);
void words_fini(struct words *words); /* Does not free the problem. */

/* Set the problem, unless there already is one. */
void words_refuse(struct words *words, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Return whether the next word is `word`. words_accept() also consumes it if so. */
bool words_peek(const struct words *words, const char *word);
bool words_accept(struct words *words, const char *word);

/* Consume the next word: any word (if it is missing, return "" and name `what` in the error);
 * exactly `word`; a number; or a duration such as 20s, in milliseconds. */
const char *words_next(struct words *words, const char *what);
void words_expect(struct words *words, const char *word);
unsigned words_number(struct words *words, unsigned max);
unsigned words_time(struct words *words, unsigned max_ms);
