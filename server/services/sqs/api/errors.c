#include "server/services/sqs/api/errors.h"

#include <stdarg.h>
#include <stdio.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/services/sqs/api/api.h"

Command__Problem *queue_problem(const char *name, const char *format, ...)
{
    Command__Problem *problem;
    char text[512]; /* Longer messages are truncated. */
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    problem = problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
    message_set_text(&problem->name, mem_string(name));
    return problem;
}

Command__Problem *queue_absent_problem(void)
{
    return queue_problem(SQS_NO_QUEUE, "The specified queue does not exist.");
}

const char *queue_error_code(const char *name)
{
    return operation_query_error(sqs_api.operations, name);
}
