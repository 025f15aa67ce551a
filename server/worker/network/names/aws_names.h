/*
 * Keeps a lab's tasks from resolving AWS's names, which an SDK calls if it ignores
 * AWS_ENDPOINT_URL. Such a task has the file `without-aws` in its directory. If it can resolve them
 * elsewhere, it also has `without-aws.other-dns`, and the lab's relay inspects its connections.
 */
#pragma once

#include "proto/supervise.pb-c.h"
#include "server/worker/network/names/name_request.h"

/* Call before the task starts. Does nothing if one of its containers asks for AWS itself. */
int aws_names_forbid(const char *task_dir, const Supervise__Spec *spec);

bool aws_names_needs_relay(const char *task_dir);

/* For the DNS server. `dir` is the worker's directory. */
bool aws_names_is_forbidden(const char *dir, const struct name_request *request);
