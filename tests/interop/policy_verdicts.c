/*
 * Evaluates IAM policies: reads one JSON request per line of standard input, and prints the
 * decision.
 *
 *     {"identity": [TEXT...], "boundary": [TEXT], "session": [TEXT...], "resource": [TEXT],
 *      "trust": [TEXT], "arn": "...", "role": "...", "service": "...", "action": "ecs:RunTask",
 *      "on": "*", "keys": {"aws:username": ["ann"]}}
 *
 * Each TEXT is a policy document. A decision is the verdict, the part that gave it, and the indexes
 * of the policy and the statement: "denied boundary 0 1". An invalid document gives "malformed" and
 * the error message.
 */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/policy/policy.h"

enum { POLICIES_MAX = 32, KEYS_MAX = 32, VALUES_MAX = 16 };

static const char *const parts[POLICY_PARTS] = {"identity", "boundary", "session", "resource",
                                                "trust"};
static const char *const verdicts[] = {
    [POLICY_ALLOWED] = "allowed",
    [POLICY_DENIED] = "denied",
    [POLICY_NOT_ALLOWED] = "not-allowed",
    [POLICY_NOT_ALLOWED_BY_BOUNDARY] = "not-allowed",
    [POLICY_NOT_ALLOWED_BY_SESSION] = "not-allowed",
    [POLICY_NOT_ALLOWED_BY_TRUST] = "not-allowed",
};

struct request {
    struct policy_named named[POLICIES_MAX];
    struct policy *policies[POLICIES_MAX];
    size_t count;
    struct policy_set set;
    const char *values[KEYS_MAX][VALUES_MAX];
    struct policy_key keys[KEYS_MAX];
    struct policy_request question;
};

/* Parse the documents of one part. If one is invalid, print the error and return false. */
static bool parse_part(struct request *request, const json_t *json, enum policy_part part,
                       const struct policy_named **out, size_t *out_count)
{
    static const enum policy_kind kinds[POLICY_PARTS] = {
        [POLICY_OF_TRUST] = POLICY_TRUST, [POLICY_OF_RESOURCE] = POLICY_RESOURCE};
    json_t *texts = json_object_get(json, parts[part]), *text;
    size_t index;

    if (json_array_size(texts) == 0)
        return true;
    *out = &request->named[request->count];
    *out_count = json_array_size(texts);
    json_array_foreach(texts, index, text)
    {
        struct bytes document = {json_string_value(text), json_string_length(text)};
        char *error;

        must(request->count < POLICIES_MAX);
        if (policy_parse(document, kinds[part], &request->policies[request->count], &error) != 0) {
            printf("malformed %s\n", error);
            free(error);
            return false;
        }
        request->named[request->count].policy = request->policies[request->count];
        request->count++;
    }
    return true;
}

static bool parse_set(struct request *request, const json_t *json)
{
    struct policy_set *set = &request->set;
    size_t one;

    return parse_part(request, json, POLICY_OF_IDENTITY, &set->identity, &set->identity_count) &&
           parse_part(request, json, POLICY_OF_BOUNDARY, &set->boundary, &one) &&
           parse_part(request, json, POLICY_OF_SESSION, &set->session, &set->session_count) &&
           parse_part(request, json, POLICY_OF_RESOURCE, &set->resource, &one) &&
           parse_part(request, json, POLICY_OF_TRUST, &set->resource, &one);
}

static const char *text_of(const json_t *json, const char *name)
{
    return json_string_value(json_object_get(json, name));
}

static void read_query(struct request *request, const json_t *json)
{
    struct policy_request *question = &request->question;
    const char *name;
    json_t *values, *value;
    size_t index;

    *question = (struct policy_request){
        .principal = {text_of(json, "arn"), text_of(json, "role"), text_of(json, "service")},
        .action = text_of(json, "action"),
        .resource = text_of(json, "on"),
        .keys = request->keys,
    };
    json_object_foreach(json_object_get(json, "keys"), name, values)
    {
        struct policy_key *key = &request->keys[question->key_count];

        must(question->key_count < KEYS_MAX && json_array_size(values) <= VALUES_MAX);
        *key = (struct policy_key){name, request->values[question->key_count++],
                                   json_array_size(values)};
        json_array_foreach(values, index, value) request->values[question->key_count - 1][index] =
            json_string_value(value);
    }
}

static void print_decision(const json_t *json)
{
    struct request *request = mem_new(struct request);
    struct policy_decision decision;

    if (parse_set(request, json)) {
        read_query(request, json);
        policy_decide(&request->set, &request->question, &decision);
        printf("%s %s", verdicts[decision.verdict], parts[decision.part]);
        if (decision.by) {
            const struct policy_named *first[POLICY_PARTS] = {
                request->set.identity, request->set.boundary, request->set.session,
                request->set.resource, request->set.resource};

            printf(" %td %zu", decision.by - first[decision.part], decision.statement - 1);
        }
        printf("\n");
    }
    for (size_t i = 0; i < request->count; i++)
        policy_free(request->policies[i]);
    free(request);
}

int main(void)
{
    char *line = NULL;
    size_t capacity = 0;
    ssize_t len;

    while ((len = getline(&line, &capacity, stdin)) > 0) {
        json_t *json = json_loadb(line, (size_t)len, 0, NULL);

        must(json);
        print_decision(json);
        json_decref(json);
    }
    free(line);
    return 0;
}
