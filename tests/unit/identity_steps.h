/*
 * IAM scenarios: sequences of requests as JSON clients send them. ' stands for ".
 */
#pragma once

#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

#define ACCOUNT "arn:aws:iam::000000000000:"
#define ALLOW                                                                                      \
    "{\\'Version\\':\\'2012-10-17\\',\\'Statement\\':[{\\'Effect\\':\\'Allow\\',\\'Action\\':"     \
    "\\'ecs:*\\',\\'Resource\\':\\'*\\'}]}"
#define TRUST                                                                                      \
    "{\\'Version\\':\\'2012-10-17\\',\\'Statement\\':[{\\'Effect\\':\\'Allow\\',\\'Principal\\':{" \
    "\\'Service\\':\\'ecs-tasks.amazonaws.com\\'},\\'Action\\':\\'sts:AssumeRole\\'}]}"

struct step {
    const char *operation, *body;
    const char *refusal; /* The expected error name; NULL if the request must succeed. */
    const char *path;    /* A path in the response; NULL for a refusal. */
    /* The expected value at `path` (for a list, its length), or a substring of the refusal's
     * message. NULL: the value is absent. */
    const char *value;
};

/* Return the response, whatever its status. The caller must json_decref() it. */
static inline json_t *iam(const char *operation, const char *body, int *out_status)
{
    char *head = mem_format("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
                            "X-Amz-Target: AWSIdentityManagementV20100508.%s\r\n",
                            operation);
    char *text = mem_string(body);
    struct reply reply;
    json_t *json;

    for (char *at = text; *at; at++)
        if (*at == '\'')
            *at = '"';
    reply = ask(head, text);
    json = json_loads(reply.body, 0, NULL);
    ck_assert_msg(json != NULL, "%s", reply.body);
    *out_status = reply.status;
    free(reply.body);
    free(head);
    free(text);
    return json;
}

static inline void check_value(const struct step *step, json_t *answer)
{
    json_t *value = at(answer, step->path);
    char *text = value ? json_dumps(value, JSON_ENCODE_ANY) : NULL;
    char count[16] = "";

    if (json_is_array(value))
        snprintf(count, sizeof count, "%zu", json_array_size(value));
    if (json_is_array(value) && step->value)
        ck_assert_msg(strcmp(count, step->value) == 0, "%s %s: %s is %s", step->operation,
                      step->body, step->path, text);
    else if (json_is_string(value) && step->value)
        ck_assert_msg(strcmp(json_string_value(value), step->value) == 0, "%s %s: %s is %s",
                      step->operation, step->body, step->path, text);
    else
        ck_assert_msg(text && step->value ? strcmp(text, step->value) == 0 : text == step->value,
                      "%s %s: %s is %s", step->operation, step->body, step->path,
                      text ? text : "absent");
    free(text);
}

static inline int status_of_refusal(const char *name)
{
    if (strcmp(name, "NoSuchEntity") == 0)
        return 404;
    if (strcmp(name, "EntityAlreadyExists") == 0 || strcmp(name, "DeleteConflict") == 0 ||
        strcmp(name, "LimitExceeded") == 0)
        return 409;
    return strncmp(name, "AccessDenied", strlen("AccessDenied")) == 0 ? 403 : 400;
}

static inline void run_step(const struct step *step)
{
    int status;
    json_t *answer = iam(step->operation, step->body, &status);

    if (step->refusal) {
        ck_assert_msg(status == status_of_refusal(step->refusal) &&
                          strcmp(text_at(answer, "__type"), step->refusal) == 0,
                      "%s %s: %d %s %s", step->operation, step->body, status,
                      text_at(answer, "__type"), text_at(answer, "message"));
        ck_assert_msg(!step->value || strstr(text_at(answer, "message"), step->value), "%s %s: %s",
                      step->operation, step->body, text_at(answer, "message"));
    } else {
        ck_assert_msg(status == 200, "%s %s: %d %s", step->operation, step->body, status,
                      text_at(answer, "message"));
        if (step->path)
            check_value(step, answer);
    }
    json_decref(answer);
}

#define run_steps(steps)                                                                           \
    do {                                                                                           \
        for (size_t i = 0; i < sizeof(steps) / sizeof *(steps); i++)                               \
            run_step(&(steps)[i]);                                                                 \
    } while (0)
