/*
 * Escapes user-supplied strings for HAProxy's configuration. Every byte with a special meaning is
 * written as \xHH, so a string stays one word and matches itself.
 */
#pragma once

#include "server/base/bytes.h"

/* Append a string as one word. */
void word_append(struct buffer *out, const char *text);

/* Like word_append(), for places where HAProxy expects a format, in which % starts a variable. */
void word_append_format(struct buffer *out, const char *text);

/* Append a string as an argument between ( and ) within a word, where HAProxy parses quotes a
 * second time. */
void word_append_argument(struct buffer *out, const char *text);

/* The context in which ELBv2's wildcards are matched. */
enum wildcard_context {
    WILDCARD_WHOLE, /* A path or a header's value. */
    /* A Host header. As in web servers, the name ends at the first colon and may end in a dot. */
    WILDCARD_HOST,
    /* The part of a query between two &. A \ escapes a wildcard, and characters may also arrive as
     * %HH. */
    WILDCARD_PAIR,
};

/* Append a regular expression for a pattern in which * matches any string and ? any byte. Matching
 * time grows with the lengths of the input and the pattern, but not with the number of
 * wildcards. */
void wildcard_append(struct buffer *out, const char *text, enum wildcard_context in);
