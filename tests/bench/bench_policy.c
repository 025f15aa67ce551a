/*
 * Measures how long it takes to authorize a request from a user with ten attached policies: first
 * managed policies, then policies of IAM's maximum length. Reports nanoseconds of CPU time, the
 * best of several tries.
 */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/policy/managed.h"
#include "server/policy/policy.h"
#include "tests/bench/size.h"

enum { ATTACHED = 10, TRIES = 7 };

#define ANN           "arn:aws:iam::000000000000:user/ann"
#define TASK          "arn:aws:ecs:us-east-1:000000000000:task/default/0123456789abcdef0123456789abcdef"
#define UNRELATED_ARN "arn:aws:s3:::bucket/key"

static uint64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static struct policy *parse(struct bytes text)
{
    struct policy *policy;
    char *error;

    must(policy_parse(text, POLICY_IDENTITY, &policy, &error) == 0);
    return policy;
}

/* The request's condition keys. */
static const struct policy_key keys[] = {
    {"aws:PrincipalArn", (const char *const[]){ANN}, 1},
    {"aws:PrincipalAccount", (const char *const[]){"000000000000"}, 1},
    {"aws:PrincipalType", (const char *const[]){"User"}, 1},
    {"aws:username", (const char *const[]){"ann"}, 1},
    {"aws:userid", (const char *const[]){"AIDA0123456789ABCDEF"}, 1},
    {"aws:SourceIp", (const char *const[]){"203.0.113.7"}, 1},
    {"aws:SecureTransport", (const char *const[]){"true"}, 1},
    {"aws:CurrentTime", (const char *const[]){"2026-12-24T08:00:00Z"}, 1},
    {"aws:EpochTime", (const char *const[]){"1798099200"}, 1},
    {"aws:RequestedRegion", (const char *const[]){"us-east-1"}, 1},
    {"ecs:cluster", (const char *const[]){"arn:aws:ecs:us-east-1:000000000000:cluster/default"}, 1},
};

static void measure(const char *name, const struct policy_set *set, const char *action,
                    const char *resource, enum policy_verdict expected)
{
    const struct policy_request question = {
        .principal = {.arn = ANN},
        .action = action,
        .resource = resource,
        .keys = keys,
        .key_count = sizeof keys / sizeof keys[0],
    };
    const unsigned rounds = bench_size(20000, 1);
    uint64_t best = UINT64_MAX;

    for (int try = 0; try < TRIES; try++) {
        uint64_t begin = now_ns(), took;

        for (unsigned i = 0; i < rounds; i++) {
            struct policy_decision decision;

            policy_decide(set, &question, &decision);
            must(decision.verdict == expected);
        }
        took = now_ns() - begin;
        best = took < best ? took : best;
    }
    printf("%s_ns: %.0f\n", name, (double)best / rounds);
}

/* Attach managed policies, the longest first. */
static void attach_managed(struct policy_named attached[ATTACHED])
{
    static const char *const names[ATTACHED] = {
        "ReadOnlyAccess",
        "AmazonECS_FullAccess",
        "service-role/AmazonECSInfrastructureRoleforExpressGatewayServices",
        "CloudWatchFullAccessV2",
        "CloudWatchReadOnlyAccess",
        "service-role/AmazonEC2ContainerServiceforEC2Role",
        "CloudWatchAgentServerPolicy",
        "AmazonEventBridgeReadOnlyAccess",
        "ElasticLoadBalancingFullAccess",
        "AmazonSQSReadOnlyAccess",
    };

    for (size_t i = 0; i < ATTACHED; i++) {
        scope(text_free) char *arn = mem_format("arn:aws:iam::aws:policy/%s", names[i]);
        const char *document = managed_policy_find(arn)->document;

        attached[i] =
            (struct policy_named){parse((struct bytes){document, strlen(document)}), names[i]};
    }
}

/* Attach policies of the maximum length, 6,144 characters, with one conditional statement per
 * task. */
static void attach_long(struct policy_named attached[ATTACHED])
{
    for (int i = 0; i < ATTACHED; i++) {
        scope(buffer_fini) struct buffer text = {0};

        buffer_append_text(&text, "{\"Version\":\"2012-10-17\",\"Statement\":[");
        for (int n = 0; text.len < 5900; n++)
            buffer_append_format(
                &text,
                "%s{\"Effect\":\"Allow\",\"Action\":[\"ecs:StopTask\",\"ecs:DescribeTasks\"],"
                "\"Resource\":\"arn:aws:ecs:*:*:task/*/%02d%02d\",\"Condition\":{\"IpAddress\":"
                "{\"aws:SourceIp\":\"10.%d.0.0/16\"}}}",
                n ? "," : "", i, n, n);
        buffer_append_text(&text, "]}");
        attached[i] = (struct policy_named){parse((struct bytes){text.base, text.len}), "long"};
    }
}

static void measure_parsing(void)
{
    const char *document =
        managed_policy_find("arn:aws:iam::aws:policy/AmazonECS_FullAccess")->document;
    const unsigned count = bench_size(2000, 1);
    uint64_t begin = now_ns();

    for (unsigned i = 0; i < count; i++)
        policy_free(parse((struct bytes){document, strlen(document)}));
    printf("policy_parse_ns: %.0f\n", (double)(now_ns() - begin) / count);
}

int main(void)
{
    struct policy_named attached[ATTACHED];
    struct policy_set set = {.identity = attached, .identity_count = ATTACHED};

    attach_managed(attached);
    measure("policy_allowed", &set, "ecs:RunTask", TASK, POLICY_ALLOWED);
    measure("policy_refused", &set, "s3:GetObject", UNRELATED_ARN, POLICY_NOT_ALLOWED);
    measure("policy_refused_last", &set, "ecr:PutImage", TASK, POLICY_NOT_ALLOWED);
    for (size_t i = 0; i < ATTACHED; i++)
        policy_free((struct policy *)(uintptr_t)attached[i].policy);
    attach_long(attached);
    measure("policy_refused_long", &set, "ecs:StopTask", TASK, POLICY_NOT_ALLOWED);
    for (size_t i = 0; i < ATTACHED; i++)
        policy_free((struct policy *)(uintptr_t)attached[i].policy);
    measure_parsing();
    return 0;
}
