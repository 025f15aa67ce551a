/*
 * Operations that open a session with a worker or the leader (proto/ask.proto): ReadTaskLogs,
 * ExecInTask, ListTaskUsage, CheckWorker, DescribeMachine and RebootMachine. Each request carries
 * the session's Question message.
 *
 * Their access.subject is that message, with the task's full id filled in.
 */
#pragma once

#include "proto/ask.pb-c.h"
#include "server/api/operation.h"

/* Unpack a request's Question, without any fields that this version does not know. Return NULL if
 * it is malformed or does not match the operation. The caller frees the result. */
Ask__Question *session_question(const ProtobufCMessage *request);

validate_operation validate_session;

access_collector access_read_task_logs;
access_collector access_get_task_output;
access_collector access_exec_in_task;

/* Require the right to read the logs of a service's tasks. The subject is the service's name as
 * CLUSTER/NAME, or NULL for all services. */
use_collector access_service_logs;
