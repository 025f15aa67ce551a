/*
 * Any JSON, as the request of any operation, must be accepted or refused with an error message. An
 * accepted task definition must have a size.
 */
#include <stdlib.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/ecs.pb-c.h"
#include "server/base/must.h"
#include "server/model/task/task_definition.h"
#include "tests/fuzz/operations.h"

static void measure(Ecs__RegisterTaskDefinitionRequest *spec)
{
    State__Port **ports = NULL;
    uint32_t cpu, memory;
    size_t count;

    task_definition_defaults(spec);
    must(task_definition_needs(spec, &cpu, &memory) == 0);
    must(memory > 0);
    count = task_definition_host_ports(spec, &ports);
    for (size_t i = 0; i < count; i++)
        state__port__free_unpacked(ports[i], NULL);
    free(ports);
}

static void validate(const struct operation *operation, struct bytes json)
{
    scope(message_free) ProtobufCMessage *request = NULL;
    scope(problem_free) Command__Problem *problem = NULL;

    if (json_parse(operation->request, json, &request, &problem) != 0)
        return;
    if (validate_request(request, &problem) == VALIDATE_REFUSED)
        must(problem->text[0]);
    else if (operation->request == &ecs__register_task_definition_request__descriptor)
        measure((Ecs__RegisterTaskDefinitionRequest *)request);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    return operations_run(validate, data, size);
}
