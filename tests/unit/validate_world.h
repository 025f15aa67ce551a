/*
 * Test helpers that validate a request given as JSON.
 */
#pragma once

#include <check.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "server/api/operation.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

#define CLIENT      COMMAND__ERROR_CODE__ERROR_CLIENT
#define PARAMETER   COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER
#define UNSUPPORTED COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE
#define FINE        COMMAND__ERROR_CODE__ERROR_NONE

#define TYPE(name) (&ecs__##name##_request__descriptor)

/* Parse a request written with ' for ", which keeps the test tables readable. The caller frees the
 * result. */
static inline ProtobufCMessage *request_of(const ProtobufCMessageDescriptor *type, const char *text)
{
    char *json = mem_string(text);
    Command__Problem *problem = NULL;
    ProtobufCMessage *request = NULL;

    for (char *at = json; *at; at++)
        if (*at == '\'')
            *at = '"';
    if (json_parse(type, (struct bytes){json, strlen(json)}, &request, &problem) != 0)
        ck_abort_msg("%s: %s", json, problem->text);
    free(json);
    return request;
}

static inline void assert_validation(const ProtobufCMessageDescriptor *type, const char *json,
                                     Command__ErrorCode code, const char *prefix)
{
    scope(message_free) ProtobufCMessage *request = request_of(type, json);
    scope(problem_free) Command__Problem *problem = NULL;
    int r = validate_request(request, &problem);

    ck_assert_msg((r == 0) == (code == FINE), "%s: %s", json,
                  problem ? problem->text : "was let through");
    if (code == FINE)
        return;
    ck_assert_msg(problem->code == code, "%s: %s", json, problem_name(problem->code));
    ck_assert_msg(strncmp(problem->text, prefix, strlen(prefix)) == 0, "%s: %s", json,
                  problem->text);
}
