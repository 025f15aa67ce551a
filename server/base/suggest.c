#include "server/base/suggest.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>
#include <strings.h>

enum {
    WORD_CHARS = 64, /* Longer words are near to nothing. */
    CHARS_PER_EDIT = 3,
    EDITS_MAX = 3,
    PREFIX_CHARS_MIN = 3,
    SCORE_PREFIX = EDITS_MAX + 1,
    SCORE_FAR,
};

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

static bool is_same(char a, char b)
{
    return tolower((unsigned char)a) == tolower((unsigned char)b);
}

/* Return the optimal string alignment distance: Levenshtein's, with a swap as one edit. */
static size_t distance(const char *a, size_t a_len, const char *b, size_t b_len)
{
    size_t rows[3][WORD_CHARS + 1] = {0};

    for (size_t j = 0; j <= b_len; j++)
        rows[0][j] = j;
    for (size_t i = 1; i <= a_len; i++) {
        const size_t *above = rows[(i + 2) % 3], *two_above = rows[(i + 1) % 3];
        size_t *row = rows[i % 3];

        row[0] = i;
        for (size_t j = 1; j <= b_len; j++) {
            row[j] = smaller(smaller(above[j], row[j - 1]) + 1,
                             above[j - 1] + !is_same(a[i - 1], b[j - 1]));
            if (i > 1 && j > 1 && is_same(a[i - 1], b[j - 2]) && is_same(a[i - 2], b[j - 1]))
                row[j] = smaller(row[j], two_above[j - 2] + 1);
        }
    }
    return rows[a_len % 3][b_len];
}

static size_t score_of(const char *word, const char *candidate)
{
    size_t len = strlen(word), candidate_len = strlen(candidate);
    size_t common = smaller(len, candidate_len), edits;

    if (len > WORD_CHARS || candidate_len > WORD_CHARS)
        return SCORE_FAR;
    edits = distance(word, len, candidate, candidate_len);
    if (edits <= smaller(len / CHARS_PER_EDIT, EDITS_MAX))
        return edits;
    return common >= PREFIX_CHARS_MIN && strncasecmp(word, candidate, common) == 0 ? SCORE_PREFIX
                                                                                   : SCORE_FAR;
}

const char *suggest_nearest(const char *word, const char *const *candidates, size_t count)
{
    const char *nearest = NULL;
    size_t best = SCORE_FAR;

    for (size_t i = 0; i < count; i++) {
        size_t score = candidates[i] ? score_of(word, candidates[i]) : SCORE_FAR;

        if (score < best) {
            best = score;
            nearest = candidates[i];
        }
    }
    return nearest;
}
