/*
 * Policies of tests, written with ' in place of ", and \' in place of '.
 */
#pragma once

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/policy/policy.h"

#define ACCOUNT     "000000000000"
#define ANN         "arn:aws:iam::" ACCOUNT ":user/ann"
#define WORKER      "arn:aws:iam::" ACCOUNT ":role/worker"
#define WORKER_AT_1 "arn:aws:sts::" ACCOUNT ":assumed-role/worker/task-1"
#define QUEUE       "arn:aws:sqs:us-east-1:" ACCOUNT ":jobs"
#define VERSION     "'Version':'2012-10-17',"
#define ALLOW(rest) "{" VERSION "'Statement':{'Effect':'Allow'," rest "}}"
#define DENY(rest)  "{" VERSION "'Statement':{'Effect':'Deny'," rest "}}"

/* Return a copy of `text` with ' replaced by " and \' by '. The caller frees the result. */
static inline char *quoted(const char *text)
{
    char *copy = mem_string(text), *to = copy;

    for (const char *at = text; *at; at++) {
        if (at[0] == '\\' && at[1] == '\'')
            *to++ = *++at;
        else
            *to++ = *at == '\'' ? '"' : *at;
    }
    *to = '\0';
    return copy;
}

/* Return the parsed policy, or NULL and an error message. The caller frees both. */
static inline struct policy *try_policy(const char *text, enum policy_kind kind, char **out_error)
{
    scope(text_free) char *json = quoted(text);
    struct policy *policy = NULL;

    *out_error = NULL;
    ck_assert_int_eq(policy_parse((struct bytes){json, strlen(json)}, kind, &policy, out_error),
                     policy ? 0 : POLICY_MALFORMED);
    ck_assert(!policy == !!*out_error);
    return policy;
}

/* Parse a policy that must be valid. The caller frees the result. */
static inline struct policy *must_parse_policy(const char *text, enum policy_kind kind)
{
    scope(text_free) char *error = NULL;
    struct policy *policy = try_policy(text, kind, &error);

    ck_assert_msg(policy != NULL, "%s\n%s", text, error);
    return policy;
}

/* Return whether the request is allowed when this is the only policy. */
static inline bool allows(const char *text, const struct policy_request *question)
{
    scope(policy_free) struct policy *policy = must_parse_policy(text, POLICY_IDENTITY);
    struct policy_named attached = {policy, "only"};
    struct policy_decision decision;

    policy_decide(&(struct policy_set){.identity = &attached, .identity_count = 1}, question,
                  &decision);
    return decision.verdict == POLICY_ALLOWED;
}

/* Condition keys, written "aws:username=ann aws:TagKeys=team|cost". */
enum { KEYS_MAX = 8 };

struct test_keys {
    char *text;
    const char *values[KEYS_MAX][KEYS_MAX];
    struct policy_key keys[KEYS_MAX];
    size_t count;
};

static inline void test_keys_init(struct test_keys *keys, const char *text)
{
    char *word, *next;

    memset(keys, 0, sizeof *keys);
    next = keys->text = mem_string(text);
    while ((word = strsep(&next, " "))) {
        struct policy_key *key = &keys->keys[keys->count];
        char *rest = word;

        if (!*word)
            continue;
        ck_assert_uint_lt(keys->count, KEYS_MAX);
        key->name = strsep(&rest, "=");
        key->values = keys->values[keys->count++];
        while (rest && key->count < KEYS_MAX)
            keys->values[keys->count - 1][key->count++] = strsep(&rest, "|");
    }
}

static inline void test_keys_fini(struct test_keys *keys)
{
    free(keys->text);
}

static inline void test_keys_fini_scoped(struct test_keys *keys)
{
    test_keys_fini(keys);
}
