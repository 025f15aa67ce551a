#include "server/policy/glob.h"

#include <string.h>
#include <strings.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/policy/keys.h"

/* Bytes of a compiled pattern that never occur in UTF-8. */
enum {
    ANY = 0xff,      /* '*' */
    ONE = 0xfe,      /* '?' */
    VARIABLE = 0xfd, /* The next byte is its index. */
};

enum {
    VARIABLES_MAX = 16, /* Per pattern. */
    ARN_PARTS = 6,
};

struct glob_variable {
    const char *key;
    const char *default_value; /* NULL if there is no default. */
};

/* ---- compiling */

struct compiler {
    const char *at;
    unsigned char *end; /* The end of the compiled output. */
    struct arena *arena;
    struct glob_variable *variables;
    unsigned variable_count;
};

static char *copy(struct arena *arena, const char *text, size_t len)
{
    ProtobufCAllocator allocator = arena_allocator(arena);
    char *copied = allocator.alloc(allocator.allocator_data, len + 1);

    memcpy(copied, text, len);
    copied[len] = '\0';
    return copied;
}

/* Parse a variable's default, starting at the comma. Return false if it is malformed. */
static bool compile_default(struct compiler *compiler, const char **out)
{
    const char *from = compiler->at + 1, *to;

    from += strspn(from, " ");
    to = *from == '\'' ? strchr(from + 1, '\'') : NULL;
    if (!to)
        return false;
    *out = copy(compiler->arena, from + 1, (size_t)(to - from - 1));
    compiler->at = to + 1;
    return true;
}

static const char *compile_variable(struct compiler *compiler)
{
    const char *name = compiler->at + strlen("${");
    size_t len = strcspn(name, ",}");
    struct glob_variable variable = {.key = copy(compiler->arena, name, len)};

    compiler->at = name + len;
    if (*compiler->at == ',' && !compile_default(compiler, &variable.default_value))
        return "a variable's default must be in single quotes: ${aws:username, 'nobody'}";
    if (*compiler->at != '}')
        return "a variable must end with }";
    if (!key_is_known(variable.key))
        return "a variable must be a condition key, like ${aws:username}";
    if (compiler->variable_count == VARIABLES_MAX)
        return "a string must have at most 16 variables";
    *compiler->end++ = VARIABLE;
    *compiler->end++ = (unsigned char)compiler->variable_count;
    compiler->variables[compiler->variable_count++] = variable;
    compiler->at++;
    return NULL;
}

static bool compile_escape(struct compiler *compiler)
{
    const char *at = compiler->at;

    if (!at[2] || !strchr("*?$", at[2]) || at[3] != '}')
        return false;
    *compiler->end++ = (unsigned char)at[2];
    compiler->at += strlen("${*}");
    return true;
}

static void compile_character(struct compiler *compiler, unsigned syntax)
{
    unsigned char c = (unsigned char)*compiler->at++;

    if (syntax & GLOB_WILDCARDS && c == '*')
        c = ANY;
    else if (syntax & GLOB_WILDCARDS && c == '?')
        c = ONE;
    *compiler->end++ = c;
}

struct glob_ends glob_ends_of(struct bytes text)
{
    struct glob_ends ends = {0};
    size_t len = text.len < sizeof ends.head ? text.len : sizeof ends.head;

    memcpy(&ends.head, text.base, len);
    memcpy((char *)(&ends.tail + 1) - len, (const char *)text.base + text.len - len, len);
    return ends;
}

/* Record the literal bytes at the ends of matching strings. */
static void record_ends(struct glob *glob)
{
    static const char all[] = "\xff\xff\xff\xff\xff\xff\xff\xff";
    const char *text = glob->text.base;
    size_t suffix_len = glob->prefix_len == glob->text.len ? glob->prefix_len : glob->suffix_len;
    struct bytes tail = {text + glob->text.len - suffix_len, suffix_len};

    glob->ends.head = glob_ends_of((struct bytes){text, glob->prefix_len}).head;
    glob->ends.tail = glob_ends_of(tail).tail;
    glob->mask.head =
        glob_ends_of((struct bytes){all, glob->prefix_len < 8 ? glob->prefix_len : 8}).head;
    glob->mask.tail = glob_ends_of((struct bytes){all, suffix_len < 8 ? suffix_len : 8}).tail;
}

/* Find the literal prefix and suffix. */
static void measure(struct glob *glob)
{
    const unsigned char *text = glob->text.base;
    size_t len = glob->text.len, last = len;

    glob->prefix_len = len;
    for (size_t i = 0; i < len; i++) {
        if (text[i] < VARIABLE)
            continue;
        if (last == len)
            glob->prefix_len = i;
        last = i;
        i += text[i] == VARIABLE;
    }
    if (last < len && text[last] == ANY)
        glob->suffix_len = len - last - 1;
    if (!glob->is_caseless)
        record_ends(glob);
}

bool glob_parse(const char *text, unsigned syntax, struct arena *arena, struct glob *out,
                const char **out_error)
{
    ProtobufCAllocator allocator = arena_allocator(arena);
    unsigned char *compiled = allocator.alloc(allocator.allocator_data, strlen(text) + 1);
    struct glob_variable variables[VARIABLES_MAX];
    struct compiler compiler = {
        .at = text, .end = compiled, .arena = arena, .variables = variables};

    while (*compiler.at) {
        const char *error = NULL;

        if (!(syntax & GLOB_VARIABLES) || strncmp(compiler.at, "${", 2) != 0)
            compile_character(&compiler, syntax);
        else if (!compile_escape(&compiler))
            error = compile_variable(&compiler);
        if (error) {
            *out_error = error;
            return false;
        }
    }
    *out = (struct glob){
        .text = {compiled, (size_t)(compiler.end - compiled)},
        .variable_count = compiler.variable_count,
        .is_caseless = syntax & GLOB_CASELESS,
    };
    measure(out);
    if (compiler.variable_count > 0)
        out->variables = (const struct glob_variable *)(const void *)copy(
            arena, (const char *)variables, compiler.variable_count * sizeof *variables);
    return true;
}

/* ---- matching */

struct matcher {
    const unsigned char *pattern, *pattern_end;
    const unsigned char *text, *text_end;
    const struct bytes *values; /* The variables' values. */
    bool is_caseless;
};

/* Return the first byte after a character. */
static const unsigned char *skip_character(const unsigned char *at, const unsigned char *end)
{
    for (at++; at < end && (*at & 0xc0) == 0x80; at++)
        ;
    return at;
}

static bool match_bytes(struct matcher *matcher, const void *bytes, size_t len)
{
    if ((size_t)(matcher->text_end - matcher->text) < len)
        return false;
    if (matcher->is_caseless ? strncasecmp((const char *)matcher->text, bytes, len) != 0
                             : memcmp(matcher->text, bytes, len) != 0)
        return false;
    matcher->text += len;
    return true;
}

/* Match one pattern element other than '*', and advance past it. */
static bool match_next(struct matcher *matcher)
{
    unsigned char element = *matcher->pattern++;
    const struct bytes *value;

    if (element == VARIABLE) {
        value = &matcher->values[*matcher->pattern++];
        return match_bytes(matcher, value->base, value->len);
    }
    if (element != ONE)
        return match_bytes(matcher, &element, 1);
    if (matcher->text == matcher->text_end)
        return false;
    matcher->text = skip_character(matcher->text, matcher->text_end);
    return true;
}

/* Everything before the most recent '*' has matched as early as possible, so only that '*' needs to
 * backtrack. */
static bool match(struct matcher matcher)
{
    const unsigned char *retry = NULL, *retry_text = NULL;

    for (;;) {
        if (matcher.pattern < matcher.pattern_end && *matcher.pattern == ANY) {
            retry = ++matcher.pattern;
            retry_text = matcher.text;
            if (retry == matcher.pattern_end)
                return true;
            continue;
        }
        if (matcher.pattern < matcher.pattern_end ? match_next(&matcher)
                                                  : matcher.text == matcher.text_end) {
            if (matcher.pattern == matcher.pattern_end && matcher.text == matcher.text_end)
                return true;
            continue;
        }
        if (!retry || retry_text == matcher.text_end)
            return false;
        retry_text = skip_character(retry_text, matcher.text_end);
        matcher.text = retry_text;
        matcher.pattern = retry;
    }
}

/* Look up the variables. Return false if one has no value. */
static bool resolve(const struct glob *glob, const struct policy_request *request,
                    struct bytes values[VARIABLES_MAX])
{
    for (unsigned i = 0; i < glob->variable_count; i++) {
        const struct glob_variable *variable = &glob->variables[i];
        const struct policy_key *key = key_in_request(request, variable->key);
        const char *value = key && key->count == 1 ? key->values[0] : variable->default_value;

        if (!value)
            return false;
        values[i] = text_bytes(value);
    }
    return true;
}

static struct matcher matcher_of(const struct glob *glob, struct bytes text,
                                 const struct bytes *values)
{
    const unsigned char *pattern = glob->text.base, *at = text.base;

    return (struct matcher){
        .pattern = pattern,
        .pattern_end = pattern + glob->text.len,
        .text = at,
        .text_end = at + text.len,
        .values = values,
        .is_caseless = glob->is_caseless,
    };
}

/* Return whether the string has the pattern's literal prefix and suffix. */
static bool has_ends(const struct glob *glob, struct bytes text)
{
    const char *at = text.base, *pattern = glob->text.base;

    return text.len >= glob->prefix_len + glob->suffix_len &&
           memcmp(at, pattern, glob->prefix_len) == 0 &&
           memcmp(at + text.len - glob->suffix_len, pattern + glob->text.len - glob->suffix_len,
                  glob->suffix_len) == 0;
}

/* Return a matcher for the part between prefix and suffix, or for the whole of a caseless
 * pattern. */
static struct matcher matcher_between(const struct glob *glob, struct bytes text,
                                      const struct bytes *values)
{
    struct matcher matcher = matcher_of(glob, text, values);

    if (!glob->is_caseless) {
        matcher.pattern += glob->prefix_len;
        matcher.text += glob->prefix_len;
        matcher.pattern_end -= glob->suffix_len;
        matcher.text_end -= glob->suffix_len;
    }
    return matcher;
}

/* Not inlined, since stack space for the values costs more than matching most patterns. */
static __attribute__((noinline)) bool match_resolved(const struct glob *glob, struct bytes text,
                                                     const struct policy_request *request)
{
    struct bytes values[VARIABLES_MAX];

    return resolve(glob, request, values) && match(matcher_between(glob, text, values));
}

bool glob_match(const struct glob *glob, struct bytes text, const struct policy_request *request)
{
    static const struct bytes none = {0};
    const unsigned char *special = (const unsigned char *)glob->text.base + glob->prefix_len;
    size_t between = glob->text.len - glob->prefix_len - glob->suffix_len;

    if (!glob->is_caseless) {
        if (!has_ends(glob, text))
            return false;
        if (between == 0)
            return text.len == glob->prefix_len;
        if (between == 1 && *special == ANY)
            return true;
    }
    if (glob->variable_count > 0)
        return match_resolved(glob, text, request);
    return match(matcher_between(glob, text, &none));
}

/* Return the end of the part that starts here, or NULL if no colon ends it. A variable's index is
 * always less than ':'. */
static const unsigned char *end_of_part(const unsigned char *at, const unsigned char *end)
{
    return memchr(at, ':', (size_t)(end - at));
}

bool glob_match_arn(const struct glob *glob, struct bytes text,
                    const struct policy_request *request)
{
    struct bytes values[VARIABLES_MAX];
    struct matcher whole, part;

    if (!resolve(glob, request, values))
        return false;
    whole = part = matcher_of(glob, text, values);
    for (int i = 1; i < ARN_PARTS; i++) {
        part.pattern_end = end_of_part(part.pattern, whole.pattern_end);
        part.text_end = end_of_part(part.text, whole.text_end);
        if (!part.pattern_end || !part.text_end || !match(part))
            return false;
        part.pattern = part.pattern_end + 1;
        part.text = part.text_end + 1;
    }
    part.pattern_end = whole.pattern_end;
    part.text_end = whole.text_end;
    return match(part);
}

void glob_each_key(const struct glob *glob, policy_key_seen *seen, void *context)
{
    for (unsigned i = 0; i < glob->variable_count; i++)
        seen(context, glob->variables[i].key);
}

size_t glob_arn_resource(const struct glob *glob)
{
    const unsigned char *begin = glob->text.base, *end = begin + glob->text.len, *at = begin;

    for (int i = 1; i < ARN_PARTS; i++) {
        at = end_of_part(at, end);
        if (!at)
            return 0;
        at++;
    }
    return (size_t)(at - begin);
}

bool glob_has_variable_before(const struct glob *glob, size_t offset)
{
    return memchr(glob->text.base, VARIABLE, offset ? offset : glob->text.len) != NULL;
}
