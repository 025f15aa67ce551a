/*
 * Test helpers that build assignments and task definitions from ECS's JSON.
 */
#pragma once

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/worker.pb-c.h"
#include "server/base/mem.h"

/* Parse a message from JSON with ' for ". The caller frees the result. */
static inline ProtobufCMessage *bench_message(const ProtobufCMessageDescriptor *type,
                                              const char *text)
{
    char *json = mem_string(text);
    ProtobufCMessage *message = NULL;
    Command__Problem *problem = NULL;
    int r;

    for (char *at = json; *at; at++)
        if (*at == '\'')
            *at = '"';
    r = json_parse(type, (struct bytes){json, strlen(json)}, &message, &problem);
    ck_assert_msg(r == 0, "%s: %s", json, problem ? problem->text : "?");
    free(json);
    return message;
}

static inline Ecs__RegisterTaskDefinitionRequest *bench_definition(const char *text)
{
    return (Ecs__RegisterTaskDefinitionRequest *)bench_message(
        &ecs__register_task_definition_request__descriptor, text);
}

/* Return a task ID that ends in `number`. The caller frees the result. */
/* The ID includes this process's PID, because workers kill any other process that carries a task's
 * ID. */
static inline char *bench_id(unsigned number)
{
    return mem_format("%016x%016x", (unsigned)getpid(), number);
}

/* Return the number that bench_id() built the ID from. */
static inline unsigned long bench_number(const char *id)
{
    return strtoul(id + 16, NULL, 16);
}

/* Create an assignment. The caller frees the result. */
static inline Worker__Assignment *bench_assignment(const char *task_id)
{
    Worker__Assignment *assignment = mem_new(Worker__Assignment);

    worker__assignment__init(assignment);
    assignment->task_id = mem_string(task_id);
    assignment->task_arn =
        mem_format("arn:aws:ecs:us-east-1:000000000000:task/default/%s", task_id);
    assignment->cluster = mem_string("default");
    assignment->service = mem_string("web");
    assignment->family = mem_string("web");
    assignment->revision = 1;
    return assignment;
}
