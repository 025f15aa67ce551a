/*
 * Fuzzes a policy document and a request to evaluate against it. The input lines are: the kind of
 * document, the action, the resource, the principal, and a condition key with its values, separated
 * by tabs. The rest is the document.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/policy/policy.h"

enum { VALUES_MAX = 4 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Split off the next line, or return "" if none is left. */
static char *line_of(char **rest)
{
    char *line = strsep(rest, "\n");

    return line ? line : "";
}

static void evaluate(const struct policy *policy, enum policy_kind kind, char *lines[3], char *key)
{
    const char *values[VALUES_MAX];
    struct policy_key condition_key = {.name = strsep(&key, "\t"), .values = values};
    struct policy_request request = {
        .principal = {.arn = lines[2], .role = "arn:aws:iam::000000000000:role/worker"},
        .action = lines[0],
        .resource = lines[1],
        .keys = &condition_key,
        .key_count = 1,
    };
    struct policy_named named = {policy, "fuzzed"};
    struct policy_set set = {.identity = &named, .identity_count = 1};
    struct policy_decision first, again;
    scope(buffer_fini) struct buffer explanation = {0};

    while (key && condition_key.count < VALUES_MAX)
        values[condition_key.count++] = strsep(&key, "\t");
    if (kind != POLICY_IDENTITY)
        set = (struct policy_set){.resource = &named};
    policy_decide(&set, &request, &first);
    policy_decide(&set, &request, &again);
    must(first.verdict == again.verdict && first.statement == again.statement);
    must((first.by == &named) ==
         (first.verdict == POLICY_ALLOWED || first.verdict == POLICY_DENIED));
    policy_explain(&request, &first, &explanation);
    set.boundary = &named; /* Using the same policy as the boundary must not change the verdict. */
    if (kind == POLICY_IDENTITY) {
        policy_decide(&set, &request, &again);
        must(first.verdict == again.verdict);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    scope(text_free) char *text = mem_zeroed(size + 1, 1), *error = NULL;
    scope(policy_free) struct policy *policy = NULL;
    char *rest = memcpy(text, data, size);
    enum policy_kind kind = (enum policy_kind)((unsigned char)*line_of(&rest) % 3);
    char *lines[3] = {line_of(&rest), line_of(&rest), line_of(&rest)}, *key = line_of(&rest);
    size_t len = rest ? size - (size_t)(rest - text) : 0;

    if (policy_parse((struct bytes){rest, len}, kind, &policy, &error) == 0)
        evaluate(policy, kind, lines, key);
    else
        must(error[0]);
    return 0;
}
