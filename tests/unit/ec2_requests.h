/*
 * Sends EC2 requests to the cluster of api_cluster.h, and checks their responses.
 */
#pragma once

#include "tests/unit/api_cluster.h"

#define FORM                                                                                       \
    "POST / HTTP/1.1\r\nContent-Type: application/x-www-form-urlencoded; charset=utf-8\r\n"        \
    "Authorization: AWS4-HMAC-SHA256 Credential=AKID/20260801/us-east-1/ec2/aws4_request, "        \
    "SignedHeaders=host, Signature=" HEX32 HEX32 "\r\nX-Amz-Date: 20260801T000000Z\r\n"

/* Send `request` (an Action and its parameters), check the status and return the body. The caller
 * frees the result. */
static char *ec2(int status, const char *request)
{
    char *body = mem_format("Version=2016-11-15&Action=%s", request);
    struct reply reply = ask(FORM, body);

    ck_assert_msg(reply.status == status, "%s: %d %s", request, reply.status, reply.body);
    free(body);
    return reply.body;
}

static void ck_assert_response(int status, const char *request, const char *expected)
{
    char *answer = ec2(status, request);

    ck_assert_msg(strstr(answer, expected) != NULL, "%s: %s", request, answer);
    free(answer);
}

static size_t count_of(const char *request, const char *part)
{
    char *answer = ec2(200, request);
    size_t count = 0;

    for (const char *at = answer; (at = strstr(at, part)); at++)
        count++;
    free(answer);
    return count;
}

/* ---- requests with ids: "$vpc" stands for the value that save_id() stored under that name */

static struct {
    const char *name;
    char value[64];
} saved_ids[32];

static void save_text(const char *name, const char *value, size_t len)
{
    size_t i = 0;

    while (saved_ids[i].name && strcmp(saved_ids[i].name, name) != 0)
        i++;
    saved_ids[i].name = name;
    snprintf(saved_ids[i].value, sizeof saved_ids[i].value, "%.*s", (int)len, value);
}

/* Expand the $names in `text`. The result is valid until the fourth call after this one. */
static const char *with_ids(const char *text)
{
    static char texts[4][4096];
    static unsigned turn;
    char *out = texts[turn++ % 4], *at = out;

    while (*text) {
        size_t len = *text == '$' ? strspn(text + 1, "abcdefghijklmnopqrstuvwxyz") : 0, i = 0;

        if (len == 0) {
            *at++ = *text++;
            continue;
        }
        while (saved_ids[i].name &&
               (strlen(saved_ids[i].name) != len || memcmp(saved_ids[i].name, text + 1, len)))
            i++;
        ck_assert_msg(saved_ids[i].name != NULL, "%s", text);
        at = stpcpy(at, saved_ids[i].value);
        text += 1 + len;
    }
    *at = '\0';
    return out;
}

static void expect_ok(const char *request)
{
    free(ec2(200, with_ids(request)));
}

static void expect_contains(const char *request, const char *expected)
{
    ck_assert_response(200, with_ids(request), with_ids(expected));
}

static void expect_refused(const char *request, const char *expected)
{
    ck_assert_response(400, with_ids(request), expected);
}

static size_t count_matches(const char *request, const char *part)
{
    return count_of(with_ids(request), part);
}

/* Send the request and save the text of the response's first `tag` element under `name`. */
static void save_id(const char *name, const char *tag, const char *request)
{
    char *answer = ec2(200, with_ids(request)), *at = strstr(answer, tag);

    ck_assert_msg(at != NULL, "%s: %s", request, answer);
    at += strlen(tag);
    save_text(name, at, strcspn(at, "<"));
    free(answer);
}

#define IN_VPC "&Filter.1.Name=vpc-id&Filter.1.Value.1=$vpc"
