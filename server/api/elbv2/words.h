/*
 * Predicates on request strings, which may be NULL.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/base/text.h"

/* Return whether `word` is in the space-separated list `words`. NULL never is. */
bool word_is_among(const char *word, const char *words);
/* Return whether `text` is printable ASCII of at most `max_len` bytes. */
bool text_is_plain(const char *text, size_t max_len);

/* Return whether a listener or target group with this protocol carries TCP, or UDP. TCP_UDP carries
 * both. */
bool protocol_has_tcp(const char *protocol);
bool protocol_has_udp(const char *protocol);
