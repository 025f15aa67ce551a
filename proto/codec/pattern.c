#include "proto/codec/pattern.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "server/base/mem.h"
#include "server/base/number.h"

enum {
    HEAP_KIB = 16 << 10,
    SEARCH_STEPS = 1000000,
    STEP_CHARS = 16, /* Reading this many characters takes about as long as one step. */
};

struct pattern {
    pcre2_code *code;
    pcre2_match_context *limits;
    size_t step_chars; /* Cost of one pattern_search() step, in characters. */
};

/* Find syntax that Java interprets differently. Returns a static error message and sets
 * *out_offset, or returns NULL. */
static const char *find_unsupported_syntax(const char *text, size_t *out_offset)
{
    bool in_class = false;

    for (const char *at = text; *at; at++) {
        *out_offset = (size_t)(at - text);
        if (*at == '\\' && at[1] == 'Q') {
            const char *end = strstr(at, "\\E");

            if (!end)
                return NULL;
            at = end + 1;
        } else if (*at == '\\' && at[1]) {
            at++;
        } else if (in_class && *at == '[') {
            return "a class within a class is not supported; \\[ means the character";
        } else if (in_class && strncmp(at, "&&", 2) == 0) {
            return "an intersection of classes is not supported";
        } else if (!in_class && strncmp(at, "(*", 2) == 0) {
            return "there is nothing to repeat";
        } else if (*at == '[') {
            in_class = true;
            at += at[1] == '^';
            at += at[1] == ']'; /* A ] at the start of a class is an ordinary character. */
        } else if (*at == ']') {
            in_class = false;
        }
    }
    return NULL;
}

static int compile(const char *text, uint32_t options, struct pattern **out, size_t *out_offset,
                   char **out_problem)
{
    const char *unsupported = find_unsupported_syntax(text, out_offset);
    PCRE2_UCHAR message[256];
    pcre2_code *code;
    int error;

    if (unsupported) {
        *out_problem = mem_string(unsupported);
        return PATTERN_INVALID;
    }
    code = pcre2_compile((PCRE2_SPTR)text, PCRE2_ZERO_TERMINATED,
                         options | PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C, &error, out_offset, NULL);
    if (!code) {
        (void)pcre2_get_error_message(error, message, sizeof message);
        *out_problem = mem_string((const char *)message);
        return PATTERN_INVALID;
    }
    *out = mem_new(struct pattern);
    (*out)->code = code;
    (*out)->limits = pcre2_match_context_create(NULL);
    mem_must_have((*out)->limits);
    pattern_limit(*out, PATTERN_STEPS);
    return 0;
}

int pattern_parse(const char *text, struct pattern **out, size_t *out_offset, char **out_problem)
{
    return compile(text, PCRE2_ANCHORED | PCRE2_ENDANCHORED, out, out_offset, out_problem);
}

void pattern_free(struct pattern *pattern)
{
    if (!pattern)
        return;
    pcre2_match_context_free(pattern->limits);
    pcre2_code_free(pattern->code);
    free(pattern);
}

void pattern_limit(struct pattern *pattern, uint32_t steps)
{
    (void)pcre2_set_match_limit(pattern->limits, steps);
    (void)pcre2_set_depth_limit(pattern->limits, steps);
}

void pattern_limit_memory(struct pattern *pattern)
{
    (void)pcre2_set_heap_limit(pattern->limits, HEAP_KIB);
}

static enum pattern_result match(const pcre2_code *code, const char *value,
                                 pcre2_match_context *limits)
{
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    int r;

    mem_must_have(data);
    r = pcre2_match(code, (PCRE2_SPTR)value, PCRE2_ZERO_TERMINATED, 0, 0, data, limits);
    pcre2_match_data_free(data);
    if (r >= 0) /* 0: there are more groups than fit into data. */
        return PATTERN_MATCHES;
    if (r == PCRE2_ERROR_NOMEMORY)
        mem_must_have(NULL);
    if (r == PCRE2_ERROR_MATCHLIMIT || r == PCRE2_ERROR_DEPTHLIMIT || r == PCRE2_ERROR_HEAPLIMIT)
        return PATTERN_GAVE_UP;
    return PATTERN_NO_MATCH;
}

enum pattern_result pattern_match(const struct pattern *pattern, const char *value)
{
    return match(pattern->code, value, pattern->limits);
}

/* ---- searching
 *
 * PCRE2 restarts its step count at each position in the value, and one step may read the whole
 * value. So a callout before each item of the pattern counts the work of the whole search, in
 * characters. */

static uint32_t info(const pcre2_code *code, uint32_t what)
{
    uint32_t value = 0;

    (void)pcre2_pattern_info(code, what, &value);
    return value;
}

/* Return the largest repeat count. Callouts cannot see how far an item such as a{5000} read before
 * it failed. */
static size_t longest_repeat(const char *text)
{
    size_t longest = 0;

    for (const char *at = strchr(text, '{'); at; at = strchr(at + 1, '{')) {
        size_t count = number_prefix(at + 1);

        if (count > longest && count <= UINT16_MAX) /* PCRE2's maximum repeat count. */
            longest = count;
    }
    return longest;
}

int pattern_parse_search(const char *text, struct pattern **out, size_t *out_offset,
                         char **out_problem)
{
    scope(pattern_free) struct pattern *pattern = NULL;
    int r = compile(text, PCRE2_AUTO_CALLOUT, &pattern, out_offset, out_problem);

    if (r != 0)
        return r;
    if (info(pattern->code, PCRE2_INFO_BACKREFMAX) > 0) { /* Their work cannot be counted. */
        *out_offset = 0;
        *out_problem = mem_string("back references are not supported");
        return PATTERN_INVALID;
    }
    pattern->step_chars = STEP_CHARS + longest_repeat(text) +
                          info(pattern->code, PCRE2_INFO_MAXLOOKBEHIND) +
                          info(pattern->code, PCRE2_INFO_CAPTURECOUNT);
    pattern_limit(pattern, SEARCH_STEPS);
    pattern_limit_memory(pattern);
    *out = steal(pattern);
    return 0;
}

struct search {
    size_t step_chars;
    size_t at; /* Position in the value. */
    size_t chars;
};

static int count_step(pcre2_callout_block *block, void *context)
{
    struct search *search = context;
    const size_t at = block->current_position;

    search->chars += search->step_chars + (at > search->at ? at - search->at : 0);
    search->at = at;
    return search->chars <= (size_t)SEARCH_STEPS * STEP_CHARS ? 0 : PCRE2_ERROR_MATCHLIMIT;
}

enum pattern_result pattern_search(const struct pattern *pattern, const char *value)
{
    pcre2_match_context *limits = pcre2_match_context_copy(pattern->limits);
    struct search search = {.step_chars = pattern->step_chars};
    enum pattern_result result;

    mem_must_have(limits);
    (void)pcre2_set_callout(limits, count_step, &search);
    result = match(pattern->code, value, limits);
    pcre2_match_context_free(limits);
    return result;
}
